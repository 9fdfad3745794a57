//! What plays the scenarios of this crate. Campaigns, shrinking, `explain` and `why` need no more than this.
//!
//! Every [`System`] is a driver. So is an engine that owns its hosts and its network, such as turmoil.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;
use std::time::Duration;

use firedrill_world::HostIx;

use super::options::Options;
use super::play::{Unplayed, Unseen, check_drill, inspect, judge, play_repaired, roles};
use super::snapshot::{self, Snapshot};
use crate::model::file::{Report, Resolver};
use crate::model::record::Record;
use crate::model::scenario::stack::FaultVerb;
use crate::model::scenario::{Dialect, DrillSpec, EngineKind, FuzzOptions, Start, Step, Trigger};
use crate::running::fuzz::{Recovery, Rota, Survey, drawn, possible_faults, spare, usual_cluster};
use crate::running::inspect::{Evidence, Look, Repair};
use crate::running::stop::{SharedFlag, Stop};
use crate::running::system::{Apart, System, Words};

/// The random drill of each seed.
pub type Random = Box<dyn Fn(u64) -> DrillSpec + Send + Sync>;

/// Reads, draws and plays scenarios.
pub trait Driver: Clone + Send + Sync + 'static {
    /// The engine that reports name.
    const ENGINE: &'static str = "event";
    /// Whether code, and not the file, says which hosts there are. Shrinking then neither removes nor renames one.
    const HAS_FIXED_HOSTS: bool = false;
    /// Whether it may have [snapshots](Self::snapshot) or [isolation](Self::isolation). If not, the code that sends results between
    /// processes is not compiled for it.
    const MAY_FORK: bool = true;

    /// The words that its scenarios have, and its capabilities.
    fn dialect() -> Dialect;

    /// The same with the words that only this driver has, such as the roles of one test.
    fn own_dialect(&self) -> Dialect {
        Self::dialect()
    }

    /// Whether it has [`System::turmoil`].
    fn has_turmoil() -> bool {
        false
    }

    /// The name of the engine that plays this scenario.
    fn engine_of(scenario: &DrillSpec) -> &'static str {
        scenario.engine.map_or(Self::ENGINE, EngineKind::name)
    }

    /// Checks a scenario again after the command line has changed it.
    ///
    /// # Errors
    /// Everything that is wrong with it.
    fn check(_scenario: &DrillSpec) -> Result<(), Report> {
        Ok(())
    }

    /// The keys of `[config]`, with what they mean.
    fn settings() -> &'static [(&'static str, &'static str)] {
        &[]
    }

    /// As [`System::apart`].
    fn isolation() -> Option<Apart> {
        None
    }

    /// As [`Linux::shared_flag`](crate::running::system::Linux::shared_flag).
    fn shared_flag() -> Option<SharedFlag> {
        None
    }

    /// As [`Linux::first_differing_call`](crate::running::system::Linux::first_differing_call).
    fn compare_calls(_play: &dyn Fn()) -> Option<[String; 2]> {
        None
    }

    /// As [`System::files_read`].
    fn files_of_last_run() -> BTreeMap<String, String> {
        BTreeMap::new()
    }

    /// Reads a scenario, and checks that it can be played.
    ///
    /// # Errors
    /// Everything that is wrong with it.
    fn read(&self, text: &str, path: &Path, resolver: &Resolver<'_>) -> Result<DrillSpec, Report>;

    /// Reads the scenario of an artifact, which has the hashes of these `files`.
    ///
    /// # Errors
    /// Everything that is wrong with it.
    fn read_recorded(
        &self,
        text: &str,
        path: &Path,
        resolver: &Resolver<'_>,
        _files: BTreeMap<String, String>,
    ) -> Result<DrillSpec, Report> {
        self.read(text, path, resolver)
    }

    /// Plays a scenario to its end, unless `stop` is due before.
    ///
    /// # Errors
    /// Why there is no outcome. A drill that fails has one.
    fn judge(&self, scenario: &DrillSpec, options: Options, stop: &Stop) -> Result<Record, Unplayed>;

    /// Plays a scenario up to a moment, if runs can go on from copies of that.
    fn snapshot(
        &self,
        _scenario: &DrillSpec,
        _options: Options,
        _at: Duration,
        _stop: &Stop,
    ) -> Option<Box<dyn Snapshot>> {
        None
    }

    /// Plays a scenario with a seed up to the moment of a look. What a command prints goes to the two streams.
    ///
    /// # Errors
    /// Why there is nothing to see.
    fn inspect(
        &self,
        _scenario: &DrillSpec,
        _run: (u64, &Stop),
        _look: &Look,
        _streams: (&mut dyn Write, &mut dyn Write),
    ) -> Result<Evidence, Unseen> {
        Err(Unseen::Refused("only programs can be looked into".to_owned()))
    }

    /// Plays a scenario with a seed, and with a suspected cause repaired. `None` if that gives no verdict.
    fn play_repaired(&self, _scenario: &DrillSpec, _run: (u64, &Stop), _repair: Repair) -> Option<Record> {
        None
    }

    /// The hosts whose program starts again by itself after a `crash`.
    fn supervised(_scenario: &DrillSpec) -> Vec<HostIx> {
        Vec::new()
    }

    /// The hosts that random drills must not end.
    fn spared(&self, scenario: &DrillSpec) -> Vec<HostIx>;

    /// Random drills, with the hosts and settings of `like`.
    fn random(&self, like: Option<&DrillSpec>) -> Random {
        self.random_with(like, like.map(|like| like.fuzz.clone()).unwrap_or_default())
    }

    /// The faults that such drills can have.
    fn possible_faults(&self, like: Option<&DrillSpec>) -> Vec<FaultVerb> {
        possible_faults(&Self::dialect(), like)
    }

    /// Learns where the faults of random drills can aim. `None` if they cannot, or should not.
    fn survey(&self, like: &DrillSpec, tuning: &FuzzOptions, play: Play<'_>) -> Option<Survey> {
        survey(self, like, tuning, play)
    }

    /// As [`Self::random`], with these options in place of those of `like`.
    fn random_with(&self, like: Option<&DrillSpec>, tuning: FuzzOptions) -> Random {
        let play = |drill, options| self.judge(&drill, options, &Stop::default());
        let survey = surveyed::<Self>(like).and_then(|like| self.survey(&like, &tuning, &play));
        random_drills(self, like, tuning, survey)
    }
}

