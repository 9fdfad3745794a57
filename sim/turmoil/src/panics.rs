//! Panics in the tasks of hosts.
//!
//! tokio catches the panic of a spawned task and goes on, unless it is built with `--cfg tokio_unstable`. A drill must not pass
//! over one, so a panic hook notes it. All tasks of a run are on the thread that steps it.

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Once;

use firedrill::record::Detail;

use crate::io::HostIo;
use crate::watch::{self, Death};

/// A panic that the hook has seen.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Panic {
    /// File, line and column.
    pub place: String,
    /// What it says.
    pub message: String,
    /// The host whose turn it was.
    pub(crate) host: Option<usize>,
}

/// How a call of the user's code went wrong.
pub(crate) enum Failure {
    Panic(Panic),
    Death(Death),
}

impl Failure {
    pub(crate) const fn host(&self) -> Option<usize> {
        let (Self::Panic(Panic { host, .. }) | Self::Death(Death { host, .. })) = self;
        *host
    }

    /// What the code did, to follow its name.
    pub(crate) fn describe(&self) -> String {
        match self {
            Self::Panic(Panic { place, message, .. }) => format!("panics at {place}: {message}"),
            Self::Death(Death { status: Some(status), .. }) => format!("ends the process ({status})"),
            Self::Death(Death { stack, .. }) => {
                let frames: String = stack.iter().map(|frame| format!("\n  in {frame}")).collect();
                format!("does not yield, and was killed; look for an endless loop or a blocking call{frames}")
            }
        }
    }

    pub(crate) fn detail(&self) -> Detail {
        match self {
            Self::Panic(Panic { place, .. }) => Detail::Panic { place: place.clone() },
            Self::Death(_) => Detail::None,
        }
    }
}

thread_local! {
    /// Parts of the messages of panics that do not fail this run, and the places of such panics.
    static TOLERATED: RefCell<(Vec<String>, Vec<String>)> = const { RefCell::new((Vec::new(), Vec::new())) };
    /// The first panic on this thread since the step began.
    static FIRST: RefCell<Option<Panic>> = const { RefCell::new(None) };
    /// Whether a panic is a verdict, and needs no message of its own.
    static IS_QUIET: Cell<bool> = const { Cell::new(false) };
}

/// Takes a step, and returns the first panic that something caught in it.
pub fn noted<T>(step: impl FnOnce() -> T) -> (T, Option<Panic>) {
    static HOOKED: Once = Once::new();
    HOOKED.call_once(|| {
        // First, so that the command never takes our hook away for a moment while another test is running.
        firedrill::command::quiet_panics();
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            let noted = || Panic {
                place: panic.location().map(ToString::to_string).unwrap_or_default(),
                message: panic.payload_as_str().unwrap_or("no message").to_owned(),
                host: crate::logs::host(),
            };
            let gives_up = || {
                let how = || format!("panics at {}", noted().place);
                HostIo::current().is_some_and(|host| host.gives_up(how))
            };

            // A thread that is ending has no run any more.
            if !tolerate(noted()) && !gives_up() {
                let _ = FIRST.try_with(|first| first.borrow_mut().get_or_insert_with(noted).host);
            }
            if !IS_QUIET.get() {
                before(panic);
            }
        }));
    });
    FIRST.set(None);
    let stepped = step();
    (stepped, FIRST.take())
}

/// Counts a panic that is tolerated, and returns whether it is.
fn tolerate(panic: Panic) -> bool {
    let is_tolerated = TOLERATED.try_with(|tolerated| {
        let (parts, places) = &mut *tolerated.borrow_mut();
        let is_tolerated = parts.iter().any(|part| panic.message.contains(part));
        places.extend(is_tolerated.then_some(panic.place));
        is_tolerated
    });
    is_tolerated.unwrap_or(false)
}

/// Overlooks the panics that have one of these parts in their message, if something catches them. Returns their places.
pub(crate) fn tolerating<T>(parts: Vec<String>, run: impl FnOnce() -> T) -> (T, Vec<String>) {
    let outer = TOLERATED.replace((parts, Vec::new()));
    let result = run();
    (result, TOLERATED.replace(outer).1)
}

/// The first panic on this thread since the last [`noted`] began.
pub(crate) fn take_first() -> Option<Panic> {
    FIRST.take()
}

/// As [`caught`], for code that may also hang or end the process.
pub(crate) fn guarded<T>(code: impl FnOnce() -> T) -> Result<T, Failure> {
    watch::call(|| caught(code)).map_err(Failure::Death)?.map_err(Failure::Panic)
}

/// As [`noted`], for code of a user: no panic is printed, and none leaves.
pub(crate) fn caught<T>(step: impl FnOnce() -> T) -> Result<T, Panic> {
    let was_quiet = IS_QUIET.replace(true);
    let (stepped, noted) = noted(|| catch_unwind(AssertUnwindSafe(step)));
    IS_QUIET.set(was_quiet);
    // `resume_unwind` calls no hook, and a test may have replaced ours.
    let unnoted = |payload: Box<dyn std::any::Any + Send>| {
        let text =
            payload.downcast_ref::<String>().map(String::as_str).or(payload.downcast_ref::<&str>().copied());
        Panic {
            place: "an unknown place".to_owned(),
            message: text.unwrap_or("no message").to_owned(),
            host: None,
        }
    };
    noted.map_or_else(|| stepped.map_err(unnoted), Err)
}

/// Whether the hook is still ours. If a test has replaced it, the panics of spawned tasks go unseen.
pub(crate) fn are_seen() -> bool {
    caught(|| drop(catch_unwind(|| panic!("firedrill checks that it sees panics")))).is_err()
}
