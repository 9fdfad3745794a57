//! An issuer that stops hands over: it gives away its last rows, and nobody waits for a silence.
//!
//! The last rows matter because nobody may have asked for them within a pull: a successor without them would seal their windows again.
//!
//! A node may need long to drain and settle, so it *retires* as soon as its stop is announced. A retired holder resigns with an
//! answer that no probe asked for. Releases up to 0.1.5 ignore that, and wait for the goodbye.
//!
//! Invariant: a node that has retired never seals again in this boot, so it relies on no promise that it has released.
//!
//! Spec: src/core/spec/issuance.md, Handover.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::Issuance;
use crate::id::{Incarnation, NodeId};
use crate::issuance::election::Decision;
use crate::issuance::message::{Page, Standing};
use crate::issuance::row::Lease;
use crate::issuance::window::Epoch;
use crate::issuance::writer::LastWrites;
use crate::limits::{FAREWELLS, PAGE_BYTES_MAX};
use crate::rules::Guard;
use crate::time::{Duration, Instant, Now};
use crate::wire::message::Message;

/// The round of a page or an answer that nobody asked for.
pub(super) const UNASKED: u64 = 0;
/// An issuer that is back within this time after its goodbye keeps its lease. It is longer than the default push interval: if an earlier
/// boot said that goodbye, the present one is heard meanwhile.
const HANDOVER_PAUSE: Duration = Duration::from_millis(700);

/// More rows than a page holds.
const LAST_ROWS_MAX: u64 = 512;

/// How far this node has got in stopping.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Running,
    /// Its stop is announced. It goes on while no other node could succeed it.
    Stopping,
    /// It neither seals nor stands for election. It has resigned the lease at this epoch, if any.
    Retired(Option<Epoch>),
}

/// The word of a holder that it seals no more.
#[derive(Debug, Clone)]
pub(super) struct Resignation {
    lease: Lease,
    /// Its last stream by then. Rows of a later one show that it is back, though it may not be heard here.
    stream: Option<Incarnation>,
    /// From when it may be replaced.
    from: Instant,
    /// Until when, once it is back.
    until: Instant,
    /// False while it has only retired, and so still answers probes.
    has_departed: bool,
}

impl Issuance {
    /// The node is about to stop. Returns whether that is news.
    pub(crate) fn announce_stop(&mut self, now: Instant) -> bool {
        if self.stage != Stage::Running {
            return false;
        }

        self.stage = Stage::Stopping;
        self.stirred = true;
        self.due_at = self.due_at.min(now);
        true
    }

    /// Whether this node is stopping, and has left the issuance to the others.
    #[doc(hidden)]
    pub const fn has_retired(&self) -> bool {
        matches!(self.stage, Stage::Retired(_))
    }

    /// Retires a stopping node once another could succeed it, and resigns its lease.
    pub(super) fn retire(&mut self, now: Now) {
        if self.stage == Stage::Stopping && self.config.failover && self.has_heir() {
            self.stage = Stage::Retired(None);
            self.release_promises(now);
        }

        // A row that was on its way to the disk can bring the lease after the node has retired.
        let Stage::Retired(resigned) = self.stage else { return };
        if self.held_epoch() <= resigned {
            return;
        }
        let Some((heirs, rows)) = self.last_rows(now) else { return };
        self.stage = Stage::Retired(self.held_epoch());

        let resignation = Standing::new(UNASKED, self.own_answer(now));
        debug_assert!(!resignation.fit, "a retired node is not fit");
        for heir in &heirs {
            self.send(heir, rows.clone());
            self.send(heir, Message::Standing(resignation));
        }
    }

    fn has_heir(&self) -> bool {
        self.live.intersection(&self.issuing).any(|peer| self.electorate.includes(peer))
    }

    /// This node's own elector is among the recipients, because it can still vote for the successor.
    fn release_promises(&mut self, now: Now) {
        let Some(release) = self.fence.as_ref().and_then(|fence| fence.claimant.last_request()) else {
            return;
        };
        self.send_to_electors(now, release);
    }

