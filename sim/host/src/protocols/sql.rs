//! Reduces an SQL statement to its kind, which is the same for all repeats of it with other values.
//!
//! Literals and parameters become `?`, and lists of them one `?`. Only the first row of `VALUES` remains, and generated names
//! become `*`. Comments are dropped, and spacing is made uniform.
//!
//! Invariant: nothing from a string, a number or a comment reaches the kind, even if the text is cut or invalid.
//!
//! Absent: a grammar. Keywords are not told from names, and the bodies of `DO` and of functions are just strings.

mod lexer;

use std::iter::Peekable;

use super::exchange::{KIND_CHARS_MAX, Protocol, Request};
pub(super) use lexer::Backslash;
use lexer::{Class, Lexer, Token};

/// A kind of this length is certain to be cut, also if a repeated tuple is still removed from its end.
const KIND_BYTES_MAX: usize = KIND_CHARS_MAX * char::MAX.len_utf8() + 32;

const BLOCKING_FUNCTIONS: &[&str] = &[
    "pg_sleep",
    "pg_sleep_for",
    "pg_sleep_until",
    "pg_advisory_lock",
    "pg_advisory_lock_shared",
    "pg_advisory_xact_lock",
    "pg_advisory_xact_lock_shared",
];

/// Commands that name a savepoint, a cursor or a prepared statement. Drivers generate those names, not always with digits.
const NAMING_COMMANDS: &[&str] =
    &["SAVEPOINT", "RELEASE", "ROLLBACK", "FETCH", "MOVE", "CLOSE", "DEALLOCATE"];
/// Every other word in one of the [`NAMING_COMMANDS`] is such a name.
#[rustfmt::skip]
const NAMING_KEYWORDS: &[&str] = &[
    "SAVEPOINT", "TO", "WORK", "TRANSACTION", "AND", "NO", "CHAIN", "PREPARE", "PREPARED", "ALL", "FROM", "IN",
    "NEXT", "PRIOR", "FIRST", "LAST", "ABSOLUTE", "RELATIVE", "FORWARD", "BACKWARD",
];
/// After these words, `-` is the sign of a number and not a subtraction.
const BEFORE_OPERAND: &[&str] = &[
    "SELECT", "WHERE", "AND", "OR", "NOT", "BETWEEN", "WHEN", "THEN", "ELSE", "LIMIT", "OFFSET", "TO",
    "DEFAULT",
];
/// The words that continue the name of a type, as in `timestamp with time zone`.
const TYPE_WORDS: &[&str] = &["with", "without", "time", "zone", "precision", "varying"];

/// The request for the text of a Query or a Parse, which may hold several statements, and may be cut anywhere.
pub(super) fn request(text: &str, backslash: Backslash) -> Request {
    let mut normaliser = Normaliser {
        tokens: Lexer::new(text, backslash).peekable(),
        kind: String::new(),
        may_block: false,
        previous: Token::NONE,
        command: "",
        is_setting_value: false,
        depth: 0,
        rows_depth: None,
    };
    while let Some(token) = normaliser.tokens.next() {
        normaliser.read(token);
    }
    normaliser.finish()
}

struct Normaliser<'a> {
    tokens: Peekable<Lexer<'a>>,
    kind: String,
    may_block: bool,
    /// The token that was written last.
    previous: Token<'a>,
    /// The first word of the current statement, or empty before it.
    command: &'a str,
    /// Whether this is the value of a `SET`, which needs no quotes.
    is_setting_value: bool,
    /// The number of open parentheses.
    depth: usize,
    /// The depth of the `VALUES` whose first row is being read.
    rows_depth: Option<usize>,
}

impl<'a> Normaliser<'a> {
    fn read(&mut self, token: Token<'a>) {
        match token.class {
            Class::Literal => self.literal(token),
            Class::Word => self.word(token),
            Class::Operator if self.is_sign(token) => {}
            Class::Operator => {
                self.is_setting_value |= token.text == "=" && self.command.eq_ignore_ascii_case("SET");
                self.write(token);
            }
            Class::Punctuation => self.punctuation(token),
        }
    }

    fn finish(mut self) -> Request {
        // A statement that was cut inside a long list gets the kind of a short one.
        self.kind.truncate(self.kind.trim_end_matches([',', ';', ' ']).len());
        while self.depth > 0 {
            self.punctuation(Token { text: ")", ..Token::NONE });
        }

        // Drivers send an empty statement to test a connection.
        let kind = if self.kind.is_empty() { ";" } else { &self.kind };
        Request::new(Protocol::Postgres, kind, self.may_block)
    }

    fn literal(&mut self, token: Token<'a>) {
        self.skip_casts();

        let literal = Token { class: Class::Literal, text: "?", ..token };
        if self.kind.ends_with("?,") && self.previous.text == "," {
            self.kind.pop();
            self.previous = literal;
        } else {
            self.write(literal);
        }
    }

    /// Drivers add a cast to some values, as in `'2026-01-01'::date`, and not to others in the same place, such as `NULL`.
    fn skip_casts(&mut self) {
        while self.skip_if("::") {
            self.tokens.next_if(|token| token.class == Class::Word);
            loop {
                if self.skip_if("(") || self.skip_if("[") {
                    self.skip_group();
                } else if self.skip_if(".") {
                    self.tokens.next_if(|token| token.class == Class::Word);
                } else if self.tokens.next_if(|token| is_one_of(token.text, TYPE_WORDS)).is_none() {
                    break;
                }
            }
        }
    }

