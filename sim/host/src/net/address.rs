//! Socket addresses, and their `struct sockaddr`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use rustix::io::Errno;

use crate::abi::require;

const SOCKADDR_UN_BYTES: usize = 110;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Address {
    Unspecified,
    /// An IPv4 address is that, also where a program has mapped it into IPv6.
    Inet(SocketAddr),
    /// Empty without a name, and with a zero in front of an abstract one.
    Unix(Vec<u8>),
    /// With its port.
    Netlink(u32),
}

impl Address {
    /// Reads an address that a program gives to a socket of `domain`.
    pub(crate) fn parse(bytes: &[u8], domain: i32) -> Result<Self, Errno> {
        let family = i32::from(u16::from_le_bytes(*bytes.first_chunk().ok_or(Errno::INVAL)?));
        let inet = |ip: IpAddr| Ok(Self::Inet((ip, u16::from_be_bytes([bytes[2], bytes[3]])).into()));
        match (domain, family) {
            (_, libc::AF_UNSPEC) => Ok(Self::Unspecified),
            (libc::AF_UNIX, libc::AF_UNIX) => {
                require(bytes.len() <= SOCKADDR_UN_BYTES, Errno::INVAL)?;
                let name = &bytes[2..];
                let length = name.iter().position(|byte| *byte == 0).filter(|zero| *zero > 0);
                Ok(Self::Unix(name[..length.unwrap_or(name.len())].to_vec()))
            }
            (libc::AF_NETLINK, libc::AF_NETLINK) if bytes.len() >= 12 => {
                Ok(Self::Netlink(u32::from_le_bytes([bytes[4], bytes[5], bytes[6], bytes[7]])))
            }
            (libc::AF_INET | libc::AF_INET6, libc::AF_INET) if bytes.len() >= 16 => {
                inet(Ipv4Addr::new(bytes[4], bytes[5], bytes[6], bytes[7]).into())
            }
            (libc::AF_INET6, libc::AF_INET6) if bytes.len() >= 24 => {
                inet(Ipv6Addr::from(*bytes[8..].first_chunk::<16>().ok_or(Errno::INVAL)?).to_canonical())
            }
            (libc::AF_INET | libc::AF_INET6, _) if family != domain && bytes.len() >= 16 => {
                Err(Errno::AFNOSUPPORT)
            }
            _ => Err(Errno::INVAL),
        }
    }

    /// As a socket of `domain` shows it.
    pub(crate) fn to_bytes(&self, domain: i32) -> Vec<u8> {
        let family = (domain as u16).to_le_bytes();
        match self {
            Self::Unspecified => Vec::new(),
            Self::Unix(name) if name.first().is_some_and(|first| *first != 0) => {
                [&family[..], name, &[0]].concat()
            }
            Self::Unix(name) => [&family[..], name].concat(),
            Self::Netlink(port) => [&family[..], &[0; 2], &port.to_le_bytes(), &[0; 4]].concat(),
            Self::Inet(address) => {
                let head = [family, address.port().to_be_bytes()].concat();
                match address.ip() {
                    IpAddr::V4(ip) if domain == libc::AF_INET => [&head[..], &ip.octets(), &[0; 8]].concat(),
                    IpAddr::V4(ip) => [&head[..], &[0; 4], &ip.to_ipv6_mapped().octets(), &[0; 4]].concat(),
                    IpAddr::V6(ip) => [&head[..], &[0; 4], &ip.octets(), &[0; 4]].concat(),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn any_bytes_are_an_address_or_an_error(
            domain in prop::sample::select(vec![libc::AF_UNIX, libc::AF_INET, libc::AF_INET6, libc::AF_NETLINK]),
            family in 0..20_u8,
            rest in prop::collection::vec(0..3_u8, 0..120),
        ) {
            let parsed = Address::parse(&[&[family, 0], &rest[..]].concat(), domain);
            if let Ok(address) = parsed.as_ref().map(|address| address.to_bytes(domain)) && (1..=110).contains(&address.len()) {
                prop_assert_eq!(Address::parse(&address, domain), parsed);
            }
        }
    }
}
