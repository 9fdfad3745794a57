//! Before a member falls silent, only its own goodbye removes it from a view; what others say about it does not.

use firedrill_core::id::NodeId;
use firedrill_core::io::Event;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Looks for the frame that explains each departure.
#[derive(Debug)]
pub(crate) struct LeftByOwnWord;

impl LeftByOwnWord {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for LeftByOwnWord {
    const RULE: Rule = Rule {
        name: "left_by_own_word",
        invariant: "a member that a node still hears is removed as departed only after its own goodbye, \
                    never because of a third node's gossip",
        why: "A node that hears nothing records healthy members as left, and its records spread. If hearsay could \
         hide a member, one deaf node would evict the cluster for everybody.",
        source: "src/core/spec/gossip.md, Hearsay hides nobody",
        liveness: false,
    };
    const WHEN: When = When::News;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        for event in sight.look.events {
            let Event::MemberLeft { id } = event else { continue };
            let spoke = |event: &Event| matches!(event, Event::Accepted { sender, .. } if sender == id);
            // In a large cluster others pass on a goodbye; then the boot that left has to have said it.
            let passed_on = sight.world.is_large() && said_goodbye(sight, id);
            if !passed_on && !sight.look.events.iter().any(spoke) {
                return Err(Broken::new(
                    vec![sight.name(), id.to_string()],
                    format!("{} took {id} out of its view as departed", sight.name()),
                    format!("it accepted no frame of {id} in that step, so only others can have said so"),
                ));
            }
        }
        Ok(())
    }
}

/// Whether the boot said goodbye that this node's record of a member is about.
fn said_goodbye<S: Subject>(sight: &Sight<'_, S>, id: &NodeId) -> bool {
    let Some(peer) = sight.world.peer(id) else { return false };
    let Some(held) = sight.told().pairs[peer.0].record else { return false };
    let hosts = sight.world.hosts_of(peer).iter().map(|host| sight.world.host(*host));
    hosts.into_iter().any(|host| host.said_goodbye(held.incarnation))
}

#[cfg(test)]
mod tests {
    use firedrill_core::id::Incarnation;
    use firedrill_core::wire::message::RecordStatus;

    use super::*;
    use crate::engine::Fault;
    use crate::oracles::testing::{Bench, ms, node_id};
    use crate::scenario::model::HostIx;

    #[test]
    fn a_departure_by_hearsay_fires_and_by_own_word_does_not() {
        let left = Event::MemberLeft { id: node_id("b") };
        let mut bench = Bench::new(&["a", "b", "c"]);
        let hearsay = [bench.accepted(2, 0), left.clone()];
        assert_eq!(bench.events(0, 10, &hearsay).unwrap_err().oracle, "left_by_own_word");
        let mut bench = Bench::new(&["a", "b", "c"]);
        let own_word = [bench.accepted(1, 0), left];
        bench.events(0, 10, &own_word).unwrap();
    }

    #[test]
    fn in_a_large_cluster_others_may_pass_on_a_goodbye_that_was_said() {
        let left = [Event::MemberLeft { id: node_id("b") }];
        for says_goodbye in [false, true] {
            let mut bench = Bench::new(&["a", "b", "c", "d", "e", "f", "g", "h", "i"]);
            let Incarnation(b) = bench.nodes[1].incarnation;
            bench.nodes[0].set_record("b", b, RecordStatus::Left);
            if says_goodbye {
                bench.leave(1, 5);
            }
            let fired = bench.events(0, 10, &left).err().map(|broken| broken.oracle);
            assert_eq!(fired == Some("left_by_own_word"), !says_goodbye, "{fired:?}");
        }
    }

    #[test]
    fn a_goodbye_counts_if_its_boot_is_killed_afterwards() {
        for says_goodbye in [false, true] {
            let mut bench = Bench::new(&["a", "b"]);
            if says_goodbye {
                bench.world.fault_applied(ms(5), &Fault::Stop(HostIx(1)));
            }
            bench.kill(1, 6);
            assert_eq!(bench.world.host(HostIx(1)).said_goodbye(bench.nodes[1].incarnation), says_goodbye);
        }
    }
}
