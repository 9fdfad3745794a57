//! Unix sockets: streams, datagrams and sequenced packets, with file descriptors and credentials.

use std::collections::VecDeque;

use rustix::io::Errno;

use super::{Address, Control, Listener, Network, Options, Protocol, Received, Socket, SocketId, Target};
use crate::abi::{ANY, HUP, IN, OUT, RDHUP, Ucred, require, when};
use crate::fs::Ino;

/// What Linux charges a send buffer for each message, beside its bytes.
const OVERHEAD: usize = 768;
/// `net.unix.max_dgram_qlen`
const DATAGRAMS_MAX: usize = 512;

/// What a name leads to.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum UnixKey {
    Path(Ino),
    Abstract(Vec<u8>),
}

pub(super) struct Peer {
    id: SocketId,
    /// For when it is gone.
    name: Vec<u8>,
}

struct Message {
    data: Vec<u8>,
    /// How much of it a stream has read.
    taken: usize,
    from: Vec<u8>,
    control: Control,
}

#[derive(Default)]
pub(super) struct Unix {
    pub(super) name: Vec<u8>,
    key: Option<UnixKey>,
    pub(super) listener: Option<Listener>,
    pub(super) peer: Option<Peer>,
    /// `SO_PEERCRED`; of a listener, what its clients get.
    pub(super) credentials: Option<Ucred>,
    inbox: VecDeque<Message>,
    charged: usize,
    is_write_shut: bool,
    /// Who was refused for want of room.
    blocked: Vec<SocketId>,
}

impl Unix {
    pub(super) fn unread(&self, kind: i32) -> usize {
        let lengths = self.inbox.iter().map(|message| message.data.len() - message.taken);
        lengths.take(if kind == libc::SOCK_DGRAM { 1 } else { usize::MAX }).sum()
    }
}

impl Network {
    fn unix(&mut self, id: SocketId) -> &mut Unix {
        let Protocol::Unix(unix) = &mut self[id].protocol else { unreachable!("the caller has looked") };
        unix
    }

    fn find_unix(&self, id: SocketId) -> Option<&Unix> {
        if let Protocol::Unix(unix) = &self.sockets.get(&id)?.protocol { Some(unix) } else { None }
    }

    fn live_peer(&mut self, id: SocketId) -> Option<SocketId> {
        let peer = self.unix(id).peer.as_ref()?.id;
        self.sockets.contains_key(&peer).then_some(peer)
    }

    pub(super) fn peer_name(&self, peer: &Peer) -> Vec<u8> {
        self.find_unix(peer.id).map_or(&peer.name, |unix| &unix.name).clone()
    }

    pub(super) fn queued_at_peer(&self, unix: &Unix) -> usize {
        unix.peer.as_ref().and_then(|peer| self.find_unix(peer.id)).map_or(0, |peer| peer.charged)
    }

    fn set_peer(&mut self, id: SocketId, peer: SocketId) {
        let name = self.unix(peer).name.clone();
        self.unix(id).peer = Some(Peer { id: peer, name });
    }

    /// `socketpair`
    pub(crate) fn pair(&mut self, one: SocketId, other: SocketId, caller: Ucred) {
        for (id, peer) in [(one, other), (other, one)] {
            self.set_peer(id, peer);
            self.unix(id).credentials = Some(caller);
        }
    }

    pub(super) fn bind_unix(
        &mut self,
        id: SocketId,
        mut name: Vec<u8>,
        key: Option<UnixKey>,
    ) -> Result<(), Errno> {
        require(self.unix(id).name.is_empty(), Errno::INVAL)?;
        if name.is_empty() {
            name = format!("\0{:05x}", id.0).into_bytes();
        }
        let key = key.unwrap_or_else(|| UnixKey::Abstract(name.clone()));
        require(!self.unix_names.contains_key(&key), Errno::ADDRINUSE)?;
        self.unix_names.insert(key.clone(), id);
        let unix = self.unix(id);
        (unix.name, unix.key) = (name, Some(key));
        Ok(())
    }

    pub(super) fn listen_unix(&mut self, id: SocketId, backlog: usize, caller: Ucred) -> Result<(), Errno> {
        let unix = self.unix(id);
        require(unix.key.is_some() && unix.peer.is_none(), Errno::INVAL)?;
        unix.listener.get_or_insert_default().backlog = backlog;
        unix.credentials = Some(caller);
        Ok(())
    }

