//! What a step does: a verb with its values.
//!
//! How it is said, written and checked follows from the verb's row, so a verb that has a row has everything.

use std::collections::BTreeSet;

use firedrill_world::HostIx;

use super::args::{Args, Target, Value};
use super::stack::KEYS_OF_PROCEDURE;
use super::verb::{Objection, Verb};
use super::verb_table::VerbId;
use crate::model::file::{Form, Key, Written, list};
use crate::model::ordering::Gather;
use crate::model::text::say;

/// A verb with its values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Action {
    /// Which verb.
    pub verb: &'static Verb,
    /// With what, and to whom.
    pub args: Args,
}

impl Action {
    /// A verb without values.
    pub fn new(verb: &'static Verb) -> Self {
        Self { verb, args: Args::default() }
    }

    /// The same with one more value.
    #[must_use]
    pub fn with(mut self, key: &'static str, value: impl Into<Value>) -> Self {
        self.args.0.insert(key, value.into());
        self
    }

    /// The same with one more value, if there is one.
    #[must_use]
    pub fn with_some(self, key: &'static str, value: Option<impl Into<Value>>) -> Self {
        match value {
            Some(value) => self.with(key, value),
            None => self,
        }
    }

    /// Whether it is this verb.
    pub fn is(&self, verb: &str) -> bool {
        self.verb.name == verb
    }

    /// Whether it is this verb of the testbed.
    #[doc(hidden)]
    pub fn does(&self, verb: VerbId) -> bool {
        self.verb.id() == verb
    }

    /// Whether it starts hosts again just as they were.
    pub(crate) fn is_plain_restart(&self) -> bool {
        self.does(VerbId::Restart) && self.args.0.keys().all(|key| *key == "target")
    }

    /// Whether it changes how a node runs. `power_loss` only decides what the node finds on its disk.
    pub(crate) fn reconfigures(&self) -> bool {
        self.args
            .config("config")
            .is_some_and(|config| config.entries.iter().any(|entry| entry.key != "power_loss"))
    }

