//! The drills of a campaign: what a back end draws, with the corpus that may take their place.

use std::ops::Deref;
use std::path::Path;
use std::sync::Arc;

use firedrill_world::HostIx;

use super::hindsight::Hindsight;
use super::report::Report;
use super::storage::StorageFaults;
use super::tested::{Fate, Tested};
use crate::analysis::backend::{Drill, Halt};
use crate::analysis::steer::{self, Corpus, Drills, Summary};
use crate::model::record::NominalCost;
use crate::model::scenario::{FaultSet, FuzzOptions, VerbId};
use crate::running::stop::Stop;

/// See [`Draws::tester`].
pub type Tester<'a, D> = Box<dyn FnMut(u64, &D, &mut dyn Iterator<Item = D>) -> Result<Tested, Halt> + 'a>;

/// The random drills of a back end.
pub trait Draws: Drills + Send + Sync {
    /// The report of a campaign of them that has not begun.
    fn report(&self) -> Report;

    /// Plays the drill that stands for a seed. `for_corpus` asks for [`Tested::reached`].
    ///
    /// # Errors
    /// Why it has no outcome.
    fn test(&self, seed: u64, drill: &Self::Drill, for_corpus: bool, stop: &Stop) -> Result<Tested, Halt>;

    /// The same for the drills of a search. With each, the caller names those that will probably follow.
    fn tester<'a>(&'a self, stop: &'a Stop) -> Tester<'a, Self::Drill> {
        Box::new(|seed, drill, _| self.test(seed, drill, false, stop))
    }

    /// The nominal cost of a run of programs with its set-up. `None` unless a survey has shown that they come up.
    fn survey_cost(&self) -> Option<NominalCost> {
        None
    }

    /// Plays the negative controls. The table of a report counts cells as survived that may not be judged, until this has been called.
    fn judge_by_controls(&self, _report: &mut Report, _stop: &Stop) {}

    /// The options of the campaign.
    fn options(&self) -> &FuzzOptions;

    /// A drill without these faults, which a correct system still passes. `None` if no file could say that.
    fn without(&self, drill: &Self::Drill, faults: &FaultSet) -> Option<Self::Drill>;

    /// The position of the cell that a drill tries, in the table of situations.
    fn cell(&self, _drill: &Self::Drill) -> Option<usize> {
        None
    }

    /// A drill that fails as soon as its system is suspected to be stuck. `None` if that would save no time.
    fn hurried(&self, _drill: &Self::Drill) -> Option<Self::Drill> {
        None
    }

    /// The faults of a drill that its file has not asked for. A failure that needs them is reported, and fails no campaign.
    fn optional_faults(&self, _drill: &Self::Drill) -> Option<FaultSet> {
        None
    }

    /// The faults of a failed drill that `dependency = true` would leave out or soften, the smallest sets first.
    fn storage_faults(&self, _drill: &Self::Drill, _culprit: Option<HostIx>) -> Vec<StorageFaults> {
        Vec::new()
    }

    /// The drill, to be looked at, and where it runs.
    fn open(&self, drill: Self::Drill) -> (Arc<dyn Drill>, &'static str);

    /// Where the drill of a seed runs, without drawing it: that may be what hangs.
    fn venue(&self, seed: u64) -> &'static str;

    /// How many seeds the file asks for, if it has `[fuzz]`.
    fn seeds_of_file(&self) -> Option<u64>;

    /// How many consecutive seeds a thread should play, because they share a boot.
    fn batch(&self) -> u64 {
        1
    }

    /// How many of a campaign's seeds are [ordered](Self::order_round) together.
    fn round_length(&self) -> u64 {
        1
    }

    /// Puts the seeds first that are the likeliest to fail.
    fn order_round(&self, _seeds: &mut Vec<u64>) {}
}

/// See [`Generator::prober`].
pub type Prober<'a> = Box<dyn FnMut(u64, u64, &FaultSet, &[FaultSet], Wait) -> Option<Tested> + 'a>;

/// How long a drill waits for a system that has not recovered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wait {
    /// As long as its file says.
    Full,
    /// Until it is [suspected to be stuck](Draws::hurried).
    Short,
}

impl Wait {
    /// For the runs that vary this drill, to learn what its failure needs.
    pub(super) const fn after(failed: &Tested) -> Self {
        if failed.is_stuck { Self::Short } else { Self::Full }
    }

