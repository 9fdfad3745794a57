//! Socket options: a table of those that are simulated, and what they set.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use firedrill_world::Duration;
use libc::{IPPROTO_IP as IP, IPPROTO_IPV6 as IPV6, IPPROTO_TCP as TCP, SOL_SOCKET as SOCKET};
use rustix::io::Errno;
use zerocopy::{FromBytes, IntoBytes};

use super::packet::Marks;
use super::tcp::{self, KeepAlive, Stream, Tuning};
use super::{Network, Protocol, Socket, SocketId};
use crate::abi::{Nanos, Timeval, Ucred, require};

/// `net.core.rmem_default`, and half of the most that a program can set.
const BUFFER: i32 = 212_992;
const BUFFER_MIN: i32 = 4608;

/// What an option takes.
#[derive(Clone, Copy)]
enum Takes {
    Switch,
    Between(i32, i32),
}

const SWITCH: Takes = Takes::Switch;
const ANY_NUMBER: Takes = Takes::Between(i32::MIN, i32::MAX);

/// Options that hold a number: level, name, what it takes, and its default.
const NUMBERS: &[(i32, i32, Takes, i32)] = &[
    (SOCKET, libc::SO_REUSEADDR, SWITCH, 0),
    (SOCKET, libc::SO_REUSEPORT, SWITCH, 0),
    (SOCKET, libc::SO_KEEPALIVE, SWITCH, 0),
    (SOCKET, libc::SO_BROADCAST, SWITCH, 0),
    (SOCKET, libc::SO_PASSCRED, SWITCH, 0),
    (SOCKET, libc::SO_TIMESTAMP, SWITCH, 0),
    (SOCKET, libc::SO_RCVLOWAT, ANY_NUMBER, 1),
    (SOCKET, libc::SO_SNDBUF, ANY_NUMBER, BUFFER),
    (SOCKET, libc::SO_RCVBUF, ANY_NUMBER, BUFFER),
    (TCP, libc::TCP_KEEPIDLE, Takes::Between(1, 32_767), 7200),
    (TCP, libc::TCP_KEEPINTVL, Takes::Between(1, 32_767), 75),
    (TCP, libc::TCP_KEEPCNT, Takes::Between(1, 127), 9),
    (TCP, libc::TCP_SYNCNT, Takes::Between(1, 127), 6),
    (TCP, libc::TCP_USER_TIMEOUT, Takes::Between(0, i32::MAX), 0),
    (IP, libc::IP_FREEBIND, SWITCH, 0),
    (IP, libc::IP_PKTINFO, SWITCH, 0),
    (IP, libc::IP_RECVERR, SWITCH, 0),
    (IP, libc::IP_RECVTTL, SWITCH, 0),
    (IP, libc::IP_RECVTOS, SWITCH, 0),
    (IP, libc::IP_MULTICAST_TTL, Takes::Between(-1, 255), 1),
    (IP, libc::IP_MULTICAST_LOOP, SWITCH, 1),
    (IP, libc::IP_MULTICAST_ALL, SWITCH, 1),
    (IPV6, libc::IPV6_V6ONLY, SWITCH, 0),
    (IPV6, libc::IPV6_RECVERR, SWITCH, 0),
    (IPV6, libc::IPV6_RECVPKTINFO, SWITCH, 0),
    (IPV6, libc::IPV6_RECVHOPLIMIT, SWITCH, 0),
    (IPV6, libc::IPV6_RECVTCLASS, SWITCH, 0),
    // These only tune when bytes leave or arrive, which a program cannot tell from the network's own delays.
    (TCP, libc::TCP_NODELAY, SWITCH, 0),
    (TCP, libc::TCP_CORK, SWITCH, 0),
    (TCP, libc::TCP_QUICKACK, SWITCH, 1),
    (TCP, libc::TCP_MAXSEG, Takes::Between(0, 32_767), 536),
    (TCP, libc::TCP_DEFER_ACCEPT, ANY_NUMBER, 0),
    (TCP, libc::TCP_FASTOPEN, Takes::Between(0, i32::MAX), 0),
    (TCP, libc::TCP_FASTOPEN_CONNECT, SWITCH, 0),
    (TCP, libc::TCP_NOTSENT_LOWAT, ANY_NUMBER, 0),
    (TCP, libc::TCP_WINDOW_CLAMP, ANY_NUMBER, 0),
    (SOCKET, libc::SO_BUSY_POLL, Takes::Between(0, i32::MAX), 0),
    (SOCKET, libc::SO_INCOMING_CPU, ANY_NUMBER, -1),
    (IP, libc::IP_BIND_ADDRESS_NO_PORT, SWITCH, 0),
    // These speak to routers and queues. The network has one hop and no priorities.
    (SOCKET, libc::SO_PRIORITY, Takes::Between(0, 6), 0),
    (SOCKET, libc::SO_DONTROUTE, SWITCH, 0),
    (IP, libc::IP_TOS, ANY_NUMBER, 0),
    (IP, libc::IP_TTL, Takes::Between(-1, 255), 64),
    (IP, libc::IP_MTU_DISCOVER, Takes::Between(0, 5), 1),
    (IP, libc::IP_MULTICAST_IF, ANY_NUMBER, 0),
    (IPV6, libc::IPV6_TCLASS, Takes::Between(-1, 255), 0),
    (IPV6, libc::IPV6_UNICAST_HOPS, Takes::Between(-1, 255), 64),
    (IPV6, libc::IPV6_MTU_DISCOVER, Takes::Between(0, 5), 1),
    (IPV6, libc::IPV6_MULTICAST_HOPS, Takes::Between(-1, 255), 1),
    (IPV6, libc::IPV6_MULTICAST_LOOP, SWITCH, 1),
    (IPV6, libc::IPV6_MULTICAST_IF, ANY_NUMBER, 0),
    // Sending urgent data is refused, so none arrives.
    (SOCKET, libc::SO_OOBINLINE, SWITCH, 0),
];

