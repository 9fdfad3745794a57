//! Applies the faults that act on links.

use super::engine::TurmoilEngine;
use crate::engine::{Fault, FaultId, OwnFault};

impl TurmoilEngine {
    /// Faults of links. True when it has an effect at once.
    pub(super) fn act_on_links(&mut self, spec: &Fault, fault: FaultId) -> bool {
        let state = &mut *self.fabric.lock();
        let mut any = false;
        match spec {
            Fault::Block(pairs) => pairs.iter().for_each(|(from, to)| state.net.block(from.0, to.0, fault)),
            Fault::Unblock(pairs) => {
                pairs.iter().for_each(|(from, to)| any |= state.net.unblock(from.0, to.0))
            }
            Fault::Hold(pairs) => pairs.iter().for_each(|(from, to)| state.net.hold(from.0, to.0, fault)),
            Fault::Release(pairs) => pairs.iter().for_each(|(from, to)| any |= state.release(*from, *to)),
            Fault::Sift { ways, kind, how, stands: true } => {
                ways.iter().for_each(|(from, to)| state.net.sift(from.0, to.0, (*how, kind), fault));
            }
            Fault::Sift { ways, kind, how, stands: false } => {
                ways.iter().for_each(|(from, to)| any |= state.unsift(*from, *to, (*how, kind)));
            }
            Fault::Link(pairs, rules) => {
                pairs.iter().for_each(|(from, to)| state.net.set_rules(from.0, to.0, rules, fault));
            }
            Fault::Own(OwnFault::HalfOpen(pairs)) => {
                pairs.iter().for_each(|(from, to)| state.half_open(*from, *to, fault))
            }
            Fault::Corrupt(pairs, rate_ppm) => {
                pairs.iter().for_each(|(from, to)| state.net.corrupt(from.0, to.0, *rate_ppm, fault));
            }
            Fault::Kill(_)
            | Fault::Stop(_)
            | Fault::Start { .. }
            | Fault::Pause(_)
            | Fault::Resume(_)
            | Fault::ClockStep { .. }
            | Fault::ClockRate { .. }
            | Fault::ClockFreeze { .. }
            | Fault::Disk { .. }
            | Fault::Replay { .. }
            | Fault::Own(
                OwnFault::Store(_)
                | OwnFault::Forge { .. }
                | OwnFault::Flood { .. }
                | OwnFault::Secrets { .. },
            ) => {}
        }
        any
    }
}
