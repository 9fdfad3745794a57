//! Runs the stand-in for an outside service on the sockets of its host.
//!
//! The host's program only sleeps. The stand-in serves while that program runs, so every fault of a process acts on it too.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, PoisonError};

use firedrill::orchestrator::OutsideTrouble;
use firedrill_world::WallTime;
use rustix::io::Errno;

use super::host::SharedDisk;
use crate::abi::Ucred;
use crate::kernel::Kernel;
use crate::net::{Address, BACKLOG_MAX, Network, SocketId};
use crate::workloads::outside::{Conversation, Routes, Service};

/// Connections to all other ports are diverted to this one.
const PORT: u16 = 443;
const READ_BYTES: usize = 64 * 1024;

pub(super) struct StandIn {
    routes: Arc<Routes>,
    /// `Some` while it serves.
    listener: Option<SocketId>,
    connections: Vec<Connection>,
    pub(super) troubles: Vec<OutsideTrouble>,
}

struct Connection {
    socket: SocketId,
    conversation: Conversation,
    /// The replies that the socket has not taken yet.
    replies: VecDeque<Vec<u8>>,
}

fn listen(net: &mut Network) -> SocketId {
    let socket = net.create(libc::AF_INET, libc::SOCK_STREAM, 0).expect("TCP exists");
    net.allow_reuse_of_address(socket);

    let address = Address::Inet(SocketAddr::from((Ipv4Addr::UNSPECIFIED, PORT)));
    net.bind(socket, address, None).expect("the host has no other server");
    net.listen(socket, BACKLOG_MAX as i32, Ucred::default()).expect("the socket is bound");
    socket
}

impl StandIn {
    pub(super) const fn new(routes: Arc<Routes>) -> Self {
        Self { routes, listener: None, connections: Vec::new(), troubles: Vec::new() }
    }

    /// Closes its sockets, as the end of a process would.
    pub(super) fn stop(&mut self, net: &mut Network) {
        let sockets = self.connections.drain(..).map(|connection| connection.socket);
        sockets.chain(self.listener.take()).for_each(|socket| net.close(socket));
    }

    /// Answers the requests that have arrived, until a breakpoint holds the host.
    pub(super) fn serve(&mut self, kernel: &mut Kernel, disk: &SharedDisk, wall: WallTime) {
        let listener = *self.listener.get_or_insert_with(|| listen(&mut kernel.net));
        while let Ok(socket) = kernel.net.accept(listener) {
            self.connections.push(Connection {
                socket,
                conversation: Conversation::default(),
                replies: VecDeque::new(),
            });
        }

        let mut disk = disk.lock().unwrap_or_else(PoisonError::into_inner);
        let mut service = Service {
            routes: &self.routes,
            memory: &mut disk.stand_in,
            host: kernel.net.hosts.own_index(),
            unix_seconds: wall.unix_micros() / 1_000_000,
            troubles: &mut self.troubles,
        };

        self.connections.retain_mut(|connection| {
            let is_open = connection.advance(kernel, &mut service);
            if !is_open {
                kernel.net.close_after_draining(connection.socket);
            }
            is_open
        });
    }
}

impl Connection {
    /// Returns whether the connection stays open.
    fn advance(&mut self, kernel: &mut Kernel, service: &mut Service<'_>) -> bool {
        while !kernel.breakpoints.is_hit {
            if let Some(reply) = self.replies.front_mut() {
                match kernel.send_without_process(self.socket, reply) {
                    Ok(taken) if taken == reply.len() => _ = self.replies.pop_front(),
                    Ok(taken) => _ = reply.drain(..taken),
                    Err(error) => return error == Errno::AGAIN,
                }
                continue;
            }
            if self.conversation.is_over() {
                return false;
            }

            match kernel.net.receive(self.socket, READ_BYTES, false) {
                Ok(received) if received.data.is_empty() => return false,
                Ok(received) => self.replies.extend(self.conversation.receive(&received.data, service)),
                Err(error) => return error == Errno::AGAIN,
            }
        }
        true
    }
}
