//! Drops the tasks of a host. turmoil runs their destructors, which no real crash would.

use std::any::Any;
use std::sync::{Arc, LazyLock};

use tokio::runtime::{Builder, Handle};

use crate::{clock, logs};

/// turmoil drops local tasks outside of any runtime, where `tokio::spawn` panics. This one has shut down, so it discards the task.
static SHUT_DOWN: LazyLock<Handle> = LazyLock::new(|| {
    // The `clock_gettime` of mad-turmoil asks tokio, and a clock that is not paused would ask it in turn.
    let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
    let runtime = runtime.expect("a runtime without I/O needs no resources");
    let handle = runtime.handle().clone();

    // Dropping a runtime panics inside `#[tokio::test]`.
    runtime.shutdown_background();
    handle
});

/// Runs code that drops tasks.
pub(crate) fn dropping<T>(code: impl FnOnce() -> T) -> T {
    clock::outside_hosts(|| {
        let _entered = SHUT_DOWN.enter();
        code()
    })
}

/// Redirects `turmoil::fs` to the disk of the calling host, until its result is dropped. The test supplies it, since only the test
/// knows whether turmoil has that feature.
pub(crate) type EnterDisk = Arc<dyn Fn() -> Box<dyn Any> + Send + Sync>;

/// Runs code for which `turmoil::fs` is an empty disk that nobody will read.
pub(crate) fn without_disk<T>(enter: Option<EnterDisk>, code: impl FnOnce() -> T) -> T {
    let Some(enter) = enter else { return code() };
    let (sender, _holds_the_guard) = std::sync::mpsc::channel();
    let host = logs::host();

    // Only a running host can hand out its disk.
    let mut scratch = turmoil::Builder::new().rng_seed(0).build();
    scratch.client("scratch", async move { Ok(sender.send(enter())?) });
    scratch.step().expect("the function of `divert_disk` does not panic");
    logs::set_host(host);

    code()
}
