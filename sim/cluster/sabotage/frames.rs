//! Frames that are read by wrong rules: by what they claim, or with the key of another boot.

use firedrill_core::id::{ClusterName, Incarnation, NodeId, Seq};
use firedrill_core::wire::envelope::{self, Key};
use firedrill_core::wire::{Header, Reject};
use serde_json::Value;

/// The content of a frame, whoever wrote it.
pub(super) fn claimed(body: &[u8]) -> Option<(Header, String)> {
    let said: Value = serde_json::from_slice(body).ok()?;
    let sender = NodeId::new(said["sender"].as_str()?).ok()?;
    let (incarnation, seq) = (Incarnation(said["incarnation"].as_u64()?), Seq(said["seq"].as_u64()?));
    Some((Header { sender, incarnation, seq }, said["payload"].as_str()?.to_owned()))
}

/// Of which cluster a frame says that it is.
pub(super) fn cluster_of(body: &[u8]) -> Option<ClusterName> {
    let said: Value = serde_json::from_slice(body).ok()?;
    ClusterName::new(said["cluster"].as_str()?).ok()
}

/// Opens a frame whose MAC is right except for the incarnation: a flipped bit changes one of its digits.
pub(super) fn open_as_any_boot(
    body: &[u8],
    key: &Key,
    cluster: &ClusterName,
) -> Result<(Header, String), Reject> {
    let opened = envelope::open(body, key, cluster);
    let (Err(Reject::Mac), Some((header, payload))) = (&opened, claimed(body)) else { return opened };
    let (text, Incarnation(told)) = (String::from_utf8_lossy(body), header.incarnation);
    let field = |incarnation| format!("\"incarnation\":{incarnation},");
    let signed = |incarnation: u64| {
        let body = text.replace(&field(told), &field(incarnation));
        envelope::open(body.as_bytes(), key, cluster).is_ok()
    };
    let places =
        (0..told.to_string().len()).filter_map(|place| 10_u64.checked_pow(u32::try_from(place).ok()?));
    let mut others = places.flat_map(|unit| {
        let digit = told / unit % 10;
        (0..10).map(move |other| told - digit * unit + other * unit)
    });
    if others.any(signed) { Ok((header, payload)) } else { opened }
}
