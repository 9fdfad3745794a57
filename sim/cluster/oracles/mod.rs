//! Oracles: what must hold at every moment, whatever the drill does.
//!
//! An [`Oracle`] is one invariant of the spec in one file. [`Oracles`] holds them all, and shows each handled input to those that
//! [watch for it](When). Shared data is kept once: [`World`] is the truth as the harness knows it, [`Tracker`] is what the steps
//! showed.
//!
//! Order of calls: inform [`World`] first (a boot, a fault, a node down), then show the step with [`Oracles::after`]. At the end
//! [`Oracles::at_end`] checks every running node once more, in full, and evaluates the liveness oracles. The first [`Violation`]
//! ends a run.
//!
//! Absent: expectations of a scenario (the drill has those), and any time limit that the spec does not set. A panic is
//! reported by the harness under [`no_alarm::RULE`].
//!
//! Spec: docs/cluster/gossip.md, Rules for hard cases; Bounds after a heal. Each rule names its own place in it.

pub mod agreement;
pub mod all_rows;
mod audit_exact;
mod begins_complete;
pub mod bounds;
mod calendars_apart;
mod cell_follows_boot;
mod cell_single_writer;
pub mod clocks;
pub mod closing;
mod counter_bounded;
mod counter_monotonic;
mod counters_exact;
mod dead_leaves_view;
mod decided_by_answers;
mod departs_in_time;
mod dials_paced;
mod documents_agree;
mod duplicate_told;
mod durable_first;
mod epochs_once;
mod farewell_first;
mod farewell_heard;
mod fence_excludes;
mod fold_exact;
mod folded_when_told;
mod folds;
mod frame_cap;
mod frames_authentic;
mod holder_is_issuer;
mod host;
mod idle_closed;
mod idle_gossip_bounded;
mod incarnation_from_clock;
mod incarnation_rises;
mod issuer_seals;
mod late_round;
mod leases_agree;
mod left_by_own_word;
pub(crate) mod model;
mod money;
mod nature;
pub mod no_alarm;
mod no_false_replay;
mod no_false_suspicion;
mod no_idle_takeover;
mod nudges_spaced;
mod numbers_once;
mod one_row_a_window;
mod only_future_aside;
mod outvoted_seals_nothing;
mod plain_counters;
pub mod progress;
mod promoted_by_rule;
mod promoted_in_silence;
mod promotions_lapse;
mod records_monotone;
mod refused_unread;
mod refutation_told;
mod rounds_paced;
mod sealed_by_issuer;
mod seals_above_tip;
mod seals_by_sane_clock;
mod seals_caught_up;
mod seals_one_by_one;
mod seq_monotone;
mod set;
pub mod sight;
mod silence_alone;
mod silent_buried;
mod spines_agree;
mod strangers_make_room;
mod stray;
mod strikes_close;
mod supply_bounded;
mod tables_bounded;
#[cfg(test)]
mod testing;
mod tip_in_time;
mod tombstones_kept;
pub mod tracker;
mod unable_asks_nothing;
mod unheard_redialled;
mod view_no_down;
mod views_agree;
mod ways;
pub mod world;

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_core::endpoint::LinkSizes;
use firedrill_core::netting::store::Request;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::node::Node;
use firedrill_core::time::{Instant, micros};

use self::agreement::Agreement;
use self::money::Audit;
use self::set::{NODE_RULES, Set};
use self::sight::{Accepted, Changed, Look, Sight, Subject};
use self::tracker::Tracker;
pub use self::world::World;
use crate::engine::{Cause, Step, Transaction};
use crate::outcome::Violation;
use crate::scenario::model::{Host, HostIx};
use firedrill::scenario::CHECKED;

/// What an oracle demands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rule {
    /// The name that scenarios and reports use.
    pub name: &'static str,
    /// The invariant in a sentence.
    pub invariant: &'static str,
    /// What goes wrong for people without it, in a line or two.
    pub why: &'static str,
    /// The page and the heading that specify it.
    pub source: &'static str,
    /// Whether it speaks only at the end, about what must have come true by then.
    pub liveness: bool,
}

/// Two facts that contradict each other, found by an oracle.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Broken {
    /// The nodes concerned.
    pub nodes: Vec<String>,
    /// One fact …
    pub fact: String,
    /// … and the one it contradicts.
    pub contradiction: String,
}

impl Broken {
    /// Boxed, because a finding is rare and a verdict is returned after every step.
    #[cold]
    pub fn new(nodes: Vec<String>, fact: String, contradiction: String) -> Box<Self> {
        Box::new(Self { nodes, fact, contradiction })
    }
}