    fn apply<D: Draws>(self, draws: &D, drill: D::Drill) -> D::Drill {
        match self {
            Self::Full => drill,
            Self::Short => draws.hurried(&drill).unwrap_or(drill),
        }
    }
}

/// What ends the drills of a campaign.
#[derive(Debug, Clone, Default)]
pub struct Stops {
    /// No random drill begins after this.
    pub begin: Stop,
    /// No random drill goes on after this.
    pub finish: Stop,
    /// No file of the corpus does. It outlasts a budget, as a file that is not played might have failed.
    pub all: Stop,
}

/// [`Draws`] and a corpus, without their types. A drill has a *place* among those that are played here, and a seed.
pub trait Generator: Send + Sync {
    /// The report of a campaign that has not begun.
    fn report(&self) -> Report;

    /// As [`Draws::seeds_of_file`].
    fn seeds_of_file(&self) -> Option<u64>;

    /// How many seeds a thread takes at a time.
    fn batch(&self) -> u64;

    /// As [`Draws::round_length`].
    fn round_length(&self) -> u64 {
        1
    }

    /// As [`Draws::order_round`].
    fn order_round(&self, _seeds: &mut Vec<u64>) {}

    /// Plays drills, by place and seed, until one is stopped, or one fails and `fail_fast` is set. Each seed gets a result.
    ///
    /// # Errors
    /// Why one could not be played.
    fn play(
        &self,
        batch: &[(u64, u64)],
        fail_fast: bool,
        hindsight: &Hindsight,
        stops: &Stops,
    ) -> Result<Vec<Tested>, Halt>;

