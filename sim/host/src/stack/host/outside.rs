//! What a host does for the outside services of its stack: it trusts them, or it is one.

use firedrill::orchestrator::{NodeReport, OutsideTrouble};
use firedrill_world::{Effects, Now};

use super::Host;
use crate::net::calls::CallEvent;
use crate::tls::{self, authority};

impl Host {
    /// Comes once in each boot, before any program runs.
    pub(super) fn prepare_for_outside(&mut self) {
        let Some(member) = &self.config.member else { return };

        self.kernel.net.acceptor.clone_from(&member.acceptor);
        self.kernel.net.main_port = self.config.ready_port();
        self.kernel.net.follows_calls = member.follows_calls;
        self.kernel.net.replicas = member.services[&member.service].clone();
        if member.has_outside {
            self.kernel.attached().fs.install_file(authority::PATH.as_ref(), authority::pem());
        }
    }

    pub(super) fn serve_as_stand_in(&mut self, now: Now) {
        let is_serving = self.is_running() && self.kernel.outbox.end.is_none();
        let Some(stand_in) = &mut self.stand_in else { return };

        if !is_serving {
            stand_in.stop(&mut self.kernel.net);
        } else if !self.is_hung {
            stand_in.serve(&mut self.kernel, &self.launch.disk, now.wall);
            self.kernel.report_error_replies();
        }
    }

    /// Only a stack can declare an outside service, so only its hosts report anything.
    pub(super) fn report_outside(&mut self, effects: &Effects<Self>) {
        if self.config.member.is_none() {
            return;
        }

        let of_tls = |(caller, failure)| match failure {
            tls::Failure::Rejected => OutsideTrouble::Rejected(caller),
            tls::Failure::Protocol(why) => OutsideTrouble::Tls { caller, why },
        };
        let net = &mut self.kernel.net;
        let mut troubles: Vec<OutsideTrouble> =
            net.newly_unresolved.drain(..).map(OutsideTrouble::Unresolved).collect();
        troubles.extend(net.tls_failures.drain(..).map(of_tls));
        if let Some(stand_in) = &mut self.stand_in {
            troubles.append(&mut stand_in.troubles);
        }

        troubles.into_iter().for_each(|trouble| self.report(NodeReport::Outside(trouble), effects));
        if !self.kernel.net.calls.is_empty() {
            self.report(NodeReport::Calls, effects);
        }
    }

    pub(in crate::stack) fn take_calls(&mut self) -> Vec<CallEvent> {
        std::mem::take(&mut self.kernel.net.calls)
    }
}