/// The steps that [`Oracle::after`] sees. Another step must not be able to break the invariant, or to change what the oracle keeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum When {
    /// Every step. The oracle has a quick test that is inlined, and keeps the rest out of line.
    Always,
    /// Steps with [news](Changed::news).
    News,
    /// Steps with news, and those that took a command or sent something.
    Active,
    /// Steps that changed the document, the first of a boot, and the last look.
    Document,
    /// Steps in which the issuance did something: [`Sight::turn`] has it.
    Turn,
    /// Steps of an engine that has connections.
    Connections,
}

/// One invariant, watched over a whole run.
pub trait Oracle {
    /// What it demands.
    const RULE: Rule;
    /// When it is asked.
    const WHEN: When = When::Always;

    /// Checks what a step changed.
    ///
    /// # Errors
    /// The two facts that contradict each other.
    fn after<S: Subject>(&mut self, _sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        Ok(())
    }

    /// Checks a frame that was accepted in a step without news. If there is news, the order of the events matters, and
    /// [`Oracle::after`] has to go through them.
    ///
    /// # Errors
    /// The two facts that contradict each other.
    fn accepted<S: Subject>(&mut self, _sight: &Sight<'_, S>, _frame: Accepted) -> Result<(), Box<Broken>> {
        Ok(())
    }

    /// A host went down; the world knows it already.
    fn down(&mut self, _world: &World, _host: HostIx) {}

    /// Checks the cluster after the liveness phase.
    ///
    /// # Errors
    /// The two facts that contradict each other.
    fn at_end(&mut self, _world: &World, _nodes: &Agreement) -> Result<(), Box<Broken>> {
        Ok(())
    }
}

/// Access to a running host's node, as an engine gives it.
pub type Nodes<'a> = dyn Fn(HostIx, &mut dyn FnMut(&Node)) + 'a;

/// An oracle that a scenario names and that does not exist.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("there is no oracle {name:?}; `firedrill list oracles` shows them all")]
pub struct UnknownOracle {
    /// The name.
    pub name: String,
}

/// The part of a node that a rule is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Subsystem {
    /// The node as a whole, and its API.
    Node,
    /// Membership and its connections.
    Gossip,
    Counters,
    Issuance,
    Netting,
}

impl Subsystem {
    /// Whether any of these hosts runs it.
    pub(crate) fn runs_on(self, hosts: &[Host]) -> bool {
        match self {
            Self::Node | Self::Gossip | Self::Counters => true,
            Self::Issuance => hosts.iter().any(|host| host.issuance.is_some()),
            Self::Netting => hosts.iter().any(|host| host.netting.is_some()),
        }
    }
}

const RULE_COUNT: usize = NODE_RULES.len() + money::RULES.len() + 1;

/// Every rule with its subsystem: those of nodes, those of money, and the reference model.
const TABLE: &[(Subsystem, Rule); RULE_COUNT] = &{
    let mut table = [(Subsystem::Node, model::RULE); RULE_COUNT];
    let mut ix = 0;
    while ix < RULE_COUNT - 1 {
        table[ix] = if ix < NODE_RULES.len() {
            NODE_RULES[ix]
        } else {
            (Subsystem::Netting, money::RULES[ix - NODE_RULES.len()])
        };
        ix += 1;
    }
    table
};

/// Every oracle's rule: those of nodes, those of money, and the reference model.
pub const RULES: &[Rule] = &{
    let mut rules = [model::RULE; RULE_COUNT];
    let mut ix = 0;
    while ix < RULE_COUNT {
        rules[ix] = TABLE[ix].1;
        ix += 1;
    }
    rules
};

/// The subsystem of the rule with this name.
pub(crate) fn subsystem_of(rule: &str) -> Option<Subsystem> {
    TABLE.iter().find(|(_, known)| known.name == rule).map(|(subsystem, _)| *subsystem)
}

/// The rules of the subsystems that these hosts run. The others have nothing to check.
pub(crate) fn rules_of(hosts: &[Host]) -> impl Iterator<Item = &'static Rule> {
    TABLE.iter().filter(|(subsystem, _)| subsystem.runs_on(hosts)).map(|(_, rule)| rule)
}

/// All oracles of a run.
#[derive(Debug)]
pub struct Oracles {
    tracker: Tracker,
    agreement: Agreement,
    set: Set,
    /// Where any host nets.
    audit: Option<Box<Audit>>,
}

