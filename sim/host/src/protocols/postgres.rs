//! PostgreSQL's protocol, version 3, as in the chapter "Frontend/Backend Protocol" of its manual.
//!
//! An exchange is the start-up with its authentication (`connect`), a Query, an Execute or a FunctionCall. Parse, Bind and Describe
//! belong to the Execute that follows them. Without one, they are an exchange `PREPARE …`.
//!
//! This file reads the messages, and [`pipeline`] matches replies to requests.
//!
//! Absent: an exchange for CancelRequest, which has no reply; encryption and streaming replication, which fall back.

mod framing;
mod names;
mod pipeline;

use std::sync::Arc;

use super::codec::{Codec, Fallback, require};
use super::exchange::{Exchanges, Outcome, Protocol, Request};
use super::sql::{self, Backslash};
use framing::{Message, Messages, Startup, StartupReader};
use names::Names;
use pipeline::{Pipeline, Step};

/// How much of a statement is read. The rest is skipped, and has no effect on the kind or on whether it may block.
const STATEMENT_BYTES_MAX: usize = 16 * 1024;
/// How much of other messages is read. Names and the SQLSTATE come first in them.
const FIELDS_BYTES_MAX: usize = 256;

#[derive(Debug, Default)]
pub(super) struct Postgres {
    phase: Phase,
    startup: StartupReader,
    requests: Messages,
    replies: Messages,
    /// Whether the next reply is the single byte that accepts or declines encryption.
    awaits_encryption_reply: bool,
    /// Whether the server has answered a step of the start-up, and the client has to send the next one.
    awaits_client: bool,
    backslash: Backslash,
    statements: Names,
    portals: Names,
    /// The statement of the Parse, Bind and Describe messages that belong to no exchange yet.
    unexecuted: Option<Arc<Request>>,
    pipeline: Pipeline,
}

/// What the client has sent so far.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum Phase {
    #[default]
    Unrecognised,
    AskedForEncryption,
    Started,
    Cancelled,
}

impl Codec for Postgres {
    fn request_bytes(&mut self, mut bytes: &[u8], exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        while !bytes.is_empty() && self.phase != Phase::Started {
            require(self.phase != Phase::Cancelled)?;
            if let Some(startup) = self.startup.next(&mut bytes)? {
                self.on_startup(startup, exchanges)?;
            }
        }

        // A message borrows its reader, while its handler changes the rest of `self`.
        let mut requests = std::mem::take(&mut self.requests);
        while let Some(message) = requests.next(&mut bytes, request_bytes_kept)? {
            self.on_request(message, exchanges)?;
        }
        self.requests = requests;
        Ok(())
    }

    fn reply_bytes(&mut self, mut bytes: &[u8], exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        if self.awaits_encryption_reply {
            let Some(reply) = bytes.split_off_first() else { return Ok(()) };
            self.on_encryption_reply(*reply, exchanges)?;
        }

        let mut replies = std::mem::take(&mut self.replies);
        while let Some(message) = replies.next(&mut bytes, reply_bytes_kept)? {
            self.on_reply(message, exchanges)?;
        }
        self.replies = replies;
        Ok(())
    }

    fn is_recognised(&self) -> bool {
        self.phase != Phase::Unrecognised
    }

    fn outcome_at_close(&self) -> Option<Outcome> {
        // A client without a password, such as `pg_isready`, leaves a healthy server in the middle of the start-up.
        if self.awaits_client { Some(Outcome::Rejected) } else { self.pipeline.unreported_error() }
    }
}

impl Postgres {
    fn on_startup(&mut self, startup: Startup, exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        let is_first = self.phase == Phase::Unrecognised;
        self.phase = match startup {
            Startup::Encryption => Phase::AskedForEncryption,
            Startup::Session => Phase::Started,
            Startup::Cancel => Phase::Cancelled,
        };

        if startup == Startup::Cancel {
            // What began as a request for encryption was no start-up after all.
            exchanges.end_all(Outcome::Rejected);
            return Ok(());
        }

        self.awaits_client = false;
        self.awaits_encryption_reply |= startup == Startup::Encryption;
        if is_first {
            self.pipeline.ask(Step::Query, request("connect"), exchanges)?;
        }
        Ok(())
    }

