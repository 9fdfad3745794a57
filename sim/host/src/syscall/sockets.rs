//! Sockets: making, naming and connecting them, and their options.

use std::net::Ipv4Addr;
use std::rc::Rc;

use libc::{SOCK_CLOEXEC, SOCK_NONBLOCK};
use rustix::io::Errno;

use super::{descriptors, done, io, names};
use crate::abi::{ANY, Addr, Fd, IN, only, require};
use crate::file::OpenFile;
use crate::file::socket::SocketFile;
use crate::fs::Body;
use crate::kernel::capabilities::Capability;
use crate::kernel::{Channel, Error, Follow, Kernel, SysResult, Wait};
use crate::net::netlink::{LOOPBACK, NETWORK};
use crate::net::{Address, SocketId, Target, UnixKey};

/// `struct sockaddr_storage`
const ADDRESS_BYTES_MAX: i32 = 128;
/// No option that is simulated takes more.
const OPTION_BYTES_MAX: i32 = 256;

pub(super) fn socket_of(k: &Kernel, fd: Fd) -> Result<(Rc<OpenFile>, SocketFile), Errno> {
    let file = k.file(fd)?;
    let socket = *file.as_kind::<SocketFile>().ok_or(Errno::NOTSOCK)?;
    Ok((file, socket))
}

fn open(k: &mut Kernel, id: SocketId, flags: i32) -> Rc<OpenFile> {
    let socket = SocketFile { id, is_stream: k.net[id].kind == libc::SOCK_STREAM };
    k.files.open(Rc::new(socket), libc::O_RDWR | flags & SOCK_NONBLOCK)
}

fn create(k: &mut Kernel, domain: i32, kind: i32, protocol: i32) -> Result<(SocketId, Rc<OpenFile>), Errno> {
    only(kind, 0xf | SOCK_NONBLOCK | SOCK_CLOEXEC)?;
    // A Linux without such a module says the same, so programs probe for it.
    let id = k.net.create(domain, kind & 0xf, protocol).inspect_err(|error| {
        if *error != Errno::INVAL && domain != libc::AF_NETLINK && (*error != Errno::PERM || k.credentials().can(Capability::NET_RAW)) {
            k.note_refusal(format!("opens a socket of domain {domain}, type {} and protocol {protocol}, which is not simulated", kind & 0xf), false);
        }
    })?;
    Ok((id, open(k, id, kind)))
}

pub(super) fn socket(k: &mut Kernel, domain: i32, kind: i32, protocol: i32) -> SysResult {
    if domain == libc::AF_NETLINK && protocol != libc::NETLINK_ROUTE {
        // As a kernel without that module, which most programs are prepared for.
        k.note_refusal(
            format!("opens a netlink socket of protocol {protocol}, which is not simulated"),
            false,
        );
    }
    let (_, file) = create(k, domain, kind, protocol)?;
    k.install(file, kind)
}

pub(super) fn socketpair(k: &mut Kernel, domain: i32, kind: i32, protocol: i32, into: Addr) -> SysResult {
    let (one, other) = (create(k, domain, kind, protocol)?, create(k, domain, kind, protocol)?);
    require(domain == libc::AF_UNIX, Errno::OPNOTSUPP)?;
    k.net.pair(one.0, other.0, k.ucred());
    descriptors::install_pair(k, [one.1, other.1], kind, into)
}

fn read_address(k: &mut Kernel, id: SocketId, at: Addr, length: i32) -> Result<Address, Errno> {
    require((0..=ADDRESS_BYTES_MAX).contains(&length), Errno::INVAL)?;
    Address::parse(&k.read_array(at, length as usize)?, k.net[id].domain)
}

pub(super) fn read_target(k: &mut Kernel, id: SocketId, at: Addr, length: i32) -> Result<Target, Errno> {
    Ok(match read_address(k, id, at, length)? {
        Address::Inet(address) => Target::Inet(address),
        Address::Unspecified | Address::Netlink(_) => Target::Nobody,
        Address::Unix(name) if name.is_empty() => return Err(Errno::INVAL),
        Address::Unix(name) if name[0] == 0 => Target::Unix(UnixKey::Abstract(name)),
        Address::Unix(path) => {
            let place = k.resolve_path(Fd::CWD, &path, true)?;
            k.check_access(&place, libc::W_OK)?;

            let ino = place.ino().ok_or(Errno::CONNREFUSED)?;
            k.check_endpoint(ino, "the Unix socket")?;
            Target::Unix(UnixKey::Path(ino))
        }
    })
}

