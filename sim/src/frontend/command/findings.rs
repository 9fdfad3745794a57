//! Turns the failures of a campaign into files.
//!
//! The first seed of each identity is written as soon as it fails. After the campaign, seeds are grouped by cause, and one of each
//! group is shrunk, anchored, measured and recorded. Ctrl-C or the budget may end that at any stage.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use super::called::{self, is_test};
use super::explain::{Explanation, explanation};
use super::folder::Folder;
use super::text;
use crate::adapters::interface::Backend;
use crate::analysis::backend::{Drill, Halt, Play};
use crate::analysis::campaign::{
    self, CauseGroup, Causes, Draft, Failed, Found, Generator, KeptDrill, PROGRESS, Report, Suspect,
};
use crate::analysis::shrink::Symptoms;
use crate::model::file::refusal;
use crate::model::outcome::Failure;
use crate::model::record::identity;
use crate::model::scenario::stack::SETUP;
use crate::model::scenario::{FaultSet, FindingOptions, with_backend};
use crate::output::terminal::style::{FAINT, paint};
use crate::running::pool::side_by_side;
use crate::running::stop::{Allowance, Stop};

/// The seeds of one rule whose causes are looked for. Each identity gets at least one.
const SEEDS_PER_RULE: usize = 5;
const SEEDS_PER_ASSERTION: usize = 3;
/// The seeds that `run` plays for the drill of a failing cell. That drill is long, and strikes several times.
const CELL_SEEDS: u64 = 3;
/// Without a budget: the runs that one cause of a foreign system may take, and the bounds on their nominal cost. A fixed cost would leave
/// the findings of a slow stack without an anchor.
const RUNS_PER_CAUSE: u32 = 100;
const CAUSE_TAKES_MIN: Duration = Duration::from_secs(90);
const CAUSE_TAKES_MAX: Duration = Duration::from_secs(600);

/// The findings of one campaign.
pub(super) struct Findings<'a> {
    backend: &'a dyn Backend,
    generator: &'a dyn Generator,
    path: &'a Path,
    folder: Folder<'a>,
    /// The names of the files that were written during the campaign, by seed.
    early: BTreeMap<u64, String>,
    /// The nominal cost of one drill of a foreign system.
    drill_takes: Duration,
    jobs: usize,
    interrupt: Stop,
    /// Whether only the first cause of each failure is shrunk.
    shrinks_one_cause: bool,
    /// The files of the real machine that a finding has read, once one has failed again in a run from the start.
    repeated_with: Option<Vec<String>>,
    /// Whether the next finding gets its story even if its time is used up. In CI, the story is all that the user has of a run.
    owes_story: bool,
}

/// What the analysis of one failure has found.
#[derive(Default)]
struct Analysis {
    causes: Vec<CauseGroup>,
    unshrunk: Vec<(FaultSet, Vec<u64>)>,
}

impl<'a> Findings<'a> {
    pub(super) fn new(
        backend: &'a dyn Backend,
        generator: &'a dyn Generator,
        path: &'a Path,
        drill_takes: Duration,
        jobs: usize,
        interrupt: Stop,
    ) -> Self {
        let folder = Folder::new(path);
        Self {
            backend,
            generator,
            path,
            folder,
            early: BTreeMap::new(),
            drill_takes,
            jobs,
            interrupt,
            shrinks_one_cause: false,
            repeated_with: None,
            owes_story: false,
        }
    }

    pub(super) fn files_of_repeated_finding(&self) -> Option<Vec<String>> {
        self.repeated_with.clone()
    }

    /// Merges the failures of each assertion, and has only one finding shrunk for it.
    pub(super) fn keep_one_per_assertion(&mut self, report: &mut Report) {
        self.shrinks_one_cause = true;

        for failed in std::mem::take(&mut report.failures) {
            match report.failures.iter_mut().find(|first| first.has_assertion_of(&failed)) {
                Some(first) => first.absorb(failed),
                None => report.failures.push(failed),
            }
        }
    }

