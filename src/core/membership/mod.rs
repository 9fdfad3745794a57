//! Membership: what the document says about members, and what this node has heard from them.
//!
//! The two are kept apart. The document converges; its records merge by [`record`]. Liveness is local. The view
//! combines both: members that are heard, unless they said goodbye themselves, plus this node.
//!
//! Invariants: every record except our own has a [`Peer`] and vice versa; nobody else writes our own record; a member
//! is forgotten completely (record, peer, watermark) or not at all.
//!
//! Absent: any meaning of a connection. A closed one is no departure, an open one no sign of life.
//!
//! Spec: src/core/spec/gossip.md, Membership merge; Liveness; View; Tombstones and reap memory.
//!
//! Rules: src/core/spec/gossip.md, Echo exemption; Leave without a record; Unmoved watermark; What counts as heard.
//! More rules: src/core/spec/gossip.md, Hearsay hides nobody; Refused return; Duplicate id.

pub(crate) mod decisions;
mod folding;
mod liveness;
mod peers;
mod reap;
mod record;
mod refute;
mod targets;
mod told;

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::SocketAddr;

use crate::config::ClusterConfig;
use crate::facts::Facts;
use crate::id::{Incarnation, NodeId};
use crate::io::{Alarm, Event};
use crate::limits::Timing;
use crate::metrics::Table;
use crate::replica::{self, Replica};
use crate::rules::Rules;
use crate::time::{Duration, Instant};
use crate::wire::inventory::record_sum;
use crate::wire::message::{Addr, Document, MemberRecord, RecordStatus};

use folding::Doubtful;
use liveness::{Peer, Presence, earliest};
use peers::Peers;
use reap::ReapMemory;
use refute::{Own, Refutation};
use told::Partners;

pub use decisions::Teller;
pub(crate) use record::supersedes;
pub use targets::Places;

/// What membership reports to the node, which translates it.
#[derive(Debug, Clone)]
pub(crate) enum Note {
    /// Something happened.
    Event(Event),
    /// An invariant broke.
    Alarm(Alarm),
    /// A member was forgotten; its watermark goes too.
    Forgotten(NodeId),
    /// A member did not fit.
    Refused,
    /// A sign that two hosts use this id; reported as an event if `first`, otherwise only counted.
    Duplicate {
        /// The id.
        id: NodeId,
        /// Not reported within the last suspicion timeout.
        first: bool,
    },
}

/// The membership machine.
#[derive(Debug, Clone)]
pub(crate) struct Membership {
    id: NodeId,
    /// Our own record, alive.
    record: MemberRecord,
    timing: Timing,
    rules: &'static Rules,
    own: Own,
    /// The sum of our own record.
    own_sum: u32,
    peers: Peers,
    reaped: ReapMemory,
    present: usize,
    view_version: u64,
    /// No silence threshold lies before this.
    next_check: Option<Instant>,
    own_duplicate_reported_at: Option<Instant>,
    seeds: Vec<SocketAddr>,
    /// Where seeds are that have names.
    named_seeds: Vec<SocketAddr>,
    targets: Option<Arc<[SocketAddr]>>,
    /// When the last inventory came: whoever sends one takes the cluster for large, and does not push to everybody.
    inventory_at: Option<Instant>,
    /// Where pushes of a large cluster may go: for this view, and these targets.
    partners: Option<(u64, Arc<[SocketAddr]>, Arc<Partners>)>,
    /// Which of these targets are not known to fold.
    doubtful: Option<(Arc<[SocketAddr]>, Arc<Doubtful>)>,
}

/// The result of comparing a pushed document with ours.
#[derive(Debug, Default)]
pub(crate) struct Arrivals {
    /// Records to take over.
    pub(crate) taken: Vec<(NodeId, MemberRecord)>,
    /// The pushed document lacks something that ours has.
    pub(crate) ours_ahead: bool,
    /// Something was refused: the document may teach more later.
    pub(crate) refused: bool,
}