    /// As a story says it: `partition [a] [b, c]`.
    pub fn say<'n>(&self, name: impl Fn(HostIx) -> &'n str) -> String {
        self.say_with(name, |symbol| symbol)
    }

    /// The same, with other words for the symbols among its targets.
    pub(super) fn say_with<'n>(&self, name: impl Fn(HostIx) -> &'n str, words: fn(&str) -> &str) -> String {
        let target = |target: &Target| match target {
            Target::Hosts(hosts) => say::names(hosts.iter().map(|host| name(*host))),
            Target::Symbol(symbol) => words(symbol).to_owned(),
        };
        let value = |key: &str| {
            Some(match self.args.0.get(key)? {
                Value::Truth(false) => return None,
                // The phrase says it.
                Value::Truth(true) => String::new(),
                Value::Count(count) | Value::Bandwidth(count) => count.to_string(),
                Value::Text(text) => text.clone(),
                Value::Duration(duration) => say::time(*duration),
                Value::Offset(us) => say::offset(*us),
                Value::Range(low, high) => format!("{} to {}", say::time(*low), say::time(*high)),
                Value::Ppm(ppm) => say::percent(*ppm),
                Value::Address(address) => address.to_string(),
                Value::Target(whom) => target(whom),
                Value::Kinds(kinds) => kinds.join(", "),
                Value::Config(table) => Written::of_table(table).flat(),
                Value::Groups(groups) => {
                    groups.iter().map(|group| format!("[{}]", target(group))).collect::<Vec<_>>().join(" ")
                }
            })
        };
        if !self.verb.words.is_empty() {
            return say::phrase(self.verb.words, value);
        }
        let mut text = self.verb.name.to_owned();
        for (position, key) in self.verb.keys.iter().enumerate() {
            match value(key.name) {
                None => {}
                Some(said) if said.is_empty() && position == 0 => {}
                Some(said) if position == 0 => text = format!("{text} {said}"),
                Some(said) if said.is_empty() => text = format!("{text}, {}", key.name),
                Some(said) => text = format!("{text}, {} {said}", key.name),
            }
        }
        text
    }

    /// As a file has it, behind the verb's word.
    pub fn written<'n>(&self, name: impl Fn(HostIx) -> &'n str) -> Written {
        let given = |key: &Key| Some((key.name.to_owned(), written(key, self.args.0.get(key.name)?, &name)));
        let mut values: Vec<(String, Written)> = self.verb.keys.iter().filter_map(given).collect();
        if self.procedure().is_some() {
            values.retain(|(key, _)| !KEYS_OF_PROCEDURE.contains(&key.as_str()));
        }
        match self.verb.alone() {
            Some(alone) if values.len() == 1 && values[0].0 == alone.name => values.remove(0).1,
            _ => Written::Table(values),
        }
    }

    /// The keys that shrinking may remove or lower. Without `may_fail` or `procedure`, or with another `timeout`, a command would demand
    /// more of the system, and its finding could stay red after the fix. An error reply would mean something else, or strike more requests.
    pub(crate) fn shrinkable_keys(&self) -> impl Iterator<Item = &'static Key> {
        self.verb.keys.iter().filter(|key| {
            let is_of_command =
                self.does(VerbId::Run) && matches!(key.name, "may_fail" | "timeout" | "procedure");
            let is_of_error =
                self.does(VerbId::ErrorReply) && matches!(key.name, "status" | "times" | "kind");
            !is_of_command && !is_of_error
        })
    }

    /// The name of the procedure that it runs, if it runs one.
    pub(crate) fn procedure(&self) -> Option<&str> {
        if self.does(VerbId::Run) { self.args.text("procedure") } else { None }
    }

    /// What does less to the same hosts: by a milder verb, or with fewer values.
    pub fn milder(&self, verbs: &[&'static Verb]) -> Vec<Self> {
        let by = |name: &&str| {
            let verb = *verbs.iter().find(|verb| verb.name == *name)?;
            let has = |key: &&'static str| verb.keys.iter().any(|known| known.name == *key);
            let args = self.args.0.iter().filter(|(key, _)| has(key));
            Some(Self { verb, args: Args(args.map(|(key, value)| (*key, value.clone())).gather()) })
        };
        let optional = || self.shrinkable_keys().filter(|key| !key.required).map(|key| key.name);
        let without = |gone: &dyn Fn(&str) -> bool| {
            let mut less = self.clone();
            less.args.0.retain(|key, _| !gone(key));
            less
        };
        let mut milder: Vec<Self> = self.verb.milder.iter().filter_map(by).collect();
        milder.push(without(&|key| optional().any(|optional| optional == key)));
        milder.extend(optional().map(|gone| without(&|key| key == gone)));
        for (key, value) in &self.args.0 {
            milder.extend(fewer(value).into_iter().map(|less| self.clone().with(key, less)));
        }
        milder.retain(|less| less != self);
        milder
    }

    /// What is wrong with it in a cluster of so many hosts, though every value can be read.
    pub fn objection(&self, hosts: usize) -> Option<Objection> {
        let (verb, args) = (self.verb.name, &self.args);
        let changes = self.verb.one_of.iter().any(|key| args.0.contains_key(key));
        if !self.verb.one_of.is_empty() && !changes {
            return Some(Objection {
                key: None,
                problem: format!("`{verb}` changes nothing"),
                label: "it changes nothing",
                help: format!("add one of {}", list(self.verb.one_of.iter().copied())),
            });
        }
        let (from, to) = (args.hosts("from"), args.hosts("to"));
        if from == to && from.len() == 1 {
            return Some(Objection {
                key: None,
                problem: format!("`{verb}` leads from a host to itself"),
                label: "no such link",
                help: "name two hosts".to_owned(),
            });
        }
        let parts =
            |value: &Value| if let Value::Groups(groups) = value { separates(groups, hosts) } else { true };
        if !args.0.values().all(parts) {
            return Some(Objection {
                key: None,
                problem: format!("this {verb} separates nobody"),
                label: "one side only",
                help: "write at least two groups, or leave hosts out; they form one more".to_owned(),
            });
        }
        (self.verb.check)(args)
    }

    /// Whether a file could say it, in a cluster of so many hosts.
    pub fn is_valid(&self, hosts: usize) -> bool {
        let is_whole = |key: &Key| match self.args.0.get(key.name) {
            Some(value) => fits(key, value),
            None => !key.required,
        };
        let is_there = |target: &Target| match target {
            Target::Hosts(named) => {
                let distinct: BTreeSet<HostIx> = named.iter().gather();
                !named.is_empty() && distinct.len() == named.len() && named.iter().all(|host| host.0 < hosts)
            }
            Target::Symbol(_) => true,
        };
        self.verb.keys.iter().all(is_whole)
            && self.args.targets().all(is_there)
            && self.objection(hosts).is_none()
    }
}

