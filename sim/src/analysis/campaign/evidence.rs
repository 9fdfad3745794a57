//! The evidence of a campaign: that of all its runs, and what only their sum can lack.

use super::failed::Failed;
use super::report::{CRASH_POINT, Report};
use super::unchecked::Gap;
use crate::analysis::backend::ChangedFiles;
use crate::model::outcome::Failure;
use crate::model::record::{Conclusion, FailureKind, identity};
use crate::model::scenario::CHECKED;
use crate::model::verdict::{Breach, Evidence, Ruling, Waivers, decide, judge};

/// Something that a campaign as a whole has not tested.
pub(crate) const fn untested(check: &str) -> Evidence<'_> {
    Evidence::MissingCheck { check, cause: None, is_random: false }
}

impl Report {
    /// Waivers have been applied to each run. Reports of early releases leave it to `is_liveness` to classify an invariant.
    fn evidence(&self, is_liveness: impl Fn(&str) -> bool) -> Vec<Evidence<'_>> {
        let mut evidence = Vec::new();
        evidence.extend(self.has_complete_drill().then_some(Evidence::Completed));
        evidence.extend(self.void.first().map(|_| Evidence::Unsupported));

        for failed in &self.failures {
            let rule = identity::rule(&failed.failure);
            let liveness = failed.liveness || is_liveness(rule);
            evidence.push(Evidence::Violation(Breach { rule, liveness, ..Breach::default() }));
        }

        let mut found = self.failures.iter().flat_map(Failed::by_cause).filter_map(|failed| failed.found);
        evidence.extend(found.any(|found| found.unstable).then_some(Evidence::Divergence));

