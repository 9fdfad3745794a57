//! The built-in clients against servers that are plain functions, on a clock that only counts. `tests/stacks` has real programs.

mod accounts;
mod app;
mod club;
mod har;
mod jobs;
mod market;
mod visit;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use firedrill::file::Problems;
use firedrill::orchestrator::InjectedFault;
use firedrill::record::{FailedRequest, Learned};
use firedrill::scenario::stack::BuiltInCheck;
use firedrill::scenario::{Capabilities, Dialect, DrillSpec, Vocabulary};
use firedrill_world::{Duration, Instant, Seed};

use super::Workload;
use super::http::{Request, Response};
use super::io::{CheckOrder, Completion, Io, Judgement, NoAnswer, Notice, Operation, Stage};

const DRILL: Duration = Duration::from_secs(30);

/// When a request comes.
#[derive(Debug, Clone, Copy)]
struct Moment {
    now: Instant,
    /// The time of the drill, from its start until the end of the run.
    in_drill: Option<Duration>,
    has_faults: bool,
}

trait Server {
    /// `None` breaks the connection.
    fn serve(&mut self, request: &Request, moment: Moment) -> Option<Response>;

    fn restart(&mut self) {}

    fn faults(&self) -> Vec<InjectedFault> {
        Vec::new()
    }

    fn drill_lasts(&self) -> Duration {
        DRILL
    }
}

#[derive(Debug, Default)]
struct Outcome {
    setup_failure: Option<String>,
    learned: Learned,
    warnings: Vec<String>,
    held: Vec<BuiltInCheck>,
    unread: Vec<BuiltInCheck>,
    failures: BTreeMap<BuiltInCheck, String>,
    requests: Vec<FailedRequest>,
}

impl Outcome {
    #[track_caller]
    fn failed(&self) -> Vec<BuiltInCheck> {
        assert_eq!(self.setup_failure, None);
        self.failures.keys().copied().collect()
    }

    fn has_warning(&self, part: &str) -> bool {
        self.warnings.iter().any(|warning| warning.contains(part))
    }
}

fn response(status: u16, body: impl ToString) -> Response {
    Response { status, body: body.to_string().into_bytes(), ..Response::default() }
}

/// A file that only the present test uses, and that is removed with this value.
struct Scratch(PathBuf);

impl Scratch {
    fn new(bytes: &[u8]) -> Self {
        let name = format!("firedrill-{}-{:x}.har", std::process::id(), xxhash_rust::xxh3::xxh3_64(bytes));
        let thread = std::thread::current().name().unwrap_or_default().replace("::", "-");
        let path = std::env::temp_dir().join(format!("{thread}-{name}"));
        std::fs::write(&path, bytes).unwrap();
        Self(path)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        std::fs::remove_file(&self.0).unwrap();
    }
}

fn scenario(section: &str) -> DrillSpec {
    let text = format!("service.web.program = 'true'\n{section}");

    // The dialect of `Programs` would make this test binary compile the whole kernel, which doubles its build time.
    let mut dialect = Dialect::from(Vocabulary::default());
    dialect.capabilities = Capabilities::LINUX;
    dialect.credentials_of = Some(super::credentials_of);
    DrillSpec::parse(&text, Path::new("stack.toml"), &|path| std::fs::read_to_string(path), &dialect).unwrap()
}

fn to_bytes(response: &Response) -> Vec<u8> {
    let headers: String =
        response.headers.0.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
    [format!("HTTP/1.1 {} -\r\n{headers}\r\n", response.status).as_bytes(), &response.body].concat()
}

/// Plays the set-up, the drill and the checks of the client in `section`.
fn play(section: &str, server: &mut dyn Server) -> Outcome {
    let stack = scenario(section).stack.unwrap();
    let workload =
        Workload::read(&stack.built_in[0], &BTreeMap::new(), &stack, &mut Problems::default()).unwrap();
    let mut checks: Vec<BuiltInCheck> =
        stack.checks.iter().filter_map(|check| check.built_in).rev().collect();

    let io = Io::default();
    io.mailbox().ports.insert("web".to_owned(), vec![80]);
    let mut function = Box::pin(workload.run(io.clone()));
    let mut rng = Seed::from_u64(1).rng();
    let mut outcome = Outcome::default();

    loop {
        let _pending = io.poll(function.as_mut());
        let mut mailbox = io.mailbox();

        for notice in std::mem::take(&mut mailbox.notices) {
            match notice {
                Notice::SetupFailed(why) => return Outcome { setup_failure: Some(why), ..outcome },
                Notice::WantsRestart => {
                    server.restart();
                    mailbox.has_restarted = true;
                }
                Notice::Learned(learned) => outcome.learned = learned,
                Notice::CannotJudge(check) => checks.retain(|other| *other != check),
                Notice::Warning(why) => outcome.warnings.push(why),
                Notice::LearnedEffects(_) | Notice::ReportedEffect(_) | Notice::OutsideWarning(_) => {
                    unreachable!("these tests have no outside services")
                }
                Notice::Raced(_) | Notice::RaceWarning(_) => unreachable!("these tests have no steps"),
                Notice::Judged(Judgement::Undecided) => _ = checks.pop(),
                Notice::Judged(Judgement::Unread(_)) => outcome.unread.push(checks.pop().unwrap()),
                Notice::Judged(Judgement::Holds) => outcome.held.push(checks.pop().unwrap()),
                Notice::Judged(Judgement::Fails(mut failures)) => {
                    let failure = failures.remove(0);
                    outcome.requests.push(failure.request);
                    outcome.failures.insert(checks.pop().unwrap(), failure.fact);
                }
            }
        }

        let now = mailbox.now;
        let in_drill = mailbox.drill_began.map(|began| now.since(began));
        let has_faults = in_drill.is_some_and(|time| time < server.drill_lasts());

        let (id, operation) = mailbox.operations.pop().unzip();
        assert!(mailbox.operations.is_empty(), "without steps, a client does one thing at a time");

        let completion = match operation {
            Some(Operation::Sleep { time, .. }) => {
                mailbox.now = now.after(time);
                Some(Completion::Slept)
            }
            Some(Operation::Draw(least, most)) => Some(Completion::Drawn(rng.between(least, most))),
            Some(Operation::Send(outgoing)) => {
                let answer = match Request::parse(&outgoing.bytes) {
                    Some((request, _)) => server.serve(&request, Moment { now, in_drill, has_faults }),
                    None => Some(response(400, "")),
                };
                mailbox.now = now.after(Duration::from_millis(5));
                Some(Completion::Answered(answer.as_ref().map(to_bytes).ok_or(NoAnswer::Broken)))
            }
            Some(Operation::Run { .. }) => unreachable!("these tests have no commands"),
            None if mailbox.stage == Stage::Prepared => {
                mailbox.drill_began = Some(now);
                None
            }
            None if mailbox.stage == Stage::Finished => {
                let Some(check) = checks.last().copied() else { return outcome };
                let minute = Duration::from_secs(60);
                mailbox.faults = server.faults();
                mailbox.check = Some(CheckOrder {
                    check,
                    settles_within: minute,
                    recovers_within: minute * 5,
                    is_alone: true,
                    has_disposable: false,
                });
                None
            }
            None => None,
        };
        mailbox.completions.extend(id.zip(completion));
        mailbox.is_drill_over =
            mailbox.drill_began.is_some_and(|began| mailbox.now.since(began) >= server.drill_lasts());
    }
}
