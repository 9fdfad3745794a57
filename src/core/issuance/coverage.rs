//! What happened to a window: the row that issued for it, or why there is none.
//!
//! Key and amount of a window follow from the configuration alone. Most windows of a busy spine have their own row,
//! but a row may also issue for several windows, or skip some that no node could seal.
//!
//! Spec: src/core/spec/issuance.md, Rows.

use super::spine::{Entry, Spine};
use super::window::Window;

/// What the durable rows of a spine say about one window.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Coverage<'a> {
    /// This row issued for it: its own, or a later one that covers it.
    Issued(Entry<'a>),
    /// Nobody sealed it in time, and this row continued after it.
    Forfeited(Entry<'a>),
    /// No row reaches it yet. If this node is still catching up, the row may be elsewhere.
    Pending,
    /// The issuance began after it.
    BeforeFirstRow,
}

impl Coverage<'_> {
    /// Its name in answers.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Issued(_) => "issued",
            Self::Forfeited(_) => "forfeited",
            Self::Pending => "pending",
            Self::BeforeFirstRow => "before_first_row",
        }
    }
}

impl Spine {
    /// What happened to `window`. If several rows cover it, the lowest counts, as in an audit.
    pub fn coverage(&self, window: Window) -> Coverage<'_> {
        // Above the tip there can only be rows from the future, which decide nothing yet.
        if Some(window) > self.fold().tip {
            return Coverage::Pending;
        }
        let Some(next) = self.winners_from(window).next() else { return Coverage::Pending };
        // No row reaches further back than the longest.
        let reach = window.0.saturating_add(self.elapsed_max());
        let mut near = self.winners_from(window).take_while(|entry| entry.row.window.0 < reach);
        if let Some(entry) = near.find(|entry| entry.row.floor() < window) {
            return Coverage::Issued(entry);
        }
        if next.row.from_window < window {
            return Coverage::Forfeited(next);
        }
        let is_first = self.winners().next().is_none_or(|first| first.row.window >= window);
        if is_first { Coverage::BeforeFirstRow } else { Coverage::Pending }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use proptest::prelude::*;

    use super::*;
    use crate::issuance::support::{any_streams, lease, node, row, stamped};

    fn told(spine: &Spine, window: u64) -> (&'static str, Option<u64>) {
        let coverage = spine.coverage(Window(window));
        let name = coverage.name();
        let by = match coverage {
            Coverage::Issued(entry) | Coverage::Forfeited(entry) => Some(entry.row.window.0),
            Coverage::Pending | Coverage::BeforeFirstRow => None,
        };
        (name, by)
    }

    #[test]
    fn every_window_has_a_row_or_a_reason() {
        // Sealed at 10; then 5 windows were missed, of which a row at 16 makes good 3.
        let rows = [row(9, 10, 1, None), row(10, 16, 3, lease(0, "a"))];
        let rows: Vec<_> = (1..).zip(rows).map(|(seq, row)| stamped("a.1", seq, row)).collect();
        let (spine, _) = Spine::from_rows(node("a"), rows);
        let all: Vec<_> = (8..18).map(|window| told(&spine, window)).collect();
        let (before, forfeited) = (("before_first_row", None), ("forfeited", Some(16)));
        let issued = |by| ("issued", Some(by));
        assert_eq!(all[..3], [before, before, issued(10)]);
        assert_eq!(all[3..6], [forfeited; 3]);
        assert_eq!(all[6..], [issued(16), issued(16), issued(16), ("pending", None)]);
        assert_eq!(told(&Spine::new(node("a")), 10), ("pending", None));
    }

    #[test]
    fn a_window_that_its_next_row_passed_over_may_be_covered_by_a_later_one() {
        // Two sides of a partition: a passed over 5 and 6, b was away and covers them from 12.
        let rows = [
            stamped("a.1", 1, row(1, 2, 1, lease(0, "a"))),
            stamped("a.1", 2, row(2, 8, 2, lease(0, "a"))),
            stamped("b.1", 1, row(2, 12, 8, lease(1, "b"))),
        ];
        let (spine, _) = Spine::from_rows(node("a"), rows.to_vec());
        assert_eq!(
            [3, 4, 5, 7, 9].map(|window| told(&spine, window).1),
            [Some(8), Some(8), Some(12), Some(8), Some(12)]
        );
        assert_eq!(told(&spine, 4).0, "forfeited");
        assert_eq!(told(&spine, 5).0, "issued");
    }

    #[test]
    fn a_row_that_is_not_here_yet_is_not_taken_for_a_loss() {
        let rows = [stamped("a.1", 1, row(1, 2, 1, None)), stamped("b.1", 1, row(6, 7, 1, lease(1, "b")))];
        let (spine, _) = Spine::from_rows(node("c"), rows.to_vec());
        assert_eq!(told(&spine, 5), ("pending", None), "b went on from a row at 6");
    }

    #[test]
    fn a_window_is_pending_until_its_row_is_durable() {
        let (mut spine, _) = Spine::from_rows(node("b"), [stamped("a.1", 1, row(1, 2, 1, None))].to_vec());
        let taken = spine.take([stamped("a.1", 2, row(2, 3, 1, None))]).rows.remove(0);
        assert_eq!(told(&spine, 3), ("pending", None));
        assert_eq!(spine.winners_from(Window(3)).count(), 0);
        spine.persisted(&taken.origin, taken.seq);
        assert_eq!(told(&spine, 3), ("issued", Some(3)));
    }

    proptest! {
        #[test]
        fn the_row_is_the_lowest_winner_that_covers_the_window(streams in any_streams(), window in 0_u64..40) {
            let (spine, _) = Spine::from_rows(node("a"), streams);
            let by_hand = spine.winners().find(|entry| entry.row.covers().contains(&window));
            match spine.coverage(Window(window)) {
                Coverage::Issued(entry) => prop_assert_eq!(Some(entry), by_hand),
                Coverage::Forfeited(entry) => {
                    prop_assert_eq!(by_hand, None);
                    prop_assert!(entry.row.forfeited().contains(&window));
                }
                Coverage::Pending | Coverage::BeforeFirstRow => prop_assert_eq!(by_hand, None),
            }
        }
    }
}