    /// Writes the first seed of a failure as it was drawn. Returns its path, unless it has none.
    pub(super) fn write_early(&mut self, report: &Report, failed: &Failed) -> Option<PathBuf> {
        let name = self.first_draft(report, failed)?.found.name;
        (!self.folder.lost.contains(&name)).then(|| self.folder.file(&name, "toml"))
    }

    /// Analyses all failures, within `budget`, and says on `progress` what it is at.
    pub(super) fn analyse(
        &mut self,
        report: &mut Report,
        budget: &Allowance,
        progress: &mut dyn Write,
    ) -> Result<(), Halt> {
        let announced: Vec<PathBuf> =
            self.early.values().map(|name| self.folder.file(name, "toml")).collect();
        for failed in &report.failures {
            self.write_early(report, failed);
        }

        // With several jobs, a later seed may have failed sooner than the first, and has then been written too.
        let first_seeds: BTreeSet<u64> = report.failures.iter().filter_map(Failed::first_that_ends).collect();
        for (_, name) in self.early.extract_if(.., |seed, _| !first_seeds.contains(seed)) {
            self.folder.release(&name);
        }

        if !report.failures.is_empty() && !budget.stop(&self.interrupt).is_due() {
            self.owes_story = true;
            let line = "grouping and shrinking the failures; Ctrl-C keeps them as they are, and --shrink-for sets a limit";
            writeln!(progress, "{}", paint(FAINT, line))?;
        }

        for index in 0..report.failures.len() {
            let share = &budget.share(1, report.failures.len() - index);
            let failed = &report.failures[index];
            let Analysis { causes, unshrunk } = self.causes(report, failed, share, progress)?;

            let found = match causes.first() {
                Some(group) => Some(group.found.clone()),
                None => self.without_cause(report, failed, share)?,
            };
            report.failures[index].found = found;
            report.failures[index].causes = causes;
            report.failures[index].unshrunk = unshrunk;
        }

        if self.folder.error.is_none() {
            for path in announced.iter().filter(|path| !path.exists()) {
                let line =
                    format!("{} is removed, since a finding below has the same failure", path.display());
                writeln!(progress, "{}", paint(FAINT, line))?;
            }
        }
        Ok(())
    }

