//! Turns a host name in `advertise_addr` into the IP address that the wire carries.
//!
//! Absent: a second lookup. A member's address belongs to its boot, so a node whose name moves has to restart.

use std::io;
use std::net::SocketAddr;

use firedrill_core::config::ClusterConfig;
use firedrill_core::limits::LOOKUP_PAUSE;
use firedrill_io::Net;
use tracing::{info, warn};

use crate::driver::StartError;
use crate::task::timeout;

/// Replaces a host name in `advertise_addr` by its address. A node does this when it starts; call it before if you need
/// [`ClusterConfig::advertised`] earlier.
///
/// # Errors
/// [`StartError::Unresolved`]; the configuration is unchanged.
pub async fn resolve_advertised(net: &impl Net, config: &mut ClusterConfig) -> Result<(), StartError> {
    let Some(name) = config.advertise_name().map(str::to_owned) else { return Ok(()) };
    if let Some(addr) = config.advertise_addr {
        // A program has set an address after the configuration was read.
        config.advertise(addr);
        return Ok(());
    }
    let found = timeout(LOOKUP_PAUSE, net.look_up(&name)).await;
    let found = found.unwrap_or_else(|_| Err(io::Error::other("the name server does not answer")));
    let chosen = found.and_then(|found| {
        choose(&found, config.bind_addr)
            .ok_or_else(|| io::Error::other("it has no address that a peer could dial"))
    });
    let addr = chosen.map_err(|source| StartError::Unresolved { name: name.clone(), source })?;
    info!(name, %addr, "advertising the address of this host name");
    if addr.ip().is_loopback() && !config.bind_addr.ip().is_loopback() {
        warn!(
            name,
            %addr,
            "cluster.advertise_addr leads to loopback, which other machines cannot dial: check /etc/hosts, or write the IP address"
        );
    }
    config.advertise(addr);
    Ok(())
}

/// The address that is most likely to reach the listener at `bound`; of equals the lowest, so that a name server that
/// shuffles its answers does not move the node.
fn choose(found: &[SocketAddr], bound: SocketAddr) -> Option<SocketAddr> {
    // A listener on `[::]` takes IPv4, too.
    let takes = |addr: &SocketAddr| {
        addr.is_ipv4() == bound.is_ipv4() || bound.is_ipv6() && bound.ip().is_unspecified()
    };
    let dialable = found.iter().copied().filter(|addr| !addr.ip().to_canonical().is_unspecified());
    dialable.min_by_key(|addr| {
        let is_elsewhere = addr.ip().is_loopback() != bound.ip().is_loopback();
        (addr.ip() != bound.ip(), !takes(addr), is_elsewhere, addr.is_ipv4() != bound.is_ipv4(), *addr)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_several_addresses_the_one_that_reaches_the_listener_is_chosen_in_any_order() {
        for (bound, found, chosen) in [
            ("127.0.0.1:1", ["[::1]:1", "127.0.0.1:1"], Some("127.0.0.1:1")),
            ("10.0.0.9:1", ["10.0.0.2:1", "10.0.0.9:1"], Some("10.0.0.9:1")),
            ("0.0.0.0:1", ["127.0.1.1:1", "192.168.0.2:1"], Some("192.168.0.2:1")),
            ("0.0.0.0:1", ["[fd00::2]:1", "10.0.0.2:1"], Some("10.0.0.2:1")),
            ("0.0.0.0:1", ["10.0.0.3:1", "10.0.0.2:1"], Some("10.0.0.2:1")),
            ("[::]:1", ["[fd00::2]:1", "10.0.0.2:1"], Some("[fd00::2]:1")),
            ("[::]:1", ["[::1]:1", "10.0.0.2:1"], Some("10.0.0.2:1")),
            ("0.0.0.0:1", ["0.0.0.0:1", "[::]:1"], None),
        ] {
            let [one, other] = found.map(|addr| addr.parse().unwrap());
            for found in [[one, other], [other, one]] {
                let found = choose(&found, bound.parse().unwrap()).map(|addr| addr.to_string());
                assert_eq!(found.as_deref(), chosen, "{bound}");
            }
        }
    }
}
