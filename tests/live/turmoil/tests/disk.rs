//! turmoil's disk faults in a drill: a server that takes a write of two blocks for atomic.

use std::io::Write;
use std::time::Duration;

use firedrill_turmoil::{Drill, drill};
use tokio::time::sleep;
use turmoil::fs::shim::std::fs;

firedrill_turmoil::isolate!();

const RECORD: [u8; 1_024] = [1; _];

async fn append() -> turmoil::Result {
    let mut log = fs::OpenOptions::new().create(true).append(true).open("/log")?;
    log.sync_all()?;
    fs::sync_dir("/")?;
    assert_eq!(fs::read("/log")?.len() % RECORD.len(), 0, "the last record is torn");

    loop {
        log.write_all(&RECORD)?;
        sleep(Duration::from_millis(50)).await;
        log.sync_all()?;
    }
}

fn journal() -> Drill {
    drill(|sim| {
        sim.host("server", append);
        sim.client("timer", async {
            sleep(Duration::from_secs(1)).await;
            Ok(())
        });
    })
    .divert_disk(|| turmoil::fs::FsHandle::current().enter())
    .faults(&["kill"])
}

#[test]
fn whole_writes_do_no_harm() {
    journal().fuzz(0..30);
}

#[test]
#[should_panic(expected = "the last record is torn")]
fn a_crash_tears_a_record() {
    journal()
        .builder(|builder| {
            builder.fs().block_size(512).sync_probability(0.1);
            builder
        })
        .fuzz(0..30);
}
