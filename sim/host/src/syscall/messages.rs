//! Sending and receiving on sockets, with control messages.

use std::mem::offset_of;
use std::net::{IpAddr, SocketAddr};

use libc::{MSG_DONTWAIT, MSG_PEEK, MSG_TRUNC, SOL_SOCKET};
use rustix::io::Errno;
use zerocopy::{FromBytes, IntoBytes};

use super::io::{CHUNK, block, total, unless_progress};
use super::sockets::{read_target, socket_of, write_address};
use crate::abi::{Addr, CmsgHdr, Fd, IN, Iovec, MsgHdr, OUT, RDHUP, Timeval, Ucred, require, when};
use crate::kernel::capabilities::Capability;
use crate::kernel::{Error, Kernel, SysResult};
use crate::net::packet::Marks;
use crate::net::{Control, Received, SocketId, Target};

/// `SCM_MAX_FD`
const RIGHTS_MAX: usize = 253;
/// `net.core.optmem_max`
const CONTROL_BYTES_MAX: u64 = 131_072;
const HEADER: usize = size_of::<CmsgHdr>();
/// `struct mmsghdr`
const MMSGHDR_BYTES: u64 = 64;

fn send(
    k: &mut Kernel,
    fd: Fd,
    iovecs: &[Iovec],
    flags: i32,
    (name, length): (Addr, i32),
    mut control: Control,
) -> SysResult {
    let (file, socket) = socket_of(k, fd)?;
    let (is_inet, wanted) = (k.net[socket.id].domain != libc::AF_UNIX, total(iovecs));
    if flags & libc::MSG_OOB != 0 {
        return Err(if socket.is_stream {
            k.refuse("sends urgent data", Errno::OPNOTSUPP)
        } else {
            Errno::OPNOTSUPP.into()
        });
    }
    if flags & libc::MSG_FASTOPEN != 0 || flags & libc::MSG_MORE != 0 && is_inet && !socket.is_stream {
        return Err(k.refuse(&format!("sends with the flags {flags:#x}"), Errno::OPNOTSUPP));
    }
    let is_addressed = name != 0 && length != 0 && !(is_inet && socket.is_stream);
    let target: Option<Target> = is_addressed.then(|| read_target(k, socket.id, name, length)).transpose()?;
    loop {
        let moved = k.call.progress;
        if moved > 0 {
            control.rights.clear();
        }
        // A stream that is full need not cost a copy of what it will not take.
        let most =
            if socket.is_stream && wanted > 4096 && k.net.poll(socket.id) & OUT == 0 { 4096 } else { CHUNK };
        match k.gather(iovecs, moved, most.min(wanted - moved)).and_then(|data| {
            socket.send(k, &data, target.as_ref(), &control, flags | when(moved > 0, libc::MSG_NOSIGNAL))
        }) {
            Ok(taken) => k.call.progress += taken as u64,
            Err(Errno::AGAIN) => {
                return block(
                    k,
                    (fd, &file),
                    OUT,
                    k.deadline(k.net[socket.id].options.send_timeout),
                    flags & MSG_DONTWAIT == 0,
                );
            }
            Err(error) => return unless_progress(k, error),
        }
        if k.call.progress == wanted || !socket.is_stream {
            return Ok(k.call.progress);
        }
    }
}

pub(super) fn sendto(
    k: &mut Kernel,
    fd: Fd,
    iovecs: &[Iovec],
    flags: i32,
    name: Addr,
    length: i32,
) -> SysResult {
    send(k, fd, iovecs, flags, (name, length), Control::of(k.ucred()))
}

pub(super) fn sendmsg(k: &mut Kernel, fd: Fd, at: Addr, flags: i32) -> SysResult {
    let id = socket_of(k, fd)?.1.id;
    let header: MsgHdr = k.read(at)?;
    let iovecs = read_iovecs(k, &header)?;
    require(header.control_length <= CONTROL_BYTES_MAX, Errno::NOBUFS)?;
    let bytes = k.read_array(header.control, header.control_length as usize)?;
    let control = parse_control(k, id, &bytes)?;
    send(k, fd, &iovecs, flags, (header.name, header.name_length.cast_signed().min(128)), control)
}

fn read_iovecs(k: &mut Kernel, header: &MsgHdr) -> Result<Vec<Iovec>, Errno> {
    require(header.iov_count <= 1024, Errno::MSGSIZE)?;
    k.read_iovecs(header.iov, header.iov_count)
}

/// A control message: level, type and data.
type ControlMessage<'a> = (i32, i32, &'a [u8]);

