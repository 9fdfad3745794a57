//! Settings that a story needs, in place of those that were drawn.

use firedrill_core::config::{Fencing, IssuanceConfig};
use firedrill_core::issuance::window::Z;

use super::Sketch;
use crate::scenario::model::HostIx;

impl Sketch {
    /// Changes the settings of every host, in all of its boots.
    pub(super) fn configure(&mut self, change: impl Fn(&mut IssuanceConfig)) {
        change(&mut self.config);
        self.hosts.iter_mut().flat_map(|host| host.issuances_mut()).for_each(change);
    }

    /// Changes those of one host.
    pub(super) fn configure_one(&mut self, host: HostIx, change: impl Fn(&mut IssuanceConfig)) {
        self.hosts[host.0].issuances_mut().for_each(change);
    }

    /// Every node may take over, and needs nobody's consent.
    pub(super) fn unfence(&mut self) {
        self.configure(|config| {
            (config.failover, config.fencing) = (true, Fencing::None);
            config.eligible.clear();
        });
    }

    /// Intervals of many seconds, as in production: a restart, or a few frames, fit into each.
    pub(super) fn slow_down(&mut self) {
        self.configure(|config| {
            (config.pull_z, config.check_z, config.boot_grace_z) = (Z(8), Z(4), Z(16));
            (config.silence_z, config.fence_z) = (Z(24), Z(19));
        });
    }
}
