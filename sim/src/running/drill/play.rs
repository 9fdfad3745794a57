//! Plays one scenario, whatever becomes of the nodes.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::io::Write;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind};
use std::time::Duration;

use firedrill_world::{HostIx, Instant, Seed};

use super::aftermath::after_the_drill;
use super::branch::Branch;
use super::conductor::{Conductor, Script};
use super::first_start::set_up_with_faults;
use super::levers::{Levers, Run};
use super::options::{Options, Phases, inputs_in};
use super::settings::Settings;
use super::simulated::{DISK, Simulated, record};
use crate::model::file::{Problems, Report};
use crate::model::record::{BrokenRule, Record};
use crate::model::scenario::{DrillSpec, NO_PANIC, Trigger, Window, shared_luck};
use crate::model::text::say::time;
use crate::model::verdict::Waivers;
use crate::running::inspect::{Aim, Evidence, Inspector, Look, Moment, Repair};
use crate::running::stop::Stop;
use crate::running::system::{Role, System, Words};

thread_local! {
    static PLAYING: Cell<bool> = const { Cell::new(false) };
    /// Where the panic was that ended the last run.
    static PANICKED_AT: RefCell<String> = const { RefCell::new(String::new()) };
}

/// For a panic hook: whether this thread plays a scenario. The panic is an outcome then, which says where it was, and needs no
/// word of its own on the terminal.
pub fn is_outcome(panic: &PanicHookInfo<'_>) -> bool {
    if PLAYING.get() {
        let place = panic.location().map_or_else(String::new, |place| format!(" at {place}"));
        PANICKED_AT.replace(place);
    }
    PLAYING.get()
}

/// Why a run has no outcome.
#[derive(Debug)]
pub enum Unplayed {
    /// The system cannot read its configuration.
    Invalid(Report),
    /// It was stopped at this moment.
    Stopped(Instant),
}

/// Plays a scenario to its end, unless `stop` is due before.
pub(super) fn judge<S: System>(
    system: &S,
    scenario: &DrillSpec,
    options: Options,
    stop: &Stop,
) -> Result<Record, Unplayed> {
    let words = Words::of_system();
    match Playing::begin(system, scenario, &words, options, stop, Purpose::Verdict)? {
        Ok(playing) => playing.finish(),
        Err(panic) => {
            let mut record = Record::new(options.seed.unwrap_or(scenario.seed));
            record.violation = Some(*panic);
            let record = record.close(scenario);
            Ok(Record { void: own_panic::<S>(scenario, &record), ..record })
        }
    }
}

/// Why a look gives nothing.
#[derive(Debug)]
pub enum Unseen {
    /// The run does not get there.
    Unplayed(Unplayed),
    /// What is asked is not possible: why, and what to do.
    Refused(String),
}

/// Plays a scenario up to the moment of a look, and does what that is for.
pub(super) fn inspect<S: System>(
    system: &S,
    scenario: &DrillSpec,
    (seed, stop): (u64, &Stop),
    look: &Look,
    (out, err): (&mut dyn Write, &mut dyn Write),
) -> Result<Evidence, Unseen> {
    let (words, options) =
        (Words::of_system(), Options { seed: Some(seed), story: true, ..Options::default() });
    let linux = S::linux().ok_or_else(|| Unseen::Refused("only programs can be looked into".to_owned()))?;
    let purpose = Purpose::Look(linux.inspector(scenario, look).map_err(Unseen::Refused)?);
    let panicked = |panic: Box<BrokenRule>| {
        Unseen::Refused(format!("the simulated machine has failed with {}", panic.fact))
    };
    let begun = Playing::begin(system, scenario, &words, options, stop, purpose).map_err(Unseen::Unplayed)?;
    let mut playing = begun.map_err(panicked)?;
    if playing.set_up.is_continue() {
        playing.conductor.levers.hold_at(look.moment);
    }
    if look.moment != Moment::At(Instant::ZERO) {
        let _ended = caught(|| playing.play_out(&mut Phases::of::<S>(scenario))).map_err(panicked)?;
    }
    let cluster = &mut playing.conductor.levers;
    if cluster.is_stopped {
        return Err(Unseen::Unplayed(Unplayed::Stopped(cluster.now())));
    }
    cluster.inspect(out, err).map_err(Unseen::Refused)
}

