//! Half-open TCP connections: one end waits for data, and the other end no longer exists.
//!
//! Both ends are followed through the whole run, because the process that waited may be gone by the time a check fails. An idle
//! connection of a pool is not reported: its next request would get a reset.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use firedrill::inspect::{ConnectionId, ForgottenBy, HalfOpen};
use firedrill_world::{Duration, HostIx, micros};
use rustix::io::Errno;

use super::recording::{Recording, Stamp, record};
use crate::abi::{IN, Pid};
use crate::kernel::{Channel, Kernel};
use crate::net::tcp::Stream;
use crate::net::{Network, Received, SocketId};

/// A reset or a retransmission ends a shorter wait.
const HALF_OPEN_MIN_US: u64 = 2_000_000;
/// How much of the last request is quoted.
const QUOTED_BYTES_MAX: usize = 60;

pub(crate) type Endpoints = BTreeMap<ConnectionId, Endpoint>;

/// One end of a TCP connection.
#[derive(Default)]
pub(crate) struct Endpoint {
    keepalive: Option<Duration>,
    last_sent: Option<String>,
    /// The process that has waited for data since the last read.
    waiter: Option<Waiter>,
    /// When its program closed it, or could see that it had ended.
    released: Option<Stamp>,
    /// When and why the kernel dropped this end.
    forgotten: Option<(Stamp, ForgottenBy)>,
}

struct Waiter {
    host: HostIx,
    pid: Pid,
    name: String,
    call: &'static str,
    since: Stamp,
    is_server: bool,
}

/// The state of a stream may have changed.
#[inline]
pub(crate) fn note_state(local: SocketAddr, peer: SocketAddr, stream: &Stream) {
    record(|recording| {
        let now = recording.now();
        let endpoint =
            recording.endpoints.entry(ConnectionId { local, peer, stream: stream.id() }).or_default();

        endpoint.keepalive = stream.keepalive_idle();
        if stream.has_ended() || stream.is_closed() {
            endpoint.released.get_or_insert(now);
        }
        if stream.is_over() {
            endpoint.forgotten.get_or_insert((now, ForgottenBy::Close));
        }
    });
}

/// A machine drops its end of a connection without a word to the peer.
pub(crate) fn note_forgotten(id: ConnectionId, by: ForgottenBy) {
    record(|recording| {
        let now = recording.now();
        let endpoint = recording.endpoints.entry(id).or_default();

        endpoint.released.get_or_insert(now);
        endpoint.forgotten.get_or_insert((now, by));
    });
}

fn endpoint_of<'r>(
    recording: &'r mut Recording,
    net: &Network,
    socket: SocketId,
) -> Option<&'r mut Endpoint> {
    recording.endpoints.get_mut(&net.connection_id(socket)?)
}

pub(crate) fn note_send(recording: &mut Recording, net: &Network, socket: SocketId, data: &[u8]) {
    if let Some(endpoint) = endpoint_of(recording, net, socket) {
        endpoint.last_sent = quote(data);
    }
}

/// The start of a request. `None` if it is encrypted, or binary throughout.
fn quote(data: &[u8]) -> Option<String> {
    let start = &data[..data.len().min(QUOTED_BYTES_MAX)];
    let words = start.split(|byte| !byte.is_ascii_graphic()).filter(|word| !word.is_empty());
    let text = words.map(String::from_utf8_lossy).collect::<Vec<_>>().join(" ");

    let is_readable =
        !text.is_empty() && start.iter().filter(|byte| !byte.is_ascii()).count() <= start.len() / 8;
    if !is_readable {
        return None;
    }
    Some(if start.len() < data.len() { format!("{text} …") } else { text })
}

/// The current thread has tried to read from a socket.
#[inline]
pub(crate) fn note_receive(kernel: &Kernel, socket: SocketId, result: &Result<Received, Errno>) {
    record(|recording| match result {
        Err(Errno::AGAIN) => note_wait(recording, kernel, [(Channel::Socket(socket), IN)]),
        Ok(received) if received.length > 0 => {
            if let Some(endpoint) = endpoint_of(recording, &kernel.net, socket) {
                endpoint.waiter = None;
            }
        }
        Ok(_) | Err(_) => {}
    });
}

/// The current thread asks for these events. A loop that does so with a timeout counts as one wait, until it reads something.
pub(crate) fn note_wait(
    recording: &mut Recording,
    kernel: &Kernel,
    channels: impl IntoIterator<Item = (Channel, u32)>,
) {
    let now = recording.now();
    let pid = kernel.current.pid;

    for (channel, events) in channels {
        let Channel::Socket(socket) = channel else { continue };
        if events & IN == 0 {
            continue;
        }

        let Some(id) = kernel.net.connection_id(socket) else { continue };
        let Some(endpoint) = recording.endpoints.get_mut(&id).filter(|it| it.released.is_none()) else {
            continue;
        };

        endpoint.waiter = Some(Waiter {
            host: HostIx(kernel.net.hosts.own_index()),
            pid,
            name: String::from_utf8_lossy(&kernel.processes[&pid].name).into_owned(),
            call: crate::syscall::name(kernel.call.request.number),
            since: endpoint.waiter.as_ref().map_or(now, |earlier| earlier.since),
            is_server: kernel.net.listens_on(id.local.port()),
        });
    }
}

pub(crate) fn forgotten_by_peer(recording: &Recording, id: ConnectionId) -> Option<(Stamp, ForgottenBy)> {
    recording.endpoints.get(&ConnectionId { local: id.peer, peer: id.local, ..id })?.forgotten
}

pub(crate) fn describe(recording: &Recording, id: ConnectionId, endpoint: &Endpoint) -> Option<HalfOpen> {
    let hosts = recording.hosts.as_ref()?;
    let waiter = endpoint.waiter.as_ref()?;
    let (forgotten, forgotten_by) = forgotten_by_peer(recording, id)?;

    let from_us = recording.micros(forgotten.max(waiter.since));
    let until_us = recording.micros(endpoint.released.unwrap_or_else(|| recording.now()));
    if until_us < from_us + HALF_OPEN_MIN_US {
        return None;
    }

    Some(HalfOpen {
        id,
        host: waiter.host,
        node: hosts.name(waiter.host.0).to_owned(),
        pid: waiter.pid,
        command: waiter.name.clone(),
        call: waiter.call,
        port: id.local.port(),
        peer: hosts.name_at(id.peer.ip()),
        peer_port: id.peer.port(),
        is_server: waiter.is_server,
        last_sent: endpoint.last_sent.clone(),
        since_us: recording.micros(waiter.since),
        until_us: endpoint.released.map(|_| until_us),
        forgotten_us: recording.micros(forgotten),
        forgotten_by,
        keepalive_us: endpoint.keepalive.map(micros),
    })
}