/// Writes as much of a value as there is room for, and at `length` how long it `is_told` to be.
fn write_sized(
    k: &mut Kernel,
    value: &[u8],
    into: Addr,
    length: Addr,
    tells_whole: bool,
) -> Result<(), Errno> {
    let room = usize::try_from(k.read::<i32>(length)?).map_err(|_| Errno::INVAL)?.min(value.len());
    k.write(into, &value[..room])?;
    k.write(length, &((if tells_whole { value.len() } else { room }) as i32))
}

pub(super) fn write_address(
    k: &mut Kernel,
    id: SocketId,
    address: Option<Address>,
    into: Addr,
    length: Addr,
) -> Result<(), Errno> {
    let bytes = address.map(|address| address.to_bytes(k.net[id].domain)).unwrap_or_default();
    write_sized(k, &bytes, into, length, true)
}

pub(super) fn bind(k: &mut Kernel, fd: Fd, at: Addr, length: i32) -> SysResult {
    let id = socket_of(k, fd)?.1.id;
    let (address, mut key) = (read_address(k, id, at, length)?, None);
    if let Address::Unix(path) = &address
        && path.first().is_some_and(|first| *first != 0)
    {
        let lookup = k.lookup(Fd::CWD, path, Follow::No)?;
        require(lookup.found.is_none(), Errno::ADDRINUSE)?;
        require(k.net.local_address(id) == Address::Unix(Vec::new()), Errno::INVAL)?;
        if let Some(ino) = names::create(k, &lookup, Body::Socket, 0o777)?.ino() {
            k.claim_endpoint(ino, "the Unix socket")?;
            key = Some(UnixKey::Path(ino));
        }
    }
    done(k.net.bind(id, address, key))
}

pub(super) fn listen(k: &mut Kernel, fd: Fd, backlog: i32) -> SysResult {
    done(k.net.listen(socket_of(k, fd)?.1.id, backlog, k.ucred()))
}

pub(super) fn accept(k: &mut Kernel, fd: Fd, address: Addr, length: Addr, flags: i32) -> SysResult {
    only(flags, SOCK_NONBLOCK | SOCK_CLOEXEC)?;
    let (file, SocketFile { id: listener, .. }) = socket_of(k, fd)?;
    k.free_fd(0)?;
    let id = match k.net.accept(listener) {
        Err(Errno::AGAIN) => {
            return io::block(k, (fd, &file), IN, k.deadline(k.net[listener].options.receive_timeout), true);
        }
        accepted => accepted?,
    };
    k.note_accept();
    let accepted = open(k, id, flags);
    if address != 0 {
        write_address(k, id, k.net.peer_address(id, true), address, length)?;
    }
    k.install(accepted, flags)
}

pub(super) fn connect(k: &mut Kernel, fd: Fd, at: Addr, length: i32) -> SysResult {
    let (file, SocketFile { id, .. }) = socket_of(k, fd)?;
    let (target, until) = (read_target(k, id, at, length)?, k.deadline(k.net[id].options.send_timeout));
    let (channel, error) = match k.net.connect(id, &target, k.ucred()) {
        Err(Errno::INPROGRESS | Errno::ALREADY) if k.call.is_retry => (id, Errno::INPROGRESS),
        Err(error @ (Errno::INPROGRESS | Errno::ALREADY)) => (id, error),
        // The backlog of a Unix socket is full.
        Err(Errno::AGAIN) => (k.net.named(&target).unwrap_or(id), Errno::AGAIN),
        result => return done(result),
    };
    require(!file.has(libc::O_NONBLOCK) && !k.has_passed(until), error)?;
    k.call.held = Some((fd, file));
    Err(Wait::on(Channel::Socket(channel), ANY, until).into())
}

pub(super) fn shutdown(k: &mut Kernel, fd: Fd, how: i32) -> SysResult {
    let id = socket_of(k, fd)?.1.id;
    require((libc::SHUT_RD..=libc::SHUT_RDWR).contains(&how), Errno::INVAL)?;
    done(k.net.shutdown(id, how != libc::SHUT_WR, how != libc::SHUT_RD))
}

pub(super) fn getsockname(k: &mut Kernel, fd: Fd, into: Addr, length: Addr) -> SysResult {
    let id = socket_of(k, fd)?.1.id;
    done(write_address(k, id, Some(k.net.local_address(id)), into, length))
}

pub(super) fn getpeername(k: &mut Kernel, fd: Fd, into: Addr, length: Addr) -> SysResult {
    let id = socket_of(k, fd)?.1.id;
    done(write_address(k, id, Some(k.net.peer_address(id, false).ok_or(Errno::NOTCONN)?), into, length))
}

fn refuse_option(k: &mut Kernel, error: Errno, what: &str) -> Error {
    if error == Errno::NOSYS { k.refuse(what, Errno::NOPROTOOPT) } else { error.into() }
}

