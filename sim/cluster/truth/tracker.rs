//! What the steps themselves show about each node, recorded once for all oracles: the frames it accepted, the records
//! it holds, the members in its view.
//!
//! This is the oracles' own record: it follows the events and the document, and never asks a node when it heard
//! somebody. A step that changed neither costs a few comparisons.
//!
//! Spec: src/core/spec/gossip.md, Liveness; What counts as heard; Hearsay hides nobody.

use std::collections::BTreeSet;

use firedrill_core::id::{Incarnation, NodeId, Seq};
use firedrill_core::io::Event;
use firedrill_core::time::{Instant, Now};
use firedrill_core::wire::message::{Folds, Members, RecordStatus};

use super::all_rows::AllRows;
use super::clocks::Clocks;
use super::world::World;
use crate::engine::Cause;
use crate::scenario::model::HostIx;
use crate::truth::look::{Accepted, Changed, Look, Subject};
use crate::truth::peer::PeerIx;

/// A record as an oracle remembers it: the part that the merge orders by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Held {
    /// The member's boot.
    pub incarnation: Incarnation,
    /// Alive or left.
    pub status: RecordStatus,
}

/// One moment on both clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Moment {
    /// On the node's own clock.
    pub own: Instant,
    /// In true time.
    pub at: Instant,
}

/// What one node's steps showed about one peer.
#[derive(Debug, Clone, Copy, Default)]
pub struct Pair {
    /// The last accepted frame that was not below the record held (the "what counts as heard" rule), since it was last
    /// forgotten.
    pub heard: Option<Moment>,
    /// When the record's present incarnation was adopted.
    pub adopted: Option<Moment>,
    /// The record now.
    pub record: Option<Held>,
    /// Whether it is in [`HostTracker::view`].
    pub in_view: bool,
}

/// What one host's steps showed, since its last boot.
#[derive(Debug, Clone, Default)]
pub struct HostTracker {
    boot: Option<u32>,
    document_version: u64,
    view_version: u64,
    members: Members,
    folds: Folds,
    /// Its incarnation, that of its cell, and how often it reported a second host with one id.
    identity: (Incarnation, Incarnation, u64),
    /// The number of its next frame, and its pushes so far.
    sent: (Seq, u64),
    /// When it handled the input before the last, on its own clock; at a boot, when it booted.
    pub previous: Instant,
    /// Its clocks when it last handled an input, in true time and its own.
    pub last: Option<(Instant, Now)>,
    /// Its last late round, which restarts every silence clock (the "hearsay hides nobody" rule).
    pub late: Option<Moment>,
    /// By [`PeerIx`].
    pub pairs: Vec<Pair>,
    /// The members in view, except the node itself.
    pub view: Vec<PeerIx>,
    /// Ids in view that no host of the drill has.
    pub strangers: Vec<NodeId>,
}

impl HostTracker {
    /// From when this node counts a peer's silence; `None` when it never heard it.
    pub fn silent_since(&self, peer: PeerIx) -> Option<Moment> {
        let pair = &self.pairs[peer.0];
        let heard = pair.heard?;
        let later = |a: Moment, b: Moment| if b.own > a.own { b } else { a };
        Some([pair.adopted, self.late].into_iter().flatten().fold(heard, later))
    }
}

/// What the steps of every host showed.
#[derive(Debug, Clone, Default)]
pub struct Tracker {
    hosts: Vec<HostTracker>,
    subjects: Vec<Option<PeerIx>>,
    accepted: Vec<Accepted>,
    records: Vec<(PeerIx, Option<Held>, Option<Held>)>,
    /// At which incarnations somebody has held a peer as left, by [`PeerIx`].
    buried: Vec<BTreeSet<Incarnation>>,
    all_rows: AllRows,
    clocks: Clocks,
}

impl Tracker {
    /// Before anything happened.
    pub fn new(world: &World) -> Self {
        Self {
            hosts: vec![HostTracker::default(); world.hosts().len()],
            subjects: Vec::new(),
            accepted: Vec::new(),
            records: Vec::new(),
            buried: vec![BTreeSet::new(); world.ids().len()],
            all_rows: AllRows::new(world),
            clocks: Clocks::new(world),
        }
    }

    /// What the steps of one host showed.
    pub fn host(&self, host: HostIx) -> &HostTracker {
        &self.hosts[host.0]
    }

    /// Whether somebody has ever held a peer as left at that incarnation.
    pub fn is_buried(&self, peer: PeerIx, incarnation: Incarnation) -> bool {
        self.buried[peer.0].contains(&incarnation)
    }

    /// All rows of the issuance.
    pub const fn all_rows(&self) -> &AllRows {
        &self.all_rows
    }

    /// The wall clocks as they are.
    pub const fn clocks(&self) -> &Clocks {
        &self.clocks
    }

    /// The node that each event of the last step is about, in their order, if the step had news.
    pub fn subjects(&self) -> &[Option<PeerIx>] {
        &self.subjects
    }

    /// The frames that the last step accepted, if it had no news.
    pub fn accepted(&self) -> &[Accepted] {
        &self.accepted
    }

    /// The records that the last step changed.
    pub fn record_changes(&self) -> &[(PeerIx, Option<Held>, Option<Held>)] {
        &self.records
    }

