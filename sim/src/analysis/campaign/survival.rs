//! What programs, state machines or the hosts of a turmoil test have survived: a table of its services against the situations that random drills try.

use std::collections::BTreeSet;

use firedrill_world::micros;
use serde::{Deserialize, Serialize};

use super::tested::Tested;
use super::unchecked::KeptDrill;
use super::witness::ControlResult;
use crate::model::ordering::OrderByKey;
use crate::model::outcome::Failure;
use crate::model::record::basis::FAULTS;
use crate::model::scenario::stack::CHECK;
use crate::model::scenario::{FuzzOptions, MEETS_WORK, MustJudge};
use crate::model::text::say::counted;
use crate::running::fuzz::{Age, CellPlan, Rota};

mod caveats;
mod controls;

/// An identity that quotes a varying message would otherwise save a drill for each seed.
const EXAMPLES_MAX: usize = 8;

/// The table of one campaign. It is empty for other systems.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Survival {
    /// How many consecutive seeds try every cell.
    pub(crate) round: u64,
    /// In the order of the situations. A situation that does not concern a service has no cell.
    pub(crate) cells: Vec<Cell>,
    /// The drills that belong to no cell, because they mix faults.
    pub(crate) mixed: Counts,
    /// How many ordered pairs of faults the file allows, and the positions of those whose faults both had an effect in a drill.
    #[serde(default)]
    pairs: usize,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    tried_pairs: BTreeSet<usize>,
    /// The `time_limit`, if long faults were shortened to fit it.
    pub(crate) shortened_to_us: Option<u64>,
    /// The dependencies without steady requests in the survey.
    pub(crate) unused: Vec<String>,
    /// The negative controls that were played.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) controls: Vec<ControlResult>,
    /// The services that may lose their data, according to the file.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    disposable: Vec<String>,
    /// How long the load ran to find rare file operations. `None` if no service under test has data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    age: Option<Age>,
    /// Whether the file asks that no cell is left unjudged.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    require_judged: bool,
    #[serde(default, skip_serializing_if = "MustJudge::is_default")]
    must_judge: MustJudge,
}

/// One situation of one service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cell {
    pub(crate) service: String,
    pub(crate) situation: String,
    #[serde(flatten)]
    pub(crate) counts: Counts,
    /// How many points its situation goes through, and the positions of those that a drill has survived.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) points: Option<usize>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) tried_points: BTreeSet<usize>,
    /// Its points in words, by position.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    point_names: Vec<String>,
    /// Whether those points are pairs of requests.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_races: bool,
    /// Why the file rules it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    obstacle: Option<String>,
    /// A control that it depends on, and that nothing has noticed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unnoticed: Option<ControlResult>,
    /// A host that may not lose power, and so keeps a shared volume from losing anything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    spared_sharer: Option<String>,
    /// Why its inconclusive drills prove nothing.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    doubts: BTreeSet<Doubt>,
    /// The first drill that failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) example: Option<Example>,
    /// The first drill of each failure with another identity, in the order of their seeds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    further_examples: Vec<Example>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Example {
    pub(crate) seed: u64,
    pub(crate) headline: String,
    /// Reports of 0.1.4 lack it.
    #[serde(default)]
    pub(crate) identity: String,
    /// Whether a check has failed. Its identity has only its name, and not what it has printed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_of_check: bool,
    #[serde(skip)]
    pub(crate) invariant: String,
    #[serde(skip)]
    pub(crate) meets_work: bool,
    pub(crate) kept: Option<KeptDrill>,
}

impl Example {
    fn of(failed: &Tested) -> Self {
        let facts = failed.facts.as_deref();
        let headline = facts.zip(failed.failure.as_ref()).map(|(facts, failure)| facts.headline(failure));

        Self {
            seed: failed.seed,
            headline: headline.unwrap_or_else(|| failed.identity.clone()),
            identity: failed.identity.clone(),
            is_of_check: matches!(&failed.failure, Some(Failure::Invariant(rule)) if rule == CHECK.name),
            invariant: facts.map(|facts| facts.invariant.clone()).unwrap_or_default(),
            meets_work: facts.is_some_and(|facts| facts.meets_work),
            kept: None,
        }
    }
}

