//! What the parts of a scenario know about each other: hosts, steps, counters, limits, the chosen engine.

use firedrill::file::{self, Entry, Problems, Value, list, suggestion};
use firedrill::scenario::{Ids, Names};
use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::netting::names::{Account, Scope as MoneyScope, TextError};

use super::catalog::calls::Paid;
use super::catalog::{self, Kind};
use super::model::{HOLDER, HostIx, SUCCESSOR, Span, Target, Transfers, owned, owner};
use super::nodes::{Nodes, unknown_host};
use super::options::LoadOptions;

/// Everything a step or an expectation may refer to.
#[derive(Debug)]
pub(super) struct Scope<'s> {
    pub(super) nodes: &'s Nodes,
    /// Node ids by host; shorter than the hosts when configurations could not be read.
    pub(super) ids: Vec<NodeId>,
    pub(super) counters: Vec<String>,
    /// What moves money; none where a workload that may do so could not be read.
    pub(super) transfers: Option<Vec<Transfers>>,
    /// Accounts that are credited with what is issued, and the one that owes it.
    pub(super) credited: Vec<Account>,
    pub(super) paid: Paid,
    /// Whether any host takes part in issuance.
    pub(super) issuance: bool,
    /// Whether any host takes part in netting.
    pub(super) netting: bool,
    pub(super) time_limit: Option<Duration>,
    pub(super) options: LoadOptions,
    /// Steps by id, with the place of the id.
    pub(super) steps: Ids,
}

impl Scope<'_> {
    /// Reports that a word speaks of issuance where no host takes part in it; whether it is so.
    pub(super) fn lacks_issuance(&self, word: &str, span: Span, problems: &mut Problems) -> bool {
        let missing = !self.issuance;
        if missing {
            problems
                .add(
                    span,
                    format!("`{word}` is about issuance, and no host takes part in one"),
                    "nobody to ask",
                )
                .help("add [config.issuance] with issuer = \"a\", or another host that should seal first");
        }
        missing
    }

    /// Reports that a word speaks of netting where no host takes part in it; whether it is so.
    pub(super) fn lacks_netting(&self, word: &str, span: Span, problems: &mut Problems) -> bool {
        let missing = !self.netting;
        if missing {
            problems
                .add(
                    span,
                    format!("`{word}` is about netting, and no host takes part in it"),
                    "nobody to ask",
                )
                .help("add [config.netting]; the harness lists the nodes");
        }
        missing
    }

    /// The node id of a host.
    pub(super) fn id(&self, host: HostIx) -> Option<NodeId> {
        let own = || self.nodes.names.get(host.0).and_then(|host| NodeId::new(&host.name).ok());
        self.ids.get(host.0).cloned().or_else(own)
    }

    /// One host by name.
    pub(super) fn host(&self, name: &str, span: Span, problems: &mut Problems) -> Option<HostIx> {
        self.find(name, span, None, problems)
    }

    /// One host by name; the caller has already handled `any`.
    pub(super) fn host_or_any(&self, name: &str, span: Span, problems: &mut Problems) -> Option<HostIx> {
        self.find(name, span, Some("any"), problems)
    }

    fn find(&self, name: &str, span: Span, symbol: Option<&str>, problems: &mut Problems) -> Option<HostIx> {
        let found = self.nodes.find(name);
        if found.is_none() && !self.nodes.names.is_empty() {
            let known = || self.nodes.words().chain(symbol);
            let choice = if symbol.is_some() { "the hosts and symbols" } else { "the hosts" };
            if catalog::SYMBOLS.iter().any(|(symbol, _)| *symbol == name) {
                problems
                    .add(span, format!("the symbol `{name}` is not allowed here"), "a host's name is needed")
                    .help(format!("{choice} are {}", list(known())));
            } else {
                unknown_host(name, span, suggestion(name, known, choice), problems);
            }
        }
        found
    }
}

impl Names for Scope<'_> {
    fn hosts(&self) -> Vec<&str> {
        self.nodes.words().collect()
    }

    fn named(&self, entry: &Entry, problems: &mut Problems) -> Option<Vec<HostIx>> {
        let names = file::texts(entry, Kind::HOSTS, true, problems)?;
        if names.is_empty() {
            problems.add(entry.node.span, format!("`{}` names no host", entry.key), "empty").help(format!(
                "`{}` wants {}",
                entry.key,
                Kind::HOSTS.wants
            ));
            return None;
        }
        let mut hosts = Vec::with_capacity(names.len());
        for (name, span) in names {
            match self.host(name, span, problems) {
                Some(host) if hosts.contains(&host) => {
                    problems.add(span, format!("`{name}` is named twice"), "once more");
                }
                Some(host) => hosts.push(host),
                None => {}
            }
        }
        (!hosts.is_empty()).then_some(hosts)
    }

    fn messages(&self) -> Vec<&'static str> {
        catalog::MESSAGES.iter().map(|(kind, _)| *kind).collect()
    }

    fn target(&self, entry: &Entry, problems: &mut Problems) -> Option<Target> {
        if let Value::Text(text) = &entry.node.value {
            if let Some((symbol, _)) = catalog::SYMBOLS.iter().find(|(symbol, _)| symbol == text) {
                let of_issuance = [HOLDER, SUCCESSOR].iter().any(|target| target.symbol() == Some(symbol));
                let missing = of_issuance && self.lacks_issuance(text, entry.node.span, problems);
                return (!missing).then_some(Target::Symbol((*symbol).into()));
            }
            if let Some(scope) = owned(text) {
                let missing = self.lacks_netting(text, entry.node.span, problems);
                let scope = named(entry, scope, "scope", MoneyScope::new, problems);
                return scope.filter(|_| !missing).map(|scope| owner(&scope));
            }
            if self.nodes.find(text).is_none() && !self.nodes.names.is_empty() {
                let known = || self.nodes.words().chain(catalog::SYMBOLS.iter().map(|(symbol, _)| *symbol));
                problems
                    .add(entry.node.span, format!("unknown host `{text}`"), "neither a host nor a symbol")
                    .help(suggestion(text, known, "the hosts and symbols"));
                return None;
            }
        }
        if matches!(entry.node.value, Value::Text(_) | Value::List(_)) {
            return self.named(entry, problems).map(Target::Hosts);
        }
        file::mistyped(entry, Kind::TARGET, problems);
        None
    }
}

/// A name of the netting, in an entry.
pub(super) fn named<T>(
    entry: &Entry,
    text: &str,
    what: &str,
    make: impl Fn(&str) -> Result<T, TextError>,
    problems: &mut Problems,
) -> Option<T> {
    match make(text) {
        Ok(made) => Some(made),
        Err(why) => {
            file::wrong(entry, Kind::TEXT, &format!("the {what} {why}"), problems);
            None
        }
    }
}
