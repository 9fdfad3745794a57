//! The netting at the moment of a failure: its sessions, sweeps, node lists and credits, and the steps that led there.
//!
//! The state comes from the store and the nodes. The log only adds who did what and when, since a crash of the store can undo any step.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_core::config::NettingConfig;
use firedrill_core::id::NodeId;
use firedrill_core::netting::names::{Account, SessionId};
use firedrill_core::netting::store::memory::{LedgerState, Session};
use firedrill_core::netting::store::{Answer, Phase, Request};
use firedrill_core::netting::takeover::NodeList;
use firedrill_core::node::Node;
use firedrill_core::time::Instant;

use super::beliefs::{Says, Topic};
use crate::drill::words;
use crate::engine::{Engine, Transaction};
use crate::outcome::{Entry, EntryKind};
use crate::scenario::Scenario;
use crate::scenario::model::HostIx;
use crate::truth::world::World;

/// How many unsettled sessions are shown, the oldest ones.
const SESSIONS_MAX: usize = 4;
/// How many versions of the store's node list are shown, the last ones.
const LISTS_MAX: usize = 3;
/// Labels a line about the store, where other lines have the name of a node.
const STORE: &str = "store";

/// One step of a session, or one version of the node list.
#[derive(Debug, Clone)]
struct Change {
    at: Instant,
    host: Option<HostIx>,
    text: String,
}

#[derive(Debug)]
struct SessionLog {
    opened_at: Instant,
    writer: Option<HostIx>,
    /// The phase after the last of `changes`. Any node may repeat a step, which is then not logged again.
    phase: Phase,
    changes: Vec<Change>,
}

#[derive(Debug, Default)]
pub(super) struct NettingLog {
    sessions: BTreeMap<SessionId, SessionLog>,
    /// The session that changed last, which a failure is often about even if it is settled.
    latest: Option<SessionId>,
    /// When each host last swept, and how many unsettled sessions the store listed.
    sweeps: BTreeMap<HostIx, (Instant, usize)>,
    /// When each host last reported the supply, and that amount in minor units.
    reports: BTreeMap<HostIx, (Instant, i64)>,
    list: Option<NodeList>,
    list_changes: Vec<Change>,
}

/// What the story tells about the netting.
#[derive(Debug, Clone, Default)]
pub(super) struct NettingPicture {
    pub(super) topics: Vec<Topic>,
    pub(super) events: Vec<Entry>,
}

impl NettingLog {
    pub(super) fn transacted(&mut self, transaction: &Transaction<'_>) {
        let Transaction { at, host, .. } = *transaction;

        match (transaction.request, transaction.answer) {
            (Request::Open { session, .. }, Answer::Opened { superseded }) => {
                if let Some(old) = superseded {
                    self.advance(transaction, old, format!("closes {old} by opening {session}"));
                }

                let changes = vec![Change { at, host, text: format!("opens {session}") }];
                let log = SessionLog { opened_at: at, writer: host, phase: Phase::Open, changes };
                self.sessions.entry(session.clone()).or_insert(log);
                self.latest = Some(session.clone());
            }
            (Request::Accept { session, .. }, _) => self.latest = Some(session.clone()),
            (Request::Close { session, older_than_ms, .. }, _) => {
                let how = if older_than_ms.is_some() { " in a sweep" } else { "" };
                self.advance(transaction, session, format!("closes {session}{how}"));
            }
            (Request::PostChunk { session, .. }, _) => {
                self.advance(transaction, session, format!("has a chunk of {session} refused"));
            }
            (Request::Finish { session, .. }, _) => {
                self.advance(transaction, session, format!("finishes the settlement of {session}"));
            }
            (Request::ListUnsettled { takes_turn: true, .. }, Answer::Unsettled(listed)) => {
                if let Some(host) = host {
                    self.sweeps.insert(host, (at, listed.len()));
                }
            }
            (Request::Credit { issued, .. }, _) => {
                if let Some(host) = host {
                    self.reports.insert(host, (at, *issued));
                }
            }
            _ => {}
        }
    }

