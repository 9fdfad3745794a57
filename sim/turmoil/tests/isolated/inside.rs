//! Faults inside messages, between a write and its sync, and at barriers.

use std::cell::Cell;
use std::io::{self, ErrorKind, Write};
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use firedrill_turmoil::fs::shim::std::fs as blocking;
use firedrill_turmoil::fs::shim::tokio::fs;
use firedrill_turmoil::net::{TcpListener, TcpStream};
use firedrill_turmoil::{Drill, barriers, drill, drill_with};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use turmoil::barriers::{trigger, trigger_noop};

use crate::common::{fails, sleep};

const RECORD: &[u8] = b"0123456789";

/// A host with a client that only waits, and 2 ms of latency.
fn lone<F: Future<Output = turmoil::Result> + 'static>(host: fn() -> F, scenario: &str) -> Drill {
    let test = drill(move |sim| {
        sim.host("server", host);
        sim.client("timer", sleep(600));
    });
    test.scenario(&format!("net.latency = '2ms'\n{scenario}"))
}

fn lines(test: Drill) -> Vec<String> {
    let story = test.run().story;
    story.into_iter().filter_map(|entry| Some(entry.text.strip_prefix("INFO ")?.to_owned())).collect()
}

/// Logs the length of its journal at each start, and then appends three records.
async fn journal() -> turmoil::Result {
    let mut journal = fs::OpenOptions::new().create(true).append(true).open("/journal").await?;
    fs::sync_dir("/").await?;
    tracing::info!("starts with {}", journal.metadata().await?.len());

    for _ in 0..3 {
        sleep(10).await?;
        journal.write_all(RECORD).await?;
        journal.flush().await?;
        journal.sync_data().await?;
    }
    std::future::pending().await
}

async fn blocking_journal() -> turmoil::Result {
    let mut journal = blocking::OpenOptions::new().create(true).append(true).open("/journal")?;
    blocking::sync_dir("/")?;
    tracing::info!("starts with {}", journal.metadata()?.len());

    for _ in 0..3 {
        sleep(10).await?;
        journal.write_all(RECORD)?;
        journal.sync_data().expect("the disk works");
    }
    std::future::pending().await
}

#[tier::ci]
#[test]
fn ordered_appends_leave_no_zeros_after_a_power_loss() {
    let appends = || async {
        let found = fs::read("/journal").await.unwrap_or_default();
        tracing::info!("has zeros: {}", found.contains(&0));

        let mut journal = fs::OpenOptions::new().create(true).append(true).open("/journal").await?;
        fs::sync_dir("/").await?;
        for _ in 0..4 {
            journal.write_all(&[1; 700]).await?;
            journal.flush().await?;
        }
        std::future::pending().await
    };
    let has_zeros = |seed: u64, is_ordered: bool| {
        let kill = "{ at = '100ms', kill = { target = 'server', power_loss = true }, for = '5ms' }";
        let test = lone(appends, &format!("seed = {seed}\nstep = [{kill}]"));
        lines(if is_ordered { test.ordered_appends() } else { test })[1] == "has zeros: true"
    };

    let seeds: Vec<u64> = (1..=24).filter(|seed| has_zeros(*seed, false)).collect();
    assert!(!seeds.is_empty());
    assert!(seeds.into_iter().all(|seed| !has_zeros(seed, true)));
}

/// The lengths with which the journal restarts, for several seeds.
fn lengths_after<F: Future<Output = turmoil::Result> + 'static>(
    host: fn() -> F,
    kill: &str,
    sector_bytes: usize,
) -> Vec<u64> {
    let step = format!(
        "step = [{{ when = {{ call = 'sync', file = 'journal', nth = 2 }}, kill = {kill}, for = '5ms' }}]"
    );
    let length = |seed| {
        let lines = lines(lone(host, &format!("seed = {seed}\n{step}")).sector_bytes(sector_bytes));
        lines[1].strip_prefix("starts with ").unwrap().parse().unwrap()
    };
    (1..=8).map(length).collect()
}

#[tier::ci]
#[test]
fn a_power_loss_before_a_sync_tears_that_record_and_a_crash_does_not() {
    const POWER_LOSS: &str = "{ target = 'there', power_loss = true }";

    for lengths in [lengths_after(journal, POWER_LOSS, 1), lengths_after(blocking_journal, POWER_LOSS, 1)] {
        assert!(lengths.iter().all(|length| (10..=20).contains(length)), "{lengths:?}");
        assert!(lengths.iter().any(|length| length % 10 != 0), "{lengths:?}");
    }

    let whole = lengths_after(journal, POWER_LOSS, 512);
    assert!(whole.contains(&10) && whole.iter().all(|length| length % 10 == 0), "{whole:?}");
    assert_eq!(lengths_after(journal, "'there'", 1), [20; 8]);
}

