//! The steps of a seed's drill, for programs, turmoil tests and state machines alike.
//!
//! The [schedule](super::schedule) gives each seed a kind of drill: one cell of the [rota](super::rota), a [mix](super::mixed) of
//! faults, a [pair](super::pairs), or any fault at a rare call of [an aged system](super::ageing).

use std::time::Duration;

use firedrill_world::Seed;

use super::ageing::{AFTER_RARE_CALL, AgedTurn};
use super::backend::{Backend, TestRules};
use super::draw::{Draw, GONE_AFTER, calm_ms, in_order, millis};
use super::episode::{Episode, MILLISECOND, merge};
use super::planner::Planner;
use super::procedures::{self, ProcedureMode, Runbook};
use super::races::time_limit_of_races;
use super::rota::{CellPlan, Rota};
use super::schedule::{DrillKind, Priority, Schedule, Turn};
use super::settings::HostSettings;
use super::situations::{Course, rank_when_aged};
use super::space::weight;
use super::strikes::Strikes;
use super::survey::{RareMoment, Survey};
use super::time_limit::end_in_time;
use super::{mixed, stack};
use crate::model::file::{Table, values};
use crate::model::scenario::stack::Procedure;
use crate::model::scenario::{
    Dialect, DrillSpec, Facility, FuzzOptions, Purpose, SEEDS_A_BOOT, SEEDS_A_SETUP, SHARED_BOOT, Start,
    Target, Trigger, VerbId, shared_boot,
};

/// How often the situation in a mixed drill strikes at most.
const MIXED_STRIKES_MAX: u32 = 3;
/// How long a fault at a rare call lasts. A compaction or a checkpoint is over within that.
const AT_RARE_CALL_MS: (u64, u64) = (500, 3_000);
/// A rare call is a file operation, so a fault of the disk is this many times as likely there as elsewhere.
const DISK_AT_RARE_CALL: u64 = 8;
/// The part of a test's time limit that is reserved for the restart after its last fault.
const LAST_RESTART: Duration = Duration::from_millis(2);

/// What is the same for all drills of a campaign.
#[derive(Clone, Copy)]
struct Generator<'a> {
    words: &'a Dialect,
    tuning: &'a FuzzOptions,
    /// `None` if faults are not aimed.
    survey: Option<&'a Survey>,
    /// `survey`, or an empty one if there is none.
    seen: &'a Survey,
}

/// Gives a drill its steps, and perhaps more time. Without a survey, faults come at fixed times or at events.
pub(super) fn add_steps(
    drill: &mut DrillSpec,
    words: &Dialect,
    tuning: &FuzzOptions,
    survey: Option<&Survey>,
) {
    let nothing_seen = Survey::default();
    let generator = Generator { words, tuning, survey, seen: survey.unwrap_or(&nothing_seen) };
    let (cells, schedule) = generator.rota(drill).schedule();
    let Turn { kind, number } = schedule.turn(drill.seed);

    match kind {
        DrillKind::Cell(position) => generator.of_cell(drill, &cells, &cells[position], number),
        DrillKind::Pair if generator.rota(drill).count_pairs() > 0 => generator.of_pair(drill, number),
        DrillKind::RareCall => generator.at_rare_call(drill, &cells, number),
        DrillKind::Pair | DrillKind::Mixed => generator.mixed(drill, &cells, None),
    }

    if matches!(kind, DrillKind::Pair | DrillKind::Mixed) {
        generator.sometimes_overlap(drill, &cells, number);
    }
}