/// Why a drill that did not fail says nothing about its situation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Doubt {
    NoEffect,
    NoOverlap,
    NoWork,
    NotChecked,
    IdleService,
    UnaskedService,
    EndedEarly,
    OtherFailure,
    NoWitness,
    NoControl,
    SharedVolume,
    Unconfirmed,
}

impl Doubt {
    fn of(tested: &Tested) -> Option<Self> {
        if tested.is_unconfirmed {
            return Some(Self::Unconfirmed);
        }
        if tested.failure.is_some() && tested.void.is_none() {
            return Some(Self::OtherFailure);
        }

        if tested.attempt.as_ref().is_some_and(|attempt| attempt.is_of_concurrency && !attempt.has_struck) {
            return Some(Self::NoOverlap);
        }

        // A waiver lets the campaign pass. It does not turn a drill that tested nothing into one that was survived.
        if tested.attempt.as_ref().is_some_and(|attempt| !attempt.has_struck)
            || tested.basis.has_missed(FAULTS)
        {
            Some(Self::NoEffect)
        } else if tested.basis.has_missed(MEETS_WORK.name) {
            Some(Self::NoWork)
        } else if tested.basis.missed().is_some() || tested.void.is_some() {
            Some(Self::NotChecked)
        } else if tested.attempt.as_ref().is_some_and(|attempt| !attempt.has_met_service) {
            Some(Self::IdleService)
        } else if tested.attempt.as_ref().is_some_and(|attempt| attempt.is_unasked) {
            Some(Self::UnaskedService)
        } else if tested.attempt.as_ref().is_some_and(|attempt| attempt.has_ended_early) {
            Some(Self::EndedEarly)
        } else {
            None
        }
    }

    fn describe(self, cell: &Cell) -> String {
        let text = match self {
            Self::NoEffect => "the fault had no effect",
            Self::NoOverlap => "no two requests overlapped, as the warnings about `race` explain",
            Self::OtherFailure => "its drill failed, but not because of that fault",
            Self::NoWork => "the fault met no work of a client",
            Self::NotChecked => "a check did not run",
            Self::IdleService => {
                "the service had no work when the fault came; give it a client, or a check on its host"
            }
            Self::UnaskedService => {
                "nobody asked the service after the faults, or a usual call between two services did not come again; let a client go on \
                 until /run/drill-over appears, or add a check that sends a new request"
            }
            Self::EndedEarly => {
                "the clients ended before the host had restarted or the task had gone on; let a client run for longer"
            }
            Self::NoWitness => {
                return cell.unnoticed.as_ref().map(ControlResult::describe).unwrap_or_default();
            }
            Self::NoControl => {
                "the campaign ended before it had tested whether the checks notice lost data and hangs"
            }
            Self::Unconfirmed => {
                "the system seemed stuck as in a finding above, and the drill did not wait any longer; fix that finding first"
            }
            Self::SharedVolume => {
                let host = cell.spared_sharer.as_deref().unwrap_or_default();
                return format!(
                    "a shared volume loses nothing while {host} runs; add \"power\" to the `faults` of {host}, or give it a `separate` volume"
                );
            }
        };
        text.to_owned()
    }

    /// Whether the situation came about, but nothing would have noticed a failure of the service.
    const fn leaves_unjudged(self) -> bool {
        matches!(
            self,
            Self::IdleService
                | Self::UnaskedService
                | Self::EndedEarly
                | Self::NoWitness
                | Self::NoControl
                | Self::SharedVolume
                | Self::Unconfirmed
        )
    }
}

/// Drills by their results.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Counts {
    pub(crate) survived: u64,
    /// How many of the survived drills had a service that exited by itself.
    pub(crate) with_exit: u64,
    pub(crate) failed: u64,
    /// Those that failed in a way that `known` names, or after a fault for which the file has not asked.
    pub(crate) known: u64,
    /// How many of the known drills are of the second kind.
    #[serde(default)]
    pub(crate) optional: u64,
    /// Those with a wrong effect on a service without a `delivery`.
    #[serde(default)]
    pub(crate) reported: u64,
    /// Those whose fault had no effect or met no work, or that missed a check.
    pub(crate) inconclusive: u64,
    /// How many of the inconclusive drills had their fault, but nothing that would have noticed a failure.
    #[serde(default)]
    pub(crate) not_judged: u64,
    /// How many of the inconclusive drills will count as survived once the remaining points of their cell are tried.
    #[serde(default)]
    pub(crate) partly_tried: u64,
    /// The requests that services failed in the drills that were survived or not judged.
    #[serde(default)]
    pub(crate) failed_requests: u64,
    /// The longest time in those from the last fault until all services served again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) resumed_after_us: Option<u64>,
}