    /// The socket that has a name.
    pub(crate) fn named(&self, target: &Target) -> Option<SocketId> {
        if let Target::Unix(key) = target { self.unix_names.get(key).copied() } else { None }
    }

    fn named_like(&self, id: SocketId, target: &Target) -> Result<SocketId, Errno> {
        let other = self.named(target).ok_or(Errno::CONNREFUSED)?;
        require(self[other].kind == self[id].kind, Errno::PROTOTYPE).map(|()| other)
    }

    pub(super) fn connect_unix(&mut self, id: SocketId, target: &Target, caller: Ucred) -> Result<(), Errno> {
        let (kind, is_named) = (self[id].kind, matches!(target, Target::Unix(_)));
        if kind == libc::SOCK_DGRAM {
            if is_named {
                self.set_peer(id, self.named_like(id, target)?)
            } else {
                self.unix(id).peer = None
            }
            return Ok(());
        }
        require(is_named, Errno::INVAL)?;
        let door = self.named_like(id, target)?;
        require(!self[door].is_read_shut, Errno::CONNREFUSED)?;
        let is_full = self.unix(door).listener.as_ref().ok_or(Errno::CONNREFUSED)?.is_full();
        require(self.unix(id).listener.is_none(), Errno::INVAL)?;
        require(self.unix(id).peer.is_none(), Errno::ISCONN)?;
        require(!is_full, Errno::AGAIN)?;
        let accepted = Unix { name: self.unix(door).name.clone(), ..Unix::default() };
        let options = Options::passing_credentials(self[door].options.is_on(libc::SO_PASSCRED));
        let accepted = self.add(libc::AF_UNIX, kind, options, Protocol::Unix(accepted));
        self.pair(id, accepted, caller);
        self.unix(id).credentials = self.unix(door).credentials;
        self.unix(door).listener.iter_mut().for_each(|listener| listener.waiting.push_back(accepted));
        self.events.extend([(door, IN), (id, OUT)]);
        Ok(())
    }

    pub(super) fn send_unix(
        &mut self,
        id: SocketId,
        data: &[u8],
        target: Option<&Target>,
        control: &Control,
    ) -> Result<usize, Errno> {
        let (kind, room) = (self[id].kind, self[id].options.send_buffer());
        let is_connected = self.unix(id).peer.is_some();
        require(kind != libc::SOCK_DGRAM || !self.unix(id).is_write_shut, Errno::PIPE)?;
        let to = match target {
            Some(_) if kind == libc::SOCK_STREAM => {
                return Err(if is_connected { Errno::ISCONN } else { Errno::OPNOTSUPP });
            }
            Some(target) if kind == libc::SOCK_DGRAM => Some(self.named_like(id, target)?),
            _ => require(is_connected, Errno::NOTCONN).map(|()| self.live_peer(id))?,
        };
        if kind != libc::SOCK_STREAM {
            self[id].error.take().map_or(Ok(()), Err)?;
            require(data.len() + 32 <= room, Errno::MSGSIZE)?;
        }
        require(!self.unix(id).is_write_shut, Errno::PIPE)?;
        let Some(to) = to else {
            // As on Linux, what the dead peer has sent goes with it.
            let unix = self.unix(id);
            (unix.peer, unix.inbox, unix.charged) = Default::default();
            return Err(Errno::CONNREFUSED);
        };
        require(self.unix(to).peer.as_ref().is_none_or(|peer| peer.id == id), Errno::PERM)?;
        require(!self[to].is_read_shut, Errno::PIPE)?;
        if kind == libc::SOCK_STREAM && data.is_empty() {
            return Ok(0);
        }
        let from = self.unix(id).name.clone();
        let theirs = self.unix(to);
        if theirs.charged >= room || kind == libc::SOCK_DGRAM && theirs.inbox.len() > DATAGRAMS_MAX {
            theirs.blocked.extend((!theirs.blocked.contains(&id)).then_some(id));
            return Err(Errno::AGAIN);
        }
        let count = if kind == libc::SOCK_STREAM {
            data.len().min(room - theirs.charged + OVERHEAD)
        } else {
            data.len()
        };
        theirs.charged += count + OVERHEAD;
        theirs.inbox.push_back(Message {
            data: data[..count].to_vec(),
            taken: 0,
            from,
            control: control.clone(),
        });
        self.events.push_back((to, IN));
        Ok(count)
    }

