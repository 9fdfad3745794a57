//! A kept finding is red until its bug is fixed, and is neither replaced nor forgotten.
#![cfg(unix)]

use std::fs;
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::time::sleep;
use turmoil::net::{TcpListener, TcpStream};

use crate::commands::Package;

const TEST: &str = "./suite --exact kept::subject";
const KEPT: &str = "tests/drills/suite/kept.subject";

/// A client that gives up when its connection breaks. That happens before the server restarts, so the failure needs no restart, and
/// the fixed client does.
#[test]
fn subject() {
    let is_set = |name| std::env::var_os(name).is_some();
    let gives_up = is_set("IS_DEFECTIVE");
    let start = Duration::from_millis(if is_set("IS_SLOWER") { 100 } else { 0 });

    let drill = firedrill_turmoil::drill(move |sim| {
        sim.host("server", || async {
            let listener = TcpListener::bind("0.0.0.0:80").await?;
            loop {
                let (stream, _) = listener.accept().await?;
                sleep(Duration::from_millis(30)).await;
                let _hung_up = stream.try_write(b"!");
            }
        });
        sim.client("client", async move {
            sleep(start).await;
            loop {
                if let Ok(mut stream) = TcpStream::connect("server:80").await {
                    if stream.read_u8().await.is_ok() {
                        return Ok(());
                    }
                    assert!(!gives_up, "no answer");
                }
                sleep(Duration::from_millis(10)).await;
            }
        });
    });
    if is_set("FUZZES") { drill.scenario("fuzz.faults = ['kill']").fuzz(0..3) } else { drop(drill.run()) }
}

fn find_and_keep(package: &Package) {
    let failure = package.shell(&format!("FUZZES=1 {TEST}"), 101);
    package.shell(failure.lines().find(|line| line.contains("mkdir -p")).expect("a finding"), 0);
}

#[test]
fn it_outlasts_other_timing_and_other_seeds_and_passes_with_the_fix() {
    let package = Package::new("lasts");
    find_and_keep(&package);

    for change in ["IS_SLOWER=1", "FIREDRILL_SEED=100"] {
        assert!(package.shell(&format!("{change} {TEST}"), 101).contains("no answer"));
    }
    package.shell(&format!("unset IS_DEFECTIVE; {TEST}"), 0);
}

#[test]
fn it_is_not_replaced_and_is_reported_once_its_test_is_gone() {
    let package = Package::new("orphans");
    find_and_keep(&package);

    let file = package.0.join(KEPT).read_dir().unwrap().next().unwrap().unwrap().path();
    fs::write(&file, "about = 'An older bug.'").unwrap();
    find_and_keep(&package);
    assert_eq!(fs::read_to_string(file).unwrap(), "about = 'An older bug.'");
    assert_eq!(package.0.join(KEPT).read_dir().unwrap().count(), 2);

    let rename = "cd tests/drills; cp -r suite old; cd suite; cp -r kept.subject commands.spins-2; mv kept.subject gone";
    let printed = package.shell(&format!(": >Cargo.toml; ({rename}); {TEST}"), 0);
    assert!(
        printed.contains("tests/drills/suite/gone;") && printed.contains("tests/drills/old;"),
        "{printed}"
    );
    assert!(!printed.contains("spins"), "{printed}");
}