/// What the drills of a cell add up to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Standing {
    Survived,
    Failed,
    Known,
    Reported,
    PartlyTried,
    NotJudged,
    NotTried,
}

impl Counts {
    pub(crate) const fn standing(self) -> Standing {
        match self {
            Self { failed: 1.., .. } => Standing::Failed,
            Self { known, optional, .. } if known > optional => Standing::Known,
            Self { reported: 1.., .. } | Self { optional: 1.., .. } => Standing::Reported,
            Self { survived: 1.., .. } => Standing::Survived,
            Self { partly_tried: 1.., .. } => Standing::PartlyTried,
            Self { not_judged: 1.., .. } => Standing::NotJudged,
            _ => Standing::NotTried,
        }
    }

    /// Counts a drill that is no failure of this cell.
    fn add(&mut self, tested: &Tested, doubt: Option<Doubt>) {
        if tested.basis.known.is_some() {
            self.known += 1;
            self.optional += u64::from(tested.basis.is_optional);
            return;
        }
        if !tested.basis.outside.reported.is_empty() && doubt != Some(Doubt::OtherFailure) {
            self.reported += 1;
            return;
        }

        let is_unjudged = doubt.is_some_and(Doubt::leaves_unjudged);
        self.survived += u64::from(doubt.is_none());
        self.inconclusive += u64::from(doubt.is_some());
        self.not_judged += u64::from(is_unjudged);

        let Some(attempt) = &tested.attempt else { return };
        self.with_exit += u64::from(doubt.is_none() && attempt.has_given_up);

        // What the services did is known even where nothing looks at their data.
        if matches!(doubt, None | Some(Doubt::SharedVolume)) {
            self.failed_requests += attempt.failed_requests;
            self.resumed_after_us = self.resumed_after_us.max(attempt.resumed_after_us);
        }
    }

    fn merge(&mut self, other: Self) {
        self.survived += other.survived;
        self.with_exit += other.with_exit;
        self.failed += other.failed;
        self.known += other.known;
        self.optional += other.optional;
        self.reported += other.reported;
        self.inconclusive += other.inconclusive;
        self.not_judged += other.not_judged;
        self.partly_tried += other.partly_tried;
        self.failed_requests += other.failed_requests;
        self.resumed_after_us = self.resumed_after_us.max(other.resumed_after_us);
    }
}

impl Cell {
    /// One drill for each distinct failure.
    pub(crate) fn examples(&self) -> impl Iterator<Item = &Example> {
        self.example.iter().chain(&self.further_examples)
    }

    pub(crate) fn examples_mut(&mut self) -> impl Iterator<Item = &mut Example> {
        self.example.iter_mut().chain(&mut self.further_examples)
    }

    /// Keeps the lowest seed of each identity, so that the result does not depend on the order of drills or of shards.
    fn add_examples(&mut self, new: impl IntoIterator<Item = Example>) {
        let mut all: Vec<Example> =
            self.example.take().into_iter().chain(self.further_examples.drain(..)).chain(new).collect();
        all.order_by_key(|example| example.seed);

        let mut identities = BTreeSet::new();
        all.retain(|example| identities.insert(example.identity.clone()));

        let mut all = all.into_iter().take(EXAMPLES_MAX);
        self.example = all.next();
        self.further_examples = all.collect();
    }

    /// Drills count as survived only once every point has been tried.
    fn settle(&mut self) {
        let counts = &mut self.counts;
        let passed = counts.survived + counts.partly_tried;
        let is_whole = self.points.is_none_or(|points| self.tried_points.len() >= points);

        counts.inconclusive -= counts.partly_tried;
        (counts.survived, counts.partly_tried) = if is_whole { (passed, 0) } else { (0, passed) };
        counts.inconclusive += counts.partly_tried;
    }