/// Plays a drill of a survey.
pub(crate) type Play<'a> = &'a dyn Fn(DrillSpec, Options) -> Result<Record, Unplayed>;

/// The scenario whose run without faults stands for the drills of a campaign. State machines need no file for that.
pub(crate) fn surveyed<S: Driver>(like: Option<&DrillSpec>) -> Option<DrillSpec> {
    like.cloned().or_else(|| S::dialect().capabilities.machines.then(usual_cluster))
}

/// The words from which random drills are drawn: the verbs of the back end, and the roles of the system.
pub(crate) fn words_for_drawing<S: Driver>(system: &S) -> Dialect {
    let mut words = system.own_dialect();
    words.verbs = S::dialect().vocabulary.verbs;
    words
}

/// Plays a file without faults, if its random drills can be aimed.
fn survey<S: Driver>(system: &S, like: &DrillSpec, tuning: &FuzzOptions, play: Play<'_>) -> Option<Survey> {
    let words = S::dialect();
    let can_aim = words.capabilities.breakpoints || words.capabilities.machines;
    if !can_aim || tuning.aim == Some(false) {
        return None;
    }

    // If it cannot be played, the first drill says why.
    let record = play(Survey::drill(like, &system.spared(like), &words), Options::TOLD).ok()?;
    let mut survey = Survey::of(Rota { like, words: &words, tuning, survey: None }, &record);
    if words.capabilities.machines {
        return Some(survey);
    }

    let trace = |drill| play(drill, Options { trace: true, ..Options::default() }).ok();

    if let Some(repeated) = survey.repetition_drill(like, &words).and_then(trace) {
        survey.drop_unrepeatable(&repeated);
    }

    // A run that has failed or ended early has no load to go on with.
    let mut hosts = Rota { like, words: &words, tuning, survey: Some(&survey) }.ageing_hosts();
    hosts.retain(|host| like.is_stack() || !system.spared(like).contains(host));
    if !hosts.is_empty() && record.drill_end.is_some() {
        survey.age(like, &hosts, tuning.age, record.cost, &trace);
    }
    Some(survey)
}