    fn word(&mut self, token: Token<'a>) {
        let word = token.text;
        self.may_block |= is_one_of(word, BLOCKING_FUNCTIONS);

        if self.command.is_empty() {
            self.command = word;
            self.may_block |= word.eq_ignore_ascii_case("LOCK");
        } else if self.is_value(word) {
            return self.literal(token);
        } else if self.is_generated_name(word) {
            return self.write(Token { text: "*", ..token });
        }

        self.is_setting_value |= word.eq_ignore_ascii_case("TO") && self.command.eq_ignore_ascii_case("SET");
        if word.eq_ignore_ascii_case("VALUES") {
            self.rows_depth = Some(self.depth);
        }

        match stem_before_number(word) {
            Some(stem) => {
                self.write(Token { text: stem, ..token });
                self.append(if word.starts_with('"') { "*\"" } else { "*" });
            }
            None => self.write(token),
        }
    }

    fn is_value(&self, word: &str) -> bool {
        let is_constant = is_one_of(word, &["NULL", "TRUE", "FALSE"]);
        self.is_setting_value || (is_constant && !is_one_of(self.previous.text, &["IS", "NOT"]))
    }

    fn is_generated_name(&self, word: &str) -> bool {
        if is_one_of(self.command, NAMING_COMMANDS) {
            return !is_one_of(word, NAMING_KEYWORDS);
        }

        let is_second_word = self.previous.text == self.command;
        let is_numbered = is_one_of(self.command, &["PREPARE", "EXECUTE"]) && word.contains(is_digit);
        is_second_word && (is_numbered || self.command.eq_ignore_ascii_case("DECLARE"))
    }

    fn is_sign(&mut self, token: Token<'a>) -> bool {
        if token.text != "-" || self.tokens.peek().is_none_or(|next| next.class != Class::Literal) {
            return false;
        }

        match self.previous.class {
            Class::Operator => true,
            Class::Punctuation => !matches!(self.previous.text, ")" | "]"),
            Class::Word => is_one_of(self.previous.text, BEFORE_OPERAND),
            Class::Literal => false,
        }
    }

    fn punctuation(&mut self, token: Token<'a>) {
        if token.text == ";" && self.command.is_empty() {
            return;
        }

        self.write(token);
        match token.text {
            "(" => self.depth += 1,
            ")" => self.close_parenthesis(),
            ";" => {
                self.command = "";
                self.is_setting_value = false;
                self.rows_depth = None;
            }
            _ => {}
        }
    }

    fn close_parenthesis(&mut self) {
        self.depth = self.depth.saturating_sub(1);
        if self.kind.ends_with("(?), (?)") {
            self.kind.truncate(self.kind.len() - ", (?)".len());
        }

        if self.rows_depth.take_if(|depth| *depth == self.depth).is_none() {
            return;
        }
        while let Some(comma) = self.tokens.next_if(|token| token.text == ",") {
            if !self.skip_if("(") {
                return self.write(comma);
            }
            self.skip_group();
        }
    }

    fn skip_if(&mut self, text: &str) -> bool {
        self.tokens.next_if(|token| token.text == text).is_some()
    }

    /// Skips past the end of the parenthesis or bracket that has just been opened.
    fn skip_group(&mut self) {
        let mut depth = 1_usize;
        while depth > 0 {
            let Some(token) = self.tokens.next() else { return };
            match token.text {
                "(" | "[" => depth += 1,
                ")" | "]" => depth -= 1,
                word => self.may_block |= is_one_of(word, BLOCKING_FUNCTIONS),
            }
        }
    }

    fn write(&mut self, token: Token<'a>) {
        if !self.kind.is_empty() && needs_space(self.previous, token) {
            self.append(" ");
        }
        self.append(token.text);
        self.previous = token;
    }

    fn append(&mut self, text: &str) {
        if self.kind.len() < KIND_BYTES_MAX {
            self.kind.push_str(text);
        }
    }
}

/// The original spacing cannot be kept, because it depends on values: psycopg2 puts a space before a negative number.
fn needs_space(previous: Token<'_>, next: Token<'_>) -> bool {
    if matches!(previous.text, "(" | "[" | "." | "::")
        || matches!(next.text, ")" | "]" | "," | ";" | "." | "::")
    {
        return false;
    }

    // Only the author's spacing tells `count(` from `INSERT INTO orders (`.
    let may_be_call =
        matches!(next.text, "(" | "[") && previous.class != Class::Operator && previous.text != ",";
    !may_be_call || next.follows_space
}

/// The start of a name like `tmp_17` or `c140234_x1`, without the part that has its first digit. `md5` and `sha256` have none.
fn stem_before_number(name: &str) -> Option<&str> {
    const GENERATED_DIGITS_MIN: usize = 4;

    let first_digit = name.find(is_digit)?;
    let has_numeric_part = name.split(['_', '-', '"']).any(|part| part.starts_with(is_digit));
    if !has_numeric_part && name.matches(is_digit).count() < GENERATED_DIGITS_MIN {
        return None;
    }

    let separator = name[..first_digit].rfind(['_', '-', '"']);
    Some(separator.map_or("", |index| &name[..=index]))
}

fn is_digit(char: char) -> bool {
    char.is_ascii_digit()
}

fn is_one_of(word: &str, words: &[&str]) -> bool {
    words.iter().any(|other| word.eq_ignore_ascii_case(other))
}