    /// The drill of a place that has had its turn, and where it runs.
    fn drill(&self, place: u64, seed: u64) -> (Arc<dyn Drill>, &'static str);

    /// The same [without](Draws::without) some faults, or as it is if that is not possible.
    fn drill_without(&self, place: u64, seed: u64, faults: &FaultSet) -> (Arc<dyn Drill>, &'static str);

    /// Plays such drills, by place and seed. The slice has the sets of faults that will probably follow.
    fn prober<'a>(&'a self, stop: &'a Stop) -> Prober<'a>;

    /// As [`Draws::survey_cost`].
    fn survey_cost(&self) -> Option<NominalCost> {
        None
    }

    /// As [`Draws::judge_by_controls`].
    fn judge_by_controls(&self, _report: &mut Report, _stop: &Stop) {}

    /// As [`Draws::options`].
    fn options(&self) -> &FuzzOptions;

    /// As [`Draws::venue`].
    fn venue(&self, seed: u64) -> &'static str;

    /// The file of the corpus at a place.
    fn file(&self, place: u64) -> Option<&Path>;

    /// As [`Corpus::leaves_room`].
    ///
    /// # Errors
    /// Likewise.
    fn leaves_room(&self, seeds: u64) -> Result<(), String>;

    /// As [`Corpus::is_quiet_after`].
    fn is_quiet_after(&self, drills: u64) -> bool;

    /// As [`Corpus::summary`].
    fn summary(&self, played: u64) -> Option<Summary>;

    /// As [`steer::save`].
    ///
    /// # Errors
    /// Likewise.
    fn save(&self, played: u64, hurry: &Stop) -> Result<(), String>;
}

/// The [`Generator`] of these draws and this corpus.
#[derive(Debug)]
pub struct Steered<D, C>(pub D, pub C);

impl<D: Draws, C> Generator for Steered<D, C>
where
    D::Drill: Send + Sync,
    C: Deref<Target = Corpus<D::Drill>> + Send + Sync,
{
    fn report(&self) -> Report {
        self.0.report()
    }

    fn seeds_of_file(&self) -> Option<u64> {
        self.0.seeds_of_file()
    }

    fn batch(&self) -> u64 {
        self.0.batch()
    }

    fn round_length(&self) -> u64 {
        // A corpus finds the place of a drill by its seed.
        if self.1.is_on() || self.1.file(0).is_some() { 1 } else { self.0.round_length() }
    }

    fn order_round(&self, seeds: &mut Vec<u64>) {
        self.0.order_round(seeds);
    }

    fn play(
        &self,
        batch: &[(u64, u64)],
        fail_fast: bool,
        hindsight: &Hindsight,
        stops: &Stops,
    ) -> Result<Vec<Tested>, Halt> {
        let Self(draws, corpus) = self;
        let turns: Vec<_> = batch.iter().map(|(place, _)| corpus.turn(*place)).collect();
        let drills: Vec<_> = batch.iter().map(|(place, seed)| corpus.drill(draws, *place, *seed)).collect();

        let mut played: Vec<Tested> = Vec::new();
        for (&(place, seed), drill) in batch.iter().zip(&drills) {
            let is_file = corpus.file(place).is_some();
            let has_failed = played.iter().any(|tested| tested.failure.is_some());
            if fail_fast && has_failed || !is_file && stops.begin.is_due() || stops.all.is_due() {
                played.push(Tested::unjudged(seed, Fate::NotBegun));
                continue;
            }

            let stop = if is_file { &stops.all } else { &stops.finish };
            let result = test_with_hindsight(draws, seed, drill, corpus.is_on(), hindsight, stop);
            played.push(match result.map(|tested| with_needed_cell(draws, drill, tested, stop)) {
                Ok(tested) if fail_fast => tested,
                Ok(tested) => Tested { storage: storage_cause(draws, drill, &tested, stop), ..tested },
                Err(Halt::Stopped(_)) => Tested::unjudged(seed, Fate::CutOff),
                Err(halt) => {
                    return Err(Halt::Internal(format!(
                        "a random drill cannot be played: {}",
                        halt.reasons().join("; ")
                    )));
                }
            });
        }

        // The corpus hears of them first: the report asks it when to end.
        for ((turn, drill), tested) in turns.into_iter().zip(drills).zip(&mut played) {
            if let Some(reached) = tested.reached.take() {
                turn.passed(drill, reached);
            }
        }
        Ok(played)
    }

    fn drill(&self, place: u64, seed: u64) -> (Arc<dyn Drill>, &'static str) {
        self.0.open(self.1.drill(&self.0, place, seed))
    }

    fn drill_without(&self, place: u64, seed: u64, faults: &FaultSet) -> (Arc<dyn Drill>, &'static str) {
        let whole = self.1.drill(&self.0, place, seed);
        self.0.open(self.0.without(&whole, faults).unwrap_or(whole))
    }

    fn prober<'a>(&'a self, stop: &'a Stop) -> Prober<'a> {
        let mut test = self.0.tester(stop);
        Box::new(move |place, seed, faults, guesses, wait| {
            let whole = self.1.drill(&self.0, place, seed);
            let without = |faults| Some(wait.apply(&self.0, self.0.without(&whole, faults)?));

            let drill = without(faults).filter(|_| !stop.is_due())?;
            test(seed, &drill, &mut guesses.iter().filter_map(without)).ok()
        })
    }

    fn survey_cost(&self) -> Option<NominalCost> {
        self.0.survey_cost()
    }

    fn judge_by_controls(&self, report: &mut Report, stop: &Stop) {
        self.0.judge_by_controls(report, stop);
    }

    fn options(&self) -> &FuzzOptions {
        self.0.options()
    }

    fn venue(&self, seed: u64) -> &'static str {
        self.0.venue(seed)
    }

    fn file(&self, place: u64) -> Option<&Path> {
        self.1.file(place).map(|(path, _)| path.as_path())
    }

    fn leaves_room(&self, seeds: u64) -> Result<(), String> {
        self.1.leaves_room(seeds)
    }

    fn is_quiet_after(&self, drills: u64) -> bool {
        self.1.is_quiet_after(drills)
    }

    fn summary(&self, played: u64) -> Option<Summary> {
        self.1.summary(played)
    }

    fn save(&self, played: u64, hurry: &Stop) -> Result<(), String> {
        steer::save(&self.1, &self.0, played, &|| hurry.is_due())
    }
}

/// Tests a drill, but does not wait in full for a system that is stuck as it was in earlier drills.
fn test_with_hindsight<D: Draws>(
    draws: &D,
    seed: u64,
    drill: &D::Drill,
    for_corpus: bool,
    hindsight: &Hindsight,
    stop: &Stop,
) -> Result<Tested, Halt> {
    let cell = draws.cell(drill);
    if hindsight.expects_stuck_drill(cell)
        && let Some(hurried) = draws.hurried(drill)
    {
        let tested = draws.test(seed, &hurried, for_corpus, stop)?;
        let is_judged = tested.void.is_none() && tested.basis.known.is_none();

        if is_judged && tested.failure.is_none() {
            return Ok(tested);
        }
        if is_judged && hindsight.is_stuck_as_before(cell, &tested.identity) {
            return Ok(tested.unconfirmed());
        }
    }

    // Any other failure may be a slow recovery that the short wait has cut off.
    test(draws, seed, drill, for_corpus, stop)
}

/// Tests a drill, and decides the entries of `known` that name faults: a failure is known only if it goes away without those.
fn test<D: Draws>(
    draws: &D,
    seed: u64,
    drill: &D::Drill,
    for_corpus: bool,
    stop: &Stop,
) -> Result<Tested, Halt> {
    let mut tested = draws.test(seed, drill, for_corpus, stop)?;

    if tested.failure.is_some()
        && let Some(faults) = draws.optional_faults(drill)
        && let Some(fewer) = draws.without(drill, &faults)
    {
        let again = draws.test(seed, &fewer, false, stop)?;
        if again.failure.is_none() {
            return Ok(tested.only_reported(&faults));
        }
        tested = Tested { left_out: faults, ..again };
    }

    while tested.failure.is_some() && !tested.suspected.is_empty() {
        let played = draws.without(drill, &tested.left_out).unwrap_or_else(|| drill.clone());
        let faults = draws.open(played).0.faults();
        let suspects = tested.suspected.iter().map(|position| &draws.options().known[*position]);
        let mut suspects = suspects.filter_map(|known| Some((&known.text, known.needs.as_ref()?)));
        let is_untried =
            |needs: &FaultSet| needs.is_within(&faults) && !needs.0.is_subset(&tested.left_out.0);
        let Some((text, needs)) = suspects.find(|(_, needs)| is_untried(needs)) else { break };

        let left_out = FaultSet(&tested.left_out.0 | &needs.0);
        let Some(fewer) = draws.without(drill, &left_out) else { break };
        let again = draws.test(seed, &fewer, false, stop)?;

        if again.failure.is_some() {
            tested = Tested { left_out, ..again };
        } else {
            tested.failure = None;
            tested.basis.known = Some(text.clone());
        }
    }

    Ok(tested)
}

/// Plays a failed drill of a situation again with fewer faults, to find the cell that its failure belongs to.
fn with_needed_cell<D: Draws>(draws: &D, drill: &D::Drill, mut tested: Tested, stop: &Stop) -> Tested {
    let has_failed = tested.failure.is_some() && tested.void.is_none();
    let Some(mut attempt) = tested.attempt.clone().filter(|_| has_failed) else { return tested };

    let fails_without = |faults: &FaultSet| {
        let fewer = draws.without(drill, faults);
        let again = fewer.and_then(|fewer| draws.test(tested.seed, &fewer, false, stop).ok());
        // A fault can make a service print an error, and still have no part in the failure.
        again.is_some_and(|again| {
            again.failure == tested.failure && again.identity_without_error == tested.identity_without_error
        })
    };
    let all = draws.open(drill.clone()).0.faults();
    let all_but_power_loss =
        FaultSet(all.0.iter().filter(|class| class.verb != VerbId::Kill.name()).cloned().collect());
    let own = if attempt.is_procedure { all.procedures() } else { all.clone() };

    if fails_without(&own) {
        attempt.needed_cell = None;
    } else if attempt.power_loss_cell.is_some()
        && all != all_but_power_loss
        && fails_without(&all_but_power_loss)
    {
        attempt.needed_cell = attempt.power_loss_cell;
    }
    tested.attempt = Some(attempt);
    tested
}

/// Plays a failed drill again, to find the storage faults that it needs.
fn storage_cause<D: Draws>(
    draws: &D,
    drill: &D::Drill,
    failed: &Tested,
    stop: &Stop,
) -> Option<StorageFaults> {
    if failed.failure.is_none() || failed.void.is_some() {
        return None;
    }

    draws.storage_faults(drill, failed.culprit).into_iter().find(|suspect| {
        let fewer = draws.without(drill, &suspect.faults);
        let again = fewer.and_then(|fewer| draws.test(failed.seed, &fewer, false, stop).ok());
        again.is_some_and(|again| again.failure.is_none())
    })
}
