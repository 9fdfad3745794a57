//! The drill that a seed draws: its hosts, its length and its [faults](super::draw).

use std::time::Duration;

use firedrill_world::{LinkSpec, Seed};

use super::confine::confine;
use super::draw::{Draw, at, calm_ms, in_order, may_end_below_quorum};
use super::survey::Survey;
use super::time_limit::end_in_time;
use super::{generator, stack};
use crate::model::file::Table;
use crate::model::scenario::{
    Action, CHECKED, ClientLoad, Dialect, DrillSpec, FuzzOptions, Host, Target, VerbId, made_up,
};
use crate::model::text::Secrets;

/// Fewest and most hosts of a drawn drill.
const HOSTS: (u64, u64) = (2, 6);
/// The smallest cluster that survives the loss of a host. Its points stand for those of any size.
const USUAL_HOSTS: usize = 3;
/// Shortest and longest drill, in milliseconds.
const LASTS_MS: (u64, u64) = (20_000, 60_000);

/// The drill of a seed. `like` gives it everything but its seed, steps and expectations.
///
/// Its faults may keep a check from running. That is not the system's fault, so it does not fail the drill.
pub fn draw_drill(seed: u64, words: &Dialect, like: Option<&DrillSpec>) -> DrillSpec {
    let options = like.map(|like| like.fuzz.clone()).unwrap_or_default();
    let mut scenario = drawn(seed, words, like, &options, None);
    if words.invariants.iter().any(|row| row.name == CHECKED.name) {
        scenario.off.entry(CHECKED.name.to_owned()).or_insert_with(|| "the faults are random".to_owned());
    }
    scenario
}

/// The same for a campaign, which counts the drills that missed a check. With a survey, its faults are aimed.
pub(crate) fn drawn(
    seed: u64,
    words: &Dialect,
    like: Option<&DrillSpec>,
    tuning: &FuzzOptions,
    survey: Option<&Survey>,
) -> DrillSpec {
    let mut draw = Draw { rng: Seed::from_u64(seed).fork("fuzz").rng(), words };
    let mut scenario = like.cloned().unwrap_or_else(|| {
        let many = usize::try_from(draw.between(HOSTS)).unwrap_or(2);
        // Most bugs need no more than that, and each further host makes their faults less likely to meet.
        let many = if survey.is_some() && draw.one_in(2).is_some() { USUAL_HOSTS } else { many };
        blank(many)
    });
    scenario.name = format!("seed-{seed}");
    scenario.about = format!("Drawn from seed {seed}.");
    (scenario.seed, scenario.steps, scenario.expects) = (seed, Vec::new(), Vec::new());
    (scenario.fails, scenario.campaign) = (None, None);
    scenario.purpose = None;
    scenario.fault_pair = None;
    scenario.shared_until = None;
    scenario.ends_after = None;

    let limit_ms = match like {
        Some(like) => u64::try_from(like.time_limit.as_millis()).unwrap_or(u64::MAX),
        None => draw.between(LASTS_MS),
    };
    scenario.time_limit = Duration::from_millis(limit_ms);

    let mut settings = Draw { rng: Seed::from_u64(seed).fork("settings").rng(), words };
    let is_of_test = survey.is_some_and(Survey::is_of_test);
    if words.capabilities.programs && !is_of_test {
        generator::add_steps(&mut scenario, words, tuning, survey);
        // A race leaves nothing to resume from.
        let is_race = scenario.purpose.as_ref().is_some_and(|purpose| purpose.verb == VerbId::Race);
        if let Some(survey) = survey.filter(|_| !is_race) {
            scenario.resumes = survey.resumes(&scenario);
        }
    } else if survey.is_some() {
        let change = settings.differ(&mut scenario);
        scenario.steps.extend(change.map(|(at_ms, restart)| at(Duration::from_millis(at_ms), restart)));
        generator::add_steps(&mut scenario, words, tuning, survey);
    } else {
        let mut planned = draw.faults(scenario.hosts.len(), (calm_ms(limit_ms), limit_ms), tuning);
        planned.extend(settings.differ(&mut scenario).map(|(at_ms, restart)| (at_ms, None, restart)));
        scenario.steps = in_order(planned);

        // The first step has its moment: an event that it waited for would come before the cluster is whole.
        scenario.steps.iter_mut().skip(1).for_each(|step| draw.aim(step));
    }

    confine(&mut scenario, tuning, words);
    end_in_time(&mut scenario, words);
    // Each outage of a test ends by itself.
    if is_of_test {
        return scenario;
    }

    // A step at the time limit would keep an aged drill from ending early, and its own steps restart its host.
    if scenario.ends_after.is_some() || scenario.purpose.as_ref().is_some_and(|purpose| purpose.loses_members)
    {
        return scenario;
    }

    if scenario.is_stack() {
        stack::bring_back(&mut scenario, words);
    } else if let Some(restart) =
        words.find(VerbId::Restart).filter(|_| may_end_below_quorum(&scenario, words))
    {
        let again = Action::new(restart).with("target", Target::DOWN);
        scenario.steps.push(at(scenario.end_of_breakpoints(), again));
    }
    scenario
}

/// What the survey and the table of a campaign without a file are about.
pub(crate) fn usual_cluster() -> DrillSpec {
    DrillSpec { time_limit: Duration::from_millis(LASTS_MS.0), ..blank(USUAL_HOSTS) }
}

/// A scenario in which nothing happens.
fn blank(size: usize) -> DrillSpec {
    let host = |index| Host { name: made_up(index, size), from_start: true, wall_offset_us: 0 };
    let hosts = (0..size).map(host).collect();

    DrillSpec {
        name: String::new(),
        about: String::new(),
        seed: 1,
        time_limit: Duration::from_secs(10),
        hosts,
        stack: None,
        net: LinkSpec::DEFAULT,
        clients: ClientLoad::USUAL,
        config: Table::default(),
        config_for: std::collections::BTreeMap::new(),
        steps: Vec::new(),
        expects: Vec::new(),
        off: std::collections::BTreeMap::new(),
        settle_within: None,
        resumes: None,
        shared_until: None,
        ends_after: None,
        fails: None,
        campaign: None,
        fuzz: FuzzOptions::default(),
        in_fuzz: Vec::new(),
        finding: None,
        may_run_longer: false,
        input_seed: None,
        resume_within: None,
        engine: None,
        purpose: None,
        fault_pair: None,
        secrets_of_nodes: Secrets::default(),
        files: Vec::new(),
    }
}
