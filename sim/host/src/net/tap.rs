//! Follows the connections between this host and others, and reports their exchanges.
//!
//! Invariant: a tap only reads. A run is the same with and without it.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use firedrill::orchestrator::{self, Caller, ConnectionNumber, ExchangeId, Traffic};
use firedrill::scenario::{Operation, RequestKind};
use firedrill_world::{Duration, HostIx, Instant};

use super::Network;
use super::calls::{CallEvent, CallTap};
use super::tcp::Stream;
use crate::protocols::{Decoder, Outcome, Progress, Protocol, Request, Sequence};
use crate::workloads::effects::CallOutcome;

/// Where the testbed's repetitions of a request come from. Its probes have another address, and are nobody's work.
pub(crate) const REPEATER: Ipv4Addr = Ipv4Addr::new(10, 255, 0, 2);
/// A longer request is not kept for a repetition.
const REPEATABLE_BYTES_MAX: usize = 8 * 1024;

/// A caller that closes sooner than this after its last bytes has said farewell, and has not waited for a reply.
const WAITED_MIN: Duration = Duration::from_millis(10);

/// A request that has just arrived, or a reply that has just been written. A breakpoint may wait for it.
#[derive(Debug, Clone)]
pub(crate) struct Message {
    /// `Request` or `Reply`.
    pub(crate) operation: Operation,
    pub(crate) connection: ConnectionNumber,
    pub(crate) caller: HostIx,
    pub(crate) port: u16,
    pub(crate) kind: RequestKind,
    /// What was decoded, unless it is a reply.
    pub(crate) request: Option<Request>,
}

/// Where a tap puts what it has seen.
pub(super) struct Seen<'a> {
    pub(super) traffic: &'a mut Vec<Traffic>,
    pub(super) messages: &'a mut Vec<Message>,
    pub(super) calls: &'a mut Vec<CallEvent>,
}

/// A request whose reply has not been written.
#[derive(Debug)]
struct Pending {
    number: u64,
    kind: RequestKind,
    is_http: bool,
}

/// One end of a connection.
#[derive(Debug)]
pub(super) enum Tap {
    Server(Box<ServerTap>),
    Caller(CallerTap),
}

/// The end that has connected. It decodes nothing, and only notices that no reply has come.
#[derive(Debug)]
pub(super) struct CallerTap {
    server: HostIx,
    received: u64,
    /// Since when it has waited for the connection, or for a reply.
    waits_since: Option<Instant>,
    is_open: bool,
    is_over: bool,
}

/// The end that has accepted.
#[derive(Debug)]
pub(super) struct ServerTap {
    decoder: Decoder,
    connection: ConnectionNumber,
    caller: Caller,
    port: u16,
    /// Whether the caller is a host of another service.
    is_of_other_service: bool,
    /// How many bytes the decoder has had from the caller, and how many have been sent to it.
    received: u64,
    pub(super) written: u64,
    /// Whether the program has not read since the last request arrived.
    pub(super) is_unread: bool,
    /// `None` unless calls are followed, and the protocol may be HTTP.
    calls: Option<CallTap>,
    /// Empty between calls, and kept for its allocation.
    progress: Vec<Progress>,
    sequence: Sequence,
    /// The decoder bounds their number.
    pending: VecDeque<Pending>,
}

impl Network {
    /// Who is at an address, if its requests are reported.
    pub(super) fn caller_at(&self, address: IpAddr) -> Option<Caller> {
        let address = address.to_canonical();
        if !self.is_tapped || self.hosts.is_own(address) {
            return None;
        }
        if address == REPEATER {
            return Some(Caller::Testbed);
        }

        self.host_at(address).map(Caller::Host)
    }

    pub(super) fn tap_of_server(&self, stream: &Stream, caller: Caller, port: u16) -> Tap {
        let mut tap = ServerTap::new(stream, caller, port);
        tap.is_of_other_service = matches!(caller, Caller::Host(host) if !self.replicas.contains(&host.0));
        if tap.is_of_other_service && self.follows_calls {
            tap.calls = Some(CallTap::new(tap.connection));
        }
        Tap::Server(Box::new(tap))
    }

    pub(crate) fn host_at(&self, address: IpAddr) -> Option<HostIx> {
        self.hosts.all().iter().position(|(_, known)| *known == address.to_canonical()).map(HostIx)
    }
}

impl Tap {
    pub(super) const fn of_caller(now: Instant, server: HostIx) -> Self {
        Self::Caller(CallerTap {
            server,
            received: 0,
            waits_since: Some(now),
            is_open: false,
            is_over: false,
        })
    }

