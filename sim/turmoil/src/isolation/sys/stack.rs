//! Has a run that hangs tell where. Its server sends a signal to the thread of the run, whose handler writes that thread's stack.
//!
//! A backtrace allocates, which a handler must not do. The process is about to be killed, so at worst the stack is missing.

use std::backtrace::Backtrace;
use std::ffi::c_int;
use std::io::Write;
use std::os::unix::net::UnixStream;
use std::sync::OnceLock;

use super::Child;
use crate::isolation::protocol::encode;

const FRAMES_MAX: usize = 8;
/// The crates whose frames are the same in every test.
const OF_THE_RUNTIME: [&str; 10] = [
    "std",
    "core",
    "alloc",
    "test",
    "tokio",
    "turmoil",
    "tracing_core",
    "scoped_tls",
    "firedrill",
    "firedrill_turmoil",
];

static SERVER: OnceLock<&'static UnixStream> = OnceLock::new();

fn signal() -> c_int {
    libc::SIGRTMAX() - 1
}

/// Lets the calling thread answer. Returns its id.
pub(crate) fn answer_for_stack(server: &'static UnixStream) -> i32 {
    extern "C" fn tell(_: c_int) {
        let frames = frames_of_test(&Backtrace::force_capture().to_string());
        if let Some(mut server) = SERVER.get().copied() {
            let _server_may_be_gone = server.write_all(&encode(&frames));
        }
        loop {
            // SAFETY: it has no preconditions. The run must not go on, as its server has given up on it.
            unsafe { libc::pause() };
        }
    }

    SERVER.get_or_init(|| server);
    // SAFETY: the handler has the right signature.
    unsafe {
        libc::signal(signal(), tell as *const () as usize);
        libc::gettid()
    }
}

pub(crate) fn ask_for_stack(run: &Child, thread: i32) {
    // SAFETY: the process is our child, and the call takes no pointer.
    unsafe { libc::syscall(libc::SYS_tgkill, run.id(), thread, signal()) };
}

/// The innermost frames of the test's own code, after the function of the runtime that they have called.
fn frames_of_test(backtrace: &str) -> Vec<String> {
    let mut frames: Vec<(&str, Option<&str>)> = Vec::new();
    for line in backtrace.lines().map(str::trim) {
        match (line.strip_prefix("at "), frames.last_mut()) {
            (Some(place), Some(frame)) => frame.1 = Some(place),
            _ => frames.push((line.split_once(": ").map_or(line, |(_, function)| function), None)),
        }
    }

    let is_of_test = |function: &str| crate_of(function).is_some_and(|name| !OF_THE_RUNTIME.contains(&name));
    let Some(first) = frames.iter().position(|(function, _)| is_of_test(function)) else { return Vec::new() };

    let callee = frames[..first].last().filter(|(function, _)| crate_of(function).is_some());
    let own = frames[first..].iter().filter(|(function, _)| is_of_test(function));
    let describe = |(function, place): &(&str, Option<&str>)| {
        place.map_or_else(|| (*function).to_owned(), |place| format!("{function} at {place}"))
    };
    callee
        .map(|(function, _)| (*function).to_owned())
        .into_iter()
        .chain(own.map(describe))
        .take(FRAMES_MAX)
        .collect()
}

/// The first crate that the name of a function mentions. A function of C has none.
fn crate_of(function: &str) -> Option<&str> {
    let (before, _) = function.split_once("::")?;
    before.rsplit(|char: char| !char.is_alphanumeric() && char != '_').next()
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_the_frames_of_the_test_are_shown() {
        let backtrace = "   0: firedrill_turmoil::isolation::sys::stack::tell
               1: <unknown>
               2: std::thread::park
                         at /rustc/library/std/src/thread/mod.rs:1:2
               3: <shop::Cart as core::future::Future>::poll
                         at ./src/cart.rs:7:9
               4: <F as core::future::Future>::poll
               5: <tokio::task::Task<shop::Cart> as core::future::Future>::poll
               6: shop::serve::{{closure}}
               7: start_thread";

        let expected = [
            "std::thread::park",
            "<shop::Cart as core::future::Future>::poll at ./src/cart.rs:7:9",
            "shop::serve::{{closure}}",
        ];
        assert_eq!(super::frames_of_test(backtrace), expected);
    }
}