    /// Logs a step if it has changed the phase of its session.
    fn advance(&mut self, transaction: &Transaction<'_>, id: &SessionId, text: String) {
        let Some((log, stored)) = self.sessions.get_mut(id).zip(transaction.store.sessions.get(id)) else {
            return;
        };

        self.latest = Some(id.clone());
        if std::mem::replace(&mut log.phase, stored.phase) != stored.phase {
            log.changes.push(Change { at: transaction.at, host: transaction.host, text });
        }
    }

    /// Logs the node list that a heartbeat of take-over has read or written, if that list is new.
    pub(super) fn listed(&mut self, at: Instant, host: HostIx, list: &NodeList, is_written: bool) {
        if self.list.as_ref() == Some(list) {
            return;
        }

        let verb = if is_written { "writes" } else { "finds" };
        let text =
            format!("{verb} version {} of the node list: {}", list.version, names(list.placement.nodes()));
        self.list_changes.push(Change { at, host: Some(host), text });
        self.list = Some(list.clone());
    }

    /// Empty if no host has netting.
    pub(super) fn picture(&self, scenario: &Scenario, world: &World, engine: &dyn Engine) -> NettingPicture {
        let mut picture = NettingPicture::default();

        engine.with_store(&mut |store| {
            let shown = self.shown_sessions(store);
            let of_nodes = |say: &dyn Fn(HostIx, &Node, &NettingConfig) -> Option<String>| {
                said_by_nodes(scenario, engine, say)
            };

            let mut lists = of_nodes(&|_, node, _| Some(names(node.netting()?.placement().nodes())));
            if let Some(list) = &self.list {
                lists.push(says(
                    STORE,
                    format!("{} (version {})", names(list.placement.nodes()), list.version),
                ));
            }

            let mut credits = of_nodes(&|host, node, config| self.credit_report(host, node, config));
            credits.extend(credited(scenario, store));

            let topics = [
                ("sessions", self.describe_sessions(&shown, store, world)),
                ("sweeps", of_nodes(&|host, _, config| Some(self.sweep(host, config)))),
                ("node list", lists),
                ("credits", credits),
            ];
            picture.topics = topics.map(|(label, says)| Topic { label: label.to_owned(), says }).into();
            picture.events = self.events(&shown, scenario);
        });
        picture
    }

    /// The oldest unsettled sessions, and the one that changed last.
    fn shown_sessions(&self, store: &LedgerState) -> Vec<&SessionId> {
        let is_unsettled =
            |id: &&SessionId| store.sessions.get(*id).is_some_and(|session| session.phase != Phase::Settled);

        let mut shown: Vec<&SessionId> = self.sessions.keys().filter(is_unsettled).collect();
        shown.sort_by_key(|id| self.sessions[*id].opened_at);
        shown.truncate(SESSIONS_MAX);

        if let Some(latest) = &self.latest
            && store.sessions.contains_key(latest)
            && self.sessions.contains_key(latest)
            && !shown.contains(&latest)
        {
            shown.push(latest);
        }
        shown
    }

    fn describe_sessions(&self, shown: &[&SessionId], store: &LedgerState, world: &World) -> Vec<Says> {
        let settled = store.sessions.values().filter(|session| session.phase == Phase::Settled).count();
        let unsettled = store.sessions.len() - settled;

        let mut lines = vec![says(STORE, format!("{unsettled} unsettled, {settled} settled"))];
        lines.extend(shown.iter().map(|id| self.sessions[*id].describe(id, &store.sessions[*id], world)));
        lines
    }

