//! All rows that one node knows: streams without gaps, one winner per window, and the lease that follows from them.
//!
//! Rows arrive in the order of their stream
//! ([`Spine::take`]) and count for the fold at once. They become durable later, as a prefix of their stream ([`Spine::persisted`]),
//! and only then win or lose their window, are shown, sent on or audited. A node's own row enters when it is already
//! durable.
//!
//! # Invariants
//! - A stream has no gap: row `n` of an origin is held only with all rows below it. Cursors never skip.
//! - Fold and winners depend only on the set of rows, not on the order or the number of their arrivals.
//! - A row is never dropped. The loser of a window is replicated like any other, and never counted.
//! - A row from the future, later than [`Spine::set_horizon`] says, does not raise the tip, then or later.
//! - It makes no difference which rows are joined to others ([`Spine::condense`]), except for their phases.
//!
//! # Cost
//! The fold is kept, never computed. Nothing here takes time or space for each of the old rows, only for each streak of
//! rows that repeat each other: a year of one-tick windows is 40 million rows, and a few hundred streaks if a node
//! restarted every day.
//!
//! Absent: a node's own rows on their way to the disk, the disk, and any bound: rows are money and are never
//! forgotten, and each boot that seals adds an origin.
//!
//! Spec: src/core/spec/issuance.md, Rows; Lease; Merge of rows; Replication; The present.

mod contest;
mod stream;
#[cfg(test)]
mod tests;

use alloc::collections::{BTreeMap, btree_map};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Bound;

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use self::contest::Winners;
pub use self::stream::{Streak, Stream};
pub use super::row::Lease;
use super::row::{Origin, Row, Stamped};
use super::window::{Epoch, Window};
use crate::copy_on_write::CopyOnWrite;
use crate::id::{Incarnation, NodeId, Seq};
use crate::rules::Rules;

/// What the known rows add up to: who may seal, and up to where windows are sealed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fold {
    /// The highest epoch of any row, held by the lowest of its issuers; legacy rows carry none.
    pub lease: Option<Lease>,
    /// The highest window of any row of any epoch, except rows from the future.
    pub tip: Option<Window>,
    /// The highest window that the holder stamped in its epoch.
    pub sealed_to: Option<Window>,
}

impl Fold {
    /// Whether there is nothing to go on from: no row, or none but legacy rows from the future.
    pub const fn is_empty(&self) -> bool {
        self.tip.is_none() && self.lease.is_none()
    }

    /// Whether a row moves the lease: one of a later epoch does, and within an epoch one of a lower issuer.
    pub fn yields_to(&self, row: &Row) -> bool {
        match (&self.lease, &row.lease) {
            (_, None) => false,
            (None, Some(_)) => true,
            (Some(held), Some(lease)) => {
                lease.epoch.cmp(&held.epoch).then_with(|| held.holder.cmp(&lease.holder)).is_gt()
            }
        }
    }

    /// Adds the lease of a row and of those that repeat it, up to window `last`. The order of additions does not
    /// matter, nor does repetition.
    fn add_lease(&mut self, rules: &Rules, row: &Row, last: Window) {
        if row.lease.is_some() && row.lease == self.lease {
            self.sealed_to = self.sealed_to.max(Some(last));
        } else if (rules.lease_yields)(self, row) {
            self.lease.clone_from(&row.lease);
            self.sealed_to = Some(last);
        }
    }
}

/// All rows known to one node.
#[derive(Debug, Clone)]
pub struct Spine {
    node: NodeId,
    rules: &'static Rules,
    streams: CopyOnWrite<Vec<Stream>>,
    /// Where in `streams` an origin stands.
    index: CopyOnWrite<BTreeMap<Origin, usize>>,
    winners: Winners,
    fold: Fold,
    own_tip: Option<Window>,
    /// The last window that is not in the future, where this node can tell.
    horizon: Option<Window>,
    durable_epoch: Option<Epoch>,
    elapsed_max: u64,
    durable_rows: u64,
    known_rows: u64,
    version: u64,
}

/// A row as the position of its stream and its position there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Place {
    stream: usize,
    position: u64,
}

impl Place {
    const fn after(self, rows: u64) -> Self {
        Self { stream: self.stream, position: self.position + rows }
    }
}

