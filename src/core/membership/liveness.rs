//! The liveness overlay: which members were heard, and when. Local, never gossiped.
//!
//! Silence runs on the monotonic clock. After two push intervals a member is suspect (a warning), after a
//! suspicion timeout it leaves the view. Connections play no part.
//!
//! Spec: src/core/spec/gossip.md, Liveness; What counts as heard; Hearsay hides nobody; Refused return.

use core::net::SocketAddr;

use alloc::vec::Vec;

use super::folding::Folding;
use super::{Membership, Note};
use crate::id::{Incarnation, NodeId};
use crate::io::Event;
use crate::limits::Patience;
use crate::rules::Rules;
use crate::time::{Duration, Instant};
use crate::wire::inventory::Beat;
use crate::wire::message::Document;

/// Whether a member is in the view.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Presence {
    /// Not: never heard in this boot, down, or departed.
    Absent,
    /// Heard within two push intervals.
    Alive,
    /// Silent for longer.
    Suspect,
}

/// What this node knows about one member from hearing it, or not.
#[derive(Debug, Clone)]
pub(super) struct Peer {
    /// That of its record.
    pub(super) incarnation: Incarnation,
    pub(super) presence: Presence,
    /// The last frame that counts as heard (the "what counts as heard" rule).
    pub(super) heard_at: Option<Instant>,
    /// Start of the silence that takes it out of the view; meaningful while present.
    pub(super) silent_since: Instant,
    /// When the record's current incarnation was adopted; the silence that buries the member starts then at the
    /// earliest (the "what counts as heard" rule).
    pub(super) adopted_at: Instant,
    /// When this node first saw the record left, at its present incarnation; `None` while it says alive.
    pub(super) left_at: Option<Instant>,
    /// The member itself said that it left, at its present incarnation (the "hearsay hides nobody" rule).
    pub(super) said_goodbye: bool,
    /// The address in the member's own refused frames, besides the address of its tombstone (the "refused return"
    /// rule).
    pub(super) answer_at: Option<SocketAddr>,
    /// Frames in its name below its incarnation: since when they have been refused, and the last of them.
    pub(super) refused: Option<(Instant, Instant)>,
    /// The last time a duplicate id was reported for it.
    pub(super) duplicate_reported_at: Option<Instant>,
    /// Pushes from it that were meant for this node, since this node began, if the latest one says that it knows of folding.
    pub(super) pushes: u64,
    /// Whether its latest push knows of folding.
    pub(super) folding: Folding,
    /// It has the counts of our earlier boots as we have them.
    pub(super) confirms_counts: bool,
    /// The sum of its record in the document.
    pub(super) record_sum: u32,
    /// Its last push with this record that this node knows of.
    pub(super) beat: Beat,
}

impl Peer {
    pub(super) const fn new(now: Instant, incarnation: Incarnation) -> Self {
        Self {
            incarnation,
            presence: Presence::Absent,
            heard_at: None,
            silent_since: now,
            adopted_at: now,
            left_at: None,
            said_goodbye: false,
            answer_at: None,
            refused: None,
            duplicate_reported_at: None,
            pushes: 0,
            folding: Folding::Unknown,
            confirms_counts: false,
            record_sum: 0,
            beat: Beat::NONE,
        }
    }

    pub(super) fn is_present(&self) -> bool {
        self.presence != Presence::Absent
    }

    /// The next moment at which silence changes something, if any: just past a threshold, since ages compare
    /// with a strict `>`.
    pub(super) fn next_threshold(&self, patience: Patience) -> Option<Instant> {
        let limit = match self.presence {
            Presence::Absent => return None,
            Presence::Alive => patience.suspect,
            Presence::Suspect => patience.down,
        };
        Some(self.silent_since.after(limit).after(Duration::from_micros(1)))
    }

    /// The member has raised a fact. Its beats go on under a new checksum, and were not recognised until this record came. So the
    /// record counts as a beat, or a large cluster would take the member for silent.
    pub(super) fn facts_raised(&mut self, now: Instant, record_sum: u32) {
        self.record_sum = record_sum;
        if self.is_present() && self.beat != Beat::NONE {
            self.silent_since = now;
        }
    }

    /// Silence since the later of the last frame heard and the adoption of the incarnation.
    pub(super) fn unrefreshed(&self, now: Instant, rules: &Rules) -> Duration {
        let refreshed = |heard| (rules.refreshed_at)(heard, self.adopted_at);
        now.since(self.heard_at.map_or(self.adopted_at, refreshed))
    }
}

