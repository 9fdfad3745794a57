//! Hears the records of the `log` crate.
//!
//! A process can install only one logger, and the test's own has priority. So ours is first installed at the end of a run. If that
//! succeeds, the test has none, and the run is played again.

use std::sync::Once;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;

use log::{Level, LevelFilter, Log, Metadata, Record};

use crate::logs;

static IS_INSTALLED: AtomicBool = AtomicBool::new(false);

struct Logger;

impl Log for Logger {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        logs::is_wanted(metadata.target(), in_tracing(metadata.level()))
    }

    fn log(&self, record: &Record<'_>) {
        if self.enabled(record.metadata()) {
            logs::hear_line(in_tracing(record.level()), None, || {
                format!("{} {}", record.level(), record.args())
            });
        }
    }

    fn flush(&self) {}
}

const fn in_tracing(level: Level) -> tracing::Level {
    match level {
        Level::Error => tracing::Level::ERROR,
        Level::Warn => tracing::Level::WARN,
        Level::Info => tracing::Level::INFO,
        Level::Debug => tracing::Level::DEBUG,
        Level::Trace => tracing::Level::TRACE,
    }
}

/// Does nothing if the process has a logger.
pub(crate) fn install() {
    static TRIED: Once = Once::new();

    TRIED.call_once(|| {
        if log::set_logger(&Logger).is_ok() {
            log::set_max_level(if logs::wants_details() { LevelFilter::Trace } else { LevelFilter::Info });
            IS_INSTALLED.store(true, SeqCst);
        }
    });
}

pub(crate) fn is_installed() -> bool {
    IS_INSTALLED.load(SeqCst)
}

/// Whether the logger forwards records to `tracing`, as that of tracing-subscriber does. Must be called during a run.
fn is_bridged() -> bool {
    let probe = Metadata::builder().level(Level::Info).target(logs::PROBE_TARGET).build();
    logs::receives_probe(|| log::logger().enabled(&probe))
}

/// tracing-subscriber limits `log` to the level of the test's subscriber, which is often ERROR.
pub(crate) fn open_bridge() {
    if log::max_level() < Level::Info && is_bridged() {
        log::set_max_level(LevelFilter::Info);
    }
}

/// Whether all records from INFO up reach the current run.
pub(crate) fn is_heard() -> bool {
    log::max_level().min(log::STATIC_MAX_LEVEL) >= Level::Info && (is_installed() || is_bridged())
}
