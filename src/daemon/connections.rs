//! The connections of the admin server: how many there may be, and how long each may take to send a request.
//!
//! hyper ends a connection that is slow with its headers or silent between requests. That alone does not keep
//! `/health` available, since thousands of connections cost a stranger nothing. So there is a limit. At the limit, the
//! connection that has waited longest without a complete request makes room for the newcomer. The gossip treats
//! strangers in the same way. A connection in its TLS handshake is one that has not sent a complete request.
//!
//! Requests that are being answered keep their connections, so they have a lower limit. Beyond it they are refused at once: a
//! caller that waited in the listen queue would keep health checks waiting behind it. So are large ones for which there is no [`Memory`].
//!
//! Invariants: file descriptors remain for the gossip and the stores, and connections for health checks, however many clients
//! there are.

use std::convert::Infallible;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::body::{Body, Bytes, to_bytes};
use axum::extract::Request;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::{BoxError, Router};
use firedrill_core::limits::{INBOUND_MAX, MEMBERS_MAX};
use firedrill_runtime::NodeHandle;
use hyper::body::{Body as _, Incoming};
use hyper::server::conn::http1;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, oneshot, watch};
use tracing::warn;

use crate::access::{Access, Rejection};
use crate::forward::{Budget, Misrouted, RECIPIENT, probe};
use crate::memory::{Charge, Memory, Purpose, Received, SMALL_BYTES_MAX};
use crate::netting::Refusal;
use crate::tls::Tls;

/// Most connections, if the system allows that many files.
const CONNECTIONS_MAX: u64 = 1_280;
/// One in this many connections is kept free of callers' requests, for health checks and refusals.
const SPARE_PARTS: usize = 5;
/// Most connections without a complete request. Anybody can open those, and each may buffer a head.
const WAITING_MAX: usize = 256;
/// The length of the listen queue. If a burst of callers overflows it, a health check has to repeat its SYN a second later.
const BACKLOG: u32 = 4_096;
/// How long a new connection is safe from newer ones, so that a burst does not close it before its request is read.
const GRACE: Duration = Duration::from_millis(50);
/// The same with TLS, whose handshake needs up to two more round trips and a signature.
const TLS_GRACE: Duration = Duration::from_millis(250);
/// Connections that are always allowed.
const CONNECTIONS_MIN: u64 = 16;
/// Files that the rest of the process may need: one connection from and one to every member, and some for stores, logs
/// and listeners.
const FILES_RESERVED: u64 = (INBOUND_MAX + MEMBERS_MAX + 64) as u64;
/// How long a client may take for its TLS handshake, and then for the headers of its first request.
const HEAD_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a client may take to send a body.
const BODY_TIMEOUT: Duration = Duration::from_secs(10);
/// Most bytes of a request's head: the longest list of accounts fits.
const HEAD_BYTES_MAX: usize = 128 * 1024;
/// How long to wait after a failed accept.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// How long a connection that has to make room may take before the next one is chosen.
const ROOM_PAUSE: Duration = Duration::from_millis(10);

/// What answers requests, and who may send them.
pub(crate) struct Server {
    pub(crate) access: Access,
    pub(crate) router: Router,
    pub(crate) misrouted: Misrouted,
    /// How long a connection may take from one response to the headers of the next request, or to read a large response.
    pub(crate) idle_timeout: Duration,
    pub(crate) node: NodeHandle,
    /// The handlers find this in the extensions of each request.
    pub(crate) tls: Option<Arc<Tls>>,
}

impl Server {
    /// Serves until `stopping` is set, then until every request under way is answered.
    pub(crate) async fn serve(self: Arc<Self>, listener: TcpListener, stopping: watch::Receiver<bool>) {
        let mut stop = stopping.clone();
        let connections = connections_max(self.misrouted.files_per_connection());
        let room = Arc::new(Room::new(connections));
        let accepting = async {
            loop {
                let stream = accept(&listener).await;
                let place = Arc::clone(&room).enter().await;
                let serving = Arc::clone(&self).converse(stream, place, stopping.clone());
                tokio::spawn(serving);
            }
        };
        tokio::select! {
            biased;
            () = until_set(&mut stop) => {}
            () = accepting => {}
            () = self.access.follow_files(&self.node) => {}
            () = self.follow_tls_files() => {}
            () = probe::probe_peers(&self.node, self.tls.as_deref()) => {}
        }
        drop(listener);
        // An error would mean that the semaphore was closed, which never happens.
        let _ = room.places.acquire_many(connections).await;
    }

