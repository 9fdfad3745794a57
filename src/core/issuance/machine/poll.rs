//! Elections and the fence: asking others about their state, deciding, requesting promises, giving them.

use alloc::collections::{BTreeMap, BTreeSet};

use super::Issuance;
use super::handover::UNASKED;
use super::upgrade::OldPeer;
use crate::id::NodeId;
use crate::issuance::election::{Answer, Ballot, Condition, Consent, Decision, Field, Outcome, Round};
use crate::issuance::event::IssuanceEvent;
use crate::issuance::fence::{Handled, Intent, Kind, PromiseRecord, Reply, Request, Verdict};
use crate::issuance::message::{Probe, Standing};
use crate::issuance::seal::Role;
use crate::issuance::window::Epoch;
use crate::issuance::writer::Written;
use crate::time::{Instant, Now};
use crate::wire::message::Message;

impl Issuance {
    /// A peer asks about this node's state. The answer covers durable rows only: for others it would wait without ever
    /// getting them, as long as the disk here does not work.
    pub(crate) fn probed(&mut self, now: Now, from: &NodeId, probe: Probe) {
        self.takes_part(from);
        self.send(from, Message::Standing(Standing::new(probe.round, self.own_answer(now))));
    }

    pub(super) fn own_answer(&self, now: Now) -> Answer {
        let condition = self.condition(now);
        // Others should not wait for a node that may not promote itself yet. The node that has to begin needs no
        // promotion.
        let begins = self.spine.fold().is_empty() && self.config.issuer == self.me;
        let ready = condition.is_holder || begins || !self.is_too_new(now.instant);
        Answer {
            fit: condition.fitness().is_ok() && ready && !self.has_retired() && !self.yields(),
            tip: self.spine.durable_tip(),
            epoch: self.spine.durable_epoch(),
            wall: now.wall,
            electorate: self.electorate.digest(),
        }
    }

    /// A peer reports its state.
    pub(crate) fn answered(&mut self, now: Now, from: &NodeId, standing: Standing) {
        self.takes_part(from);
        self.stirred = true;
        let mut answer = standing.answer();
        if self.has_other_calendar(from) {
            return;
        }
        if standing.round == UNASKED && !standing.fit {
            self.set_old_peer(from, OldPeer::Inactive);
            return self.resigned(now.instant, from);
        }
        answer.fit &= !self.seals_the_future(Now { instant: now.instant, wall: answer.wall });
        let Some(round) = &mut self.round else { return };
        round.record(now.instant, from, standing.round, answer);
    }

    /// Holds an election when one is due, and closes a round whose time is up.
    pub(super) fn poll(&mut self, now: Now) {
        self.lapse(now);
        if !self.config.failover {
            // The only other decision is the promotion that reclaims a lease.
            if self.decision != Some(Decision::Disabled) && self.promoted.is_none() {
                self.decided(Decision::Disabled);
            }
            return;
        }
        self.close_round(now);
        if self.next_check <= now.instant {
            // While there is no issuer, nobody should wait for the next check.
            let pause = if self.has_holder_left(now.instant) { self.spans.probe } else { self.spans.check };
            self.next_check = now.instant.after(pause);
            self.check(now);

            // The last node of a handover has nobody to ask, and no answer would wake it.
            self.close_round(now);
        }
    }

    /// Decides the election if its round is over.
    fn close_round(&mut self, now: Now) {
        if let Some(round) = self.round.take() {
            match round.outcome(now.instant) {
                Outcome::Waiting(_) => self.round = Some(round),
                Outcome::Void => self.next_check = now.instant,
                Outcome::Over(answers) => {
                    self.answers.clone_from(answers);
                    let decision = self.elect(now, answers);
                    if matches!(decision, Decision::Promote { .. }) {
                        // What it was decided from stays to be seen.
                        self.next_check = self.next_check.max(now.instant.after(self.spans.check));
                    }
                    self.decided(decision);
                }
            }
        }
    }

