//! Panics in the tasks of hosts.
//!
//! tokio catches the panic of a spawned task and goes on, unless it is built with `--cfg tokio_unstable`. A drill must not pass
//! over one, so a panic hook notes it. All tasks of a run are on the thread that steps it.

use std::cell::RefCell;
use std::sync::Once;

thread_local! {
    /// The first panic on this thread since the step began.
    static FIRST: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Takes a step, and returns the message and place of the first panic that something caught in it.
pub(super) fn noted<T>(step: impl FnOnce() -> T) -> (T, Option<String>) {
    static HOOKED: Once = Once::new();
    HOOKED.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            // A thread that is ending has no run any more.
            let _ = FIRST.try_with(|first| first.borrow_mut().get_or_insert_with(|| panic.to_string()).len());
            before(panic);
        }));
    });
    FIRST.set(None);
    let stepped = step();
    (stepped, FIRST.take())
}