    fn causes(
        &mut self,
        report: &Report,
        failed: &Failed,
        budget: &Allowance,
        progress: &mut dyn Write,
    ) -> Result<Analysis, Halt> {
        let causes = Causes { generator: self.generator, report, failed };
        let stop = budget.share(1, 3).stop(&self.interrupt);
        let mut seeds = causes.seeds(&stop);

        let identities = report.failures.iter().filter(|other| other.failure == failed.failure).count();
        let most =
            if self.shrinks_one_cause { SEEDS_PER_ASSERTION } else { SEEDS_PER_RULE.div_ceil(identities) };
        let own_seeds = seeds.iter().filter(|(seed, _)| !failed.absorbed.contains(seed)).cloned().collect();
        let mut suspects = causes.group(own_seeds, most, &stop);
        let others =
            if self.shrinks_one_cause { suspects.split_off(suspects.len().min(1)) } else { Vec::new() };

        let mut groups: Vec<(CauseGroup, Symptoms)> = Vec::new();
        for (done, suspect) in suspects.iter().enumerate() {
            if let Some(group) = same_cause(&mut groups, &suspect.needs, suspect, suspect.is_minimal) {
                group.seeds.extend(&suspect.seeds);
                continue;
            }

            let seed = suspect.seeds[0];
            let group_with = |found| {
                (
                    CauseGroup { seeds: suspect.seeds.clone(), likely: Vec::new(), found },
                    suspect.symptoms.clone(),
                )
            };
            if let Some(found) = in_other_words(report, failed, &suspect.needs) {
                self.early.remove(&seed).iter().for_each(|name| self.folder.release(name));
                groups.push(group_with(found));
                continue;
            }

            let line = format!("shrinking seed {seed}, which fails after {}", suspect.needs.explained());
            writeln!(progress, "{}", paint(FAINT, line))?;

            let mut draft = self.draft(report, failed, seed, &suspect.left_out);
            draft.set_facts(suspect.facts.clone());
            let stop = self.shrink(&mut draft, &budget.share(1, suspects.len() - done), suspect.run_takes)?;

            // Shrinking may also replace a fault by a milder one, which other seeds of this cause do not have.
            let left = draft.drill.faults();
            let needs = if left.is_within(&suspect.needs) { left } else { suspect.needs.clone() };
            // Ctrl-C keeps a finding as it is, even if more shrinking might have shown it to be a duplicate.
            let is_final = !draft.found.cut_short || self.interrupt.is_due();
            if let Some(group) = same_cause(&mut groups, &needs, suspect, is_final) {
                group.seeds.extend(&suspect.seeds);
                self.folder.release(&draft.found.name);
                continue;
            }

            if let Some(found) = in_other_words(report, failed, &needs) {
                self.folder.release(&draft.found.name);
                groups.push(group_with(found));
                continue;
            }

            draft.found.needs = Some(needs);
            groups.push(group_with(self.finish(report, failed, draft, &stop)?));
        }

        let mut groups: Vec<CauseGroup> = groups.into_iter().map(|(group, _)| group).collect();
        let mut unshrunk = Vec::new();
        for Suspect { seeds, needs, .. } in others {
            // Shrinking may have shown that the first cause needs fewer faults, and so is this one too.
            match groups
                .iter_mut()
                .find(|group| group.found.needs.as_ref().is_some_and(|own| own.is_within(&needs)))
            {
                Some(group) => group.seeds.extend(seeds),
                None => unshrunk.push((needs, seeds)),
            }
        }

        seeds.retain(|(seed, _)| unshrunk.iter().all(|(_, listed)| !listed.contains(seed)));
        for (seed, faults) in assign_others(&mut groups, seeds) {
            if let Some((_, listed)) = unshrunk.iter_mut().find(|(needs, _)| needs.is_within(&faults)) {
                listed.push(seed);
            }
        }
        Ok(Analysis { causes: groups, unshrunk })
    }

    /// The first seed of a failure whose faults could not be tested, usually for lack of time.
    fn without_cause(
        &mut self,
        report: &Report,
        failed: &Failed,
        budget: &Allowance,
    ) -> Result<Option<Found>, Halt> {
        let Some(mut draft) = self.first_draft(report, failed) else { return Ok(None) };
        let stop = self.shrink(&mut draft, budget, Duration::ZERO)?;
        self.finish(report, failed, draft, &stop).map(Some)
    }

    fn first_draft(&mut self, report: &Report, failed: &Failed) -> Option<Draft> {
        let seed = failed.first_that_ends()?;
        let mut draft =
            self.draft(report, failed, seed, &failed.left_out.get(&seed).cloned().unwrap_or_default());

        draft.set_facts(failed.first_facts.clone().unwrap_or_default());
        self.early.insert(seed, draft.found.name.clone());
        Some(draft)
    }

    /// Writes the drill of a seed.
    fn draft(&mut self, report: &Report, failed: &Failed, seed: u64, left_out: &FaultSet) -> Draft {
        let wanted = campaign::name(self.generator, report, seed, &failed.failure);
        let name = self.early.get(&seed).cloned().unwrap_or_else(|| self.folder.reserve(&wanted));
        let draft = Draft::new(self.generator, report, seed, left_out, name);

        let text = draft.found.scenario.clone() + &self.options(report).to_toml("");
        self.folder.write(&draft.found.name, "toml", &text);
        draft
    }

