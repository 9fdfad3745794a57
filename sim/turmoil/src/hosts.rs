//! Which hosts a test has. turmoil has no list of them, so a simulation that is thrown away is asked in other ways.

use std::net::IpAddr;

use firedrill::scenario::SYMBOLS;
use serde::{Deserialize, Serialize};
use turmoil::Sim;

use crate::panics;

/// One host or client of a test.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Host {
    /// Its name in scenarios.
    pub(crate) name: String,
    pub(crate) in_turmoil: String,
    pub(crate) ip: IpAddr,
    pub(crate) is_client: bool,
    /// Whether it has yet to end when the setup returns.
    pub(crate) is_running: bool,
}

/// The hosts of a simulation, in the order in which they were added. It is of no use afterwards.
pub(crate) fn of(mut sim: Sim<'_>) -> Vec<Host> {
    const PROBE: &str = "firedrill-probe";
    // A new host gets a link to each of the others.
    sim.client(PROBE, async { Ok(()) });
    let (probe, mut ips) = (sim.lookup(PROBE), Vec::new());
    sim.links(|links| {
        for (one, other) in
            links.map(|link| link.pair()).filter(|(one, other)| [one, other].contains(&&probe))
        {
            ips.push(if one == probe { other } else { one });
        }
    });
    let host = |ip: IpAddr| {
        let in_turmoil = sim.reverse_lookup(ip).unwrap_or_else(|| ip.to_string());
        let is_running = sim.is_host_running(ip);
        let is_client =
            panics::caught(|| sim.crash(ip)).is_err_and(|panic| panic.message.contains("only crash host"));
        Host { name: name_in_files(&in_turmoil), in_turmoil, ip, is_client, is_running }
    };
    let hosts = ips.into_iter().map(host).collect();
    // What a test does when it is dropped without having run says nothing.
    let _unjudged = panics::caught(|| drop(sim));
    hosts
}

/// A name that scenario files accept: `10.0.0.1` becomes `host-10.0.0.1`.
pub(crate) fn name_in_files(name: &str) -> String {
    let plain = name.replace(|char: char| !char.is_ascii_alphanumeric() && !"-_.".contains(char), "-");
    let is_word = plain.starts_with(|char: char| char.is_ascii_alphabetic());
    if is_word && SYMBOLS.iter().all(|symbol| symbol.name != plain) { plain } else { format!("host-{plain}") }
}
