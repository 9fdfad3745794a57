//! Promotions that the rules of an election forbid: in the grace of a wake-up, or of a boot unless the issuer said goodbye, on an
//! empty spine that the configured issuer can begin, without another candidate, past a holder that answered, past a better candidate,
//! behind an answer, or by a node that could not seal.
//!
//! The answers are the ones that the node itself names as the basis of its decision; the oracle knows by itself who is
//! a candidate and how long ago the boot was.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_core::config::{Fencing, IssuanceConfig};
use firedrill_core::id::NodeId;
use firedrill_core::issuance::election::{Answer, Electorate};
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::row::Origin;
use firedrill_core::issuance::window::{Epoch, Window};

use super::promoted_in_silence::has_holder_left;
use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::all_rows::epoch_told;
use crate::truth::broken::{Broken, span};
use crate::truth::look::Subject;
use crate::truth::sight::{Sight, Turn};
use crate::truth::world::World;

/// Checks every promotion.
#[derive(Debug)]
pub(crate) struct PromotedByRule;

impl PromotedByRule {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for PromotedByRule {
    const RULE: Rule = Rule {
        name: "promoted_by_rule",
        invariant: "a node promotes itself only if every condition of the election holds",
        why: "Each guard of the election covers a case in which a node mistakes its own trouble for the issuer's: it \
         has just started, it knows nobody, it is behind, or it could do no better.",
        source: "src/core/spec/issuance.md, Election",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };
        for event in turn.events() {
            let IssuanceEvent::Promoted { epoch } = event else { continue };
            let up = sight.look.now.instant.since(turn.holdings.booted_at);
            let grace = turn.issuance.config().boot_grace_z.duration();
            let against = if up < grace && !has_holder_left(sight, &turn) {
                Some(format!("it booted {} ago, within its grace of {}", span(up), span(grace)))
            } else if let Some(woke) = woke_within(sight, turn.issuance.config()) {
                Some(format!("it was held until {} ago, within its grace of {}", span(woke), span(grace)))
            } else {
                forbidden(&turn, sight.look.node.id(), *epoch)
            };
            if let Some(contradiction) = against {
                let fact = format!("{} promotes itself at epoch {epoch}", sight.name());
                return Err(Broken::new(vec![sight.name()], fact, contradiction));
            }
        }
        Ok(())
    }
}

/// How long ago it was held for so long that it must have noticed, if its grace cannot be over.
fn woke_within<S: Subject>(sight: &Sight<'_, S>, config: &IssuanceConfig) -> Option<Duration> {
    let host = sight.host();
    let booted_at = host.running()?.at;
    let woke = sight.look.at.since(host.resumed_at.filter(|at| *at > booted_at)?);
    // When it was held, its next deadline may have lain a check ahead, or at the end of a round of probes.
    let deadline = config.check_z.duration().max(Duration::from_millis(config.probe_timeout_ms));
    let noticed = host.true_time(config.pull_z.duration().saturating_add(deadline));
    let grace = host.true_time_min(config.boot_grace_z.duration());
    (host.held_for > noticed && woke < grace).then_some(woke)
}

