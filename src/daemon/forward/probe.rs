//! Probes the path on which this node would forward to each peer, for take-over.
//!
//! A probe and its answer are signed with the random number that identifies the peer's process in the ledger. So only that process
//! counts as reached, and neither depends on a token or a secret that an operator may be rotating.
//!
//! Invariants: this reports only successes, and the core decides how long a peer may go without one. Each probe opens a new
//! connection. An established one outlasts an expired certificate, a new firewall rule or a listener that accepts no more, but
//! forwarding needs a new one whenever its pool is busy.
//!
//! Spec: src/core/spec/netting.md, Unreachable nodes.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use firedrill_core::id::NodeId;
use firedrill_core::netting::takeover::{PROBE_INTERVAL, ProbeTarget};
use firedrill_runtime::NodeHandle;
use firedrill_runtime::node::backend::random_seed;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tracing::warn;

use super::{Client, Failure, NoPath, PathToPeer, exchange, path_to};
use crate::endpoint;
use crate::tls::Tls;

/// In a request `CHALLENGE.SIGNATURE`, and in a response `SIGNATURE`. Both are 64-bit numbers in hexadecimal.
const HEADER: &str = "firedrill-probe";
/// A node that does not recognise the signature treats the probe as this request, which changes nothing.
const PATH: &str = "/health/ready";
/// Later probes do not wait for this one, so a slow answer still counts.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// A restart of a peer makes fewer probes fail in a row than this. Afterwards, one in `WARN_EVERY` is logged.
const WARN_AFTER: u32 = 4;
const WARN_EVERY: u32 = 60;

#[derive(Clone, Copy)]
enum Message {
    Probe,
    Answer,
}

fn signature(boot: u64, message: Message, challenge: u64) -> u64 {
    let mut mac =
        Hmac::<Sha256>::new_from_slice(&boot.to_be_bytes()).expect("HMAC takes a key of any length");
    mac.update(&[message as u8]);
    mac.update(&challenge.to_be_bytes());

    let digest = mac.finalize().into_bytes();
    u64::from_be_bytes(*digest.first_chunk().expect("SHA-256 has 32 bytes"))
}

fn number(text: &str) -> Option<u64> {
    u64::from_str_radix(text, 16).ok()
}

fn header_value(text: String) -> HeaderValue {
    HeaderValue::try_from(text).expect("hexadecimal digits are visible ASCII")
}

/// The response to a request, if that is a probe of this process.
pub(crate) fn answer(node: &NodeHandle, headers: &HeaderMap) -> Option<Response> {
    let (challenge, signed) = headers.get(HEADER)?.to_str().ok()?.split_once('.')?;
    let challenge = number(challenge)?;
    let boot = node.reachability().boot()?;
    if number(signed)? != signature(boot, Message::Probe, challenge) {
        return None;
    }

    let proof = header_value(format!("{:x}", signature(boot, Message::Answer, challenge)));
    Some((StatusCode::NO_CONTENT, [(HEADER, proof)]).into_response())
}

/// Probes the peers that take-over names, for ever. It names none unless this node forwards.
pub(crate) async fn probe_peers(node: &NodeHandle, tls: Option<&Tls>) {
    if node.reachability().boot().is_none() {
        return std::future::pending().await;
    }

    let plain = Client::plain();
    let mut under_way = JoinSet::new();
    let mut failures = Failures::default();
    loop {
        while let Some(ended) = under_way.try_join_next() {
            if let Ok((peer, outcome)) = ended {
                failures.note(peer, outcome);
            }
        }

        for target in node.reachability().probe_targets() {
            let Ok(peer) = node.locate(target.node.clone()) else { continue };

            match path_to(node, &peer, tls, &plain) {
                Ok(path) => {
                    let node = node.clone();
                    under_way.spawn(async move { (target.node.clone(), probe(&node, target, path).await) });
                }
                // Turning TLS on or off passes through this state on every node, and ends with the rollout.
                Err(NoPath::TlsDiffers(_)) => node.reachability().probed(target),
                Err(why) => failures.note(target.node, Err(why.reason().to_owned())),
            }
        }
        sleep(PROBE_INTERVAL).await;
    }
}

/// The error says why the target was not reached.
async fn probe(node: &NodeHandle, target: ProbeTarget, path: PathToPeer) -> Result<(), String> {
    let challenge = random_seed().map_err(|why| why.to_string())?.rng().u64();
    let signed = format!("{challenge:x}.{:x}", signature(target.boot, Message::Probe, challenge));

    let url = endpoint::url(path.is_tls, path.address, &Uri::from_static(PATH));
    let request = Request::get(url).header(HEADER, header_value(signed)).body(Body::empty());
    let request = request.map_err(|why| why.to_string())?;

    let client = path.client.unpooled();
    let response = match timeout(ANSWER_TIMEOUT, exchange(&client, path.address, request)).await {
        Ok(Ok(response)) => response,
        Ok(Err(Failure::NotSent(why) | Failure::Unknown(why))) => return Err(why),
        Err(_) => return Err(format!("{} is silent", path.address)),
    };

    let proof = response.headers().get(HEADER).and_then(|proof| number(proof.to_str().ok()?));
    if proof != Some(signature(target.boot, Message::Answer, challenge)) {
        return Err(format!("another process answers at {}", path.address));
    }

    node.reachability().probed(target);
    Ok(())
}

/// How many probes of each peer have failed in a row.
#[derive(Default)]
struct Failures(BTreeMap<NodeId, u32>);

impl Failures {
    fn note(&mut self, peer: NodeId, outcome: Result<(), String>) {
        let Err(why) = outcome else {
            self.0.remove(&peer);
            return;
        };

        let count = self.0.entry(peer.clone()).or_default();
        *count = count.wrapping_add(1);
        if *count % WARN_EVERY == WARN_AFTER {
            warn!(%peer, why, "probes of this peer fail, so calls cannot be forwarded to it");
        }
    }
}
