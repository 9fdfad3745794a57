//! What values a key takes. Readers, help and the schema for editors all go by this.

use serde_json::Value;

/// One key of a table.
#[derive(Debug, Clone, Copy)]
pub struct Key {
    /// Its name.
    pub name: &'static str,
    /// What values it takes.
    pub kind: Kind,
    /// Whether the table is refused without it.
    pub required: bool,
    /// What it does.
    pub doc: &'static str,
}

/// A key that may be left out.
pub const fn key(name: &'static str, kind: Kind, doc: &'static str) -> Key {
    Key { name, kind, required: false, doc }
}

/// A key without which its table is refused.
pub const fn need(name: &'static str, kind: Kind, doc: &'static str) -> Key {
    Key { name, kind, required: true, doc }
}

/// What values a key takes, and how people are told of it.
#[derive(Debug, Clone, Copy)]
pub struct Kind {
    /// How it is written.
    pub form: Form,
    /// What a value is, in a word or two.
    pub noun: &'static str,
    /// What a value should look like: completes "wants …".
    pub wants: &'static str,
}

/// How a value is written.
#[derive(Debug, Clone, Copy)]
pub enum Form {
    /// Any text that is not blank.
    Text,
    /// A word that begins with a letter.
    Id,
    /// `true` or `false`.
    Bool,
    /// Nothing but `true`.
    Flag,
    /// A whole number between these.
    Count(u64, u64),
    /// `"90s"`.
    Duration,
    /// `"-1h"`.
    Offset,
    /// `"5ms"` or `"1ms..20ms"`.
    Latency,
    /// `"0s..5s"`.
    Stretch,
    /// `"0.1%"`.
    Share,
    /// `"1.01"`.
    Rate,
    /// `"1MB/s"`.
    Bandwidth,
    /// `"192.168.0.9:7946"`.
    Address,
    /// One host.
    Host,
    /// A host or a list of hosts.
    Hosts,
    /// A host, a list of hosts, or a symbol.
    Target,
    /// Lists of hosts.
    Groups,
    /// Kinds of message.
    Messages,
    /// Settings of the system's own.
    Config,
    /// A text, such as a step's id, or an event.
    When,
    /// One of these words.
    Choice(&'static [&'static str]),
    /// A list of texts.
    Texts,
    /// Names of the file's own, each with a value of this kind.
    Named(&'static Kind),
    /// A table of these keys.
    Table(&'static [Key]),
    /// `[[…]]` tables of these keys.
    Tables(&'static [Key]),
    /// A fact in a table.
    Fact,
    /// An event.
    Event,
    /// What only its own reader knows; the function makes its JSON schema.
    Own(fn() -> Value),
}

/// The kinds by their names.
impl Kind {
    /// Any text that is not blank.
    pub const TEXT: Self = Self::new(Form::Text, "a text", "a text in quotes, not blank");
    /// A word that begins with a letter.
    pub const ID: Self = Self::new(
        Form::Id,
        "a word",
        "a word that begins with a letter, then letters, digits, '-', '_' or '.'",
    );
    /// `true` or `false`.
    pub const BOOL: Self = Self::new(Form::Bool, "true or false", "true or false");
    /// Nothing but `true`.
    pub const FLAG: Self = Self::new(Form::Flag, "true or false", "true");
    /// `"90s"`.
    pub const DURATION: Self = Self::new(
        Form::Duration,
        "a duration",
        "a duration with its unit in quotes, such as \"90s\", \"1m30s\" or \"250ms\"",
    );
    /// `"-1h"`.
    pub const OFFSET: Self = Self::new(
        Form::Offset,
        "a clock offset",
        "a clock offset in quotes, sign first, such as \"+1h\" or \"-250ms\"",
    );
    /// `"5ms"` or `"1ms..20ms"`.
    pub const LATENCY: Self =
        Self::new(Form::Latency, "a latency", "a latency in quotes, such as \"5ms\" or \"1ms..20ms\"");
    /// `"0s..5s"`.
    pub const STRETCH: Self =
        Self::new(Form::Stretch, "a stretch of time", "a stretch of the run in quotes, such as \"0s..5s\"");
    /// `"0.1%"`.
    pub const SHARE: Self = Self::new(Form::Share, "a share", "a share in quotes, such as \"0.1%\"");
    /// `"1.01"`.
    pub const RATE: Self =
        Self::new(Form::Rate, "a clock rate", "a clock rate from 0.5 to 2, such as \"1.01\"");
    /// `"1MB/s"`.
    pub const BANDWIDTH: Self =
        Self::new(Form::Bandwidth, "a bandwidth", "a bandwidth in quotes, such as \"1MB/s\"");
    /// `"192.168.0.9:7946"`.
    pub const ADDRESS: Self = Self::new(
        Form::Address,
        "an address",
        "an IP literal and a port in quotes, such as \"192.168.0.9:7946\"",
    );
    /// One host.
    pub const HOST: Self = Self::new(Form::Host, "a host", "the name of a host in quotes, such as \"a\"");
    /// One host, or `"any"`.
    pub const HOST_OR_ANY: Self =
        Self::new(Form::Host, "a host", "the name of a host in quotes, such as \"a\", or \"any\"");
    /// A host or a list of hosts.
    pub const HOSTS: Self = Self::new(
        Form::Hosts,
        "one host or several",
        "a host or a list of hosts, such as \"a\" or [\"a\", \"b\"]",
    );
    /// A host, a list of hosts, or a symbol.
    pub const TARGET: Self = Self::new(
        Form::Target,
        "a target",
        "a host, a list of hosts or a symbol, such as \"a\", [\"a\", \"b\"] or \"minority\"",
    );
    /// Lists of hosts.
    pub const GROUPS: Self =
        Self::new(Form::Groups, "groups of hosts", "groups of hosts, such as [[\"a\"], [\"b\", \"c\"]]");
    /// Kinds of message.
    pub const MESSAGES: Self = Self::new(
        Form::Messages,
        "a kind of message",
        "a kind of message or a list of them, such as \"vote\" or [\"vote\", \"claim\"]",
    );
    /// Settings of the system's own.
    pub const CONFIG: Self = Self::new(Form::Config, "a table", "a table with the system's own keys");
    /// A duration, a step's id or an event.
    pub const MOMENT: Self = Self::new(
        Form::When,
        "a moment",
        "a duration, the id of a step or an event, such as \"60s\", \"cut\" or { down = \"b\" }",
    );
    /// A step's id or an event.
    pub const WHEN: Self = Self::new(
        Form::When,
        "a step or an event",
        "the id of a step or an event, such as \"cut\" or { down = \"b\" }",
    );
    /// A list of texts.
    pub const TEXTS: Self =
        Self::new(Form::Texts, "a list of texts", "a list of texts, such as [\"a\", \"b\"]");
    /// Host names and clock offsets.
    pub const WALLS: Self =
        Self::new(Form::Named(&Self::OFFSET), "a table", "hosts and clock offsets, such as { b = \"+1h\" }");
    /// A fact in a table.
    pub const FACT: Self =
        Self::new(Form::Fact, "a fact", "a fact in a table, such as { view = [\"a\", \"b\"] }");
    /// An event.
    pub const EVENT: Self =
        Self::new(Form::Event, "an event", "an event, such as { down = \"b\", on = \"a\" }");

    /// A kind with words of its own.
    pub const fn new(form: Form, noun: &'static str, wants: &'static str) -> Self {
        Self { form, noun, wants }
    }

    /// A whole number between these.
    pub const fn count(least: u64, most: u64) -> Self {
        Self::new(Form::Count(least, most), "a whole number", "a whole number")
    }

    /// One of these words.
    pub const fn choice(words: &'static [&'static str]) -> Self {
        Self::new(Form::Choice(words), "a word", "one of the known words in quotes")
    }

    /// A table of these keys.
    pub const fn table(keys: &'static [Key]) -> Self {
        Self::new(Form::Table(keys), "a table", "a table")
    }

    /// `[[…]]` tables of these keys.
    pub const fn tables(keys: &'static [Key]) -> Self {
        Self::new(Form::Tables(keys), "a list of tables", "tables in double brackets, such as [[step]]")
    }

    /// Least and most of a whole number.
    pub const fn bounds(self) -> (u64, u64) {
        if let Form::Count(least, most) = self.form { (least, most) } else { (0, i64::MAX.unsigned_abs()) }
    }

    /// The words to choose from; none where there is no choice.
    pub const fn words(self) -> &'static [&'static str] {
        if let Form::Choice(words) = self.form { words } else { &[] }
    }

    /// The keys of a table; none where it is none.
    pub const fn keys(self) -> &'static [Key] {
        if let Form::Table(keys) | Form::Tables(keys) = self.form { keys } else { &[] }
    }

    /// What to write, where it is no table.
    pub const fn shape(self) -> &'static str {
        if let Form::Target = self.form {
            "TARGET"
        } else if let Form::Groups = self.form {
            "[[HOST, …], …]"
        } else if let Form::Flag = self.form {
            "true"
        } else {
            self.noun
        }
    }
}