#[test]
fn without_power_losses_any_crash_loses_unsynced_data() {
    let step = "step = [{ when = { call = 'sync', file = 'journal' }, kill = 'there', for = '5ms' }]";
    assert_eq!(lines(lone(journal, step).without_power_loss()), ["starts with 0"; 2]);
}

#[test]
fn a_crash_by_the_test_itself_loses_unsynced_data() {
    let test = drill_with(|sim, context| {
        sim.host("server", || async {
            tracing::info!("finds {}", fs::try_exists("/unsynced").await?);
            fs::write("/unsynced", "").await?;
            std::future::pending().await
        });
        sim.client("timer", sleep(20));

        context.after_step(|sim| {
            if sim.elapsed() == Duration::from_millis(5) {
                sim.crash("server");
                sim.bounce("server");
            }
        });
    });
    assert_eq!(lines(test), ["finds false"; 2]);
}

#[test]
fn a_host_may_give_up_on_a_failing_disk_and_restarts_once_that_works() {
    for fault in ["fail_sync = 'server'", "disk = { target = 'server', state = 'full' }"] {
        let step = format!("step = [{{ at = '15ms', {fault}, for = '200ms' }}]");

        // The record of a failed sync is still in the page cache, and a full disk has taken the part up to offset 16.
        let expected =
            ["starts with 0", if fault.contains("full") { "starts with 16" } else { "starts with 20" }];
        assert_eq!(lines(lone(journal, &step).sector_bytes(16)), expected, "{fault}");
        assert_eq!(lines(lone(blocking_journal, &step).sector_bytes(16)), expected, "{fault}");
    }
}

#[test]
fn a_host_may_give_up_on_an_error_that_it_gets_long_after_the_write() {
    let late = || async {
        tracing::info!("starts");
        let mut file = fs::File::create("/file").await?;
        sleep(5).await?;
        file.write_all(b"x").await?;
        file.sync_all().await?;

        tracing::info!("has synced {} bytes", file.metadata().await?.len());
        file.flush().await?;
        std::future::pending().await
    };

    let step = "step = [{ at = '2ms', disk = { target = 'server', state = 'full' }, for = '50ms' }]";
    assert_eq!(lines(lone(late, step)), ["starts", "has synced 0 bytes", "starts", "has synced 1 bytes"]);
}

#[test]
fn tasks_overlap_at_each_call_on_a_file() {
    let increments = || async {
        let increment = async || fs::write("/count", [fs::read("/count").await?[0] + 1]).await;
        fs::write("/count", [0]).await?;
        tokio::try_join!(increment(), increment())?;

        tracing::info!("counts {:?}", fs::read("/count").await?);
        Ok(())
    };
    assert_eq!(lines(lone(increments, "")), ["counts [1]"]);
}

#[test]
fn a_reset_ends_a_waiting_read_at_both_ends() {
    async fn is_reset(mut stream: TcpStream) -> turmoil::Result {
        assert_eq!(stream.read_u8().await.unwrap_err().kind(), ErrorKind::ConnectionReset);
        assert_eq!(stream.write_u8(1).await.unwrap_err().kind(), ErrorKind::BrokenPipe);
        Ok(())
    }

    let test = drill(|sim| {
        sim.client("server", async {
            is_reset(TcpListener::bind("0.0.0.0:1").await?.accept().await?.0).await
        });
        sim.client("client", async { is_reset(TcpStream::connect("server:1").await?).await });
    });
    assert_eq!(
        test.scenario("net.latency = '2ms'\nstep = [{ at = '50ms', reset = 'server' }]").run().idle,
        [] as [usize; 0]
    );
}

#[test]
fn a_later_failure_of_such_a_host_is_its_own() {
    let fails_later = || async {
        sleep(5).await?;
        assert_eq!(fs::write("/file", "x").await.unwrap_err().kind(), ErrorKind::StorageFull);
        sleep(1_100).await?;
        Err("a bug".into())
    };
    let test = drill(move |sim| {
        sim.host("server", fails_later);
        sim.client("timer", sleep(2_000));
    });

    let step = "step = [{ at = '1ms', disk = { target = 'server', state = 'full' } }]";
    fails(&["server fails: a bug"], || test.scenario(step).run());
}

#[test]
fn a_host_that_gives_up_hides_no_panic_of_another_in_the_same_tick() {
    let test = drill(|sim| {
        sim.host("server", || async {
            tokio::spawn(async {
                sleep(5).await.unwrap();
                fs::write("/file", "x").await.unwrap();
            });
            std::future::pending().await
        });
        sim.client("client", async {
            sleep(5).await?;
            panic!("its own bug")
        });
    });

    let step = "step = [{ at = '1ms', disk = { target = 'server', state = 'full' } }]";
    fails(&["client panics", "its own bug"], || test.scenario(step).run());
}

