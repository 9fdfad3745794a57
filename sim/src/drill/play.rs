//! Plays one scenario, whatever becomes of the nodes.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::io::Write;
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind};
use std::time::Duration;

use firedrill_world::{HostIx, Instant, Seed};

use super::branch::Branch;
use super::conductor::{Conductor, Script};
use super::levers::{Levers, Run};
use super::outcome::{Judged, Options, Outcome, Phases};
use super::settings::Settings;
use super::shared_boot::shared_luck;
use super::simulated::{DISK, Simulated, judged};
use crate::file::{Problems, Report};
use crate::inspect::{Aim, Evidence, Inspector, Look, Moment, Repair};
use crate::orchestrator::Phase;
use crate::outcome::{EntryKind, Violation};
use crate::say::time;
use crate::scenario::{DrillSpec, NO_PANIC, Trigger};
use crate::stop::Stop;
use crate::system::{Role, System, When, Words};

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

/// How long a recovered cluster has to stay so.
const STAYS_FOR: Duration = Duration::from_secs(1);
/// How often a cluster that recovers is looked at.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// The pause between attempts once a recovery has taken its usual time.
const SLOW_RECOVERY_PAUSE: Duration = Duration::from_secs(15);

/// How long clients try to read from a cluster that owes them no answer.
const WITHOUT_QUORUM: Duration = Duration::from_secs(10);

