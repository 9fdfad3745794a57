//! The node's part in the netting: it passes on calls and answers, and carries out the outputs.
//!
//! Absent: any decision.
//!
//! Spec: src/core/spec/netting.md, Session.

use super::Node;
use crate::io::{Event, NodeInput, NodeOutput, Outbox, Refusal};
use crate::netting::error::NettingError;
use crate::netting::machine::{NettingInput, NettingOutput};
use crate::time::Instant;

impl Node {
    /// Hands an input to the netting. Where there is none, a call is refused and an answer is nobody's.
    pub(super) fn net(&mut self, now: Instant, input: NettingInput, out: &mut Outbox<NodeOutput>) {
        let Some(netting) = &mut self.netting else {
            if let NettingInput::Call(id, _) = input {
                out.push(NodeOutput::Called { id, reply: Err(NettingError::Off) });
            }
            return;
        };
        let mut wanted = Outbox::new();
        (self.rules.net)(netting, now, input, &mut wanted);
        carry_out(wanted, out);
    }

    /// Reports to the netting what was issued, whenever it wants to know.
    pub(super) fn report_issued(&mut self, now: Instant, out: &mut Outbox<NodeOutput>) {
        if self.netting.as_ref().is_some_and(|netting| netting.wants_issued(now)) {
            let issued = self.issuance.as_ref().and_then(|issuance| issuance.lasting_supply());
            self.net(now, NettingInput::Issued(issued), out);
        }
    }

    /// Lets the netting do what is due.
    pub(super) fn net_if_due(&mut self, now: Instant, out: &mut Outbox<NodeOutput>) {
        let due = self.netting.as_ref().and_then(|netting| netting.next_wake());
        if due.is_some_and(|due| due <= now) {
            self.net(now, NettingInput::Wake, out);
        }
    }

    /// Replies to every call that waits, as the node departs.
    pub(super) fn end_netting(&mut self, out: &mut Outbox<NodeOutput>) {
        if let Some(netting) = self.netting.take() {
            let mut wanted = Outbox::new();
            netting.into_inner().end(&mut wanted);
            carry_out(wanted, out);
        }
    }
}

fn carry_out(mut wanted: Outbox<NettingOutput>, out: &mut Outbox<NodeOutput>) {
    for output in wanted.drain() {
        out.push(match output {
            NettingOutput::Ask(ask, request) => NodeOutput::Ask { ask, request },
            NettingOutput::Reply(id, reply) => NodeOutput::Called { id, reply },
            NettingOutput::Event(event) => NodeOutput::Event(Event::Netting(event)),
        });
    }
}

/// What a node that has departed says.
pub(super) fn refuse_departed(input: NodeInput, out: &mut Outbox<NodeOutput>) {
    match input {
        NodeInput::Command(_) => out.push(NodeOutput::Reply(Err(Refusal::Departed))),
        NodeInput::Call { id, .. } => {
            out.push(NodeOutput::Called { id, reply: Err(NettingError::Departed) });
        }
        NodeInput::Wake
        | NodeInput::Frame { .. }
        | NodeInput::Persisted { .. }
        | NodeInput::Answered { .. } => {}
    }
}
