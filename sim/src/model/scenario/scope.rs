//! What the parts of a scenario know of each other: hosts, steps, words, the time limit.

use std::time::Duration;

use firedrill_world::HostIx;

use super::args::Target;
use super::breakpoint::{Breakpoint, Trigger};
use super::claim::claim;
use super::dialect::Dialect;
use super::model::{Fact, Pattern, Subject};
use super::scene::{Ids, Scene};
use super::stack::{SYMBOL_MARK, Stack};
use super::steps::Triggers;
use super::values::Names;
use super::verb::Verb;
use crate::model::file::{
    Entry, Kind, Problems, Span, Table, Value as Written, entry_table, list, suggestion, text, texts,
};

/// Most hosts of a scenario.
pub const HOSTS_MAX: usize = 512;

/// What steps and expectations may refer to.
#[derive(Debug)]
pub(super) struct Scope<'s> {
    pub(super) words: &'s Dialect,
    /// The names of the hosts.
    pub(super) hosts: Vec<String>,
    /// Empty unless the file has services.
    pub(super) stack: Stack,
    /// Those that only a step starts, with the places of their names.
    pub(super) later: Vec<(HostIx, Span)>,
    pub(super) steps: Ids,
    pub(super) time_limit: Option<Duration>,
}

impl Scope<'_> {
    pub(super) const TRIGGERS: Triggers<Self, Trigger> =
        Triggers { read: Self::trigger, counts_from: |trigger| trigger.breakpoint()?.from };

    fn trigger(&self, table: &Table, place: Span, problems: &mut Problems) -> Option<Trigger> {
        if self.words.capabilities.programs && table.get(super::breakpoint::BARRIER).is_some() {
            problems
                .add(place, "only a turmoil test has barriers", "this is a drill of programs")
                .help("wait for a `call` or a `log` line instead");
            return None;
        }
        let is_of_machine = self.words.has_machine_calls() && table.get(super::breakpoint::CALL).is_some();
        if is_of_machine && !Breakpoint::has_keys_of_machine(table, problems) {
            return None;
        }
        if is_of_machine || self.words.capabilities.counts_lines && Breakpoint::is_in(table) {
            let breakpoint = Breakpoint::read(table, place, self, problems)?;
            breakpoint.check_fits(table, is_of_machine, problems);
            return Some(Trigger::Breakpoint(breakpoint));
        }
        pattern(table, place, self, problems).map(Trigger::Event)
    }

    /// One host by name.
    pub(super) fn host(&self, name: &str, span: Span, problems: &mut Problems) -> Option<HostIx> {
        let found = self.hosts.iter().position(|host| host == name).map(HostIx);
        if found.is_none() && !self.hosts.is_empty() {
            let known = || self.hosts.iter().map(String::as_str);
            if self.words.symbol(name).is_some() || self.stack.role(name).is_some() {
                problems
                    .add(span, format!("the symbol `{name}` is not allowed here"), "a host's name is needed")
                    .help(format!("the hosts are {}", list(known())));
            } else {
                problems
                    .add(span, format!("unknown host `{name}`"), "no host of this name")
                    .help(suggestion(name, known, "the hosts"));
            }
        }
        found
    }
}

impl Names for Scope<'_> {
    fn hosts(&self) -> Vec<&str> {
        self.hosts.iter().map(String::as_str).collect()
    }

    fn named(&self, entry: &Entry, problems: &mut Problems) -> Option<Vec<HostIx>> {
        let names = texts(entry, Kind::HOSTS, true, problems)?;
        let mut hosts = Vec::with_capacity(names.len());
        for (name, span) in names {
            let replicas = self.stack.service(name).map(|service| service.hosts.clone());
            let found = replicas.unwrap_or_else(|| Vec::from_iter(self.host(name, span, problems)));
            if found.iter().any(|host| hosts.contains(host)) {
                problems.add(span, format!("`{name}` is named twice"), "once more");
            } else {
                hosts.extend(found);
            }
        }
        Some(hosts)
    }

    fn messages(&self) -> Vec<&'static str> {
        self.words.messages.iter().map(|message| message.name).collect()
    }

    fn target(&self, entry: &Entry, problems: &mut Problems) -> Option<Target> {
        let Written::Text(text) = &entry.node.value else {
            let hosts = self.named(entry, problems)?;
            if hosts.is_empty() && problems.is_empty() {
                problems.add(entry.node.span, format!("`{}` names no host", entry.key), "empty");
            }
            return Some(Target::Hosts(hosts));
        };
        if let Some(symbol) = self.words.symbol(text.strip_prefix(SYMBOL_MARK).unwrap_or(text))
            && self.stack.service(text).is_none()
        {
            return Some(Target::Symbol(symbol.into()));
        }
        if let Some(host) = self.hosts.iter().position(|host| host == text) {
            return Some(Target::Hosts(vec![HostIx(host)]));
        }
        if let Some(service) = self.stack.service(text) {
            return Some(Target::Hosts(service.hosts.clone()));
        }
        let of_stack = self.stack.symbols();
        if of_stack.contains(text) {
            return Some(Target::Symbol(text.clone().into()));
        }
        if !self.hosts.is_empty() {
            let symbols = self
                .words
                .symbols
                .iter()
                .map(|symbol| symbol.name)
                .chain(of_stack.iter().map(String::as_str));
            let known = || self.hosts.iter().map(String::as_str).chain(symbols.clone());
            problems
                .add(entry.node.span, format!("unknown host `{text}`"), "neither a host nor a symbol")
                .help(suggestion(text, known, "the hosts and symbols"));
        }
        None
    }
}

