//! Reads what a Redis server sends, and summarises each top-level value.
//!
//! It counts the values that are missing instead of keeping a stack, so nesting needs no memory.

use super::super::codec::Fallback;
use super::super::exchange::Outcome;
use super::resp::{Token, Tokens, parse_count};

/// The codes of the errors with which a server says that it cannot serve.
const SERVER_ERRORS: &[&[u8]] = &[
    b"LOADING",
    b"READONLY",
    b"MISCONF",
    b"OOM",
    b"BUSY",
    b"MASTERDOWN",
    b"CLUSTERDOWN",
    b"TRYAGAIN",
    b"NOREPLICAS",
];

#[derive(Debug, Clone, Copy)]
pub(super) struct Reply {
    pub(super) shape: Shape,
    /// The outcome of the worst error in it at any depth, or `Success`.
    pub(super) worst: Outcome,
    /// Whether its first element is that of a published message.
    pub(super) is_message: bool,
    /// The change of subscriptions that its first element names.
    change: Option<Change>,
    /// Its third element, if that is a count.
    count: Option<usize>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    Value,
    Null,
    Error,
    Push,
    /// Additional data about the reply that follows.
    Attribute,
}

/// The reply to a change of one subscription.
#[derive(Debug, Clone, Copy)]
pub(super) struct Confirmation {
    pub(super) change: Change,
    /// The number of subscriptions after it.
    pub(super) count: usize,
}

/// One of the six commands that change subscriptions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Change {
    pub(super) family: Family,
    pub(super) subscribes: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Family {
    Channels,
    Patterns,
    ShardChannels,
}

impl Change {
    /// Commands and their confirmations have the same names.
    pub(super) fn named(name: &[u8]) -> Option<Self> {
        const CHANGES: &[(&[u8], Family, bool)] = &[
            (b"subscribe", Family::Channels, true),
            (b"unsubscribe", Family::Channels, false),
            (b"psubscribe", Family::Patterns, true),
            (b"punsubscribe", Family::Patterns, false),
            (b"ssubscribe", Family::ShardChannels, true),
            (b"sunsubscribe", Family::ShardChannels, false),
        ];

        let &(_, family, subscribes) = CHANGES.iter().find(|(known, ..)| name.eq_ignore_ascii_case(known))?;
        Some(Self { family, subscribes })
    }
}

impl Reply {
    pub(super) fn confirmation(&self) -> Option<Confirmation> {
        Some(Confirmation { change: self.change?, count: self.count? })
    }

    fn starting_with(token: &Token<'_>) -> Self {
        let shape = match token {
            Token::Aggregate { marker: b'>', .. } => Shape::Push,
            Token::Aggregate { marker: b'|', .. } => Shape::Attribute,
            Token::Aggregate { .. } | Token::Bulk(_) | Token::Simple(_) => Shape::Value,
            Token::Error(_) => Shape::Error,
            Token::Null => Shape::Null,
        };
        Self { shape, worst: Outcome::Success, is_message: false, change: None, count: None }
    }

    /// Takes note of a token. The one that starts the reply has the index 0.
    fn note(&mut self, index: usize, token: &Token<'_>) {
        match (index, token) {
            (_, Token::Error(text)) => self.worst = self.worst.max(outcome_of(text)),
            (1, Token::Bulk(name)) => {
                self.is_message = matches!(*name, b"message" | b"pmessage" | b"smessage");
                self.change = Change::named(name);
            }
            (3, Token::Simple(digits)) => self.count = parse_count(digits),
            _ => {}
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct ReplyReader {
    tokens: Tokens,
    reply: Option<Reply>,
    tokens_read: usize,
    values_missing: usize,
}

impl ReplyReader {
    /// Consumes the input up to the end of the next top-level value.
    pub(super) fn next(&mut self, input: &mut &[u8]) -> Result<Option<Reply>, Fallback> {
        while let Some(token) = self.tokens.next(input)? {
            let reply = self.reply.get_or_insert_with(|| Reply::starting_with(&token));
            reply.note(self.tokens_read, &token);

            // An attribute or a push inside an aggregate is not one of its elements.
            let is_element = !matches!(token, Token::Aggregate { marker: b'|' | b'>', .. });
            if self.tokens_read > 0 && is_element {
                self.values_missing -= 1;
            }
            if let Token::Aggregate { values, .. } = token {
                self.values_missing = self.values_missing.checked_add(values).ok_or(Fallback)?;
            }
            self.tokens_read += 1;

            if self.values_missing == 0 {
                self.tokens_read = 0;
                return Ok(self.reply.take());
            }
        }
        Ok(None)
    }
}

fn outcome_of(error: &[u8]) -> Outcome {
    let cause = error.strip_prefix(b"EXECABORT Transaction discarded because of: ").unwrap_or(error);
    let mut words = cause.split(u8::is_ascii_whitespace);

    // Before Redis 7, a script wraps the error of a command in its own.
    let is_from_script = error.starts_with(b"ERR Error running script");
    let code = if is_from_script { words.find_map(|word| word.strip_prefix(b"-")) } else { words.next() };

    let is_full = error.starts_with(b"ERR max number of clients");
    let is_server_error = is_full || code.is_some_and(|code| SERVER_ERRORS.contains(&code));
    if is_server_error { Outcome::ServerError } else { Outcome::Rejected }
}
