//! What a scenario demands of what nodes hold for true: `members = ["a", "b"]`, `role = { is = "issuer", on = "a" }`.
//!
//! How it is read, said, written and judged follows from the sort of the belief.

use firedrill_world::HostIx;

use super::belief::{Belief, Sort};
use super::values::Names;
use crate::model::file::{Entry, Fields, Key, Kind, Problems, Value, Written, key, mistyped, suggestion};
use crate::model::text::say;

/// The long form.
pub const CLAIM: &[Key] = &[
    key("is", Kind::TEXT, "The value must equal this."),
    key("contains", Kind::TEXT, "The value must contain this text."),
    key("at_least", Kind::count(0, i64::MAX.unsigned_abs()), "The minimum value."),
    key("at_most", Kind::count(0, i64::MAX.unsigned_abs()), "The maximum value."),
    key("on", Kind::HOSTS, "Only on these hosts [default: every running host]."),
];

/// What is demanded of what some nodes hold for true.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claim {
    /// What it is about.
    pub subject: &'static str,
    /// Whose; every running host when empty.
    pub on: Vec<HostIx>,
    /// What is demanded of it.
    pub wanted: Wanted,
}

/// What is demanded of a belief.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Wanted {
    /// Exactly this.
    Is(Belief),
    /// A text with this in it.
    Contains(String),
    /// A number no less than this.
    AtLeast(u64),
    /// A number no more than this.
    AtMost(u64),
}

/// Reads `SUBJECT = VALUE` or `SUBJECT = { is = VALUE, on = WHERE }`.
pub fn claim(
    subject: &'static str,
    sort: Sort,
    entry: &Entry,
    names: &dyn Names,
    problems: &mut Problems,
) -> Option<Claim> {
    let Value::Table(table) = &entry.node.value else {
        let wanted = Wanted::Is(value(sort, entry, names, problems)?);
        return Some(Claim { subject, on: Vec::new(), wanted });
    };
    let before = problems.len();
    let fields = Fields::open(table, CLAIM, &format!("`{subject}`"), entry.key_span, problems);
    let given: Vec<&Entry> =
        ["is", "contains", "at_least", "at_most"].iter().filter_map(|name| fields.entry(name)).collect();
    if let [first, second, ..] = given[..] {
        problems
            .add(second.key_span, format!("`{subject}` is compared with two values"), "the second")
            .also(first.key_span, "the first")
            .help("write two expectations");
        return None;
    }
    let on = fields.entry("on").map_or(Some(Vec::new()), |entry| names.named(entry, problems))?;
    let wanted = match (fields.entry("is"), sort) {
        (Some(is), sort) => Wanted::Is(value(sort, is, names, problems)?),
        (None, Sort::Text) if fields.entry("contains").is_some() => {
            Wanted::Contains(fields.text("contains", problems)?.to_owned())
        }
        (None, Sort::Number) if fields.entry("at_least").is_some() => {
            Wanted::AtLeast(fields.count("at_least", problems)?)
        }
        (None, Sort::Number) if fields.entry("at_most").is_some() => {
            Wanted::AtMost(fields.count("at_most", problems)?)
        }
        // A misspelt key is the only problem then.
        (None, _) if problems.len() > before => return None,
        (None, _) => {
            problems
                .add(entry.key_span, format!("`{subject}` says nothing about the value"), "no `is`")
                .help(format!("`is` wants {}", sort.kind().wants));
            return None;
        }
    };
    Some(Claim { subject, on, wanted })
}