impl Membership {
    pub(crate) fn new(
        id: NodeId,
        config: &ClusterConfig,
        boot: Incarnation,
        timing: Timing,
        rules: &'static Rules,
    ) -> Self {
        let mut new = Self {
            id,
            record: MemberRecord {
                addr: Addr::from(config.advertised()),
                incarnation: boot,
                status: RecordStatus::Alive,
                facts: config.facts.clone(),
            },
            timing,
            rules,
            own: Own::new(boot, rules),
            own_sum: 0,
            peers: Peers::default(),
            reaped: ReapMemory::default(),
            present: 0,
            view_version: 0,
            next_check: None,
            own_duplicate_reported_at: None,
            seeds: config.seed_peers.clone(),
            named_seeds: Vec::new(),
            targets: None,
            inventory_at: None,
            partners: None,
            doubtful: None,
        };
        new.renew_record();
        new
    }

    /// Our incarnation has changed.
    fn renew_record(&mut self) {
        self.record.incarnation = self.own.incarnation;
        self.own_sum = record_sum(&self.id, &self.record);
    }

    pub(crate) fn replace_facts(&mut self, facts: Facts) {
        self.record.facts = facts;
        self.renew_record();
    }

    pub(crate) fn id(&self) -> &NodeId {
        &self.id
    }

    pub(crate) fn incarnation(&self) -> Incarnation {
        self.own.incarnation
    }

    pub(crate) fn boot_incarnation(&self) -> Incarnation {
        self.own.boot
    }

    pub(crate) fn cell_incarnation(&self) -> Incarnation {
        self.own.cell
    }

    /// This node's own record, alive.
    pub(crate) fn own_record(&self) -> &MemberRecord {
        &self.record
    }

    /// Whether this boot ever ran at `incarnation`.
    pub(crate) fn minted(&self, incarnation: Incarnation) -> bool {
        self.own.minted(incarnation)
    }

    /// Names of seeds were looked up again.
    pub(crate) fn replace_named_seeds(&mut self, addrs: Vec<SocketAddr>) {
        if addrs != self.named_seeds {
            self.named_seeds = addrs;
            self.targets = None;
        }
    }

    /// Members in view other than this node.
    pub(crate) fn present(&self) -> usize {
        self.present
    }

    pub(crate) fn view_version(&self) -> u64 {
        self.view_version
    }

    pub(crate) fn reap_notes(&self) -> usize {
        self.reaped.len()
    }

    /// The incarnation at which a member was pruned, while that is remembered.
    pub(crate) fn noted(&self, id: &NodeId) -> Option<Incarnation> {
        self.reaped.of(id)
    }

    /// Members in view other than this node, by id; true for a suspect.
    pub(crate) fn in_view(&self) -> impl Iterator<Item = (&NodeId, bool)> {
        self.peers
            .iter()
            .filter(|(_, peer)| peer.is_present())
            .map(|(id, peer)| (id, peer.presence == Presence::Suspect))
    }

    /// How long the member has been silent that was heard the longest ago, of those that have not left. Who was never heard is
    /// silent since its record came.
    pub(crate) fn longest_silence(&self, now: Instant) -> Duration {
        let here = self.peers.values().filter(|peer| peer.left_at.is_none());
        now.since(here.map(|peer| peer.heard_at.unwrap_or(peer.adopted_at)).min().unwrap_or(now))
    }

    /// The last frame heard from anybody whose record holds `addr`.
    pub(crate) fn heard_at(&self, document: &Document, addr: SocketAddr) -> Option<Instant> {
        let at_addr = document.members.iter().filter(|(_, record)| record.addr.socket() == Some(addr));
        at_addr.filter_map(|(id, _)| self.peers.get(id)?.heard_at).max()
    }

