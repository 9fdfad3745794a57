//! Tells the causes of failures apart by the faults that they need.
//!
//! A seed is played again without each class of its faults. That takes a few runs, where shrinking takes hundreds, so only one seed of
//! each cause has to be shrunk in full.

use std::time::Duration;

use super::failed::{Failed, Found};
use super::finding::place;
use super::generator::{Generator, Prober, Wait};
use super::report::Report;
use super::tested::Tested;
use crate::analysis::shrink::Symptoms;
use crate::model::ordering::OrderByKey;
use crate::model::scenario::{FaultSet, VerbId};
use crate::running::stop::Stop;

/// The failed seeds of an identity whose drills are drawn again to compare their faults.
const COMPARED_MAX: usize = 1_000;

/// Seeds that need the same faults.
pub(crate) struct Suspect {
    /// The first is the one to shrink.
    pub(crate) seeds: Vec<u64>,
    pub(crate) needs: FaultSet,
    /// The faults that the first seed does without.
    pub(crate) left_out: FaultSet,
    pub(crate) facts: Found,
    pub(crate) symptoms: Symptoms,
    /// Whether every class of faults was tried.
    pub(crate) is_minimal: bool,
    /// The nominal cost of its run, without a set-up.
    pub(crate) run_takes: Duration,
}

/// The failed seeds of one identity.
pub(crate) struct Causes<'a> {
    pub(crate) generator: &'a dyn Generator,
    pub(crate) report: &'a Report,
    pub(crate) failed: &'a Failed,
}

impl Causes<'_> {
    /// Each seed that can be played again, with the faults of its drill.
    pub(crate) fn seeds(&self, stop: &Stop) -> Vec<(u64, FaultSet)> {
        let seeds = self.failed.seeds.iter().filter(|seed| !self.failed.hung.contains(seed));
        let seeds = seeds.take(COMPARED_MAX).take_while(|_| !stop.is_due());
        seeds.map(|seed| (*seed, self.faults(*seed, &self.known_faults(*seed)))).collect()
    }

    /// Groups up to `most` of these seeds. The first seed is in the first group.
    pub(crate) fn group(&self, mut seeds: Vec<(u64, FaultSet)>, most: usize, stop: &Stop) -> Vec<Suspect> {
        let mut probe = self.generator.prober(stop);
        let mut groups: Vec<Suspect> = Vec::new();

        for _ in 0..most.min(seeds.len()) {
            // A drill without the faults of any cause so far must have another.
            let is_new = |faults: &FaultSet| groups.iter().all(|group| !group.needs.is_within(faults));
            let next = seeds.iter().position(|(_, faults)| is_new(faults)).unwrap_or_default();
            let (seed, _) = seeds.remove(next);
            let Some(suspect) = self.reduce(seed, &mut probe, stop) else { break };

            let is_explained = groups.iter().any(|group| group.needs.is_within(&suspect.needs));
            match groups.iter_mut().find(|group| group.needs == suspect.needs) {
                Some(group) => group.seeds.push(seed),
                None if suspect.is_minimal || !is_explained => groups.push(suspect),
                None => {}
            }
        }
        groups
    }

    /// The faults that a seed needs. `None` if it does not fail again.
    fn reduce(&self, seed: u64, probe: &mut Prober<'_>, stop: &Stop) -> Option<Suspect> {
        let place = place(self.report, seed);
        let known = self.known_faults(seed);
        let whole = probe(place, seed, &known, &[], Wait::Full).filter(|tested| self.is_alike(tested))?;

        let wait = Wait::after(&whole);
        let (mut left_out, mut least) = self.leave_out_faults(&whole, probe, wait);

        // With fewer faults, a stuck system may be merely slow.
        if wait == Wait::Short && left_out != known {
            let confirmed =
                probe(place, seed, &left_out, &[], Wait::Full).filter(|tested| self.is_alike(tested));
            (left_out, least) = match confirmed {
                Some(confirmed) => (left_out, confirmed),
                None => self.leave_out_faults(&whole, probe, Wait::Full),
            };
        }

        Some(Suspect {
            seeds: vec![seed],
            needs: self.faults(seed, &left_out),
            left_out,
            facts: *least.facts.unwrap_or_default(),
            symptoms: least.symptoms,
            is_minimal: !stop.is_due(),
            run_takes: least.cost.drill,
        })
    }

    /// Leaves out one class of faults after the other, as long as the drill fails alike. Returns those classes, and the run without them.
    fn leave_out_faults(&self, whole: &Tested, probe: &mut Prober<'_>, wait: Wait) -> (FaultSet, Tested) {
        let seed = whole.seed;
        let place = place(self.report, seed);
        let mut left_out = self.known_faults(seed);

        // A power loss includes most other faults, so it goes first: if a milder one is enough, that is the cause.
        let mut classes = Vec::from_iter(self.faults(seed, &left_out).0);
        classes.order_by_key(|class| class.verb != VerbId::Kill.name());

        let with_class = |faults: &FaultSet, index: usize| {
            let mut more = faults.clone();
            more.0.insert(classes[index].clone());
            more
        };

        let mut least = whole.clone();
        for index in 0..classes.len() {
            let more = with_class(&left_out, index);
            let guesses =
                Vec::from_iter((index + 1..classes.len()).map(|later| with_class(&left_out, later)));

            // The campaign has already played the drill without any fault, and the pool remembers that run.
            let is_calm = more.0.is_superset(&self.faults(seed, &left_out).0);
            let tested = probe(place, seed, &more, &guesses, if is_calm { Wait::Full } else { wait });

            if let Some(tested) = tested
                && self.is_alike(&tested)
                && tested.is_untriggered == least.is_untriggered
                && least.symptoms.recur_in(&tested.symptoms)
            {
                least = tested;
                left_out = more;
            }
        }
        (left_out, least)
    }

    fn is_alike(&self, tested: &Tested) -> bool {
        tested.failure.as_ref() == Some(&self.failed.failure)
            && tested.identity == self.failed.identity
            && tested.void.is_none()
    }

    fn known_faults(&self, seed: u64) -> FaultSet {
        self.failed.left_out.get(&seed).cloned().unwrap_or_default()
    }

    fn faults(&self, seed: u64, left_out: &FaultSet) -> FaultSet {
        self.generator.drill_without(place(self.report, seed), seed, left_out).0.faults()
    }
}
