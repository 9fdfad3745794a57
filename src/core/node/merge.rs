//! What others push becomes part of this node's document, and what earlier boots counted is folded.
//!
//! Spec: src/core/spec/gossip.md, Receive path (step 8); Counters; Folded boots; New counter cell.

use alloc::sync::Arc;

use super::Node;
use crate::counter;
use crate::id::{Incarnation, NodeId};
use crate::limits::{FOLD_ABOVE_BYTES, PAGE_BYTES_MAX};
use crate::metrics::Table;
use crate::rules::Guard;
use crate::time::Instant;
use crate::wire::message::{Document, Folds, RecordStatus};
use crate::{fold, foreign};

impl Node {
    /// How many nodes have folded their earlier boots, as far as this node knows. While it is 0 on every node, the counters are plain
    /// grow-only counters, and folding has lost nothing.
    pub fn nodes_folded(&self) -> usize {
        let folds = self.replica.get().folds();
        folds.len() - foreign::marks(folds).count()
    }

    /// Makes a node that has just booted fold as if its document were short of room: for simulations alone.
    #[doc(hidden)]
    pub const fn fold_eagerly(&mut self) {
        self.folds_eagerly = true;
    }

    /// Merges a pushed document (step 8).
    #[inline(never)]
    pub(super) fn merge(&mut self, now: Instant, sender: &NodeId, pushed: &Arc<Document>) {
        let known = pushed;
        let pushed = &self.align(pushed);
        self.count_late_cells(now, sender, known);
        let room = (self.rules.room)(Table::Counters);
        let arrivals = self.membership.compare(now, self.replica.get(), pushed, sender, &mut self.notes);
        let counters =
            counter::compare(&self.replica.get().counters, &pushed.counters, room, self.rules.merge_cells);
        for _ in 0..counters.refused {
            self.metrics.refused(Table::Counters);
        }
        for (id, record) in &arrivals.taken {
            let old = self.replica.get().members.get(id);
            self.membership.took_over(now, id, old, record, &mut self.notes);
            if record.status == RecordStatus::Alive && self.rules.hearsay_enters {
                self.membership.heard(now, id, record.incarnation, pushed, || false, &mut self.notes);
            }
        }
        let refused = arrivals.refused || counters.refused > 0;
        let changed = !arrivals.taken.is_empty() || counters.theirs_ahead;
        let ours_ahead =
            arrivals.ours_ahead || counters.ours_ahead || pushed.folds != self.replica.get().folds;
        if changed && !(refused || ours_ahead) {
            self.replica.adopt(pushed);
        } else if changed {
            let document = self.replica.edit();
            document.members.extend(arrivals.taken);
            counter::merge(&mut document.counters, &pushed.counters, room, self.rules.merge_cells);
        }
        if !refused {
            self.replica.learned(known);
        }
        self.renew_cell();
    }

    /// Folds in either document what the other one has folded: only then do their cells compare.
    fn align(&mut self, pushed: &Arc<Document>) -> Arc<Document> {
        if !self.knows_folding() {
            return Arc::new(Document { folds: None, ..Document::clone(pushed) });
        }
        if let Some((labelled, rest)) = foreign::unlabelled(pushed) {
            self.learn(&labelled);
            return self.align(&Arc::new(rest));
        }
        if pushed.folds == self.replica.get().folds {
            return Arc::clone(pushed);
        }
        self.learn(pushed.folds());
        fold::align(self.replica.get(), pushed)
    }

    /// Folds what others have folded.
    fn learn(&mut self, folds: &Folds) {
        let news = fold::news(self.replica.get(), folds);
        if !news.is_empty() {
            // Whoever has not heard of the boot that folds cannot have told it anything.
            let unheard = |(id, up_to): &(&NodeId, &Incarnation)| {
                self.replica.get().members.get(*id).is_none_or(|record| record.incarnation < **up_to)
            };
            let late = news.iter().filter(unheard).map(|(id, up_to)| (id.clone(), *up_to)).collect();
            let document = self.replica.edit();
            let late = fold::learn(document, &late);
            self.metrics.cells_folded_late = self.metrics.cells_folded_late.saturating_add(late);
            fold::learn(document, &news);
        }
    }

    /// Counts the signs in a push that a fold was made without somebody's counts.
    fn count_late_cells(&mut self, now: Instant, sender: &NodeId, pushed: &Document) {
        if self.nodes_folded() == 0 {
            return;
        }

        // A member that stayed in touch told its cells before the fold, and only has not heard of it yet.
        let was_away = !self.membership.is_in_touch(now, sender);
        let ours = self.replica.get();
        let mut late = 0;
        for (name, cells) in &pushed.counters {
            let held = ours.counters.get(name);
            for (cell, value) in cells {
                let Some(up_to) = ours.folds().get(&cell.node) else { continue };
                let is_other_sum = cell.incarnation == *up_to
                    && held.and_then(|held| held.get(cell)).is_some_and(|sum| sum != value);
                late += u64::from(is_other_sum || (was_away && cell.incarnation < *up_to));
            }
        }
        self.metrics.cells_folded_late = self.metrics.cells_folded_late.saturating_add(late);
    }

    /// A cell that is folded takes no increments any more (the "new counter cell" rule).
    pub(super) fn renew_cell(&mut self) {
        let folded = self.replica.get().folds().get(self.id()).copied();
        if folded >= Some(self.cell_incarnation()) {
            let latest = fold::boots(self.replica.get(), self.id()).max().max(folded).unwrap_or_default();
            let leap = self.leaps.between(0, self.rules.refutation_leap_max);
            self.membership.renew_cell(latest.above(leap));
        }
    }

    /// Folds what earlier boots of this node counted, if the document needs the room and everybody has told what it knows of them.
    pub(super) fn fold(&mut self, now: Instant) {
        let due = fold::due(self.replica.get(), self.id(), self.cell_incarnation());
        let Some(up_to) = due.filter(|_| self.knows_folding()) else { return };
        self.review_marks();
        // Frames of the boot before may still be on their way.
        let is_young = now.since(self.booted_at) <= self.timing.suspicion;
        let pushes = 2 * (self.metrics.document_bytes / PAGE_BYTES_MAX as u64 + 1);
        let is_blocked =
            self.folds_blocked_by().next().is_some() && self.turned_off != Some(Guard::UnfoldedRemembered);
        let needs_room = self.metrics.document_bytes > FOLD_ABOVE_BYTES as u64
            || self.folds_eagerly
            || self.turned_off == Some(Guard::FoldedForRoom);
        if (self.rules.folds)(
            needs_room && !is_young && !is_blocked && self.membership.have_told(now, pushes),
        ) {
            fold::fold(self.replica.edit(), self.membership.id(), up_to);
            self.renew_cell();
        }
    }
}
