//! Replication: asking peers for rows, answering theirs.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::Issuance;
use super::handover::UNASKED;
use crate::id::{NodeId, Seq};
use crate::io::Refusal;
use crate::issuance::event::IssuanceEvent;
use crate::issuance::message::{Page, Pull};
use crate::issuance::replication::Ask;
use crate::issuance::row::{Origin, Stamped};
use crate::issuance::shared::Settings;
use crate::limits::PAGE_BYTES_MAX;
use crate::time::{Instant, Now};
use crate::wire::message::{Measure, Message, Sink as _};

impl Issuance {
    /// Asks the peers that are due now.
    pub(super) fn pull_due(&mut self, now: Instant) {
        let room = self.writer.has_room();
        let due = self.pulls.due(now, self.live.iter(), room);
        for ask in due.into_iter().chain(self.pulls.go_on(now, room)) {
            self.pull(now, ask);
        }
    }

    /// Asks a peer for the rows after this node's cursors, of as many origins as fit a frame.
    fn pull(&mut self, now: Instant, ask: Ask) {
        let Ask { peer, round, from } = ask;
        self.asked.insert(round, now);
        let mut after = BTreeMap::new();
        let settings = self.settings.clone();
        let mut measure = Measure { bytes: 0, escaped_bytes: self.settings_bytes };
        let mut until = None;
        for (origin, seq) in self.spine.cursors_from(from.as_ref()) {
            measure_cursor(&mut measure, origin, seq);
            if measure.escaped_bytes > PAGE_BYTES_MAX {
                until = Some(origin.clone());
                break;
            }
            after.insert(origin.clone(), seq);
        }
        self.pulls.cut(&peer, until.clone());
        self.send(
            &peer,
            Message::Pull(Arc::new(Pull { round, from, until, after, settings: Some(settings) })),
        );
    }

    /// A peer asks for rows.
    pub(crate) fn pulled(&mut self, now: Now, from: &NodeId, pull: &Pull) {
        self.takes_part(from);
        self.compare(from, pull.settings.as_ref());
        if self.is_replacing(now, from) {
            // It asks again.
            return;
        }
        let settings = self.differs(from).then(|| self.settings.clone());
        let told_bytes = settings.as_ref().map_or(0, Settings::escaped_bytes);
        let range = (pull.from.as_ref(), pull.until.as_ref());
        let (rows, more, heads) = if self.has_other_calendar(from) {
            (Vec::new(), false, BTreeMap::new())
        } else {
            let (mut heads, heads_bytes) = self.heads_after(range, &pull.after);
            let room = PAGE_BYTES_MAX.saturating_sub(told_bytes + heads_bytes);
            let (rows, more) = (self.rules.page)(&self.spine, range, &pull.after, room);
            for row in &rows {
                if heads.get(&row.origin) == Some(&row.last_seq()) {
                    heads.remove(&row.origin);
                }
            }
            (rows, more, heads)
        };
        let silence = pull.settings.as_ref().map_or(self.config.silence_z, Settings::silence);
        let (wall, agreed) = (now.wall.into(), self.agreement_for(now, silence).map(Into::into));
        let page = Page { round: pull.round, more, wall, agreed, rows, heads, settings };
        self.send(from, Message::Page(Arc::new(page)));
        self.resign_to_old_peer(now, from);
    }

    /// The ends of the streams in a range that continue after these cursors, on this disk or on one that was reported
    /// to this node; and how many bytes they take in a page.
    pub(super) fn heads_after(
        &self,
        (from, until): (Option<&Origin>, Option<&Origin>),
        after: &BTreeMap<Origin, Seq>,
    ) -> (BTreeMap<Origin, Seq>, usize) {
        let (mut heads, mut measure) = (BTreeMap::<Origin, Seq>::new(), Measure::default());
        let known = self.spine.durable_cursors_from(from).chain(self.missing.heads_from(from));
        for (origin, seq) in known {
            let asked = until.is_none_or(|until| origin < until);
            if !asked || after.get(origin).copied().unwrap_or_default() >= seq {
                continue;
            }
            let mut longer = measure;
            measure_cursor(&mut longer, origin, seq);
            if longer.escaped_bytes <= self.rules.heads_bytes_max {
                measure = longer;
                // What is missing here comes second, and reaches further than what is here.
                heads.insert(origin.clone(), seq);
            }
        }
        (heads, measure.escaped_bytes)
    }

