//! Access control of the admin server: every request passes here before anything else looks at it.
//!
//! GET and HEAD need any token. Everything else needs a write token, unless it is among the `PAYMENT_ROUTES`. So a route
//! that is added later is protected automatically. A node without configured tokens listens only on loopback. There anyone may read
//! and count, and all else needs the node's own token.
//!
//! Invariants: no answer and no log line contains a token; a node that was given tokens never serves without them,
//! even if their files become empty or unreadable.

mod own_token;
mod tokens;

use std::collections::BTreeSet;
use std::net::IpAddr;

use axum::extract::rejection::BytesRejection;
use axum::http::request::Parts;
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use firedrill_core::config::ServerConfig;
use firedrill_runtime::NodeHandle;
use serde::Serialize;
use tokio::sync::watch;

pub(crate) use self::own_token::OwnToken;
#[doc(hidden)]
pub use self::own_token::own_token;
use self::tokens::Source;
pub use self::tokens::Tokens;
use crate::admin::Json;
use crate::netting::BODY_HINT;
use crate::routes::Open;

const COUNTER_ROUTE: &str = "/counters/{name}";
/// The routes to which a payment token may POST.
pub(crate) const PAYMENT_ROUTES: [&str; 6] = [
    COUNTER_ROUTE,
    "/netting/scopes/{scope}/session",
    "/netting/scopes/{scope}/movements",
    "/netting/scopes/{scope}/batch",
    "/netting/scopes/{scope}/settle",
    "/netting/transfers",
];

/// What a token allows. Each role includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    Read,
    Payment,
    Write,
}

impl Role {
    fn needed_for(method: &Method, path: &str) -> Self {
        match *method {
            Method::GET | Method::HEAD => Self::Read,
            Method::POST if PAYMENT_ROUTES.iter().any(|route| is_match(route, path)) => Self::Payment,
            _ => Self::Write,
        }
    }
}

/// Like the router, this neither decodes nor normalises the path, so both find the same route.
fn is_match(route: &str, path: &str) -> bool {
    let mut segments = path.split('/');
    let fits =
        |expected: &str| segments.next().is_some_and(|sent| expected.starts_with('{') || sent == expected);
    route.split('/').all(fits) && segments.next().is_none()
}

/// Who has sent a request that may proceed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Caller {
    /// It may use only the open paths.
    Anonymous,
    /// It may read everything.
    Reader,
}

/// Where the tokens of a server come from.
#[derive(Debug)]
pub(crate) enum Credentials {
    Configured(Tokens),
    Own(Box<OwnToken>),
}

/// The rules of one server.
#[derive(Debug)]
pub(crate) struct Access {
    config: ServerConfig,
    /// Paths that can be read without a token.
    open: BTreeSet<&'static str>,
    tokens: watch::Sender<Tokens>,
    /// None if tokens are configured.
    own_token: Option<Box<OwnToken>>,
}