    /// Decides at once if no answer matters; otherwise asks everybody.
    fn check(&mut self, now: Now) {
        let decision = self.elect(now, &BTreeMap::new());
        // Before the first row, the configured issuer is asked about its state, once it has had time to begin.
        let waits =
            decision == Decision::SpineEmptyBootstrapOnly && self.vacant_for(now) > self.spans.silence;
        if decision.needs_no_answer() && !waits {
            self.round = None;
            self.answers.clear();
            return self.decided(decision);
        }
        let field = (self.rules.field)(self);
        let holder =
            self.spine.fold().lease.as_ref().map(|lease| &lease.holder).or(Some(&self.config.issuer));
        let left = holder.filter(|_| self.has_holder_departed(now.instant));
        let asked = field.ranked().chain(holder).filter(|id| **id != self.me && Some(*id) != left);
        let asked: BTreeSet<NodeId> = asked.cloned().collect();
        let number = self.next_round;
        self.next_round += 1;
        for id in &asked {
            self.send(id, Message::Probe(Probe { round: number }));
        }
        let round = Round::begin(number, now.instant, asked, self.spans.probe);
        // A round is never cut short by the next: with probes slower than checks none would ever be over.
        self.next_check = self.next_check.max(round.over_at());
        self.round = Some(round);
    }

    fn elect(&self, now: Now, answers: &BTreeMap<NodeId, Answer>) -> Decision {
        let fold = self.spine.fold();
        let least = fold.lease.as_ref().map_or(Epoch(0), |lease| lease.epoch).next();
        let consent = self
            .fence
            .as_ref()
            .map_or(Consent::NotNeeded, |fence| fence.claimant.consent(now.instant, least));
        let set_aside = self.spine.ahead().map(|entry| entry.row.window).collect();
        (self.rules.elect)(&Ballot {
            failover: self.config.failover,
            me: &self.me,
            configured: &self.config.issuer,
            is_issuer: self.role(now).is_issuer(),
            in_boot_grace: self.is_too_new(now.instant),
            fold,
            horizon: self.spine.horizon(),
            set_aside: &set_aside,
            silence: self.vacant_for(now),
            silence_max: self.spans.silence,
            field: &(self.rules.field)(self),
            own: self.condition(now).fitness(),
            answers,
            electorate: &self.electorate,
            consent,
        })
    }

    /// Whether this node started, or continued after it was held up, too recently to judge others: its knowledge is
    /// old, and perhaps nobody has heard it yet.
    pub(super) fn in_grace(&self, now: Instant) -> bool {
        now.since(self.awake_since) < self.spans.grace
    }

    pub(super) fn decided(&mut self, decision: Decision) {
        self.metrics.decided(&decision);
        if let Decision::Promote { epoch } = decision {
            self.promoted = Some(epoch);
            self.metrics.promotions = self.metrics.promotions.saturating_add(1);
            self.tell(IssuanceEvent::Promoted { epoch });
        }

        // A peer may have stored the last rows of the handover only after it answered this node's pull.
        let now = self.at.instant;
        if matches!(decision, Decision::SpineBehind { .. }) && self.has_holder_left(now) {
            self.pulls.hurry(now);
            self.pull_due(now);
        }

        let changed = self.decision.as_ref().is_none_or(|last| !last.same_as(&decision));
        if changed {
            self.tell(IssuanceEvent::Decided { decision: decision.clone() });
        }
        self.decision = Some(decision);
    }

    /// An unsealed promotion ends if this node could not seal.
    fn lapse(&mut self, now: Now) {
        let Some(epoch) = self.promoted else { return };
        if (self.rules.lapses)(&self.condition(now)) {
            self.give_up_promotion(epoch);
        }
    }

    /// Whoever held the lease before the promotion holds it again.
    pub(super) fn give_up_promotion(&mut self, epoch: Epoch) {
        self.promoted = None;
        self.issued_at = self.held_epoch();
        self.tell(IssuanceEvent::PromotionLapsed { epoch });
    }

    /// The candidates.
    pub fn candidates(&self) -> Field {
        let field = Field::new(&self.me, self.heard.iter(), &self.electorate);
        let Some(holder) = self.departed_holder() else { return field };

        // A holder is never its own successor, so it need not be eligible any more. It only keeps the field from being one.
        let ranked: BTreeSet<&NodeId> = field.ranked().chain([holder]).collect();
        ranked.into_iter().cloned().collect()
    }

    /// What this node's own fitness depends on.
    pub(super) fn condition(&self, now: Now) -> Condition {
        Condition {
            is_holder: self.held_epoch().is_some(),
            sealed: self.sealed_at.is_some(),
            unsealed_for: now.instant.since(self.sealed_at.unwrap_or(self.booted_at)),
            silence_max: self.spans.silence,
            paused: self.paused || self.has_retired() || self.yields(),
            disk_works: self.writer.works(now.instant, self.spans.check),
            clock: self.clock(now),
            outvoted: self.is_outvoted(now.instant),
            lacks_rows: self.lacks_rows(),
            window: self.window(now),
            tip: self.tip,
        }
    }