impl Oracles {
    /// All oracles, except those that the scenario turns off with a reason.
    ///
    /// # Errors
    /// [`UnknownOracle`] for a name that no oracle has.
    pub fn new(world: &World, off: &BTreeMap<String, String>) -> Result<Self, UnknownOracle> {
        let is_known = |name: &str| name == CHECKED.name || RULES.iter().any(|rule| rule.name == name);
        if let Some(name) = off.keys().find(|name| !is_known(name)) {
            return Err(UnknownOracle { name: name.clone() });
        }
        let mut set = Set::new(world);
        off.keys().for_each(|name| set.turn_off(name));
        let mut audit = world.nets().then(|| Box::new(Audit::new(world)));
        off.keys().for_each(|name| audit.iter_mut().for_each(|audit| audit.turn_off(name)));
        Ok(Self { tracker: Tracker::new(world), agreement: Agreement::new(world), set, audit })
    }

    /// Shows a handled input to every oracle, and says what it changed.
    ///
    /// # Errors
    /// The first invariant it broke.
    pub fn after(&mut self, world: &World, step: &Step<'_>) -> Result<Changed, Box<Violation>> {
        let changed = self.judge(world, &Look::from(step))?;
        if let Some(audit) = &mut self.audit {
            audit.stepped(world, step).map_err(|(rule, broken)| violation(rule, *broken, step.at))?;
        }
        Ok(changed)
    }

    /// Shows a transaction of the netting's store to every oracle of money.
    ///
    /// # Errors
    /// The first invariant it broke.
    pub fn transacted(&mut self, world: &World, transaction: &Transaction<'_>) -> Result<(), Box<Violation>> {
        let Some(audit) = &mut self.audit else { return Ok(()) };
        if let Request::Credit { .. } = transaction.request {
            audit.issued(world, self.tracker.all_rows());
        }
        audit.transacted(transaction).map_err(|(rule, broken)| violation(rule, *broken, transaction.at))
    }

    /// Informs every money oracle that the netting store has no more than this.
    pub fn went_back(&mut self, store: &LedgerState) {
        self.audit.iter_mut().for_each(|audit| audit.went_back(store));
    }

    /// What the store had before it went back.
    pub(crate) fn had(&mut self, store: &LedgerState) {
        self.audit.iter_mut().for_each(|audit| audit.had(store));
    }

    /// Whether every session that has to be settled is, and what was issued is credited, for the liveness phase.
    ///
    /// # Errors
    /// Which is not.
    pub fn settled(&self, world: &World, at: Instant, store: &LedgerState) -> Result<(), String> {
        let Some(audit) = &self.audit else { return Ok(()) };
        audit
            .settled(world, self.tracker.all_rows(), at, store)
            .map_err(|broken| format!("{}; {}", broken.fact, broken.contradiction))
    }

    /// The final check of the store.
    ///
    /// # Errors
    /// The first invariant that does not hold.
    pub fn close_books(
        &mut self,
        world: &World,
        at: Instant,
        store: &LedgerState,
    ) -> Result<(), Box<Violation>> {
        let Some(audit) = &mut self.audit else { return Ok(()) };
        audit.at_end(world, store).map_err(|(rule, broken)| violation(rule, *broken, at))
    }

    /// Informs every oracle that a host went down.
    pub fn down(&mut self, world: &World, host: HostIx) {
        self.set.down(world, host);
        self.audit.iter_mut().for_each(|audit| audit.down(host));
    }

    /// Whether all running nodes agree, for the liveness phase. Nodes whose versions have not moved since the
    /// last call are not looked at again.
    ///
    /// # Errors
    /// Which nodes disagree, and about what.
    pub fn convergence(&mut self, world: &World, at: Instant, nodes: &Nodes<'_>) -> Result<(), String> {
        self.agreement.take_in(world, nodes);
        self.agreement.check(world)?;
        closing::settled(world, &self.tracker, at)
            .map_err(|broken| format!("{}; {}", broken.fact, broken.contradiction))
    }

    /// Whether agreement is out of reach: nothing leads from some of the running nodes to the others.
    pub fn is_parted(&self, world: &World) -> bool {
        self.agreement.is_parted(world)
    }

