//! Reads the commands of a Redis client, and says what each one is and does to the connection.
//!
//! A command is an array of bulk strings, or an inline command: a line of words. Many other protocols have such lines, so an
//! inline command must be well known. As the first on a connection, it must also be in upper case, have single spaces, and end
//! with CRLF.

use super::super::codec::{Fallback, require};
use super::reply::Change;
use super::resp::{Token, Tokens, WORD_BYTES_MAX};

/// The longest inline command: Redis's `PROTO_INLINE_MAX_SIZE`.
const INLINE_BYTES_MAX: usize = 64 * 1024;

#[rustfmt::skip]
const INLINE_COMMANDS: &[&str] = &[
    "APPEND", "AUTH", "BLPOP", "BRPOP", "CLIENT", "CLUSTER", "COMMAND", "CONFIG", "DBSIZE", "DECR", "DECRBY", "DEL", "DISCARD",
    "ECHO", "EVAL", "EXEC", "EXISTS", "EXPIRE", "FLUSHALL", "FLUSHDB", "GET", "HDEL", "HELLO", "HGET", "HGETALL", "HSET", "INCR",
    "INCRBY", "INFO", "KEYS", "LLEN", "LPOP", "LPUSH", "LRANGE", "MGET", "MONITOR", "MSET", "MULTI", "PING", "PSUBSCRIBE", "PSYNC",
    "PUBLISH", "QUIT", "REPLCONF", "RESET", "ROLE", "RPOP", "RPUSH", "SADD", "SCAN", "SELECT", "SET", "SETEX", "SETNX", "SMEMBERS",
    "SREM", "SUBSCRIBE", "SYNC", "TTL", "UNSUBSCRIBE", "WAIT", "WATCH", "XADD", "ZADD", "ZRANGE",
];

/// The commands whose first argument is a subcommand.
#[rustfmt::skip]
const CONTAINERS: &[&str] = &[
    "ACL", "CLIENT", "CLUSTER", "COMMAND", "CONFIG", "DEBUG", "FUNCTION", "LATENCY", "MEMORY", "MODULE", "OBJECT", "PUBSUB",
    "SCRIPT", "SENTINEL", "SLOWLOG", "XGROUP", "XINFO",
];

#[rustfmt::skip]
const BLOCKING: &[&str] = &[
    "BLPOP", "BRPOP", "BRPOPLPUSH", "BLMOVE", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP", "WAIT", "WAITAOF", "SUBSCRIBE",
    "PSUBSCRIBE", "SSUBSCRIBE", "MONITOR", "DEBUG SLEEP",
];

#[derive(Debug, Default)]
pub(super) struct Command {
    pub(super) kind: String,
    pub(super) may_block: bool,
    pub(super) effect: Effect,
}

/// How a command changes the replies on its connection.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect {
    #[default]
    None,
    Multi,
    Exec,
    Discard,
    Reset,
    SetReplyMode(ReplyMode),
    /// Each of the `unconfirmed` channels or patterns gets a reply of its own.
    Subscription {
        change: Change,
        unconfirmed: usize,
    },
    Monitor,
    Replicate,
}

/// The argument of `CLIENT REPLY`.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) enum ReplyMode {
    #[default]
    On,
    Off,
    Skip,
}

#[derive(Debug, Default)]
pub(super) struct CommandReader {
    has_read_one: bool,
    tokens: Tokens,
    /// The strings that the current array still lacks.
    words_missing: usize,
    /// The part of an inline command that has arrived.
    line: Vec<u8>,
    builder: Builder,
}

impl CommandReader {
    pub(super) fn has_read_one(&self) -> bool {
        self.has_read_one
    }

    /// Consumes the input up to the end of the next command.
    pub(super) fn next(&mut self, input: &mut &[u8]) -> Result<Option<Command>, Fallback> {
        while let Some(&first) = input.first() {
            let is_at_token = self.tokens.is_between_tokens();
            let is_inline =
                !self.line.is_empty() || (is_at_token && self.words_missing == 0 && first != b'*');
            let is_complete = if is_inline {
                *input = &input[1..];
                self.read_inline(first)?
            } else {
                require(!is_at_token || self.words_missing == 0 || first == b'$')?;
                self.read_array(input)?
            };

            if is_complete {
                self.has_read_one = true;
                return Ok(Some(std::mem::take(&mut self.builder).command));
            }
        }
        Ok(None)
    }

    /// Reads at most one token, and returns whether that completes the command.
    fn read_array(&mut self, input: &mut &[u8]) -> Result<bool, Fallback> {
        match self.tokens.next(input)? {
            None => Ok(false),
            Some(Token::Aggregate { values, .. }) => {
                require(values > 0)?;
                self.words_missing = values;
                Ok(false)
            }
            Some(Token::Bulk(word)) => {
                self.builder.push(word);
                self.words_missing -= 1;
                Ok(self.words_missing == 0)
            }
            Some(Token::Error(_) | Token::Null | Token::Simple(_)) => Err(Fallback),
        }
    }