    /// Whether the reap memory refuses a frame: its incarnation was pruned, and nothing above that is known of the
    /// sender since. The frame moves no watermark and does not count as heard (the "unmoved watermark" rule): it may
    /// be a replay.
    pub(crate) fn return_refused(
        &self,
        document: &Document,
        sender: &NodeId,
        incarnation: Incarnation,
    ) -> bool {
        let Some(noted) = self.reaped.refuses(sender, incarnation, self.rules) else { return false };
        document.members.get(sender).is_none_or(|record| is_answer(record, noted))
    }

    // ---- documents and farewells -------------------------------------------------------------------------

    /// Compares the members of a pushed document with ours and decides which records to take over.
    pub(crate) fn compare(
        &mut self,
        now: Instant,
        ours: &Document,
        theirs: &Document,
        sender: &NodeId,
        notes: &mut Vec<Note>,
    ) -> Arrivals {
        let mut arrivals = Arrivals::default();
        if ours.members.shares(&theirs.members) {
            if let Some(own) = theirs.members.get(&self.id) {
                self.about_self(now, own, notes);
            }
            return arrivals;
        }
        let mut records = ours.members.len();
        let knows_more = replica::compare(&ours.members, &theirs.members, |id, our, their| match our {
            our if *id == self.id => {
                self.about_self(now, their, notes);
                arrivals.ours_ahead |= our != Some(their);
            }
            Some(our) if our == their => {}
            Some(our) if (self.rules.supersedes)(their, our) => {
                arrivals.taken.push((id.clone(), their.clone()));
            }
            Some(our) => {
                arrivals.ours_ahead = true;
                if id == sender {
                    self.lives_elsewhere(our, id, their);
                }
            }
            None => {
                let teller = if id == sender { Teller::Itself } else { Teller::Others };
                match self.admit(id, their, teller, &mut records, notes) {
                    Some(record) => {
                        arrivals.refused |= record != *their;
                        arrivals.taken.push((id.clone(), record));
                    }
                    None => {
                        self.rumoured(id, their);
                        arrivals.refused = true;
                    }
                }
            }
        });
        arrivals.ours_ahead |= knows_more;
        arrivals
    }

    /// A record of an unknown member: the record to take over, if any.
    fn admit(
        &self,
        id: &NodeId,
        record: &MemberRecord,
        teller: Teller,
        records: &mut usize,
        notes: &mut Vec<Note>,
    ) -> Option<MemberRecord> {
        let noted = self.reaped.refuses(id, record.incarnation, self.rules);
        let first = (self.rules.first_record)(record, noted, teller)?;
        if *records >= (self.rules.room)(Table::Members) {
            notes.push(Note::Refused);
            return None;
        }
        *records += 1;
        if let Some(incarnation) = noted {
            notes.push(Note::Event(Event::ReturnAnswered { id: id.clone(), incarnation }));
        }
        Some(first)
    }

    /// A member that was answered with a tombstone (the "refused return" rule) may live at another address than the
    /// tombstone's, if that came from a replayed frame: pushes also go to the address that the member itself gives.
    /// The same goes for a boot that has the incarnation of the one before, at another address.
    fn lives_elsewhere(&mut self, our: &MemberRecord, id: &NodeId, their: &MemberRecord) {
        let noted = self.reaped.refuses(id, their.incarnation, self.rules);
        let answered = noted.is_some_and(|noted| is_answer(our, noted));
        let moved = our.incarnation == their.incarnation && our.addr != their.addr;
        let Some(peer) = self.peers.get_mut(id).filter(|_| answered || moved) else { return };
        if peer.answer_at != their.addr.socket() {
            peer.answer_at = their.addr.socket();
            self.targets = None;
        }
    }

    /// Others say that a member is alive which this node has pruned. Hearsay does not override the note, or peers that
    /// prune at different times would teach each other a departed member for ever. But if it is true, the member may
    /// refuse our record in the same way, and without a seed between the two only their own words (the
    /// "refused return" rule) can end that before the notes expire. So pushes go to the rumoured address, and nothing
    /// is written.
    fn rumoured(&mut self, id: &NodeId, record: &MemberRecord) {
        if record.status == RecordStatus::Alive && self.reaped.rumoured(id, record.addr.socket()) {
            self.targets = None;
        }
    }