impl Scene for Scope<'_> {
    type Event = Pattern;
    type Fact = Fact;

    fn verbs(&self) -> &[&'static Verb] {
        &self.words.verbs
    }

    fn time_limit(&self) -> Option<Duration> {
        self.time_limit
    }

    fn ids(&self) -> &Ids {
        &self.steps
    }

    fn later(&self) -> Vec<(HostIx, Span)> {
        self.later.clone()
    }

    fn event(&self, table: &Table, place: Span, problems: &mut Problems) -> Option<Pattern> {
        if self.words.capabilities.counts_lines && Breakpoint::is_in(table) {
            problems
                .add(
                    place,
                    "only a step can wait for a `call`, or for a line by `nth`, `from` or several hosts",
                    "not here",
                )
                .help("write it in the `when` of a step, and give that an id which the expectation names");
            return None;
        }
        pattern(table, place, self, problems)
    }

    fn is_event(&self, word: &str) -> bool {
        self.words.event(word).is_some()
    }

    fn facts(&self) -> Vec<&'static str> {
        self.words.facts.iter().map(|fact| fact.name).chain(["event"]).collect()
    }

    fn fact(&self, entry: &Entry, problems: &mut Problems) -> Option<Fact> {
        if entry.key == "event" {
            let table = entry_table(entry, Kind::EVENT, problems)?;
            return self.event(table, entry.key_span, problems).map(Fact::Event);
        }
        let row = self.words.fact(&entry.key)?;
        claim(row.name, row.sort, entry, self, problems).map(Fact::Claim)
    }

    fn happens(&self, fact: &Fact) -> bool {
        matches!(fact, Fact::Event(_))
    }
}

/// `{ EVENT = WHO, on = WHERE }`.
fn pattern(table: &Table, place: Span, scope: &Scope<'_>, problems: &mut Problems) -> Option<Pattern> {
    let one = |entry: &Entry, problems: &mut Problems| -> Option<Option<HostIx>> {
        let name = text(entry, Kind::HOST_OR_ANY, problems)?;
        if name == "any" { Some(None) } else { scope.host(name, entry.node.span, problems).map(Some) }
    };
    let mut found = None;
    for entry in table.entries.iter().filter(|entry| entry.key != "on") {
        let Some(event) = scope.words.event(&entry.key) else {
            let known = || scope.words.events.iter().map(|event| event.name);
            problems
                .add(entry.key_span, format!("unknown event `{}`", entry.key), "nothing of this name happens")
                .help(suggestion(&entry.key, known, "the events"));
            return None;
        };
        if found.is_some() {
            problems
                .add(entry.key_span, "an event pattern names two events", "the second")
                .help("one event at a time");
            return None;
        }
        let about = if event.has_text {
            Subject::Text(text(entry, Kind::TEXT, problems)?.to_owned())
        } else {
            one(entry, problems)?.map_or(Subject::Any, Subject::Host)
        };
        found = Some((event.name, about));
    }
    let Some((event, about)) = found else {
        let events = list(scope.words.events.iter().map(|event| event.name));
        problems
            .add(place, "an event pattern names no event", "no event")
            .help(format!("the events are {events}"));
        return None;
    };
    let on = table.get("on").map_or(Some(None), |entry| one(entry, problems))?;
    Some(Pattern { event, about, on })
}
