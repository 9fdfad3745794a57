//! What every header of a run has: its nodes and its network.

use firedrill_world::LinkSpec;

use super::style::{bytes, percent, plural};
use crate::model::text::say::span;

/// `3 nodes: a, b, c`.
pub fn nodes(hosts: &[String]) -> String {
    format!("{}: {}", plural(hosts.len(), "node"), some_of(hosts))
}

/// All names if there are only a few, else the first and the last.
pub fn some_of(names: &[String]) -> String {
    match names {
        [first, second, .., last] if names.len() > 8 => format!("{first}, {second} … {last}"),
        _ => names.join(", "),
    }
}

/// How links behave.
pub fn network(net: &LinkSpec) -> String {
    let mut parts = vec![if net.latency_min == net.latency_max {
        format!("latency {}", span(net.latency_min))
    } else {
        format!("latency {} to {}", span(net.latency_min), span(net.latency_max))
    }];
    for (what, ppm) in
        [("loss", net.loss_ppm), ("duplicates", net.duplicate_ppm), ("reordering", net.reorder_ppm)]
    {
        if ppm > 0 {
            parts.push(format!("{what} {}", percent(ppm)));
        }
    }
    if let Some(bandwidth) = net.bandwidth {
        parts.push(format!("{}/s", bytes(bandwidth)));
    }
    parts.join(", ")
}