    /// Comes after each change of the stream. Behind a gateway, `plaintext` is what that has taken from the stream.
    pub(super) fn follow(
        &mut self,
        now: Instant,
        stream: &Stream,
        plaintext: Option<&[u8]>,
        seen: &mut Seen<'_>,
    ) {
        match self {
            Self::Server(tap) => tap.follow(stream, plaintext, seen),
            Self::Caller(tap) => tap.follow(now, stream, seen.traffic),
        }
    }

    /// The program has written these bytes. Behind a gateway, `sent` is how many that has had for the wire in all.
    pub(super) fn write(&mut self, now: Instant, bytes: &[u8], sent: Option<u64>, seen: &mut Seen<'_>) {
        match self {
            Self::Server(tap) => tap.write(bytes, sent, seen),
            Self::Caller(tap) => tap.waits_since = tap.waits_since.or(Some(now)),
        }
    }
}

impl CallerTap {
    fn follow(&mut self, now: Instant, stream: &Stream, traffic: &mut Vec<Traffic>) {
        if stream.arrived() > self.received || stream.has_opened() != self.is_open {
            self.waits_since = None;
        }
        self.received = stream.arrived();
        self.is_open = stream.has_opened();

        if self.is_over || !(stream.has_failed() || stream.is_closed()) {
            return;
        }
        self.is_over = true;

        let is_broken = stream.error().is_some();
        if is_broken && self.is_open {
            traffic.push(Traffic::Broken(ConnectionNumber(stream.id()), self.received));
        }

        let is_cut_short = is_broken || stream.has_ended() && !stream.has_failed();
        if self.waits_since.is_some_and(|since| is_cut_short || now.since(since) >= WAITED_MIN) {
            traffic.push(Traffic::Failed(self.server));
        }
    }
}

impl ServerTap {
    fn new(stream: &Stream, caller: Caller, port: u16) -> Self {
        Self {
            decoder: Decoder::default(),
            connection: ConnectionNumber(stream.id()),
            caller,
            port,
            is_of_other_service: false,
            received: 0,
            written: 0,
            is_unread: false,
            calls: None,
            progress: Vec::new(),
            sequence: Sequence::default(),
            pending: VecDeque::new(),
        }
    }

    /// Takes in what has arrived, whether or not the program ever reads it, and notices the end of the connection.
    fn follow(&mut self, stream: &Stream, plaintext: Option<&[u8]>, seen: &mut Seen<'_>) {
        let arrived = plaintext.map_or_else(|| stream.arrived_since(self.received), |bytes| [bytes, &[]]);

        for bytes in arrived.into_iter().filter(|bytes| !bytes.is_empty()) {
            self.received += bytes.len() as u64;
            self.decoder.request_bytes(bytes, &mut self.progress);
            self.note_requests(bytes, seen.messages);
            self.calls.take_if(|calls| !calls.receive(bytes, seen.calls));
            self.report(bytes, seen);
        }

        if stream.is_shut() || stream.has_failed() {
            self.decoder.close(&mut self.progress);
            self.report(&[], seen);
        }
    }

    fn write(&mut self, bytes: &[u8], sent: Option<u64>, seen: &mut Seen<'_>) {
        if let Some(outcome) = CallOutcome::of_reply(bytes) {
            self.end_call(outcome, seen.calls);
        }

        self.written = sent.unwrap_or(self.written + bytes.len() as u64);
        self.decoder.reply_bytes(bytes, &mut self.progress);
        self.note_replies(bytes, seen.messages);
        self.report(&[], seen);
    }

    /// The kind of the HTTP request of another service that waits for its reply, if there is exactly one.
    pub(super) fn open_request(&self) -> Option<&str> {
        let only = self.pending.front().filter(|_| self.pending.len() == 1 && self.is_of_other_service)?;
        if let (RequestKind::Decoded(kind), true) = (&only.kind, only.is_http) { Some(kind) } else { None }
    }

    /// Gives the oldest call that waits for its reply an outcome.
    pub(super) fn end_call(&mut self, outcome: CallOutcome, events: &mut Vec<CallEvent>) {
        if let Some((calls, oldest)) = self.calls.as_mut().zip(self.pending.front()) {
            calls.end(oldest.number, outcome, events);
        }
    }

