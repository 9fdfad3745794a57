//! Forwards a request to the owner of its scope, for callers that cannot choose their node.
//!
//! Invariants: a request makes at most one hop, and only to a member, whose gossip is authenticated. It is sent at most once, with
//! the caller's key and credentials. Once it may have left this node, a failure is reported as an unknown outcome. Owners
//! that do not answer leave capacity for those that do. If either node serves TLS, nothing is sent in plain text.
//!
//! Spec: src/core/spec/netting.md, Forwarding.

mod client;
pub(crate) mod probe;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::Router;
use axum::body::{Body, Bytes, to_bytes};
use axum::extract::rejection::PathRejection;
use axum::extract::{FromRequest as _, OriginalUri, Path, Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use firedrill_core::id::{ClusterName, NodeId};
use firedrill_core::netting::machine::ANSWER_PATIENCE;
use firedrill_runtime::NodeHandle;
use firedrill_runtime::node::backend::Forwarded;
use firedrill_runtime::node::{Owner, Scope};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use tokio::time::{sleep, timeout};

pub(crate) use self::client::Client;
use crate::access::Rejection;
use crate::endpoint::{self, Endpoint};
use crate::netting::Refusal;
use crate::tls::Tls;

/// Marks a forwarded request, and names the cluster and the node that it is meant for.
pub(crate) const RECIPIENT: &str = "firedrill-forwarded-to";
/// Headers that describe one hop. A browser's `Origin` has been checked here, and would not match the owner's address.
const OF_ONE_HOP: [&str; 10] = [
    "connection",
    "content-length",
    "expect",
    "host",
    "keep-alive",
    "origin",
    "proxy-authorization",
    "te",
    "transfer-encoding",
    "upgrade",
];

/// Longer than the owner waits for its store, so that its own refusal arrives.
const ANSWER_TIMEOUT: Duration = ANSWER_PATIENCE.saturating_add(Duration::from_secs(2));
/// How often a request that waits checks whether take-over has removed its owner.
const REMOVAL_POLL: Duration = Duration::from_millis(250);
/// Most requests that wait for one owner.
const PER_OWNER_MAX: usize = 128;
/// Each owner can use one part in this many of the [`Budget`], even if others have exhausted it.
const GUARANTEED_PARTS: usize = 64;
/// Enough for a full batch in which every movement is refused.
const ANSWER_BYTES_MAX: usize = 16 << 20;

/// What a node does with a request for a scope that another node owns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Misrouted {
    /// Answers 421, with the owner's address.
    Refuse,
    /// Sends it to the owner, and passes the answer on. Every node has to mount the router under the same path,
    /// accept the same credentials, and publish its address as the fact `http`. This uses real sockets, also in a turmoil test.
    /// A mounted router forwards over plain HTTP, never to a node with TLS, and beyond loopback only with `server.allow_plain_http`.
    Forward,
}

impl Misrouted {
    /// The file descriptors to plan for each connection of the server. Half of its requests may have a connection to an owner, and
    /// as many are allowed for idle connections to other owners.
    pub(crate) const fn files_per_connection(self) -> u64 {
        match self {
            Self::Refuse => 1,
            Self::Forward => 2,
        }
    }
}

/// How many forwarded requests all owners share. The daemon's server puts this into the extensions of each request.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Budget(usize);

impl Budget {
    /// For the server of a service that embeds the node, whose limits are unknown.
    const EMBEDDED: Self = Self(2 * PER_OWNER_MAX);

    /// Half of a server's requests. Two nodes that used all of theirs to wait for each other could answer nothing.
    pub(crate) const fn of_server(requests_max: usize) -> Self {
        Self(requests_max / 2)
    }
}

/// The number of requests that wait for each owner. An owner without any has no entry.
#[derive(Default)]
struct UnderWay(Mutex<BTreeMap<NodeId, usize>>);

impl UnderWay {
    /// Counts a request until the result is dropped, unless the owner has its share already.
    fn admit<'a>(&'a self, owner: &'a NodeId, Budget(budget): Budget) -> Result<Admitted<'a>, Failure> {
        let mut counts = self.counts();
        let waiting = counts.get(owner).copied().unwrap_or(0);
        let free = budget.saturating_sub(counts.values().sum());

        // With a fixed share, a few stuck owners would take everything. This one shrinks with what is left.
        let share = free.max(budget / GUARANTEED_PARTS).clamp(1, PER_OWNER_MAX);
        if waiting >= share {
            return Err(Failure::NotSent(format!("{waiting} forwarded requests are waiting for it already")));
        }

        counts.insert(owner.clone(), waiting + 1);
        Ok(Admitted { under_way: self, owner })
    }

