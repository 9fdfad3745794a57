//! TIME_WAIT: the end that closes a TCP connection first keeps its port from `bind` for a minute.
//!
//! All connections of a listener share one entry, and nothing has a timer, so many short connections cost no more than one.
//!
//! Absent: the ephemeral ports of clients. A simulated client connects faster than a real one can, and would run out of them.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use firedrill_world::{Duration, Instant};

use super::tcp::Stream;
use super::{Network, Protocol, SocketId};

/// `TCP_TIMEWAIT_LEN`
const TIME_WAIT: Duration = Duration::from_secs(60);

/// What `bind` looks at in a closed connection.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Holder {
    ip: IpAddr,
    reuses_address: bool,
    reuses_port: bool,
}

/// Who holds each port, and until when.
#[derive(Default)]
pub(crate) struct TimeWait(BTreeMap<u16, BTreeMap<Holder, Instant>>);

impl TimeWait {
    /// The clock that reads `now` begins at zero again.
    pub(crate) fn restart_clock(&mut self, now: Instant) {
        for until in self.0.values_mut().flat_map(BTreeMap::values_mut) {
            *until = Instant::ZERO.after(until.since(now));
        }
    }
}

impl Network {
    /// The connection of a socket is over.
    pub(super) fn enter_time_wait(&mut self, id: SocketId) {
        let socket = &self[id];
        let Protocol::Tcp(tcp) = &socket.protocol else { return };
        let Some(local) = tcp.ends.local else { return };

        let has_fixed_port = tcp.is_passive || tcp.ends.chosen.is_some_and(|chosen| chosen.port() != 0);
        if has_fixed_port && tcp.stream.as_ref().is_some_and(Stream::needs_time_wait) {
            let holder = Holder {
                ip: local.ip(),
                reuses_address: socket.options.is_on(libc::SO_REUSEADDR),
                reuses_port: socket.options.is_on(libc::SO_REUSEPORT),
            };
            self.time_wait.0.entry(local.port()).or_default().insert(holder, self.now.after(TIME_WAIT));
        }
    }

    /// What is left when the programs have ended. A connection in FIN_WAIT2 holds its port just as long.
    pub(crate) fn take_time_wait(&mut self) -> TimeWait {
        for id in std::mem::take(&mut self.streams).into_values() {
            self.enter_time_wait(id);
        }
        std::mem::take(&mut self.time_wait)
    }

    fn holders(&self, kind: i32, port: u16) -> impl Iterator<Item = &Holder> {
        let all = self.time_wait.0.get(&port).filter(|_| kind == libc::SOCK_STREAM).into_iter().flatten();
        all.filter(|(_, until)| **until > self.now).map(|(holder, _)| holder)
    }

    pub(super) fn is_in_time_wait(&self, kind: i32, port: u16) -> bool {
        self.holders(kind, port).next().is_some()
    }

    /// Mirrors `inet_bind_conflict`: an option helps only if the old socket had it too.
    pub(super) fn conflicts_with_time_wait(&self, id: SocketId, address: SocketAddr) -> bool {
        let socket = &self[id];
        self.holders(socket.kind, address.port()).any(|holder| {
            let is_shared = holder.reuses_address && socket.options.is_on(libc::SO_REUSEADDR)
                || holder.reuses_port && socket.options.is_on(libc::SO_REUSEPORT);
            socket.covers(address.ip(), holder.ip) && !is_shared
        })
    }
}