/// What says less than a value that holds several things.
fn fewer(value: &Value) -> Vec<Value> {
    if let Value::Kinds(kinds) = value
        && kinds.len() > 1
    {
        return kinds.iter().map(|kind| Value::Kinds(vec![kind])).collect();
    }
    let Value::Config(table) = value else { return Vec::new() };
    let without = |gone| {
        let mut less = table.clone();
        less.entries.remove(gone);
        Value::Config(less)
    };
    (0..table.entries.len()).filter(|_| table.entries.len() > 1).map(without).collect()
}

/// Whether somebody is on another side, and nobody on two. A symbol is drawn while the drill runs, so it stands alone.
fn separates(groups: &[Target], hosts: usize) -> bool {
    let mut placed = BTreeSet::new();
    let disjoint = groups.iter().all(|group| match group {
        Target::Hosts(named) => named.iter().all(|host| placed.insert(*host)),
        Target::Symbol(symbol) => groups.len() == 1 && symbol != "all",
    });
    disjoint && !groups.is_empty() && (groups.len() > 1 || placed.len() < hosts)
}

/// Whether a value is one that a file could have for this key.
fn fits(key: &Key, value: &Value) -> bool {
    match (key.kind.form, value) {
        (Form::Count(least, most), Value::Count(count)) => (least..=most).contains(count),
        (Form::Latency, Value::Range(low, high)) => !low.is_zero() && low <= high,
        (Form::Stretch, Value::Range(low, high)) => low <= high,
        (Form::Rate, Value::Ppm(ppm)) => (500_000..=2_000_000).contains(ppm),
        (_, Value::Ppm(ppm)) => *ppm <= 1_000_000,
        (_, Value::Bandwidth(bytes)) => *bytes > 0,
        _ => true,
    }
}

fn written<'n>(key: &Key, value: &Value, name: &impl Fn(HostIx) -> &'n str) -> Written {
    let all = |hosts: &[HostIx]| Written::List(hosts.iter().map(|host| Written::text(name(*host))).collect());
    let group = |target: &Target| match target {
        Target::Hosts(hosts) => all(hosts),
        Target::Symbol(symbol) => Written::text(symbol),
    };
    match value {
        Value::Truth(truth) => Written::Atom(truth.to_string()),
        Value::Count(count) => Written::number(*count),
        Value::Text(text) => Written::text(text),
        Value::Duration(duration) => Written::duration(*duration),
        Value::Offset(us) => Written::offset(*us),
        Value::Range(low, high) if matches!(key.kind.form, Form::Stretch) => Written::stretch(*low, *high),
        Value::Range(low, high) => Written::latency(*low, *high),
        Value::Ppm(ppm) if matches!(key.kind.form, Form::Rate) => Written::rate(*ppm),
        Value::Ppm(ppm) => Written::share(*ppm),
        Value::Bandwidth(bytes) => Written::bandwidth(*bytes),
        Value::Address(address) => Written::text(&address.to_string()),
        Value::Target(Target::Hosts(hosts)) if hosts.len() == 1 => Written::text(name(hosts[0])),
        Value::Target(target) => group(target),
        Value::Groups(groups) => Written::List(groups.iter().map(group).collect()),
        Value::Kinds(kinds) if kinds.len() == 1 => Written::text(kinds[0]),
        Value::Kinds(kinds) => Written::texts(kinds.iter().copied()),
        Value::Config(table) => Written::of_table(table),
    }
}
