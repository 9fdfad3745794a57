//! How an elector that has restarted gets rid of the promises that it has forgotten, without waiting for their end.
//!
//! Only the other electors can rely on such a promise. The elector sends each a *notice*, and each answers with a *waiver* as soon as
//! it relies on none. The holder does rely on one: it asks for a new promise first, which the elector can give once all others have
//! waived. If a waiver does not come, the elector waits for the time to pass.
//!
//! Both travel as messages that every version reads. A notice is a `Starting` vote with a length, under a round that nobody asked; a
//! waiver is a `Release` under the same round. A version without waivers drops the notice, and so is never sent a waiver.
//!
//! Invariant: after its waiver, a claimant counts no promise that answers a request from before the notice.
//!
//! Spec: src/core/spec/issuance.md, Waivers.

use alloc::vec::Vec;

use super::{Claimant, Elector, Kind, Reply, Request, Verdict};
use crate::id::NodeId;
use crate::issuance::window::Epoch;
use crate::time::{Instant, micros};

/// The last notice of one elector, as a claimant keeps it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Notice {
    /// The round that the waiver repeats.
    round: u64,
    /// The claimant's last request before the notice: an earlier boot may have answered it, and no later one.
    asked: u64,
    /// The waiver is still to be sent.
    owed: bool,
}

impl Elector {
    /// Lets it ask for waivers, under a round that is random: a waiver for an earlier boot must not count.
    pub(crate) fn with_waivers(mut self, round: u64) -> Self {
        self.notice_round = Some(round);
        self
    }

    /// The other electors that may still rely on a promise from before its start.
    pub fn awaited(&self, now: Instant) -> impl Iterator<Item = &NodeId> {
        let may_rely =
            move |id: &&NodeId| now < self.opens_at && **id != self.me && !self.waived.contains(*id);
        self.electorate.members().iter().filter(may_rely)
    }

    /// Whether a promise from before its start keeps it from supporting this node. One to the same node does not, unless the new
    /// promise would put a shorter length on the disk while the old one runs.
    pub(super) fn is_starting_for(&self, now: Instant, node: &NodeId) -> bool {
        self.awaited(now).any(|id| id != node || self.shortened)
    }

    /// The notice for another elector, while its waiver is awaited.
    pub(crate) fn notice(&self, now: Instant, to: &NodeId) -> Option<Reply> {
        let round = self.notice_round.filter(|_| self.awaited(now).any(|id| id == to))?;
        let lasts_us = Some(micros(self.opens_at.since(now)));
        Some(Reply { round, electorate: self.electorate.digest(), verdict: Verdict::Starting, lasts_us })
    }

    /// Counts another elector as having waived, because it is known to rely on no promise.
    pub(crate) fn assume_waiver(&mut self, from: &NodeId) {
        self.waived.insert(from.clone());
    }

    /// Whether a request is a waiver for this boot.
    pub(crate) fn is_waiver(&self, request: &Request) -> bool {
        request.kind == Kind::Release && Some(request.round) == self.notice_round
    }
}

impl Claimant {
    /// An elector says that it has restarted.
    pub(super) fn noticed(&mut self, from: &NodeId, round: u64) {
        let known = self.notices.get(from).filter(|notice| notice.round == round);
        let asked = known.map_or(self.round, |notice| notice.asked);
        self.notices.insert(from.clone(), Notice { round, asked, owed: true });
        self.renewal_due = true;
    }

    /// Whether an answer to this round may come from a boot of the elector that has ended.
    pub(super) fn is_before_notice(&self, from: &NodeId, round: u64) -> bool {
        self.notices.get(from).is_some_and(|notice| round <= notice.asked)
    }

    /// The waivers to send now, and to whom. A holder keeps a promise until it is replaced, or has run out.
    pub(crate) fn waivers(&mut self, now: Instant) -> Vec<(NodeId, Request)> {
        let owed = self.notices.iter().filter(|(_, notice)| notice.owed);
        let mut waivers = Vec::new();
        for (to, notice) in owed.map(|(to, notice)| (to.clone(), *notice)).collect::<Vec<_>>() {
            if let Some(old) = self.promises.get(&to).filter(|promised| promised.round <= notice.asked) {
                if self.held(now).is_some() && now < old.since.after(self.relied_on(old.lasts)) {
                    continue;
                }
                self.promises.remove(&to);
            }
            self.notices.insert(to.clone(), Notice { owed: false, ..notice });
            waivers.push((to, self.release(notice.round)));
        }
        waivers
    }

    /// Says that this node does not rely on the promises that `round` stands for.
    pub(super) fn release(&self, round: u64) -> Request {
        let electorate = self.electorate.digest();
        Request { kind: Kind::Release, round, epoch: Epoch(0), electorate, lasts_us: None }
    }
}