/// Plays a scenario.
///
/// # Errors
/// A [`Report`] when the system cannot read its configuration, or when the run fails after the simulation could not do something.
pub fn run_drill<S: System>(system: &S, scenario: &DrillSpec, options: Options) -> Result<Outcome, Report> {
    match judge(system, scenario, options, &Stop::default()) {
        Ok(Judged { void: Some(report), .. }) | Err(Unplayed::Invalid(report)) => Err(report),
        Ok(judged) => Ok(judged.outcome),
        Err(Unplayed::Stopped(_)) => unreachable!("nothing stops this run"),
    }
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
) -> Result<Judged, Unplayed> {
    let words = Words::of_system();
    match Playing::begin(system, scenario, &words, options, stop, Purpose::Verdict)? {
        Ok(playing) => playing.finish(),
        Err(panic) => {
            let outcome =
                Outcome { violation: Some(*panic), ..Outcome::blank(options.seed.unwrap_or(scenario.seed)) };
            Ok(Judged { void: own_panic::<S>(scenario, &outcome), ..Judged::of(scenario, outcome) })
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
    let purpose = Purpose::Look(S::inspector(scenario, look).map_err(Unseen::Refused)?);
    let panicked = |panic: Box<Violation>| {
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
) -> Option<Outcome> {
    let look = Look {
        moment: Moment::End,
        nodes: Vec::new(),
        aim: Aim::Threads,
        ids: Vec::new(),
        repair: Some(repair),
    };
    let purpose = Purpose::Look(S::inspector(scenario, &look).ok()?);
    let options = Options { seed: Some(seed), ..Options::default() };
    let words = Words::of_system();

    let playing = Playing::begin(system, scenario, &words, options, stop, purpose).ok()?.ok()?;
    let judged = playing.finish().ok()?;
    judged.void.is_none().then_some(judged.outcome)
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
fn limited<S: System>(options: Options, scenario: &DrillSpec) -> Options {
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
    ) -> Result<Result<Self, Box<Violation>>, Unplayed> {
        let settings = Settings::new(scenario).map_err(Unplayed::Invalid)?;
        let _alone = S::alone();
        let own = options.seed.unwrap_or(scenario.seed);
        // Only programs share their luck. To another system the key `shared_boot` may mean anything.
        let shared = S::in_a_copy().and(shared_luck(scenario, own));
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
            let set_up = cluster.set_up();
            let mut conductor =
                Conductor::with_triggers(Script::of(scenario, DISK), &seed.fork("drill"), cluster)
                    .branching(options.branch);
            if set_up.is_continue() {
                conductor.begin();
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

    fn play_out(&mut self, phases: &mut Phases) -> Run {
        self.run_to(Instant::ZERO.after(self.scenario.time_limit))?;
        after_the_drill(&mut self.conductor, phases)
    }

    /// Plays the rest, and judges the run.
    pub(super) fn finish(mut self) -> Result<Judged, Unplayed> {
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
        let mut judged = judged(self.conductor, &phases);
        let fails = judged.outcome.failure().is_some() && !judged.outcome.is_as_specified(scenario);
        judged.void = unsupported
            .filter(|_| fails)
            .map(|lack| no_outcome(scenario, judged.outcome.seed, &lack))
            .or_else(|| own_panic::<S>(scenario, &judged.outcome));
        Ok(judged)
    }
}

/// Where nodes are programs, only firedrill can panic.
fn own_panic<S: System>(scenario: &DrillSpec, outcome: &Outcome) -> Option<Report> {
    let panic =
        S::in_a_copy().and(outcome.violation.as_ref()).filter(|broken| broken.oracle == NO_PANIC.name)?;
    let mut problems = Problems::default();
    problems
        .add(scenario.config.span, format!("with seed {}: {}", outcome.seed, panic.fact), "configured here")
        .help("the simulated machine has failed, not your program; unless the message says what to do, please report it");
    problems.finish::<()>(&scenario.files, None).err().map(Report::after_a_run)
}

/// Why a run that failed says nothing of the system.
fn no_outcome(scenario: &DrillSpec, seed: u64, lack: &Violation) -> Report {
    let fact = crate::inert::lines(&lack.fact);
    let (what, to_do) = fact.split_once('\n').unwrap_or((&fact, ""));
    let at = time(Duration::from_micros(lack.at_us));
    let off = format!(
        "Does it do without? Then say why in the file, and the drill counts:\n  [oracles.off]\n  {} = \"it works without that\"",
        lack.oracle
    );
    let mut problems = Problems::default();
    problems
        .add(scenario.config.span, format!("with seed {seed}, at {at}: {what}"), "configured here")
        .help(if to_do.is_empty() { off } else { format!("{to_do}\n{off}") });
    let report = problems.finish::<()>(&scenario.files, None);
    report.expect_err("there is a problem").after_a_run()
}

/// Does something that may panic, as the nodes of others do. Whatever a panic leaves behind is only read.
fn caught<T>(action: impl FnOnce() -> T) -> Result<T, Box<Violation>> {
    PLAYING.set(true);
    let done = catch_unwind(AssertUnwindSafe(action));
    PLAYING.set(false);
    done.map_err(|panic| {
        Box::new(Violation {
            oracle: NO_PANIC.name,
            invariant: NO_PANIC.demands,
            source: "",
            at_us: 0,
            nodes: Vec::new(),
            fact: format!("a panic{}: {}", PANICKED_AT.take(), crate::inert::lines(&said(&*panic))),
            contradiction: "a node has to handle whatever peers, clients and disks do".to_owned(),
            liveness: false,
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
    const A_SECOND: u64 = 20_000;
    let within = recovers_within::<S>(scenario).max(scenario.slow_recovery_limit().unwrap_or_default());
    (scenario.time_limit + within * 2).as_secs().max(1) * scenario.hosts.len() as u64 * A_SECOND
}

/// The recovery. Breaks when an invariant does.
fn after_the_drill<'s, S: System>(
    conductor: &mut Conductor<'s, Simulated<'s, S>, Trigger>,
    phases: &mut Phases,
) -> Run {
    conductor.end_drill();
    conductor.levers.admit_clients(&mut conductor.agenda);
    let cluster = &mut conductor.levers;
    let now = cluster.now();
    cluster.end_drill();
    phases.drill_end = Some(now);
    cluster.tell(None, EntryKind::Phase, || {
        "the drill is over: faults end, and the cluster has to recover".to_owned()
    });
    wait_for_commands(conductor)?;
    recover(conductor, phases)?;
    conductor.pass_deadlines()?;
    read_back(conductor, phases.within)?;
    conductor.levers.enter(Phase::Checks);
    wait_for_commands(conductor)?;
    conductor.levers.end_run();
    Run::Continue(())
}

fn wait_for_commands<'s, S: System>(conductor: &mut Conductor<'s, Simulated<'s, S>, Trigger>) -> Run {
    while !conductor.levers.advance() {
        conductor.run_to(conductor.levers.now().after(LOOK_EVERY))?;
    }
    Run::Continue(())
}

/// What was acknowledged has to be there: clients read it once more.
fn read_back<'s, S: System>(
    conductor: &mut Conductor<'s, Simulated<'s, S>, Trigger>,
    within: Duration,
) -> Run {
    let within = if conductor.levers.has_quorum() { within } else { within.min(WITHOUT_QUORUM) };
    let until = conductor.levers.now().after(within);
    let mut differs = None;
    while conductor.levers.read_back() {
        conductor.levers.admit_clients(&mut conductor.agenda);
        // Many keys on many shards take long, so the time counts from the last key that was read.
        let (mut left, mut deadline) = (conductor.levers.keys_unread(), until);
        while !conductor.levers.is_read_back() && conductor.levers.now() < deadline {
            conductor.run_to(conductor.levers.now().after(LOOK_EVERY))?;
            if std::mem::replace(&mut left, conductor.levers.keys_unread()) > left {
                deadline = conductor.levers.now().after(within);
            }
        }
        if let Err(violation) = conductor.levers.check_read_back() {
            conductor.levers.break_off(*differs.unwrap_or(violation));
            return Run::Break(());
        }
        let Err(found) = conductor.levers.check_convergence() else { break };
        if conductor.levers.now() >= until {
            // The last round may have been cut short, and says less than the one before.
            conductor.levers.break_off(*differs.unwrap_or(found));
            return Run::Break(());
        }
        differs = Some(found);
    }
    conductor.levers.judge_history();
    Run::Continue(())
}

/// After the last fault: clients are answered again. Then they pause, and everything that has to hold again does, and goes on to.
fn recover<'s, S: System>(
    conductor: &mut Conductor<'s, Simulated<'s, S>, Trigger>,
    phases: &mut Phases,
) -> Run {
    let began = conductor.levers.now();
    let limit = conductor.levers.slow_recovery_limit();
    let mut is_slow = false;
    let mut since = None;

    loop {
        let cluster = &mut conductor.levers;
        let now = cluster.now();
        let until = began.after(phases.within);
        let clients = cluster.check_clients();
        if clients.is_ok() && cluster.has_traffic() {
            cluster.rest_clients();
        }
        match if cluster.has_traffic() { clients } else { cluster.check(When::Settled) } {
            Ok(()) => {
                let since = *since.get_or_insert(now);
                if now.since(since) >= STAYS_FOR {
                    phases.recovered = cluster.has_quorum().then(|| since.since(cluster.last_fault));
                    phases.has_settled = true;
                    cluster.tell_recovery();
                    if is_slow {
                        cluster.back_off(Duration::ZERO);
                        cluster.warn_of_slow_recovery(since.since(began));
                    }
                    return Run::Continue(());
                }
            }
            Err(violation) if now >= until && cluster.excuse(&violation) => since = None,
            Err(_) if now >= until && phases.within < limit => {
                cluster.back_off(SLOW_RECOVERY_PAUSE);
                phases.within = limit;
                is_slow = true;
                since = None;
            }
            Err(violation) if now >= until => {
                // A service that is not ready says more than the clients that it does not serve.
                let cause = cluster.is_stack().then(|| cluster.check(When::Settled).err()).flatten();
                cluster.break_off(*cause.unwrap_or(violation));
                return Run::Break(());
            }
            Err(_) => since = None,
        }
        conductor.run_to(now.after(LOOK_EVERY))?;
    }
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
