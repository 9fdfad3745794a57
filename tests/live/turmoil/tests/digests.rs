//! A service that acts on the chance in many crates. `check` compares its runs between invocations.

use std::cell::RefCell;
use std::collections::HashSet;
use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{Read, Write};
use std::rc::Rc;
use std::time::Duration;

use firedrill_turmoil::{Drill, drill};
use tokio::time::sleep;
use turmoil::net::UdpSocket;

firedrill_turmoil::isolate!();

const HOSTS: [&str; 3] = ["a", "b", "c"];
const SEEDS: u64 = 200;

fn from_libc() -> impl Hash {
    let mut entropy = [0_u8; 8];
    let mut time = libc::timeval { tv_sec: 0, tv_usec: 0 };

    // SAFETY: the pointers are valid or null.
    unsafe {
        libc::getentropy(entropy.as_mut_ptr().cast(), entropy.len());
        libc::gettimeofday(&raw mut time, std::ptr::null_mut());
        (entropy, time.tv_usec, libc::time(std::ptr::null_mut()))
    }
}

async fn mix(state: &mut DefaultHasher) -> turmoil::Result {
    Vec::from_iter((0..20).collect::<HashSet<u8>>()).hash(state);
    Vec::from_iter((0..20).collect::<hashbrown::HashSet<u8>>()).hash(state);
    Vec::from_iter((0..20).collect::<ahash::AHashSet<u8>>()).hash(state);
    (rand::random::<u64>(), rand08::random::<u64>(), uuid::Uuid::new_v4(), uuid::Uuid::now_v7(), from_libc())
        .hash(state);

    let mut bytes = [0; 8];
    File::open("/dev/urandom")?.read_exact(&mut bytes)?;
    bytes.hash(state);

    tokio::task::spawn_blocking(rand08::random::<u64>).await?.hash(state);
    Ok(())
}

async fn gossip(transcript: Rc<RefCell<DefaultHasher>>) -> turmoil::Result {
    let socket = UdpSocket::bind("0.0.0.0:1").await?;
    let mut state = DefaultHasher::new();
    let mut rumour = [0; 8];

    loop {
        log::info!("waiting");
        tokio::select! {
            _ = socket.recv_from(&mut rumour) => rumour.hash(&mut state),
            () = sleep(Duration::from_millis(40)) => mix(&mut state).await?,
        }

        let value = state.finish();
        tracing::info!(value);
        value.hash(&mut *transcript.borrow_mut());
        socket.send_to(&value.to_le_bytes(), (HOSTS[value as usize % HOSTS.len()], 1)).await?;
    }
}

fn record(line: String) {
    let Some(path) = std::env::var_os("DIGESTS") else { return };
    File::options().create(true).append(true).open(path).unwrap().write_all(line.as_bytes()).unwrap();
}

/// A campaign keeps no digests, so each run records the hash of its transcript.
fn service(at_end: fn(u64)) -> Drill {
    let test = drill(move |sim| {
        let transcript = Rc::<RefCell<DefaultHasher>>::default();
        for host in HOSTS {
            let transcript = Rc::clone(&transcript);
            sim.host(host, move || gossip(Rc::clone(&transcript)));
        }

        sim.client("timer", async {
            sleep(Duration::from_millis(400)).await;
            Ok(())
        });
        move || at_end(transcript.borrow().finish())
    });
    test.builder(|builder| builder.tick_duration(Duration::from_millis(5)))
}

#[tokio::test]
async fn scripted() {
    for seed in 0..SEEDS {
        let outcome = service(drop)
            .scenario(&format!("seed = {seed}\nstep = [{{ at = '150ms', restart = 'a' }}]"))
            .run();
        record(format!("scripted {seed} {:016x}\n", outcome.digest));
    }
}

#[test]
fn random() {
    service(|hash| record(format!("random {hash:016x}\n"))).fuzz(0..SEEDS);
}

/// The failure depends on every source of chance, and a campaign reports it as unstable unless it comes again with a timeline.
#[test]
fn a_finding_replays() {
    let failure =
        std::panic::catch_unwind(|| service(|hash| assert!(hash % 32 != 0, "unlucky")).fuzz(0..1_000))
            .unwrap_err();

    let message = failure.downcast_ref::<String>().unwrap();
    assert!(message.contains("unlucky") && !message.contains("not deterministic"), "{message}");
}