    /// Returns whether this byte completes the command.
    fn read_inline(&mut self, byte: u8) -> Result<bool, Fallback> {
        // Redis ignores empty lines, and `redis-cli --pipe` sends one.
        if self.has_read_one && self.line.is_empty() && byte.is_ascii_whitespace() {
            return Ok(false);
        }

        require(self.line.len() < INLINE_BYTES_MAX)?;
        self.line.push(if self.has_read_one { byte.to_ascii_uppercase() } else { byte });
        require(self.line.len() > WORD_BYTES_MAX || may_be_well_known(&self.line))?;
        require(self.has_read_one || is_strict_at_end(&self.line))?;
        if byte != b'\n' {
            return Ok(false);
        }

        for word in self.line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty()) {
            self.builder.push(word);
        }
        self.line.clear();
        Ok(true)
    }
}

fn may_be_well_known(line: &[u8]) -> bool {
    let mut known = INLINE_COMMANDS.iter().map(|command| command.as_bytes());
    match line.iter().position(u8::is_ascii_whitespace) {
        Some(end) => known.any(|command| command == &line[..end]),
        None => known.any(|command| command.starts_with(line)),
    }
}

/// Whether the last byte of `line` is allowed in the first command of a connection.
fn is_strict_at_end(line: &[u8]) -> bool {
    match line {
        [.., b'\r', last] => *last == b'\n',
        [.., b' ', b' '] => false,
        [.., last] if last.is_ascii_control() => *last == b'\r',
        _ => !line.ends_with(b" HTTP/"),
    }
}

/// Builds a command from its words, without keeping them.
#[derive(Debug, Default)]
struct Builder {
    command: Command,
    words: usize,
    /// The index of the next word that can be an option of `XREAD` or `XREADGROUP`, and not the value of one.
    next_option: Option<usize>,
}

impl Builder {
    fn push(&mut self, word: &[u8]) {
        let index = self.words;
        self.words += 1;

        if index == 0 {
            self.name(word);
        } else if index == 1 && CONTAINERS.contains(&self.command.kind.as_str()) {
            self.command.kind.push(' ');
            self.append_to_kind(word);
        } else if self.next_option == Some(index) {
            self.stream_option(word);
        } else if let Effect::Subscription { unconfirmed, .. } = &mut self.command.effect {
            *unconfirmed += 1;
        } else if self.command.kind == "CLIENT REPLY" {
            // With other arguments it is an error, and gets a reply like any command.
            let mode = if index == 2 { reply_mode(word) } else { None };
            self.command.effect = mode.map_or(Effect::None, Effect::SetReplyMode);
        }
    }

    fn name(&mut self, word: &[u8]) {
        self.append_to_kind(word);

        let name = self.command.kind.as_str();
        if matches!(name, "XREAD" | "XREADGROUP") {
            self.next_option = Some(1);
        }
        self.command.effect = match name {
            "MULTI" => Effect::Multi,
            "EXEC" => Effect::Exec,
            "DISCARD" => Effect::Discard,
            "RESET" => Effect::Reset,
            "MONITOR" => Effect::Monitor,
            "SYNC" | "PSYNC" => Effect::Replicate,
            _ => Change::named(word)
                .map_or(Effect::None, |change| Effect::Subscription { change, unconfirmed: 0 }),
        };
    }

    /// Appends the name of a command or subcommand, or `?` for what cannot be one and may be a value.
    fn append_to_kind(&mut self, word: &[u8]) {
        let is_name_byte = |byte: &u8| byte.is_ascii_alphabetic() || matches!(byte, b'.' | b'-' | b'_');
        let is_name = (1..=WORD_BYTES_MAX).contains(&word.len()) && word.iter().all(is_name_byte);
        let name = if is_name { word } else { b"?" };

        self.command.kind.extend(name.iter().map(|byte| char::from(byte.to_ascii_uppercase())));
        self.command.may_block = BLOCKING.contains(&self.command.kind.as_str());
    }

    /// A group, a consumer or a stream may itself be called `block`.
    fn stream_option(&mut self, word: &[u8]) {
        let is = |option: &str| word.eq_ignore_ascii_case(option.as_bytes());
        self.command.may_block |= is("BLOCK");

        let values = if is("GROUP") { 2 } else { 0 };
        self.next_option = if is("STREAMS") { None } else { Some(self.words + values) };
    }
}

fn reply_mode(word: &[u8]) -> Option<ReplyMode> {
    match word.to_ascii_uppercase().as_slice() {
        b"ON" => Some(ReplyMode::On),
        b"OFF" => Some(ReplyMode::Off),
        b"SKIP" => Some(ReplyMode::Skip),
        _ => None,
    }
}