    /// Shrinks and anchors a drill. Returns the end of its time, of which a part is left to measure it.
    fn shrink(&self, draft: &mut Draft, budget: &Allowance, run_takes: Duration) -> Result<Stop, Halt> {
        let allowance = if let Allowance::Unlimited = budget { &usual_allowance(run_takes) } else { budget };
        let [mut shrinking, anchoring, all] = stages(&self.interrupt, allowance);
        if self.shrinks_one_cause {
            // Its budget is small, and a short drill matters most to whoever waits for the test.
            shrinking = allowance.share(2, 3).stop(&self.interrupt);
        }
        if !shrinking.is_due() {
            draft.shrink(&called::name(), &shrinking, Some(&anchoring), &self.interrupt)?;
        }

        // The slowest systems run out of time, and need the measurement most: it bounds what their findings cost to play.
        Ok(if matches!(budget, Allowance::Until(_)) { all } else { self.interrupt.clone() })
    }

    /// Measures and records a finding, and writes its files.
    fn finish(
        &mut self,
        report: &Report,
        failed: &Failed,
        mut draft: Draft,
        stop: &Stop,
    ) -> Result<Found, Halt> {
        let is_foreign = self.backend.is_foreign();

        // Shrinking keeps the work that faults have met, unless no fault is left.
        let meets_work = draft.found.meets_work && !draft.drill.faults().is_empty();
        let options = FindingOptions { meets_work, ..self.options(report) };
        let options = options.witnessed_by(&failed.identity, &draft.found.invariant);
        let drill = Arc::clone(&draft.drill);
        let unrecorded = draft.found.clone();

        let measure = || campaign::measure(&*drill, &failed.failure, &options, is_foreign, stop);

        let mut story = None;
        let mut record = || {
            let (text, files) = self.explain(&*drill, stop).map(|it| (it.text, it.files)).unzip();
            story = text;
            (!self.interrupt.is_due()).then(|| draft.record(files, &self.interrupt))
        };

        // The story or the artifact of a program repeats the set-up, which would leave the other jobs idle for seconds.
        let ((table, rate), recorded) = if self.jobs > 1 && drill.inspected().is_some() {
            side_by_side(measure, record)
        } else {
            (measure(), record())
        };

        let mut artifact = match recorded {
            None | Some(Err(Halt::Stopped(_))) => None,
            Some(recorded) => Some(recorded?),
        };
        let mut found = draft.found;

        // `progress` is a limit on real time. In a run that is near it, it may come before another failure or after it.
        let is_late = |failure: &Failure| identity::rule(failure) == PROGRESS;
        let other_failure =
            artifact.as_ref().and_then(|it| it.failure.as_ref()).filter(|it| **it != failed.failure);
        if is_foreign && other_failure.is_some_and(|other| is_late(other) || is_late(&failed.failure)) {
            found = Found { unrecorded: true, ..unrecorded.clone() };
            artifact = None;
        }
        if is_foreign && artifact.as_ref().is_some_and(|it| it.failure.as_ref() != Some(&failed.failure)) {
            // The failure of the program that the campaign began with still counts.
            let changed_files =
                drill.changed_files(&Play { stop: self.interrupt.clone(), ..Play::default() });
            found = Found { unstable: changed_files.is_none(), changed_files, ..unrecorded };
            artifact = None;
        }
        found.scenario.push_str(&table);
        // The other seeds may have run with either version of a file that changed.
        found.rate = if found.changed_files.is_none() { rate } else { None };

        // An artifact of the cluster is known by its settings.
        if is_foreign && let Some(artifact) = &mut artifact {
            artifact.scenario = with_backend(&artifact.scenario, self.backend.name());
            if identity::rule(&failed.failure) != SETUP.name {
                self.repeated_with = Some(artifact.files.keys().cloned().collect());
            }
        }

        let wanted = campaign::name(self.generator, report, found.seed, &failed.failure);
        let is_recorded = artifact.is_some();
        self.folder.finish(&wanted, &mut found, artifact);

        if is_recorded && let Some(text) = story {
            self.owes_story = false;
            found.is_explained = self.folder.write_new(&found.name, "txt", &text);
        }
        Ok(found)
    }

