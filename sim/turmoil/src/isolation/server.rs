//! The side of the fork server: forks a process for each request, and kills one that hangs.

use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{LazyLock, Mutex, Once, PoisonError};
use std::time::Duration;

use firedrill::drill::Outcome;
use firedrill::in_test::SentRecord;
use firedrill::scenario::DrillSpec;
use firedrill::stall::Stall;
use firedrill::stop::Stop;
use firedrill_world::Seed;

use super::protocol::{Channel, POLL_EVERY, Request, Response, Run, Work, encode, is_server};
use super::randomness::{self, Stream};
use super::sys;
use super::threads;
use crate::mode::Mode;
use crate::play::{Unfinished, play};
use crate::setup::Setup;
use crate::watch::{CUT_OFF, Death, PROGRESS, Progress};
use crate::{clock, logs, panics, teardown, words};

/// It outlives a drill, as it may have read the requests for the next one.
static TEST: LazyLock<Mutex<Channel>> = LazyLock::new(|| {
    let socket = io::stdin().as_fd().try_clone_to_owned().and_then(|socket| Channel::new(socket.into()));
    Mutex::new(socket.expect("the standard input of a fork server is a socket"))
});

static SHARED: LazyLock<&'static Progress> = LazyLock::new(sys::shared_progress);

/// In a fork server: serves this drill until the test is done with it, and then ends as it did there. Otherwise `None`.
pub(crate) fn serve(setup: &Setup) -> Option<Outcome> {
    if !Mode::current().forks() || !sys::started_as_server() {
        return None;
    }

    let words_drawn = randomness::words_drawn();
    let stream = randomness::replace_stream(Some(Stream::unrelated()));
    prepare();
    let served = serve_requests(setup, words_drawn);
    randomness::replace_stream(stream);

    match served {
        Ok(Ok(outcome)) => Some(outcome.open().into()),
        Ok(Err(message)) => std::panic::resume_unwind(Box::new(message)),
        // The test has ended.
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => sys::exit(0),
        Err(error) => {
            let _ = writeln!(io::stderr(), "the fork server of a drill cannot go on: {error}");
            sys::exit(1)
        }
    }
}

fn prepare() {
    static WARMED_UP: Once = Once::new();

    // A thread that is running may hold a lock, which nobody would release after a fork. The workers of `#[tokio::test]` are just starting.
    threads::await_others();

    WARMED_UP.call_once(|| {
        #[cfg(target_arch = "x86_64")]
        sys::tsc::calibrate();

        if randomness::has_fixed_sequence() {
            return warm_up();
        }

        // On this thread, it would change the keys of the test's later hash maps.
        std::thread::spawn(warm_up).join().expect("the warm-up does not panic");
    });
}

/// Initialises what each run would otherwise initialise again.
fn warm_up() {
    logs::listening(Vec::new(), false, || panics::noted(|| teardown::dropping(|| ())));

    // Hashes and generators ask the processor for its features, which is slow in a virtual machine.
    std::hint::black_box(Seed::from_u64(1).fork("getrandom").rng().u64());
}

fn serve_requests(setup: &Setup, words_drawn: u64) -> io::Result<Result<Box<SentRecord>, String>> {
    let mut test = TEST.lock().unwrap_or_else(PoisonError::into_inner);
    let mut scenario: Option<DrillSpec> = None;

    loop {
        let line = test.receive(|| true)?.unwrap_or_default();
        let work = match serde_json::from_slice(&line)? {
            Request::Fork(work) => work,
            Request::Finish(result) => return Ok(result),
        };

        let is_parsed = |run: &&Run| scenario.as_ref().is_some_and(|it| *it.files[0].text == *run.scenario);
        if let Some(run) = work.run.as_ref().filter(|run| !is_parsed(run)) {
            match parse(run) {
                Ok(parsed) => scenario = Some(parsed),
                Err(refusal) => {
                    test.send(&encode(&Response::Unfinished(refusal)))?;
                    continue;
                }
            }
        }

        let (ours, theirs) = UnixStream::pair()?;
        SHARED.transitions.store(0, Relaxed);
        SHARED.host.store(0, Relaxed);
        let child = sys::fork(|| run(setup, scenario.as_ref(), &work, words_drawn, theirs))?;
        supervise(child, Channel::new(ours)?, &work, &mut test)?;
    }
}

