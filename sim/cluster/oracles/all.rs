//! The table of all rules, and all oracles of one run.

use std::collections::BTreeMap;

use firedrill::outcome::Violation;
use firedrill::scenario::CHECKED;
use firedrill_core::endpoint::LinkSizes;
use firedrill_core::netting::store::Request;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::time::Instant;

use super::netting::{self, Audit};
use super::rule::{Rule, violation};
use super::set::{NODE_RULES, Set};
use super::subsystem::Subsystem;
use super::{model, promises};
use crate::engine::{Cause, Step, Transaction};
use crate::scenario::model::{Host, HostIx};
use crate::truth::agreement::{Agreement, Nodes};
use crate::truth::closing;
use crate::truth::look::{Changed, Look, Subject};
use crate::truth::sight::Sight;
use crate::truth::tracker::Tracker;
use crate::truth::world::World;

/// An oracle that a scenario names and that does not exist.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("there is no oracle {name:?}; `firedrill list oracles` shows them all")]
pub struct UnknownOracle {
    /// The name.
    pub name: String,
}

const RULE_COUNT: usize = NODE_RULES.len() + netting::RULES.len() + 2;

/// Every rule with its subsystem: those of nodes, those of money, the reference model, and the promises.
const TABLE: &[(Subsystem, Rule); RULE_COUNT] = &{
    let mut table = [(Subsystem::Node, model::RULE); RULE_COUNT];
    table[RULE_COUNT - 1].1 = promises::row::RULE;

    let mut ix = 0;
    while ix < RULE_COUNT - 2 {
        table[ix] = if ix < NODE_RULES.len() {
            NODE_RULES[ix]
        } else {
            (Subsystem::Netting, netting::RULES[ix - NODE_RULES.len()])
        };
        ix += 1;
    }
    table
};

/// Every oracle's rule: those of nodes, those of money, the reference model, and the promises.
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
    pub(super) tracker: Tracker,
    pub(super) agreement: Agreement,
    pub(super) set: Set,
    /// Where any host nets.
    pub(super) audit: Option<Box<Audit>>,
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
        let closed = audit.at_end(world, store);
        let credited = closed.and_then(|()| audit.credited(world, self.tracker.all_rows(), at, store));
        credited.map_err(|(rule, broken)| violation(rule, *broken, at))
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
    pub(super) fn judge<S: Subject>(
        &mut self,
        world: &World,
        look: &Look<'_, S>,
    ) -> Result<Changed, Box<Violation>> {
        let changed = self.tracker.take_in(world, look);
        let sight = Sight { look, world, tracker: &self.tracker, changed };
        self.set.after(&sight).map_err(|(rule, broken)| violation(*rule, *broken, look.at))?;
        Ok(changed)
    }

    /// Judges a node at its last handled instant, whatever its versions say.
    pub(super) fn sweep<S: Subject>(
        &mut self,
        world: &World,
        host: HostIx,
        node: &S,
    ) -> Result<(), Box<Violation>> {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracles::testing::Bench;
    use crate::truth::broken::clock;

    #[test]
    fn every_oracle_has_a_name_of_its_own_a_sentence_and_a_source() {
        for (position, rule) in RULES.iter().enumerate() {
            assert!(RULES[..position].iter().all(|other| other.name != rule.name), "{}", rule.name);
            assert!(rule.invariant.len() > 20 && !rule.invariant.ends_with('.'), "{}", rule.name);
            let page = [
                "src/core/spec/gossip.md, ",
                "src/core/spec/issuance.md, ",
                "src/core/spec/netting.md, ",
                "docs/cluster/drills.md, ",
                "docs/cluster/promises.md, ",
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
