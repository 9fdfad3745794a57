//! The side of the test: starts fork servers, one for each run that is played at the same time.

use std::cell::Cell;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use firedrill::drill::{Options, Outcome};
use firedrill::in_test::{Place, SentRecord, show_note};
use firedrill::scenario::DrillSpec;
use firedrill::stop::Stop;
use firedrill_world::Instant;

use super::launch::Server;
use super::protocol::{Request, Response, Run, Work, encode};
use super::randomness::{self, Stream};
use crate::mode::Mode;
use crate::panics;
use crate::play::{Job, Played, Unfinished};
use crate::setup::Layout;
use crate::trail::Trail;

/// A hang is played many times while it is shrunk, so later ones get this fraction of the timeout.
const LATER_HANGS: u32 = 5;
/// Each kept finding may have an input seed of its own, and so needs other servers.
const IDLE_WITH_OTHER_SEEDS_MAX: usize = 8;

const OTHER_DRAWS: &str = "warning: the code before the drill drew other random values for the hosts than in the test itself. The usual \
    cause is a static that another test has initialised. If the hosts use such a value, draw it inside the test.";

thread_local! {
    static POOL: Arc<Pool> = Arc::default();
    /// The server of this thread's last run that can be compared with another.
    static LAST_COMPARED: Cell<Option<u32>> = const { Cell::new(None) };
}

/// The servers of one test.
#[derive(Default)]
struct Pool {
    idle: Mutex<Vec<Server>>,
    /// A [`Request::Finish`] for each drill of the test that is over.
    finished: Mutex<Vec<Vec<u8>>>,
    has_warned_of_draws: AtomicBool,
}

