//! What a program hears of its machine's network: a loopback, and one interface to all other hosts.
//!
//! Services look there for the address that they tell their peers. The program asks on a netlink socket, and finds the answer on it.

use std::net::Ipv4Addr;

pub(crate) const LOOPBACK: (u32, &str) = (1, "lo");
pub(crate) const NETWORK: (u32, &str) = (2, "eth0");
const HEADER: usize = 16;
/// More of the same answer follows.
const MORE: u16 = 2;

/// Answers a request with everything there is; `None` for one that would change the network.
pub(super) fn answer(request: &[u8], own: Ipv4Addr) -> Option<Vec<u8>> {
    let header = request.first_chunk::<HEADER>()?;
    let kind = u16::from_le_bytes([header[4], header[5]]);
    // Number and sender, which the answer repeats.
    let asked = &header[8..];
    let done = message(libc::NLMSG_DONE, asked, &[0; 4]);
    match kind {
        libc::RTM_GETLINK => Some([links(asked, own), done].concat()),
        libc::RTM_GETADDR => Some([addresses(asked, own), done].concat()),
        // Every fourth number asks for a table, such as that of routes. They are empty.
        _ => (kind % 4 == libc::RTM_GETLINK % 4).then_some(done),
    }
}

fn links(asked: &[u8], own: Ipv4Addr) -> Vec<u8> {
    const UP: i32 = libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_LOWER_UP;
    let link = |(index, name): (u32, &str), kind: u16, flags: i32, address: [u8; 6], longest: u32| {
        let mut body = vec![0; 2];
        body.extend(kind.to_le_bytes());
        body.extend(index.to_le_bytes());
        body.extend((UP | flags).to_le_bytes());
        body.extend([0; 4]);
        body.extend(attribute(libc::IFLA_ADDRESS, &address));
        body.extend(attribute(libc::IFLA_IFNAME, &[name.as_bytes(), &[0]].concat()));
        body.extend(attribute(libc::IFLA_MTU, &longest.to_le_bytes()));
        message(libc::RTM_NEWLINK.into(), asked, &body)
    };
    let [a, b, c, d] = own.octets();
    let many = libc::IFF_BROADCAST | libc::IFF_MULTICAST;
    [
        link(LOOPBACK, libc::ARPHRD_LOOPBACK, libc::IFF_LOOPBACK, [0; 6], 65_536),
        link(NETWORK, libc::ARPHRD_ETHER, many, [2, 0, a, b, c, d], 1_500),
    ]
    .concat()
}

fn addresses(asked: &[u8], own: Ipv4Addr) -> Vec<u8> {
    let address = |(index, name): (u32, &str), address: Ipv4Addr, scope: u8| {
        const PREFIX: u8 = 8;
        const PERMANENT: u8 = 0x80;
        let family = u8::try_from(libc::AF_INET).unwrap_or_default();
        let mut body = vec![family, PREFIX, PERMANENT, scope];
        body.extend(index.to_le_bytes());
        body.extend(attribute(libc::IFA_ADDRESS, &address.octets()));
        body.extend(attribute(libc::IFA_LOCAL, &address.octets()));
        body.extend(attribute(libc::IFA_LABEL, &[name.as_bytes(), &[0]].concat()));
        message(libc::RTM_NEWADDR.into(), asked, &body)
    };
    [
        address(LOOPBACK, Ipv4Addr::LOCALHOST, libc::RT_SCOPE_HOST),
        address(NETWORK, own, libc::RT_SCOPE_UNIVERSE),
    ]
    .concat()
}

fn message(kind: i32, asked: &[u8], body: &[u8]) -> Vec<u8> {
    let length = u32::try_from(HEADER + body.len()).unwrap_or_default();
    let mut message = length.to_le_bytes().to_vec();
    message.extend(&kind.to_le_bytes()[..2]);
    message.extend(MORE.to_le_bytes());
    message.extend(asked);
    message.extend(body);
    message.resize(message.len().next_multiple_of(4), 0);
    message
}

fn attribute(kind: u16, data: &[u8]) -> Vec<u8> {
    let length = u16::try_from(4 + data.len()).unwrap_or_default();
    let mut attribute = [length.to_le_bytes(), kind.to_le_bytes()].concat();
    attribute.extend(data);
    attribute.resize(attribute.len().next_multiple_of(4), 0);
    attribute
}
