//! The points at which a request is held, in the order in which a race tries them.

use crate::interleaving::{Point, Step};
use crate::protocols::Access;

/// Each point costs a copy of the run, both requests and all reads. A request of an ORM can have hundreds of steps.
const POINTS_MAX: usize = 12;
/// The points between two reads rarely matter. They fill a short list up to this length.
const FILLED_TO: usize = 8;
/// A longer list still gets this many of those unlikely points, within [`POINTS_MAX`].
const UNLIKELY_MIN: usize = 2;
const _: () = assert!(FILLED_TO <= POINTS_MAX);

pub(super) struct Points {
    pub(super) chosen: Vec<Point>,
    pub(super) left_out: usize,
}

/// How likely it is that another request does harm at a point.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    /// The next step changes a table or a file that the request has read, or locks a second file.
    BeforeChangeOfRead,
    /// The next step changes something else, or the last one has read what the process may keep.
    BeforeChange,
    Other,
}

/// If a request has too many points, `offset` decides which of the less likely ones are left out.
pub(super) fn choose(steps: &[Step], offset: usize) -> Points {
    let mut ranked: Vec<(Rank, Point)> = Vec::new();
    for (position, step) in steps.iter().enumerate() {
        // After another exchange, holding its reply stops the request just as well.
        let follows_exchange = position.checked_sub(1).is_some_and(|before| steps[before].is_exchange());
        if step.is_exchange() && !follows_exchange && (position > 0 || step.access.may_change()) {
            ranked.push((rank(steps, position), Point::Before(position)));
        }
        if is_between_locks(steps, position) {
            ranked.push((Rank::BeforeChangeOfRead, Point::After(position)));
            continue;
        }
        // So far the request has only opened a connection or a transaction.
        if steps[..=position].iter().all(|step| step.access == Access::Control) {
            continue;
        }
        if step.is_exchange() || is_edge_of_file_operations(steps, position) {
            ranked.push((rank(steps, position + 1), Point::After(position)));
        }
    }
    ranked.sort_by_key(|(rank, _)| *rank);

    let likely = ranked.partition_point(|(rank, _)| *rank < Rank::Other);
    let count = (likely + UNLIKELY_MIN).clamp(FILLED_TO, POINTS_MAX);

    // Points of a better rank than the first one left out are always chosen. The rest rotate, so that other seeds reach them all.
    let left_out = ranked.len().saturating_sub(count);
    if left_out > 0 {
        let (cut_rank, _) = ranked[count];
        let first = ranked.partition_point(|(rank, _)| *rank < cut_rank);
        let rest = &mut ranked[first..];
        rest.rotate_left(offset % rest.len());
    }
    Points { chosen: ranked.into_iter().take(count).map(|(_, point)| point).collect(), left_out }
}

/// The rank of a hold just before the step at `next`, which may be the end of the request.
fn rank(steps: &[Step], next: usize) -> Rank {
    let (done, rest) = steps.split_at(next);
    let Some(step) = rest.first() else {
        let has_read = done.last().is_some_and(|last| last.access.may_read());
        return if has_read { Rank::BeforeChange } else { Rank::Other };
    };

    let has_read_it = done.iter().any(|read| read.access.may_read() && read.subject == step.subject);
    match (step.access.may_change(), has_read_it) {
        (true, true) => Rank::BeforeChangeOfRead,
        (true, false) => Rank::BeforeChange,
        (false, _) => Rank::Other,
    }
}

/// Whether a step locks a file for the first time, and a later step another one. Two requests that do so in opposite orders deadlock.
fn is_between_locks(steps: &[Step], position: usize) -> bool {
    let is_lock = |step: &Step| !step.is_exchange() && step.access == Access::Control;
    let is_first_lock = |position: usize| {
        let own = &steps[position];
        is_lock(own) && !steps[..position].iter().any(|step| is_lock(step) && step.subject == own.subject)
    };

    is_first_lock(position) && (position + 1..steps.len()).any(is_first_lock)
}

/// Whether a step begins or ends a run of reads or of changes. Between those, an embedded database has its files locked.
fn is_edge_of_file_operations(steps: &[Step], position: usize) -> bool {
    let own = steps[position].access;
    let is_data = |step: &&Step| step.is_exchange() || step.access != Access::Control;
    let continues =
        |neighbour: Option<&Step>| neighbour.is_some_and(|it| !it.is_exchange() && it.access == own);

    let before = steps[..position].iter().rfind(is_data);
    let after = steps[position + 1..].iter().find(is_data);
    own != Access::Control && !(continues(before) && continues(after))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::interleaving::Lane;

    fn statement(access: Access, table: &str) -> Step {
        Step { lane: Lane::Connection(1), access, subject: Some(table.to_owned()), text: String::new() }
    }

    #[test]
    fn the_gap_between_a_read_and_a_change_of_its_table_comes_first() {
        let steps = [
            statement(Access::Read, "users"),
            statement(Access::Change, "log"),
            statement(Access::Read, "posts"),
            statement(Access::Change, "posts"),
        ];

        assert_eq!(choose(&steps, 0).chosen, [2, 0, 1, 3].map(Point::After));
    }

    #[test]
    fn a_request_is_held_between_the_locks_of_two_files() {
        let lock = |file| Step { lane: Lane::Thread { host: 0, tid: 1 }, ..statement(Access::Control, file) };

        let open = |file| Step { access: Access::Change, ..lock(file) };

        let steps = [open("a"), lock("a"), open("b"), lock("b"), lock("a")];
        assert_eq!(choose(&steps, 0).chosen[0], Point::After(1));
    }

    #[test]
    fn other_offsets_reach_every_point_of_a_long_request_and_none_drops_the_likeliest() {
        let mut steps = vec![statement(Access::Read, "posts"); 40];
        steps.push(statement(Access::Change, "posts"));

        let choices: Vec<Vec<Point>> = (0..40).map(|offset| choose(&steps, offset).chosen).collect();

        assert!(choices.iter().all(|chosen| chosen.len() == FILLED_TO && chosen[0] == Point::After(39)));
        assert!((0..41).all(|step| choices.iter().any(|chosen| chosen.contains(&Point::After(step)))));
    }
}
