//! Refusals of netting requests as answers: a code, what is wrong, and what to do.
//!
//! Spec: src/core/spec/netting.md, Refusals.

use std::net::SocketAddr;

use axum::extract::rejection::PathRejection;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use firedrill_core::id::NodeId;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::movement::MovementError;
use firedrill_core::netting::names::{Key, Scope};
use firedrill_runtime::node::CallError;
use serde::Serialize;

use crate::admin::Json;

/// What is wrong with a request itself.
pub(super) const MALFORMED: &str = "OP.MALFORMED";
/// Seconds after which to retry a store that was away.
const RETRY_AFTER: HeaderValue = HeaderValue::from_static("1");

/// What to do about a key that the store does not have.
const UNKNOWN_HINT: &str = "if it was sent just now and not answered, send it again with the same key; one that is older than netting.archive.after_days has left the database, and would count again";
/// What to do about a movement that is not what was written.
const MOVEMENT_HINT: &str = "do not send it again under another key; copy just that row of the table movements from a backup, with \
                             its checksum, then POST /netting/sessions/ID/recover; until then, nothing more of its session is \
                             posted";

/// Why a request was refused.
#[derive(Debug)]
pub(crate) struct Refusal {
    pub(super) status: StatusCode,
    pub(super) code: &'static str,
    pub(super) error: String,
    pub(super) hint: &'static str,
    elsewhere: Option<Box<Elsewhere>>,
    /// The last settled session that a follower and the store have in common.
    resume: Option<u64>,
}

/// Where it is accepted.
#[derive(Debug)]
struct Elsewhere {
    owner: NodeId,
    address: Option<SocketAddr>,
    location: Option<String>,
}

impl Refusal {
    /// The netting's error.
    fn of(why: &NettingError) -> Self {
        let (status, hint) = match why {
            NettingError::Misrouted { .. } => {
                (StatusCode::MISDIRECTED_REQUEST, "send the same request to the address of the owner")
            }
            NettingError::Malformed(_) | NettingError::Unbalanced(_) => (
                StatusCode::UNPROCESSABLE_ENTITY,
                "correct the legs; nothing was accepted, and the key is free",
            ),
            NettingError::Conflict(_) => (
                StatusCode::CONFLICT,
                "nothing was accepted; a retry has the same legs, another movement needs another key",
            ),
            NettingError::InsufficientFunds { .. } => (
                StatusCode::PAYMENT_REQUIRED,
                "GET /netting/balances?account=NAME shows what the wallet has, and how much of it is reserved; what unsettled sessions give it comes later",
            ),
            NettingError::Pending(_) => (
                StatusCode::SERVICE_UNAVAILABLE,
                "repeat the call with the same key; POST /netting/scopes/SCOPE/settle ends the session that gives it",
            ),
            NettingError::Settled(_) => (StatusCode::CONFLICT, "repeat the call with the same key"),
            NettingError::UnknownSession(_) => {
                (StatusCode::NOT_FOUND, "GET /netting/orphans lists sessions that are not settled")
            }
            NettingError::ChainBroken { .. } => (StatusCode::INTERNAL_SERVER_ERROR, MOVEMENT_HINT),
            NettingError::Altered(_) => (
                StatusCode::INTERNAL_SERVER_ERROR,
                "nothing was done; find out who altered it, then POST /netting/reconcile restores it or says why not; if the \
                 account stays refused, the end of its statement is gone, or an older node wrote after an upgrade: stop every node, and run \
                 firedrilld --repair",
            ),
            NettingError::Overflow { .. } => (
                StatusCode::INTERNAL_SERVER_ERROR,
                "somebody has to look at the session; until then, nothing of it is posted",
            ),
            NettingError::Unavailable | NettingError::Busy(_) => (
                StatusCode::SERVICE_UNAVAILABLE,
                "repeat the call with the same key; this node's log says why",
            ),
            NettingError::Lost(_) => (
                StatusCode::SERVICE_UNAVAILABLE,
                "repeat the call; movements that were reported as accepted may be gone, and recording them again \
                 with the same keys finds out",
            ),
            NettingError::Off => {
                (StatusCode::NOT_FOUND, "set enabled and nodes in [netting], the same on every node")
            }
            NettingError::Departed => (
                StatusCode::SERVICE_UNAVAILABLE,
                "nothing was accepted; repeat the call when the node is back",
            ),
            NettingError::Confused | _ => (StatusCode::INTERNAL_SERVER_ERROR, "this node's log may say more"),
        };
        Self { status, code: why.code(), error: why.to_string(), hint, elsewhere: None, resume: None }
    }

    /// What is wrong with the form of a request.
    pub(super) fn malformed(status: StatusCode, error: String, hint: &'static str) -> Self {
        Self { status, code: MALFORMED, error, hint, elsewhere: None, resume: None }
    }

    /// The same, with something else to do about it.
    pub(super) fn hinting(self, hint: &'static str) -> Self {
        Self { hint, ..self }
    }

    /// The same, with where in the request it is.
    pub(super) fn at(self, place: &str) -> Self {
        Self { error: format!("{place}: {}", self.error), ..self }
    }