/// The result of offering rows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Taken {
    /// New rows, in the order they were offered: they are in the fold and wait to be persisted.
    pub rows: Vec<Stamped>,
    /// Rows that were held already.
    pub held: u64,
    /// Rows ahead of their turn: an earlier one of their stream is missing.
    pub ahead: u64,
    /// Rows that contradict the one with the same number: their origin used it twice.
    pub conflicting: u64,
}

/// What became of one of them; what cannot be used is handed back.
enum Offered {
    New(Stamped),
    Held,
    Ahead(Stamped),
    Conflicting(Stamped),
}

/// A row in the spine, and those that repeat it with the same outcome.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry<'a> {
    /// Who wrote it, in which boot.
    pub origin: &'a Origin,
    /// Its number within that boot.
    pub seq: Seq,
    /// The row.
    pub row: Arc<Row>,
    /// How many rows after it repeat it.
    pub repeats: u64,
    /// Whether others won their windows.
    pub superseded: bool,
}

impl Entry<'_> {
    /// Whether this row wins its window from another: of equal rows the one of the lower origin and number does.
    pub fn precedes(&self, other: &Self) -> bool {
        let stamps = || (self.origin, self.seq).cmp(&(other.origin, other.seq));
        self.row.precedence(&other.row).then_with(stamps).is_lt()
    }

    /// The window of the last row.
    pub fn last_window(&self) -> Window {
        self.row.window_after(self.repeats)
    }

    /// The rows with a window up to `window`, if any.
    #[must_use]
    pub fn up_to(mut self, window: Window) -> Option<Self> {
        self.repeats = self.repeats.min(self.row.rows_up_to(window).checked_sub(1)?);
        Some(self)
    }

    /// The entry as it travels.
    pub fn to_stamped(self) -> Stamped {
        Stamped { origin: self.origin.clone(), seq: self.seq, repeats: self.repeats, row: self.row }
    }
}

impl Spine {
    /// An empty spine of `node`.
    pub fn new(node: NodeId) -> Self {
        Self {
            node,
            rules: &Rules::PROTOCOL,
            streams: CopyOnWrite::default(),
            index: CopyOnWrite::default(),
            winners: Winners::default(),
            fold: Fold::default(),
            own_tip: None,
            horizon: None,
            durable_epoch: None,
            elapsed_max: 0,
            durable_rows: 0,
            known_rows: 0,
            version: 0,
        }
    }

    /// The same spine by other rules; to be called before it has rows.
    #[must_use]
    pub(crate) fn with_rules(mut self, rules: &'static Rules) -> Self {
        self.rules = rules;
        self
    }

    /// The spine of `node` that `rows` from its disk make, and what could not be used: see [`Spine::recover`].
    pub fn from_rows(node: NodeId, rows: Vec<Stamped>) -> (Self, Vec<Stamped>) {
        let mut spine = Self::new(node);
        let unusable = spine.recover(rows);
        (spine, unusable)
    }

    /// Takes `rows` from disk, durable all of them, in any order. What cannot be used is handed back: rows beyond
    /// a gap in their stream, or in contradiction to another under their number.
    pub fn recover(&mut self, mut rows: Vec<Stamped>) -> Vec<Stamped> {
        rows.sort_by(|a, b| (&a.origin, a.seq).cmp(&(&b.origin, b.seq)));
        let mut unusable = Vec::new();
        for stamped in rows {
            match self.offer(stamped) {
                Offered::New(_) | Offered::Held => {}
                Offered::Ahead(stamped) | Offered::Conflicting(stamped) => unusable.push(stamped),
            }
        }
        for (origin, seq) in self.cursors() {
            self.persisted(&origin, seq);
        }
        unusable
    }

    /// Takes the rows whose turn it is; they count for the fold from now on. Persist what is returned, then say so
    /// with [`Spine::persisted`].
    pub fn take(&mut self, rows: impl IntoIterator<Item = Stamped>) -> Taken {
        let mut taken = Taken::default();
        for stamped in rows {
            let rows = stamped.rows();
            match self.offer(stamped) {
                Offered::New(stamped) => taken.rows.push(stamped),
                Offered::Held => taken.held += rows,
                Offered::Ahead(_) => taken.ahead += rows,
                Offered::Conflicting(_) => taken.conflicting += rows,
            }
        }
        taken
    }