    fn sweep(&self, host: HostIx, config: &NettingConfig) -> String {
        let Some(older_than_ms) = config.sweep.settle_older_than_ms else {
            return "none that settle: sweep.settle_older_than_ms is not set".to_owned();
        };

        let every = words::time(Duration::from_millis(config.sweep.every_ms));
        let older_than = words::time(Duration::from_millis(older_than_ms));
        let last = match self.sweeps.get(&host) {
            Some((at, listed)) => {
                format!("the last, at {}, found {listed} unsettled", words::moment_to_millisecond(*at))
            }
            None => "none has reached the store".to_owned(),
        };
        format!("every {every}, for sessions older than {older_than}; {last}")
    }

    fn credit_report(&self, host: HostIx, node: &Node, config: &NettingConfig) -> Option<String> {
        config.credit.as_ref()?;
        let issuance = node.issuance()?;

        let supply = issuance.audit().ok()?.supply;
        let due = issuance.lasting_supply().unwrap_or_default();
        let last = match self.reports.get(&host) {
            Some((at, minor)) => {
                format!("it last reported {minor} minor units, at {}", words::moment_to_millisecond(*at))
            }
            None => "no report of it has reached the store".to_owned(),
        };
        Some(format!("its rows issue {supply}, of which {due} is old enough to credit; {last}"))
    }

    fn events(&self, shown: &[&SessionId], scenario: &Scenario) -> Vec<Entry> {
        let of_sessions = shown.iter().flat_map(|id| &self.sessions[*id].changes);
        let of_list = &self.list_changes[self.list_changes.len().saturating_sub(LISTS_MAX)..];

        let entry = |change: &Change| Entry {
            at_us: change.at.as_micros(),
            node: change.host.map(|host| words::host_name(scenario, host).to_owned()),
            kind: EntryKind::Event,
            text: change.text.clone(),
        };
        of_sessions.chain(of_list).map(entry).collect()
    }
}

impl SessionLog {
    fn describe(&self, id: &SessionId, stored: &Session, world: &World) -> Says {
        let Session { phase, taken, .. } = stored;
        let movements = if *taken == 1 { "movement" } else { "movements" };
        let mut text = format!("{id} is {phase}, with {taken} {movements}");

        // Only the boot that opened a session settles it without a further cause.
        let running = self.writer.and_then(|host| world.host(host).running());
        if *phase != Phase::Settled && running.is_none_or(|boot| boot.at > self.opened_at) {
            text.push_str("; the process that opened it has ended");
        }
        says(self.writer.map_or(stored.node.as_str(), |host| world.name(host)), text)
    }
}

/// What each running node with netting says. Nodes that say the same share a line.
fn said_by_nodes(
    scenario: &Scenario,
    engine: &dyn Engine,
    say: &dyn Fn(HostIx, &Node, &NettingConfig) -> Option<String>,
) -> Vec<Says> {
    let mut lines: Vec<Says> = Vec::new();

    for (ix, host) in scenario.hosts.iter().enumerate() {
        let Some(config) = &host.netting else { continue };
        let mut text = None;
        engine.with_node(HostIx(ix), &mut |node| text = say(HostIx(ix), node, config));
        let Some(text) = text else { continue };

        match lines.iter_mut().find(|line| line.text == text) {
            Some(line) => line.nodes.push(host.name.clone()),
            None => lines.push(says(&host.name, text)),
        }
    }
    lines
}

/// The total that the ledger has credited, which is the debt of the issuance's account.
fn credited(scenario: &Scenario, store: &LedgerState) -> Option<Says> {
    let credit = scenario.hosts.iter().find_map(|host| host.netting.as_ref()?.credit.as_ref())?;
    let debt = store.balances.get(&Account::issuance()).and_then(|balances| balances.get(&credit.currency));
    let minor = debt.map_or(0, |debt| -i128::from(debt.minor));
    Some(says(
        STORE,
        format!("has credited {minor} minor units of {} to {}", credit.currency, credit.account),
    ))
}

fn says(who: &str, text: String) -> Says {
    Says { nodes: vec![who.to_owned()], text }
}

fn names(nodes: &[NodeId]) -> String {
    nodes.iter().map(NodeId::as_str).collect::<Vec<_>>().join(", ")
}