fn parse(run: &Run) -> Result<DrillSpec, Unfinished> {
    let no_includes = |_: &Path| Err(io::ErrorKind::NotFound.into());
    let parsed = DrillSpec::parse(
        &run.scenario,
        Path::new("drill.toml"),
        &no_includes,
        &words::for_reading(&run.roles),
    );

    parsed.map_err(|report| {
        let what = format!("firedrill has made a drill that it cannot read: {report}\n{}", run.scenario);
        Unfinished::refused(what, "please report this as a bug")
    })
}

/// Passes the response of a run on to the test, or tells it how the run died.
fn supervise(child: sys::Child, mut run: Channel, work: &Work, test: &mut Channel) -> io::Result<()> {
    let mut last = 0;
    let mut stall = None;
    let response = run.receive(|| {
        let now = SHARED.transitions.load(Relaxed);
        let is_stuck = std::mem::replace(&mut last, now) == now && !now.is_multiple_of(2);
        let stuck_for = if is_stuck {
            stall.get_or_insert_with(|| Stall::begin(child.id())).poll(POLL_EVERY)
        } else {
            stall = None;
            Duration::ZERO
        };

        // Once the test has died, this process has another parent.
        stuck_for <= work.hang_timeout && is_server()
    });

    if let Ok(Some(line)) = &response {
        test.send(line)?;
        return child.end().map(drop);
    }

    let has_hung = response.is_ok() && is_server();
    let stack = if has_hung && work.wants_stack { stack_of(&child, &mut run) } else { Vec::new() };

    let status = child.end()?;
    test.send(&encode(&Response::Died(Death {
        transitions: if response.is_ok() { last } else { SHARED.transitions.load(Relaxed) },
        host: SHARED.host.load(Relaxed).checked_sub(1),
        status: response.is_err().then(|| status.to_string()),
        stack,
    })))
}

fn stack_of(child: &sys::Child, run: &mut Channel) -> Vec<String> {
    /// Reading the symbols of a large binary takes seconds.
    const POLLS_MAX: u32 = 200;

    sys::ask_for_stack(child, SHARED.thread.load(Relaxed));
    let mut polls = 0..POLLS_MAX;
    let line = run.receive(|| polls.next().is_some()).ok().flatten();
    line.and_then(|line| serde_json::from_slice(&line).ok()).unwrap_or_default()
}

/// The whole life of a forked process.
fn run(setup: &Setup, scenario: Option<&DrillSpec>, work: &Work, words_drawn: u64, server: UnixStream) {
    let mut server: &'static UnixStream = Box::leak(Box::new(server));
    PROGRESS.get_or_init(|| *SHARED);
    let seed = work.run.as_ref().map_or(1, |run| run.job.seed);
    randomness::begin_run(Seed::from_u64(seed).fork("getrandom").rng().u64());

    let respond = move || {
        sys::adopt_pool();
        SHARED.thread.store(sys::answer_for_stack(server), Relaxed);
        CUT_OFF.set(work.cut_off.clone());
        if Mode::current() == Mode::Isolated {
            clock::simulate();
            threads::begin_run();
            #[cfg(target_arch = "x86_64")]
            sys::tsc::simulate();
        }

        let response = match work.run.as_ref().zip(scenario) {
            None => Response::Layout { layout: setup.layout(), words_drawn },
            Some((run, scenario)) => play(setup, scenario, &run.job, &Stop::default())
                .map_or_else(Response::Unfinished, |played| Response::Played(Box::new(played))),
        };
        sys::exit(server.write_all(&encode(&response)).is_err().into())
    };

    sys::release_stack();

    // Hash maps, rand and tokio keep their generators in thread-locals, which a new thread seeds again.
    std::thread::scope(|scope| {
        let thread =
            std::thread::Builder::new().stack_size(sys::STACK_BYTES).spawn_scoped::<_, ()>(scope, respond);
        thread.expect("the process has room for a second thread");
    });
}
