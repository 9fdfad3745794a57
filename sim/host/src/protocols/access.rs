//! What a request does to the data of its server, as far as its kind tells.
//!
//! This only orders the interleavings of a race and annotates a finding, so a wrong guess changes no verdict.

use serde::{Deserialize, Serialize};

use super::exchange::{Protocol, Request};

const HTTP_READS: &[&str] = &["GET", "HEAD", "OPTIONS"];

const SQL_READS: &[&str] = &["SELECT", "WITH", "FETCH", "TABLE", "VALUES"];
const SQL_CHANGES: &[&str] = &["INSERT", "UPDATE", "DELETE", "MERGE", "COPY", "TRUNCATE", "COMMIT", "END"];
/// These statements may read or change data.
const SQL_UNKNOWN: &[&str] = &["CALL", "DO", "EXECUTE"];
/// The name of a table follows one of these words.
const BEFORE_TABLE: &[&str] = &["FROM", "INTO", "UPDATE"];

#[rustfmt::skip]
const REDIS_READS: &[&str] = &[
    "EXISTS", "GET", "GETRANGE", "HEXISTS", "HGET", "HGETALL", "HKEYS", "HLEN", "HMGET", "HVALS", "KEYS", "LINDEX", "LLEN", "LRANGE",
    "MGET", "PTTL", "SCAN", "SCARD", "SISMEMBER", "SMEMBERS", "STRLEN", "TTL", "TYPE", "XLEN", "XRANGE", "ZCARD", "ZCOUNT", "ZRANGE",
    "ZRANGEBYSCORE", "ZRANK", "ZREVRANGE", "ZSCORE",
];
const REDIS_CONTROLS: &[&str] =
    &["AUTH", "CLIENT", "DISCARD", "HELLO", "INFO", "MULTI", "PING", "QUIT", "SELECT", "UNWATCH", "WATCH"];
const REDIS_SCRIPTS: &[&str] = &["EVAL", "EVALSHA", "FCALL"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Access {
    Read,
    Change,
    /// It prepares a connection, a transaction or a lock.
    Control,
    /// It may read and change, as a script or a remote procedure does.
    Unknown,
}

fn is_one_of(word: &str, words: &[&str]) -> bool {
    words.iter().any(|other| word.eq_ignore_ascii_case(other))
}

impl Access {
    pub(crate) fn of(request: &Request) -> Self {
        let command = request.kind.split([' ', ';']).next().unwrap_or_default();
        let is = |words: &[&str]| is_one_of(command, words);
        let has_change = || request.kind.split([' ', '(']).any(|word| is_one_of(word, SQL_CHANGES));

        match request.protocol {
            Protocol::Http if is(HTTP_READS) => Self::Read,
            Protocol::Http | Protocol::Bytes => Self::Unknown,

            Protocol::Postgres if is(SQL_UNKNOWN) || request.kind.contains("; ") => Self::Unknown,
            Protocol::Postgres if is(&["WITH"]) && has_change() => Self::Unknown,
            Protocol::Postgres if is(SQL_READS) => Self::Read,
            Protocol::Postgres if is(SQL_CHANGES) => Self::Change,
            Protocol::Postgres => Self::Control,

            Protocol::Redis if is(REDIS_READS) => Self::Read,
            Protocol::Redis if is(REDIS_CONTROLS) => Self::Control,
            Protocol::Redis if is(REDIS_SCRIPTS) => Self::Unknown,
            Protocol::Redis => Self::Change,
        }
    }

    pub(crate) const fn may_read(self) -> bool {
        matches!(self, Self::Read | Self::Unknown)
    }

    pub(crate) const fn may_change(self) -> bool {
        matches!(self, Self::Change | Self::Unknown)
    }
}

/// The first table of an SQL statement. A long list of columns may have cut it off the kind.
pub(crate) fn table_of(request: &Request) -> Option<String> {
    if request.protocol != Protocol::Postgres {
        return None;
    }

    let mut words = request.kind.split([' ', '(', ',']).skip_while(|word| !is_one_of(word, BEFORE_TABLE));
    words.nth(1).map(|table| table.replace('"', "").to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statements_and_commands_are_told_apart_by_their_first_word() {
        let access = |protocol, kind| Access::of(&Request::new(protocol, kind, false));

        let statements = ["select a from t", "COMMIT", "BEGIN", "BEGIN; UPDATE t SET a = ?"];
        assert_eq!(
            statements.map(|kind| access(Protocol::Postgres, kind)),
            [Access::Read, Access::Change, Access::Control, Access::Unknown]
        );
        assert_eq!(
            ["HGET", "SET", "SELECT", "EVAL"].map(|kind| access(Protocol::Redis, kind)),
            [Access::Read, Access::Change, Access::Control, Access::Unknown]
        );
    }

    #[test]
    fn a_read_and_a_change_name_their_table_alike() {
        let table = |kind| table_of(&Request::new(Protocol::Postgres, kind, false));

        let statements = [
            "SELECT a, b FROM \"Posts\" WHERE id = ?",
            "INSERT INTO posts(a) VALUES (?)",
            "UPDATE posts SET a = ?",
        ];
        assert_eq!(statements.map(table), [(); 3].map(|()| Some("posts".to_owned())));
        assert_eq!(table("COMMIT"), None);
    }
}
