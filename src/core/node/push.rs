//! Pushes of the document: whole while it fits a frame, else in parts.
//!
//! Absent: whom a large cluster pushes to (see [`super::gossip`]).
//!
//! Spec: src/core/spec/gossip.md, Rounds; Parts of a document.

use alloc::sync::Arc;
use core::net::SocketAddr;

use super::Node;
use crate::id::Seq;
use crate::io::{Event, Lane, NodeOutput, Outbox, Outgoing};
use crate::wire::Header;
use crate::wire::message::{Document, Measure, Message};

/// Rounds of a large cluster between two looks at how long the document is.
const ROUNDS_UNMEASURED: u32 = 20;

impl Node {
    /// Pushes the document to every target, or to some in a large cluster; whatever nudge was waiting is answered by it.
    pub(super) fn push(&mut self, is_round: bool, out: &mut Outbox<NodeOutput>) {
        self.nudge_at = None;
        self.review_marks();
        if self.pushes_whole() {
            self.rest_gossip();
            self.send_document(Lane::Normal, out);
        } else {
            if is_round {
                self.measure_now_and_then();
            }
            self.push_some(is_round, out);
        }
    }

    /// No push has the whole document, so its length is for operators alone, and for folding: both can wait.
    fn measure_now_and_then(&mut self) {
        self.rounds_unmeasured = (self.rounds_unmeasured + 1) % ROUNDS_UNMEASURED;
        if self.rounds_unmeasured == 1 {
            self.measure_document();
        }
    }

    /// The document as a push, with its length and that of its frame.
    pub(super) fn measure_document(&mut self) -> (Message, Measure, usize) {
        let (whole, measure) = self.replica.push();
        let body_bytes = self.body_bytes(measure);
        self.metrics.document_bytes = body_bytes as u64;
        self.metrics.cells = self.replica.get().counters.values().map(|cells| cells.len() as u64).sum();
        (whole, measure, body_bytes)
    }

    /// Hands the document to all targets: whole while it fits a frame, else its next part.
    pub(super) fn send_document(&mut self, lane: Lane, out: &mut Outbox<NodeOutput>) {
        let (whole, measure, body_bytes) = self.measure_document();
        let fits = body_bytes <= self.rules.frame_bytes_max;
        if !fits && !self.outgrown {
            out.push(NodeOutput::Event(Event::Outgrown { body_bytes }));
        }
        self.outgrown = !fits;
        if !fits && !self.knows_folding() {
            return;
        }
        let document = self.replica.shared();
        let targets = self.membership.targets(&document);
        self.gossip.told_whole = Some(Arc::clone(&targets));
        let (targets, tailored) = self.tailor(targets, &document);
        let turn = self.turn.clone();
        let push = if fits { whole } else { Message::push(self.next_part(&document)) };
        let measure = if fits { measure } else { push.measure() };
        self.send_among(targets, lane, push, measure, out);
        for tailored in tailored {
            self.send_tailored(tailored, &turn, lane, out);
        }
    }

    /// The next part of a document that does not fit a frame.
    pub(super) fn next_part(&mut self, whole: &Document) -> Document {
        let boot = self.membership.boot_incarnation();
        (self.rules.part)(&mut self.turn, whole, self.membership.id(), boot)
    }

    /// How long the body of the next frame is with a message of this length.
    pub(super) fn body_bytes(&self, measure: Measure) -> usize {
        self.overhead.encoded_len(self.incarnation(), self.next_seq, measure)
    }

    /// The head of the next frame.
    pub(super) fn next_header(&self) -> Header {
        Header { sender: self.id().clone(), incarnation: self.incarnation(), seq: self.next_seq }
    }

    /// Hands a message that fits a frame to all targets.
    pub(super) fn send(
        &mut self,
        lane: Lane,
        message: Message,
        measure: Measure,
        out: &mut Outbox<NodeOutput>,
    ) {
        let targets = self.membership.targets(self.replica.get());
        self.send_among(targets, lane, message, measure, out);
    }

    /// Hands a message that fits a frame to these targets.
    pub(super) fn send_among(
        &mut self,
        targets: Arc<[SocketAddr]>,
        lane: Lane,
        message: Message,
        measure: Measure,
        out: &mut Outbox<NodeOutput>,
    ) {
        let header = self.next_header();
        let body_bytes = self.body_bytes(measure);
        // Also sent to nobody, without taking a number: links to the targets before this one are closed by it.
        if !targets.is_empty() {
            self.next_seq = Seq(self.next_seq.0 + 1);
        }
        if matches!(lane, Lane::Normal | Lane::Gossip) {
            let sent = targets.len() as u64;
            self.metrics.pushes_sent = self.metrics.pushes_sent.saturating_add(sent);
            if self.outgrown {
                self.metrics.pushes_partial = self.metrics.pushes_partial.saturating_add(sent);
            }
        }
        out.push(NodeOutput::Send(Outgoing { targets, lane, header, message, body_bytes }));
    }
}
