//! An expectation on logs hears every line, or is not checked.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;

use firedrill_turmoil::{Drill, drill};

use crate::common::{fails, sleep};
use crate::repeats::client;

const NEVER: &str = "expect = [{ never.event.log = 'corrupt' }]";
const SOMETIMES: &str = "expect = [{ by = '1s', event.log = 'corrupt' }]";
const HEARD: &[&str] = &["it happened on client"];

struct OwnLogger(AtomicBool);

impl log::Log for OwnLogger {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        true
    }

    fn log(&self, _: &log::Record<'_>) {
        self.0.store(true, SeqCst);
    }

    fn flush(&self) {}
}

#[test]
fn the_log_crate_is_heard() {
    let test = || {
        client(|| async {
            log::error!("corrupt");
            sleep(1).await
        })
    };

    fails(HEARD, || test().scenario(NEVER).run());
    test().scenario(SOMETIMES).run();
}

#[test]
fn other_threads_are_heard() {
    let logs = client(|| async { Ok(tokio::task::spawn_blocking(|| log::warn!("corrupt")).await?) });
    let traces = client(|| async { Ok(tokio::task::spawn_blocking(|| tracing::warn!("corrupt")).await?) });

    fails(HEARD, || logs.scenario(NEVER).run());
    fails(HEARD, || traces.scenario(NEVER).run());
}

#[test]
fn a_global_subscriber_hides_nothing_whatever_its_level() {
    let test = drill(|sim| {
        tracing_subscriber::fmt().with_max_level(tracing::Level::ERROR).init();
        log::set_max_level(log::LevelFilter::Error);
        sim.client("client", async {
            log::info!("corrupt");
            Ok(())
        });
    });
    fails(HEARD, || test.scenario(NEVER).run());
}

fn with_own_logger() -> Drill {
    static LOGGER: OwnLogger = OwnLogger(AtomicBool::new(false));

    client(|| async {
        sleep(5).await?;
        log::set_logger(&LOGGER).unwrap();
        log::set_max_level(log::LevelFilter::Info);

        log::error!("corrupt");
        tracing::info!("done");
        assert!(LOGGER.0.load(SeqCst));
        Ok(())
    })
}

#[test]
fn a_logger_of_the_test_keeps_working_and_the_absence_of_a_line_is_not_checked() {
    with_own_logger().run();
    with_own_logger().scenario(&SOMETIMES.replace("corrupt", "done")).run();
    with_own_logger()
        .scenario(&format!("{NEVER}\noracles.off.hears_logs = 'the line is from tracing'"))
        .run();

    for scenario in [NEVER, SOMETIMES] {
        fails(&["INCOMPLETE", "own logger"], || with_own_logger().scenario(scenario).run());
    }
    fails(&["INCOMPLETE", "own logger"], || with_own_logger().scenario(NEVER).fuzz(0..2));
}

#[test]
fn a_scoped_subscriber_leaves_the_expectation_unchecked() {
    let test = drill(|sim| {
        let guard = tracing::subscriber::set_default(tracing_subscriber::fmt().finish());
        sim.client("client", sleep(1));
        move || drop(guard)
    });
    fails(&["INCOMPLETE", "subscriber"], || test.scenario(NEVER).run());
}

#[test]
fn the_run_that_looks_for_a_logger_hides_no_failure() {
    let test = client(|| async {
        assert_ne!(log::max_level(), log::LevelFilter::Off, "only the first run");
        Ok(())
    });
    fails(&["only the first run"], || test.run());
}
