//! The random drill of a seed for programs: one situation or procedure of the [rota](super::rota), or a mix of faults.

use std::time::Duration;

use firedrill_world::Seed;

use super::ageing::{AFTER_RARE_CALL, AgedTurn};
use super::aimed::{self, Aim, Episode};
use super::draw::{Draw, calm_ms, in_order};
use super::procedures::{self, Company, Runbook};
use super::rota::{Pair, Rota};
use super::schedule::{Priority, Schedule};
use super::settings::HostSettings;
use super::situations::Course;
use super::stack;
use super::strikes::Strikes;
use super::survey::Survey;
use super::timed::millis;
use crate::model::file::{Table, values};
use crate::model::scenario::{
    Dialect, DrillSpec, FuzzOptions, Purpose, SEEDS_A_BOOT, SEEDS_A_SETUP, SHARED_BOOT, Start, VerbId,
    shared_boot,
};

/// How often the situation in a mixed drill strikes at most.
const MIXED_STRIKES_MAX: u32 = 3;

/// Gives a drill its steps, and perhaps more time. Without a survey, faults come at fixed times or at events.
pub(super) fn add_steps(
    drill: &mut DrillSpec,
    words: &Dialect,
    tuning: &FuzzOptions,
    survey: Option<&Survey>,
) {
    let (pairs, schedule) = Rota { like: drill, words, tuning, survey }.schedule();
    let turn = schedule.turn(drill.seed);
    let in_turn = turn.map(|turn| &pairs[turn.pair]);
    let number = turn.map_or(0, |turn| turn.number);

    if let Some((pair, survey)) = in_turn.zip(survey)
        && let Some(aged) = aged_turn(pair, survey, number)
    {
        let draw = Draw { rng: Seed::from_u64(drill.seed).rng(), words };
        let mut aim = Aim::new(&draw, drill, drill.stack.as_ref(), (survey, tuning), Duration::ZERO);
        let strikes = aim.strike_when_aged(pair, aged);

        drill.shared_until = Some(Duration::from_millis(millis(aged.moment.at)));
        // After an edit to the program, the call may come much later.
        drill.time_limit = Duration::from_secs(aged.moment.at.as_secs() * 3 + 60);
        drill.ends_after = Some(AFTER_RARE_CALL);
        return add_strikes(drill, pair, strikes);
    }

    let procedure = in_turn.and_then(|pair| pair.procedure.as_ref());
    let company = Company::of_turn(number);
    if let Some(procedure) = procedure {
        // No single cell can answer for a sequence of procedures, so that counts as a mixed drill.
        if company != Company::OtherProcedures {
            drill.purpose = in_turn.map(Pair::purpose);
        }
        if company != Company::Faults {
            let mut runbook = Runbook::of(drill, words).expect("the file has this procedure");
            drill.steps = runbook.without_faults(procedure, company, drill.time_limit);
            return procedures::end_early(drill);
        }
    }
    // The faults around a procedure are those of a mixed drill.
    let in_turn = in_turn.filter(|pair| pair.procedure.is_none());

    let strikes_boot = match in_turn {
        Some(pair) => pair.situation.course == Course::FirstStart,
        None => survey.is_some() && aimed::strikes_boot(drill),
    };
    let calm = calm(drill, strikes_boot);

    let mut draw = Draw { rng: Seed::from_u64(drill.seed).fork("fuzz").rng(), words };
    if in_turn.is_none_or(|pair| pair.situation.course.mixes()) {
        add_unaimed_steps(drill, &mut draw, calm, tuning, survey.is_some() || in_turn.is_some());
    }

    let nothing_seen = Survey::default();
    let mut aim =
        Aim::new(&draw, drill, drill.stack.as_ref(), (survey.unwrap_or(&nothing_seen), tuning), calm);
    let Some(pair) = in_turn else {
        let asked_for: Vec<&Pair> = pairs.iter().filter(|pair| !pair.is_optional).collect();
        let mut episodes = mixed(&mut aim, &asked_for, survey.is_some());
        if let Some(mut runbook) = Runbook::of(drill, words) {
            let faults: Vec<Duration> = episodes.iter().map(|(begins, _)| *begins).collect();
            episodes.push(runbook.among(&faults, procedure, calm));
        }
        drill.steps = aimed::merge(std::mem::take(&mut drill.steps), episodes);
        return;
    };

    let marks = aim.marks(pair, pair.pace.strikes, number);
    let slots = aim.slots(pair.situation, &marks, drill.may_run_longer);
    let strikes = aim.strikes(pair, &slots, number);

    drill.time_limit = slots.iter().map(|slot| slot.until).fold(drill.time_limit, Duration::max);
    add_strikes(drill, pair, strikes);
}

fn add_strikes(drill: &mut DrillSpec, pair: &Pair, Strikes { episodes, points }: Strikes) {
    drill.steps = aimed::merge(std::mem::take(&mut drill.steps), episodes);
    drill.purpose = Some(Purpose { points, ..pair.purpose() });
}

