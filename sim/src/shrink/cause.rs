//! What a smaller drill has to keep beside the identity of its failure.
//!
//! Every lost write looks alike to a client. A server that acknowledges what its disk has refused has another defect than one that
//! syncs late, and a drill without the fault of the disk may well show the second.

use std::collections::BTreeSet;

use firedrill_world::Instant;

use crate::drill::{Firing, Judged};
use crate::scenario::{Action, CONVERGES, DrillSpec, LINEARIZABLE};

/// How a step keeps a disk from storing, if it does.
fn fault_of_disk(action: &Action) -> Option<&str> {
    match action.verb.name {
        "disk" => action.args.text("state").filter(|state| *state != "works"),
        name => ["fail_sync", "disk_error"].contains(&name).then_some(name),
    }
}

/// The faults of disks under which their nodes acknowledged writes, in a run whose history is wrong after that.
pub(super) fn ignored_faults(scenario: &DrillSpec, judged: &Judged) -> BTreeSet<String> {
    let of_history =
        judged.outcome.violation.iter().find(|it| [LINEARIZABLE.name, CONVERGES.name].contains(&it.oracle));
    let Some(broken) = of_history.map(|broken| Instant::from_micros(broken.at_us)) else {
        return BTreeSet::new();
    };
    let ignored = |Firing { step, at, .. }: &Firing| {
        let step = &scenario.steps[step.0];
        let (fault, hosts) = (fault_of_disk(&step.action)?, step.action.args.hosts("target"));
        let until = step.lasts.map_or(broken, |lasts| at.after(lasts).min(broken));
        let mut writes =
            judged.history.entries.iter().filter(|entry| entry.has_written() && entry.asked >= *at);
        writes
            .any(|write| {
                // A role names no host.
                (hosts.is_empty() || hosts.contains(&write.host))
                    && write.reply.as_ref().is_some_and(|(answered, _)| *answered < until)
            })
            .then(|| fault.to_owned())
    };
    judged.outcome.firings.iter().filter(|firing| firing.acted).filter_map(ignored).collect()
}