    /// `None` unless the drill has programs. Other systems start at once, so `explain` costs their users nothing.
    fn explain(&self, drill: &dyn Drill, end_of_budget: &Stop) -> Option<Explanation> {
        // The first story may overrun the budget by the two runs that it cannot do without. An unshrunk drill would need dozens more.
        let stop = if self.owes_story { &self.interrupt } else { end_of_budget };
        if drill.inspected().is_none() || is_test() || stop.is_due() {
            return None;
        }
        explanation(self.backend, drill, stop, end_of_budget)
    }

    fn options(&self, report: &Report) -> FindingOptions {
        // A test knows its own file.
        let mut renew = Vec::from_iter(report.like.clone().filter(|_| !is_test()));
        renew.extend(report.chosen_faults().map(|faults| format!("--faults={faults}")));
        renew.extend(self.backend.terms(report).flags.split_whitespace().map(str::to_owned));

        // A finding has been stripped of the faults of the other entries.
        let known = self.generator.options().known.iter().filter(|known| known.needs.is_none());
        let seeds = campaign::seeds_unmeasured(self.drill_takes);
        let options =
            FindingOptions::unmeasured(seeds, known.map(|known| known.text.clone()).collect(), renew);
        let backend = Some(self.backend.name().to_owned());
        FindingOptions { backend, ..options }
    }

    /// Keeps the first drill of each reason for a missed check. It is not shrunk: leaving out a restart would only give another reason.
    pub(super) fn keep_unchecked(&mut self, report: &mut Report) {
        let gaps: Vec<_> = report.gaps().map(|(reason, gap)| (reason.clone(), gap.clone())).collect();

        for (reason, mut gap) in gaps {
            let comment = format!("Not checked: {}: {}", gap.check, gap.why);
            gap.kept = Some(self.keep_example(report, "incomplete", gap.first_seed, &comment));
            report.unchecked.0.insert(reason, gap);
        }
    }

    /// Keeps one drill for each distinct exit that a `restart` policy accepted, each optional failure and each reported effect.
    pub(super) fn keep_tolerated(&mut self, report: &mut Report) {
        let mut exits = std::mem::take(&mut report.supervised_exits);
        for (exit, example) in &mut exits.0 {
            example.kept =
                Some(self.keep_example(report, "exit", example.seed, &format!("Supervised exit: {exit}")));
        }
        report.supervised_exits = exits;

        let mut failures = std::mem::take(&mut report.optional_failures);
        for (failure, example) in &mut failures.0 {
            let comment = format!("Optional failure {failure}");
            example.kept = Some(self.keep_example(report, "optional", example.seed, &comment));
        }
        report.optional_failures = failures;

        let mut effects = std::mem::take(&mut report.reported_effects);
        for (effect, example) in &mut effects.0 {
            example.kept = Some(self.keep_example(
                report,
                "reported",
                example.seed,
                &format!("Reported effect: {effect}"),
            ));
        }
        report.reported_effects = effects;
    }

    /// Keeps one drill for each distinct failure of a cell. Two bugs often fail the same check, and only the commoner one is shrunk.
    pub(super) fn keep_failing_cells(&mut self, report: &mut Report) {
        let findings: Vec<Found> = report.findings().into_iter().filter_map(|failed| failed.found).collect();

        let mut survival = std::mem::take(&mut report.survival);
        let named_examples = survival.cells.iter_mut().flat_map(|cell| {
            let cell_name = format!("{}-{}", cell.service, cell.situation.to_lowercase().replace(' ', "-"));
            cell.examples_mut().map(move |example| (format!("{cell_name}-{}", example.seed), example))
        });
        for (name, example) in named_examples {
            if let Some(found) = findings.iter().find(|found| found.seed == example.seed) {
                example.kept = Some(KeptDrill { name: found.name.clone(), scenario: found.scenario.clone() });
                continue;
            }

            let left_out = report
                .failures
                .iter()
                .find_map(|failed| failed.left_out.get(&example.seed))
                .cloned()
                .unwrap_or_default();
            let draft = Draft::new(self.generator, report, example.seed, &left_out, name);

            let options =
                FindingOptions { meets_work: example.meets_work, seeds: CELL_SEEDS, ..self.options(report) };
            let options = options.witnessed_by(&example.identity, &example.invariant);
            let scenario = draft.found.scenario + &options.to_toml("");
            example.kept = Some(KeptDrill { name: self.folder.add(&draft.found.name, &scenario), scenario });
        }
        report.survival = survival;
    }

