//! Rewrites frames as another implementation of the protocol might send them, for the step `foreign_frames`.
//!
//! Nodes only ever hear our own encoder, so nothing else reaches their general parsers, or the validation behind the MAC.
//!
//! Invariant: a correct receiver learns exactly what the original frame says. The envelope and its MAC are written from the
//! specification, without the encoder of the core.
//!
//! Spec: src/core/spec/gossip.md, Wire and envelope; Optional fields.

use bytes::Bytes;
use firedrill_core::config::Secret;
use firedrill_core::id::ClusterName;
use firedrill_core::limits::{FRAME_BYTES_MAX, FRAME_PREFIX_BYTES};
use firedrill_core::wire::Header;
use firedrill_core::wire::envelope::{self, Key};
use hmac::{Hmac, KeyInit as _, Mac as _};
use serde_json::{Value, json};
use sha2::Sha256;

/// The number of entries that a receiver has to leave out of a push that has any invalid ones.
pub(crate) const INVALID_ENTRIES: u64 = 12;
/// The number of every invalid message. No sender reaches it, so `frames_authentic` notices if such a message is accepted.
const INVALID_SEQ: u64 = 1 << 50;

/// The same message in another layout, and sometimes an invalid message behind it. Bytes that this secret does not sign stay as they are.
pub(super) fn translate(frame: Bytes, cluster: &ClusterName, secret: &Secret) -> Bytes {
    translated(&frame, cluster, secret).map_or(frame, Bytes::from)
}

fn translated(frame: &[u8], cluster: &ClusterName, secret: &Secret) -> Option<Vec<u8>> {
    let (prefix, body) = frame.split_first_chunk::<FRAME_PREFIX_BYTES>()?;
    if u32::from_be_bytes(*prefix) as usize != body.len() {
        return None;
    }
    let (header, payload) = envelope::open(body, &Key::new(secret), cluster).ok()?;
    let mut message: Value = serde_json::from_str(&payload).expect("a node signs only JSON");

    let variant = xxhash_rust::xxh3::xxh3_64(body);
    let invalid = invalid_message(message.clone(), variant);

    message["added_later"] = json!({ "by": ["a newer version"] });
    if let Some(state) = message.get_mut("state") {
        rewrite_document(state, header.seq.0.is_multiple_of(3));
    }
    for stamped in message.get_mut("rows").and_then(Value::as_array_mut).into_iter().flatten() {
        rewrite_row(&mut stamped["row"]);
    }

    let mut bytes = sign(cluster, secret, &header, header.seq.0, &message)?;
    if let Some(invalid) = invalid {
        bytes.extend(sign(cluster, secret, &header, INVALID_SEQ, &invalid)?);
    }
    Some(bytes)
}

/// A whole frame; none if it would exceed the cap.
fn sign(
    cluster: &ClusterName,
    secret: &Secret,
    header: &Header,
    seq: u64,
    message: &Value,
) -> Option<Vec<u8>> {
    let payload = format!("\t{message}\n");
    let signed: [&[u8]; 6] = [
        &[1],
        cluster.as_str().as_bytes(),
        header.sender.as_str().as_bytes(),
        &header.incarnation.0.to_be_bytes(),
        &seq.to_be_bytes(),
        payload.as_bytes(),
    ];

    let mut mac = Hmac::<Sha256>::new_from_slice(secret.as_bytes()).expect("HMAC takes a key of any length");
    for field in signed {
        mac.update(&(field.len() as u64).to_be_bytes());
        mac.update(field);
    }
    let mac: Vec<String> = mac.finalize().into_bytes().iter().map(|byte| format!("{byte:02x}")).collect();

    let envelope = json!({
        "added_later": null,
        "cluster": cluster.as_str(),
        "incarnation": header.incarnation.0,
        "key_id": 0,
        "mac": mac.concat(),
        "payload": payload,
        "sender": header.sender.as_str(),
        "seq": seq,
        "v": 1,
    });
    let body = format!(" {envelope:#}");
    let length = u32::try_from(body.len()).ok()?;
    (body.len() <= FRAME_BYTES_MAX).then(|| [&length.to_be_bytes(), body.as_bytes()].concat())
}