    fn note_requests(&mut self, arrived: &[u8], messages: &mut Vec<Message>) {
        for progress in &self.progress {
            let Progress::Asked { number, request } = progress else { continue };
            let kind = if request.protocol == Protocol::Bytes {
                RequestKind::Place(self.sequence.next(arrived))
            } else {
                RequestKind::Decoded(request.kind.clone())
            };

            self.is_unread = true;
            self.calls.take_if(|_| request.protocol != Protocol::Http);

            let message = self.message(Operation::Request, kind.clone());
            messages.extend(message.map(|message| Message { request: Some(request.clone()), ..message }));
            self.pending.push_back(Pending {
                number: *number,
                kind,
                is_http: request.protocol == Protocol::Http,
            });
        }
    }

    fn note_replies(&mut self, written: &[u8], messages: &mut Vec<Message>) {
        let ended = self.progress.iter().filter_map(|progress| match progress {
            Progress::Ended { number, .. } => Some(*number),
            Progress::Asked { .. } => None,
        });

        // An HTTP reply may end only with its connection, and the work is done when its status line is written.
        let is_final_status =
            written.starts_with(b"HTTP/1.") && written.get("HTTP/1.1 ".len()) != Some(&b'1');
        let begun = self.pending.front().filter(|oldest| oldest.is_http && is_final_status);
        let last_answered = ended.max().max(begun.map(|oldest| oldest.number));

        while let Some(answered) = self.pending.pop_front_if(|oldest| Some(oldest.number) <= last_answered) {
            messages.extend(self.message(Operation::Reply, answered.kind));
        }
    }

    fn message(&self, operation: Operation, kind: RequestKind) -> Option<Message> {
        let Caller::Host(caller) = self.caller else { return None };
        Some(Message { operation, connection: self.connection, caller, port: self.port, kind, request: None })
    }

    /// `arrived` are the bytes that have caused the progress.
    fn report(&mut self, arrived: &[u8], seen: &mut Seen<'_>) {
        let is_whole_get = self.progress.len() == 1 && is_whole_get(arrived);

        for progress in self.progress.drain(..) {
            seen.traffic.push(match progress {
                Progress::Asked { number, request } => {
                    let is_repeatable = is_whole_get && request.protocol == Protocol::Http;
                    let request = orchestrator::Request {
                        caller: self.caller,
                        port: self.port,
                        kind: (request.protocol != Protocol::Bytes).then_some(request.kind),
                        is_http: request.protocol == Protocol::Http,
                        may_block: request.may_block,
                        repeatable: is_repeatable.then(|| Arc::from(arrived)),
                    };
                    Traffic::Asked(ExchangeId(self.connection, number), request)
                }
                Progress::Ended { number, outcome } => {
                    self.pending.pop_front_if(|oldest| oldest.number == number);

                    // This counts only if the status line was not written in one piece.
                    let of_call =
                        if outcome == Outcome::Success { CallOutcome::Done } else { CallOutcome::Unknown };
                    self.calls.iter_mut().for_each(|calls| calls.end(number, of_call, seen.calls));

                    let outcome = match outcome {
                        Outcome::Success => orchestrator::Outcome::Success,
                        Outcome::Rejected => orchestrator::Outcome::Rejected,
                        Outcome::ServerError => orchestrator::Outcome::ServerError,
                        Outcome::Unanswered => orchestrator::Outcome::Unanswered,
                    };
                    Traffic::Ended(ExchangeId(self.connection, number), outcome, self.written)
                }
            });
        }
    }
}

/// Whether these bytes are exactly one `GET` without a body. A server would wait for a body that came in a later segment.
fn is_whole_get(bytes: &[u8]) -> bool {
    if bytes.len() > REPEATABLE_BYTES_MAX || !bytes.starts_with(b"GET ") {
        return false;
    }

    let mut headers = [httparse::EMPTY_HEADER; 64];
    let mut request = httparse::Request::new(&mut headers);
    let is_only_a_head = request.parse(bytes) == Ok(httparse::Status::Complete(bytes.len()));

    let announces_body = |header: &httparse::Header<'_>| {
        header.name.eq_ignore_ascii_case("transfer-encoding")
            || header.name.eq_ignore_ascii_case("content-length") && header.value != b"0"
    };
    is_only_a_head && !request.headers.iter().any(announces_body)
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_a_get_without_a_body_can_be_repeated() {
        let is_whole =
            |rest: &str| super::is_whole_get(format!("GET /version HTTP/1.1\r\n{rest}").as_bytes());

        assert!(is_whole("Host: db\r\n\r\n") && is_whole("Content-Length: 0\r\n\r\n"));
        for rest in [
            "content-length: 2\r\n\r\n",
            "Transfer-Encoding: chunked\r\n\r\n",
            "Host: db\r\n",
            "\r\nGET / HTTP/1.1\r\n\r\n",
        ] {
            assert!(!is_whole(rest), "{rest:?}");
        }
    }
}