    /// Takes a step in and says what it changed.
    #[inline(always)]
    pub fn take_in<S: Subject>(&mut self, world: &World, look: &Look<'_, S>) -> Changed {
        let (told, node) = (&mut self.hosts[look.host.0], look.node);
        let boot = told.boot != Some(look.boot);
        if boot {
            told.start(world, look.boot);
        }
        told.previous = told.last.replace((look.at, look.now)).map_or(look.now, |(_, now)| now).instant;
        let moment = Moment { own: look.now.instant, at: look.at };

        let identity = (node.incarnation(), node.cell_incarnation(), node.metrics().duplicate_node_id);
        let document = update(&mut told.document_version, node.document_version()) || boot;
        let view = update(&mut told.view_version, node.view_version()) || boot;
        let active = update(&mut told.sent, (node.next_seq(), node.metrics().pushes_sent))
            || look.bytes_sent > 0
            || matches!(look.cause, Cause::Command(_));
        let mut news = update(&mut told.identity, identity)
            || view
            || node.has_departed()
            || !look.alarms.is_empty()
            || matches!(look.cause, Cause::Frame(header) if header.sender == *node.id());

        self.accepted.clear();
        for event in look.events {
            if let Event::Accepted { sender, incarnation, seq } = event
                && let Some(peer) = world.peer(sender)
            {
                told.hear(peer, *incarnation, moment);
                self.accepted.push(Accepted { peer, incarnation: *incarnation, seq: *seq });
            } else {
                told.note(world, event, moment);
                news = true;
            }
        }
        if view {
            told.read_view(world, node);
        }
        // Whatever the version says: a fold over the cell in use loses counts at once.
        if !told.folds.shares(node.document().folds()) {
            news |= update(&mut told.folds, node.document().folds().clone());
        }
        self.records.clear();
        news |= document && self.read_document(world, look);
        if news {
            self.subjects.clear();
            self.subjects.extend(look.events.iter().map(|event| world.peer(subject_of(event)?)));
        }
        self.clocks.note(world, look.host, boot, look.at, look.now);
        let issuance = node.issuance().is_some() && self.all_rows.take_in(look, boot);
        if boot && issuance {
            self.all_rows.backdate_boot(look.host, world.host(look.host).held_at_birth());
        }
        Changed { boot, document, view, news, active, issuance, sweep: false }
    }

    /// Returns whether records have changed.
    #[inline(never)]
    fn read_document<S: Subject>(&mut self, world: &World, look: &Look<'_, S>) -> bool {
        let (told, document) = (&mut self.hosts[look.host.0], look.node.document());
        if !told.members.shares(&document.members) {
            told.members = document.members.clone();
            told.read_records(world, look, &mut self.records);
        }
        for (peer, _, now) in &self.records {
            if let Some(Held { incarnation, status: RecordStatus::Left }) = now {
                self.buried[peer.0].insert(*incarnation);
            }
        }
        !self.records.is_empty()
    }
}

/// Replaces what is known, and returns whether that changed it.
fn update<T: PartialEq>(known: &mut T, now: T) -> bool {
    std::mem::replace(known, now) != *known
}

impl HostTracker {
    #[cold]
    fn start(&mut self, world: &World, boot: u32) {
        *self = Self { boot: Some(boot), pairs: vec![Pair::default(); world.ids().len()], ..Self::default() };
    }

    fn hear(&mut self, peer: PeerIx, incarnation: Incarnation, moment: Moment) {
        let pair = &mut self.pairs[peer.0];
        if pair.record.is_none_or(|record| incarnation >= record.incarnation) {
            pair.heard = Some(moment);
        }
    }

    #[cold]
    fn note(&mut self, world: &World, event: &Event, moment: Moment) {
        if let Event::RoundLate { .. } = event {
            self.late = Some(moment);
        } else if let Event::MemberReaped { id, .. } = event
            && let Some(peer) = world.peer(id)
        {
            self.pairs[peer.0].heard = None;
        }
    }

    fn read_records<S: Subject>(
        &mut self,
        world: &World,
        look: &Look<'_, S>,
        changes: &mut Vec<(PeerIx, Option<Held>, Option<Held>)>,
    ) {
        let moment = Moment { own: look.now.instant, at: look.at };
        let mut records = look.node.document().members.iter().peekable();
        // Both sides are sorted by id, so one walk pairs them.
        for (position, id) in world.ids().iter().enumerate() {
            while records.next_if(|(other, _)| *other < id).is_some() {}
            let after = records
                .next_if(|(other, _)| *other == id)
                .map(|(_, record)| Held { incarnation: record.incarnation, status: record.status });
            let pair = &mut self.pairs[position];
            let before = pair.record;
            if before == after {
                continue;
            }
            if before.map(|held| held.incarnation) != after.map(|held| held.incarnation) {
                pair.adopted = after.map(|_| moment);
            }
            pair.record = after;
            changes.push((PeerIx(position), before, after));
        }
    }

    #[cold]
    fn read_view<S: Subject>(&mut self, world: &World, node: &S) {
        self.view.drain(..).for_each(|peer| self.pairs[peer.0].in_view = false);
        self.strangers.clear();
        for (id, _) in node.peers_in_view() {
            match world.peer(id) {
                Some(peer) => {
                    self.view.push(peer);
                    self.pairs[peer.0].in_view = true;
                }
                None => self.strangers.push(id.clone()),
            }
        }
    }
}

/// The node that an event is about, if an oracle needs it.
fn subject_of(event: &Event) -> Option<&NodeId> {
    if let Event::Accepted { sender, .. }
    | Event::NotAdmitted { sender }
    | Event::EntriesRefused { sender, .. } = event
    {
        Some(sender)
    } else {
        event.member()
    }
}