/// For an aged pair, what its drill of this number strikes.
fn aged_turn<'a>(pair: &Pair, survey: &'a Survey, number: u64) -> Option<AgedTurn<'a>> {
    (pair.situation.course == Course::Aged)
        .then(|| AgedTurn::new(&survey.rare_points_of(&pair.hosts), number))
}

/// The order in which a campaign plays the seeds of a round.
pub(crate) struct SeedOrder {
    pairs: Vec<Pair>,
    schedule: Schedule,
    survey: Survey,
}

impl SeedOrder {
    pub(crate) fn new(rota: Rota<'_>) -> Self {
        let (pairs, schedule) = rota.schedule();
        Self { pairs, schedule, survey: rota.survey.cloned().unwrap_or_default() }
    }

    pub(crate) const fn round_length(&self) -> u64 {
        self.schedule.length()
    }

    pub(crate) fn priority(&self, seed: u64) -> Priority {
        let setup = seed / SEEDS_A_SETUP;
        let Some(turn) = self.schedule.turn(seed) else {
            return Priority { setup, rank: self.schedule.mixed_rank(seed), age: Duration::ZERO };
        };

        let pair = &self.pairs[turn.pair];
        let age = aged_turn(pair, &self.survey, turn.number).map_or(Duration::ZERO, |aged| aged.moment.at);
        let delay = if pair.procedure.is_some() { Company::of_turn(turn.number).delay() } else { 0 };
        let rank = if pair.is_optional { u32::MAX } else { pair.situation.rank() + delay };
        Priority { setup, rank, age }
    }
}

/// The file's commands, which are part of the work. Also adds faults, unless those are to be aimed.
fn add_unaimed_steps(
    drill: &mut DrillSpec,
    draw: &mut Draw<'_>,
    calm: Duration,
    tuning: &FuzzOptions,
    is_aimed: bool,
) {
    let times = (millis(calm), millis(drill.time_limit));
    let mut planned = if is_aimed { Vec::new() } else { draw.faults(drill.hosts.len(), times, tuning) };
    planned
        .extend(drill.stack.iter().flat_map(|stack| stack::commands(stack, drill.seed, draw.words, times)));
    drill.steps = in_order(planned);

    // A command must not wait for an event, which may never come.
    drill
        .steps
        .iter_mut()
        .skip(1)
        .filter(|step| !step.action.does(VerbId::Run))
        .for_each(|step| draw.aim(step));
    if let Some(stack) = drill.stack.clone() {
        stack::aim(drill, &stack, draw.words);
    }
}

/// Some situation, among faults of other kinds.
fn mixed(aim: &mut Aim<'_>, pairs: &[&Pair], is_aimed: bool) -> Vec<Episode> {
    let mut episodes = Vec::new();
    if is_aimed {
        let commands = aim
            .drill
            .steps
            .iter()
            .filter_map(|step| if let Start::At(at) = step.start { Some(at) } else { None });
        episodes = aim.episodes(commands);
    }

    let candidates: Vec<_> = pairs
        .iter()
        .filter(|pair| pair.situation.course.mixes())
        .map(|pair| (*pair, aimed::weight(pair.verb)))
        .collect();
    if let Some(pair) = aim.draw.weighted(&candidates) {
        let number = aim.draw.between((0, u32::MAX.into()));
        let mut marks = aim.marks(pair, pair.pace.strikes.min(MIXED_STRIKES_MAX), number);
        // No cell counts these points, so any replica or role may get the fault.
        marks.iter_mut().for_each(|mark| mark.is_repeated = true);

        let slots = aim.slots(pair.situation, &marks, false);
        episodes.extend(aim.strikes(pair, &slots, number).episodes);
    }
    episodes
}

/// The time before the first fault, other than one that strikes a boot or short work.
fn calm(drill: &mut DrillSpec, strikes_boot: bool) -> Duration {
    let usual_ms = calm_ms(millis(drill.time_limit));
    if drill.has_setup() {
        // The stack is up when the drill begins.
        return Duration::from_millis(usual_ms / 5);
    }

    // The findings of a stack take [config] from its file, and would lose the key of a shared boot.
    let usual = Duration::from_millis(usual_ms);
    if drill.is_stack() || strikes_boot {
        usual
    } else {
        share_boot(drill, usual).min(drill.time_limit * 9 / 10)
    }
}

/// Lets neighbouring seeds boot alike, up to the first moment at which a fault may come. Returns that moment.
fn share_boot(scenario: &mut DrillSpec, calm: Duration) -> Duration {
    // A test may be over before, and eight seeds would try the same.
    let is_test = HostSettings::of_all(scenario).any(|host| host.ends);
    if !is_test && scenario.config.get(SHARED_BOOT).is_none() {
        let shared =
            Table::parse(&format!("{SHARED_BOOT} = \"{}\"", values::words(calm))).unwrap_or_default();
        scenario.config.entries.extend(shared.entries);
    }
    // A long boot has its faults too. The last seed takes them, as the others are done with the snapshot.
    let is_last = scenario.seed % SEEDS_A_BOOT == SEEDS_A_BOOT - 1;
    shared_boot(scenario).filter(|_| !is_last).map_or(calm, |until| until.max(calm))
}