    async fn follow_tls_files(&self) {
        match &self.tls {
            Some(tls) => _ = tokio::join!(tls.follow_files(), tls.watch_certificate(&self.node)),
            None => std::future::pending().await,
        }
    }

    /// Serves one connection until it ends, or has to make room.
    async fn converse(self: Arc<Self>, stream: TcpStream, place: Place, mut stopping: watch::Receiver<bool>) {
        let grace = if self.tls.is_some() { TLS_GRACE } else { GRACE };
        // A shutdown, too, leaves a new connection time to send its request.
        let stop = async {
            tokio::time::sleep(grace).await;
            until_set(&mut stopping).await;
        };
        let mut connection = pin!(self.handshake_and_answer(stream, &place, stop));

        if tokio::time::timeout(grace, connection.as_mut()).await.is_ok() {
            return;
        }
        place.eviction.is_allowed.store(true, Ordering::Relaxed);

        tokio::select! {
            biased;
            () = place.eviction.signal.notified() => {}
            () = connection => {}
        }
    }

    async fn handshake_and_answer(&self, stream: TcpStream, place: &Place, stop: impl Future<Output = ()>) {
        let mut stop = pin!(stop);
        let Some(tls) = &self.tls else { return self.answer_all(stream, place, stop).await };

        let accepted = tokio::select! {
            biased;
            accepted = tokio::time::timeout(HEAD_TIMEOUT, tls.accept(stream)) => accepted,
            () = stop.as_mut() => return,
        };
        if let Ok(Some(stream)) = accepted {
            self.answer_all(stream, place, stop).await;
        }
    }

    /// Answers the requests of one connection. After `stop`, it only finishes the current one.
    async fn answer_all(
        &self,
        stream: impl AsyncRead + AsyncWrite + Unpin + 'static,
        place: &Place,
        stop: impl Future<Output = ()>,
    ) {
        let has_request = AtomicBool::new(false);
        let answers = service_fn(|request| {
            has_request.store(true, Ordering::Relaxed);
            self.answer(request, place)
        });

        // hyper has one timeout for idle time and headers together. A client that has not sent any request gets less.
        let never_asks = async {
            tokio::time::sleep(HEAD_TIMEOUT).await;
            if has_request.load(Ordering::Relaxed) {
                std::future::pending().await
            }
        };
        let mut connection = pin!(
            http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(self.idle_timeout)
                .max_buf_size(HEAD_BYTES_MAX)
                .serve_connection(TokioIo::new(stream), answers)
        );

        // An error on a connection concerns only its client.
        tokio::select! {
            biased;
            _ = connection.as_mut() => return,
            () = never_asks => return,
            () = stop => connection.as_mut().graceful_shutdown(),
        }
        let _ = connection.await;
    }

    async fn answer(&self, request: Request<Incoming>, place: &Place) -> Result<Response, BoxError> {
        let (head, body) = request.into_parts();

        // A probe has its own authentication, and is answered from memory however busy the node is.
        if let Some(proof) = probe::answer(&self.node, &head.headers) {
            let _answering = place.answer()?;
            return Ok(proof);
        }
        let caller = match self.access.check(&head) {
            Ok(caller) => caller,
            Err(rejection) => return Ok(rejection.into_response()),
        };

        let is_forwarded = head.headers.contains_key(RECIPIENT);
        let purpose = if is_forwarded { Purpose::ForwardedRequest } else { Purpose::Request };
        let received = tokio::time::timeout(BODY_TIMEOUT, place.room.memory.receive(body, purpose)).await;
        let Received { bytes, charge } = match received.unwrap_or(Err(Rejection::SlowBody)) {
            Ok(Some(received)) => received,
            Ok(None) => return Ok(busy()),
            Err(rejection) => return Ok(rejection.into_response()),
        };
        let _answering = place.answer()?;

        // Health and metrics are answered from memory, so they cannot pile up.
        let is_exempt = head.uri.path().starts_with("/health") || head.uri.path() == "/metrics";
        let permits = u32::from(!is_exempt);
        let Ok(permit) = Arc::clone(&place.room.requests).try_acquire_many_owned(permits) else {
            return Ok(busy());
        };

        let is_read = head.method.is_safe();
        let mut request = Request::from_parts(head, Body::from(bytes));
        request.extensions_mut().insert(caller);
        request.extensions_mut().insert(place.room.forwards);
        if let Some(tls) = &self.tls {
            request.extensions_mut().insert(Arc::clone(tls));
        }

        let routed = TowerToHyperService::new(self.router.clone()).call(request);
        let work = async move {
            let _held = (permit, charge);
            let answer: Result<Response, Infallible> = routed.await;
            answer.unwrap_or_else(|never| match never {})
        };

        // hyper drops this future if the caller hangs up. The node still completes a change, which has to count until then.
        let response = if is_read { work.await } else { tokio::spawn(work).await? };
        Ok(self.count_until_sent(response, place, is_read && !is_exempt).await)
    }

