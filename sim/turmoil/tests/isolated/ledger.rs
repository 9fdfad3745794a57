//! Bugs that show only after their fault, in a test whose client ends within a second.

use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use firedrill_turmoil::fs::shim::tokio::fs;
use firedrill_turmoil::net::{TcpListener, TcpStream};
use firedrill_turmoil::{Drill, barriers, drill, drill_with};
use tokio::io::{AsyncReadExt, AsyncSeekExt, AsyncWriteExt};
use tokio::sync::{Mutex, mpsc};
use tokio::time::timeout;

use crate::common::{fails, sleep};

#[derive(Clone, Copy, PartialEq)]
enum Bug {
    None,
    UnlocksAfterCheck,
    IgnoresFailedSync,
    ServesUnsyncedRecovery,
    TrustsPageCache,
    ForgetsFlush,
}

#[derive(Debug)]
struct Checked;

/// Each deposit is one byte in the journal, so that no record is torn.
struct Ledger {
    journal: fs::File,
    ids: BTreeSet<u8>,
    total: u8,
    is_broken: bool,
}

impl Ledger {
    async fn open(bug: Bug) -> io::Result<Self> {
        let mut journal = fs::OpenOptions::new().create(true).read(true).write(true).open("/journal").await?;
        fs::sync_dir("/").await?;

        let mut bytes = Vec::new();
        journal.read_to_end(&mut bytes).await?;

        // After a failed sync, the last record may be only in the page cache, where no further sync finds it.
        if bug != Bug::TrustsPageCache && bug != Bug::ServesUnsyncedRecovery {
            journal.rewind().await?;
            journal.write_all(&bytes).await?;
            journal.flush().await?;
        }
        if bug != Bug::ServesUnsyncedRecovery {
            journal.sync_all().await?;
        }

        let ids: BTreeSet<u8> = bytes.into_iter().filter(|id| *id != 0).collect();
        Ok(Self { journal, total: u8::try_from(ids.len()).unwrap(), ids, is_broken: false })
    }

    async fn book(&mut self, id: u8, bug: Bug) -> io::Result<()> {
        if std::mem::replace(&mut self.is_broken, true) {
            return Err(io::Error::other("the journal has failed"));
        }

        self.journal.write_u8(id).await?;
        if bug != Bug::ForgetsFlush {
            self.journal.flush().await?;
        }

        let synced = self.journal.sync_all().await;
        if bug != Bug::IgnoresFailedSync {
            synced?;
        }

        self.is_broken = false;
        self.ids.insert(id);
        self.total += 1;
        Ok(())
    }
}

async fn deposit(shared: &Mutex<Ledger>, id: u8, bug: Bug) -> io::Result<u8> {
    let mut ledger = shared.lock().await;
    if ledger.ids.contains(&id) {
        return Ok(ledger.total);
    }

    if bug == Bug::UnlocksAfterCheck {
        drop(ledger);
        turmoil::barriers::trigger(Checked).await;
        ledger = shared.lock().await;
    } else {
        turmoil::barriers::trigger(Checked).await;
    }

    ledger.book(id, bug).await?;
    Ok(ledger.total)
}

async fn serve(bug: Bug) -> turmoil::Result {
    let ledger = Rc::new(Mutex::new(Ledger::open(bug).await?));
    let listener = TcpListener::bind("0.0.0.0:1").await?;
    let (report, mut errors) = mpsc::unbounded_channel();

    tokio::task::spawn_local(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let ledger = Rc::clone(&ledger);
            let report = report.clone();
            tokio::task::spawn_local(async move {
                let id = stream.read_u8().await?;
                match deposit(&ledger, id, bug).await {
                    Ok(total) => stream.write_u8(total).await,
                    Err(error) => report.send(error).map_err(io::Error::other),
                }
            });
        }
    });
    Err(errors.recv().await.unwrap().into())
}

async fn customer() -> turmoil::Result {
    for id in 1..=10 {
        let request = async || {
            let mut stream = TcpStream::connect("ledger:1").await?;
            stream.write_u8(id).await?;
            stream.read_u8().await
        };

        let total = loop {
            if let Ok(Ok(total)) = timeout(Duration::from_secs(1), request()).await {
                break total;
            }
            sleep(100).await?;
        };
        assert_eq!(total, id, "each deposit is booked once");
    }
    Ok(())
}

fn ledger(bug: Bug) -> Drill {
    let test = drill(move |sim| {
        sim.host("ledger", move || serve(bug));
        sim.client("customer", customer());
    });
    test.barriers(barriers!(Checked))
}

#[tier::nightly]
#[test]
fn campaigns_find_them_and_pass_the_correct_ledger() {
    let campaign = |bug, faults: &[&str]| ledger(bug).faults(faults).fuzz(0..60);
    let cases = [
        (Bug::UnlocksAfterCheck, &["delay_task"][..]),
        (Bug::IgnoresFailedSync, &["fail_sync", "kill"]),
        (Bug::ServesUnsyncedRecovery, &["kill"]),
        (Bug::TrustsPageCache, &["fail_sync", "kill"]),
        (Bug::ForgetsFlush, &["disk", "kill"]),
    ];

    for (bug, faults) in cases {
        fails(&["each deposit is booked once"], || campaign(bug, faults));
    }
    campaign(Bug::None, &["delay_task", "disk", "fail_sync", "kill"]);
}

#[test]
fn a_task_that_is_overtaken_goes_on() {
    let delayed = |keys: &str| {
        let step =
            format!("step = [{{ when = {{ barrier = 'Checked' }}, delay_task = {keys}, for = '9s' }}]");
        ledger(Bug::UnlocksAfterCheck).scenario(&format!("net.latency = '2ms'\n{step}")).run()
    };

    fails(&["each deposit is booked once"], || delayed("{ target = 'there', until_overtaken = true }"));
    // Otherwise it outlasts the client.
    delayed("'there'");
}

#[test]
fn the_story_says_what_a_power_loss_took() {
    let step =
        "step = [{ when = { call = 'sync', file = 'journal', nth = 3 }, kill = 'there', for = '5ms' }]";
    let story = ledger(Bug::None).crashes_close_connections().scenario(step).run().story;

    let lost = "loses unsynced writes to /journal, which had 2 bytes and now has 1";
    assert!(story.iter().any(|entry| entry.text == lost), "{story:?}");
}

#[test]
fn a_crash_or_a_delay_that_outlasts_the_clients_is_not_judged() {
    let test = drill_with(|sim, context| {
        sim.host("server", || async {
            sleep(5).await?;
            turmoil::barriers::trigger(Checked).await;
            std::future::pending().await
        });
        sim.client("timer", sleep(7));

        // The goal fails the campaign only after all its drills.
        context.sometimes("never", || false);
    });

    let expected = [
        "crash not judged",
        "delayed task not judged",
        "the clients ended before the host had restarted",
        "the clients ended while the task was still held",
    ];
    fails(&expected, || {
        test.barriers(barriers!(Checked)).faults(&["kill", "delay_task"]).verbose().fuzz(0..11)
    });
}