    /// There is no movement with this key.
    pub(super) fn unknown_movement(scope: &Scope, key: &Key) -> Self {
        Self {
            status: StatusCode::NOT_FOUND,
            code: "MOVEMENT.UNKNOWN",
            error: format!("scope {scope:?} has no movement {key:?}"),
            hint: UNKNOWN_HINT,
            elsewhere: None,
            resume: None,
        }
    }

    pub(crate) fn new(status: StatusCode, code: &'static str, error: String, hint: &'static str) -> Self {
        Self { status, code, error, hint, elsewhere: None, resume: None }
    }

    /// There is no transfer with this key.
    pub(super) fn unknown_transfer(key: &Key) -> Self {
        Self::new(
            StatusCode::NOT_FOUND,
            "TRANSFER.UNKNOWN",
            format!("there is no transfer {key:?}"),
            UNKNOWN_HINT,
        )
    }

    /// Where the owner accepts the same request.
    pub(super) fn for_the_owner(
        self,
        owner: NodeId,
        address: Option<SocketAddr>,
        location: Option<String>,
    ) -> Self {
        Self { elsewhere: Some(Box::new(Elsewhere { owner, address, location })), ..self }
    }
}

impl From<CallError> for Refusal {
    fn from(why: CallError) -> Self {
        let (status, hint) = match &why {
            CallError::Netting(why) => return Self::of(why),
            CallError::StoreRefused(_) => (
                StatusCode::SERVICE_UNAVAILABLE,
                "repeat the call when GET /health/commit answers 200; keep the key, since an earlier attempt may have taken effect",
            ),
            CallError::MovementAltered { .. } => (StatusCode::INTERNAL_SERVER_ERROR, MOVEMENT_HINT),
            CallError::TransferOverflow(_) => {
                (StatusCode::INTERNAL_SERVER_ERROR, "nothing was moved; check the balances of its accounts")
            }
            CallError::PostingsUnlisted { .. } => (
                StatusCode::INTERNAL_SERVER_ERROR,
                "no balance was changed; make sure that your callers made these postings, stop every node, and run firedrilld --repair",
            ),
            CallError::StatementArchived { .. } => (
                StatusCode::GONE,
                "ask for that time or a later one; earlier postings are in the files of netting.archive.folder",
            ),
            CallError::HistoryChanged { .. } => (
                StatusCode::CONFLICT,
                "results that you saw after detail.resume, or any if that is missing, may be undone: follow again from there, or from \
                 0, and record the movements that are missing again, under their keys",
            ),
            CallError::Unstorable { .. } => (
                StatusCode::UNPROCESSABLE_ENTITY,
                "nothing was done; use another name, or have the ledger moved to a database with ENCODING 'UTF8'",
            ),
            CallError::ListManaged => (
                StatusCode::CONFLICT,
                "start a node to add it; to remove it, stop it or POST /netting/nodes/NODE/evict",
            ),
            CallError::EvictionRefused { .. } => (
                StatusCode::CONFLICT,
                "the component netting:takeover of GET /health shows the listed and the evicted nodes",
            ),
            // A request names fewer accounts than a call may.
            CallError::TooManyAccounts | _ => {
                (StatusCode::INTERNAL_SERVER_ERROR, "this node's log may say more")
            }
        };

        let resume = if let CallError::HistoryChanged { resume, .. } = why { resume } else { None };
        Self { resume, ..Self::new(status, why.code(), why.to_string(), hint) }
    }
}

impl From<MovementError> for Refusal {
    fn from(why: MovementError) -> Self {
        Self::of(&NettingError::from(why))
    }
}

impl From<PathRejection> for Refusal {
    fn from(why: PathRejection) -> Self {
        Self::malformed(why.status(), why.body_text(), "percent-encode the path as UTF-8")
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        #[derive(Serialize)]
        struct Body {
            code: &'static str,
            error: String,
            hint: &'static str,
            #[serde(skip_serializing_if = "Option::is_none")]
            owner: Option<NodeId>,
            #[serde(skip_serializing_if = "Option::is_none")]
            address: Option<SocketAddr>,
            #[serde(skip_serializing_if = "Option::is_none")]
            detail: Option<Detail>,
        }
        #[derive(Serialize)]
        #[serde(rename_all = "snake_case")]
        enum Detail {
            Owner(NodeId),
            Resume(u64),
        }
        let Self { status, code, error, hint, elsewhere, resume } = self;
        let (owner, address, location) = elsewhere.map_or((None, None, None), |elsewhere| {
            (Some(elsewhere.owner), elsewhere.address, elsewhere.location)
        });
        let detail = owner.clone().map(Detail::Owner).or(resume.map(Detail::Resume));
        let mut response = (status, Json(Body { code, error, hint, owner, address, detail })).into_response();
        if let Some(location) = location.and_then(|location| HeaderValue::from_str(&location).ok()) {
            response.headers_mut().insert(header::LOCATION, location);
        }
        if status == StatusCode::SERVICE_UNAVAILABLE {
            response.headers_mut().insert(header::RETRY_AFTER, RETRY_AFTER);
        }
        response
    }
}