impl<'a> Generator<'a> {
    const fn rota(self, drill: &'a DrillSpec) -> Rota<'a> {
        Rota { like: drill, words: self.words, tuning: self.tuning, survey: self.survey }
    }

    fn of_cell(self, drill: &mut DrillSpec, cells: &[CellPlan], cell: &CellPlan, number: u64) {
        if let Some(procedure) = &cell.procedure {
            return self.of_procedure(drill, cells, cell, procedure, ProcedureMode::of_turn(number));
        }

        if cell.course().is_concurrency() {
            return self.of_concurrency(drill, cell, number);
        }

        let strikes = if let Some(aged) = aged_turn(cell, self.seen, number) {
            let strikes =
                Planner::new(self.rota(drill), self.seen, Duration::ZERO).strike_when_aged(cell, aged);
            begin_aged(drill, aged.moment);
            strikes
        } else {
            self.in_slots(drill, cell, number)
        };

        drill.purpose = Some(Purpose { points: strikes.points, ..cell.purpose(self.rota(drill).backend()) });
        self.add_episodes(drill, strikes.episodes);
    }

    fn of_concurrency(self, drill: &mut DrillSpec, cell: &CellPlan, number: u64) {
        let rota = self.rota(drill);
        let purpose = cell.purpose(Backend::Programs);

        if cell.course() == Course::Overlap {
            drill.steps = Vec::from_iter(rota.overlap_step(users_in_turn(number)));
            drill.purpose = Some(purpose);
        } else {
            let (steps, races) = rota.plan_races(cell, number);
            drill.time_limit = time_limit_of_races(drill);
            drill.steps = steps;
            drill.purpose = Some(Purpose { races, ..purpose });
        }
    }

    /// Lets several users work in every other drill that mixes faults. The rest stay serial, since a step can wait for the calls of a
    /// request only while that request is the only one in flight.
    fn sometimes_overlap(self, drill: &mut DrillSpec, cells: &[CellPlan], number: u64) {
        let is_allowed = cells.iter().any(|cell| cell.course() == Course::Overlap);
        let has_turn = number.is_multiple_of(2) || drill.steps.is_empty();
        if !is_allowed || !has_turn {
            return;
        }

        let overlap = self.rota(drill).overlap_step(users_in_turn(number / 2));
        let Some(overlap) = overlap else { return };

        // The new step goes first, which moves every step that an `after` names.
        for step in &mut drill.steps {
            if let Start::AfterStep(before, _) = &mut step.start {
                before.0 += 1;
            }
        }
        drill.steps.insert(0, overlap);
    }

    fn in_slots(self, drill: &mut DrillSpec, cell: &CellPlan, number: u64) -> Strikes {
        let calm = self.calm(drill, cell.course() == Course::FirstStart);
        if cell.course().mixes() {
            self.add_unaimed_steps(drill, calm, true);
        }

        let mut planner = Planner::new(self.rota(drill), self.seen, calm);
        let marks = planner.marks(cell, cell.pace.strikes, number);
        if planner.backend.test().is_some() {
            let slots = planner.slots_in_test(cell, &marks, number);
            return planner.strikes(cell, &slots, number);
        }

        let may_extend = drill.may_run_longer && self.words.capabilities.programs;
        let slots = planner.slots(cell, &marks, may_extend);
        let strikes = planner.strikes(cell, &slots, number);
        drill.time_limit = slots.iter().map(|slot| slot.until).fold(drill.time_limit, Duration::max);
        strikes
    }

    fn of_procedure(
        self,
        drill: &mut DrillSpec,
        cells: &[CellPlan],
        cell: &CellPlan,
        procedure: &Procedure,
        mode: ProcedureMode,
    ) {
        // No single cell can answer for a sequence of procedures, so that counts as a mixed drill.
        if mode != ProcedureMode::BeforeOthers {
            drill.purpose = Some(cell.purpose(Backend::Programs));
        }
        // The faults around a procedure are those of a mixed drill.
        if mode == ProcedureMode::AmongFaults {
            return self.mixed(drill, cells, Some(procedure));
        }

        let mut runbook = Runbook::of(drill, self.words).expect("the file has this procedure");
        drill.steps = runbook.without_faults(procedure, mode, drill.time_limit);
        procedures::end_early(drill);
    }

    /// Some situation, among faults of other kinds. Any procedures of the drill are `procedure`, if that is given.
    fn mixed(self, drill: &mut DrillSpec, cells: &[CellPlan], procedure: Option<&Procedure>) {
        let is_aimed = self.survey.is_some();
        let calm = self.calm(drill, is_aimed && mixed::strikes_boot(drill));
        self.add_unaimed_steps(drill, calm, is_aimed);

        let mut planner = Planner::new(self.rota(drill), self.seen, calm);
        let mut episodes = Vec::new();
        if is_aimed {
            let commands = drill
                .steps
                .iter()
                .filter_map(|step| if let Start::At(at) = step.start { Some(at) } else { None });
            episodes = planner.mixed_episodes(commands.collect());
        }

        // The clients of a test have too few retries for that many faults.
        let candidates = cells
            .iter()
            .filter(|cell| !cell.is_optional && cell.course().mixes() && planner.backend.test().is_none());
        let candidates: Vec<_> = candidates.map(|cell| (cell, weight(cell.verb))).collect();
        if let Some(cell) = planner.draw.weighted(&candidates) {
            let number = planner.draw.between((0, u32::MAX.into()));
            let mut marks = planner.marks(cell, cell.pace.strikes.min(MIXED_STRIKES_MAX), number);
            // No cell counts these points, so any replica or role may get the fault.
            marks.iter_mut().for_each(|mark| mark.is_repeated = true);

            let slots = planner.slots(cell, &marks, false);
            episodes.extend(planner.strikes(cell, &slots, number).episodes);
        }

        if let Some(mut runbook) = Runbook::of(drill, self.words) {
            let faults: Vec<Duration> = episodes.iter().map(Episode::begins).collect();
            episodes.push(runbook.among(&faults, procedure, calm));
        }
        self.add_episodes(drill, episodes);
    }

    fn of_pair(self, drill: &mut DrillSpec, number: u64) {
        let calm = self.calm(drill, false);
        self.add_unaimed_steps(drill, calm, true);

        let mut planner = Planner::new(self.rota(drill), self.seen, calm);
        let (pair, episodes) = planner.pair_episodes(number).expect("there are pairs");
        drill.fault_pair = Some(pair);
        self.add_episodes(drill, episodes);
    }

    /// The aged cells take a host down at each rare call. This drill has any other fault of that host there.
    fn at_rare_call(self, drill: &mut DrillSpec, cells: &[CellPlan], number: u64) {
        let moment = AgedTurn::new(&Vec::from_iter(&self.seen.rare_points), number).moment;
        let is_possible = |cell: &&CellPlan| cell.fits_rare_call() && cell.hosts.contains(&moment.host);
        let weight_there = |cell: &CellPlan| {
            let is_of_disk = cell.verb.id().properties().needs == Some(Facility::Files);
            weight(cell.verb) * if is_of_disk { DISK_AT_RARE_CALL } else { 1 }
        };
        let candidates: Vec<_> =
            cells.iter().filter(is_possible).map(|cell| (cell, weight_there(cell))).collect();

        let mut planner = Planner::new(self.rota(drill), self.seen, Duration::ZERO);
        let Some(cell) = planner.draw.weighted(&candidates) else { return self.mixed(drill, cells, None) };
        let victim = Target::Hosts(vec![moment.host]);
        let lasts = Duration::from_millis(planner.draw.between(AT_RARE_CALL_MS));

        let mut episode = Episode::default();
        let start = Start::AfterEvent(Trigger::Breakpoint(moment.breakpoint.clone()), moment.delay);
        let action = planner.action_of(cell, victim.clone());
        planner.add_fault(&mut episode, start, action, lasts);

        // Only a restart shows what the fault did to the files.
        let mut start = episode.later(lasts + GONE_AFTER);
        if cell.course() == Course::ThenPowerLoss && planner.cycle_power(&mut episode, start.clone(), victim)
        {
            start = episode.later(GONE_AFTER);
        }
        planner.start_whoever_gave_up(&mut episode, start);

        begin_aged(drill, moment);
        self.add_episodes(drill, vec![episode]);
    }

    fn add_episodes(self, drill: &mut DrillSpec, episodes: Vec<Episode>) {
        match self.seen.test.as_ref() {
            Some(rules) => self.add_episodes_to_test(drill, episodes, rules),
            None => drill.steps = merge(std::mem::take(&mut drill.steps), episodes),
        }
    }

    /// The drill of a test is extended for its faults, unless the test has set a limit for those.
    fn add_episodes_to_test(self, drill: &mut DrillSpec, mut episodes: Vec<Episode>, rules: &TestRules) {
        if !rules.is_limited {
            let ends = episodes.iter().map(|episode| episode.ends(rules.end) + MILLISECOND);
            drill.time_limit = ends.fold(drill.time_limit, Duration::max);
            drill.steps = merge(Vec::new(), episodes);
            return;
        }

        let limit = drill.time_limit;
        let room = Duration::from_millis(millis(limit.saturating_sub(LAST_RESTART)));
        if room.is_zero() {
            return;
        }
        episodes.iter_mut().for_each(|episode| episode.wrap_into(room));
        drill.steps = merge(Vec::new(), episodes);

        // `end_in_time` reads the limit from the drill, and has to leave room for the last restart.
        drill.time_limit = room;
        end_in_time(drill, self.words);
        drill.time_limit = limit;
    }

    /// For programs, adds the file's commands, which are part of the work. Also adds faults, unless those are to be aimed.
    fn add_unaimed_steps(self, drill: &mut DrillSpec, calm: Duration, is_aimed: bool) {
        if !matches!(self.rota(drill).backend(), Backend::Programs) {
            return;
        }

        let mut draw = Draw { rng: Seed::from_u64(drill.seed).fork("fuzz").rng(), words: self.words };
        let times = (millis(calm), millis(drill.time_limit));
        let mut planned =
            if is_aimed { Vec::new() } else { draw.faults(drill.hosts.len(), times, self.tuning) };
        planned.extend(
            drill.stack.iter().flat_map(|stack| stack::commands(stack, drill.seed, self.words, times)),
        );
        drill.steps = in_order(planned);

        // A command must not wait for an event, which may never come.
        let faults = drill.steps.iter_mut().skip(1).filter(|step| !step.action.does(VerbId::Run));
        faults.for_each(|step| draw.aim(step));
        if let Some(stack) = drill.stack.clone() {
            stack::aim(drill, &stack, self.words);
        }
    }

    /// The time before the first fault, other than one that strikes a boot or short work.
    fn calm(self, drill: &mut DrillSpec, strikes_boot: bool) -> Duration {
        if self.seen.is_of_test() {
            return Duration::ZERO;
        }

        let usual_ms = calm_ms(millis(drill.time_limit));
        if drill.has_setup() {
            // The stack is up when the drill begins.
            return Duration::from_millis(usual_ms / 5);
        }

        // A stack shares no boot: its findings take [config] from its file, and would lose that key.
        let usual = Duration::from_millis(usual_ms);
        if drill.is_stack() || strikes_boot || !self.words.capabilities.programs {
            usual
        } else {
            share_boot(drill, usual).min(drill.time_limit * 9 / 10)
        }
    }
}

/// Drills alternate between two users and three.
const fn users_in_turn(number: u64) -> u64 {
    2 + number % 2
}

/// Lets a drill be the run of an aged system up to a rare call, and end soon after its steps.
fn begin_aged(drill: &mut DrillSpec, moment: &RareMoment) {
    drill.shared_until = Some(Duration::from_millis(millis(moment.at)));
    // After an edit to the program, the call may come much later.
    drill.time_limit = Duration::from_secs(moment.at.as_secs() * 3 + 60);
    drill.ends_after = Some(AFTER_RARE_CALL);
}

/// For an aged cell, what its drill of this number strikes.
fn aged_turn<'a>(cell: &CellPlan, survey: &'a Survey, number: u64) -> Option<AgedTurn<'a>> {
    (cell.situation.course == Course::Aged)
        .then(|| AgedTurn::new(&survey.rare_points_of(&cell.hosts), number))
}

