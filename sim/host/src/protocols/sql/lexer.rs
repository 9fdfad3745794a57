//! Splits SQL into tokens, as in the section "Lexical Structure" of PostgreSQL's manual.
//!
//! Invariant: a string or a comment without an end extends to the end of the text.

/// The meaning of a backslash in a string without the prefix `E`, which the setting `standard_conforming_strings` decides.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(in super::super) enum Backslash {
    #[default]
    Literal,
    Escapes,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    /// A keyword or a name, with its quotes if it has any.
    Word,
    /// A string, a number or a parameter.
    Literal,
    Operator,
    Punctuation,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Token<'a> {
    pub(super) class: Class,
    pub(super) text: &'a str,
    /// Whether white space or a comment precedes it.
    pub(super) follows_space: bool,
}

impl Token<'_> {
    pub(super) const NONE: Self = Self { class: Class::Punctuation, text: "", follows_space: false };
}

pub(super) struct Lexer<'a> {
    rest: &'a str,
    backslash: Backslash,
}

impl<'a> Lexer<'a> {
    pub(super) fn new(text: &'a str, backslash: Backslash) -> Self {
        Self { rest: text, backslash }
    }
}

impl<'a> Iterator for Lexer<'a> {
    type Item = Token<'a>;

    fn next(&mut self) -> Option<Token<'a>> {
        let space = space_length(self.rest.as_bytes());
        let rest = self.rest.get(space..)?;
        let bytes = rest.as_bytes();

        let (class, length) = match bytes {
            [] => return None,
            [b'\'', ..] => (Class::Literal, string_end(bytes, 1, self.backslash)),
            [b'E' | b'e', b'\'', ..] => (Class::Literal, string_end(bytes, 2, Backslash::Escapes)),
            [b'B' | b'b' | b'X' | b'x' | b'N' | b'n', b'\'', ..] => {
                (Class::Literal, string_end(bytes, 2, self.backslash))
            }
            [b'U' | b'u', b'&', b'\'', ..] => (Class::Literal, string_end(bytes, 3, Backslash::Literal)),
            [b'"', ..] => (Class::Word, quoted_name_length(bytes)),
            [b'$', ..] => (Class::Literal, dollar_length(rest)),
            [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => (Class::Literal, number_length(bytes)),
            [b':', b':', ..] => (Class::Punctuation, 2),
            [first, ..] if is_name_byte(*first) => {
                (Class::Word, run_end(bytes, 0, |byte| is_name_byte(byte) || byte == b'$'))
            }
            [first, ..] if is_operator_byte(*first) => (Class::Operator, operator_length(bytes)),
            _ => (Class::Punctuation, 1),
        };

        // Every token ends next to an ASCII character or at the end of the text, so this is a character boundary.
        let (text, rest) = rest.split_at_checked(length)?;
        self.rest = rest;
        Some(Token { class, text, follows_space: space > 0 })
    }
}

fn is_name_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || !byte.is_ascii()
}

fn is_operator_byte(byte: u8) -> bool {
    b"+-*/<>=~!@#%^&|`?".contains(&byte)
}

/// The offset of the first byte from `start` on that does not belong.
fn run_end(bytes: &[u8], start: usize, belongs: impl Fn(u8) -> bool) -> usize {
    start + bytes[start..].iter().take_while(|byte| belongs(**byte)).count()
}

/// The length of the white space and the comments at the start.
fn space_length(bytes: &[u8]) -> usize {
    let mut end = 0;
    let mut open_comments = 0_usize;
    loop {
        match &bytes[end..] {
            [] => return end,
            [b'/', b'*', ..] => {
                open_comments += 1;
                end += 2;
            }
            [b'*', b'/', ..] if open_comments > 0 => {
                open_comments -= 1;
                end += 2;
            }
            _ if open_comments > 0 => end += 1,
            [b'-', b'-', ..] => end = run_end(bytes, end, |byte| !matches!(byte, b'\n' | b'\r')),
            [..=b' ', ..] => end += 1,
            _ => return end,
        }
    }
}

/// The end of the string whose contents begin at `start`.
fn string_end(bytes: &[u8], start: usize, backslash: Backslash) -> usize {
    let mut end = start;
    while let Some(byte) = bytes.get(end) {
        end += 1;
        if *byte == b'\\' && backslash == Backslash::Escapes {
            end += 1;
        } else if *byte == b'\'' {
            // A quote after this one is an escaped quote, or continues the string on another line.
            let next = end + space_length(&bytes[end..]);
            if bytes.get(next) != Some(&b'\'') {
                return end;
            }
            end = next + 1;
        }
    }
    bytes.len()
}

fn quoted_name_length(bytes: &[u8]) -> usize {
    let mut end = 0;
    while bytes.get(end) == Some(&b'"') {
        end = run_end(bytes, end + 1, |byte| byte != b'"') + 1;
    }
    end.min(bytes.len())
}

/// The length of a parameter such as `$1`, or of a string such as `$tag$…$tag$`.
fn dollar_length(text: &str) -> usize {
    let bytes = text.as_bytes();
    let tag_end = run_end(bytes, 1, is_name_byte);
    let is_string = bytes.get(tag_end) == Some(&b'$') && !bytes[1].is_ascii_digit();
    if !is_string {
        return tag_end;
    }

    let (delimiter, contents) = text.split_at(tag_end + 1);
    contents.find(delimiter).map_or(text.len(), |length| length + 2 * delimiter.len())
}

/// Letters count as part of a number, which covers `1e5`, `0xFF` and `1_000`.
fn number_length(bytes: &[u8]) -> usize {
    let is_number_byte = |byte: u8| is_name_byte(byte) || byte == b'.';
    let end = run_end(bytes, 0, is_number_byte);
    match &bytes[end - 1..] {
        [b'E' | b'e', b'+' | b'-', b'0'..=b'9', ..] => run_end(bytes, end + 1, is_number_byte),
        _ => end,
    }
}

/// An operator ends before a comment, and before the sign of a number, as in `a=-1`.
fn operator_length(bytes: &[u8]) -> usize {
    let mut end = 1;
    loop {
        match &bytes[end..] {
            [b'-', b'-' | b'.' | b'0'..=b'9', ..] | [b'/', b'*', ..] => return end,
            [byte, ..] if is_operator_byte(*byte) => end += 1,
            _ => return end,
        }
    }
}