impl Membership {
    /// A frame of `sender` was accepted and merged. It counts as heard unless it is below the record (the
    /// "what counts as heard" rule). `says_left` tells whether the sender says in it that it left.
    pub(crate) fn heard(
        &mut self,
        now: Instant,
        sender: &NodeId,
        incarnation: Incarnation,
        document: &Document,
        says_left: impl FnOnce() -> bool,
        notes: &mut Vec<Note>,
    ) {
        if let Some(place) = self.peers.place(sender) {
            self.heard_peer(now, place, incarnation, document, says_left, notes);
        }
    }

    /// The same of the peer at this place.
    #[inline]
    pub(super) fn heard_peer(
        &mut self,
        now: Instant,
        place: usize,
        incarnation: Incarnation,
        document: &Document,
        says_left: impl FnOnce() -> bool,
        notes: &mut Vec<Note>,
    ) {
        let (id, peer) = self.peers.at(place);
        if !(self.rules.is_heard)(incarnation, peer.incarnation) {
            return;
        }
        peer.heard_at = Some(now);
        peer.silent_since = now;
        let left = peer.left_at.is_some();
        peer.said_goodbye |= left && incarnation == peer.incarnation && says_left();
        if (self.rules.is_gone)(peer.said_goodbye, left) {
            let id = id.clone();
            self.leave_view(&id, notes);
        } else if peer.presence != Presence::Alive {
            self.enter_view(now, place, document, notes);
        }
    }

    /// The peer at this place was absent or a suspect, and is heard.
    #[cold]
    fn enter_view(&mut self, now: Instant, place: usize, document: &Document, notes: &mut Vec<Note>) {
        let (id, peer) = self.peers.at(place);
        let event = match peer.presence {
            Presence::Alive => return,
            Presence::Suspect => Event::MemberRecovered { id: id.clone() },
            Presence::Absent => {
                self.present += 1;
                let told = document.members.get(id).map(|record| (record.addr.clone(), record.facts.clone()));
                let (addr, facts) = told.unwrap_or_default();
                Event::MemberUp { id: id.clone(), addr, incarnation: peer.incarnation, facts }
            }
        };
        peer.presence = Presence::Alive;
        self.view_version += 1;
        let patience = self.patience(now);
        let threshold = self.peers.at(place).1.next_threshold(patience);
        self.next_check = earliest(self.next_check, threshold);
        notes.push(Note::Event(event));
    }

    /// How long members may be silent: longer where somebody takes the cluster for large, and does not push to everybody.
    pub(crate) fn patience(&self, now: Instant) -> Patience {
        let is_large = self.inventory_at.is_some_and(|at| now.since(at) <= self.timing.far.down);
        if is_large { self.timing.far } else { self.timing.patience(self.peers.len() + 1) }
    }

    /// When silence has to be looked at next.
    pub(crate) fn next_check(&self) -> Option<Instant> {
        self.next_check
    }

    /// Moves members over the thresholds that their silence has passed.
    #[inline(never)]
    pub(crate) fn check_silence(&mut self, now: Instant, notes: &mut Vec<Note>) {
        self.next_check = None;
        let patience = self.patience(now);
        for (id, peer) in self.peers.iter_mut() {
            let silence = now.since(peer.silent_since);
            if peer.is_present() && silence > patience.down {
                peer.presence = Presence::Absent;
                self.present -= 1;
                self.view_version += 1;
                notes.push(Note::Event(Event::MemberDown { id: id.clone() }));
            } else if peer.presence == Presence::Alive && silence > patience.suspect {
                peer.presence = Presence::Suspect;
                self.view_version += 1;
                notes.push(Note::Event(Event::MemberSuspect { id: id.clone() }));
            }
            let threshold = peer.next_threshold(patience).filter(|at| *at > now);
            self.next_check = earliest(self.next_check, threshold);
        }
    }

    /// Takes whoever lives at `addr` for silent.
    pub(crate) fn presume_silent(&mut self, now: Instant, document: &Document, addr: SocketAddr) {
        let lives_there =
            |id: &NodeId| document.members.get(id).is_some_and(|record| record.addr.socket() == Some(addr));
        for (_, peer) in self.peers.iter_mut().filter(|(id, peer)| peer.is_present() && lives_there(id)) {
            peer.silent_since = Instant::ZERO;
            self.next_check = Some(now);
        }
    }

    /// This node was held up for longer than a suspicion timeout: its own delay must not count as the silence of
    /// others (the "hearsay hides nobody" rule). Members that were out of the view stay out.
    pub(crate) fn restart_silence(&mut self, now: Instant) {
        for peer in self.peers.values_mut() {
            peer.adopted_at = now;
            if peer.is_present() {
                peer.silent_since = now;
            }
        }
    }
}

/// The earlier of two moments that may not exist.
pub(super) fn earliest(a: Option<Instant>, b: Option<Instant>) -> Option<Instant> {
    match (a, b) {
        (Some(a), Some(b)) => Some(a.min(b)),
        (a, b) => a.or(b),
    }
}
