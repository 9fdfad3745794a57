//! The drills of a profile, as a [corpus](firedrill::steer) keeps and varies them.

use std::path::Path;

use firedrill::backend::Source;
use firedrill::seeds::{Seeds, Shard};
use firedrill::steer::{self, Drills, Outline, Reached};

pub use super::profile::Drill;
use super::profile::Profile;
use super::trial::{Tested, try_drill};
use super::{Mix, Venue};
use crate::sabotage::Sabotage;
use crate::scenario::engines::EngineKind;
use crate::scenario::model::EventPattern;
use crate::scenario::{Document, LoadOptions, NamedEngine, Report, Scenario};
use crate::shrink::settled;

/// An input costs about so many times more where it is bytes.
const COST_OF_BYTES: u64 = 9;

/// The drills of a campaign that reached something new.
pub type Corpus = steer::Corpus<Drill>;

/// The last sentence of `about` says where a kept drill runs. No key names a wire, and released versions had none for the engine.
const fn remark(venue: Venue) -> &'static str {
    match venue {
        Venue::Fast => "",
        Venue::Full => " Play it with --wire full.",
        Venue::Turmoil => " Play it with --engine turmoil.",
    }
}

/// The sentence before it names the profile that kept the drill.
const PROFILE_IS: &str = " Its profile is ";

/// The profile of the campaign that kept a drill. One that somebody wrote has none.
pub fn profile_of(scenario: &Scenario) -> Option<&str> {
    scenario.about.rsplit_once(PROFILE_IS)?.1.split('.').next()
}

/// Reads a file of a corpus. `None` if it runs where this campaign does not.
///
/// # Errors
/// A [`Report`] with everything that is wrong.
pub fn load(path: &Path, mix: Mix, options: LoadOptions) -> Result<Option<Drill>, Report> {
    let document = Document::parse(&Source::read(path)?.text, path, &firedrill::file::read, options)?;
    Ok(placed(document.scenario, document.engine, mix))
}

/// A drill of a corpus, and where it runs; `None` if this campaign does not run there.
pub(crate) fn placed(scenario: Scenario, engine: Option<NamedEngine>, mix: Mix) -> Option<Drill> {
    let named =
        [Venue::Full, Venue::Turmoil].into_iter().find(|venue| scenario.about.ends_with(remark(*venue)));
    let by_key = engine.is_some_and(|engine| engine.kind == EngineKind::Turmoil).then_some(Venue::Turmoil);
    let venue = by_key.or(named).unwrap_or(if scenario.needs_full() { Venue::Full } else { Venue::Fast });
    mix.reaches(venue).then_some((scenario, venue))
}

/// The file of a drill that a campaign of this profile keeps.
pub(crate) fn write(
    (scenario, venue): &Drill,
    tick_ms: u64,
    name: &str,
    about: &str,
    profile: &str,
) -> String {
    let about = format!("{about}{PROFILE_IS}{profile}.{}", remark(*venue));
    Scenario { name: name.to_owned(), about, ..scenario.clone() }
        .to_toml_for((*venue == Venue::Turmoil).then_some(tick_ms), "")
}

/// Whether two steps move hosts to one address. Only one of them can be reached there, so the cluster could never agree.
fn shares_an_address(scenario: &Scenario) -> bool {
    let addresses: Vec<_> = scenario.steps.iter().filter_map(|step| step.action.args.0.get("addr")).collect();
    addresses.iter().enumerate().any(|(ix, address)| addresses[..ix].contains(address))
}

impl Tested {
    /// What it reached, if it passed.
    pub(crate) fn reached(&self) -> Option<Reached> {
        let reach = &self.reach;
        self.failure.is_none().then(|| Reached {
            states: reach.events.iter().chain(&reach.traces).map(|name| (*name).to_owned()).collect(),
            faults: steer::faults(&reach.effective, &reach.pairs),
            cost: self.events * if self.venue == Venue::Fast { 1 } else { COST_OF_BYTES },
        })
    }
}

impl Drills for Plan {
    type Drill = Drill;
    type Event = EventPattern;

    fn draw(&self, seed: u64) -> Drill {
        let venue = self.profile.venue(seed, self.mix);
        (self.profile.draw(seed, venue), venue)
    }

    fn outline(&self, (scenario, _): &Drill) -> Outline<EventPattern> {
        let Scenario { seed, steps, hosts, time_limit, .. } = scenario;
        Outline { seed: *seed, steps: steps.clone(), hosts: hosts.len(), time_limit: *time_limit }
    }

    fn rebuild(
        &self,
        (scenario, venue): &Drill,
        Outline { seed, steps, .. }: Outline<EventPattern>,
    ) -> Option<Drill> {
        let scenario = settled(Scenario { seed, steps, expects: Vec::new(), ..scenario.clone() })?;
        let can_run = match venue {
            Venue::Fast => !scenario.needs_full(),
            Venue::Full => true,
            // One such run takes as long as hundreds of others.
            Venue::Turmoil => false,
        };
        (can_run && !shares_an_address(&scenario)).then_some((scenario, *venue))
    }

    fn reach(&self, drill: &Drill) -> Option<Reached> {
        try_drill(drill.0.seed, drill, self.sabotage).ok()?.reached()
    }

    fn write(&self, drill: &Drill, name: &str, about: &str) -> String {
        write(drill, drill.1.tick_ms(), name, about, self.profile.name())
    }
}

/// What to play.
#[derive(Clone, Copy)]
pub struct Plan {
    /// Who draws the drills.
    pub profile: &'static dyn Profile,
    /// Where they run.
    pub mix: Mix,
    /// What the clusters lack, if anything.
    pub sabotage: Option<&'static Sabotage>,
    /// All seeds of the campaign.
    pub seeds: Seeds,
    /// Which of them are played here.
    pub shard: Shard,
    /// Threads, at least one.
    pub jobs: usize,
    /// Ends at the first failure.
    pub fail_fast: bool,
}

impl Plan {
    /// The drill that a seed stood for in a campaign with this corpus.
    pub fn drill(&self, corpus: &Corpus, seed: u64) -> Drill {
        corpus.drill(self, self.shard.place(self.seeds, seed), seed)
    }
}
