//! Drops the tasks of a host. turmoil runs their destructors, which no real crash would.

use std::sync::LazyLock;

use tokio::runtime::{Builder, Handle};

use crate::clock;

/// turmoil drops local tasks outside of any runtime, where `tokio::spawn` panics. This one has shut down, so it discards the task.
static SHUT_DOWN: LazyLock<Handle> = LazyLock::new(|| {
    // The `clock_gettime` of mad-turmoil asks tokio, and a clock that is not paused would ask it in turn.
    let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
    runtime.expect("a runtime without I/O needs no resources").handle().clone()
});

/// Runs code that drops tasks.
pub(crate) fn dropping<T>(code: impl FnOnce() -> T) -> T {
    clock::outside_hosts(|| {
        let _entered = SHUT_DOWN.enter();
        code()
    })
}

/// Runs code for which `turmoil::fs` is an empty disk that nobody will read.
#[cfg(feature = "unstable-fs")]
pub(crate) fn without_disk<T>(code: impl FnOnce() -> T) -> T {
    let (sender, receiver) = std::sync::mpsc::channel();
    let host = crate::logs::host();

    // Only a running host can hand out its disk.
    let mut scratch = turmoil::Builder::new().rng_seed(0).build();
    scratch.client("scratch", async move { Ok(sender.send(turmoil::fs::FsHandle::current())?) });
    scratch.step().expect("the receiver exists");
    crate::logs::set_host(host);

    let _entered = receiver.try_recv().expect("the client has run").enter();
    code()
}

#[cfg(not(feature = "unstable-fs"))]
pub(crate) fn without_disk<T>(code: impl FnOnce() -> T) -> T {
    code()
}