#[test]
fn a_mutex_that_such_a_host_has_poisoned_blames_nobody() {
    let test = drill(|sim| {
        let shared = Arc::new(Mutex::new(()));
        let of_host = Arc::clone(&shared);

        sim.host("server", move || {
            let shared = Arc::clone(&of_host);
            async move {
                sleep(5).await?;
                shared
                    .lock()
                    .map(|_guard| blocking::write("/file", "x").unwrap())
                    .map_err(|_| "poisoned".into())
            }
        });
        sim.client("client", async move {
            sleep(20).await?;
            drop(shared.lock().unwrap());
            Ok(())
        });
    });

    let step = "step = [{ at = '1ms', disk = { target = 'server', state = 'full' } }]";
    fails(&["INCOMPLETE", "poisoned a mutex"], || test.scenario(step).run());
}

#[test]
fn a_stalled_or_slow_disk_holds_a_sync() {
    let timed = || async {
        sleep(5).await?;
        fs::File::create("/file").await?.sync_all().await?;
        tracing::info!("synced after {} ms", turmoil::elapsed().as_millis() / 10 * 10);
        Ok(())
    };

    for (disk, line) in
        [("state = 'stalled'", "synced after 100 ms"), ("latency = '50ms'", "synced after 50 ms")]
    {
        let step =
            format!("step = [{{ at = '1ms', disk = {{ target = 'server', {disk} }}, for = '100ms' }}]");
        assert_eq!(lines(lone(timed, &step)), [line]);
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Framing {
    Correct,
    ReadsOnce,
    WritesOnce,
}

/// Sends twenty records to a server, which checks each.
fn records(framing: Framing, fault: &str) -> Drill {
    async fn receive(framing: Framing) -> io::Result<()> {
        let (mut stream, _) = TcpListener::bind("0.0.0.0:1").await?.accept().await?;
        for _ in 0..20 {
            let mut record = [0; RECORD.len()];
            if framing == Framing::ReadsOnce {
                stream.read(&mut record).await
            } else {
                stream.read_exact(&mut record).await
            }?;
            assert_eq!(record, RECORD, "a record is garbled");
        }
        Ok(())
    }

    let test = drill(move |sim| {
        sim.client("server", async move { Ok(receive(framing).await?) });
        sim.client("client", async move {
            let mut stream = TcpStream::connect("server:1").await?;
            for _ in 0..20 {
                if framing == Framing::WritesOnce {
                    stream.write(RECORD).await.map(drop)
                } else {
                    stream.write_all(RECORD).await
                }?;
                sleep(30).await?;
            }
            Ok(())
        });
    });
    test.scenario(&format!("net.latency = '2ms'\nstep = [{{ at = '1ms', {fault} }}]"))
}

#[test]
fn short_reads_and_writes_harm_only_code_that_ignores_their_counts() {
    for (bug, fault) in
        [(Framing::ReadsOnce, "short_reads = 'server'"), (Framing::WritesOnce, "short_writes = 'client'")]
    {
        assert_eq!(records(Framing::Correct, fault).run().idle, [] as [usize; 0]);
        fails(&["a record is garbled"], || records(bug, fault).run());
    }
}

#[tier::ci]
#[test]
fn a_reset_comes_after_a_part_of_a_message_and_reaches_both_ends() {
    let test = drill(|sim| {
        sim.client("server", async {
            let (mut stream, _) = TcpListener::bind("0.0.0.0:1").await?.accept().await?;
            let mut bytes = Vec::new();

            assert_eq!(stream.read_to_end(&mut bytes).await.unwrap_err().kind(), ErrorKind::ConnectionReset);
            assert!(bytes.len() % RECORD.len() != 1 && RECORD.repeat(20).starts_with(&bytes), "{bytes:?}");
            sleep(50).await
        });
        sim.client("client", async {
            let mut stream = TcpStream::connect("server:1").await?;
            // A single byte cannot be cut, so the reset waits for a longer write.
            stream.write_all(&RECORD[..1]).await?;
            for _ in 0..20 {
                stream.write_all(&[&RECORD[1..], &RECORD[..1]].concat()).await?;
            }

            assert_eq!(stream.read_u8().await.unwrap_err().kind(), ErrorKind::ConnectionReset);
            Ok(())
        });
    });
    test.scenario("net.latency = '2ms'\nstep = [{ at = '1ms', reset_mid_message = 'server' }]").run();
}

#[derive(Debug)]
enum Step {
    Checked,
}

/// Two tasks withdraw from one account, 20 ms apart. Without `holds_lock`, only that distance keeps them from overdrawing it.
fn withdrawals(holds_lock: bool) -> Drill {
    let test = drill(move |sim| {
        sim.host("bank", move || async move {
            let balance = Rc::new(Cell::new(10));
            let lock = Rc::new(tokio::sync::Mutex::new(()));

            for _ in 0..2 {
                let balance = Rc::clone(&balance);
                let lock = Rc::clone(&lock);
                tokio::task::spawn_local(async move {
                    let _guard = if holds_lock { Some(lock.lock().await) } else { None };
                    if balance.get() >= 10 {
                        trigger(Step::Checked).await;
                        assert!(balance.replace(balance.get() - 10) >= 10, "overdrawn");
                    }
                });
                sleep(20).await?;
            }
            std::future::pending().await
        });
        sim.client("timer", sleep(1_000));
    });
    test.barriers(barriers!(Step)).faults(&["delay_task", "kill"])
}

#[tier::ci]
#[test]
fn a_campaign_delays_a_task_at_a_barrier_and_crashes_its_host_there() {
    fails(&["overdrawn", "needs delay_task bank", "delayed task FAILED"], || {
        withdrawals(false).verbose().fuzz(0..11)
    });
    withdrawals(true).fuzz(0..11);
}

#[test]
fn what_a_barrier_cannot_do_is_refused() {
    let synchronous = || async {
        trigger_noop("here");
        Ok(())
    };
    let step = "step = [{ when = { barrier = 'here' }, kill = 'there' }]";
    fails(&["cannot suspend a task that calls `trigger_noop`"], || {
        lone(synchronous, step).barriers(barriers!(&str)).run()
    });

    fails(&["does not fire at one"], || {
        lone(journal, "step = [{ at = '1ms', delay_task = 'server' }]").run()
    });
    fails(&["cannot express `call = \"reply\"`"], || {
        lone(journal, "step = [{ when = { call = 'reply' }, kill = 'there' }]").run()
    });
}

/// Issues rising numbers from a file that it replaces. Each argument plants a bug.
fn issuer(forgets_sync: bool, serves_early: bool) -> Drill {
    async fn store(number: u64, forgets_sync: bool) -> io::Result<()> {
        let mut file = fs::File::create("/number.new").await?;
        file.write_u64(number).await?;
        file.flush().await?;
        file.sync_all().await?;

        fs::rename("/number.new", "/number").await?;
        if forgets_sync { Ok(()) } else { fs::sync_dir("/").await }
    }

    async fn load(last: Rc<Cell<u64>>) -> io::Result<()> {
        let stored = if fs::try_exists("/number").await? {
            fs::File::open("/number").await?.read_u64().await?
        } else {
            0
        };
        tokio::time::sleep(Duration::from_millis(15)).await;
        last.set(last.get().max(stored));
        Ok(())
    }

    let test = drill(move |sim| {
        sim.host("server", move || async move {
            let last = Rc::new(Cell::new(0));
            let loading = tokio::task::spawn_local(load(Rc::clone(&last)));
            if !serves_early {
                loading.await??;
            }

            let listener = TcpListener::bind("0.0.0.0:1").await?;
            loop {
                let (mut stream, _) = listener.accept().await?;
                last.set(last.get() + 1);
                store(last.get(), forgets_sync).await?;
                let _client_may_be_gone = stream.write_u64(last.get()).await;
            }
        });

        sim.client("client", async {
            let mut last = 0;
            while last < 8 {
                sleep(100).await?;
                let request = async { TcpStream::connect("server:1").await?.read_u64().await };
                if let Ok(Ok(number)) = tokio::time::timeout(Duration::from_secs(1), request).await {
                    assert!(number > std::mem::replace(&mut last, number), "a number came twice");
                }
            }
            Ok(())
        });
    });
    test.scenario("net.latency = '2ms'").faults(&["kill", "hold", "disk", "fail_sync", "short_reads"])
}

#[tier::ci]
#[test]
fn one_round_goes_through_the_points_and_finds_bugs_of_syncs_and_of_recovery() {
    issuer(false, false).fuzz(0..41);

    fails(&["a number came twice", "1 finding"], || issuer(true, false).fuzz(0..41));
    fails(&["a number came twice", "1 finding"], || issuer(false, true).fuzz(0..41));
}

#[tier::ci]
#[test]
fn the_table_counts_points_and_says_what_would_enable_a_situation() {
    let cells = [
        "4 of 4 points",
        "full disk survived 2*",
        "it needs the TCP streams of `firedrill_turmoil::net`",
        "turmoil cannot pause a host",
    ];

    // The goal fails the campaign only after all its drills.
    let test = drill_with(|sim, context| {
        sim.host("server", || async {
            loop {
                sleep(20).await?;
                fs::write("/file", "x").await?;
                fs::File::open("/file").await?.sync_all().await?;
            }
        });
        sim.client("timer", sleep(200));
        context.sometimes("never", || false);
    });
    fails(&cells, || test.faults(&["kill", "disk", "short_reads"]).verbose().fuzz(0..23));
}