    fn keep_example(&mut self, report: &Report, prefix: &str, seed: u64, comment: &str) -> KeptDrill {
        // `run` would fail for a step that waits in vain, and a campaign does not.
        let (drawn, _) = self.generator.drill(report.shards[0].place(report.seeds, seed), seed);
        let drill =
            report.unfired.get(&seed).and_then(|unfired| drawn.without_steps(unfired)).unwrap_or(drawn);

        let origin = campaign::origin(self.generator, report, seed);
        let text = format!("# Drawn from {origin}.\n# {}\n{}", comment.replace('\n', " "), drill.finding());
        let scenario = with_backend(&text, self.backend.name());
        KeptDrill { name: self.folder.add(&format!("{prefix}-{seed}"), &scenario), scenario }
    }

    /// Reports why files could not be written, and returns their names.
    pub(super) fn close(self, err: &mut dyn Write) -> Result<BTreeSet<String>, Halt> {
        if let Some(error) = &self.folder.error {
            let why = refusal::using(error);
            let message = format!(
                "findings cannot be kept in {}: {why}; choose another folder with --keep",
                self.path.display()
            );
            write!(err, "{}", text::error(message))?;
        }
        Ok(self.folder.lost)
    }
}

/// What one cause may take without a budget, if a run has this nominal cost.
pub(super) fn usual_allowance(run_takes: Duration) -> Allowance {
    Allowance::of_work((run_takes * RUNS_PER_CAUSE).clamp(CAUSE_TAKES_MIN, CAUSE_TAKES_MAX))
}

/// When the shrinking, the anchoring and the measuring of one finding end.
pub(super) fn stages(interrupt: &Stop, allowance: &Allowance) -> [Stop; 3] {
    [35, 80, 100].map(|percent| allowance.share(percent, 100).stop(interrupt))
}

/// The finding of another wrong history of the same service that needs these faults.
fn in_other_words(report: &Report, failed: &Failed, needs: &FaultSet) -> Option<Found> {
    let is_alike = |other: &&Failed| {
        other.failure == failed.failure
            && identity::is_of_history(&failed.failure)
            && identity::parts(&other.identity).1 == identity::parts(&failed.identity).1
    };

    let mut groups = report.failures.iter().filter(is_alike).flat_map(|other| &other.causes);
    groups.find(|group| group.found.needs.as_ref() == Some(needs)).map(|group| group.found.clone())
}

/// The group that needs these faults. Unless they are minimal, a part of them will do if the symptoms are the same.
fn same_cause<'g>(
    groups: &'g mut [(CauseGroup, Symptoms)],
    needs: &FaultSet,
    suspect: &Suspect,
    is_minimal: bool,
) -> Option<&'g mut CauseGroup> {
    groups.iter_mut().find_map(|(group, symptoms)| {
        let own = group.found.needs.as_ref()?;
        let is_part = !is_minimal && own.is_within(needs) && *symptoms == suspect.symptoms;
        (own == needs || is_part).then_some(group)
    })
}

/// Gives each seed that was not analysed to the first group whose faults it has. Returns the rest.
fn assign_others(groups: &mut [CauseGroup], mut seeds: Vec<(u64, FaultSet)>) -> Vec<(u64, FaultSet)> {
    seeds.retain(|(seed, _)| groups.iter().all(|group| !group.seeds.contains(seed)));

    for group in groups {
        let has_them =
            |faults: &FaultSet| group.found.needs.as_ref().is_some_and(|needs| needs.is_within(faults));
        group.likely = seeds.extract_if(.., |(_, faults)| has_them(faults)).map(|(seed, _)| seed).collect();
        group.seeds.sort_unstable();
    }
    seeds
}
