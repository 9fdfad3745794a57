//! What a process for each run gives.

use std::collections::{BTreeSet, HashSet};
use std::io::Read;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::{Duration, Instant, UNIX_EPOCH};

use firedrill_turmoil::{Drill, drill};

use crate::common::{fails, sleep};

pub(crate) fn client<F: Future<Output = turmoil::Result> + 'static>(code: fn() -> F) -> Drill {
    drill(move |sim| sim.client("client", code()))
}

async fn logs_every_source() -> turmoil::Result {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    assert_eq!(RUNS.fetch_add(1, SeqCst), 0);

    let mut branches = String::new();
    for _ in 0..32 {
        branches.push(tokio::select! { one = async { '1' } => one, two = async { '2' } => two });
    }
    sleep(rand::random_range(0..200)).await?;

    let mut bytes = [[0; 8]; 2];
    getrandom02::getrandom(&mut bytes[0]).unwrap();
    std::fs::File::open("/dev/urandom")?.read_exact(&mut bytes[1])?;

    tracing::info!(syscall = ?bytes[0]);
    tracing::info!(device = ?bytes[1]);
    tracing::info!(branches);
    tracing::info!(order = ?(0..20).collect::<HashSet<_>>());
    tracing::info!(random = rand::random::<u64>());
    tracing::info!(wall = ?UNIX_EPOCH.elapsed(), monotonic = ?Instant::now(), task = %tokio::task::id());
    Ok(())
}

#[test]
fn every_source_of_chance_follows_the_seed() {
    let lines = |seed| -> BTreeSet<String> {
        let story = client(logs_every_source).scenario(&format!("seed = {seed}")).run().story;
        story.into_iter().map(|entry| entry.text).filter(|text| text.starts_with("INFO")).collect()
    };

    assert_eq!(lines(1), lines(1));
    assert_eq!(lines(1).union(&lines(2)).count(), 12);
}

#[test]
fn std_and_tokio_agree_on_the_time_within_a_tick() {
    let test = client(|| async {
        let began = Instant::now();
        tokio::time::sleep_until((began + Duration::from_millis(130)).into()).await;

        assert_eq!(began.elapsed(), Duration::from_millis(130));
        assert_eq!(UNIX_EPOCH.elapsed().ok(), turmoil::since_epoch());
        Ok(())
    });
    test.builder(|builder| builder.tick_duration(Duration::from_millis(100))).run();
}

#[test]
fn a_run_that_hangs_or_ends_its_process_has_a_story() {
    let after_a_line = |end: fn() -> turmoil::Result| {
        drill(move |sim| {
            sim.client("client", async move {
                tracing::info!("so far");
                sleep(30).await?;
                end()
            });
        })
    };
    let hangs = after_a_line(|| {
        loop {
            std::thread::park();
        }
    });

    fails(&["so far", "0.030 s", "client does not yield", "in isolated::repeats::a_run_that_hangs"], || {
        hangs.hang_timeout(Duration::from_secs(1)).run()
    });
    fails(&["so far", "client ends the process", "SIGABRT"], || after_a_line(|| std::process::abort()).run());
    fails(&["client ends the process"], || after_a_line(|| std::process::exit(0)).run());
}

#[test]
fn a_test_that_takes_another_path_in_its_second_process_is_refused() {
    assert!(!is_fork_server(), "the port is taken");
    fails(&["did not serve this drill", "exit status: 101", "its standard error"], || {
        client(|| sleep(1)).run()
    });
}

pub(crate) fn is_fork_server() -> bool {
    std::env::args().any(|argument| argument == "/proc/self/exe")
}

#[test]
fn the_determinism_check_compares_two_fork_servers() {
    let process = std::process::id();
    let test = || {
        drill(move |sim| {
            sim.client("client", async move {
                tracing::info!(process);
                Ok(())
            })
        })
    };

    fails(&["not deterministic"], || test().run());
    fails(&["not deterministic"], || test().jobs(1).fuzz(0..1));
}

/// A campaign records no timeline, so firedrill allocates differently in its runs.
#[tier::needs(fixed_addresses)]
#[test]
fn the_addresses_that_seed_hashers_are_the_same_in_every_run() {
    let test = |expected: Option<String>| {
        drill(move |sim| {
            let expected = expected.clone();
            sim.host("server", std::future::pending);
            sim.client("client", async move {
                for _ in 0..20 {
                    tracing::info!("a");
                    sleep(1).await?;
                }

                let tiny = Box::new(0_usize);
                let addresses = format!("INFO {tiny:p} {:p} {:p}", &tiny, "constant");
                tracing::info!("{}", &addresses["INFO ".len()..]);
                expected.inspect(|expected| assert_eq!(addresses, *expected));
                Ok(())
            });
        })
    };

    let story = test(None).run().story;
    let line = story.into_iter().find(|entry| entry.text.starts_with("INFO 0x")).unwrap();
    test(Some(line.text))
        .scenario("oracles.off.checked = 'no fault has to have an effect'")
        .faults(&["clock_step"])
        .fuzz(0..4);
}