    /// Its points, a line each. `None` if it has none.
    pub(crate) fn list_points(&self) -> Option<String> {
        let line = |(position, name): (usize, &String)| {
            let state = if self.tried_points.contains(&position) { "survived" } else { "open" };
            format!("{state}: {name}")
        };
        let lines: Vec<String> = self.point_names.iter().enumerate().map(line).collect();

        (!lines.is_empty()).then(|| lines.join("\n"))
    }
}

impl Survival {
    /// The table of programs before any drill.
    pub(crate) fn of_programs(rota: Rota<'_>, plans: &[CellPlan]) -> Self {
        Self {
            shortened_to_us: rota.shortening_limit().map(micros),
            unused: rota.unused_dependencies(),
            disposable: rota.disposable_services(),
            age: rota.survey.and_then(|survey| survey.age.clone()),
            ..Self::new(rota, plans)
        }
    }

    /// `usual` applies if the file has no `must_judge`.
    pub(crate) fn with_demands_of(self, options: &FuzzOptions, usual: MustJudge) -> Self {
        let must_judge = options.must_judge.unwrap_or(usual);
        Self { require_judged: options.requires_judged, must_judge, ..self }
    }

    /// Why the table keeps its campaign from passing. Without `has_all_seeds`, other shards may have played what it lacks.
    pub(super) fn lack_of_judgement(&self, has_all_seeds: bool, has_waivers: bool) -> Option<String> {
        let unjudged = self.cells.iter().filter(|cell| cell.counts.standing() == Standing::NotJudged).count();
        let key = if self.require_judged { "require_judged" } else { "must_judge = \"played\"" };
        if unjudged > 0 && (self.require_judged || self.must_judge == MustJudge::Played) {
            return Some(format!(
                "{} could not be judged, and the file has `{key}`",
                counted(unjudged, "situation")
            ));
        }
        if !has_all_seeds {
            return None;
        }

        if let Some(progress) = self.describe_unplayed().filter(|_| self.require_judged) {
            return Some(format!(
                "the budget was too short for `require_judged`: {progress}; play more seeds, or write `must_judge = \"played\"` instead"
            ));
        }

        // The drills with mixed faults have no cell, and are judged as those of a cell are.
        let mut all = self.mixed;
        self.cells.iter().for_each(|cell| all.merge(cell.counts));
        let is_lacking = match all.standing() {
            Standing::NotJudged => true,
            // The faults had no effect or met no work, which a waiver may allow.
            Standing::NotTried => all.inconclusive > 0 && !has_waivers,
            Standing::Survived
            | Standing::Failed
            | Standing::Known
            | Standing::Reported
            | Standing::PartlyTried => false,
        };
        (is_lacking && self.must_judge != MustJudge::Nothing).then(|| {
            "no situation was judged; follow the notes above, or write `must_judge = \"nothing\"` in [fuzz]".to_owned()
        })
    }

    /// How far a campaign has come that has left cells without a drill.
    pub(crate) fn describe_unplayed(&self) -> Option<String> {
        let is_unplayed = |cell: &&Cell| cell.obstacle.is_none() && cell.counts == Counts::default();
        let unplayed = self.cells.iter().filter(is_unplayed).count();
        (unplayed > 0).then(|| {
            format!(
                "{} got no drill, as trying all takes {} seeds",
                counted(unplayed, "situation"),
                self.round
            )
        })
    }

    /// The table before any drill.
    pub(crate) fn new(rota: Rota<'_>, plans: &[CellPlan]) -> Self {
        if plans.is_empty() {
            return Self::default();
        }

        let cell = |plan: &CellPlan| Cell {
            service: plan.service.clone(),
            situation: plan.situation(),
            counts: Counts::default(),
            points: Some(plan.points).filter(|points| *points > 0),
            tried_points: BTreeSet::new(),
            point_names: rota.point_names(plan),
            has_races: plan.has_races(),
            obstacle: plan.obstacle.map(str::to_owned),
            unnoticed: None,
            spared_sharer: plan.spared_sharer.clone(),
            doubts: BTreeSet::new(),
            example: None,
            further_examples: Vec::new(),
        };

        let (_, schedule) = rota.schedule();
        Self {
            round: schedule.length(),
            cells: plans.iter().map(cell).collect(),
            pairs: rota.count_pairs(),
            ..Self::default()
        }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.cells.is_empty()
    }