    /// The full sweep: every running node once more as if all of it had changed, then the liveness oracles.
    ///
    /// # Errors
    /// The first invariant that does not hold.
    pub fn at_end(&mut self, world: &World, at: Instant, nodes: &Nodes<'_>) -> Result<(), Box<Violation>> {
        for position in 0..world.hosts().len() {
            let host = HostIx(position);
            let mut verdict = Ok(());
            if world.host(host).running().is_some() {
                nodes(host, &mut |node| verdict = self.sweep(world, host, node));
            }
            verdict?;
        }
        self.agreement.take_in(world, nodes);
        let mut spines = vec![None; world.hosts().len()];
        for (position, spine) in spines.iter_mut().enumerate() {
            if world.host(HostIx(position)).running().is_some() {
                nodes(HostIx(position), &mut |node| {
                    *spine = node.issuance().map(|issuance| issuance.spine().clone());
                });
            }
        }
        self.agreement.close(world, &self.tracker, at, &spines);
        self.set.at_end(world, &self.agreement).map_err(|(rule, broken)| violation(*rule, *broken, at))
    }

    #[inline(always)]
    fn judge<S: Subject>(&mut self, world: &World, look: &Look<'_, S>) -> Result<Changed, Box<Violation>> {
        let changed = self.tracker.take_in(world, look);
        let sight = Sight { look, world, tracker: &self.tracker, changed };
        self.set.after(&sight).map_err(|(rule, broken)| violation(*rule, *broken, look.at))?;
        Ok(changed)
    }

    /// Judges a node at its last handled instant, whatever its versions say.
    fn sweep<S: Subject>(&mut self, world: &World, host: HostIx, node: &S) -> Result<(), Box<Violation>> {
        let Some((at, now)) = self.tracker.host(host).last else { return Ok(()) };
        let boot = world.host(host).running().map_or(0, |boot| boot.boot);
        let look = Look {
            at,
            now,
            host,
            boot,
            cause: Cause::Wake,
            node,
            events: &[],
            frames_sent: 0,
            bytes_sent: 0,
            links: LinkSizes::default(),
            connections: None,
            alarms: &[],
        };
        self.tracker.take_in(world, &look);
        let issuance = node.issuance().is_some();
        let changed = Changed {
            boot: false,
            document: true,
            view: true,
            news: true,
            active: true,
            issuance,
            sweep: true,
        };
        let sight = Sight { look: &look, world, tracker: &self.tracker, changed };
        self.set.after(&sight).map_err(|(rule, broken)| violation(*rule, *broken, at))
    }
}

#[cold]
fn violation(rule: Rule, broken: Broken, at: Instant) -> Box<Violation> {
    Box::new(Violation {
        oracle: rule.name,
        invariant: rule.invariant,
        source: rule.source,
        at_us: at.as_micros(),
        nodes: broken.nodes,
        fact: broken.fact,
        contradiction: broken.contradiction,
        liveness: rule.liveness,
    })
}

/// A moment of the run, for a sentence: seconds with all six decimals.
fn clock(at: Instant) -> String {
    span(Duration::from_micros(at.as_micros()))
}

/// A duration, for a sentence.
fn span(duration: Duration) -> String {
    let micros = micros(duration);
    format!("{}.{:06} s", micros / 1_000_000, micros % 1_000_000)
}

#[cfg(test)]
mod tests {
    use super::testing::Bench;
    use super::*;

    #[test]
    fn every_oracle_has_a_name_of_its_own_a_sentence_and_a_source() {
        for (position, rule) in RULES.iter().enumerate() {
            assert!(RULES[..position].iter().all(|other| other.name != rule.name), "{}", rule.name);
            assert!(rule.invariant.len() > 20 && !rule.invariant.ends_with('.'), "{}", rule.name);
            let page = [
                "docs/cluster/gossip.md, ",
                "docs/cluster/issuance.md, ",
                "docs/cluster/netting.md, ",
                "docs/cluster/drills.md, ",
            ];
            assert!(page.iter().any(|page| rule.source.starts_with(page)), "{}", rule.name);
        }
    }

    #[test]
    fn an_unknown_name_cannot_be_turned_off() {
        let bench = Bench::new(&["a"]);
        let off = BTreeMap::from([(String::from("no_alarms"), String::from("typo"))]);
        assert_eq!(Oracles::new(&bench.world, &off).unwrap_err().name, "no_alarms");
    }

    #[test]
    fn an_oracle_turned_off_says_nothing() {
        let alarm = firedrill_core::io::Alarm::MeasureWrong { measured: 1, encoded: 2 };
        let mut bench = Bench::new(&["a"]);
        assert_eq!(bench.alarm(0, 5, &alarm).unwrap_err().oracle, "no_alarm");
        let mut bench = Bench::new(&["a"]);
        bench.turn_off("no_alarm");
        bench.alarm(0, 5, &alarm).unwrap();
    }

    #[test]
    fn times_read_as_seconds() {
        assert_eq!(clock(Instant::from_micros(61_000_007)), "61.000007 s");
    }
}