fn rewrite_document(state: &mut Value, adds_invalid_entries: bool) {
    for record in state["members"].as_object_mut().into_iter().flat_map(|members| members.values_mut()) {
        record["added_later"] = json!(1);
    }
    if adds_invalid_entries {
        add_invalid_entries(state);
    }

    // The absence of `folds` has a meaning, unlike that of the other tables.
    if let Some(tables) = state.as_object_mut() {
        tables.retain(|name, table| name == "folds" || *table != json!({}));
    }
}

fn add_invalid_entries(state: &mut Value) {
    let too_long = "x".repeat(600);
    let record = json!({ "incarnation": 1, "status": "alive" });
    let mut added = 0;
    let mut add = |table: &mut Value, key: &str, value: Value| {
        table[key] = value;
        added += 1;
    };

    for name in [" ", "with#separator", &too_long[..65]] {
        add(&mut state["members"], name, record.clone());
    }
    add(
        &mut state["members"],
        "<long address>",
        json!({ "incarnation": 1, "status": "alive", "addr": too_long }),
    );
    add(
        &mut state["members"],
        "<long facts>",
        json!({ "incarnation": 1, "status": "alive", "facts": { "x": too_long[..512] } }),
    );

    if let Some(cells) = state["counters"].as_object_mut().and_then(|counters| counters.values_mut().next()) {
        add(cells, "no incarnation", json!(1));
        add(cells, "<negative>#1", json!(-1));
        add(&mut state["counters"], &too_long, json!({}));
        add(&mut state["counters"], "<no table>", json!(1));
    }
    if let Some(folds) = state.get_mut("folds") {
        add(folds, "", json!(1));
        add(folds, "<no number>", json!("1"));
    }

    assert!(added < INVALID_ENTRIES, "there is room for a record without a status");
    for number in added..INVALID_ENTRIES {
        state["members"][format!("<no status {number}>")] = json!({ "incarnation": 1 });
    }
}

/// Writes decimals as JSON numbers, if a float keeps all their digits.
fn rewrite_row(row: &mut Value) {
    for field in ["rate", "amount", "phase"] {
        if let Some(text) = row[field].as_str().filter(|text| text.len() <= 15) {
            row[field] = serde_json::from_str(text).expect("a decimal is a JSON number");
        }
    }
}

/// A copy of a message that breaks one rule; none for most variants of a message without rows.
fn invalid_message(mut message: Value, variant: u64) -> Option<Value> {
    if let Some(stamped) = message.pointer_mut("/rows/0") {
        spoil_row(stamped, variant)?;
        return Some(message);
    }

    match variant % 32 {
        0 => message["type"] = json!("added_later"),
        1 => *message.get_mut("state")? = Value::Null,
        2 => *message.pointer_mut("/state/members")? = json!(7),
        3 => *message.pointer_mut("/state/folds")? = json!(7),
        _ => return None,
    }
    Some(message)
}

fn spoil_row(stamped: &mut Value, variant: u64) -> Option<()> {
    let row = &mut stamped["row"];
    let window = row["window"].as_u64()?;
    let elapsed = row["elapsed"].as_u64()?;
    let key = row["key"].as_str()?.to_owned();

    match variant % 16 {
        0 => row["amount"] = json!(format!("1{}", row["amount"].as_str()?)),
        1 => row["window"] = json!(window + 1),
        2 => row["from_window"] = json!(window - elapsed + 1),
        3 => row["key"] = json!(key.replace(":w", ":w0")),
        4 => row["key"] = json!(key.replace(":w", ":w+")),
        5 => *row.get_mut("issuer")? = Value::Null,
        6 => {
            row["elapsed"] = json!(0);
            row["amount"] = json!("0");
        }
        7 => stamped["repeats"] = json!(u64::MAX),
        8 => stamped["origin"] = json!("no boot"),
        other => {
            row["phase"] = json!(
                ["1", ".5", "0.", "-0.5", "1e-3", "", "0.0000000000001"][usize::try_from(other - 9).ok()?]
            )
        }
    }
    Some(())
}