    /// Charges a large response to the memory budget, and closes the connection if its caller does not read it in time.
    async fn count_until_sent(&self, response: Response, place: &Place, may_refuse: bool) -> Response {
        let length = usize::try_from(response.body().size_hint().lower()).unwrap_or(usize::MAX);
        if length <= SMALL_BYTES_MAX {
            return response;
        }

        let memory = &place.room.memory;
        let charge = if may_refuse {
            memory.try_charge(length, Purpose::ReadResponse)
        } else {
            Some(memory.charge(length))
        };
        let Some(charge) = charge else { return busy() };

        let (sent, until_sent) = oneshot::channel();
        let expiry = tokio::time::timeout(self.idle_timeout, until_sent);
        let eviction = Arc::clone(&place.eviction);
        tokio::spawn(async move {
            if expiry.await.is_err() {
                eviction.signal.notify_one();
            }
        });

        let (head, body) = response.into_parts();
        let bytes = to_bytes(body, length).await.expect("every route answers with a complete body");
        let unsent = Unsent { bytes, _charge: charge, _sent: sent };
        Response::from_parts(head, Body::from(Bytes::from_owner(unsent)))
    }
}

/// The body of a large response. hyper drops it when it has written the last byte.
struct Unsent {
    bytes: Bytes,
    _charge: Charge,
    _sent: oneshot::Sender<Infallible>,
}