/// As [`Driver::random_with`], for a caller that has the survey.
pub(crate) fn random_drills<S: Driver>(
    system: &S,
    like: Option<&DrillSpec>,
    tuning: FuzzOptions,
    survey: Option<Survey>,
) -> Random {
    let spared = like.map(|like| system.spared(like)).unwrap_or_default();
    let words = words_for_drawing(system);
    let like = like.cloned();

    Box::new(move |seed| {
        let mut drill = drawn(seed, &words, like.as_ref(), &tuning, survey.as_ref());
        // The survey of a test knows whom to spare.
        if !survey.as_ref().is_some_and(Survey::is_of_test) {
            spare(&mut drill, &spared, &words);
        }

        let counts_from_earlier_step = |(index, step): (usize, &Step<Trigger>)| !matches!(step.start, Start::AfterStep(before, _) if before.0 >= index);
        debug_assert!(
            drill.steps.iter().enumerate().all(counts_from_earlier_step),
            "a drawn drill has to be a valid file"
        );
        drill
    })
}

/// What the drills like this one have to restart.
pub(crate) fn recovery<S: Driver>(system: &S, like: &DrillSpec) -> Recovery {
    Recovery {
        dialect: system.own_dialect(),
        has_clients: S::HAS_FIXED_HOSTS || !system.spared(like).is_empty(),
    }
}

impl<S: System> Driver for S {
    fn dialect() -> Dialect {
        Words::<S>::of_system().dialect
    }

    fn has_turmoil() -> bool {
        S::turmoil().is_some()
    }

    fn check(scenario: &DrillSpec) -> Result<(), Report> {
        check_drill::<S>(scenario)
    }

    fn settings() -> &'static [(&'static str, &'static str)] {
        S::config_keys()
    }

    fn isolation() -> Option<Apart> {
        S::apart()
    }

    fn shared_flag() -> Option<SharedFlag> {
        S::linux()?.shared_flag()
    }

    fn files_of_last_run() -> BTreeMap<String, String> {
        S::files_read()
    }

    fn compare_calls(play: &dyn Fn()) -> Option<[String; 2]> {
        S::linux()?.first_differing_call(play)
    }

    fn read(&self, text: &str, path: &Path, resolver: &Resolver<'_>) -> Result<DrillSpec, Report> {
        self.read_recorded(text, path, resolver, BTreeMap::new())
    }

    fn read_recorded(
        &self,
        text: &str,
        path: &Path,
        resolver: &Resolver<'_>,
        mut files: BTreeMap<String, String>,
    ) -> Result<DrillSpec, Report> {
        let mut scenario = DrillSpec::parse(text, path, resolver, &Self::dialect())?;
        if let Some(stack) = &mut scenario.stack {
            files.retain(|_, hash| S::linux().is_some_and(|linux| linux.has_image(hash)));
            stack.pinned_images = files;
        }

        check_drill::<S>(&scenario).map(|()| scenario)
    }

    fn judge(&self, scenario: &DrillSpec, options: Options, stop: &Stop) -> Result<Record, Unplayed> {
        judge(self, scenario, options, stop)
    }

    fn snapshot(
        &self,
        scenario: &DrillSpec,
        options: Options,
        at: Duration,
        stop: &Stop,
    ) -> Option<Box<dyn Snapshot>> {
        snapshot::take(self, scenario, options, at, stop)
    }

    fn inspect(
        &self,
        scenario: &DrillSpec,
        run: (u64, &Stop),
        look: &Look,
        streams: (&mut dyn Write, &mut dyn Write),
    ) -> Result<Evidence, Unseen> {
        inspect(self, scenario, run, look, streams)
    }

    fn play_repaired(&self, scenario: &DrillSpec, run: (u64, &Stop), repair: Repair) -> Option<Record> {
        play_repaired(self, scenario, run, repair)
    }

    fn supervised(scenario: &DrillSpec) -> Vec<HostIx> {
        roles::<S>(scenario)
            .into_iter()
            .filter(|(_, role)| role.is_supervised)
            .map(|(host, _)| host)
            .collect()
    }

    fn spared(&self, scenario: &DrillSpec) -> Vec<HostIx> {
        roles::<S>(scenario).into_iter().filter(|(_, role)| role.ends).map(|(host, _)| host).collect()
    }
}