    /// Keeps the overlay in step with a record that the document took over from a push or a leave.
    pub(crate) fn took_over(
        &mut self,
        now: Instant,
        id: &NodeId,
        old: Option<&MemberRecord>,
        new: &MemberRecord,
        notes: &mut Vec<Note>,
    ) {
        let peer = self.peers.get_or_insert(id, || Peer::new(now, new.incarnation));
        peer.incarnation = new.incarnation;
        let is_newer = old.is_none_or(|old| old.incarnation < new.incarnation);
        if is_newer {
            peer.adopted_at = now;
            peer.said_goodbye = false;
            peer.refused = None;
            peer.answer_at = None;
            self.targets = None;
        }
        peer.left_at = match new.status {
            RecordStatus::Left => Some((self.rules.tombstone_since)(peer.left_at, now, is_newer)),
            RecordStatus::Alive => None,
        };
        if old.is_none_or(|old| old.addr != new.addr || old.status != new.status) {
            self.targets = None;
        }
        if peer.is_present() {
            self.view_version += 1;
        }
        if !is_newer && old.is_some_and(|old| old.status == new.status && old.facts.precede(&new.facts)) {
            peer.facts_raised(now, record_sum(id, new));
        }
        let is_gone = (self.rules.is_gone)(peer.said_goodbye, peer.left_at.is_some());
        self.record_changed(id, new);
        if is_gone {
            self.leave_view(id, notes);
        }
    }

    /// A record about ourselves has to be refuted unless it is an echo of our own or below it.
    fn about_self(&mut self, now: Instant, record: &MemberRecord, notes: &mut Vec<Note>) {
        if record.incarnation < self.own.incarnation {
            return;
        }
        let elsewhere = !record.addr.as_str().is_empty() && record.addr != self.record.addr;
        if record.incarnation == self.own.incarnation && elsewhere {
            self.duplicate_of_self(now, notes);
        }
        if (self.rules.refutes)(record, &self.record) {
            self.own.request(now, record.incarnation, record.status == RecordStatus::Left);
        }
    }

    /// The record that an authenticated leave writes, unless the reap memory refuses it (the "leave without a record"
    /// rule).
    pub(crate) fn leave(
        &self,
        document: &Document,
        sender: &NodeId,
        incarnation: Incarnation,
        notes: &mut Vec<Note>,
    ) -> Option<MemberRecord> {
        let left =
            |addr| MemberRecord { addr, incarnation, status: RecordStatus::Left, facts: Facts::default() };
        match document.members.get(sender) {
            Some(present) => {
                let new = left(present.addr.clone());
                (self.rules.supersedes)(&new, present).then_some(new)
            }
            None => {
                let (record, records) = (left(Addr::default()), &mut document.members.len());
                self.admit(sender, &record, Teller::Farewell, records, notes)
            }
        }
    }

    /// A member leaves the view, if it is there.
    fn leave_view(&mut self, id: &NodeId, notes: &mut Vec<Note>) {
        let Some(peer) = self.peers.get_mut(id) else { return };
        if peer.is_present() {
            peer.presence = Presence::Absent;
            self.present -= 1;
            self.view_version += 1;
            notes.push(Note::Event(Event::MemberLeft { id: id.clone() }));
        }
    }

    // ---- the round ---------------------------------------------------------------------------------------

