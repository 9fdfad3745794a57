//! The cluster's verbs, events and facts, as the shared reader of steps and expectations asks for them.

use std::time::Duration;

use firedrill::file::{Entry, Problems, Table, Value};
use firedrill::scenario::{Ids, Scene, Verb};

use super::catalog::calls::{OperationRow, Part};
use super::engines::{EngineKind, Wire};
use super::model::{EventPattern, Fact, HostIx, Span};
use super::scope::Scope;
use super::{catalog, facts};

impl Scene for Scope<'_> {
    type Event = EventPattern;
    type Fact = Fact;

    fn verbs(&self) -> &[&'static Verb] {
        catalog::verbs()
    }

    fn time_limit(&self) -> Option<Duration> {
        self.time_limit
    }

    fn ids(&self) -> &Ids {
        &self.steps
    }

    fn later(&self) -> Vec<(HostIx, Span)> {
        let hosts = self.nodes.names.iter().enumerate().filter(|(_, host)| !host.from_start);
        hosts.map(|(ix, host)| (HostIx(ix), host.span)).collect()
    }

    fn event(&self, table: &Table, place: Span, problems: &mut Problems) -> Option<EventPattern> {
        facts::event(table, place, self, problems)
    }

    fn is_event(&self, word: &str) -> bool {
        catalog::events().any(|event| event.name == word)
    }

    fn facts(&self) -> Vec<&'static str> {
        catalog::FACTS.iter().map(|fact| fact.name).collect()
    }

    fn fact(&self, entry: &Entry, problems: &mut Problems) -> Option<Fact> {
        let fact = catalog::FACTS.iter().find(|fact| fact.name == entry.key)?;
        facts::fact(fact, entry, self, problems)
    }

    fn happens(&self, fact: &Fact) -> bool {
        fact.is_event()
    }

    fn refuses(&self, verb: &Verb, entry: &Entry, problems: &mut Problems) -> bool {
        let fast = self.options.engine == EngineKind::Event && self.options.wire == Some(Wire::Fast);
        if fast && catalog::needs_bytes(verb) {
            let problem = format!("`{}` needs real bytes, and --wire fast has none", verb.name);
            problems
                .add(entry.key_span, problem, "needs --wire full")
                .help("remove --wire; such a scenario runs full by itself");
        }
        if verb.name == "call"
            && let Some(row) = operation(entry)
        {
            return match row.part {
                Part::Gossip => false,
                Part::Issuance => self.lacks_issuance(row.name, entry.key_span, problems),
                Part::Netting => self.lacks_netting(row.name, entry.key_span, problems),
            };
        }
        catalog::is_of_issuance(verb) && self.lacks_issuance(verb.name, entry.key_span, problems)
            || catalog::is_of_netting(verb) && self.lacks_netting(verb.name, entry.key_span, problems)
    }
}

/// The operation that the value of `call` names, in its short or its long form.
fn operation(entry: &Entry) -> Option<&'static OperationRow> {
    if let Value::Table(table) = &entry.node.value {
        return operation(table.entries.iter().find(|entry| entry.key == "op")?);
    }

    let Value::Text(name) = &entry.node.value else { return None };
    OperationRow::named(name)
}
