//! The node's part in the issuance: it passes on messages and news about members, and carries out wishes.
//!
//! Absent: any decision. The issuance knows ids; addresses, sequence numbers and frames belong to the node.
//!
//! Spec: src/core/spec/issuance.md, Replication.

use alloc::sync::Arc;
use core::net::SocketAddr;

use super::Node;
use crate::id::{Incarnation, NodeId, Seq};
use crate::io::{Alarm, Event, Lane, NodeOutput, Outbox, Outgoing};
use crate::issuance::event::IssuanceEvent;
use crate::issuance::machine::{Issuance, Wish};
use crate::limits::{DIAL_BACKOFF_MAX, FRAME_BYTES_MAX};
use crate::time::{Instant, Now, WallTime};
use crate::wire::Header;
use crate::wire::message::{Document, Message, RecordStatus};

/// What a frame was about, once the document has taken it in.
pub(super) enum Said {
    Document(Arc<Document>),
    Farewell,
    /// A message to another machine.
    Other(Message),
}

/// What the issuance has to know of what happened to the view.
pub(super) fn tell(issuance: &mut Issuance, event: &Event) {
    if let Event::MemberUp { id, .. } = event {
        issuance.joined(id);
    } else if let Event::MemberDown { id } = event {
        issuance.gone(id);
    } else if let Event::MemberLeft { id } = event {
        issuance.left(id);
    }
}

impl Node {
    /// Whether anybody listens to a boot, or an incarnation: only once a document has announced it.
    pub(crate) fn is_introduced(told: Option<Incarnation>, boot: Incarnation) -> bool {
        told == Some(boot)
    }

    /// Whether a message to another machine comes from a boot that no document has announced yet. It is dropped, and
    /// moves no watermark: a watermark above the record would blind this node to a later boot whose clock went back,
    /// and that boot would find nothing to refute.
    pub(super) fn is_early(
        &mut self,
        header: &Header,
        message: &Message,
        out: &mut Outbox<NodeOutput>,
    ) -> bool {
        let known = || self.document().members.get(&header.sender).map(|record| record.incarnation);
        let early = message.is_direct() && !(self.rules.introduced)(known(), header.incarnation);
        if early {
            if let Some(issuance) = &mut self.issuance {
                issuance.dropped_early();
            }
            let event = IssuanceEvent::Early { from: header.sender.clone() };
            out.push(NodeOutput::Event(Event::Issuance(event)));
        }
        early
    }

    /// Tells the issuance that this node is about to stop. Returns whether it has something to do.
    pub(crate) fn announce_stop(&mut self, now: Instant) -> bool {
        !self.departed && self.issuance.as_mut().is_some_and(|issuance| issuance.announce_stop(now))
    }

    /// A message of a peer to the issuance; nobody's where there is none.
    pub(super) fn tell_issuance(&mut self, now: Now, from: &NodeId, message: Message) {
        let Some(issuance) = &mut self.issuance else { return };
        match message {
            Message::Pull(pull) => issuance.pulled(now, from, &pull),
            Message::Page(page) => issuance.page(now, from, Arc::unwrap_or_clone(page)),
            Message::Probe(probe) => issuance.probed(now, from, probe),
            Message::Standing(standing) => issuance.answered(now, from, standing),
            Message::Claim(request) => issuance.claimed(now, from, &request),
            Message::Vote(reply) => issuance.voted(from, &reply),
            Message::StatePush { .. } | Message::Leave {} => {}
        }
    }

    /// Lets the issuance do what is due, and carries its wishes out.
    pub(super) fn issue(&mut self, now: Now, out: &mut Outbox<NodeOutput>) {
        let Some(mut issuance) = self.issuance.take() else { return };
        issuance.turned_off = self.turned_off;

        if !issuance.has_arrived(now.instant) {
            // A peer that could not dial this node while it was down tries again after its back-off.
            let hearing = self.membership.patience(now.instant).down.saturating_add(DIAL_BACKOFF_MAX);
            issuance.look_around(now.instant, hearing, |since| self.knows_all(now.instant, since));
        }

        for wish in issuance.run_due(now) {
            match wish {
                Wish::Event(event) => out.push(NodeOutput::Event(Event::Issuance(event))),
                Wish::Persist { token, batch } => out.push(NodeOutput::Persist { token, batch }),
                Wish::Send { to, message } => self.send_to(&to, message, out),
            }
        }
        self.issuance = Some(issuance);
    }

    /// Whether every member that is recorded as alive is in view, and one of them has run since then: that one has pushed the
    /// records of all others.
    fn knows_all(&self, now: Instant, since: WallTime) -> bool {
        let members = &self.document().members;
        let alive = members.values().filter(|record| record.status == RecordStatus::Alive).count();
        let in_view = || self.peers_in_view().filter_map(|(id, _)| members.get(id));
        let in_view_alive = in_view().filter(|record| record.status == RecordStatus::Alive).count();
        // In a large cluster, the first pushes bring so few records that it looks small by their number.
        let is_small = self.membership.patience(now).down == self.timing.near.down;
        let is_whole = is_small && !self.outgrown;
        is_whole
            && in_view_alive + 1 >= alive
            && in_view().any(|record| record.incarnation <= Self::boot(since))
    }

    /// What the issuance says before the last push: after that nothing is read.
    pub(super) fn hand_over(&mut self, now: Now, out: &mut Outbox<NodeOutput>) {
        let words = self.issuance.as_ref().map(|issuance| issuance.last_words(now)).unwrap_or_default();
        for (to, message) in words {
            let addr = |id| self.document().members.get(id).and_then(|record| record.addr.socket());
            let targets: Arc<[SocketAddr]> = to.iter().filter_map(addr).collect();
            let measure = message.measure();
            self.send_among(targets, Lane::Farewell, message, measure, out);
        }
    }

    /// Sends a message to one member, where its record says it is.
    fn send_to(&mut self, to: &NodeId, message: Message, out: &mut Outbox<NodeOutput>) {
        let addr = self.document().members.get(to).and_then(|record| record.addr.socket());
        let Some(addr) = addr.filter(|addr| *addr != self.advertised) else { return };
        let told = (self.next_seq > Seq(0)).then_some(self.incarnation());
        if !(self.rules.introduced)(told, self.incarnation()) {
            self.push(false, out);
        }
        let header = self.next_header();
        let body_bytes = self.body_bytes(message.measure());
        if body_bytes > FRAME_BYTES_MAX {
            // Pages and cursors are cut to fit; nothing else is long.
            return out.push(NodeOutput::Alarm(Alarm::MessageTooLong { body_bytes }));
        }
        self.next_seq = Seq(self.next_seq.0 + 1);
        out.push(NodeOutput::Send(Outgoing {
            targets: Arc::from([addr]),
            lane: Lane::Direct,
            header,
            message,
            body_bytes,
        }));
    }
}