    fn on_encryption_reply(&mut self, reply: u8, exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        // The postmaster could not start a backend. It says so in the format of version 2.
        if reply == b'E' {
            exchanges.end_oldest(Outcome::ServerError);
        }
        require(reply == b'N')?;

        self.awaits_encryption_reply = false;
        self.awaits_client = self.phase == Phase::AskedForEncryption;
        Ok(())
    }

    fn on_request(&mut self, message: Message<'_>, exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        let mut body = message.body;
        match message.tag {
            b'Q' => {
                self.ask_to_prepare(exchanges);
                self.pipeline.ask(Step::Query, self.statement(body), exchanges)?;
            }
            b'F' => {
                self.ask_to_prepare(exchanges);
                self.pipeline.ask(Step::Query, request("function call"), exchanges)?;
            }
            b'P' => {
                self.ask_to_prepare(exchanges);
                let name = take_string(&mut body)?;
                let statement = Arc::new(self.statement(body));
                self.statements.insert(name, Arc::clone(&statement));
                self.prepare(Step::Parse, statement)?;
            }
            b'B' => {
                let portal = take_string(&mut body)?;
                let statement = self.statements.get(take_string(&mut body)?);
                self.portals.insert(portal, Arc::clone(&statement));
                self.prepare(Step::Bind, statement)?;
            }
            b'D' => {
                let statement = self.take_namespace(&mut body)?.get(take_string(&mut body)?);
                self.prepare(Step::Describe, statement)?;
            }
            b'E' => {
                self.unexecuted = None;
                let statement = self.portals.get(take_string(&mut body)?);
                self.pipeline.ask(Step::Execute, Arc::unwrap_or_clone(statement), exchanges)?;
            }
            b'C' => {
                self.take_namespace(&mut body)?.remove(take_string(&mut body)?);
                self.pipeline.push(Step::Close)?;
            }
            b'H' => self.ask_to_prepare(exchanges),
            b'S' => {
                self.ask_to_prepare(exchanges);
                self.pipeline.sync()?;
            }
            b'c' | b'f' => self.pipeline.end_copy()?,
            b'p' => self.awaits_client = false,
            _ => {}
        }
        Ok(())
    }

    fn on_reply(&mut self, message: Message<'_>, exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        match message.tag {
            b'1' => self.pipeline.complete(Step::Parse, exchanges)?,
            b'2' => self.pipeline.complete(Step::Bind, exchanges)?,
            b'3' => self.pipeline.complete(Step::Close, exchanges)?,
            b'T' | b'n' => self.pipeline.complete(Step::Describe, exchanges)?,
            b'C' | b'I' | b's' => self.pipeline.complete(Step::Execute, exchanges)?,
            b'E' => self.pipeline.fail(outcome_of(message.body), exchanges),
            b'Z' => self.pipeline.ready(exchanges)?,
            b'G' => self.pipeline.begin_copy()?,
            // CopyBothResponse: replication has started, and has no requests or replies.
            b'W' => {
                exchanges.end_oldest(Outcome::Success);
                return Err(Fallback);
            }
            // The client answers every authentication message but AuthenticationOk and AuthenticationSASLFinal.
            b'R' => self.awaits_client = !matches!(message.body, [0, 0, 0, 0 | 12]),
            b'S' => match message.body {
                b"standard_conforming_strings\0on\0" => self.backslash = Backslash::Literal,
                b"standard_conforming_strings\0off\0" => self.backslash = Backslash::Escapes,
                _ => {}
            },
            _ => {}
        }
        Ok(())
    }

    /// The request for the statement at the start of `body`, whose terminator may have been cut off.
    fn statement(&self, mut body: &[u8]) -> Request {
        let text = take_string(&mut body).unwrap_or(body);
        sql::request(&String::from_utf8_lossy(text), self.backslash)
    }

    fn prepare(&mut self, step: Step, statement: Arc<Request>) -> Result<(), Fallback> {
        self.unexecuted = Some(statement);
        self.pipeline.push(step)
    }

    /// Makes an exchange of the messages that no Execute has followed.
    fn ask_to_prepare(&mut self, exchanges: &mut Exchanges<'_>) {
        if let Some(statement) = self.unexecuted.take() {
            self.pipeline.ask_with_last_step(request(&format!("PREPARE {}", statement.kind)), exchanges);
        }
    }

    /// Reads whether a Describe or a Close is about a statement or a portal.
    fn take_namespace(&mut self, body: &mut &[u8]) -> Result<&mut Names, Fallback> {
        match body.split_off_first() {
            Some(b'S') => Ok(&mut self.statements),
            Some(b'P') => Ok(&mut self.portals),
            _ => Err(Fallback),
        }
    }
}

