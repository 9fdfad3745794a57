//! The connections that a script of strangers describes.

use std::collections::BTreeMap;

use bytes::Bytes;
use firedrill_world::{Duration, FaultId, HostIx};

use crate::engine::event::machine::Script;
use crate::engine::event::tcp::{Packet, Segment};

/// One connection of a stranger.
#[derive(Debug)]
pub(super) struct Visit {
    pub(super) to: HostIx,
    /// The fault that brought it; has an effect once the host takes the connection.
    pub(super) fault: FaultId,
    /// When it dials, from now.
    pub(super) dial: Duration,
    /// What it sends, and when from now.
    pub(super) sends: Vec<(Duration, Bytes)>,
    /// When it closes, from now; stays when `None`.
    pub(super) close: Option<Duration>,
}

/// The visits that a script describes, in the order of their dials.
pub(super) fn visits(to: HostIx, fault: FaultId, script: Script<Packet>) -> Vec<Visit> {
    let mut visits = BTreeMap::new();
    for (station, at, packet) in script.0 {
        let visit = visits.entry(station).or_insert_with(|| Visit {
            to,
            fault,
            dial: at,
            sends: Vec::new(),
            close: None,
        });
        match packet.segment {
            Segment::Data { bytes, .. } => visit.sends.push((at, bytes)),
            Segment::Close => visit.close = Some(at),
            Segment::Syn
            | Segment::Probe { .. }
            | Segment::Accepted
            | Segment::Ack(_)
            | Segment::Reset
            | Segment::Established
            | Segment::Readable(_) => {}
        }
    }
    visits.into_values().collect()
}
