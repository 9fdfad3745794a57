//! Pulling rows from every live peer: whom to ask, after which cursors, and who has sent everything.
//!
//! Each peer is asked once per pull interval. A peer with more rows than fit a page is asked again, one peer at a
//! time: the others have much the same rows, and are asked for what is still missing afterwards. The next page is
//! requested as soon as the disk has room for it, so a node catches up as fast as its disk accepts rows. The cursors
//! of a request cover a range of origins, so that they fit a frame however many there are; a pull is complete when the
//! last range has no more rows.
//!
//! If somebody waits for an answer that does not come, the request is sent again: a peer drops it as long as no
//! document has announced this boot, which is true for every peer that has just come into view.
//!
//! Absent: rows; [`super::spine`] takes them and cuts pages.
//!
//! Spec: src/core/spec/issuance.md, Replication.

use alloc::vec::Vec;

use super::row::Origin;
use crate::id::NodeId;
use crate::map::SharedMap;
use crate::time::{Duration, Instant};

/// The pulls of one node.
#[derive(Debug, Clone)]
pub(crate) struct Pulls {
    every: Duration,
    /// How long an answer may take before the request is sent again.
    patience: Duration,
    next_at: Instant,
    next_round: u64,
    peers: SharedMap<NodeId, Pull>,
    /// A peer has sent everything that it had, whether or not it still is in view.
    told: bool,
    /// Who was asked on, and has not answered yet.
    source: Option<NodeId>,
}

/// The state of the pull from one peer.
#[derive(Debug, Clone, Default)]
struct Pull {
    state: State,
    /// The first origin of the range asked for; `None` is the lowest.
    from: Option<Origin>,
    /// The first origin after the range; `None` when it reached the last.
    until: Option<Origin>,
    /// It has sent everything that it had, once since this boot or since the node was held up.
    complete: bool,
}

#[derive(Debug, Clone, Copy, Default)]
enum State {
    /// It has just come into view, and is to be asked.
    #[default]
    New,
    /// It has told everything in this interval.
    Told,
    /// It has more, from `from` on, and is asked when its turn comes.
    HasMore,
    /// An answer is awaited.
    Asked { round: u64, again_at: Instant, wait: Duration },
}

/// A request to be sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Ask {
    pub(crate) peer: NodeId,
    pub(crate) round: u64,
    /// Origins from here on; `None` from the lowest.
    pub(crate) from: Option<Origin>,
}

impl Pulls {
    /// Pulls at every interval, the first time at once. The numbers of requests begin at `round`, which is random, so
    /// that an answer to an earlier boot cannot pass for one to this boot.
    pub(crate) const fn new(now: Instant, every: Duration, patience: Duration, round: u64) -> Self {
        Self {
            every,
            patience,
            next_at: now,
            next_round: round,
            peers: SharedMap::new(),
            told: false,
            source: None,
        }
    }

    /// When the next pull is due, or a request to be sent again.
    pub(crate) fn next_deadline(&self) -> Instant {
        self.overdue_at().fold(self.next_at, |first, (_, at)| first.min(at))
    }

