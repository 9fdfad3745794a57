//! `[net]`: the network when no fault acts on it.

use firedrill_world::LinkSpec;

use crate::model::file::{Fields, Key, Kind, Page, Problems, Written, key};

/// `[net]`.
pub const NET: &[Key] = &[
    key(
        "latency",
        Kind::LATENCY,
        "The one-way delay of a frame, chosen at random from this range. Must not be 0 [default: 1ms..5ms].",
    ),
    key("loss", Kind::SHARE, "Share of the frames that are dropped."),
    key("duplicate", Kind::SHARE, "Share of the frames that arrive twice."),
    key(
        "reorder",
        Kind::SHARE,
        "Share of the frames that are delayed further, so that later ones overtake them.",
    ),
    key(
        "bandwidth",
        Kind::BANDWIDTH,
        "Bytes per second in each direction of each link [default: unlimited].",
    ),
];

/// Reads it. What a file leaves out is as usual.
pub fn net(top: &Fields<'_>, problems: &mut Problems) -> LinkSpec {
    let mut net = LinkSpec::DEFAULT;
    let Some((entry, table)) = top.table("net", problems) else { return net };
    let fields = Fields::open(table, NET, "[net]", entry.key_span, problems);
    if let Some((least, most)) = fields.latency("latency", problems) {
        (net.latency_min, net.latency_max) = (least, most);
    }
    net.loss_ppm = fields.share_ppm("loss", problems).unwrap_or(0);
    net.duplicate_ppm = fields.share_ppm("duplicate", problems).unwrap_or(0);
    net.reorder_ppm = fields.share_ppm("reorder", problems).unwrap_or(0);
    net.bandwidth = fields.bandwidth("bandwidth", problems);
    net
}

/// Writes what is not as usual.
pub fn write_net(net: &LinkSpec, page: &mut Page) {
    let usual = LinkSpec::DEFAULT;
    if *net == usual {
        return;
    }
    page.section("[net]");
    if (net.latency_min, net.latency_max) != (usual.latency_min, usual.latency_max) {
        page.entry("latency", &Written::latency(net.latency_min, net.latency_max));
    }
    let shares = [("loss", net.loss_ppm), ("duplicate", net.duplicate_ppm), ("reorder", net.reorder_ppm)];
    for (key, ppm) in shares.into_iter().filter(|(_, ppm)| *ppm > 0) {
        page.entry(key, &Written::share(ppm));
    }
    net.bandwidth.into_iter().for_each(|bytes| page.entry("bandwidth", &Written::bandwidth(bytes)));
}
