//! Where the [gateway](super::gateway) joins a socket: at its accept for an outside service, or when a fault answers a request.

use firedrill::orchestrator::Caller;
use rustix::io::Errno;

use super::gateway::Gateway;
use super::inet::Tcp;
use super::packet::Packet;
use super::tap::{ServerTap, Tap};
use super::tcp::Stream;
use super::{Network, Protocol, SocketId};
use crate::workloads::effects::CallOutcome;

impl Tcp {
    fn server_tap(&mut self) -> Option<&mut ServerTap> {
        if let Some(Tap::Server(tap)) = &mut self.tap { Some(tap) } else { None }
    }
}

impl Network {
    /// The port whose listener gets a new connection. The application knows only the ports of the real provider.
    pub(super) fn port_behind(&self, packet: &Packet) -> u16 {
        let asked = packet.to.port();
        if self.acceptor.is_none() || self.listens_on(asked) || self.hosts.is_own(packet.from.ip()) {
            return asked;
        }
        self.main_port.or_else(|| self.public_ports().first().copied()).unwrap_or(asked)
    }

    /// The testbed's own connections get no gateway, because it repeats requests in plaintext, whatever their port.
    pub(super) fn gateway_for(&self, stream: &Stream, caller: Caller, port: u16) -> Option<Box<Gateway>> {
        if caller == Caller::Testbed {
            return None;
        }

        let acceptor = self.acceptor.as_ref()?;
        Some(Box::new(Gateway::of_outside_service(acceptor, stream, port)))
    }

    pub(crate) fn has_gateway(&self, id: SocketId) -> bool {
        matches!(&self[id].protocol, Protocol::Tcp(Tcp { gateway: Some(_), .. }))
    }

    pub(super) fn send_through_gateway(&mut self, id: SocketId, data: &[u8]) -> Result<usize, Errno> {
        let Tcp { gateway: Some(gateway), stream: Some(stream), .. } = self.tcp(id) else {
            return Err(Errno::PIPE);
        };

        let taken = gateway.write(stream, data)?;
        if !gateway.is_detached() {
            self.tap_write(id, &data[..taken]);
            self.pump_gateway(id);
        }
        Ok(taken)
    }

    /// Moves the gateway's output into the stream. `with_stream` does that after any action, even an empty one.
    fn pump_gateway(&mut self, id: SocketId) {
        self.with_stream(id, |_, _, _| {});
    }

    /// The server is about to read. If that is a new request, a fault may answer it first.
    pub(super) fn intercept_request(&mut self, id: SocketId) {
        let has_fault = !self.error_replies.active.is_empty();
        let Some(tap) = self.tcp(id).server_tap() else { return };

        let kind = if has_fault && tap.is_unread { tap.open_request().map(str::to_owned) } else { None };
        tap.is_unread = false;

        if let Some(error) = kind.and_then(|kind| self.error_replies.take(&kind, false)) {
            self.withhold_request(id);
            self.answer_in_place_of_server(id, &error);
        }
    }

    /// The server is about to write. If that begins a reply, a fault may replace it.
    pub(super) fn intercept_reply(&mut self, id: SocketId, data: &[u8]) {
        if self.error_replies.active.is_empty() {
            return;
        }
        let Some(outcome) = CallOutcome::of_reply(data) else { return };

        let kind = self.tcp(id).server_tap().and_then(|tap| tap.open_request().map(str::to_owned));
        if let Some(error) = kind.and_then(|kind| self.error_replies.take(&kind, true)) {
            self.end_call(id, outcome);
            self.answer_in_place_of_server(id, &error);
        }
    }

    /// The server will never read the request that has just arrived.
    pub(super) fn withhold_request(&mut self, id: SocketId) {
        if let Some(gateway) = &mut self.tcp(id).gateway {
            gateway.discard_incoming();
        }
        self.end_call(id, CallOutcome::NotDelivered);
    }

    fn end_call(&mut self, id: SocketId, outcome: CallOutcome) {
        let mut events = Vec::new();
        if let Some(tap) = self.tcp(id).server_tap() {
            tap.end_call(outcome, &mut events);
        }
        self.calls.extend(events);
    }

    fn answer_in_place_of_server(&mut self, id: SocketId, reply: &[u8]) {
        let tcp = self.tcp(id);
        let written = tcp.server_tap().map_or(0, |tap| tap.written);

        tcp.gateway.get_or_insert_with(|| Box::new(Gateway::plain(written))).answer(reply);
        self.tap_write(id, reply);
        self.pump_gateway(id);
    }

    /// Closes a socket so that its peer can read the last reply, even if it is still sending.
    pub(crate) fn close_after_draining(&mut self, id: SocketId) {
        if let Some(gateway) = &mut self.tcp(id).gateway {
            gateway.detach();
        }
        self.close(id);
    }

    pub(crate) fn allow_reuse_of_address(&mut self, id: SocketId) {
        let result = self.set_option(id, libc::SOL_SOCKET, libc::SO_REUSEADDR, &1_i32.to_ne_bytes());
        result.expect("every socket has that option");
    }
}