pub(super) fn getsockopt(
    k: &mut Kernel,
    fd: Fd,
    level: i32,
    name: i32,
    into: Addr,
    length: Addr,
) -> SysResult {
    let value = k.net.option(socket_of(k, fd)?.1.id, level, name);
    let value = value.map_err(|error| {
        refuse_option(k, error, &format!("reads the socket option {name} of level {level}"))
    })?;
    done(write_sized(k, &value, into, length, false))
}

pub(super) fn setsockopt(
    k: &mut Kernel,
    fd: Fd,
    level: i32,
    name: i32,
    value: Addr,
    length: i32,
) -> SysResult {
    let id = socket_of(k, fd)?.1.id;
    let value =
        k.read_array(value, usize::try_from(length.min(OPTION_BYTES_MAX)).map_err(|_| Errno::INVAL)?)?;
    let result = k.net.set_option(id, level, name, &value);
    result
        .map(|()| 0)
        .map_err(|error| refuse_option(k, error, &format!("sets the socket option {name} of level {level}")))
}

/// The `ioctl`s of `netdevice(7)` that only ask. `at` is a `struct ifreq`, or for the list a `struct ifconf`.
pub(super) fn describe_interfaces(k: &mut Kernel, request: u64, at: Addr) -> SysResult {
    const SIOCATMARK: u64 = 0x8905;
    const IFREQ_BYTES: usize = 40;
    let inet = |ip: Ipv4Addr| Address::Inet((ip, 0).into()).to_bytes(libc::AF_INET);
    let interfaces = [(LOOPBACK, Ipv4Addr::LOCALHOST), (NETWORK, k.net.hosts.own_address())];
    let named = |name: &str, value: &[u8]| {
        let mut ifreq = [0; IFREQ_BYTES];
        ifreq[..name.len()].copy_from_slice(name.as_bytes());
        ifreq[16..16 + value.len()].copy_from_slice(value);
        ifreq
    };
    if request == SIOCATMARK {
        return done(k.write(at, &0_i32));
    }
    if request == libc::SIOCGIFCONF {
        let ([room, into], all) =
            (k.read::<[u64; 2]>(at)?, interfaces.map(|((_, name), ip)| named(name, &inet(ip))));
        let fitting =
            if into == 0 { &all[..] } else { &all[..all.len().min(room as u32 as usize / IFREQ_BYTES)] };
        k.write_optional(into, fitting)?;
        return done(k.write(at, &((fitting.len() * IFREQ_BYTES) as i32)));
    }
    let (name, index) = (k.read_string(at, 16)?, k.read::<u32>(at + 16)?);
    let is_meant = |(own, known): (u32, &str)| {
        if request == libc::SIOCGIFNAME { own == index } else { known.as_bytes() == name }
    };
    let ((index, name), ip) =
        interfaces.into_iter().find(|(interface, _)| is_meant(*interface)).ok_or(Errno::NODEV)?;
    let (is_loopback, [a, b, c, d]) = (ip.is_loopback(), ip.octets());
    let kind = if is_loopback { libc::IFF_LOOPBACK } else { libc::IFF_BROADCAST | libc::IFF_MULTICAST };
    let value = match request {
        libc::SIOCGIFNAME | libc::SIOCGIFINDEX => index.to_le_bytes().to_vec(),
        libc::SIOCGIFFLAGS => (libc::IFF_UP | libc::IFF_RUNNING | kind).to_le_bytes().to_vec(),
        libc::SIOCGIFADDR | libc::SIOCGIFDSTADDR => inet(ip),
        libc::SIOCGIFNETMASK => inet(Ipv4Addr::new(255, 0, 0, 0)),
        libc::SIOCGIFBRDADDR => {
            inet(if is_loopback { Ipv4Addr::UNSPECIFIED } else { Ipv4Addr::new(a, 255, 255, 255) })
        }
        libc::SIOCGIFMTU => (if is_loopback { 65_536_i32 } else { 1500 }).to_le_bytes().to_vec(),
        libc::SIOCGIFMETRIC | libc::SIOCGIFTXQLEN => Vec::new(),
        libc::SIOCGIFHWADDR if is_loopback => libc::ARPHRD_LOOPBACK.to_le_bytes().to_vec(),
        libc::SIOCGIFHWADDR => [&libc::ARPHRD_ETHER.to_le_bytes()[..], &[2, 0, a, b, c, d]].concat(),
        _ => return Err(k.refuse(&format!("calls ioctl with the request {request:#x}"), Errno::OPNOTSUPP)),
    };
    done(k.write(at, &named(name, &value)))
}