    /// Records members that were silent for a tombstone window as left, forgets tombstones older than one, lets notes
    /// expire.
    pub(crate) fn age(&mut self, now: Instant, replica: &mut Replica, notes: &mut Vec<Note>) {
        let mut converted = Vec::new();
        let mut expired = Vec::new();
        for (id, peer) in self.peers.iter() {
            match peer.left_at {
                None if peer.unrefreshed(now, self.rules) > self.timing.burial => converted.push(id.clone()),
                Some(left_at)
                    if now.since(left_at) > self.timing.tombstone
                        && (self.rules.is_pruned)(peer.is_present()) =>
                {
                    expired.push(id.clone());
                }
                _ => {}
            }
        }
        for id in converted {
            let Some(record) = replica.edit().members.get_mut(&id) else { continue };
            record.status = RecordStatus::Left;
            let record = record.clone();
            if let Some(peer) = self.peers.get_mut(&id) {
                peer.left_at = Some(now);
            }
            self.record_changed(&id, &record);
            self.targets = None;
            notes.push(Note::Event(Event::MemberConverted { id, incarnation: record.incarnation }));
        }
        for id in expired {
            self.forget(now, id, replica, notes);
        }
        if self.reaped.expire(now, self.timing.reap_memory) {
            self.targets = None;
            replica.forget_known();
        }
    }

    fn forget(&mut self, now: Instant, id: NodeId, replica: &mut Replica, notes: &mut Vec<Note>) {
        let Some(record) = replica.edit().members.remove(&id) else { return };
        self.peers.remove(&id);
        // A cluster that is small again has less patience.
        self.next_check = earliest(self.next_check, Some(now.after(Duration::from_micros(1))));
        self.reaped.note(now, &id, record.incarnation);
        self.targets = None;
        replica.forget_known();
        notes.push(Note::Event(Event::MemberReaped { id: id.clone(), incarnation: record.incarnation }));
        notes.push(Note::Forgotten(id));
    }

    // ---- refutation and duplicates -----------------------------------------------------------------------

    /// When a refutation is due, if one is pending.
    pub(crate) fn refutation_due(&self) -> Option<Instant> {
        self.own.due(&self.timing)
    }

    /// Makes the refutation that is due, `leap` further than it has to go; true when the incarnation was raised.
    pub(crate) fn refute(&mut self, now: Instant, leap: u64, notes: &mut Vec<Note>) -> bool {
        let Some(made) = self.own.refute(now, leap, &self.timing, self.rules) else { return false };
        let Refutation { told, from, again } = made;
        self.renew_record();
        self.view_version += 1;
        let to = self.own.incarnation;
        if to <= from {
            notes.push(Note::Alarm(Alarm::IncarnationFell { previous: from, next: to }));
        }
        notes.push(Note::Event(Event::Refuted { told, from, to }));
        if again {
            self.duplicate_of_self(now, notes);
        }
        true
    }

    /// A sign that another host uses our id (the "duplicate id" rule).
    pub(crate) fn duplicate_of_self(&mut self, now: Instant, notes: &mut Vec<Note>) {
        let first = report(&mut self.own_duplicate_reported_at, now, self.timing.suspicion);
        notes.push(Note::Duplicate { id: self.id.clone(), first });
    }

    /// A frame in a member's name was refused for an incarnation below its watermark. If that goes on for more
    /// than a suspicion timeout while the member is heard, two hosts share its id (the "duplicate id" rule).
    pub(crate) fn refused_below(&mut self, now: Instant, sender: &NodeId, notes: &mut Vec<Note>) {
        let Some(peer) = self.peers.get_mut(sender).filter(|peer| peer.is_present()) else { return };
        let limit = self.timing.suspicion;
        let since = match peer.refused {
            Some((since, last)) if now.since(last) <= limit => since,
            _ => now,
        };
        peer.refused = Some((since, now));
        if now.since(since) > limit {
            let first = report(&mut peer.duplicate_reported_at, now, limit);
            notes.push(Note::Duplicate { id: sender.clone(), first });
        }
    }
}

/// Whether our record of a member is no more than the tombstone of what was noted about it.
fn is_answer(record: &MemberRecord, noted: Incarnation) -> bool {
    record.status == RecordStatus::Left && record.incarnation <= noted
}

/// Whether something last reported at `last` may be reported again; notes that it was.
fn report(last: &mut Option<Instant>, now: Instant, pause: Duration) -> bool {
    let first = last.is_none_or(|last| now.since(last) > pause);
    if first {
        *last = Some(now);
    }
    first
}