fn split_control(mut bytes: &[u8]) -> Result<Vec<ControlMessage<'_>>, Errno> {
    let mut messages = Vec::new();
    while let Ok((CmsgHdr { length, level, kind }, _)) = CmsgHdr::read_from_prefix(bytes) {
        messages.push((level, kind, bytes.get(HEADER..length as usize).ok_or(Errno::INVAL)?));
        bytes = bytes.get((length as usize).next_multiple_of(8)..).unwrap_or_default();
    }
    Ok(messages)
}

/// A byte of a header as an `int`, where -1 leaves it to the socket.
fn mark(data: &[u8]) -> Result<Option<u8>, Errno> {
    let number = i32::read_from_bytes(data).ok().filter(|number| (-1..=255).contains(number));
    Ok(u8::try_from(number.ok_or(Errno::INVAL)?).ok())
}

fn parse_control(k: &mut Kernel, id: SocketId, bytes: &[u8]) -> Result<Control, Error> {
    let (mut control, is_unix) = (Control::of(k.ucred()), k.net[id].domain == libc::AF_UNIX);
    for (level, kind, data) in split_control(bytes)? {
        match (level, kind) {
            (SOL_SOCKET, libc::SCM_RIGHTS) if is_unix => {
                require(control.rights.len() + data.len() / 4 <= RIGHTS_MAX, Errno::INVAL)?;
                for fd in data.as_chunks().0 {
                    control.rights.push(k.any_file(Fd(i32::from_le_bytes(*fd)))?);
                }
            }
            (SOL_SOCKET, libc::SCM_CREDENTIALS) if is_unix => {
                let (claimed, own) =
                    (Ucred::read_from_bytes(data).map_err(|_| Errno::INVAL)?, k.credentials());
                let is_true = claimed.pid == k.current.pid
                    && own.user.to_array().contains(&claimed.uid)
                    && own.group.to_array().contains(&claimed.gid);
                require(is_true || own.can(Capability::SETUID), Errno::PERM)?;
                control.sender = claimed;
            }
            // Linux ignores these for other sockets, and those of other levels for Unix sockets.
            (SOL_SOCKET, libc::SCM_RIGHTS | libc::SCM_CREDENTIALS) => {}
            (SOL_SOCKET, libc::SO_MARK | libc::SO_TIMESTAMPING | libc::SO_TXTIME) if !is_unix => {
                return Err(
                    k.refuse(&format!("sends the control message {kind} of level {level}"), Errno::INVAL)
                );
            }
            (SOL_SOCKET, _) => return Err(Errno::INVAL.into()),
            _ if is_unix || k.net[id].kind == libc::SOCK_STREAM => {}
            // A host has one address.
            (libc::IPPROTO_IP, libc::IP_PKTINFO) | (libc::IPPROTO_IPV6, libc::IPV6_PKTINFO) => {}
            (libc::IPPROTO_IP, libc::IP_TTL) | (libc::IPPROTO_IPV6, libc::IPV6_HOPLIMIT) => {
                control.hops = mark(data)?
            }
            (libc::IPPROTO_IP, libc::IP_TOS) if data.len() == 1 => control.class = Some(data[0]),
            (libc::IPPROTO_IP, libc::IP_TOS) | (libc::IPPROTO_IPV6, libc::IPV6_TCLASS) => {
                control.class = mark(data)?
            }
            _ => {
                return Err(k.refuse(
                    &format!("sends a control message of level {level} and type {kind}"),
                    Errno::INVAL,
                ));
            }
        }
    }
    Ok(control)
}