        evidence.extend(self.unchecked.0.values().map(Gap::evidence));
        // A report of an earlier release counts such drills, and does not list their reasons.
        evidence.extend((self.basis.unchecked() > 0).then_some(untested(CHECKED.name)));
        evidence.extend(self.missed.iter().map(|goal| untested(goal)));
        evidence.extend(self.lack_of_judgement().map(|_| untested("require_judged")));
        evidence.extend(self.lacks_crash_points().then_some(untested(CRASH_POINT)));
        evidence
    }

    /// The verdict of the campaign. `more` is what the caller knows beside the report, such as that a shard is missing.
    pub(crate) fn conclusion<'a>(
        &'a self,
        is_liveness: impl Fn(&str) -> bool,
        more: Vec<Evidence<'a>>,
    ) -> Conclusion {
        let is_unsafe = |failed: &Failed| matches!(&failed.failure, Failure::Invariant(rule) if !failed.liveness && !is_liveness(rule));
        let kind =
            if self.failures.iter().any(is_unsafe) { FailureKind::Safety } else { FailureKind::Expectation };

        let evidence = self.evidence(&is_liveness).into_iter().chain(more);
        Conclusion::new(decide(evidence, &Waivers::default()), kind)
    }

    /// Names the drills that were cut off, if there are any.
    pub(crate) fn describe_cut_off(&self) -> Option<String> {
        let seeds: Vec<String> = self.cut_off.iter().map(u64::to_string).collect();
        let s = if seeds.len() == 1 { "" } else { "s" };
        (!seeds.is_empty())
            .then(|| format!("seed{s} {} began, but the campaign ended before a verdict", seeds.join(", ")))
    }

    /// What a pass does not cover, beside the warnings of its drills.
    pub(crate) fn caveats(&self) -> Vec<String> {
        let left_out = self.forgotten_expectations().map(|expect| {
    format!("random drills leave out the expectation `{expect}`; add in_fuzz = \"every\", \"some\" or \"none\" to it")
});
        left_out.chain(self.describe_changed_files()).chain(self.describe_cut_off()).collect()
    }

    /// The expectations that random drills could keep, and about which the file says nothing.
    pub(crate) fn forgotten_expectations(&self) -> impl Iterator<Item = &String> {
        self.left_out.iter().filter(|expect| !self.left_out_on_purpose.contains(expect))
    }

    /// Names the files that were replaced during the campaign or its analysis, if there are any.
    pub(crate) fn describe_changed_files(&self) -> Option<String> {
        let of_findings = self.findings().into_iter().map(|failed| failed.found?.changed_files);
        let changed = of_findings.fold(self.changed_files.clone(), ChangedFiles::union)?;
        Some(format!("{changed}, so the drills did not all test the same build; run the campaign again"))
    }

    /// Whether some drill had a fault, and ran every check.
    pub(crate) const fn has_complete_drill(&self) -> bool {
        self.basis.incomplete < self.totals.seeds
    }

    /// Why its cells keep it from passing, if they do.
    pub(crate) fn lack_of_judgement(&self) -> Option<String> {
        self.survival.lack_of_judgement(self.is_whole(), self.basis.has_waived)
    }

    pub(crate) fn lacks_crash_points(&self) -> bool {
        // A report of an earlier release has only the gap.
        let is_missed =
            self.missed_crash_points > 0 || self.unchecked.0.values().any(|gap| gap.check == CRASH_POINT);
        self.crash_points().is_some() && (!self.complete || is_missed)
    }

    /// The gaps that keep it from passing, by their reasons.
    pub(crate) fn gaps(&self) -> impl Iterator<Item = (&String, &Gap)> {
        let counts = |gap: &Gap| matches!(judge(gap.evidence(), &Waivers::default()), Ruling::Counts(_));
        self.unchecked.0.iter().filter(move |(_, gap)| counts(gap) || !self.has_complete_drill())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::analysis::campaign::{Coverage, Terms, Tested};
    use crate::model::outcome::Failure;
    use crate::model::seeds::Shard;
    use crate::model::verdict::{Cause, Verdict, decide};

    /// Results from this number on keep a campaign from passing.
    const FIRST_BAD: usize = 5;

    fn tested(seed: u64, result: usize) -> Tested {
        let mut tested = Tested { seed, ..Tested::default() };
        let why = format!("it cannot run in drill {seed}");

        match result {
            0 => {}
            1 => tested.basis.known = Some("ready".to_owned()),
            2 => tested.basis.miss_by("check", why, Some(Cause::BlockedCheck)),
            3 => tested.basis.properties.note("a goal", None, true),
            4 => tested.basis.properties.note("a goal", Some(true), true),
            5 => tested.basis.miss("check", why),
            6 => tested.void = Some(why),
            _ => {
                tested.failure = Some(Failure::Invariant(format!("rule_{result}")));
                tested.liveness = result == 7;
            }
        }
        tested.basis.judge_as_random();
        tested
    }

    /// Plays the results on shards, merges those in this order, and judges.
    fn merged(results: &[usize], order: &[u64]) -> (Verdict, Report) {
        let of = order.len() as u64;
        let shards = order.iter().map(|index| {
            let mut report = Report::new("", "", Coverage::default());
            report.shards = vec![Shard { index: index + 1, of }];
            for (seed, result) in (0..).zip(results).filter(|(seed, _)| seed % of == *index) {
                report.add(&tested(seed, *result));
            }
            report.judge(&Terms::default());
            serde_json::from_str(&serde_json::to_string(&report).unwrap()).unwrap()
        });

        let mut report = Report::merge(shards).unwrap();
        report.judge(&Terms::default());
        (decide(report.evidence(|_| false), &Waivers::default()), report)
    }

    proptest! {
        #[test]
        fn sharding_never_changes_a_verdict(
            results in proptest::collection::vec(0..9_usize, 0..6),
            order in (1..5_u64).prop_flat_map(|of| Just(Vec::from_iter(0..of)).prop_shuffle()),
        ) {
            let (verdict, whole) = merged(&results, &[0]);
            let (of_shards, sharded) = merged(&results, &order);
            prop_assert_eq!(verdict, of_shards);
            prop_assert_eq!(whole.unchecked, sharded.unchecked);
            prop_assert_eq!(whole.basis, sharded.basis);
        }

        #[test]
        fn one_bad_drill_is_enough(mut results in proptest::collection::vec(0..9_usize, 0..4), bad in FIRST_BAD..9) {
            let (before, _) = merged(&results, &[0]);
            results.push(bad);
            prop_assert!(merged(&results, &[0]).0 >= before.max(Verdict::Incomplete));
        }
    }

    #[test]
    fn excused_and_known_drills_need_a_complete_one_beside_them() {
        assert_eq!(merged(&[1, 2], &[0]).0, Verdict::Incomplete);
        assert_eq!(merged(&[1, 2, 0], &[0]).0, Verdict::Pass);
    }
}