fn value(sort: Sort, entry: &Entry, names: &dyn Names, problems: &mut Problems) -> Option<Belief> {
    Some(match (sort, &entry.node.value) {
        (Sort::Hosts, Value::List(_) | Value::Text(_)) => {
            let mut hosts = names.named(entry, problems)?;
            hosts.sort();
            Belief::Hosts(hosts)
        }
        (Sort::Number, Value::Int(Some(number))) if u64::try_from(*number).is_ok() => {
            Belief::Number(u64::try_from(*number).unwrap_or_default())
        }
        (Sort::Text, Value::Text(text)) => Belief::Text(text.clone()),
        (Sort::Word(words), Value::Text(text)) => {
            if !words.contains(&text.as_str()) {
                let problem = format!("`{}` is never {text:?}", entry.key);
                problems.add(entry.node.span, problem, "not one of the words").help(suggestion(
                    text,
                    || words.iter().copied(),
                    "the words",
                ));
                return None;
            }
            Belief::Text(text.clone())
        }
        (Sort::Truth, Value::Bool(truth)) => Belief::Truth(*truth),
        _ => {
            mistyped(entry, sort.kind(), problems);
            return None;
        }
    })
}

impl Claim {
    /// Whether a belief is what is demanded.
    pub fn is_met_by(&self, belief: &Belief) -> bool {
        match (&self.wanted, belief) {
            (Wanted::Is(wanted), belief) => wanted == belief,
            (Wanted::Contains(part), Belief::Text(text)) => text.contains(part),
            (Wanted::AtLeast(least), Belief::Number(number)) => number >= least,
            (Wanted::AtMost(most), Belief::Number(number)) => number <= most,
            (Wanted::Contains(_) | Wanted::AtLeast(_) | Wanted::AtMost(_), _) => false,
        }
    }

    /// As a story says it: `role issuer on a`.
    pub fn say<'n>(&self, name: impl Fn(HostIx) -> &'n str) -> String {
        let wanted = match &self.wanted {
            Wanted::Is(wanted) => wanted.say(&name),
            Wanted::Contains(part) => format!("contains {part:?}"),
            Wanted::AtLeast(least) => format!("at least {least}"),
            Wanted::AtMost(most) => format!("at most {most}"),
        };
        match self.on.as_slice() {
            [] => format!("{} {wanted}", self.subject),
            on => format!("{} {wanted} on {}", self.subject, say::names(on.iter().map(|host| name(*host)))),
        }
    }

    /// As a file has it, behind its subject.
    pub fn written<'n>(&self, name: impl Fn(HostIx) -> &'n str) -> Written {
        let all =
            |hosts: &[HostIx]| Written::List(hosts.iter().map(|host| Written::text(name(*host))).collect());
        let (key, value) = match &self.wanted {
            Wanted::Is(Belief::Hosts(hosts)) => ("is", all(hosts)),
            Wanted::Is(Belief::Number(number)) => ("is", Written::number(*number)),
            Wanted::Is(Belief::Text(text)) => ("is", Written::text(text)),
            Wanted::Is(Belief::Truth(truth)) => ("is", Written::Atom(truth.to_string())),
            Wanted::Contains(part) => ("contains", Written::text(part)),
            Wanted::AtLeast(number) => ("at_least", Written::number(*number)),
            Wanted::AtMost(number) => ("at_most", Written::number(*number)),
        };
        match self.on.as_slice() {
            [] if key == "is" => value,
            [] => Written::table([(key, value)]),
            [only] => Written::table([("on", Written::text(name(*only))), (key, value)]),
            on => Written::table([("on", all(on)), (key, value)]),
        }
    }

    /// The same about hosts at their new places; none when nobody is left to be asked.
    #[must_use]
    pub fn moved(&self, place: impl Fn(HostIx) -> Option<HostIx>) -> Option<Self> {
        let hosts = |hosts: &[HostIx]| hosts.iter().filter_map(|host| place(*host)).collect::<Vec<_>>();
        let on = hosts(&self.on);
        let wanted = match &self.wanted {
            Wanted::Is(Belief::Hosts(members)) => Wanted::Is(Belief::Hosts(hosts(members))),
            other @ (Wanted::Is(_) | Wanted::Contains(_) | Wanted::AtLeast(_) | Wanted::AtMost(_)) => {
                other.clone()
            }
        };
        (self.on.is_empty() || !on.is_empty()).then_some(Self { subject: self.subject, on, wanted })
    }
}
