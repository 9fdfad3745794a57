//! Independent tasks on several threads, with their results in order.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc::channel;
use std::thread::Builder;

use crate::running::progress;

/// That of a main thread, on which the same run would be played with one job.
const STACK_BYTES: usize = 8 << 20;
/// How many results may wait for an earlier one, for each job.
const WAITING_PER_JOB: usize = 8;

thread_local! {
    static IS_IN_BATCH: Cell<bool> = const { Cell::new(false) };
}

/// Whether the other jobs are in use by the other tasks of this thread's batch.
pub(super) fn is_in_batch() -> bool {
    IS_IN_BATCH.get()
}

pub(super) fn thread() -> Builder {
    Builder::new().stack_size(STACK_BYTES)
}

/// Does one task of a batch on the current thread, which has to be a new one.
pub(super) fn as_task<T>(task: impl FnOnce() -> T) -> std::thread::Result<T> {
    IS_IN_BATCH.set(true);
    catch_unwind(AssertUnwindSafe(task))
}

/// Does `work` for each item, `jobs` at a time, and passes the results to `take` in the order of the items, until that breaks.
pub(crate) fn in_order<I: Send, T: Send, B>(
    mut items: impl Iterator<Item = I>,
    jobs: usize,
    work: impl Fn(I) -> T + Sync,
    mut take: impl FnMut(T) -> ControlFlow<B>,
) -> ControlFlow<B> {
    if jobs <= 1 || is_in_batch() {
        return items.try_for_each(|item| take(work(item)));
    }

    let mut items = items.enumerate();
    let (sender, results) = channel();
    let mut waiting = BTreeMap::new();
    let mut running = 0;
    let mut next = 0;

    std::thread::scope(|scope| {
        loop {
            while running < jobs
                && waiting.len() < jobs * WAITING_PER_JOB
                && let Some((index, item)) = items.next()
            {
                let sender = &sender;
                let work = &work;
                let stage = progress::stage().filter(|_| index == 0);
                let task =
                    move || drop(sender.send((index, as_task(|| progress::shown(stage, || work(item))))));
                thread().spawn_scoped(scope, task).expect("the process can have a thread for each job");
                running += 1;
            }
            if running == 0 {
                return ControlFlow::Continue(());
            }

            let (index, result) = results.recv().expect("this thread has a sender");
            running -= 1;
            waiting.insert(index, result);

            while let Some(result) = waiting.remove(&next) {
                next += 1;
                take(result.unwrap_or_else(|panic| resume_unwind(panic)))?;
            }
        }
    })
}

/// The same with a job for each item.
pub(crate) fn all_at_once<I: Sync, T: Send>(items: &[I], work: impl Fn(&I) -> T + Sync) -> Vec<T> {
    let mut results = Vec::new();
    let _never_breaks: ControlFlow<()> = in_order(items.iter(), items.len(), work, |result| {
        results.push(result);
        ControlFlow::Continue(())
    });
    results
}

/// Does `other` on a new thread and `here` on this one. Neither counts as a batch: they share the jobs of their pool.
pub(crate) fn side_by_side<A: Send, B>(other: impl FnOnce() -> A + Send, here: impl FnOnce() -> B) -> (A, B) {
    std::thread::scope(|scope| {
        let other = thread().spawn_scoped(scope, other).expect("the process can have a thread for each job");
        let result = here();
        (other.join().unwrap_or_else(|panic| resume_unwind(panic)), result)
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;

    #[test]
    fn later_tasks_overtake_a_slow_one_and_results_stay_in_order() {
        let meeting = Barrier::new(2);
        let work = |number: u32| {
            if number == 0 || number == 5 {
                meeting.wait();
            }
            number
        };

        let mut taken = Vec::new();
        let end = in_order(0.., 2, work, |number| {
            taken.push(number);
            if number == 40 { ControlFlow::Break("enough") } else { ControlFlow::Continue(()) }
        });
        assert_eq!(end, ControlFlow::Break("enough"));
        assert_eq!(taken, Vec::from_iter(0..=40));
    }
}