impl AsRef<[u8]> for Unsent {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Refuses a request beyond the limit, and frees its connection.
fn busy() -> Response {
    let error = "this node is answering as many requests as it can hold".to_owned();
    let hint =
        "nothing was done; repeat the call with the same key, and check GET /health/netting if this persists";
    let refusal = Refusal::new(StatusCode::SERVICE_UNAVAILABLE, "SERVER.BUSY", error, hint);
    ([(header::CONNECTION, "close")], refusal).into_response()
}

/// Like [`TcpListener::bind`], with a longer listen queue.
pub(crate) fn listen(addr: SocketAddr) -> io::Result<TcpListener> {
    listen_with(addr, TcpSocket::new_v6)
}

fn listen_with(addr: SocketAddr, new_v6: fn() -> io::Result<TcpSocket>) -> io::Result<TcpListener> {
    let created = if addr.is_ipv4() { TcpSocket::new_v4() } else { new_v6() };
    if created.is_err() && addr.ip() == Ipv6Addr::UNSPECIFIED {
        // `[::]` stands for all addresses of both families, also where the kernel has no IPv6.
        return listen((Ipv4Addr::UNSPECIFIED, addr.port()).into());
    }

    let socket = created?;
    // On Windows, this option would allow taking over a port that is in use.
    socket.set_reuseaddr(cfg!(unix))?;
    socket.bind(addr)?;
    socket.listen(BACKLOG)
}

async fn until_set(flag: &mut watch::Receiver<bool>) {
    // An error means that the sender is gone, so nobody waits for the answer.
    let _ = flag.wait_for(|set| *set).await;
}

/// The next connection. A failed accept is no reason to stop.
async fn accept(listener: &TcpListener) -> TcpStream {
    loop {
        match listener.accept().await {
            Ok((stream, _)) => return stream,
            Err(why) => {
                warn!(%why, "the admin server could not accept a connection; it will try again");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// The places for connections, and the connections that are waiting in them.
struct Room {
    places: Arc<Semaphore>,
    /// The connections that have not sent a complete request, longest wait first.
    waiting: Mutex<Vec<Arc<Eviction>>>,
    /// Notified when a connection stops waiting or ends.
    freed: Notify,
    /// Permits for the requests that are being answered.
    requests: Arc<Semaphore>,
    memory: Memory,
    forwards: Budget,
}

/// How a connection is told to end for another.
#[derive(Default)]
struct Eviction {
    /// Set once [`GRACE`] has passed.
    is_allowed: AtomicBool,
    signal: Notify,
}

impl Room {
    fn new(places: u32) -> Self {
        let places = places as usize;
        let requests = places - places / SPARE_PARTS;
        assert!(requests < places, "callers must leave a connection for health checks");

        Self {
            places: Arc::new(Semaphore::new(places)),
            waiting: Mutex::default(),
            freed: Notify::new(),
            requests: Arc::new(Semaphore::new(requests)),
            memory: Memory::default(),
            forwards: Budget::of_server(requests),
        }
    }

    /// Takes a place for a newcomer. If there is none, the connection that has waited longest loses its place; those
    /// that are being answered keep theirs.
    async fn enter(self: Arc<Self>) -> Place {
        let permit = loop {
            // Created before the check, so that no notification is missed.
            let freed = self.freed.notified();
            if self.waiting().len() < WAITING_MAX
                && let Ok(permit) = Arc::clone(&self.places).try_acquire_owned()
            {
                break permit;
            }

            self.make_room();
            let _elapsed = tokio::time::timeout(ROOM_PAUSE, freed).await;
        };

        let eviction = Arc::default();
        self.waiting().push(Arc::clone(&eviction));
        Place { room: self, eviction, permit: Some(permit) }
    }

    fn make_room(&self) {
        let mut waiting = self.waiting();
        if let Some(oldest) = waiting.iter().position(|one| one.is_allowed.load(Ordering::Relaxed)) {
            waiting.remove(oldest).signal.notify_one();
        }
    }

    fn waiting(&self) -> MutexGuard<'_, Vec<Arc<Eviction>>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The place of one connection.
struct Place {
    room: Arc<Room>,
    eviction: Arc<Eviction>,
    permit: Option<OwnedSemaphorePermit>,
}

impl Place {
    /// Keeps the place while a request is answered.
    fn answer(&self) -> Result<Answering<'_>, MadeRoom> {
        if self.stop_waiting() { Ok(Answering(self)) } else { Err(MadeRoom) }
    }

    /// Whether it was waiting, and was not asked to end.
    fn stop_waiting(&self) -> bool {
        let mut waiting = self.room.waiting();
        let found = waiting.iter().position(|one| Arc::ptr_eq(one, &self.eviction));
        let was_waiting = found.map(|place| waiting.remove(place)).is_some();

        self.room.freed.notify_waiters();
        was_waiting
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        // The newcomer that is woken next has to find the place free, or it would evict another connection.
        drop(self.permit.take());
        self.stop_waiting();
    }
}

/// A request is being answered; after that, the connection waits for the next one.
struct Answering<'a>(&'a Place);

impl Drop for Answering<'_> {
    fn drop(&mut self) {
        self.0.room.waiting().push(Arc::clone(&self.0.eviction));
    }
}

/// The connection had to end for another just as its request was complete. Nothing was done.
#[derive(Debug, thiserror::Error)]
#[error("the connection was closed to make room for another")]
struct MadeRoom;

/// How many connections there may be, so that files remain for the other parts of the process. Raises the system's
/// limit if allowed.
#[cfg(unix)]
fn connections_max(files_each: u64) -> u32 {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let wanted = FILES_RESERVED + CONNECTIONS_MAX * files_each;
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let mut files = current.unwrap_or(u64::MAX);
    if files < wanted {
        let raised = maximum.map_or(wanted, |maximum| maximum.min(wanted));
        if setrlimit(Resource::Nofile, Rlimit { current: Some(raised), maximum }).is_ok() {
            files = raised;
        }
    }
    if files < FILES_RESERVED + CONNECTIONS_MIN * files_each {
        warn!(
            files,
            "this process may only open a few files, and a large cluster needs more: raise the limit to {wanted} \
             (ulimit -n, or LimitNOFILE= in systemd)"
        );
    }
    let connections =
        (files.saturating_sub(FILES_RESERVED) / files_each).clamp(CONNECTIONS_MIN, CONNECTIONS_MAX);
    u32::try_from(connections).unwrap_or(u32::MAX)
}

/// How many connections there may be.
#[cfg(not(unix))]
fn connections_max(_files_each: u64) -> u32 {
    u32::try_from(CONNECTIONS_MAX).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn without_ipv6_only_its_wildcard_falls_back_to_ipv4() {
        let bind = |addr: &str| listen_with(addr.parse().unwrap(), || Err(io::ErrorKind::Unsupported.into()));

        assert_eq!(bind("[::]:0").unwrap().local_addr().unwrap().ip(), Ipv4Addr::UNSPECIFIED);
        assert_eq!(bind("[::1]:0").unwrap_err().kind(), io::ErrorKind::Unsupported);
    }
}