#[derive(Clone, Default)]
pub(crate) struct Options {
    /// Those that a program has set.
    numbers: BTreeMap<(i32, i32), i32>,
    /// Whether `SO_LINGER` is on, and its seconds.
    linger: [i32; 2],
    pub(crate) receive_timeout: Option<Nanos>,
    pub(crate) send_timeout: Option<Nanos>,
}

fn row(level: i32, name: i32) -> Option<(Takes, i32)> {
    NUMBERS.iter().find(|row| (row.0, row.1) == (level, name)).map(|row| (row.2, row.3))
}

impl Options {
    pub(super) fn passing_credentials(passes: bool) -> Self {
        Self { numbers: [((SOCKET, libc::SO_PASSCRED), passes.into())].into(), ..Self::default() }
    }

    pub(crate) fn number(&self, level: i32, name: i32) -> i32 {
        self.numbers.get(&(level, name)).copied().or_else(|| Some(row(level, name)?.1)).unwrap_or(0)
    }

    /// For a switch of `SOL_SOCKET`.
    pub(crate) fn is_on(&self, name: i32) -> bool {
        self.number(SOCKET, name) != 0
    }

    pub(super) fn is_v6_only(&self) -> bool {
        self.number(IPV6, libc::IPV6_V6ONLY) != 0
    }

    pub(super) fn binds_freely(&self) -> bool {
        self.number(IP, libc::IP_FREEBIND) != 0
    }

    pub(super) fn wants_errors(&self) -> bool {
        self.number(IP, libc::IP_RECVERR) != 0 || self.number(IPV6, libc::IPV6_RECVERR) != 0
    }

    pub(super) fn hears_all_groups(&self) -> bool {
        self.number(IP, libc::IP_MULTICAST_ALL) != 0
    }

    /// Whether multicast reaches this host, and others.
    pub(super) fn multicast_reach(&self) -> (bool, bool) {
        let is_on_loopback =
            Ipv4Addr::from(self.number(IP, libc::IP_MULTICAST_IF).to_le_bytes()).is_loopback();
        (
            self.number(IP, libc::IP_MULTICAST_LOOP) != 0,
            self.number(IP, libc::IP_MULTICAST_TTL) != 0 && !is_on_loopback,
        )
    }

    pub(super) fn marks(&self, to: IpAddr) -> Marks {
        let (level, hops, class) = match to {
            IpAddr::V4(_) => {
                (IP, if to.is_multicast() { libc::IP_MULTICAST_TTL } else { libc::IP_TTL }, libc::IP_TOS)
            }
            IpAddr::V6(_) => (IPV6, libc::IPV6_UNICAST_HOPS, libc::IPV6_TCLASS),
        };
        Marks { hops: self.number(level, hops) as u8, class: self.number(level, class) as u8 }
    }

    pub(crate) fn receive_low_water(&self) -> usize {
        self.numbers.get(&(SOCKET, libc::SO_RCVLOWAT)).map_or(1, |bytes| *bytes as usize)
    }

    pub(super) fn send_buffer(&self) -> usize {
        self.number(SOCKET, libc::SO_SNDBUF) as usize
    }

    pub(super) fn receive_buffer(&self) -> usize {
        self.number(SOCKET, libc::SO_RCVBUF) as usize
    }