    fn offer(&mut self, stamped: Stamped) -> Offered {
        // Numbers begin at 1.
        let Some(position) = stamped.seq.0.checked_sub(1) else { return Offered::Conflicting(stamped) };
        let stream = self.index.get(&stamped.origin).map(|stream| &self.streams[*stream]);
        let known = stream.map_or(0, Stream::known);
        if position > known {
            return Offered::Ahead(stamped);
        }
        let Some(stream) = stream.filter(|_| position < known) else {
            return Offered::New(self.append(stamped));
        };
        let agrees =
            |position: u64, row: &Row| stream.row(position).is_some_and(|held| held.agrees_with(row));
        let last = stamped.last_seq().0.min(known) - 1;
        let same = agrees(position, &stamped.row)
            && (last == position || agrees(last, &stamped.row.repeated(last - position)));
        if !same {
            return Offered::Conflicting(stamped);
        }
        if stamped.last_seq().0 <= known {
            return Offered::Held;
        }
        let new = stamped.after(Seq(known));
        Offered::New(self.append(new))
    }

    fn append(&mut self, stamped: Stamped) -> Stamped {
        let Stamped { origin, seq, repeats, mut row } = stamped;
        let place = match self.index.entry(origin) {
            btree_map::Entry::Occupied(known) => *known.get(),
            btree_map::Entry::Vacant(place) => {
                let stream = self.streams.len();
                self.streams.push(Stream::new(place.key().clone()));
                *place.insert(stream)
            }
        };
        let stream = &mut self.streams[place];
        let origin = stream.origin().clone();
        // A row that nobody else holds, as one from disk or from a frame.
        if let Some(row) = Arc::get_mut(&mut row) {
            row.share_issuer(&origin.node);
        }
        let last = row.window_after(repeats);
        stream.push(Arc::clone(&row), repeats);
        let tip = match self.horizon.filter(|horizon| last > *horizon) {
            None => Some(last),
            Some(horizon) => {
                stream.set_aside(horizon);
                stream.tip()
            }
        };
        self.fold.add_lease(self.rules, &row, last);
        self.fold.tip = self.fold.tip.max(tip);
        if origin.node == self.node {
            self.own_tip = self.own_tip.max(tip);
        }
        self.known_rows += repeats + 1;
        self.version += 1;
        Stamped { origin, seq, repeats, row }
    }

    /// Rows later than `horizon` are from the future: known ones and future arrivals are set aside. Without a horizon
    /// nobody can tell, and rows that were set aside stay so. Returns how many known rows were affected.
    pub fn set_horizon(&mut self, horizon: Option<Window>) -> u64 {
        self.horizon = horizon;
        let Some(horizon) = horizon.filter(|horizon| self.fold.tip > Some(*horizon)) else { return 0 };
        let aside = self.streams.iter_mut().map(|stream| stream.set_aside(horizon)).sum();
        let tip = |own: bool| {
            let counted = self.streams.iter().filter(|stream| !own || stream.origin().node == self.node);
            counted.filter_map(Stream::tip).max()
        };
        (self.fold.tip, self.own_tip) = (tip(false), tip(true));
        self.version += 1;
        aside
    }

    /// Marks the rows of `origin` up to `seq` durable; each wins or loses its window now. Marks never go back,
    /// and stop at what is known. Returns how many rows became durable.
    pub fn persisted(&mut self, origin: &Origin, seq: Seq) -> u64 {
        let Some(&stream) = self.index.get(origin) else { return 0 };
        let before = self.streams[stream].durable;
        let durable = seq.0.min(self.streams[stream].known());
        let mut position = before;
        while position < durable {
            let Some(streak) = self.streams[stream].streak(position) else { break };
            let rows = streak.end().min(durable) - position;
            self.durable_epoch = self.durable_epoch.max(streak.row.epoch());
            self.elapsed_max = self.elapsed_max.max(streak.row.elapsed);
            self.enter(Place { stream, position }, rows);
            position += rows;
        }
        let entered = durable.saturating_sub(before);
        if entered > 0 {
            self.streams[stream].durable = durable;
            self.version += 1;
            self.durable_rows += entered;
        }
        entered
    }

    /// Joins durable rows before `below` that repeat each other, which saves their space. Returns what became one: on
    /// disk, each replaces the rows that it stands for.
    pub fn condense(&mut self, below: Window) -> Vec<Stamped> {
        let rules = self.rules;
        self.streams.iter_mut().flat_map(|stream| stream.condense(rules, below)).collect()
    }

