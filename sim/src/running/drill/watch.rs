//! Takes note of every input that a node handles, and lets the conductor look after each.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use firedrill_world::{Flow, Handled, HostIx, Instant, Machine, Observer, RequestId, Trigger, Written};
use xxhash_rust::xxh3::Xxh3;

use super::watchdog::Pulse;
use crate::model::clients::{Replies, Reply};
use crate::model::record::trail::{Mark, Trail};
use crate::model::text::Secrets;
use crate::running::orchestrator::NodeReport;
use crate::running::system::Calls;

/// See [`Linux::reports`](crate::running::system::Linux::reports).
type Reports<M> = fn(&M) -> &[(usize, NodeReport)];

/// What happened since the conductor looked last, and the fingerprint of everything so far.
pub(super) struct Watch<M: Machine> {
    pub(super) events: Vec<(HostIx, M::Event)>,
    /// Each with the number of `events` before it.
    pub(super) reports: Vec<(usize, HostIx, NodeReport)>,
    reports_of: Reports<M>,
    /// The hosts that have handled an input. They may hold other things for true now.
    pub(super) handlers: Vec<HostIx>,
    /// Who began.
    pub(super) booted: Vec<HostIx>,
    /// The last boot of each host that was seen.
    boots: BTreeMap<HostIx, u32>,
    /// Who went down, and whether by itself.
    pub(super) down: Vec<(HostIx, bool)>,
    /// What clients were told, and by whom.
    pub(super) answers: Vec<(HostIx, RequestId, Reply)>,
    replies: Option<Replies<M>>,
    /// Whose disk has refused a write in its present boot.
    pub(super) refused: BTreeSet<HostIx>,
    /// Who was woken and wants to be woken at that very moment again.
    pub(super) stuck: Option<HostIx>,
    pub(super) inputs: u64,
    /// How many inputs the run may handle beyond its limit, because it has to wait for a backlog.
    pub(super) extra_inputs: u64,
    /// Every input, where that is asked for.
    pub(super) trail: Trail,
    digest: Xxh3,
    pulse: Option<Pulse>,
    text: String,
    /// The digest covers masked text, so that an artifact neither depends on a secret nor lets anyone test guesses of it.
    secrets: Secrets,
    calls: Calls,
}

impl<M: Machine> Watch<M> {
    pub(super) fn new(
        replies: Option<Replies<M>>,
        reports_of: Reports<M>,
        secrets: Secrets,
        marks: bool,
        pulse: Option<Pulse>,
        calls: Calls,
    ) -> Self {
        let (events, down, text) = (Vec::new(), Vec::new(), String::new());
        Self {
            events,
            reports: Vec::new(),
            reports_of,
            handlers: Vec::new(),
            booted: Vec::new(),
            boots: BTreeMap::new(),
            down,
            answers: Vec::new(),
            replies,
            refused: BTreeSet::new(),
            stuck: None,
            inputs: 0,
            extra_inputs: 0,
            trail: Trail::new(marks),
            digest: Xxh3::new(),
            pulse,
            text,
            secrets,
            calls,
        }
    }

    fn note_report(&mut self, host: HostIx, report: &NodeReport) {
        if let Some(fingerprint) = report.fingerprint(&self.secrets) {
            self.digest.update(fingerprint.as_bytes());
        }
        self.reports.push((self.events.len(), host, report.clone()));
    }

    pub(super) const fn exceeds(&self, inputs_max: u64) -> bool {
        self.inputs > inputs_max.saturating_add(self.extra_inputs)
    }

    pub(super) fn digest(&self) -> u64 {
        self.digest.digest()
    }
}

impl<M: Machine<Event: Clone + std::fmt::Debug>> Observer<M> for Watch<M> {
    fn handled(&mut self, handled: &Handled<'_, M>) -> Flow {
        self.inputs += 1;
        self.pulse.iter().for_each(|pulse| pulse.beat(handled.at));
        self.handlers.push(handled.host);
        if handled.stuck {
            self.stuck = Some(handled.host);
        }
        // A client may come at the very moment of the boot, and be the first whom the node hears.
        if self.boots.insert(handled.host, handled.boot) != Some(handled.boot) {
            self.booted.push(handled.host);
            self.refused.remove(&handled.host);
        }
        let (kind, number) = match handled.trigger {
            Trigger::Boot => (0_u64, 0),
            Trigger::Wake => (1, 0),
            Trigger::Deliver => (2, 0),
            Trigger::Request(id) => (3, id.0),
            Trigger::Persisted(written) => {
                if written == Written::Refused {
                    self.refused.insert(handled.host);
                }
                (4, 0)
            }
            Trigger::Answered(number) => (5, number),
            Trigger::Stop => (6, 0),
        };
        let effects = handled.effects;
        if effects.summary().is_some() {
            self.calls.note_handled(handled);
        }
        let facts = [
            handled.at.as_micros(),
            handled.host.0 as u64,
            kind,
            number,
            effects.frames_sent(),
            effects.bytes_sent(),
        ];
        for fact in facts {
            self.digest.update(&fact.to_le_bytes());
        }
        if let Some(replies) = self.replies {
            for (id, response) in effects.responses() {
                let answer = replies.of(response);
                self.text.clear();
                // Writing to a string never fails.
                let _ = write!(self.text, "{answer:?}");
                // Recorded digests have the name that the released type gives it.
                let text = if answer == Reply::Done { "Written" } else { &self.text };
                self.digest.update(text.as_bytes());
                self.answers.push((handled.host, *id, answer));
            }
        }
        let mut reports = (self.reports_of)(handled.machine).iter().peekable();
        for (position, event) in effects.events().iter().enumerate() {
            while let Some((_, report)) = reports.next_if(|(before, _)| *before <= position) {
                self.note_report(handled.host, report);
            }
            self.text.clear();
            // Writing to a string never fails.
            let _ = write!(self.text, "{event:?}");
            self.digest.update(self.secrets.mask(&self.text).as_bytes());
            self.events.push((handled.host, event.clone()));
        }
        reports.for_each(|(_, report)| self.note_report(handled.host, report));
        let Self { trail, digest, .. } = self;
        trail.add(|| Mark {
            at: handled.at,
            host: handled.host.0,
            trigger: handled.trigger,
            frames: effects.frames_sent(),
            digest: digest.digest(),
        });
        Flow::Stop
    }

    fn down(&mut self, _at: Instant, host: HostIx, _boot: u32, graceful: bool) {
        self.down.push((host, graceful));
    }
}