    /// A peer sent rows. They count for the fold at once, even those of a request that was given up.
    pub(crate) fn page(&mut self, now: Now, from: &NodeId, page: Page) {
        self.takes_part(from);
        self.stirred = true;
        let asked = self.asked.remove(&page.round);
        self.read_clock(now, from, asked, (page.wall.into(), page.agreed.map(Into::into)));
        self.compare(from, page.settings.as_ref());
        let rows = if self.has_other_calendar(from) { Vec::new() } else { page.rows };
        // Rows stay aside for good, and after a pause the horizon is as old as that.
        self.judge_rows(now);
        let taken = (self.rules.take_rows)(&mut self.spine, rows);
        let rows = taken.rows.iter().map(Stamped::rows).sum();
        self.metrics.rows_replicated = self.metrics.rows_replicated.saturating_add(rows);
        self.metrics.rows_conflicting = self.metrics.rows_conflicting.saturating_add(taken.conflicting);
        if rows > 0 {
            self.tell(IssuanceEvent::Replicated { from: from.clone(), rows });
        }
        if taken.conflicting > 0 {
            self.tell(IssuanceEvent::RowsConflict { from: from.clone(), rows: taken.conflicting });
        }
        self.writer.replicate(taken.rows);
        for (origin, seq) in page.heads {
            // An issuer that stops names the ends of its last rows, too.
            if page.round == UNASKED && self.spine.cursor(&origin) >= seq {
                continue;
            }
            let here = self.spine.durable_cursor(&origin);
            if let Some(head) = self.missing.told(&origin, seq, here) {
                self.writer.note(origin, head);
                if page.round == UNASKED {
                    // Others may have them: they are asked now, and before anything is given up.
                    self.pulls.start_over(now.instant);
                }
            }
        }
        self.pulls.answered(from, page.round, page.more);
        if !page.more && page.round != UNASKED {
            self.greet_elector(now.instant, from);
        }
    }

    /// Whether rows are missing that have to be here before this node issues.
    pub(super) fn lacks_rows(&self) -> bool {
        let issues = self.held_epoch().is_some() && self.sealed_at >= Some(self.awake_since);
        (self.rules.waits_for_rows)(self.missing.any(), issues)
    }

    /// A node that already issues continues although rows are missing: they belong to another branch, and if that
    /// branch holds the lease, the node will stand down.
    pub(crate) fn waits_for_rows(missing: bool, issues: bool) -> bool {
        missing && !issues
    }

    /// Reports when rows begin to be missing, and when all are here.
    pub(super) fn watch_missing(&mut self) {
        let missing = self.missing.any();
        if missing != self.told.missing {
            self.told.missing = missing;
            self.tell(match missing {
                true => IssuanceEvent::RowsMissing { rows: self.missing_rows() },
                false => IssuanceEvent::RowsComplete {},
            });
        }
    }

    /// An operator gives up the rows that no node in view has. Returns how many.
    ///
    /// # Errors
    /// [`Refusal::RowsArriving`] while a peer in view has not told everything it has.
    pub(crate) fn accept_loss(&mut self) -> Result<u64, Refusal> {
        if !self.is_everything_told() {
            return Err(Refusal::RowsArriving);
        }
        Ok(self.give_up())
    }

    /// Gives up the rows that an issuer sealed last and that died with it: within a pull nobody had asked for them, so
    /// its successor does without them. Otherwise a node that was just catching up would miss them for ever.
    pub(super) fn forgo_tail(&mut self, now: Now) {
        let silent = self.vacant_for(now) > self.spans.silence;
        if !silent || !self.missing.any() {
            return;
        }
        let died =
            |(origin, rows): (&Origin, u64)| rows <= self.spans.tail && !self.live.contains(&origin.node);
        if self.missing.rows(&self.spine).all(died) && self.is_everything_told() {
            self.give_up();
        }
    }

    /// Whether every peer in view that takes part has sent everything that it has.
    pub(super) fn is_everything_told(&self) -> bool {
        let mut peers = self.live.intersection(&self.issuing).peekable();
        peers.peek().is_none() || self.pulls.complete(peers)
    }

    fn give_up(&mut self) -> u64 {
        let rows = self.missing_rows();
        if rows > 0 {
            for (origin, head) in self.missing.give_up() {
                self.writer.note(origin.clone(), head);
            }
            self.stirred = true;
            self.told.missing = false;
            self.tell(IssuanceEvent::LossAccepted { rows });
        }
        rows
    }
}

/// Adds a cursor as it stands in a message: an origin and a number.
fn measure_cursor(measure: &mut Measure, origin: &Origin, seq: Seq) {
    measure.text(origin.node.as_str());
    measure.number(origin.boot.0);
    measure.number(seq.0);
    // Two escaped quotes, a point, a colon and a comma.
    measure.escaped_bytes += 7;
}