/// What forbids a promotion, apart from time.
fn forbidden(turn: &Turn<'_>, me: &NodeId, epoch: Epoch) -> Option<String> {
    let (config, holdings) = (turn.issuance.config(), turn.holdings);
    let tip = holdings.tip;
    let held = holdings.lease.as_ref().map(|lease| lease.epoch);
    let includes = |id: &NodeId| config.eligible.is_empty() || config.eligible.contains(id);
    let field: BTreeSet<&NodeId> = holdings.heard.iter().chain([me]).filter(|id| includes(id)).collect();
    let cannot = |(id, answer): (&NodeId, &Answer)| *id == config.issuer && !answer.fit;
    if tip.is_none() && holdings.lease.is_none() && !answers(turn, me).any(cannot) {
        return Some(format!("its spine is empty, and {} did not say that it cannot begin", config.issuer));
    }
    if Some(epoch) <= held {
        return Some(format!("its rows carry {} already", epoch_told(held)));
    }
    if !field.contains(me) {
        return Some(String::from("it is not eligible"));
    }
    if field.len() < 2 && !ever_heard_goodbye(turn) {
        return Some(String::from(
            "it has heard no other candidate since its boot, nor a goodbye of the holder",
        ));
    }
    if let Err(unfit) = turn.issuance.able() {
        return Some(format!("it could not seal: {unfit}"));
    }
    let holder = holdings.lease.as_ref().map(|lease| &lease.holder);
    let spine = turn.issuance.spine();
    // A tip from the future says nothing, nor does one whose row was set aside here.
    let is_news = |tip: &Window| {
        spine.horizon().is_none_or(|horizon| *tip <= horizon)
            && !spine.ahead().any(|entry| entry.row.window == *tip)
    };
    answers(turn, me).find_map(|(id, answer)| {
        if answer.tip.filter(is_news) > tip || answer.epoch > held {
            Some(format!(
                "{id} answered that it knows more: its tip is beyond, or its {}",
                epoch_told(answer.epoch)
            ))
        } else if answer.fit && Some(id) == holder {
            Some(format!("{id}, which holds the lease, answered that it can seal"))
        } else if answer.fit && id < me && field.contains(id) {
            Some(format!("{id}, a candidate before it, answered that it can seal"))
        } else {
            None
        }
    })
}

/// Whether some boot of this host heard the holder's goodbye, and it has no row of a later stream. A return without rows is not
/// considered, since a crash can lose the write that withdraws the goodbye.
fn ever_heard_goodbye(turn: &Turn<'_>) -> bool {
    let Some(lease) = &turn.holdings.lease else { return false };
    let Some(boot) = turn.issuance.spine().last_boot(&lease.holder) else { return false };
    turn.holdings.ended_streams.contains(&Origin { node: lease.holder.clone(), boot })
}

/// The answers that count: with a fence, only those of nodes with the same electorate.
fn answers<'a>(turn: &Turn<'a>, me: &NodeId) -> impl Iterator<Item = (&'a NodeId, &'a Answer)> {
    let fenced = turn.issuance.config().fencing == Fencing::Majority;
    let digest = Electorate::new(turn.issuance.config().eligible.clone()).digest();
    let counts = move |answer: &Answer| !fenced || answer.electorate == digest;
    turn.issuance.answers().iter().filter(move |(id, answer)| *id != me && counts(answer))
}

#[cfg(test)]
mod tests {
    use firedrill_core::facts::Facts;
    use firedrill_core::id::Incarnation;
    use firedrill_core::io::Event;
    use firedrill_core::wire::message::Addr;

    use crate::engine::Fault;
    use crate::oracles::testing::{Bench, mint, ms, node_id, promoted, row, stamped};
    use crate::scenario::model::HostIx;

    fn bench(rows: bool, heard: bool) -> Bench {
        let rows = if rows { vec![stamped("a.1", 1, row(9, 10, 1, 0, "a"))] } else { vec![] };
        let mut bench = Bench::new(&["a", "b"]);
        bench.turn_off_all(&["promoted_in_silence", "late_round"]);
        bench.boot_with(1, 1, 2000, Some(mint("b", rows))).unwrap();
        if heard {
            let up = Event::MemberUp {
                id: node_id("a"),
                addr: Addr::default(),
                incarnation: Incarnation(1000),
                facts: Facts::default(),
            };
            bench.events(1, 2, &[up]).unwrap();
        }
        bench
    }

    #[test]
    fn each_guard_that_is_passed_over_is_named() {
        let told = |mut bench: Bench, at: u64, epoch: u64| {
            let told = bench.events(1, at, &[promoted(epoch)]).unwrap_err();
            assert_eq!(told.oracle, "promoted_by_rule");
            told.contradiction
        };
        assert!(told(bench(true, true), 31_000, 1).contains("within its grace"));
        assert!(told(bench(false, true), 60_000, 1).contains("spine is empty"));
        assert!(told(bench(true, false), 60_000, 1).contains("no other candidate"));
        assert!(told(bench(true, true), 60_000, 0).contains("carry epoch 0"));
        let mut slept = bench(true, true);
        slept.world.fault_applied(ms(60_000), &Fault::Pause(HostIx(1)));
        slept.world.fault_applied(ms(180_000), &Fault::Resume(HostIx(1)));
        assert!(told(slept, 200_000, 1).contains("was held until 20"));
    }
}
