//! Nobody is replaced while rows arrive: a node promotes itself only if the tip of its spine has not risen for more
//! than `silence_z`, by its own clock and counted from its boot at the earliest, or if it has heard the issuer's goodbye
//! and nothing of it since, or if the issuer has retired.

use std::time::Duration;

use firedrill_core::config::Fencing;
use firedrill_core::issuance::event::IssuanceEvent;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::{Broken, span};
use crate::truth::look::Subject;
use crate::truth::sight::{Sight, Turn};
use crate::truth::world::World;

/// Checks every promotion.
#[derive(Debug)]
pub(crate) struct PromotedInSilence;

impl PromotedInSilence {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for PromotedInSilence {
    const RULE: Rule = Rule {
        name: "promoted_in_silence",
        invariant: "no node promotes itself while it sees the tip advance, unless the issuer said goodbye",
        why: "Rows that arrive prove that somebody issues. Taking over all the same turns one issuer into two.",
        source: "src/core/spec/issuance.md, Election",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };
        let promoted = |event: &IssuanceEvent| matches!(event, IssuanceEvent::Promoted { .. });
        let silence = sight.look.now.instant.since(turn.holdings.tip_rose_at);
        let needed = turn.issuance.config().silence_z.duration();
        if silence > needed || !turn.events().any(promoted) || has_holder_left(sight, &turn) {
            return Ok(());
        }
        Err(Broken::new(
            vec![sight.name()],
            format!("{} promotes itself after {} of silence", sight.name(), span(silence)),
            format!("the tip must have rested for more than {}", span(needed)),
        ))
    }
}

/// Whether the holder of the lease has retired, and this node has no row of a later stream. Or whether it has said goodbye, and this
/// node has heard that and has no sign of its return: it has not come into view, and no row of a later stream is here. With a fence,
/// a claim that was under way at its return has two probes to finish.
pub(super) fn has_holder_left<S: Subject>(sight: &Sight<'_, S>, turn: &Turn<'_>) -> bool {
    let Some(holder) = turn.holdings.lease.as_ref().map(|lease| &lease.holder) else { return false };
    let hosts = sight.world.peer(holder).map_or(&[][..], |holder| sight.world.hosts_of(holder));

    // A resignation causes no event where it arrives, so this goes by its sender.
    let stream = turn.issuance.spine().last_boot(holder);
    let mut retired = hosts.iter().filter_map(|host| turn.all_rows.holdings(*host).retired_stream);
    if retired.any(|retired| stream <= Some(retired)) {
        return true;
    }

    let Some(goodbye) = turn.holdings.goodbyes.get(holder) else { return false };
    let config = turn.issuance.config();
    let claim_ms = if config.fencing == Fencing::Majority { 2 * config.probe_timeout_ms } else { 0 };
    let is_back = |at| sight.look.now.instant.since(at) > Duration::from_millis(claim_ms);
    let said_it = hosts.iter().any(|host| {
        let has_left =
            sight.world.host(*host).boots.iter().any(|boot| boot.ended.is_some_and(|(_, graceful)| graceful));
        has_left || turn.all_rows.holdings(*host).ever_departed
    });
    said_it && !goodbye.back_at.is_some_and(is_back) && stream == goodbye.stream
}

#[cfg(test)]
mod tests {
    use firedrill_core::facts::Facts;
    use firedrill_core::id::Incarnation;
    use firedrill_core::io::Event;
    use firedrill_core::wire::message::Addr;

    use crate::oracles::testing::{Bench, mint, node_id, promoted, row, stamped};

    #[test]
    fn a_goodbye_excuses_a_promotion_until_the_issuer_is_heard_or_its_new_rows_arrive() {
        let rows = [stamped("a.1", 1, row(9, 10, 1, 0, "a")), stamped("a.2", 1, row(10, 11, 1, 0, "a"))];
        let (id, addr, incarnation) = (node_id("a"), Addr::default(), Incarnation(2000));
        let up = [Event::MemberUp { id, addr, incarnation, facts: Facts::default() }];
        for (heard, known, fires) in [(&[][..], 1, false), (&up[..], 1, true), (&[][..], 2, true)] {
            let mut bench = Bench::new(&["b", "a"]);
            bench.turn_off_all(&["promoted_by_rule", "late_round", "durable_first", "left_by_own_word"]);
            bench.take(0, 2, mint("b", rows[..1].to_vec())).unwrap();
            bench.leave(1, 10);
            bench.events(0, 11, &[Event::MemberLeft { id: node_id("a") }]).unwrap();
            bench.events(0, 500, heard).unwrap();
            bench.take(0, 600, mint("b", rows[..known].to_vec())).unwrap();
            let told = bench.events(0, 711, &[promoted(1)]).err().map(|told| told.oracle);
            assert_eq!(told, fires.then_some("promoted_in_silence"), "{heard:?} {known}");
        }
    }

    #[test]
    fn a_promotion_within_the_silence_fires_and_one_after_it_does_not() {
        let mut bench = Bench::new(&["b", "a"]);
        bench.turn_off_all(&["promoted_by_rule", "late_round", "durable_first"]);
        bench.nodes[0].issuance = Some(mint("b", vec![]));
        bench.wake(0, 1).unwrap();
        bench.nodes[0].issuance = Some(mint("b", vec![stamped("a.1", 1, row(9, 10, 1, 0, "a"))]));
        bench.wake(0, 10_000).unwrap();
        assert_eq!(bench.events(0, 56_000, &[promoted(1)]).unwrap_err().oracle, "promoted_in_silence");
        bench.events(0, 57_000, &[promoted(1)]).unwrap();
    }
}