    // ---- the fence ---------------------------------------------------------------------------------------

    fn intent(&self, now: Now) -> Intent {
        (self.rules.intent)(self.role(now), self.condition(now).able(), self.decision.as_ref())
    }

    /// When the claimant asks next.
    pub(super) fn next_claim(&self) -> Option<Instant> {
        let fence = self.fence.as_ref()?;
        fence.claimant.next_wake(self.at.instant, fence.intent)
    }

    /// Asks the electors for what this node wants, its own vote included, and reports when the fence is gained or
    /// lost.
    pub(super) fn ask_electors(&mut self, now: Now) {
        if self.fence.is_none() {
            return;
        }
        let intent = self.intent(now);
        let Some(fence) = &mut self.fence else { return };
        fence.intent = intent;
        // Again at once if this node's own elector named a later epoch; at most as often as there are electors.
        while let Some(request) =
            self.fence.as_mut().and_then(|fence| fence.claimant.tick(now.instant, intent))
        {
            self.send_to_electors(now, request);
        }
        let waivers = self.fence.as_mut().map(|fence| fence.claimant.waivers(now.instant));
        for (to, waiver) in waivers.into_iter().flatten() {
            self.send(&to, Message::Claim(waiver));
        }
        let role = self.role(now);
        let Some(fence) = &mut self.fence else { return };
        let held = fence.claimant.held(now.instant).map(|held| held.epoch);
        if let Role::Issuer(Some(epoch)) = role
            && held > Some(epoch)
            && matches!(intent, Intent::Hold(_))
        {
            // An elector had supported a later epoch: this issuer was granted one above that, and seals with it. Not
            // if it became unable to seal since it asked: the grant then expires unused.
            self.promoted = held;
        }
        if held == fence.held {
            return;
        }
        fence.held = held;
        match held {
            Some(epoch) => self.tell(IssuanceEvent::FenceHeld { epoch }),
            None => self.tell(IssuanceEvent::FenceLost {}),
        }
        // Granted: the election can now be decided.
        if matches!(self.decision, Some(Decision::NoMajority { .. })) && held.is_some() {
            self.next_check = now.instant;
            self.poll(now);
        }
    }

    pub(super) fn send_to_electors(&mut self, now: Now, request: Request) {
        for elector in self.electorate.members().clone() {
            if elector == self.me {
                self.claimed(now, &elector, &request);
            } else {
                self.send(&elector, Message::Claim(request));
            }
        }
    }

    /// A node asks for this elector's promise.
    pub(crate) fn claimed(&mut self, now: Now, from: &NodeId, request: &Request) {
        self.takes_part(from);
        self.stirred = true;
        // A promise given now would still bind this elector when the last old peer resigns.
        if request.kind != Kind::Release && self.yields() {
            return;
        }

        let Some(fence) = &mut self.fence else { return };
        let is_news =
            fence.elector.is_waiver(request) && fence.elector.awaited(now.instant).any(|id| id == from);
        match (self.rules.vote)(&mut fence.elector, now.instant, from, request) {
            Handled::Ignored if is_news => self.waived(now.instant),
            Handled::Ignored | Handled::Waiting => {}
            Handled::Answer(reply) => self.vote(from, reply),
            Handled::Store(record) => self.writer.promise(record),
        }
    }

    /// An elector answered.
    pub(crate) fn voted(&mut self, from: &NodeId, reply: &Reply) {
        self.takes_part(from);
        self.stirred = true;
        let Some(fence) = &mut self.fence else { return };

        let is_counted = (self.rules.count_vote)(&mut fence.claimant, from, reply);
        if is_counted && reply.verdict == Verdict::Starting {
            self.retry_first_claim();
        }
    }

    fn vote(&mut self, to: &NodeId, reply: Reply) {
        self.metrics.voted(reply.verdict);
        if *to == self.me {
            let me = self.me.clone();
            self.voted(&me, &reply);
        } else {
            self.send(to, Message::Vote(reply));
        }
    }

    /// The disk answered for the record of what was promised.
    pub(super) fn promise_written(&mut self, record: PromiseRecord, written: Written) {
        let Some(fence) = &mut self.fence else { return };
        match written {
            Written::Durable => {
                for (to, reply) in fence.elector.stored(record) {
                    self.vote(&to, reply);
                }
            }
            Written::Refused => fence.elector.store_failed(),
        }
    }
}
