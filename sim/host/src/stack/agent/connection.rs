//! The TCP connection of one request of a built-in client.

use std::net::SocketAddr;

use firedrill_world::Instant;

use crate::kernel::earliest;
use crate::net::packet::{Body, Packet, Segment};
use crate::net::tcp::{Stream, Tuning};
use crate::workloads::http::Response;
use crate::workloads::io::{Framing, NoAnswer, Outgoing};

pub(super) struct Connection {
    pub(super) local: SocketAddr,
    pub(super) server: SocketAddr,
    stream: Stream,
    request: Vec<u8>,
    written: usize,
    answer: Vec<u8>,
    framing: Framing,
    /// `None` once the request has its result, and the connection only closes.
    deadline: Option<Instant>,
    segments: Vec<Segment>,
}

impl Connection {
    pub(super) fn open(
        local: SocketAddr,
        server: SocketAddr,
        id: u32,
        outgoing: Outgoing,
        now: Instant,
    ) -> Self {
        let mut segments = Vec::new();
        let stream = Stream::connect(now, id, Tuning::default(), &mut segments);

        Self {
            local,
            server,
            stream,
            request: outgoing.bytes,
            written: 0,
            answer: Vec::new(),
            framing: outgoing.framing,
            deadline: Some(now.after(outgoing.timeout)),
            segments,
        }
    }

    pub(super) fn receive(&mut self, segment: &Segment, now: Instant) {
        if segment.stream == self.stream.id() {
            self.stream.receive(now, segment, &mut self.segments);
        }
    }

    pub(super) fn next_wake(&self) -> Option<Instant> {
        earliest([self.deadline, self.stream.due()])
    }

    pub(super) fn is_over(&self) -> bool {
        self.deadline.is_none() && self.stream.is_over()
    }

    /// Does what is due, and adds its packets to `out`. Returns the result of the request, once.
    pub(super) fn advance(
        &mut self,
        now: Instant,
        out: &mut Vec<Packet>,
    ) -> Option<Result<Vec<u8>, NoAnswer>> {
        if self.stream.due().is_some_and(|due| due <= now) {
            self.stream.tick(now, &mut self.segments);
        }

        let result = self.deadline.and_then(|deadline| self.exchange(now, deadline));
        if result.is_some() {
            self.deadline = None;
            self.stream.close(now, &mut self.segments);
        }

        let (from, to) = (self.local, self.server);
        out.extend(self.segments.drain(..).map(|segment| Packet { from, to, body: Body::Segment(segment) }));
        result
    }

    fn exchange(&mut self, now: Instant, deadline: Instant) -> Option<Result<Vec<u8>, NoAnswer>> {
        if self.stream.is_open() && self.written < self.request.len() {
            let taken = self.stream.write(now, &self.request[self.written..], &mut self.segments);
            self.written += taken.unwrap_or_default();
        }

        let mut buffer = [0; 4096];
        while let Ok(count @ 1..) = self.stream.read(&mut buffer, false, &mut self.segments) {
            self.answer.extend(&buffer[..count]);
        }

        // After a reset, a body without a length may have been cut.
        let has_failed = self.stream.has_failed();
        let has_ended = self.stream.has_ended();
        let is_complete = match self.framing {
            Framing::Http { is_head } => {
                Response::parse(&self.answer, is_head, has_ended && !has_failed).is_some()
            }
            Framing::Line => crate::workloads::answer::line(&self.answer).is_some(),
        };

        if is_complete {
            Some(Ok(std::mem::take(&mut self.answer)))
        } else if !has_failed && !has_ended && now < deadline {
            None
        } else if self.written == 0 {
            Some(Err(NoAnswer::NotSent))
        } else if now < deadline {
            Some(Err(NoAnswer::Broken))
        } else {
            Some(Err(NoAnswer::TimedOut))
        }
    }
}
