//! No node reports a violated invariant of its own code. A panic is reported by the harness under the same rule.

use crate::oracles::rule::{Oracle, Rule, When, violation};
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;
use firedrill::outcome::Violation;
use firedrill_core::time::Instant;

/// The rule, for the harness to report a panic under.
pub const RULE: Rule = NoAlarm::RULE;

/// An invariant that the core states, and leaves to drills to check, does not hold.
#[cold]
pub(crate) fn broken_invariant(at: Instant, node: &str, invariant: &str) -> Violation {
    let fact = format!("{node} breaks an invariant of its core");
    *violation(RULE, Broken { nodes: vec![node.to_owned()], fact, contradiction: invariant.to_owned() }, at)
}

/// Fires on any alarm.
#[derive(Debug)]
pub struct NoAlarm;

impl NoAlarm {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for NoAlarm {
    const RULE: Rule = Rule {
        name: "no_alarm",
        invariant: "no node panics and none reports an alarm, whatever its peers send it",
        why: "An alarm is a state that the code itself considers impossible. From then on the node no longer follows \
         the protocol, and a peer that could provoke an alarm could take the cluster down.",
        source: "src/core/spec/gossip.md, Receive path (three kinds of trouble, and a node never panics)",
        liveness: false,
    };
    const WHEN: When = When::News;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(alarm) = sight.look.alarms.first() else { return Ok(()) };
        Err(Broken::new(
            vec![sight.name()],
            format!("{} reported: {alarm}", sight.name()),
            String::from("an alarm is an error in the code itself; no input may cause one"),
        ))
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::io::Alarm;

    use crate::oracles::testing::Bench;

    #[test]
    fn an_alarm_fails_the_run() {
        let mut bench = Bench::new(&["a"]);
        let broken = bench.alarm(0, 5, &Alarm::MeasureWrong { measured: 10, encoded: 11 }).unwrap_err();
        assert_eq!(broken.oracle, "no_alarm");
        assert!(broken.fact.contains("measured at 10 bytes encoded to 11"), "{}", broken.fact);
    }
}