    /// What a node says before it stops, and to whom.
    pub(crate) fn last_words(&self, now: Now) -> Vec<(Vec<NodeId>, Message)> {
        let release = self.fence.as_ref().and_then(|fence| fence.claimant.last_request());
        let electors = self.electorate.members().iter().filter(|id| **id != self.me).cloned();
        let release = release.map(|request| (electors.collect(), Message::Claim(request)));
        self.last_rows(now).into_iter().chain(release).collect()
    }

    /// The last rows of an issuer, for those who may succeed it.
    fn last_rows(&self, now: Now) -> Option<(Vec<NodeId>, Message)> {
        let tip = self.spine.durable_tip().filter(|_| self.config.failover && self.held_epoch().is_some())?;
        let candidates = self.candidates();
        let heirs = candidates.ranked().filter(|id| self.live.contains(*id)).take(FAREWELLS);
        // Whoever lacks what came before them has to know, in whichever stream.
        let (mut heads, heads_bytes) = self.heads_after((None, None), &BTreeMap::new());
        let mut last = self.spans.tail.min(LAST_ROWS_MAX);
        let rows = loop {
            // Also those of an earlier boot, or of an issuer before: nobody may have asked for them either.
            let known = self.spine.cursors_at(self.spine.window_before(tip, last));
            let (rows, more) =
                self.spine.page((None, None), &known, PAGE_BYTES_MAX.saturating_sub(heads_bytes));
            if !more || last == 0 {
                break rows;
            }
            last /= 2;
        };
        for row in &rows {
            heads.entry(row.origin.clone()).or_insert_with(|| self.spine.durable_cursor(&row.origin));
        }
        let (round, wall) = (UNASKED, now.wall.into());
        let page = Page { round, more: false, wall, agreed: None, rows, heads, settings: None };
        Some((heirs.cloned().collect(), Message::Page(Arc::new(page))))
    }

    /// A peer has retired. If it holds the lease, it is replaced soon.
    pub(super) fn resigned(&mut self, now: Instant, peer: &NodeId) {
        let lease = self.spine.fold().lease.as_ref().filter(|lease| lease.holder == *peer);
        let Some(lease) = lease.cloned() else { return };

        let (stream, from) = (self.spine.last_boot(peer), now.after(HANDOVER_PAUSE));
        self.resigned =
            Some(Resignation { lease, stream, from, until: Instant::FAR_FUTURE, has_departed: false });
        self.next_check = from;
        if let Some(fence) = &mut self.fence {
            // Who had promised to support it may support this node now.
            fence.claimant.ask_again(now);
        }
    }

    /// A peer said goodbye. If it holds the lease, that counts as its resignation, and is stored.
    pub(super) fn said_goodbye(&mut self, peer: &NodeId) {
        if self.spine.fold().lease.as_ref().is_none_or(|lease| lease.holder != *peer) {
            return;
        }

        // The goodbye of a retired holder must not delay the election that its resignation has scheduled.
        let is_standing =
            |resigned: &Resignation| !resigned.has_departed && resigned.until == Instant::FAR_FUTURE;
        let now = self.at.instant;
        if !self.resignation(now).is_some_and(is_standing) {
            self.resigned(now, peer);
        } else if self.round.take_if(|round| round.asked().contains(peer)).is_some() {
            // The round would wait in vain for the holder's answer.
            self.next_check = now;
        }
        if let Some(resigned) = &mut self.resigned {
            resigned.has_departed = true;
        }

        if let Some(stream) = self.spine.last_boot(peer) {
            let (origin, head) = self.goodbyes.insert(peer, stream);
            self.writer.note(origin, head);
        }
    }

