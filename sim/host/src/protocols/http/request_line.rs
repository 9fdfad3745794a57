//! Checks a request line while it arrives, so that a protocol that only resembles HTTP is ruled out at its first wrong byte.

use super::super::codec::{Fallback, may_start_with, require};

/// The methods of RFC 9110, of WebDAV, and a few that caches and APIs add. With arbitrary methods, any word could begin a request.
const METHODS: &[&str] = &[
    "GET ",
    "POST ",
    "PUT ",
    "DELETE ",
    "HEAD ",
    "PATCH ",
    "OPTIONS ",
    "CONNECT ",
    "TRACE ",
    "QUERY ",
    "PURGE ",
    "LIST ",
    "SEARCH ",
    "REPORT ",
    "PROPFIND ",
    "PROPPATCH ",
    "MKCOL ",
    "COPY ",
    "MOVE ",
    "LOCK ",
    "UNLOCK ",
];
const TARGET_STARTS: &[&str] = &["/", "* ", "http://", "https://"];
const VERSIONS: &[&str] = &["HTTP/1.1\r\n", "HTTP/1.0\r\n", "HTTP/1.1\n", "HTTP/1.0\n"];

#[derive(Debug, Default)]
pub(super) struct RequestLine {
    part: Part,
    /// The offset at which `part` begins.
    start: usize,
    /// The offset of the first byte that has not been checked.
    checked: usize,
}

#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum Part {
    #[default]
    Method,
    Target,
    Version,
    Complete,
}

impl RequestLine {
    /// Checks the bytes that were added to `head` since the last call.
    pub(super) fn check(&mut self, head: &[u8]) -> Result<(), Fallback> {
        while self.part != Part::Complete && self.checked < head.len() {
            // Every part ends with a space or a control character, and none contains one, except for the CR of the version.
            let delimiter = head[self.checked..].iter().position(|byte| *byte <= b' ');
            self.checked = delimiter.map_or(head.len(), |index| self.checked + index + 1);

            let text = &head[self.start..self.checked];
            let is_one_of = |allowed: &[&str]| allowed.iter().any(|one| may_start_with(text, one.as_bytes()));
            let (is_valid, next) = match self.part {
                Part::Method => (is_one_of(METHODS), Part::Target),
                Part::Target => {
                    let is_host = head.starts_with(b"CONNECT ") && text != b" ";
                    let ends_well = delimiter.is_none() || text.ends_with(b" ");
                    ((is_host || is_one_of(TARGET_STARTS)) && ends_well, Part::Version)
                }
                Part::Version | Part::Complete => (is_one_of(VERSIONS), Part::Complete),
            };
            require(is_valid)?;

            if delimiter.is_some() && !text.ends_with(b"\r") {
                self.part = next;
                self.start = self.checked;
            }
        }
        Ok(())
    }
}