    /// The peers to ask now: every live peer if a pull is due, peers that came into view, and peers that owe an answer
    /// that somebody waits for. A peer that is being asked for more pages is not asked here while there is `room` to
    /// continue with it.
    pub(crate) fn due<'a>(
        &mut self,
        now: Instant,
        live: impl Iterator<Item = &'a NodeId>,
        room: bool,
    ) -> Vec<Ask> {
        let mut asks = Vec::new();
        let all = now >= self.next_at;
        if all {
            self.next_at = now.after(self.every);
        }
        for peer in live {
            let state = self.peers.get(peer).map_or(State::New, |pull| pull.state);
            let goes_on = matches!(state, State::HasMore) || self.source.as_ref() == Some(peer);
            if matches!(state, State::New) || (all && !(goes_on && room)) {
                asks.push(self.ask(now, peer, None));
            }
        }
        let overdue = self.overdue_at().filter(|(_, at)| *at <= now).map(|(peer, _)| peer.clone());
        for peer in overdue.collect::<Vec<_>>() {
            asks.extend(self.repeat(now, &peer));
        }
        asks
    }

    /// The next page of a peer that has more, if there is `room` for one and none is on its way.
    pub(crate) fn go_on(&mut self, now: Instant, room: bool) -> Option<Ask> {
        if !room || self.source.is_some() {
            return None;
        }
        let more = self.peers.iter().find(|(_, pull)| matches!(pull.state, State::HasMore));
        let (peer, from) = more.map(|(peer, pull)| (peer.clone(), pull.from.clone()))?;
        let ask = self.ask(now, &peer, from);
        self.source = Some(peer);
        Some(ask)
    }

    /// Makes the next regular pull due at once.
    pub(crate) fn hurry(&mut self, now: Instant) {
        self.next_at = self.next_at.min(now);
    }

    /// Discards who has sent everything, and asks all peers at once.
    pub(crate) fn start_over(&mut self, now: Instant) {
        self.next_at = now;
        self.peers = SharedMap::new();
        self.told = false;
        self.source = None;
    }

    /// A peer came into view: it is asked without waiting for the next pull.
    pub(crate) fn joined(&mut self, peer: &NodeId) {
        self.forget(peer);
        self.peers.insert(peer.clone(), Pull::default());
    }

    /// The cursors of the request to `peer` ended before this origin.
    pub(crate) fn cut(&mut self, peer: &NodeId, until: Option<Origin>) {
        if let Some(pull) = self.peers.get_mut(peer) {
            pull.until = until;
        }
    }

    /// Takes note of an answer, with `more` to come or not, if it is the one that is awaited.
    pub(crate) fn answered(&mut self, peer: &NodeId, to: u64, more: bool) {
        let Some(pull) = self.peers.get_mut(peer) else { return };
        if !matches!(pull.state, State::Asked { round, .. } if round == to) {
            return;
        }
        if !more {
            pull.from = pull.until.take();
        }
        let over = !more && pull.from.is_none();
        pull.state = if over { State::Told } else { State::HasMore };
        pull.complete |= over;
        self.told |= over;
        self.source.take_if(|source| source == peer);
    }

    /// Whether every live peer has sent everything since [`Pulls::new`] or [`Pulls::start_over`], and at least one
    /// has: a peer that sent everything and left still counts.
    pub(crate) fn complete<'a>(&self, mut live: impl Iterator<Item = &'a NodeId>) -> bool {
        self.told && live.all(|peer| self.peers.get(peer).is_some_and(|pull| pull.complete))
    }

    /// Forgets a peer that is gone.
    pub(crate) fn forget(&mut self, peer: &NodeId) {
        self.peers.remove(peer);
        self.source.take_if(|source| source == peer);
    }

    /// The peers that owe an answer that somebody waits for, and when they are asked again: until a peer has sent
    /// everything, the issuer may wait for it; while it is the source of further pages, the others do.
    fn overdue_at(&self) -> impl Iterator<Item = (&NodeId, Instant)> {
        self.peers.iter().filter_map(|(peer, pull)| match pull.state {
            State::Asked { again_at, .. } if !pull.complete || self.source.as_ref() == Some(peer) => {
                Some((peer, again_at))
            }
            State::New | State::Told | State::HasMore | State::Asked { .. } => None,
        })
    }

    fn ask(&mut self, now: Instant, peer: &NodeId, from: Option<Origin>) -> Ask {
        let round = self.next_round;
        self.next_round += 1;
        self.source.take_if(|source| source == peer);
        let pull = self.peers.get_or_default(peer.clone());
        pull.state = State::Asked { round, again_at: now.after(self.patience), wait: self.patience };
        pull.from.clone_from(&from);
        pull.until = None;
        Ask { peer: peer.clone(), round, from }
    }

    /// The same request once more, after a wait that doubles. It keeps its number: the first answer counts, however
    /// late it is. The others no longer need to wait for this peer.
    fn repeat(&mut self, now: Instant, peer: &NodeId) -> Option<Ask> {
        let pull = self.peers.get_mut(peer)?;
        let State::Asked { round, wait, .. } = pull.state else { return None };
        let wait = wait.saturating_mul(2).min(self.every.max(self.patience));
        pull.state = State::Asked { round, again_at: now.after(wait), wait };
        self.source.take_if(|source| source == peer);
        Some(Ask { peer: peer.clone(), round, from: pull.from.clone() })
    }
}