impl Access {
    /// The rules of a configuration, with the tokens loaded for it.
    pub(crate) fn new(
        config: &ServerConfig,
        credentials: Credentials,
        open: &[(&'static str, Open)],
    ) -> Self {
        let is_open = |open: Open| match open {
            Open::Health => config.open_health,
            Open::Metrics => config.open_metrics,
        };
        let (tokens, own_token) = match credentials {
            Credentials::Configured(tokens) => (tokens, None),
            Credentials::Own(own) => (own.tokens(), Some(own)),
        };

        Self {
            config: config.clone(),
            open: open.iter().filter(|(_, open)| is_open(*open)).map(|(path, _)| *path).collect(),
            tokens: watch::Sender::new(tokens),
            own_token,
        }
    }

    /// Whether a request may proceed. None of its body has been read.
    ///
    /// # Errors
    /// [`Rejection`] says why not.
    pub(crate) fn check(&self, request: &Parts) -> Result<Caller, Rejection> {
        self.check_host(request)?;
        let reads = matches!(request.method, Method::GET | Method::HEAD);
        if !reads && is_from_a_strange_page(&request.headers) {
            return Err(Rejection::Page);
        }

        let path = request.uri.path();
        if self.own_token.is_some() && (reads || is_match(COUNTER_ROUTE, path)) {
            return Ok(Caller::Reader);
        }

        let sent = bearer(&request.headers).ok_or(Rejection::NoToken);
        let role = sent.and_then(|sent| self.tokens.borrow().role_of(sent).ok_or(Rejection::UnknownToken));
        if role.is_err() && reads && self.open.contains(path) {
            return Ok(Caller::Anonymous);
        }

        let role = role?;
        if role >= Role::needed_for(&request.method, path) {
            return Ok(Caller::Reader);
        }
        Err(if role == Role::Payment { Rejection::PaymentsOnly } else { Rejection::ReadOnly })
    }

    /// A page can make its own host name resolve to our address, and the browser then treats it as the same origin.
    /// But the page cannot change the host name that the browser sends. A client that sends none is not a browser.
    fn check_host(&self, request: &Parts) -> Result<(), Rejection> {
        let told = request.headers.get_all(header::HOST).iter().map(HeaderValue::as_bytes);
        let in_target = request.uri.authority().map(|authority| authority.as_str().as_bytes());
        match told.chain(in_target).find(|host| !self.is_own(host)) {
            None => Ok(()),
            Some(strange) => Err(Rejection::Host(String::from_utf8_lossy(strange).into_owned())),
        }
    }

    fn is_own(&self, host: &[u8]) -> bool {
        let Ok(authority) = Authority::try_from(host) else { return false };
        let name = authority.host().trim_end_matches('.').to_ascii_lowercase();
        let address = name.trim_start_matches('[').trim_end_matches(']');
        name == "localhost" || address.parse::<IpAddr>().is_ok() || self.config.hosts.contains(&name)
    }

    /// Reads the token files again and again, for ever. Each is read by itself, so that a bad one holds up no other.
    pub(crate) async fn follow_files(&self, node: &NodeHandle) {
        let tokens = &self.tokens;
        if let Some(own) = &self.own_token {
            return own.follow(tokens).await;
        }

        tokio::join!(
            Source::read(&self.config).follow(tokens, node),
            Source::payment(&self.config).follow(tokens, node),
            Source::write(&self.config).follow(tokens, node),
        );
    }
}

/// The token that a request carries; none if there are several.
fn bearer(headers: &HeaderMap) -> Option<&[u8]> {
    let mut told = headers.get_all(header::AUTHORIZATION).iter();
    let (Some(value), None) = (told.next(), told.next()) else { return None };
    let (scheme, token) = value.as_bytes().split_at_checked("bearer ".len())?;
    scheme.eq_ignore_ascii_case(b"bearer ").then(|| token.trim_ascii())
}

/// A browser lets any page send requests to this machine, and says which page it is. Such requests may not change
/// anything.
fn is_from_a_strange_page(headers: &HeaderMap) -> bool {
    let told = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    let host = told("host");
    let is_own =
        |origin: &str| origin.split_once("://").is_some_and(|(_, authority)| Some(authority) == host);
    let is_strange = headers.contains_key(header::ORIGIN) && !told("origin").is_some_and(is_own);
    is_strange || told("sec-fetch-site") == Some("cross-site")
}

/// Why a request was rejected.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Rejection {
    #[error("this needs a token, and none was sent")]
    NoToken,
    #[error("the token is not valid here")]
    UnknownToken,
    #[error("this token may only read, and this call changes something")]
    ReadOnly,
    #[error("this token may only read, move money and count, and this call does something else")]
    PaymentsOnly,
    #[error("{0:?} is not one of this server's names")]
    Host(String),
    #[error("the request comes from a page of another site")]
    Page,
    #[error("the body cannot be read: {}", .0.body_text())]
    Body(BytesRejection),
    #[error("the body cannot be read: it is too long")]
    LongBody,
    #[error("the body cannot be read: {0}")]
    BrokenBody(hyper::Error),
    #[error("the body did not arrive in time")]
    SlowBody,
}

impl Rejection {
    /// Status, code and what to do.
    fn parts(&self) -> (StatusCode, &'static str, &'static str) {
        match self {
            Self::NoToken | Self::UnknownToken => (
                StatusCode::UNAUTHORIZED,
                "TOKEN.NEEDED",
                "send the header `Authorization: Bearer TOKEN`, with a token of [server] read_tokens, payment_tokens or write_tokens; \
                 if none is configured, `firedrilld --print-token` shows the one to use",
            ),
            Self::ReadOnly => (
                StatusCode::FORBIDDEN,
                "TOKEN.READ_ONLY",
                "send a token of [server] write_tokens; nothing was done",
            ),
            Self::PaymentsOnly => (
                StatusCode::FORBIDDEN,
                "TOKEN.PAYMENTS_ONLY",
                "check the method and the path, or send a token of [server] write_tokens; nothing was done",
            ),
            Self::Host(_) => (
                StatusCode::FORBIDDEN,
                "HOST.UNKNOWN",
                "use its IP address or localhost, or add the name to [server] hosts",
            ),
            Self::Page => (
                StatusCode::FORBIDDEN,
                "ORIGIN.FOREIGN",
                "nothing was done; call from a service or a command line, without an Origin header",
            ),
            Self::Body(why) => (why.status(), "OP.MALFORMED", BODY_HINT),
            Self::LongBody => (StatusCode::PAYLOAD_TOO_LARGE, "OP.MALFORMED", BODY_HINT),
            Self::BrokenBody(_) => (StatusCode::BAD_REQUEST, "OP.MALFORMED", BODY_HINT),
            Self::SlowBody => (
                StatusCode::REQUEST_TIMEOUT,
                "OP.MALFORMED",
                "nothing was done; send the body without a pause",
            ),
        }
    }
}

impl IntoResponse for Rejection {
    fn into_response(self) -> Response {
        #[derive(Serialize)]
        struct Body {
            code: &'static str,
            error: String,
            hint: &'static str,
        }
        let (status, code, hint) = self.parts();
        let mut response = (status, Json(Body { code, error: self.to_string(), hint })).into_response();
        if status == StatusCode::UNAUTHORIZED {
            let challenge = HeaderValue::from_static("Bearer realm=\"firedrill\"");
            response.headers_mut().insert(header::WWW_AUTHENTICATE, challenge);
        }
        response
    }
}
