//! A node that has just started: when it knows who is up, when it may succeed an issuer that stops, and when the next node may be
//! stopped.
//!
//! The boot grace is the answer to all three if nothing else is known. In a deploy everybody is up and answers, and the node needs only
//! seconds.
//!
//! Spec: src/core/spec/issuance.md, Seal; Handover; Waivers.

use super::Issuance;
use crate::id::NodeId;
use crate::rules::Guard;
use crate::time::{Duration, Instant, WallTime};
use crate::wire::message::Message;

/// How far a boot has come. Nothing here is ever taken back.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Arrival {
    /// When the first peer came into view.
    met_at: Option<Instant>,
    /// Every member that is up has been in view.
    acquainted: bool,
    /// Besides, all of them that take part have sent their rows.
    informed: bool,
    /// Besides, its vote counts; or there is nobody to wait for.
    complete: bool,
}

impl Issuance {
    /// Whether [`Issuance::look_around`] has nothing left to find out.
    pub(crate) fn has_arrived(&self, now: Instant) -> bool {
        self.arrival.complete && (self.arrival.informed || !self.in_grace(now))
    }

    /// Notes how far this boot has come. A member that is up is heard within `hearing`. `knows_all` says whether all members are in
    /// view, by the word of one that has run since the given time.
    pub(crate) fn look_around(
        &mut self,
        now: Instant,
        hearing: Duration,
        knows_all: impl FnOnce(WallTime) -> bool,
    ) {
        if self.has_arrived(now) {
            return;
        }
        if !self.live.is_empty() {
            self.arrival.met_at.get_or_insert(now);
        }
        if let Some(met_at) = self.arrival.met_at.filter(|_| !self.arrival.acquainted) {
            let long_ago = self.spine.fold().tip.map(|tip| self.calendar.starts_at(tip).before(hearing));
            self.arrival.acquainted = now.since(met_at) >= hearing || long_ago.is_some_and(knows_all);
            self.stirred |=
                self.arrival.acquainted && (self.held_epoch().is_some() || self.has_foreign_lease());
        }
        let Arrival { met_at, acquainted, informed, .. } = self.arrival;
        let informed = informed || (acquainted && self.pulls.complete(self.live.intersection(&self.issuing)));
        let is_alone =
            self.live.is_disjoint(&self.issuing) && now.since(met_at.unwrap_or(self.booted_at)) >= hearing;
        self.arrival.informed = informed;
        self.arrival.complete |= (informed || is_alone || !self.in_grace(now)) && !self.awaits_waivers(now);
    }

    /// Whether this node would do its part if the issuer stopped now: succeed it, or vote for who does. A deploy waits for this
    /// before it stops the next node. It is true at once where there is nothing to hand over.
    pub fn stands_by(&self) -> bool {
        let has_part = self.had_peers && self.electorate.includes(&self.me);
        self.arrival.complete || !has_part || self.spine.fold().lease.is_none()
    }

    /// Whether this node holds the lease by the rows of an earlier boot, and a successor may be up that it has not heard yet. With a
    /// fence, the electors know of that one.
    pub(super) fn may_have_successor(&self, now: Instant) -> bool {
        // During an upgrade from 0.1.6, peers have failover although this node has none.
        let peers_fail_over = self.config.failover || self.config.has_new_defaults;
        let returns = self.is_returning_holder(now) && peers_fail_over && self.fence.is_none();
        returns && !self.arrival.acquainted && self.turned_off != Some(Guard::ReturnWaits)
    }

    /// Whether every member that is up has been in view, or has had the whole boot grace to appear.
    pub(super) fn knows_who_is_up(&self, now: Instant) -> bool {
        self.arrival.acquainted || !self.in_grace(now)
    }

    fn is_returning_holder(&self, now: Instant) -> bool {
        self.sealed_at.is_none() && self.in_grace(now) && self.held_epoch().is_some()
    }

    /// Whether its grace keeps this node from being elected. It does not after a goodbye, once the node has read the spine: there is
    /// no silence to misjudge.
    pub(super) fn is_too_new(&self, now: Instant) -> bool {
        let was_held = self.awake_since != self.booted_at;
        self.in_grace(now) && !(self.arrival.informed && !was_held && self.resignation(now).is_some())
    }

    fn awaits_waivers(&self, now: Instant) -> bool {
        let votes = self.spine.fold().lease.is_some() && self.electorate.includes(&self.me);
        votes && self.fence.as_ref().is_some_and(|fence| fence.elector.awaited(now).next().is_some())
    }

    /// A peer has sent its rows, so messages pass both ways: it is asked for its waiver, and a holder that returns asks for promises.
    pub(super) fn greet_elector(&mut self, now: Instant, peer: &NodeId) {
        self.ask_again_on_return(now);

        // An elector of a new cluster needs waivers too, since it cannot tell an empty disk from a lost one.
        if self.electorate.includes(&self.me)
            && let Some(notice) = self.fence.as_ref().and_then(|fence| fence.elector.notice(now, peer))
        {
            self.send(peer, Message::Vote(notice));
        }
    }

    /// An elector says that it is starting, which can end with any waiver. The first issuer of a cluster then asks again soon.
    ///
    /// The usual long pause keeps two claimants from blocking each other. Only one node is the first issuer, so any rival still pauses.
    pub(super) fn retry_first_claim(&mut self) {
        let is_first_issuer = self.spine.fold().lease.is_none() && self.config.issuer == self.me;
        if is_first_issuer
            && let Some(fence) = &mut self.fence
            && let Some(sent) = fence.claimant.last_sent()
        {
            fence.claimant.ask_again(sent.after(self.spans.probe));
        }
    }

    /// A waiver has come. If only one is left, it may be the holder's, which waits for a new promise and can have it now.
    pub(super) fn waived(&mut self, now: Instant) {
        let Some(fence) = &self.fence else { return };
        let mut awaited = fence.elector.awaited(now).cloned();
        match (awaited.next(), awaited.next()) {
            (Some(last), None) => {
                drop(awaited);
                self.greet_elector(now, &last);
            }
            (None, _) => {
                drop(awaited);
                self.ask_again_on_return(now);
            }
            (Some(_), Some(_)) => {}
        }
    }

    /// The first request of a holder that returns reaches only those that it has heard by then.
    fn ask_again_on_return(&mut self, now: Instant) {
        let returns = self.is_returning_holder(now);
        if let Some(fence) = self.fence.as_mut().filter(|_| returns) {
            fence.claimant.ask_again(now);
        }
    }
}