/// Plays a scenario to its end with a repair. `None` if that gives no verdict.
pub(super) fn play_repaired<S: System>(
    system: &S,
    scenario: &DrillSpec,
    (seed, stop): (u64, &Stop),
    repair: Repair,
) -> Option<Record> {
    let look = Look {
        moment: Moment::End,
        nodes: Vec::new(),
        aim: Aim::Threads,
        ids: Vec::new(),
        repair: Some(repair),
    };
    let purpose = Purpose::Look(S::linux()?.inspector(scenario, &look).ok()?);
    let options = Options { seed: Some(seed), ..Options::default() };
    let words = Words::of_system();

    let playing = Playing::begin(system, scenario, &words, options, stop, purpose).ok()?.ok()?;
    let record = playing.finish().ok()?;
    record.void.is_none().then_some(record)
}

/// What a run is played for.
pub(super) enum Purpose<S: System> {
    Verdict,
    /// It may be given other futures later on.
    Snapshot,
    Look(Box<dyn Inspector<S::Node>>),
}

/// A run that has begun.
pub(super) struct Playing<'s, S: System> {
    conductor: Conductor<'s, Simulated<'s, S>, Trigger>,
    scenario: &'s DrillSpec,
    /// What all draws come from, and the seed that the run goes by.
    seed: (Seed, u64),
    /// When it begins to have its own luck.
    parts_at: Option<Instant>,
    /// Whether it got past its set-up.
    set_up: Run,
    /// Last, so that the nodes are gone before another run begins.
    _alone: Box<dyn Any>,
}

/// With a limit on inputs, unless there is one.
pub(super) fn limited<S: System>(options: Options, scenario: &DrillSpec) -> Options {
    Options { inputs_max: options.inputs_max.or(Some(inputs_max::<S>(scenario))), ..options }
}

impl<'s, S: System> Playing<'s, S> {
    /// Boots the nodes, of which one may panic.
    pub(super) fn begin(
        system: &S,
        scenario: &'s DrillSpec,
        words: &'s Words<S>,
        options: Options,
        stop: &'s Stop,
        purpose: Purpose<S>,
    ) -> Result<Result<Self, Box<BrokenRule>>, Unplayed> {
        let settings = Settings::new(scenario).map_err(Unplayed::Invalid)?;
        let _alone = S::alone();
        crate::running::cost::begin_run();
        let own = options.seed.unwrap_or(scenario.seed);
        // Only programs share their luck. To another system the key `shared_boot` may mean anything.
        let shared = S::linux().and(shared_luck(scenario, own));
        let mut seed = Branch::seed(options.branch, shared.map_or(own, |(_, first)| first));
        if options.branch.is_none() && (shared.is_some() || matches!(purpose, Purpose::Snapshot)) {
            seed = seed.branchable();
        }
        let options = limited::<S>(options, scenario);
        let parts_at = shared.map(|(until, _)| Instant::ZERO.after(until));
        Ok(caught(|| {
            let mut cluster = Simulated::new(system, scenario, settings, words, &seed, options, stop);
            if let Purpose::Look(inspector) = purpose {
                cluster.hold.inspector = Some(inspector);
            }
            let script = Script::of(scenario, DISK);
            let drill_seed = seed.fork("drill");

            let (mut conductor, set_up) = if scenario.steps_in_setup() == 0 {
                let set_up = cluster.set_up();
                let mut conductor =
                    Conductor::with_triggers(script, &drill_seed, cluster).branching(options.branch);
                if set_up.is_continue() {
                    conductor.begin();
                }
                (conductor, set_up)
            } else {
                let (conductor, set_up) =
                    set_up_with_faults(script, scenario.steps_in_setup(), &drill_seed, cluster);
                (conductor.branching(options.branch), set_up)
            };
            if set_up.is_continue() {
                conductor.levers.admit_clients(&mut conductor.agenda);
            }
            (conductor, set_up)
        })
        .map(|(conductor, set_up)| Self {
            conductor,
            set_up,
            parts_at,
            scenario,
            seed: (seed, own),
            _alone,
        }))
    }