    pub(crate) fn linger(&self) -> Option<Duration> {
        (self.linger[0] != 0).then(|| Duration::from_secs(self.linger[1].cast_unsigned().into()))
    }

    pub(super) fn tuning(&self) -> Tuning {
        let of_tcp = |name| self.number(TCP, name).cast_unsigned();
        let seconds = |name| Duration::from_secs(of_tcp(name).into());
        let buffer = |name| self.numbers.get(&(SOCKET, name)).map_or(tcp::BUFFER, |bytes| *bytes as usize);
        Tuning {
            send_buffer: buffer(libc::SO_SNDBUF),
            receive_buffer: buffer(libc::SO_RCVBUF),
            keep_alive: self.is_on(libc::SO_KEEPALIVE).then(|| KeepAlive {
                idle: seconds(libc::TCP_KEEPIDLE),
                every: seconds(libc::TCP_KEEPINTVL),
                tries: of_tcp(libc::TCP_KEEPCNT),
            }),
            user_timeout: Some(Duration::from_millis(of_tcp(libc::TCP_USER_TIMEOUT).into()))
                .filter(|most| !most.is_zero()),
            tries_to_open: of_tcp(libc::TCP_SYNCNT),
        }
    }
}

fn parse<T: FromBytes>(value: &[u8]) -> Result<T, Errno> {
    T::read_from_prefix(value).map(|(value, _)| value).map_err(|_| Errno::INVAL)
}

impl Socket {
    /// Fails as Linux does where the socket has no options of a level.
    fn require_level(&self, level: i32, error_of_inet: Errno) -> Result<(), Errno> {
        match (&self.protocol, level) {
            (_, SOCKET) | (Protocol::Tcp(_), TCP | IP) | (Protocol::Udp(_), IP | libc::IPPROTO_UDP) => Ok(()),
            (Protocol::Unix(_), _) => Err(Errno::OPNOTSUPP),
            _ if level == IPV6 && self.domain == libc::AF_INET6 => Ok(()),
            _ if self.domain == libc::AF_INET => Err(error_of_inet),
            _ => Err(Errno::NOPROTOOPT),
        }
    }

    fn set_number(&mut self, level: i32, name: i32, takes: Takes, value: &[u8]) -> Result<(), Errno> {
        let number: i32 = match value {
            [byte] if level == IP => (*byte).into(),
            _ => parse(value)?,
        };
        let number = match (level, name, takes) {
            (SOCKET, libc::SO_SNDBUF | libc::SO_RCVBUF, _) => {
                (number.cast_unsigned().min(BUFFER as u32).cast_signed() * 2).max(BUFFER_MIN)
            }
            (SOCKET, libc::SO_RCVLOWAT, _) => {
                number.cast_unsigned().clamp(1, tcp::BUFFER as u32 / 2).cast_signed()
            }
            (IPV6, libc::IPV6_V6ONLY, _) if self.local().is_some() => return Err(Errno::INVAL),
            // That asks for the default.
            (IP | IPV6, _, Takes::Between(-1, _)) if number == -1 => row(level, name).map_or(0, |row| row.1),
            (_, _, Takes::Switch) => (number != 0).into(),
            (_, _, Takes::Between(least, most)) => {
                require((least..=most).contains(&number), Errno::INVAL).map(|()| number)?
            }
        };
        self.options.numbers.insert((level, name), number);
        Ok(())
    }

    fn join(&mut self, value: &[u8], joins: bool) -> Result<(), Errno> {
        let group = IpAddr::from(parse::<[[u8; 4]; 2]>(value)?[0]);
        let Protocol::Udp(udp) = &mut self.protocol else { return Err(Errno::PROTO) };
        require(group.is_multicast(), Errno::INVAL)?;
        if joins {
            require(udp.groups.insert(group), Errno::ADDRINUSE)
        } else {
            require(udp.groups.remove(&group), Errno::ADDRNOTAVAIL)
        }
    }
}