/// Receives into buffers. Returns the result of the call, and what came last.
fn receive(k: &mut Kernel, fd: Fd, iovecs: &[Iovec], flags: i32) -> Result<(u64, SocketId, Received), Error> {
    let (file, socket) = socket_of(k, fd)?;
    let (id, wanted, peeks) = (socket.id, total(iovecs), flags & MSG_PEEK != 0);
    require(flags & libc::MSG_ERRQUEUE == 0, Errno::AGAIN)?;
    require(flags & libc::MSG_OOB == 0, if socket.is_stream { Errno::INVAL } else { Errno::OPNOTSUPP })?;
    let (options, may_wait) = (&k.net[id].options, flags & MSG_DONTWAIT == 0 && !file.has(libc::O_NONBLOCK));
    let least =
        if flags & libc::MSG_WAITALL == 0 { wanted.min(options.receive_low_water() as u64) } else { wanted };
    let until = k.deadline(options.receive_timeout);
    let is_more_due = (1..least).contains(&(k.net.unread(id) as u64)) && k.net.poll(id) & RDHUP == 0;
    if peeks && socket.is_stream && is_more_due && may_wait && !k.has_passed(until) && !k.is_interrupted() {
        block(k, (fd, &file), IN, until, true)?;
    }
    loop {
        let moved = k.call.progress;
        let received = match k
            .room(iovecs, moved, CHUNK.min(wanted - moved))
            .and_then(|room| k.receive(id, room, peeks))
        {
            Ok(received) => received,
            // A datagram socket that is shut down ends only for a reader who would wait.
            Err(Errno::AGAIN) if may_wait && k.net.poll(id) & RDHUP != 0 => Received::default(),
            Err(Errno::AGAIN) => {
                return Ok((block(k, (fd, &file), IN, until, may_wait)?, id, Received::default()));
            }
            Err(error) => return Ok((unless_progress(k, error)?, id, Received::default())),
        };
        // With `MSG_TRUNC`, TCP throws the bytes away.
        if flags & MSG_TRUNC == 0 || !socket.is_stream || k.net[id].domain == libc::AF_UNIX {
            k.scatter(iovecs, moved, &received.data)?;
        }
        if !socket.is_stream {
            return Ok((
                if flags & MSG_TRUNC == 0 { received.data.len() } else { received.length } as u64,
                id,
                received,
            ));
        }
        k.call.progress += received.data.len() as u64;
        if received.data.is_empty()
            || peeks
            || k.call.progress >= least
            || !received.control.rights.is_empty()
        {
            return Ok((k.call.progress, id, received));
        }
    }
}

pub(super) fn recvfrom(
    k: &mut Kernel,
    fd: Fd,
    iovecs: &[Iovec],
    flags: i32,
    name: Addr,
    length: Addr,
) -> SysResult {
    let (count, id, received) = receive(k, fd, iovecs, flags)?;
    if name != 0 {
        write_address(k, id, received.from, name, length)?;
    }
    Ok(count)
}

pub(super) fn recvmsg(k: &mut Kernel, fd: Fd, at: Addr, flags: i32) -> SysResult {
    socket_of(k, fd)?;
    let header: MsgHdr = k.read(at)?;
    let iovecs = read_iovecs(k, &header)?;
    let (count, id, received) = receive(k, fd, &iovecs, flags)?;
    let mut control = ControlBuffer {
        bytes: Vec::new(),
        room: when(header.control != 0, header.control_length as usize),
        is_cut: false,
    };
    control.fill(k, id, &received, flags);
    k.write(header.control, &control.bytes[..])?;
    if header.name != 0 {
        write_address(k, id, received.from, header.name, at + offset_of!(MsgHdr, name_length) as u64)?;
    }
    let told = when(received.length > received.data.len(), MSG_TRUNC)
        | when(control.is_cut, libc::MSG_CTRUNC)
        | flags & libc::MSG_CMSG_CLOEXEC;
    k.write(at + offset_of!(MsgHdr, control_length) as u64, &(control.bytes.len() as u64))?;
    Ok(k.write(at + offset_of!(MsgHdr, flags) as u64, &told).map(|()| count)?)
}

struct ControlBuffer {
    bytes: Vec<u8>,
    room: usize,
    is_cut: bool,
}

impl ControlBuffer {
    fn push(&mut self, level: i32, kind: i32, data: &[u8]) {
        let fitting =
            (self.room - self.bytes.len()).checked_sub(HEADER).map(|room| &data[..room.min(data.len())]);
        self.is_cut |= fitting != Some(data);
        if let Some(data) = fitting {
            self.bytes.extend(
                [CmsgHdr { length: (HEADER + data.len()) as u64, level, kind }.as_bytes(), data].concat(),
            );
            self.bytes.resize(self.bytes.len().next_multiple_of(8).min(self.room), 0);
        }
    }

    fn fill(&mut self, k: &mut Kernel, id: SocketId, received: &Received, flags: i32) {
        let options = &k.net[id].options;
        if options.is_on(libc::SO_TIMESTAMP) && k.net[id].kind != libc::SOCK_STREAM {
            self.push(SOL_SOCKET, libc::SO_TIMESTAMP, Timeval::of(k.clock.wall()).as_bytes());
        }
        if options.is_on(libc::SO_PASSCRED) && received.control.sender.pid != 0 {
            self.push(SOL_SOCKET, libc::SCM_CREDENTIALS, received.control.sender.as_bytes());
        }
        received.to.into_iter().for_each(|to| self.describe_datagram(k, id, to));
        let fitting = (self.room - self.bytes.len()).saturating_sub(HEADER) / 4;
        let closes = when(flags & libc::MSG_CMSG_CLOEXEC != 0, libc::O_CLOEXEC);
        let rights = received.control.rights.iter().take(fitting);
        let fds: Vec<i32> =
            rights.map_while(|file| k.install(file.clone(), closes).ok()).map(|fd| fd as i32).collect();
        self.is_cut |= fds.len() < received.control.rights.len();
        if !fds.is_empty() {
            self.push(SOL_SOCKET, libc::SCM_RIGHTS, fds.as_bytes());
        }
    }