    /// Plays what comes before a moment of the drill. Returns whether the run goes on.
    pub(super) fn hold_at(&mut self, at: Instant) -> bool {
        caught(|| self.run_to(at)).is_ok_and(|run| run.is_continue())
    }

    /// Goes on as the run of another scenario, which has been the same so far, and begins with the same `common` steps.
    pub(super) fn adopt(&mut self, scenario: &'s DrillSpec, common: usize, options: Options, stop: &'s Stop) {
        (self.scenario, self.seed.1) = (scenario, options.seed.unwrap_or(scenario.seed));
        self.parts_at = shared_luck(scenario, self.seed.1).map(|(until, _)| Instant::ZERO.after(until));
        self.conductor.levers.adopt(scenario, common, limited::<S>(options, scenario), stop);
        self.conductor.adopt(Script::of(scenario, DISK), common, options.branch);
    }

    fn run_to(&mut self, until: Instant) -> Run {
        self.set_up?;
        // The conductor would fire what is due at moment zero.
        let mut run_to =
            |until| if until > Instant::ZERO { self.conductor.run_to(until) } else { Run::Continue(()) };
        if let Some(parting) = self.parts_at.filter(|parting| *parting < until) {
            run_to(parting)?;
            self.seed.0.part(self.seed.1);
        }
        run_to(until)
    }

    /// Plays until all steps have fired, if the drill may end then. Returns the moment at which it ends.
    fn find_end(&mut self) -> ControlFlow<(), Instant> {
        let limit = Instant::ZERO.after(self.scenario.time_limit);
        // The deadlines of such an expectation go on until the time limit.
        let is_periodic =
            self.scenario.expects.iter().any(|expect| matches!(expect.window, Window::Every(_)));
        let Some(after) = self.scenario.ends_after.filter(|_| !is_periodic) else {
            return ControlFlow::Continue(limit);
        };

        loop {
            let now = self.conductor.levers.now();
            let last_firing = self.conductor.firings().last().map_or(Instant::ZERO, |firing| firing.at);
            let is_waiting = self.conductor.unfired().next().is_some();

            let end = if is_waiting { now.after(after) } else { last_firing.after(after) }.min(limit);
            if end <= now {
                return ControlFlow::Continue(end);
            }
            self.run_to(end)?;
        }
    }

    fn play_out(&mut self, phases: &mut Phases) -> Run {
        let end = self.find_end()?;
        self.run_to(end)?;
        after_the_drill(&mut self.conductor, phases)
    }

    /// Plays the rest, and judges the run.
    pub(super) fn finish(mut self) -> Result<Record, Unplayed> {
        let scenario = self.scenario;
        let mut phases = Phases::of::<S>(scenario);
        let played = caught(|| self.play_out(&mut phases));
        let cluster = &mut self.conductor.levers;
        if let Err(panic) = played {
            cluster.panicked(*panic);
        }
        // Settings that steps brought in another order than the file's may not go together.
        let problems = std::mem::take(&mut cluster.settings.problems);
        problems.finish(&scenario.files, Some(())).map_err(Unplayed::Invalid)?;
        if cluster.is_stopped {
            return Err(Unplayed::Stopped(cluster.now()));
        }
        let unsupported = cluster.unsupported.clone();
        let mut record = record(self.conductor, &phases);
        let waivers = Waivers { names: record.basis.properties.names(), ..scenario.waivers() };
        let fails = !record.has_passed() && record.known(&waivers).is_none();
        record.void = match unsupported {
            Some(lack) if fails => Some(no_outcome(scenario, record.seed, &lack)),
            Some(_) | None => own_panic::<S>(scenario, &record),
        };
        Ok(record)
    }
}

