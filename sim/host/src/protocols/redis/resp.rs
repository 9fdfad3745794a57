//! Splits a stream of RESP2 or RESP3 into tokens, and keeps only short strings and the start of errors.
//!
//! Absent: the streamed strings and aggregates of RESP3, which Redis never sends.

use super::super::codec::{Fallback, keep_prefix, require, take_counted, take_line};

/// The longest bulk string that is kept. The names of commands and options are shorter.
pub(super) const WORD_BYTES_MAX: usize = 32;
/// How much of a line or an error is kept. The error of a script has its cause after about 120 bytes.
const LINE_BYTES_MAX: usize = 256;
/// The longest line that holds a length: a sign, 19 digits and CRLF.
const LENGTH_BYTES_MAX: usize = 22;

pub(super) enum Token<'a> {
    /// The header of an array, a set, a map, a push or an attribute, with the number of values that follow.
    Aggregate {
        marker: u8,
        values: usize,
    },
    /// A bulk string, which is empty here if it is longer than [`WORD_BYTES_MAX`].
    Bulk(&'a [u8]),
    Error(&'a [u8]),
    Null,
    /// A simple string, a number or a boolean.
    Simple(&'a [u8]),
}

#[derive(Debug, Default)]
pub(super) struct Tokens {
    state: State,
    /// The first byte of the current token, which is its type.
    marker: u8,
    text: Vec<u8>,
}

#[derive(Debug, Default)]
enum State {
    #[default]
    Marker,
    Line,
    Length,
    Contents {
        remaining: usize,
        bytes_kept: usize,
    },
    /// The part of the CRLF after a bulk string that is still to come.
    Terminator(&'static [u8]),
}

impl Tokens {
    pub(super) fn is_between_tokens(&self) -> bool {
        matches!(self.state, State::Marker)
    }

    /// Consumes the input up to the end of the next token.
    pub(super) fn next(&mut self, input: &mut &[u8]) -> Result<Option<Token<'_>>, Fallback> {
        while let Some((&byte, rest)) = input.split_first() {
            match &mut self.state {
                State::Marker => {
                    *input = rest;
                    self.begin(byte)?;
                }
                State::Line => {
                    let line = take_line(input);
                    keep_prefix(&mut self.text, line, LINE_BYTES_MAX);
                    if line.ends_with(b"\n") {
                        return Ok(Some(self.end()));
                    }
                }
                State::Length => {
                    *input = rest;
                    if let Some(token) = self.read_length(byte)? {
                        self.state = State::Marker;
                        return Ok(Some(token));
                    }
                }
                State::Contents { remaining, bytes_kept } => {
                    keep_prefix(&mut self.text, take_counted(input, remaining), *bytes_kept);
                    if *remaining == 0 {
                        self.state = State::Terminator(b"\r\n");
                    }
                }
                State::Terminator(expected) => {
                    *input = rest;
                    require(expected.split_off_first() == Some(&byte))?;
                    if expected.is_empty() {
                        return Ok(Some(self.end()));
                    }
                }
            }
        }
        Ok(None)
    }

    fn begin(&mut self, marker: u8) -> Result<(), Fallback> {
        self.marker = marker;
        self.text.clear();
        self.state = match marker {
            b'+' | b'-' | b':' | b'_' | b'#' | b',' | b'(' => State::Line,
            b'$' | b'=' | b'!' | b'*' | b'~' | b'%' | b'>' | b'|' => State::Length,
            _ => return Err(Fallback),
        };
        Ok(())
    }

    fn end(&mut self) -> Token<'_> {
        self.state = State::Marker;
        match self.marker {
            b'$' | b'=' => Token::Bulk(&self.text),
            b'-' | b'!' => Token::Error(&self.text),
            b'_' => Token::Null,
            _ => Token::Simple(self.text.trim_ascii_end()),
        }
    }

    /// Returns a token if this byte ends the length, and no contents follow.
    fn read_length(&mut self, byte: u8) -> Result<Option<Token<'static>>, Fallback> {
        let is_valid = match self.text.last() {
            None => matches!(byte, b'0'..=b'9' | b'-'),
            Some(b'\r') => byte == b'\n',
            Some(_) => matches!(byte, b'0'..=b'9' | b'\r'),
        };
        require(is_valid && self.text.len() < LENGTH_BYTES_MAX)?;
        if byte != b'\n' {
            self.text.push(byte);
            return Ok(None);
        }

        if self.text == b"-1\r" {
            return Ok(Some(Token::Null));
        }
        let length = parse_count(self.text.trim_ascii_end()).ok_or(Fallback)?;
        self.text.clear();

        let marker = self.marker;
        let bytes_kept = match marker {
            b'!' => LINE_BYTES_MAX,
            b'$' | b'=' if length <= WORD_BYTES_MAX => length,
            b'$' | b'=' => 0,
            b'%' | b'|' => {
                return Ok(Some(Token::Aggregate { marker, values: length.checked_mul(2).ok_or(Fallback)? }));
            }
            _ => return Ok(Some(Token::Aggregate { marker, values: length })),
        };
        self.state = State::Contents { remaining: length, bytes_kept };
        Ok(None)
    }
}

pub(super) fn parse_count(digits: &[u8]) -> Option<usize> {
    str::from_utf8(digits).ok()?.parse().ok()
}