    pub(crate) fn position(&self, service: &str, situation: &str) -> Option<usize> {
        self.cells.iter().position(|cell| cell.service == service && cell.situation == situation)
    }

    pub(super) fn add(&mut self, tested: &Tested) {
        if self.is_empty() {
            return;
        }

        let has_failed = tested.failure.is_some() && tested.void.is_none();
        if has_failed || Doubt::of(tested).is_none() {
            self.tried_pairs.extend(tested.fault_pair);
        }

        let Some(attempt) = &tested.attempt else {
            let doubt = Doubt::of(tested);
            return if has_failed { self.mixed.failed += 1 } else { self.mixed.add(tested, doubt) };
        };

        if has_failed && let Some(blamed) = attempt.needed_cell {
            let cell = &mut self.cells[blamed];
            cell.counts.failed += 1;
            cell.add_examples([Example::of(tested)]);
            if blamed == attempt.cell {
                return;
            }
        }

        let cell = &mut self.cells[attempt.cell];
        let doubt = Doubt::of(tested).or(cell.spared_sharer.as_ref().map(|_| Doubt::SharedVolume));
        cell.counts.add(tested, doubt);
        if tested.basis.known.is_none() && tested.basis.outside.reported.is_empty() {
            cell.doubts.extend(doubt);
            cell.tried_points.extend(attempt.points.iter().filter(|_| doubt.is_none()));
        }
        cell.settle();
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.round = self.round.max(other.round);
        self.mixed.merge(other.mixed);
        // Positions in another list mean other pairs.
        if self.pairs == 0 || self.pairs == other.pairs {
            self.pairs = other.pairs;
            self.tried_pairs.extend(other.tried_pairs);
        }
        for result in other.controls {
            if !self.controls.contains(&result) {
                self.controls.push(result);
            }
        }

        for cell in other.cells {
            // Machines with other versions of a program may have seen other things in their surveys.
            let Some(index) = self.position(&cell.service, &cell.situation) else {
                self.cells.push(cell);
                continue;
            };

            let own = &mut self.cells[index];
            own.counts.merge(cell.counts);
            own.doubts.extend(cell.doubts);
            // Positions in another list mean other points.
            if own.points == cell.points {
                own.tried_points.extend(cell.tried_points);
            }
            own.settle();
            own.unnoticed = own.unnoticed.take().or(cell.unnoticed);
            own.spared_sharer = own.spared_sharer.take().or(cell.spared_sharer);
            own.add_examples(cell.example.into_iter().chain(cell.further_examples));
        }
    }

    /// How many cells have a result, of those that the file allows. `None` without a table.
    pub(crate) fn judged(&self) -> Option<(usize, usize)> {
        let allowed = || self.cells.iter().filter(|cell| cell.obstacle.is_none());
        let judged = allowed()
            .filter(|cell| !matches!(cell.counts.standing(), Standing::NotJudged | Standing::NotTried));
        (!self.is_empty()).then(|| (judged.count(), allowed().count()))
    }

    pub(crate) fn partly_tried(&self) -> usize {
        self.cells.iter().filter(|cell| cell.counts.standing() == Standing::PartlyTried).count()
    }

    /// Why a cell was not tried or not judged, if that is so.
    pub(crate) fn why_not_tried(&self, cell: &Cell) -> Option<String> {
        match &cell.obstacle {
            _ if !matches!(cell.counts.standing(), Standing::NotJudged | Standing::NotTried) => None,
            Some(obstacle) => Some(obstacle.clone()),
            None if cell.counts.inconclusive > 0 => {
                let doubts: Vec<_> = cell.doubts.iter().map(|doubt| doubt.describe(cell)).collect();
                Some(doubts.join(", or "))
            }
            None => Some(format!(
                "no such drill was played; it takes {} seeds to try every situation",
                self.round
            )),
        }
    }
}