impl Pool {
    fn take(&self, input_seed: Option<u64>, avoided: Option<u32>) -> Option<Server> {
        let mut idle = lock(&self.idle);
        if let Some(index) =
            idle.iter().rposition(|server| server.input_seed == input_seed && Some(server.id()) != avoided)
        {
            return Some(idle.remove(index));
        }

        // The caller starts another server, which replaces the least recently used one.
        if idle.len() > IDLE_WITH_OTHER_SEEDS_MAX {
            idle.remove(0);
        }
        None
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// One drill of a test. It records how the drill ends, since a server has to get past it to reach the next one.
pub(crate) struct Turn {
    record: Option<Box<SentRecord>>,
    /// The randomness of the test, which is set aside meanwhile.
    stream: Option<Stream>,
    words_drawn: u64,
    pub(crate) input_seed: Option<u64>,
}

impl Turn {
    #[track_caller]
    pub(crate) fn begin() -> Self {
        // Installs the hook, and forgets earlier panics.
        panics::noted(|| ());

        let input_seed = match randomness::input_seed() {
            Ok(seed) => seed,
            Err(why) => panic!("{why}"),
        };
        let words_drawn = randomness::words_drawn();
        let stream = randomness::replace_stream(Some(Stream::unrelated()));
        Self { record: None, stream, words_drawn, input_seed }
    }

    pub(crate) fn end(mut self, outcome: &Outcome) {
        self.record = Mode::current().forks().then(|| Box::new(SentRecord::of(outcome)));
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        randomness::replace_stream(self.stream);

        if Mode::current().forks() {
            let result = self
                .record
                .take()
                .ok_or_else(|| panics::take_first().map(|it| it.message).unwrap_or_default());
            POOL.with(|pool| lock(&pool.finished).push(encode(&Request::Finish(result))));
        }
    }
}

/// Has the runs of the current drill played.
pub(crate) struct Remote {
    pool: Arc<Pool>,
    /// `None` in a `main`.
    test: Option<String>,
    hang_timeout: Duration,
    has_hung: AtomicBool,
    /// The input seed of the test, and how much it has drawn.
    input_seed: Option<u64>,
    words_drawn: u64,
}

impl Remote {
    /// `None` if the binary does not ask for isolation.
    pub(crate) fn of_test(turn: &Turn, hang_timeout: Duration) -> Result<Option<Self>, String> {
        if !Mode::current().forks() {
            return Ok(None);
        }
        if std::thread::current().name().is_none() {
            return Err(
                "with `isolate!`, a drill has to be played on the thread of its test, which names the test"
                    .to_owned(),
            );
        }

        let pool = POOL.with(Arc::clone);
        Ok(Some(Self {
            pool,
            test: Place::of_thread(),
            hang_timeout,
            has_hung: AtomicBool::new(false),
            input_seed: turn.input_seed,
            words_drawn: turn.words_drawn,
        }))
    }

    pub(crate) fn layout(&self, input_seed: Option<u64>) -> Result<Layout, String> {
        match self.work(None, input_seed, &Stop::default()) {
            Response::Layout { layout, words_drawn } => {
                if input_seed == self.input_seed
                    && words_drawn != self.words_drawn
                    && !self.pool.has_warned_of_draws.swap(true, Relaxed)
                {
                    show_note(OTHER_DRAWS);
                }
                layout
            }
            Response::Unfinished(Unfinished::Refused { what, help }) => Err(format!("{what}\n{help}")),
            Response::Unfinished(_) | Response::Played(_) | Response::Died(_) => {
                unreachable!("no run was asked for")
            }
        }
    }

    pub(crate) fn play(
        &self,
        scenario: &DrillSpec,
        roles: &[String],
        job: Job,
        stop: &Stop,
    ) -> Result<Played, Unfinished> {
        let input_seed = scenario.input_seed;

        // The job has the seed. Without it, the server can reuse what it has parsed.
        let scenario = scenario.clone().with_seed(1).to_toml("");

        match self.work(Some(Run { scenario, roles: roles.to_vec(), job }), input_seed, stop) {
            Response::Played(played) => Ok(*played),
            Response::Unfinished(unfinished) => Err(unfinished),
            Response::Layout { .. } | Response::Died(_) => unreachable!("a run was asked for"),
        }
    }

    /// Never returns [`Response::Died`]: such a run is played again, up to the call that ended it.
    fn work(&self, run: Option<Run>, input_seed: Option<u64>, stop: &Stop) -> Response {
        let has_hung = self.has_hung.load(Relaxed);
        let divisor = if has_hung { LATER_HANGS } else { 1 };
        let is_shown = run.as_ref().is_some_and(|run| Trail::is_wanted(run.job.options.into()));

        let hang_timeout = self.hang_timeout / divisor;
        let mut work = Work { run, hang_timeout, wants_stack: is_shown || !has_hung, cut_off: None };

        loop {
            let death = match self.exchange(&work, input_seed, stop) {
                Ok(Response::Died(death)) => death,
                Ok(response) => return response,
                Err(unfinished) => return Response::Unfinished(unfinished),
            };

            self.has_hung.fetch_or(death.status.is_none(), Relaxed);
            work.cut_off = Some(death);
        }
    }

    fn exchange(&self, work: &Work, input_seed: Option<u64>, stop: &Stop) -> Result<Response, Unfinished> {
        let mut server = self.server_for(work, input_seed).map_err(|error| {
            Unfinished::refused(
                format!("the test cannot be started again for `isolate!`: {error}"),
                "it needs /proc, and room for more processes",
            )
        })?;

        match self.request(&mut server, work, stop) {
            Ok(None) => Err(Unfinished::Stopped(Instant::ZERO)),
            Ok(Some(Response::Died(death))) if death.transitions.is_multiple_of(2) => {
                let status = death.status.unwrap_or_default();
                let what = format!(
                    "the process of a run ended outside of any host ({status}){}",
                    server.last_errors()
                );
                Err(Unfinished::refused(what, "look for a thread that exits or aborts"))
            }
            Ok(Some(response)) => {
                lock(&self.pool.idle).push(server);
                Ok(response)
            }
            Err(_) => {
                let status = server.end();
                let what = format!(
                    "the test was started again for `isolate!`, and did not serve this drill ({status}){}",
                    server.last_errors()
                );
                Err(Unfinished::refused(what, "the code before a drill has to do the same in every process"))
            }
        }
    }

    /// Two runs that are compared get different servers. Forks of one server would agree on much that another process does not repeat.
    fn server_for(&self, work: &Work, input_seed: Option<u64>) -> io::Result<Server> {
        let is_compared = work.cut_off.is_none()
            && work.run.as_ref().is_some_and(|run| Options::from(run.job.options).marks);
        let avoided = if is_compared { LAST_COMPARED.get() } else { None };

        let idle = self.pool.take(input_seed, avoided);
        let server = idle.map_or_else(|| Server::start(self.test.as_deref(), input_seed), Ok)?;
        if is_compared {
            LAST_COMPARED.set(Some(server.id()));
        }
        Ok(server)
    }

    /// `None` if `stop` was due first.
    fn request(&self, server: &mut Server, work: &Work, stop: &Stop) -> io::Result<Option<Response>> {
        for finish in &lock(&self.pool.finished)[server.drills_finished..] {
            server.channel.send(finish)?;
            server.drills_finished += 1;
        }

        server.channel.send(&encode(&Request::Fork(Box::new(work.clone()))))?;
        let Some(line) = server.channel.receive(|| !stop.is_due())? else { return Ok(None) };

        let response = serde_json::from_slice(&line)?;
        if !matches!(response, Response::Died(_)) {
            server.discard_errors()?;
        }
        Ok(Some(response))
    }
}
