//! The state of take-over on the event engine: the heartbeat process of each node, and what is due next.

use std::collections::BTreeMap;

use firedrill_core::netting::takeover::{Heartbeat, Input, Takeover};
use firedrill_world::{HostIx, Instant};

#[derive(Debug, Default)]
pub(crate) struct Heartbeats {
    pub(crate) is_enabled: bool,
    /// The latest boot of each host that has take-over.
    pub(crate) machines: BTreeMap<HostIx, (u64, Takeover)>,
    pub(crate) queue: BTreeMap<(Instant, u64), (Process, Task)>,
    /// Numbers both boots and tasks.
    pub(crate) last_number: u64,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Process {
    pub(crate) host: HostIx,
    pub(crate) boot: u64,
}

#[derive(Debug)]
pub(crate) enum Task {
    AtNode(Input),
    AtStore(u64, Heartbeat),
}

impl Heartbeats {
    pub(crate) fn next_due(&self) -> Option<Instant> {
        self.queue.first_key_value().map(|((at, _), _)| *at)
    }

    pub(crate) fn schedule(&mut self, at: Instant, process: Process, task: Task) {
        self.last_number += 1;
        self.queue.insert((at, self.last_number), (process, task));
    }
}
