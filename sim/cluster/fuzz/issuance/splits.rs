//! The textbook partition: a healthy cluster splits in two for longer than a failover takes, and heals.
//!
//! Random faults rarely leave a split of one particular size undisturbed for that long. So every seventh seed is such a drill, and
//! these seeds take the sizes in turn. Any 70 consecutive seeds have every split of up to five hosts, with the holder on either side.
//!
//! Absent: any other fault, so that `--faults partition` keeps these drills.

use firedrill_core::config::Fencing;

use super::split_seeds::Split;
use super::{Sketch, hosts, ms};
use crate::scenario::catalog::action;

impl Split {
    pub(super) fn plan(self, sketch: &mut Sketch) {
        // Every host is an elector, so that the sizes of the sides are their votes.
        let ids: Vec<_> = sketch.hosts.iter().map(|host| host.id.clone()).collect();
        sketch.configure(|config| {
            config.failover = true;
            config.eligible.extend(ids.iter().cloned());
        });
        sketch.net.loss_ppm = 0;
        sketch.hosts.iter_mut().for_each(|host| host.wall_offset_us = 0);

        // Nothing happens before the split, so the configured issuer holds the lease.
        let mut far_side = sketch.others();
        for _ in 1..self.with_holder {
            far_side.remove(sketch.draw.index(far_side.len()));
        }

        // Promises to the holder last for one fence, and a claimant that was refused waits for up to two.
        let fence_z = if sketch.config.fencing == Fencing::Majority { sketch.config.fence_z.0 } else { 0 };
        let failover_ms = ms(sketch.takeover_z() + 3 * fence_z) + sketch.config.probe_timeout_ms;
        let lasts_ms = failover_ms + sketch.draw.between(0, ms(sketch.config.silence_z.0));
        let at_ms = sketch.settled_ms() + ms(2 * fence_z);

        sketch.plan(at_ms, Some(lasts_ms), action("partition").with("groups", vec![hosts(far_side)]));
        sketch.limit_z = 0;
        sketch.last_until(at_ms + lasts_ms);
    }
}
