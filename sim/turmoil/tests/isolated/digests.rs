//! A service that acts on every source of chance has the same runs, however they are started.

use std::cell::RefCell;
use std::collections::{BTreeSet, HashMap};
use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use firedrill_turmoil::{Drill, drill_with};
use turmoil::net::UdpSocket;

use crate::common::sleep;

const HOSTS: [&str; 3] = ["a", "b", "c"];

/// Sends the first entry of its map to a random host, and notes all that it receives.
async fn gossips(transcript: Rc<RefCell<DefaultHasher>>) -> turmoil::Result {
    let socket = UdpSocket::bind("0.0.0.0:9000").await?;
    let mut rumours = HashMap::from([(rand::random::<[u8; 8]>(), SystemTime::now())]);
    let mut rumour = [0; 8];

    loop {
        tokio::select! {
            _ = socket.recv_from(&mut rumour) => drop(rumours.insert(rumour, SystemTime::now())),
            _ = sleep(20) => drop(rumours.insert(rand::random(), SystemTime::now())),
            _ = sleep(20) => {
                let first = rumours.iter().next().unwrap();
                first.hash(&mut *transcript.borrow_mut());
                tracing::info!(?first, "spreading");
                socket.send_to(first.0, (HOSTS[rand::random_range(0..3)], 9000)).await?;
            }
        }
    }
}

/// Each run appends the hash of its transcript to the file, since a campaign keeps no digests.
fn service(file: &Path) -> Drill {
    let file = file.to_owned();

    let drill = drill_with(move |sim, _| {
        let transcript = Rc::new(RefCell::new(DefaultHasher::new()));
        for host in HOSTS {
            let transcript = Rc::clone(&transcript);
            sim.host(host, move || gossips(Rc::clone(&transcript)));
        }
        sim.client("timer", sleep(1_000));

        let file = file.clone();
        move || {
            let line = format!("{:016x}\n", transcript.borrow().finish());
            File::options().create(true).append(true).open(file).unwrap().write_all(line.as_bytes()).unwrap();
        }
    });
    drill.builder(|builder| builder.tick_duration(Duration::from_millis(5)))
}

/// `.ci/nightly digests` compares the file in `FIREDRILL_TEST_DIGESTS` between `cargo test` and nextest.
#[test]
fn runs_are_the_same_with_one_job_and_with_two() {
    let output = std::env::var_os("FIREDRILL_TEST_DIGESTS");
    let seeds = if output.is_some() { 1_000 } else { 10 };
    let files = ["1", "2", "scripted"]
        .map(|name| PathBuf::from(format!("{}/runs-{name}", env!("CARGO_TARGET_TMPDIR"))));
    if std::env::var_os("FIREDRILL_FORK_SERVER").is_none() {
        files.iter().for_each(|file| std::fs::write(file, "").unwrap());
    }

    service(&files[0]).jobs(1).fuzz(0..seeds);
    service(&files[1]).jobs(2).fuzz(0..seeds);
    let scripted =
        |seed| service(&files[2]).scenario(&format!("seed = {seed}\n[[step]]\nat = '300ms'\nrestart = 'a'"));
    let digests: Vec<u64> = (0..seeds).map(|seed| scripted(seed).run().digest).collect();

    let runs = |file| -> BTreeSet<String> {
        std::fs::read_to_string(file).unwrap().lines().map(str::to_owned).collect()
    };
    assert_eq!(runs(&files[0]), runs(&files[1]));
    assert!(runs(&files[0]).len() as u64 >= seeds);
    assert_eq!(BTreeSet::from_iter(&digests).len(), digests.len());

    if let Some(output) = output {
        std::fs::write(output, format!("{digests:#x?}\n{:#?}\n", runs(&files[0]))).unwrap();
    }
}