    fn counts(&self) -> MutexGuard<'_, BTreeMap<NodeId, usize>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct Admitted<'a> {
    under_way: &'a UnderWay,
    owner: &'a NodeId,
}

impl Drop for Admitted<'_> {
    fn drop(&mut self) {
        let mut counts = self.under_way.counts();
        let waiting = counts.get_mut(self.owner).expect("an admitted request is counted");

        *waiting -= 1;
        if *waiting == 0 {
            counts.remove(self.owner);
        }
    }
}

struct Forwarder {
    node: NodeHandle,
    cluster: ClusterName,
    misrouted: Misrouted,
    /// For requests that arrived without TLS.
    plain: Client,
    under_way: UnderWay,
}

/// Why the owner's answer is missing.
enum Failure {
    NotSent(String),
    Unknown(String),
}

/// Puts forwarding in front of routes that have a scope as their only parameter.
pub(crate) fn layer(
    routes: Router<NodeHandle>,
    node: &NodeHandle,
    misrouted: Misrouted,
) -> Router<NodeHandle> {
    let cluster = node.cluster().view().cluster;
    let forwarder = Forwarder {
        node: node.clone(),
        cluster,
        misrouted,
        plain: Client::plain(),
        under_way: UnderWay::default(),
    };
    routes.route_layer(from_fn_with_state(Arc::new(forwarder), route))
}

async fn route(
    State(forwarder): State<Arc<Forwarder>>,
    OriginalUri(uri): OriginalUri,
    scope: Result<Path<String>, PathRejection>,
    request: Request,
    next: Next,
) -> Response {
    let node = &forwarder.node;
    if let Some(recipient) = request.headers().get(RECIPIENT) {
        // The address of a node that has just died may belong to a node of another cluster by now.
        if *recipient != forwarder.recipient(node.node_id()) {
            return Failure::NotSent("another node has its address".to_owned()).into_response("of the scope");
        }
        return next.run(request).await;
    }

    // The handler answers whatever is invalid.
    if forwarder.misrouted == Misrouted::Refuse || request.method() != Method::POST {
        return next.run(request).await;
    }
    let foreign =
        scope.ok().and_then(|Path(scope)| Scope::new(&scope).ok()).filter(|scope| !node.owns(scope));
    let Some(owner) = foreign.and_then(|scope| node.owner(&scope).ok()) else {
        return next.run(request).await;
    };

    let budget = request.extensions().get().copied().unwrap_or(Budget::EMBEDDED);
    let tls = request.extensions().get::<Arc<Tls>>().cloned();
    let headers = request.headers().clone();
    let body = match Bytes::from_request(request, &()).await {
        Ok(body) => body,
        Err(why) => return Rejection::Body(why).into_response(),
    };

    let result = forwarder.send(tls.as_deref(), &owner, budget, &uri, headers, body).await;
    node.meter().forwarded(match result {
        Ok(_) => Forwarded::Answered,
        Err(Failure::NotSent(_)) => Forwarded::NotSent,
        Err(Failure::Unknown(_)) => Forwarded::Unknown,
    });
    result.unwrap_or_else(|failure| failure.into_response(owner.node.as_str()))
}

impl Forwarder {
    async fn send(
        &self,
        tls: Option<&Tls>,
        owner: &Owner,
        budget: Budget,
        uri: &Uri,
        headers: HeaderMap,
        body: Bytes,
    ) -> Result<Response, Failure> {
        let not_sent = |why: &str| Failure::NotSent(why.to_owned());
        let PathToPeer { client, address, is_tls } =
            path_to(&self.node, owner, tls, &self.plain).map_err(|why| not_sent(why.reason()))?;
        let _admitted = self.under_way.admit(&owner.node, budget)?;

        let request = Request::post(endpoint::url(is_tls, address, uri)).body(Body::from(body));
        let mut request = request.map_err(|why| not_sent(&why.to_string()))?;
        *request.headers_mut() = end_to_end(headers);
        request.headers_mut().insert(RECIPIENT, self.recipient(&owner.node));

        let late = |_| Failure::Unknown(format!("{address} was silent for {} s", ANSWER_TIMEOUT.as_secs()));
        tokio::select! {
            biased;
            answer = timeout(ANSWER_TIMEOUT, exchange(&client, address, request)) => answer.map_err(late)?,
            () = self.until_removed(&owner.node) => Err(Failure::Unknown("its scopes have moved to other nodes".to_owned())),
        }
    }

    /// The caller's retry can succeed from that moment on, so waiting for the timeout would only prolong its outage.
    async fn until_removed(&self, owner: &NodeId) {
        loop {
            sleep(REMOVAL_POLL).await;
            if self.node.reachability().is_removed(owner) {
                return;
            }
        }
    }