/// Where nodes are programs, only firedrill can panic.
fn own_panic<S: System>(scenario: &DrillSpec, outcome: &Record) -> Option<Report> {
    let panic = S::linux().and(outcome.violation.as_ref()).filter(|broken| broken.oracle == NO_PANIC.name)?;
    let mut problems = Problems::default();
    problems
        .add(scenario.config.span, format!("with seed {}: {}", outcome.seed, panic.fact), "configured here")
        .help("the simulated machine has failed, not your program; unless the message says what to do, please report it");
    problems.finish::<()>(&scenario.files, None).err().map(Report::after_a_run)
}

/// Why a run that failed says nothing of the system.
fn no_outcome(scenario: &DrillSpec, seed: u64, lack: &BrokenRule) -> Report {
    let fact = crate::model::text::inert::lines(&scenario.secrets().mask(&lack.fact));
    let (what, to_do) = fact.split_once('\n').unwrap_or((&fact, ""));
    let at = time(Duration::from_micros(lack.at_us));
    let off = format!(
        "Does it do without? Then say why in the file, and the drill counts:\n  [oracles.off]\n  {} = \"it works without that\"",
        lack.oracle
    );
    let own_table = scenario.stack.as_ref().zip(lack.culprit).and_then(|(stack, host)| stack.span_of(host));

    let mut problems = Problems::default();
    problems
        .add(
            own_table.unwrap_or(scenario.config.span),
            format!("with seed {seed}, at {at}: {what}"),
            "configured here",
        )
        .help(if to_do.is_empty() { off } else { format!("{to_do}\n{off}") });
    let report = problems.finish::<()>(&scenario.files, None);
    report.expect_err("there is a problem").after_a_run()
}

/// Does something that may panic, as the nodes of others do. Whatever a panic leaves behind is only read.
fn caught<T>(action: impl FnOnce() -> T) -> Result<T, Box<BrokenRule>> {
    PLAYING.set(true);
    let done = catch_unwind(AssertUnwindSafe(action));
    PLAYING.set(false);
    done.map_err(|panic| {
        Box::new(BrokenRule {
            oracle: NO_PANIC.name,
            invariant: NO_PANIC.demands,

            fact: format!(
                "a panic{}: {}",
                PANICKED_AT.take(),
                crate::model::text::inert::lines(&said(&*panic))
            ),
            contradiction: "a node has to handle whatever peers, clients and disks do".to_owned(),
            ..BrokenRule::default()
        })
    })
}

/// How long a cluster may take to recover. A client that waits for an answer that was lost asks nobody else before its patience
/// ends, and the next one has to have time to answer.
fn recovers_within<S: System>(scenario: &DrillSpec) -> Duration {
    scenario.settle_within.unwrap_or_else(S::settles_within).max(scenario.clients.patience * 2)
}

impl Phases {
    fn of<S: System>(scenario: &DrillSpec) -> Self {
        Self { within: recovers_within::<S>(scenario), ..Self::default() }
    }
}

/// More inputs than a cluster that comes to rest ever handles.
fn inputs_max<S: System>(scenario: &DrillSpec) -> u64 {
    let within = recovers_within::<S>(scenario).max(scenario.slow_recovery_limit().unwrap_or_default());
    inputs_in((scenario.time_limit + within * 2).max(Duration::from_secs(1)), scenario.hosts.len())
}

/// Checks what only the system can check: its configuration.
///
/// # Errors
/// A [`Report`] with everything that is wrong.
pub fn check_drill<S: System>(scenario: &DrillSpec) -> Result<(), Report> {
    Settings::<S>::new(scenario).map(drop)
}

/// What each host is for, by every configuration that the scenario gives it.
pub(super) fn roles<S: System>(scenario: &DrillSpec) -> Vec<(HostIx, Role)> {
    let all = Settings::<S>::new(scenario).map(|settings| settings.all).unwrap_or_default();
    all.iter().map(|(host, config)| (*host, S::role(config))).collect()
}

fn said(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    text.or_else(|| panic.downcast_ref::<String>().cloned()).unwrap_or_else(|| "without a message".to_owned())
}