#[cfg(test)]
mod tests {
    use super::super::support::node;
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn at(ms: u64) -> Instant {
        Instant::from_micros(ms * 1000)
    }

    /// Pulls from b and c, both asked at 0; the rounds that they have to answer.
    fn asked() -> (Pulls, [NodeId; 2], [u64; 2]) {
        let mut pulls = Pulls::new(at(0), SECOND * 15, SECOND * 2, 7);
        let peers = ["b", "c"].map(node);
        let asks = pulls.due(at(0), peers.iter(), true);
        let rounds = [asks[0].round, asks[1].round];
        (pulls, peers, rounds)
    }

    #[test]
    fn of_two_that_have_more_one_at_a_time_is_asked_on() {
        let (mut pulls, [b, c], rounds) = asked();
        pulls.answered(&b, rounds[0], true);
        pulls.answered(&c, rounds[1], true);
        let first = pulls.go_on(at(1), true).unwrap();
        assert_eq!((&first.peer, pulls.go_on(at(1), true)), (&b, None));
        pulls.answered(&b, first.round, false);
        let second = pulls.go_on(at(2), true).unwrap();
        assert_eq!(second.peer, c);
        pulls.answered(&c, second.round, false);
        assert_eq!(pulls.go_on(at(3), true), None);
        assert!(pulls.complete([&b, &c].into_iter()));
    }

    #[test]
    fn without_room_a_pull_waits_and_goes_on_when_there_is() {
        let (mut pulls, [b, _], rounds) = asked();
        pulls.answered(&b, rounds[0], true);
        assert_eq!(pulls.go_on(at(1), false), None);
        assert_eq!(pulls.go_on(at(2), true).unwrap().peer, b);
    }

    #[test]
    fn a_first_request_without_an_answer_is_sent_again_under_its_number() {
        let (mut pulls, peers, rounds) = asked();
        pulls.answered(&peers[0], rounds[0], false);
        assert_eq!(pulls.next_deadline(), at(2000));
        assert_eq!(pulls.due(at(1999), peers.iter(), true), []);
        let again = pulls.due(at(2000), peers.iter(), true);
        assert_eq!(again, [Ask { peer: peers[1].clone(), round: rounds[1], from: None }]);
        assert_eq!(pulls.next_deadline(), at(6000), "the wait doubles");
        pulls.answered(&peers[1], rounds[1], false);
        assert!(pulls.complete(peers.iter()));
    }

    #[test]
    fn a_source_that_falls_silent_makes_room_for_another() {
        let (mut pulls, peers, rounds) = asked();
        pulls.answered(&peers[0], rounds[0], true);
        pulls.answered(&peers[1], rounds[1], true);
        assert_eq!(pulls.go_on(at(1), true).unwrap().peer, peers[0]);
        assert_eq!(pulls.due(at(2001), peers.iter(), true).len(), 1);
        assert_eq!(pulls.go_on(at(2001), true).unwrap().peer, peers[1]);
    }

    #[test]
    fn the_next_interval_asks_everybody_but_who_is_being_asked_on() {
        let (mut pulls, peers, rounds) = asked();
        pulls.answered(&peers[0], rounds[0], true);
        pulls.answered(&peers[1], rounds[1], false);
        let asks = pulls.due(at(15_000), peers.iter(), true);
        assert_eq!(asks.iter().map(|ask| &ask.peer).collect::<Vec<_>>(), [&peers[1]]);
        let asks = pulls.due(at(30_000), peers.iter(), false);
        assert_eq!(asks.len(), 2, "a disk that stands still ends no pulls");
    }
}