    fn recipient(&self, node: &NodeId) -> HeaderValue {
        let [cluster, node] =
            [self.cluster.as_str(), node.as_str()].map(|name| utf8_percent_encode(name, NON_ALPHANUMERIC));
        HeaderValue::try_from(format!("{cluster}/{node}")).expect("percent-encoded text is visible ASCII")
    }
}

/// How requests get to a peer.
struct PathToPeer {
    client: Client,
    address: SocketAddr,
    is_tls: bool,
}

/// Why nothing may be sent to a peer.
#[derive(Clone, Copy)]
enum NoPath {
    NotMember,
    /// Whether it is this node that has TLS.
    TlsDiffers(bool),
    NoAddress,
    /// The peer is on another machine, and tokens may not go there in clear text.
    Unencrypted,
}

impl NoPath {
    const fn reason(self) -> &'static str {
        match self {
            Self::NotMember => "it is not among the members that this node sees",
            Self::TlsDiffers(true) => "this node has TLS, and the owner does not: turn it on there",
            Self::TlsDiffers(false) => "the owner has TLS, and this node does not: turn it on here",
            Self::NoAddress => "it has no fact `http` with its IP address and port",
            Self::Unencrypted => {
                "the caller's token would reach it in clear text: turn TLS on, or set server.allow_plain_http on this node"
            }
        }
    }
}

fn path_to(node: &NodeHandle, peer: &Owner, tls: Option<&Tls>, plain: &Client) -> Result<PathToPeer, NoPath> {
    if !peer.is_member {
        return Err(NoPath::NotMember);
    }

    let Endpoint { address, is_tls } = Endpoint::of(node, peer);
    if is_tls != tls.is_some() {
        return Err(NoPath::TlsDiffers(tls.is_some()));
    }

    let address = address.ok_or(NoPath::NoAddress)?;
    if !is_tls && !address.ip().to_canonical().is_loopback() && !node.http_policy().allows_plain_http {
        return Err(NoPath::Unencrypted);
    }

    let client = tls.map_or_else(|| plain.clone(), Tls::client);
    Ok(PathToPeer { client, address, is_tls })
}

/// Reads the whole answer, so that the caller never gets half of one with the status 200.
async fn exchange(client: &Client, address: SocketAddr, request: Request) -> Result<Response, Failure> {
    let broken = || Failure::Unknown(format!("the connection to {address} broke"));

    let (head, body) = match client.request(request).await {
        Ok(answer) => answer.into_parts(),
        Err(why) if why.is_connect() => {
            return Err(Failure::NotSent(match client::tls_cause(&why) {
                Some(cause) => format!(
                    "the TLS handshake with {address} failed ({cause}): check its certificate against \
                     tls_ca_file and tls_peer_name of this node"
                ),
                None => format!("{address} accepts no connection"),
            }));
        }
        Err(_) => return Err(broken()),
    };
    let body = to_bytes(Body::new(body), ANSWER_BYTES_MAX).await.map_err(|_| broken())?;

    // The handlers' own 404 has a code. This one would look like a final answer.
    let has_code =
        || serde_json::from_slice::<serde_json::Value>(&body).is_ok_and(|json| json["code"].is_string());
    if head.status == StatusCode::NOT_FOUND && !has_code() {
        return Err(Failure::NotSent(format!(
            "{address} has no such route: mount the admin API under one path on all nodes"
        )));
    }
    Ok((head.status, end_to_end(head.headers), body).into_response())
}

fn end_to_end(mut headers: HeaderMap) -> HeaderMap {
    for name in OF_ONE_HOP {
        headers.remove(name);
    }
    headers
}

impl Failure {
    fn into_response(self, owner: &str) -> Response {
        let (code, error) = match self {
            Self::NotSent(why) => {
                ("OWNER.UNREACHABLE", format!("this request has not reached the owner {owner}: {why}"))
            }
            Self::Unknown(why) => {
                ("OUTCOME.UNKNOWN", format!("the owner {owner} did not answer, and may have done it: {why}"))
            }
        };

        let hint = "repeat the call with the same key; GET /members shows whether the owner is up";
        Refusal::new(StatusCode::SERVICE_UNAVAILABLE, code, error, hint).into_response()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stuck_owners_leave_a_share_for_each_other_owner_and_give_theirs_back() {
        let owners: Vec<_> = (0..9).map(|n| NodeId::new(&format!("n{n}")).unwrap()).collect();
        let under_way = UnderWay::default();

        let fill = |owner| (0..1_000).filter_map(|_| under_way.admit(owner, Budget(512)).ok()).collect();
        let admitted: Vec<Vec<_>> = owners.iter().map(fill).collect();
        assert_eq!(admitted.iter().map(Vec::len).collect::<Vec<_>>(), [128, 128, 128, 64, 32, 16, 8, 8, 8]);

        drop(admitted);
        assert!(under_way.counts().is_empty());
    }
}