impl Network {
    /// # Errors
    /// As `setsockopt`, and `ENOSYS` for an option that is not simulated.
    pub(crate) fn set_option(
        &mut self,
        id: SocketId,
        level: i32,
        name: i32,
        value: &[u8],
    ) -> Result<(), Errno> {
        let socket = &mut self[id];
        socket.require_level(level, Errno::NOPROTOOPT)?;
        let timeout = || {
            let time: Timeval = parse(value)?;
            require((0..1_000_000).contains(&time.micros), Errno::DOM)?;
            // Linux takes a negative time for "do not wait".
            Ok::<_, Errno>(time.to_nanos().map_or(Some(0), |time| Some(time).filter(|time| *time > 0)))
        };
        match (level, name, row(level, name)) {
            (_, _, Some((takes, _))) => socket.set_number(level, name, takes, value)?,
            (SOCKET, libc::SO_LINGER, _) => {
                let [is_on, seconds]: [i32; 2] = parse(value)?;
                socket.options.linger = if is_on == 0 { [0, socket.options.linger[1]] } else { [1, seconds] };
            }
            (SOCKET, libc::SO_RCVTIMEO, _) => socket.options.receive_timeout = timeout()?,
            (SOCKET, libc::SO_SNDTIMEO, _) => socket.options.send_timeout = timeout()?,
            (SOCKET, libc::SO_SNDBUFFORCE | libc::SO_RCVBUFFORCE | libc::SO_MARK | libc::SO_DEBUG, _) => {
                return Err(Errno::PERM);
            }
            (SOCKET, libc::SO_TYPE | libc::SO_ERROR | libc::SO_SNDLOWAT | libc::SO_ACCEPTCONN, _) => {
                return Err(Errno::NOPROTOOPT);
            }
            (IP, libc::IP_ADD_MEMBERSHIP, _) => socket.join(value, true)?,
            (IP, libc::IP_DROP_MEMBERSHIP, _) => socket.join(value, false)?,
            _ => return Err(Errno::NOSYS),
        }
        let tuning = socket.options.tuning();
        self.with_stream(id, |stream, now, _| stream.tune(now, tuning));
        Ok(())
    }

    /// # Errors
    /// As `getsockopt`, and `ENOSYS` for an option that is not simulated.
    pub(crate) fn option(&mut self, id: SocketId, level: i32, name: i32) -> Result<Vec<u8>, Errno> {
        let is_listening = self.is_listening(id);
        let socket = &mut self[id];
        socket.require_level(level, Errno::OPNOTSUPP)?;
        let timeout = |time: Option<Nanos>| Ok(Timeval::of(time.unwrap_or(0)).as_bytes().to_vec());
        let number = match (level, name, &mut socket.protocol) {
            _ if row(level, name).is_some() => socket.options.number(level, name),
            (SOCKET, libc::SO_ERROR, protocol) => {
                let of_stream = if let Protocol::Tcp(tcp) = protocol {
                    tcp.stream.as_mut().and_then(Stream::take_error)
                } else {
                    None
                };
                socket.error.take().or(of_stream).map_or(0, Errno::raw_os_error)
            }
            (SOCKET, libc::SO_TYPE, _) => socket.kind,
            (SOCKET, libc::SO_DOMAIN, _) => socket.domain,
            (SOCKET, libc::SO_PROTOCOL, Protocol::Tcp(_)) => TCP,
            (SOCKET, libc::SO_PROTOCOL, Protocol::Udp(_)) => libc::IPPROTO_UDP,
            (SOCKET, libc::SO_PROTOCOL | libc::SO_MARK | libc::SO_DEBUG | libc::SO_INCOMING_NAPI_ID, _) => 0,
            (SOCKET, libc::SO_ACCEPTCONN, _) => is_listening.into(),
            (SOCKET, libc::SO_SNDLOWAT, _) => 1,
            (SOCKET, libc::SO_LINGER, _) => return Ok(socket.options.linger.as_bytes().to_vec()),
            (SOCKET, libc::SO_RCVTIMEO, _) => return timeout(socket.options.receive_timeout),
            (SOCKET, libc::SO_SNDTIMEO, _) => return timeout(socket.options.send_timeout),
            (SOCKET, libc::SO_PEERCRED, protocol) => {
                let known = if let Protocol::Unix(unix) = protocol { unix.credentials } else { None };
                return Ok(known
                    .unwrap_or(Ucred { pid: 0, uid: u32::MAX, gid: u32::MAX })
                    .as_bytes()
                    .to_vec());
            }
            (IP, libc::IP_OPTIONS, _) => return Ok(Vec::new()),
            (TCP, libc::TCP_INFO, Protocol::Tcp(tcp)) => {
                // `tcpi_state`, as in `netinet/tcp.h`. The counters behind it stay 0.
                let mut info = vec![0; 104];
                info[0] = match &tcp.stream {
                    None if is_listening => 10,
                    Some(stream) if !stream.is_over() => {
                        match (stream.is_open(), stream.has_ended(), stream.is_shut()) {
                            (false, ..) => 2,
                            (true, false, false) => 1,
                            (true, true, false) => 8,
                            (true, false, true) => 5,
                            (true, true, true) => 9,
                        }
                    }
                    _ => 7,
                };
                return Ok(info);
            }
            _ => return Err(Errno::NOSYS),
        };
        Ok(number.to_le_bytes().to_vec())
    }
}
