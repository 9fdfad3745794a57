//! What the set-up asks of a container that starts as under Compose: its listener, and a health check that nothing awaits.

use firedrill::orchestrator::Task;
use firedrill_world::Duration;

use super::Host;
use super::supervisor::Life;

impl Host {
    /// A listener on loopback does not count: database images run such a server while they create their files.
    pub(super) fn has_awaited_listener(&self) -> bool {
        let net = &self.kernel.net;
        let is_reachable = |port| {
            net.listens_on(port)
                && net.address_for_clients(Some(port)).is_some_and(|address| !address.ip().is_loopback())
        };

        self.config.awaited_ports.iter().copied().any(is_reachable)
    }

    pub(super) fn describe_missing_listener(&self) -> String {
        const SHOWN: usize = 4;

        let ports: Vec<String> = self.config.awaited_ports.iter().take(SHOWN).map(u16::to_string).collect();
        format!("nothing listens on port {}", ports.join(" or "))
    }

    pub(super) fn describe_closed_port(&self, port: u16) -> String {
        let mut text = format!("nothing listens on port {port}");
        if let Some(other) = self.kernel.net.public_ports().into_iter().find(|other| *other != port) {
            // An identity ends at the first semicolon, so the advice does not change it.
            text += &format!("; the program listens on port {other}; if that is right, change `ready.port`");
        }
        text
    }

    /// Whether the program runs, and only an optional probe keeps it from being ready.
    pub(in crate::stack) fn fails_optional_probe(&self) -> bool {
        self.is_running() && !self.is_ready() && self.config.is_probe_optional()
    }

    /// Why the program may still be in its first boot, and how to skip that wait.
    pub(in crate::stack) fn sign_of_booting(&self) -> Option<String> {
        if let Some(health) = &self.config.health
            && self.fails_optional_probe()
        {
            let how = if self.probed.is_empty() {
                format!("as `{}` is missing or has not ended", health.args[0])
            } else {
                self.probed()
            };
            return Some(format!(
                "its health check fails, {how}; to do without it, set `health_check.disable = true`"
            ));
        }

        let lacks_listener = !self.config.awaited_ports.is_empty() && !self.has_awaited_listener();
        lacks_listener.then(|| {
            self.describe_missing_listener() + "; if it is no server, set `wait_for_listener = false`"
        })
    }

    /// How long Compose would wait for the health check.
    pub(in crate::stack) fn health_deadline(&self) -> Option<Duration> {
        self.config.health.as_ref().filter(|health| !health.is_optional).map(|health| health.deadline())
    }

    pub(in crate::stack) fn has_started(&self) -> bool {
        self.supervisor.life != Life::Unstarted
    }

    pub(super) fn drop_probe(&mut self) {
        self.config.ready = None;
        self.config.health = None;
        self.commands.cancel(Task::Ready, &mut self.kernel);
        self.is_ready = true;

        if self.config.state.is_empty() {
            self.next_probe = None;
        }
    }
}
