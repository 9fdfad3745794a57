//! The side of the test: starts fork servers, one for each run that is played at the same time.

use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use firedrill::drill::Outcome;
use firedrill::in_test::{Place, SentRecord};
use firedrill::scenario::DrillSpec;
use firedrill::stop::Stop;
use firedrill_world::Instant;

use super::protocol::{Channel, Request, Response, Run, SERVER_VAR, Work, encode};
use crate::mode::Mode;
use crate::panics;
use crate::play::{Job, Played, Unfinished};
use crate::setup::Layout;

/// A hang is played many times while it is shrunk, so later ones get this fraction of the timeout.
const LATER_HANGS: u32 = 5;

thread_local! {
    static POOL: Arc<Pool> = Arc::default();
}

/// The servers of one test.
#[derive(Default)]
struct Pool {
    idle: Mutex<Vec<Server>>,
    /// A [`Request::Finish`] for each drill of the test that is over.
    finished: Mutex<Vec<Vec<u8>>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// One drill of a test. It records how the drill ends, since a server has to get past it to reach the next one.
pub(crate) struct Turn(Option<Box<SentRecord>>);

impl Turn {
    pub(crate) fn begin() -> Self {
        // Installs the hook, and forgets earlier panics.
        panics::noted(|| ());
        Self(None)
    }

    pub(crate) fn end(mut self, outcome: &Outcome) {
        self.0 = Mode::current().forks().then(|| Box::new(SentRecord::of(outcome)));
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        if Mode::current().forks() {
            let result =
                self.0.take().ok_or_else(|| panics::take_first().map(|it| it.message).unwrap_or_default());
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
}

impl Remote {
    /// `None` if the binary does not ask for isolation.
    pub(crate) fn of_test(hang_timeout: Duration) -> Result<Option<Self>, String> {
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
        Ok(Some(Self { pool, test: Place::of_thread(), hang_timeout, has_hung: AtomicBool::new(false) }))
    }

    pub(crate) fn layout(&self) -> Result<Layout, String> {
        match self.work(None, &Stop::default()) {
            Response::Layout(layout) => layout,
            Response::Unfinished(Unfinished::Refused { what, help }) => Err(format!("{what}; {help}")),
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
        // The job has the seed. Without it, the server can reuse what it has parsed.
        let scenario = scenario.clone().with_seed(1).to_toml("");

        match self.work(Some(Run { scenario, roles: roles.to_vec(), job }), stop) {
            Response::Played(played) => Ok(*played),
            Response::Unfinished(unfinished) => Err(unfinished),
            Response::Layout(_) | Response::Died(_) => unreachable!("a run was asked for"),
        }
    }

    /// Never returns [`Response::Died`]: such a run is played again, up to the call that ended it.
    fn work(&self, run: Option<Run>, stop: &Stop) -> Response {
        let divisor = if self.has_hung.load(Relaxed) { LATER_HANGS } else { 1 };
        let mut work = Work { run, hang_timeout: self.hang_timeout / divisor, cut_off: None };

        loop {
            let death = match self.exchange(&work, stop) {
                Ok(Response::Died(death)) => death,
                Ok(response) => return response,
                Err(error) => {
                    let what = format!(
                        "the test was started again for `isolate!`, and did not serve this drill: {error}"
                    );
                    let help = "the code before a drill has to do the same in both processes; --nocapture shows its output";
                    return Response::Unfinished(Unfinished::refused(what, help));
                }
            };

            if death.transitions.is_multiple_of(2) {
                let what = format!(
                    "the process of a run ended outside of any host ({})",
                    death.status.unwrap_or_default()
                );
                return Response::Unfinished(Unfinished::refused(what, "--nocapture shows its output"));
            }
            self.has_hung.fetch_or(death.status.is_none(), Relaxed);
            work.cut_off = Some(death);
        }
    }

    fn exchange(&self, work: &Work, stop: &Stop) -> io::Result<Response> {
        let idle = lock(&self.pool.idle).pop();
        let mut server = idle.map_or_else(|| Server::start(self.test.as_deref()), Ok)?;

        for finish in &lock(&self.pool.finished)[server.drills_finished..] {
            server.channel.send(finish)?;
            server.drills_finished += 1;
        }
        server.channel.send(&encode(&Request::Fork(Box::new(work.clone()))))?;

        let Some(line) = server.channel.receive(|| !stop.is_due())? else {
            return Ok(Response::Unfinished(Unfinished::Stopped(Instant::ZERO)));
        };
        lock(&self.pool.idle).push(server);
        Ok(serde_json::from_slice(&line)?)
    }
}

struct Server {
    process: Child,
    channel: Channel,
    drills_finished: usize,
}

impl Server {
    fn start(test: Option<&str>) -> io::Result<Self> {
        // This path still works when cargo has replaced the binary.
        let mut command = Command::new("/proc/self/exe");
        match test {
            Some(test) => {
                command.args(["--exact", test, "--include-ignored", "--nocapture", "--test-threads=1"])
            }
            None => command.args(std::env::args_os().skip(1)),
        };

        // Standard output may hold a report for another program.
        let shows_output =
            test.is_none() || std::env::args().any(|it| it == "--nocapture" || it == "--no-capture");
        let output = || if shows_output { Stdio::from(io::stderr()) } else { Stdio::null() };
        let (ours, theirs) = UnixStream::pair()?;
        command.stdin(OwnedFd::from(theirs)).stdout(output()).stderr(output());

        // In our process group, Ctrl-C would look like the crash of a host.
        command.env(SERVER_VAR, std::process::id().to_string()).process_group(0);
        Ok(Self { channel: Channel::new(ours)?, process: command.spawn()?, drills_finished: 0 })
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // It may have ended already. A run that is under way dies with it.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