    pub(super) fn receive_unix(&mut self, id: SocketId, room: usize, peeks: bool) -> Result<Received, Errno> {
        let Socket { kind, is_read_shut, .. } = self[id];
        let by_sender = self[id].options.is_on(libc::SO_PASSCRED);
        let not_connected = if kind == libc::SOCK_STREAM { Errno::INVAL } else { Errno::NOTCONN };
        require(kind == libc::SOCK_DGRAM || self.unix(id).peer.is_some(), not_connected)?;
        if self.unix(id).inbox.is_empty() || kind != libc::SOCK_STREAM {
            self[id].error.take().map_or(Ok(()), Err)?;
        }
        let unix = self.unix(id);
        let Some(first) = unix.inbox.front() else {
            return if is_read_shut && kind != libc::SOCK_DGRAM {
                Ok(Received::default())
            } else {
                Err(Errno::AGAIN)
            };
        };
        let from = (!first.from.is_empty()).then(|| Address::Unix(first.from.clone()));
        let mut received = Received { from, control: first.control.clone(), ..Received::default() };
        let mut finished = 0;
        for message in &mut unix.inbox {
            if by_sender && message.control.sender.pid != received.control.sender.pid {
                break;
            }
            let rest = &message.data[message.taken..];
            let count = rest.len().min(room - received.data.len());
            received.data.extend(&rest[..count]);
            received.length += if kind == libc::SOCK_STREAM { count } else { rest.len() };
            received.control.rights.clone_from(&message.control.rights);
            finished += usize::from(count == rest.len() || kind != libc::SOCK_STREAM);
            if !peeks {
                message.taken += count;
                message.control.rights.clear();
            }
            // A read ends with the bytes that carry file descriptors.
            if kind != libc::SOCK_STREAM || received.data.len() == room || !received.control.rights.is_empty()
            {
                break;
            }
        }
        if !peeks && finished > 0 {
            unix.charged -=
                unix.inbox.drain(..finished).map(|message| message.data.len() + OVERHEAD).sum::<usize>();
            let mut writers = std::mem::take(&mut unix.blocked);
            writers.extend(unix.peer.as_ref().map(|peer| peer.id));
            self.events.extend(writers.into_iter().map(|writer| (writer, OUT)));
        }
        Ok(received)
    }

    pub(super) fn poll_unix(&self, socket: &Socket, unix: &Unix) -> u32 {
        let ended =
            when(socket.is_read_shut, IN | RDHUP) | when(socket.is_read_shut && unix.is_write_shut, HUP);
        if let Some(listener) = &unix.listener {
            return ended | when(!listener.waiting.is_empty(), IN);
        }
        let is_unconnected = socket.kind != libc::SOCK_DGRAM && unix.peer.is_none();
        let has_room = self.queued_at_peer(unix) * 4 <= socket.options.send_buffer();
        ended | when(!unix.inbox.is_empty(), IN) | when(has_room, OUT) | when(is_unconnected, HUP)
    }

    pub(super) fn shutdown_unix(&mut self, id: SocketId, reading: bool, writing: bool) {
        self[id].is_read_shut |= reading;
        self.unix(id).is_write_shut |= writing;
        if let Some(peer) = self.live_peer(id).filter(|_| self[id].kind != libc::SOCK_DGRAM) {
            self[peer].is_read_shut |= writing;
            self.unix(peer).is_write_shut |= reading;
            self.events.push_back((peer, ANY));
        }
    }

    pub(super) fn close_unix(&mut self, id: SocketId) {
        self.shutdown_unix(id, true, true);
        let peer = self.live_peer(id).filter(|_| self[id].kind != libc::SOCK_DGRAM);
        let Unix { key, listener, inbox, blocked, .. } = std::mem::take(self.unix(id));
        if let Some(peer) = peer.filter(|_| !inbox.is_empty()) {
            self[peer].error = Some(Errno::CONNRESET);
        }
        key.map(|key| self.unix_names.remove(&key));
        for waiting in listener.into_iter().flat_map(|listener| listener.waiting) {
            self.live_peer(waiting)
                .into_iter()
                .for_each(|client| self[client].error = Some(Errno::CONNRESET));
            self.close_unix(waiting);
        }
        self.events.extend(blocked.into_iter().chain([id]).map(|waiter| (waiter, ANY)));
        self.sockets.remove(&id);
    }
}