fn request(kind: &str) -> Request {
    Request::new(Protocol::Postgres, kind, false)
}

/// How much of a client's message is needed, by its tag. Passwords and copied data are not.
fn request_bytes_kept(tag: u8) -> Result<usize, Fallback> {
    match tag {
        b'Q' | b'P' => Ok(STATEMENT_BYTES_MAX),
        b'B' | b'C' | b'D' | b'E' => Ok(FIELDS_BYTES_MAX),
        b'F' | b'H' | b'S' | b'X' | b'c' | b'd' | b'f' | b'p' => Ok(0),
        _ => Err(Fallback),
    }
}

/// How much of a server's message is needed, by its tag.
fn reply_bytes_kept(tag: u8) -> Result<usize, Fallback> {
    match tag {
        b'E' | b'S' => Ok(FIELDS_BYTES_MAX),
        b'R' => Ok(size_of::<u32>()),
        b'1' | b'2' | b'3' | b'A' | b'C' | b'D' | b'G' | b'H' | b'I' | b'K' | b'N' => Ok(0),
        b'T' | b'V' | b'W' | b'Z' | b'c' | b'd' | b'n' | b's' | b't' | b'v' => Ok(0),
        _ => Err(Fallback),
    }
}

/// Takes a string that ends with a zero byte.
fn take_string<'a>(body: &mut &'a [u8]) -> Result<&'a [u8], Fallback> {
    let length = body.iter().position(|byte| *byte == 0).ok_or(Fallback)?;
    let string = &body[..length];
    *body = &body[length + 1..];
    Ok(string)
}

/// Judges an ErrorResponse by its SQLSTATE: see the appendix "PostgreSQL Error Codes" of the manual.
fn outcome_of(fields: &[u8]) -> Outcome {
    const SERVER_ERRORS: &[&[u8]] = &[
        b"08",    // connection exception
        b"25006", // read-only transaction
        b"53",    // insufficient resources
        b"57",    // operator intervention
        b"58",    // system error
        b"XX",    // internal error
    ];

    let field = |tag: &[u8]| {
        fields.split(|byte| *byte == 0).find_map(|field| field.strip_prefix(tag)).unwrap_or_default()
    };
    let code = field(b"C");

    // A standby refuses `BEGIN READ WRITE` with the code that any unsupported feature has.
    let is_standby = code == b"0A000" && field(b"M").ends_with(b"during recovery");
    let is_server_error = is_standby || SERVER_ERRORS.iter().any(|prefix| code.starts_with(prefix));
    if is_server_error { Outcome::ServerError } else { Outcome::Rejected }
}

#[cfg(test)]
mod tests {
    use super::{Outcome, outcome_of};

    #[test]
    fn only_the_message_tells_a_standby_from_an_unsupported_feature() {
        let outcome = |message: &str| outcome_of(format!("SERROR\0C0A000\0M{message}\0\0").as_bytes());

        assert_eq!(outcome("cannot set transaction read-write mode during recovery"), Outcome::ServerError);
        assert_eq!(outcome("cannot use subquery in check constraint"), Outcome::Rejected);
    }
}
