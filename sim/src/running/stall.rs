//! Measures how long a run has made no progress, without blaming it for a busy machine or a suspended process.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::stop::now;
use crate::model::ordering::Gather;

/// A poll that is later than this shows that the process was suspended, as by Ctrl-Z.
const LATENESS_MAX: Duration = Duration::from_secs(2);

/// A period without progress in some thread of a process.
#[derive(Debug)]
pub struct Stall {
    threads: PathBuf,
    initial_waits: BTreeMap<PathBuf, Duration>,
    polled_at: Instant,
    elapsed: Duration,
}

impl Stall {
    /// Begins to measure the process with this id.
    pub fn begin(process: u32) -> Self {
        Self::of_threads(format!("/proc/{process}/task").into())
    }

    fn of_threads(threads: PathBuf) -> Self {
        Self { initial_waits: waits(&threads), threads, polled_at: now(), elapsed: Duration::ZERO }
    }

    /// How long the stalled thread has computed or been blocked, at least. `interval` is the usual time between two polls.
    pub fn poll(&mut self, interval: Duration) -> Duration {
        self.poll_at(now(), interval)
    }

    fn poll_at(&mut self, at: Instant, interval: Duration) -> Duration {
        self.elapsed += at.duration_since(self.polled_at).min(interval + LATENESS_MAX);
        self.polled_at = at;

        // Any of the threads may be the stalled one.
        let added = |(thread, wait): (PathBuf, Duration)| {
            wait.saturating_sub(self.initial_waits.get(&thread).copied().unwrap_or_default())
        };
        let longest_wait = waits(&self.threads).into_iter().map(added).max().unwrap_or_default();
        self.elapsed.saturating_sub(longest_wait)
    }
}

/// How long each thread has waited on a run queue. Only Linux reports that, in the second field of `schedstat`.
fn waits(threads: &Path) -> BTreeMap<PathBuf, Duration> {
    let wait = |thread: fs::DirEntry| {
        let fields = fs::read_to_string(thread.path().join("schedstat")).ok()?;
        Some((thread.path(), Duration::from_nanos(fields.split(' ').nth(1)?.parse().ok()?)))
    };
    fs::read_dir(threads).into_iter().flatten().flatten().filter_map(wait).gather()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_a_wait_for_a_cpu_nor_a_suspension_counts_as_a_stall() {
        let threads = std::env::temp_dir().join(format!("firedrill-stall-{}", std::process::id()));
        let set_wait = |thread: &str, seconds: u64| {
            let folder = threads.join(thread);
            fs::create_dir_all(&folder).unwrap();
            fs::write(folder.join("schedstat"), format!("5 {} 7\n", seconds * 1_000_000_000)).unwrap();
        };

        set_wait("1", 100);
        let mut stall = Stall::of_threads(threads.clone());
        let began = stall.polled_at;
        let mut poll =
            |second| stall.poll_at(began + Duration::from_secs(second), Duration::from_secs(10)).as_secs();
        assert_eq!(poll(10), 10);

        set_wait("1", 103);
        set_wait("2", 9);
        assert_eq!(poll(20), 11);
        assert_eq!(poll(3_600), 23);
        fs::remove_dir_all(threads).unwrap();
    }
}
