//! Every kind of defect, in every place and phase, under every restart policy, beside every kind of unrelated fault, through `run`,
//! `fuzz` and `merge`. No such case exits with 0, and its twin without the defect does.
//!
//! The nightly tier plays all cases, and CI a sample.

use std::collections::BTreeSet;

use crate::common::in_parallel;
use crate::stacks::{NO_REQUESTS, Stack};

/// A prime, so that the sample does not keep step with a dimension.
const USUAL_STRIDE: usize = 397;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Defect {
    /// A fatal signal other than `SIGABRT`. The cases take turns with them.
    Crash,
    Abort,
    FalseAssertion,
    TornAssertion,
    Exit,
    MissingProgram,
    /// A line that an expectation forbids, without a line break.
    ForbiddenText,
    /// The same line with a colour code inside the forbidden text.
    ColouredText,
    /// A false assertion whose name includes that of a known one.
    BesideKnown,
    /// A crash beside a `known` one in another function.
    OtherCrash,
    /// A failing exit after each restart, when the program has run for longer than a recovery is watched.
    CrashLoop,
    /// A busy loop in a program that has to end.
    BusyLoop,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Place {
    Main,
    Worker,
    Client,
    Check,
    Command,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Phase {
    Start,
    Drill,
    Recovery,
    Shutdown,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Route {
    Run,
    Fuzz,
    Merge,
}

/// Each with its verb for `[fuzz]`, and a step that strikes the host of the defect, but not the defective process.
const FAULTS: [(&str, &str); 8] = [
    ("pause", "pause = 'db', for = '200ms'"),
    ("kill", "kill = 'db'"),
    ("crash", "crash = 'db'"),
    ("disk", "disk = { target = 'db', state = 'full' }"),
    ("corrupt_file", "corrupt_file = { target = 'db', file = 'notes' }"),
    ("dns_failure", "dns_failure = 'db'"),
    ("isolate", "isolate = 'db'"),
    ("clock_step", "clock_step = { target = 'db', by = '-1h' }"),
];

#[derive(Debug, Clone, Copy)]
struct Case {
    defect: Defect,
    place: Place,
    phase: Phase,
    restart: &'static str,
    fault: (&'static str, &'static str),
    route: Route,
}

/// Each of these cases with each value of one more dimension.
fn times<T: Copy>(cases: &[Case], values: &[T], with: fn(Case, T) -> Case) -> Vec<Case> {
    cases.iter().flat_map(|case| values.iter().map(move |value| with(*case, *value))).collect()
}

fn all_cases() -> Vec<Case> {
    use Defect::{Abort, Crash, Exit, FalseAssertion, MissingProgram, TornAssertion};
    use Phase::{Drill, Recovery, Shutdown, Start};
    use Place::{Check, Client, Command, Main, Worker};

    let first =
        Case { defect: Crash, place: Main, phase: Start, restart: "", fault: FAULTS[0], route: Route::Run };
    let defects = [
        Crash,
        Abort,
        FalseAssertion,
        TornAssertion,
        Exit,
        MissingProgram,
        Defect::ForbiddenText,
        Defect::ColouredText,
        Defect::BesideKnown,
        Defect::OtherCrash,
        Defect::CrashLoop,
        Defect::BusyLoop,
    ];

    let mut cases = times(&[first], &defects, |case, defect| Case { defect, ..case });
    cases = times(&cases, &[Main, Worker, Client, Check, Command], |case, place| Case { place, ..case });
    cases = times(&cases, &[Start, Drill, Recovery, Shutdown], |case, phase| Case { phase, ..case });
    cases = times(&cases, &["no", "after-fault", "on-failure", "always"], |case, restart| Case {
        restart,
        ..case
    });
    cases = times(&cases, &FAULTS, |case, fault| Case { fault, ..case });
    cases = times(&cases, &[Route::Run, Route::Fuzz, Route::Merge], |case, route| Case { route, ..case });
    cases.retain(Case::is_defect);
    cases
}

impl Case {
    /// Leaves out what cannot happen, and the exits that the manual allows.
    fn is_defect(&self) -> bool {
        let is_exit = matches!(self.defect, Defect::Exit | Defect::MissingProgram);
        let is_shutdown = self.phase == Phase::Shutdown;

        // `never` looks at the drill, and only a campaign has `known`.
        if matches!(self.defect, Defect::ForbiddenText | Defect::ColouredText) && self.phase != Phase::Drill
            || self.defect == Defect::BesideKnown && self.route == Route::Run
        {
            return false;
        }

        if self.defect == Defect::CrashLoop {
            return self.place == Place::Main && self.phase == Phase::Drill;
        }
        if self.defect == Defect::BusyLoop {
            return self.place == Place::Client && self.restart == "no";
        }
        if self.defect == Defect::OtherCrash && self.route == Route::Run {
            return false;
        }
        match self.place {
            Place::Client => true,
            Place::Check => !is_shutdown,
            // A drawn command may fail.
            Place::Command => !is_shutdown && (self.defect != Defect::Exit || self.route == Route::Run),
            // Few random drills stop a service.
            Place::Main | Place::Worker if is_shutdown => !is_exit && self.route == Route::Run,
            Place::Main => !is_exit || ["no", "after-fault"].contains(&self.restart),
            Place::Worker => !is_exit,
        }
    }

    fn defect(&self, number: usize) -> String {
        let assertion =
            r#"{"antithesis_assert":{"assert_type":"always","message":"it holds","condition":false}}"#;
        match self.defect {
            Defect::Crash => format!("kill -{} $$", ["SEGV", "BUS", "ILL", "FPE", "TRAP"][number % 5]),
            Defect::Abort => "kill -ABRT $$".to_owned(),
            Defect::FalseAssertion => format!("echo '{assertion}' >>$ANTITHESIS_SDK_LOCAL_OUTPUT"),
            Defect::TornAssertion => format!("echo '{}' >>$ANTITHESIS_SDK_LOCAL_OUTPUT", &assertion[..40]),
            Defect::BesideKnown => {
                let known = assertion.replace("it holds", "sums").replace("false", "true");
                let other = assertion.replace("it holds", "all sums match");
                format!("printf '%s\\n' '{known}' '{other}' >>$ANTITHESIS_SDK_LOCAL_OUTPUT")
            }
            Defect::ForbiddenText => "printf mismatch".to_owned(),
            Defect::ColouredText => r"printf 'mis\033[0mmatch\n'".to_owned(),
            Defect::OtherCrash => "kill -SEGV $$".to_owned(),
            Defect::CrashLoop => "rm /run/acted; exit 1".to_owned(),
            Defect::BusyLoop => "until [ -e /run/never ]; do :; done".to_owned(),
            Defect::Exit => "exit 1".to_owned(),
            Defect::MissingProgram => "exec no-such-program".to_owned(),
        }
    }

    /// The script that shows a defect once. A second attempt, as by a supervisor, goes well.
    fn script(&self, defect: &str) -> String {
        let when = match (self.phase, self.place) {
            (Phase::Start, _) => "act",
            (Phase::Drill, Place::Main | Place::Worker) => "sleep 2.5; act",
            (Phase::Drill, _) => "sleep 1; act",
            (Phase::Recovery, _) => "until [ -e /run/drill-over ]; do sleep 0.5; done; act",
            (Phase::Shutdown, _) => "trap 'act; exit 0' TERM; sleep 1000 & wait",
        };
        format!("act() {{\n[ ! -e /run/acted ] || return 0\n: >/run/acted\n{defect}\n}}\n{when}\n")
    }

    fn scenario(&self) -> String {
        let Self { restart, fault: (verb, fault), .. } = self;
        let program = match self.place {
            Place::Main => ". ./act.sh; exec sleep 1000",
            Place::Worker => "sh act.sh & exec sleep 1000",
            Place::Client | Place::Check | Place::Command => "exec sleep 1000",
        };

        let mut steps = format!("{{ at = '500ms', {fault} }}, {{ at = '700ms', restart = 'down' }}");
        let rest = match self.place {
            Place::Client => {
                format!(
                    "client.user = {{ program = 'sh act.sh', ends = {} }}\n{NO_REQUESTS}",
                    self.phase != Phase::Shutdown
                )
            }
            Place::Check => "[[check]]\nname = 'it holds'\nalways = '. ./act.sh'\non = 'db'".to_owned(),
            Place::Command => {
                steps.push_str(", { at = '2s', run = { on = 'db', command = '. ./act.sh' } }");
                "command = [{ on = 'db', run = '. ./act.sh' }]".to_owned()
            }
            Place::Main | Place::Worker => String::new(),
        };
        if self.phase == Phase::Shutdown {
            steps.push_str(", { at = '3s', stop = 'db' }, { at = '4s', restart = 'down' }");
        }

        // The last check feels the faults of the disk, which must excuse nobody else.
        format!(
            "config = {{ restart = '{restart}', survives = ['corrupt_file'] }}
fuzz = {{ must_judge = 'nothing', faults = ['{verb}', 'pause'], known = ['assertion: sums', 'stays_up in another', 'no_crash in another'] }}
expect = [{{ never.event.log = 'mismatch', in_fuzz = 'every' }}]
service.db = {{ setup = 'echo x >notes', program = \"sh -c '{program}'\" }}
service.idle = {{ program = 'sleep 1000', faults = [] }}
step = [{steps}]
{rest}
[[check]]\nname = 'notes are taken'\nalways = 'echo x >>notes || true'\non = 'db'"
        )
    }

    /// The exit code, and all output.
    fn play(&self, defect: &str) -> (i32, String) {
        let mut stack = Stack::new(&self.scenario()).with("act.sh", &self.script(defect));
        let fuzz = "fuzz stack.toml --seeds 0..6 --jobs 1 --fail-fast --quiet --shrink-for 0s";

        let command = match self.route {
            Route::Run => "run stack.toml",
            Route::Fuzz => fuzz,
            Route::Merge => {
                for shard in 1..=2 {
                    let (_, report, _) = stack.call(&format!("{fuzz} --shard {shard}/2 --format json"));
                    stack = stack.with(&format!("{shard}.json"), &report);
                }
                "merge 2.json 1.json"
            }
        };

        let (code, out, err) = stack.call(command);
        (code, out + &err)
    }
}

#[tier::ci]
#[test]
fn no_defect_passes_and_every_twin_does() {
    let stride = if tier::is_nightly!() { 1 } else { USUAL_STRIDE };
    let cases: Vec<(usize, Case)> = all_cases().into_iter().enumerate().step_by(stride).collect();

    let passed_defects = in_parallel(&cases, |(number, case)| {
        // A campaign refuses a stack that does not come up.
        let is_in_setup = case.phase == Phase::Start && case.route != Route::Run;
        let (code, output) = case.play(&case.defect(*number));
        let is_noticed = matches!(code, 1 | 3 | 4) || code == 2 && is_in_setup;
        (!is_noticed).then(|| format!("{case:?} exits with {code}:\n{output}"))
    });

    let mut seen = BTreeSet::new();
    let mut twins = cases;
    twins.retain(|(_, case)| seen.insert(format!("{:?}", Case { defect: Defect::Exit, ..*case })));
    let failed_twins = in_parallel(&twins, |(_, case)| {
        let (code, output) = case.play(":");
        (code != 0).then(|| format!("the twin of {case:?} exits with {code}:\n{output}"))
    });

    let wrong: Vec<String> = passed_defects.into_iter().chain(failed_twins).flatten().collect();
    assert!(wrong.is_empty(), "{} wrong verdicts:\n{}", wrong.len(), wrong.join("\n"));
}