    /// A peer came into view. If it is the issuer that said goodbye, it goes on where it was.
    pub(super) fn returned(&mut self, peer: &NodeId) {
        if let Some((origin, head)) = self.goodbyes.withdraw(peer) {
            self.writer.note(origin, head);
        }

        let now = self.at.instant;
        let is_away = |resigned: &&mut Resignation| {
            resigned.lease.holder == *peer && resigned.until == Instant::FAR_FUTURE
        };
        let Some(resigned) = self.resigned.as_mut().filter(is_away) else { return };
        if matches!(self.decision, Some(Decision::NoMajority { .. })) {
            // Electors may be bound to this node by now, and of no use to the other: the votes and one more round decide.
            resigned.until = now.after(self.spans.probe.saturating_mul(2));
            return;
        }
        self.resigned = None;
        self.next_check = now;
        // It cannot know of a promotion without a row. With a fence it cannot seal either, as the promises are given.
        if self.fence.is_none()
            && self.writer.sealing().is_none()
            && let Some(epoch) = self.promoted
        {
            self.give_up_promotion(epoch);
        }
    }

    /// The resignation of the present holder, unless it is back.
    pub(super) fn resignation(&self, now: Instant) -> Option<&Resignation> {
        self.resigned.as_ref().filter(|Resignation { lease, stream, until, .. }| {
            let seals_again = self.has_new_stream(&lease.holder, *stream);
            now < *until && self.spine.fold().lease.as_ref() == Some(lease) && !seals_again
        })
    }

    /// The holder of the lease, if it said goodbye to this boot or an earlier one, and there is no sign of its return.
    ///
    /// Unlike a [`Resignation`], this shortens no wait: another node may have taken over while this one was down.
    pub(super) fn departed_holder(&self) -> Option<&NodeId> {
        let holder = &self.spine.fold().lease.as_ref()?.holder;
        let stream = self.goodbyes.last_stream(holder)?;
        (!self.has_new_stream(holder, Some(stream))).then_some(holder)
    }

    /// Whether rows show that a holder is back, whose last stream was `at_goodbye` when it left.
    fn has_new_stream(&self, holder: &NodeId, at_goodbye: Option<Incarnation>) -> bool {
        self.spine.last_boot(holder) != at_goodbye && self.turned_off != Some(Guard::GoodbyeEndsWithRows)
    }

    /// The writes that a node which stops now has to finish, so that it does not forget a holder's goodbye.
    pub(crate) fn last_writes(&self, now: Instant) -> Option<LastWrites> {
        let mut writes = self.writer.last_writes()?;
        if let Some((_, batch)) = &mut writes.next {
            batch.present = self.present.at(now);
            batch.ahead = self.first_ahead();
        }
        Some(writes)
    }

    /// Whether an election need not probe the holder. One that has only retired may have a last row, or may have been restarted.
    pub(super) fn has_holder_departed(&self, now: Instant) -> bool {
        self.resignation(now).is_some_and(|resigned| resigned.has_departed && resigned.from <= now)
    }

    /// Whether the holder of the lease has resigned, and had time to come back.
    pub(super) fn has_holder_left(&self, now: Instant) -> bool {
        self.resignation(now).is_some_and(|resigned| resigned.from <= now)
    }

    /// Whether a peer holds the lease, and this node's first row at a later epoch is due or on its way to the disk. A page could
    /// not show that row, and a holder that returns would take it for leave to seal.
    pub(super) fn is_replacing(&self, now: Now, peer: &NodeId) -> bool {
        let Some(lease) = self.spine.fold().lease.as_ref().filter(|lease| lease.holder == *peer) else {
            return false;
        };
        let is_due = self.promoted.is_some() && self.could_seal(now);
        let is_under_way =
            self.writer.sealing().is_some_and(|stamped| stamped.row.epoch() > Some(lease.epoch));
        (is_due || is_under_way) && self.turned_off != Some(Guard::SuccessorAnswersLate)
    }

    /// How long nobody has sealed, as far as an election is concerned.
    pub(super) fn vacant_for(&self, now: Now) -> Duration {
        if self.has_holder_left(now.instant) { Duration::MAX } else { self.silence_at(now) }
    }
}