    fn describe_datagram(&mut self, k: &Kernel, id: SocketId, (to, marks): (SocketAddr, Marks)) {
        use libc::{IPPROTO_IP, IPPROTO_IPV6};
        let is_on = |level, name| k.net[id].options.number(level, name) != 0;
        let (interface, own) = if to.ip().is_loopback() {
            (1_u32, [127, 0, 0, 1])
        } else {
            (2, k.net.hosts.own_address().octets())
        };
        let as_v6 = match to.ip() {
            IpAddr::V4(ip) if is_on(IPPROTO_IP, libc::IP_PKTINFO) => {
                self.push(
                    IPPROTO_IP,
                    libc::IP_PKTINFO,
                    [interface.to_le_bytes(), own, ip.octets()].as_bytes(),
                );
                ip.to_ipv6_mapped()
            }
            IpAddr::V4(ip) => ip.to_ipv6_mapped(),
            IpAddr::V6(ip) => ip,
        };
        if is_on(IPPROTO_IPV6, libc::IPV6_RECVPKTINFO) {
            self.push(
                IPPROTO_IPV6,
                libc::IPV6_PKTINFO,
                &[&as_v6.octets()[..], &interface.to_le_bytes()].concat(),
            );
        }
        let [hops, class] = [marks.hops, marks.class].map(|mark| i32::from(mark).to_le_bytes());
        let (level, wanted) = match to {
            SocketAddr::V4(_) => (
                IPPROTO_IP,
                [(libc::IP_RECVTTL, libc::IP_TTL, &hops[..]), (libc::IP_RECVTOS, libc::IP_TOS, &class[..1])],
            ),
            SocketAddr::V6(_) => (
                IPPROTO_IPV6,
                [
                    (libc::IPV6_RECVHOPLIMIT, libc::IPV6_HOPLIMIT, &hops[..]),
                    (libc::IPV6_RECVTCLASS, libc::IPV6_TCLASS, &class[..]),
                ],
            ),
        };
        for (_, kind, value) in wanted.into_iter().filter(|(option, ..)| is_on(level, *option)) {
            self.push(level, kind, value);
        }
    }
}

/// Moves one message after the other. Only the first may wait, unless the caller `waits_for_all`.
fn several(
    k: &mut Kernel,
    at: Addr,
    count: u32,
    waits_for_all: bool,
    mut once: impl FnMut(&mut Kernel, Addr, i32) -> SysResult,
) -> SysResult {
    // The call's progress is that of one message, so its upper half counts the messages.
    let mut moved = k.call.progress >> 32;
    k.call.progress &= u64::from(u32::MAX);
    while moved < count.min(1024).into() {
        let header = at.wrapping_add(moved * MMSGHDR_BYTES);
        match once(k, header, when(moved > 0 && !waits_for_all, MSG_DONTWAIT)) {
            Ok(length) => k.write(header + size_of::<MsgHdr>() as u64, &(length as u32))?,
            Err(Error::Wait(wait)) if moved == 0 || !k.is_interrupted() => {
                k.call.progress |= moved << 32;
                return Err(wait.into());
            }
            Err(_) if moved > 0 => break,
            Err(error) => return Err(error),
        }
        (moved, k.call.progress) = (moved + 1, 0);
    }
    Ok(moved)
}

pub(super) fn sendmmsg(k: &mut Kernel, fd: Fd, at: Addr, count: u32, flags: i32) -> SysResult {
    several(k, at, count, true, |k, header, more| sendmsg(k, fd, header, flags | more))
}

pub(super) fn recvmmsg(k: &mut Kernel, fd: Fd, at: Addr, count: u32, flags: i32, timeout: Addr) -> SysResult {
    // As on Linux, the time is looked at only after a message has come.
    let timeout = k.read_timeout(timeout)?;
    let waits_for_all = flags & libc::MSG_WAITFORONE == 0 && !k.has_passed(k.deadline(timeout));
    several(k, at, count, waits_for_all, |k, header, more| recvmsg(k, fd, header, flags | more))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn any_bytes_are_control_messages_or_an_error(bytes in prop::collection::vec(prop_oneof![Just(0_u8), Just(0), Just(0), 0..60_u8], 0..100)) {
            let messages = super::split_control(&bytes).unwrap_or_default();
            prop_assert!(messages.iter().map(|(.., data)| data.len() + super::HEADER).sum::<usize>() <= bytes.len());
        }
    }
}