/// The order in which a campaign plays the seeds of a round.
pub(crate) struct SeedOrder {
    cells: Vec<CellPlan>,
    schedule: Schedule,
    survey: Survey,
}

impl SeedOrder {
    pub(crate) fn new(rota: Rota<'_>) -> Self {
        let (cells, schedule) = rota.schedule();
        Self { cells, schedule, survey: rota.survey.cloned().unwrap_or_default() }
    }

    pub(crate) const fn round_length(&self) -> u64 {
        self.schedule.length()
    }

    pub(crate) fn priority(&self, seed: u64) -> Priority {
        let setup = seed / SEEDS_A_SETUP;
        let Turn { kind, number } = self.schedule.turn(seed);

        // Pairs come after all single faults, and what the file has not asked for comes last.
        let (rank, moment) = match kind {
            DrillKind::Mixed => (self.schedule.mixed_rank(seed), None),
            DrillKind::Pair => (u32::MAX - 1, None),
            DrillKind::RareCall => {
                let aged = AgedTurn::new(&Vec::from_iter(&self.survey.rare_points), number);
                (rank_when_aged(), Some(aged.moment))
            }
            DrillKind::Cell(position) => {
                let cell = &self.cells[position];
                let delay = if cell.procedure.is_some() { ProcedureMode::of_turn(number).delay() } else { 0 };
                let rank = if cell.is_optional { u32::MAX } else { cell.situation.rank() + delay };
                (rank, aged_turn(cell, &self.survey, number).map(|aged| aged.moment))
            }
        };
        Priority { setup, rank, age: moment.map_or(Duration::ZERO, |moment| moment.at) }
    }
}

/// Lets a group of seeds share one boot, up to the first moment at which a fault may come. Returns that moment.
fn share_boot(scenario: &mut DrillSpec, calm: Duration) -> Duration {
    // A test may end before that moment, and all seeds of the group would then play the same run.
    let is_test = HostSettings::of_all(scenario).any(|host| host.ends);
    if !is_test && scenario.config.get(SHARED_BOOT).is_none() {
        let shared =
            Table::parse(&format!("{SHARED_BOOT} = \"{}\"", values::words(calm))).unwrap_or_default();
        scenario.config.entries.extend(shared.entries);
    }

    // A long boot needs faults too. The last seed of the group gets them, since the others no longer need the snapshot by then.
    let is_last = scenario.seed % SEEDS_A_BOOT == SEEDS_A_BOOT - 1;
    if is_last { calm } else { shared_boot(scenario).map_or(calm, |until| until.max(calm)) }
}