    /// The rows at a place as an entry.
    fn entry(&self, place: Place, repeats: u64, superseded: bool) -> Option<Entry<'_>> {
        let stream = &self.streams[place.stream];
        let row = stream.row(place.position)?;
        Some(Entry { origin: stream.origin(), seq: Seq(place.position + 1), row, repeats, superseded })
    }
}

/// Looking in.
impl Spine {
    /// Rises with every change: a row taken, or a row that became durable.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// What all known rows add up to.
    pub fn fold(&self) -> &Fold {
        &self.fold
    }

    /// The same, for a simulation to alter: the spine goes on from there.
    pub fn fold_mut(&mut self) -> &mut Fold {
        &mut self.fold
    }

    /// The last window that is not in the future, where this node can tell.
    pub fn horizon(&self) -> Option<Window> {
        self.horizon
    }

    /// The rows that were set aside as ones from the future, durable or not.
    pub fn ahead(&self) -> impl Iterator<Item = Entry<'_>> {
        self.streams.iter().enumerate().flat_map(move |(stream, rows)| {
            let aside = rows.ahead.iter().flatten();
            aside.filter_map(move |position| {
                let superseded = rows.lost.at(position).0;
                self.entry(Place { stream, position }, 0, superseded)
            })
        })
    }

    /// How many those are.
    pub fn ahead_rows(&self) -> u64 {
        self.streams.iter().map(|stream| stream.ahead.count()).sum()
    }

    /// Whether the last row of a stream was set aside.
    pub fn ends_ahead(&self, origin: &Origin) -> bool {
        let last =
            |stream: &Stream| stream.known().checked_sub(1).is_some_and(|last| stream.ahead.at(last).0);
        self.stream(origin).is_some_and(last)
    }

    /// The highest window that this node sealed, in any of its boots; rows from the future aside.
    pub fn own_tip(&self) -> Option<Window> {
        self.own_tip
    }

    /// The highest window of a durable row, up to the tip.
    pub fn durable_tip(&self) -> Option<Window> {
        self.winners.last_up_to(self.fold.tip?)
    }

    /// The highest epoch of a durable row.
    pub fn durable_epoch(&self) -> Option<Epoch> {
        self.durable_epoch
    }

    /// How many rows are known, durable or not, winners and losers.
    pub fn known_rows(&self) -> u64 {
        self.known_rows
    }

    /// How many rows are durable, winners and losers.
    pub fn durable_rows(&self) -> u64 {
        self.durable_rows
    }

    /// The last number known of each origin: what to pull after.
    pub fn cursors(&self) -> BTreeMap<Origin, Seq> {
        self.marks(Stream::known)
    }

    /// The last durable number of each origin: what to show.
    pub fn durable_cursors(&self) -> BTreeMap<Origin, Seq> {
        self.marks(Stream::durable)
    }

    /// The last durable number of each origin before its first row of a later window.
    pub(crate) fn cursors_at(&self, window: Window) -> BTreeMap<Origin, Seq> {
        self.marks(|stream| stream.durable_up_to(window))
    }

    fn marks(&self, mark: impl Fn(&Stream) -> u64) -> BTreeMap<Origin, Seq> {
        let marks = self.streams.iter().map(|stream| (stream.origin().clone(), Seq(mark(stream))));
        marks.filter(|(_, seq)| seq.0 > 0).collect()
    }

    /// Every stream, in the order in which they became known.
    pub fn streams(&self) -> &[Stream] {
        &self.streams
    }

    fn stream(&self, origin: &Origin) -> Option<&Stream> {
        self.index.get(origin).map(|stream| &self.streams[*stream])
    }

    /// The last number known of one origin; 0 when none is.
    pub fn cursor(&self, origin: &Origin) -> Seq {
        Seq(self.stream(origin).map_or(0, Stream::known))
    }

    /// The last durable number of one origin; 0 when none is.
    pub fn durable_cursor(&self, origin: &Origin) -> Seq {
        Seq(self.stream(origin).map_or(0, Stream::durable))
    }

    /// The last durable number of each origin from `from` on; of all without one.
    pub(crate) fn durable_cursors_from(&self, from: Option<&Origin>) -> impl Iterator<Item = (&Origin, Seq)> {
        self.streams_from(from).map(|stream| (stream.origin(), Seq(stream.durable())))
    }

    /// The last number known of each origin from `from` on; of all without one.
    pub fn cursors_from(&self, from: Option<&Origin>) -> impl Iterator<Item = (&Origin, Seq)> {
        self.streams_from(from).map(|stream| (stream.origin(), Seq(stream.known())))
    }

    fn streams_from(&self, from: Option<&Origin>) -> impl Iterator<Item = &Stream> {
        let range = (from.map_or(Bound::Unbounded, Bound::Included), Bound::Unbounded);
        self.index.range::<Origin, _>(range).map(|(_, stream)| &self.streams[*stream])
    }

    /// One row of a stream, durable or not.
    pub fn get(&self, origin: &Origin, seq: Seq) -> Option<Arc<Row>> {
        self.stream(origin)?.row(seq.0.checked_sub(1)?)
    }

    /// The most windows that one durable row issues for; 0 without rows.
    pub fn elapsed_max(&self) -> u64 {
        self.elapsed_max
    }

    /// All durable rows, stream by stream in the order of origins.
    pub fn durable(&self) -> impl Iterator<Item = Entry<'_>> {
        self.index.values().flat_map(move |&stream| {
            let Stream { durable, lost, .. } = &self.streams[stream];
            let rows = (0..*durable).map(|position| (position, lost.at(position).0));
            rows.filter_map(move |(position, lost)| self.entry(Place { stream, position }, 0, lost))
        })
    }

    /// The same as few entries, of which each stands for those that repeat it with the same outcome.
    pub fn durable_streaks(&self) -> impl Iterator<Item = Entry<'_>> {
        self.streams_from(None).flat_map(|stream| {
            stream.judged(0..stream.durable()).map(|(Streak { first, row, repeats }, superseded)| Entry {
                origin: stream.origin(),
                seq: Seq(first + 1),
                row,
                repeats,
                superseded,
            })
        })
    }

    /// The latest boot of `node` that a row is known of.
    pub fn last_boot(&self, node: &NodeId) -> Option<Incarnation> {
        let last = Origin { node: node.clone(), boot: Incarnation(u64::MAX) };
        let (origin, _) = self.index.range(..=last).next_back()?;
        (origin.node == *node).then_some(origin.boot)
    }

    /// The durable rows after `after` of the origins in `range` (from the first, before the second), origin by origin, as many as fit in `bytes_max` bytes inside an envelope
    /// (JSON escaped into a string, a comma after each), yet one if there is any; and whether more remain.
    pub fn page(
        &self,
        (from, until): (Option<&Origin>, Option<&Origin>),
        after: &BTreeMap<Origin, Seq>,
        bytes_max: usize,
    ) -> (Vec<Stamped>, bool) {
        let (mut page, mut bytes) = (Vec::new(), 0_usize);
        let asked = self.streams_from(from);
        for stream in asked.take_while(|stream| until.is_none_or(|until| stream.origin() < until)) {
            let seen = after.get(stream.origin()).map_or(0, |seq| seq.0);
            for streak in stream.streaks(seen..stream.durable()) {
                let stamped = stream.origin().stamp(streak);
                bytes += stamped.measure().escaped_bytes + 1;
                if bytes > bytes_max && !page.is_empty() {
                    return (page, true);
                }
                page.push(stamped);
            }
        }
        (page, false)
    }

    /// SHA-256 over the durable winners up to and including `to`, by window: the text of a row without its phase, how
    /// many rows after it repeat it, and a line feed. Equal on two nodes exactly when their spines issue the same, up
    /// to there.
    pub fn digest(&self, to: Window) -> [u8; 32] {
        let mut hash = Sha256::new();
        let mut add = |row: &Row, repeats: u64| {
            let mut text = row.without_phase().to_text();
            text.push_str(&alloc::format!("+{repeats}\n"));
            hash.update(text.as_bytes());
        };
        // Rows of different streams may repeat each other, after a restart.
        let mut last: Option<(Arc<Row>, u64)> = None;
        for Entry { row, repeats, .. } in self.winning_streaks().map_while(|entry| entry.up_to(to)) {
            match &mut last {
                Some((first, before)) if first.is_repeated_by(*before, &row) => *before += repeats + 1,
                _ => {
                    if let Some((row, repeats)) = last.replace((row, repeats)) {
                        add(&row, repeats);
                    }
                }
            }
        }
        if let Some((row, repeats)) = last {
            add(&row, repeats);
        }
        hash.finalize().into()
    }
}
