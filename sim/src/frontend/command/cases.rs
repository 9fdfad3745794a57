//! A campaign as cases: one for each invariant, one for each goal, one for the guard that is off, one for the seeds.
//!
//! The cases of a campaign have the same names every night, so that tools can show their history. A group of failures
//! is one finding: a bug that a hundred seeds show is one thing to look at.
//!
//! Absent: running the campaign. A single shard is not blamed for the other shards: the caller says what it demands.

use std::collections::{BTreeMap, BTreeSet};

use super::called::name;
use super::shell::quoted;
use crate::adapters::interface::Backend;
use crate::analysis::campaign::{Failed, Found, GOALS_FROM_SEEDS, Gap, KeptDrill, Report, Terms, untested};
use crate::model::exit::Exit;
use crate::model::record::basis::FAULTS;
use crate::model::record::{Conclusion, ShownExchange, ShownRace, identity};
use crate::model::seeds::Shard;
use crate::model::text::say::{self, Fact, count, moment};
use crate::model::verdict::Evidence;
use crate::output::promises::PromiseTable;
use crate::output::results::{Case, Finding, Place, RULES, Results, Rule, Verdict, WARNING, from_root};
use crate::output::survival::SurvivalTable;
use crate::output::terminal::style::plural;

/// Most seeds, and most shards, that a finding names.
const NAMED_MAX: usize = 10;

/// Findings that only campaigns have.
const OWN_RULES: [Rule; 3] = [
    Rule::of_drills("goal_missed", "a campaign eventually reaches everything that it exists to test"),
    Rule::of_drills("shard_missing", "the report of every shard of a campaign is present"),
    Rule::of_drills("sabotage_unnoticed", "some drill notices when a guard of the protocol is off"),
];

/// What a report has to cover.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Demand {
    /// The shards that it names: demanded of a campaign that was played here.
    ItsShards,
    /// Every shard of the campaign.
    EveryShard,
    /// Nothing: Ctrl-C ended the campaign. It has not passed, and findings count.
    Interrupted,
}

/// A report, with all that its verdict and its formats need.
pub(super) struct CampaignResult<'a> {
    pub(super) report: &'a Report,
    pub(super) demand: Demand,
    /// The verdict that every output shows.
    pub(super) conclusion: Conclusion,
    pub(super) terms: Terms,
    pub(super) is_foreign: bool,
    /// The folder for the drills of failures.
    pub(super) folder: &'a str,
    /// The names of those that could not be written; `None` if they were written elsewhere.
    pub(super) lost: Option<&'a BTreeSet<String>>,
    invariants: Vec<Rule>,
}

impl<'a> CampaignResult<'a> {
    pub(super) fn new(
        backend: &dyn Backend,
        report: &'a Report,
        demand: Demand,
        folder: &'a str,
        lost: Option<&'a BTreeSet<String>>,
    ) -> Self {
        let (terms, is_foreign, invariants) = (backend.terms(report), backend.is_foreign(), backend.rules());
        let undecided = Self {
            report,
            demand,
            conclusion: Conclusion::Incomplete,
            terms,
            is_foreign,
            folder,
            lost,
            invariants,
        };
        Self { conclusion: undecided.decide(), ..undecided }
    }

    /// The path of a failure's file, unless it could not be written.
    pub(super) fn path(&self, found: &Found, ending: &str) -> Option<String> {
        let is_lost = self.lost.is_some_and(|lost| lost.contains(&found.name));
        (!is_lost).then(|| format!("{}/{}.{ending}", self.folder.trim_end_matches('/'), found.name))
    }

    /// The campaign as CI reads it.
    pub(super) fn results(&self) -> Results {
        let mut cases = self.invariants();
        cases.extend(self.goals());
        cases.extend(self.report.sabotage.as_deref().map(|guard| self.noticed(guard)));
        let mut seeds = self.seeds();
        seeds.findings.extend(self.report.basis.warnings(self.report.totals.seeds).map(Finding::warning));
        seeds.findings.extend(self.report.caveats().into_iter().map(Finding::warning));
        seeds.findings.extend(self.report.failures.iter().flat_map(|failed| self.unanalysed(failed)));
        for (text, example) in self.report.tolerated() {
            let reproduce = self.command_of_example(example.kept.as_ref(), example.seed);
            seeds.findings.push(Finding { reproduce, ..Finding::warning(text) });
        }
        cases.push(seeds);
        Results {
            series: self.series(),
            exit: self.exit(),
            headline: self.headline(),
            facts: self.facts(),
            rules: self.invariants.iter().copied().chain(RULES).chain(OWN_RULES).chain([WARNING]).collect(),
            cases,
        }
    }

    /// The seeds of a failure that no finding accounts for.
    fn unanalysed(&self, failed: &Failed) -> Vec<Finding> {
        let lists = [
            (failed.unexplained(), "failed too, perhaps for another cause, and was not analysed"),
            (failed.unconfirmed.clone(), "seemed stuck too, and was not waited for"),
        ];

        let mut warnings = Vec::new();
        for (seeds, what) in lists {
            let Some(first) = seeds.first() else { continue };
            let text =
                format!("`{}`: each of these seeds {what}: {}", failed.identity, first_and_more(&seeds));
            warnings.push(Finding { reproduce: self.command_of_seed(*first), ..Finding::warning(text) });
        }
        warnings
    }

    pub(super) fn page(&self) -> String {
        crate::output::page::campaign::page_with_verdict(
            self.report,
            &self.terms,
            self.folder,
            &name(),
            self.conclusion,
        )
    }

    pub(super) fn survival(&self) -> Option<SurvivalTable> {
        SurvivalTable::new(self.report, |kept, seed| self.command_of_example(kept, seed))
    }

    fn series(&self) -> String {
        format!("fuzz/{}", self.report.profile).trim_end_matches('/').to_owned()
    }

    fn decide(&self) -> Conclusion {
        let is_liveness =
            |name: &str| self.invariants.iter().any(|rule| rule.name == name && rule.kind == "liveness");

        let mut more = Vec::from_iter(self.unnoticed().map(untested));
        more.extend(self.missing().map(|_| untested("shards")));
        more.extend((self.demand == Demand::Interrupted).then_some(Evidence::Interruption));
        self.report.conclusion(is_liveness, more)
    }

    pub(super) const fn exit(&self) -> Exit {
        self.conclusion.exit()
    }

    /// Whether a check or a crash point was left out.
    fn is_unchecked(&self) -> bool {
        let report = self.report;
        !report.has_complete_drill()
            || report.basis.unchecked() > 0
            || report.gaps().next().is_some()
            || report.lacks_crash_points()
            || report.lack_of_judgement().is_some()
    }

    /// The command that shows why a check did not run.
    pub(super) fn command_of_gap(&self, gap: &Gap) -> Option<String> {
        // Only a campaign demands an effective fault, so `run` would pass the saved drill.
        let as_campaign = if gap.check == FAULTS { self.command_of_seed(gap.first_seed) } else { None };
        as_campaign.or_else(|| self.command_of_example(gap.kept.as_ref(), gap.first_seed))
    }

    /// The command that plays a drill that is no finding.
    pub(super) fn command_of_example(&self, kept: Option<&KeptDrill>, seed: u64) -> Option<String> {
        match kept.filter(|kept| self.lost.is_some_and(|lost| !lost.contains(&kept.name))) {
            Some(kept) => {
                let file = format!("{}/{}.toml", self.folder.trim_end_matches('/'), kept.name);
                Some(format!("{} run {}", name(), quoted(&file)))
            }
            None => self.command_of_seed(seed),
        }
    }

    /// The disabled guard, if no drill of the whole campaign noticed and some should have.
    pub(super) fn unnoticed(&self) -> Option<&str> {
        let report = self.report;
        let asked = self.demand != Demand::Interrupted && report.is_whole() && report.totals.seeds > 0;
        let is_unnoticed = asked && !self.has_noticed() && self.terms.beyond_any_drill.is_none();
        report.sabotage.as_deref().filter(|_| is_unnoticed)
    }

    fn has_noticed(&self) -> bool {
        !self.report.failures.is_empty() || !self.report.basis.known.is_empty()
    }

    /// What is unknown because shards are missing that are demanded.
    pub(super) fn missing(&self) -> Option<String> {
        let report = self.report;
        let of = report.shards.first().filter(|_| self.demand == Demand::EveryShard)?.of;
        let missing =
            (1..=of).map(|index| Shard { index, of }).filter(|shard| !report.shards.contains(shard));
        let missing: Vec<Shard> = missing.collect();
        let which = match missing.as_slice() {
            [] if report.interrupted.is_empty() => return None,
            [] => {
                let shards = &report.interrupted;
                return Some(format!(
                    "{} {} did not finish, because of an interrupt",
                    noun(shards.len(), "shard"),
                    first_and_more(shards)
                ));
            }
            few if few.len() <= NAMED_MAX => format!("{} {}", noun(few.len(), "shard"), first_and_more(few)),
            [one, ..] => format!("{} of {} shards", count(missing.len() as u64), count(one.of)),
        };
        if report.seeds.is_endless() {
            return Some(format!("no result from {which}: that part of the seeds was not judged"));
        }
        let seeds: u64 = missing.iter().map(|shard| shard.count(report.seeds)).sum();
        let were = if seeds == 1 { "was" } else { "were" };
        Some(format!("no result from {which}: {} {} {were} not judged", count(seeds), noun(seeds, "seed")))
    }

    /// How many seeds were played, and of how many in the shards of this report, if they have an end: `250 of 400`.
    pub(super) fn played(&self) -> String {
        let report = self.report;
        let played = count(report.totals.seeds);
        let planned =
            report.shards.iter().map(|shard| shard.count(report.seeds)).fold(0, u64::saturating_add);
        if report.seeds.is_endless() { played } else { format!("{played} of {}", count(planned)) }
    }

    fn headline(&self) -> String {
        let Self { report, demand, .. } = *self;
        let seeds = count(report.totals.seeds);
        let mut played = format!("{seeds} {} {}", noun(report.totals.seeds, "seed"), report.seeds.source());
        if demand == Demand::Interrupted {
            played = format!("interrupted after {played}");
        }
        let mut text = match report.findings().len() {
            0 => match self.unnoticed() {
                Some(guard) => format!("{played}: nothing noticed that the guard {guard} is off"),
                None if !report.void.is_empty() || self.is_unchecked() || self.missing().is_some() => {
                    format!("{played}: nothing failed, but not everything was checked")
                }
                None => format!("{played}: {}", report.basis.held()),
            },
            groups => {
                let seeds: usize = report.failures.iter().map(|failed| failed.seeds.len()).sum();
                format!("{played}: {} failed, with {}", plural(seeds, "seed"), plural(groups, "finding"))
            }
        };
        if let Some(unplayed) =
            report.survival.describe_unplayed().filter(|_| report.is_whole() && report.failures.is_empty())
        {
            text.push_str(&format!("; {unplayed}"));
        }
        if !report.missed.is_empty() {
            text.push_str(&format!(", {} missed", plural(report.missed.len(), "goal")));
        }
        if let Some(table) = PromiseTable::new(&report.promises) {
            text.push_str(&format!("; promises: {}", table.summary()));
        }
        format!("{text} ({})", say::system(&report.backend))
    }

    /// Whether the system has more than one engine, so that it matters where a drill ran.
    pub(super) fn has_venues(&self) -> bool {
        !self.is_foreign || !self.terms.venues.is_empty()
    }

    /// A venue for people, and the flags that play a drill there.
    pub(super) fn venue<'v>(&self, venue: &'v str) -> (&'v str, &'static str) {
        self.terms.venues.get(venue).copied().unwrap_or((venue, ""))
    }

    fn facts(&self) -> Vec<Fact> {
        let report = self.report;
        let venues: Vec<_> = report
            .venues
            .iter()
            .map(|(venue, seeds)| format!("{} {}", count(*seeds), self.venue(venue).0))
            .collect();
        let mut facts = vec![
            ("version", report.version.clone()),
            ("system", say::system(&report.backend).to_owned()),
            ("profile", report.profile.clone()),
            ("seeds", report.seeds.to_string()),
            ("played", self.played()),
            ("shards", first_and_more(&report.shards)),
            ("ran on", venues.join(", ")),
            ("events", count(report.totals.events)),
            ("simulated", moment(report.totals.simulated_us)),
            ("kinds of event reached", reached(&report.coverage.events)),
            ("verbs that had an effect", reached(&report.coverage.effective)),
            ("pairs of verbs", report.coverage.pairs.len().to_string()),
        ];
        facts.extend(report.crash_points().map(|points| ("crash points", count(points))));
        facts.extend(report.chosen_faults().map(|faults| ("faults", faults)));
        facts.extend(report.sabotage.clone().map(|guard| ("guard turned off", guard)));
        facts.extend(report.basis.facts(report.totals.seeds));
        facts
    }

    /// A case for each invariant, whether it broke or not, and for other failures.
    fn invariants(&self) -> Vec<Case> {
        let failures = self.report.findings();
        let mut names: Vec<_> = self.invariants.iter().map(|rule| rule.name).collect();
        // A report of another version may name an invariant that this one does not have.
        for name in failures.iter().map(|failed| identity::rule(&failed.failure)) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        let checked = &self.report.basis.checked;
        let case = |name: &str| {
            let failed = failures.iter().filter(|failed| identity::rule(&failed.failure) == name);
            let findings: Vec<_> = failed.map(|failed| self.finding(name, failed)).collect();
            let verdict = match findings.is_empty() {
                false => Verdict::Failed,
                true if self.report.basis.known.keys().any(|known| identity::parts(known).0 == name) => {
                    Verdict::Skipped("it broke only in ways that `known` names".to_owned())
                }
                // A report of an earlier release does not say what was checked.
                true if checked.is_empty() || checked.contains_key(name) => Verdict::Passed,
                true => Verdict::Skipped("no drill checked it".to_owned()),
            };
            Case { findings, ..self.case("invariants", name, verdict) }
        };
        names.into_iter().map(case).collect()
    }

    fn case(&self, part: &str, name: &str, verdict: Verdict) -> Case {
        let (suite, name) = (format!("{}/{part}", self.series()), name.to_owned());
        Case { suite, name, file: None, verdict, facts: Vec::new(), findings: Vec::new() }
    }

    /// A case that failed, with what to do.
    fn failed(&self, part: &str, name: &str, finding: Finding, advice: &str) -> Case {
        let findings = vec![Finding { details: vec![("what to do", advice.to_owned())], ..finding }];
        Case { findings, ..self.case(part, name, Verdict::Failed) }
    }

    fn finding(&self, name: &str, failed: &Failed) -> Finding {
        let seeds = failed.seeds.len();
        let mut details = vec![("seeds", first_and_more(&failed.seeds))];
        details.extend(failed.paths().into_iter().map(|path| ("in the corpus", from_root(path))));
        let reproduce = self.command(failed);
        let Some(found) = &failed.found else {
            let demand = self.invariants.iter().find(|rule| rule.name == name);
            details.extend(demand.map(|rule| ("invariant", rule.demand.to_owned())));
            details.extend(demand.map(|rule| ("source", rule.source.to_owned())));
            return Finding {
                details,
                reproduce,
                ..Finding::error(name, format!("{name} broke in {}", plural(seeds, "seed")))
            };
        };
        let file = self.path(found, "toml").map(|file| from_root(&file));

        let mut shrunk = format!("{} to {}", plural(found.steps.0, "step"), found.steps.1);
        if !self.is_foreign || found.hosts.1 < found.hosts.0 {
            shrunk += &format!(", {} to {}", plural(found.hosts.0, "host"), found.hosts.1);
        }

        let adds_something = found.contradiction != found.invariant;
        let contradiction = if adds_something { found.contradiction.clone() } else { String::new() };
        details.extend([
            ("invariant", found.invariant.clone()),
            ("source", found.source.clone()),
            ("when", moment(found.at_us)),
            ("fact", found.fact.clone()),
            ("but", contradiction),
            ("needs", found.needs.as_ref().map(ToString::to_string).unwrap_or_default()),
            ("ran on", if self.has_venues() { self.venue(&found.venue).0.to_owned() } else { String::new() }),
            ("shrunk", shrunk),
        ]);
        details.splice(..0, ShownExchange::facts(&found.exchanges));
        details.splice(..0, found.race.iter().flat_map(ShownRace::facts));
        details.retain(|(_, value)| !value.is_empty());
        details.extend(file.clone().map(|file| ("kept as", file)));
        let message =
            format!("{name} broke in {}: {}", plural(seeds, "seed"), found.headline(&failed.failure));
        Finding {
            place: file.map(|file| Place { file, line: 1, column: 1 }),
            details,
            reproduce,
            text: Some(found.scenario.clone()),
            ..Finding::error(name, message)
        }
    }

    /// The command that plays a failure's seed as the campaign did. There is none where a corpus had a say in its drill.
    pub(super) fn command(&self, failed: &Failed) -> Option<String> {
        let seed = failed.found.as_ref().map(|found| found.seed).or(failed.seeds.first().copied())?;
        self.command_of_seed(seed)
    }

    pub(super) fn command_of_seed(&self, seed: u64) -> Option<String> {
        let like = self.report.like.as_ref().map_or_else(String::new, |like| format!(" {}", quoted(like)));
        let faults = self
            .report
            .chosen_faults()
            .map_or_else(String::new, |faults| format!(" --faults={}", quoted(&faults)));
        self.report
            .follows_seeds()
            .then(|| format!("{} fuzz{like}{faults}{} --seeds {seed}", name(), self.terms.flags))
    }

    /// A case for each goal that the campaign can reach.
    fn goals(&self) -> Vec<Case> {
        let report = self.report;
        let of_file = report
            .goals
            .iter()
            .map(|(goal, drills)| (goal.as_str(), *drills))
            .chain(report.basis.properties.goals());
        let goals = self.terms.goals.iter().copied().chain(of_file);
        let case = |(goal, drills): (&str, u64)| match drills {
            _ if report.basis.properties.has_broken(goal) => self.broken_property(goal),
            0 if report.is_whole() => {
                let why = format!("goals are required from {} seeds on", count(GOALS_FROM_SEEDS));
                self.case("goals", goal, Verdict::Skipped(why))
            }
            0 => self.case(
                "goals",
                goal,
                Verdict::Skipped("goals are required of all shards together".to_owned()),
            ),
            _ => self.case("goals", goal, Verdict::Passed),
        };
        let missed = report.missed.iter().map(|goal| {
            let message = format!("no drill of {} reached this: {goal}", count(report.totals.seeds));
            let advice = "play more seeds; if it is still never reached, the generator cannot reach it, or the code no longer does";
            self.failed("goals", goal, Finding::error("goal_missed", message), advice)
        });
        goals
            .filter(|(goal, _)| !report.missed.iter().any(|missed| missed == goal))
            .map(case)
            .chain(missed)
            .collect()
    }

    /// The case of a user's check or assertion that broke. Reaching such a goal is no success.
    fn broken_property(&self, name: &str) -> Case {
        let report = self.report;
        let mut failures = report.findings();
        failures.retain(|failed| failed.found.as_ref().is_some_and(|found| found.invariant == name));

        let findings: Vec<_> =
            failures.iter().map(|failed| self.finding(identity::rule(&failed.failure), failed)).collect();

        let verdict = if findings.is_empty() {
            Verdict::Skipped("it broke only in drills that failed in a known way, for another reason, or without a verdict".to_owned())
        } else {
            Verdict::Failed
        };
        Case { findings, ..self.case("goals", name, verdict) }
    }

    /// Whether any drill noticed that a guard was off.
    fn noticed(&self, guard: &str) -> Case {
        let (report, case) = (self.report, |verdict| self.case("sabotage", guard, verdict));
        if self.unnoticed().is_some() {
            let drills = format!("{} {}", count(report.totals.seeds), noun(report.totals.seeds, "drill"));
            let message = format!("the guard {guard} is off, and nothing noticed in {drills}");
            let advice =
                "play more seeds; if nothing ever notices, the guard is not needed or the oracles are blind";
            return self.failed("sabotage", guard, Finding::error("sabotage_unnoticed", message), advice);
        }
        match (!self.has_noticed(), self.terms.beyond_any_drill) {
            (false, _) => case(Verdict::Passed),
            (true, Some(why)) => case(Verdict::Skipped(format!("no drill can show it: {why}"))),
            (true, None) => case(Verdict::Skipped("this is required of all seeds together".to_owned())),
        }
    }

    /// Whether everything was played, and to a verdict.
    fn seeds(&self) -> Case {
        let (report, name) = (self.report, "every shard");
        if let Some(message) = self.missing() {
            let advice = "look at the job of each missing shard: it was cancelled, or it ended before it had played a seed or written its report";
            return self.failed("seeds", name, Finding::error("shard_missing", message), advice);
        }
        let stopped = || format!("stopped after {} seeds", self.played());
        let broke = match &report.refused {
            Some(why) => Finding::error("invalid_scenario", why),
            None if self.demand == Demand::Interrupted => Finding::error("interrupted", stopped()),
            None if self.conclusion == Conclusion::NotDeterministic => {
                Finding::error("not_deterministic", "a seed failed, and did not when it was played again")
            }
            None if !report.has_complete_drill() && !report.basis.known.is_empty() => Finding::error(
                "nothing_ran",
                "known failures kept every drill from running all checks; play more seeds, or fix one of them",
            ),
            None if !report.has_complete_drill() => Finding::error(
                "nothing_ran",
                "no drill had an effective fault and ran every check that its file asks for",
            ),
            None if report.failures.is_empty() && self.is_unchecked() => {
                let missed = || "not every drill ran every check that its file asks for".to_owned();
                Finding::error("nothing_ran", report.lack_of_judgement().unwrap_or_else(missed))
            }
            None => {
                return self.case(
                    "seeds",
                    name,
                    if report.complete { Verdict::Passed } else { Verdict::Skipped(stopped()) },
                );
            }
        };

        let gaps = report.gaps().map(|(_, gap)| {
            let message = format!(
                "`{}` did not run in {} {}: {}",
                gap.check,
                count(gap.drills),
                noun(gap.drills, "drill"),
                gap.why
            );
            Finding { reproduce: self.command_of_gap(gap), ..Finding::error("nothing_ran", message) }
        });
        Case {
            findings: std::iter::once(broke).chain(gaps).collect(),
            ..self.case("seeds", name, Verdict::Broke)
        }
    }
}

/// A campaign that proves nothing, as two runs of one seed differ.
pub(super) fn parted(backend: &dyn Backend, why: &str) -> Results {
    let (rule, suite) = ("not_deterministic", "fuzz/seeds".to_owned());
    let findings = vec![Finding::error(rule, why)];
    Results {
        series: "fuzz".to_owned(),
        exit: Exit::NotDeterministic,
        headline: "two runs of one seed differ".to_owned(),
        facts: Vec::new(),
        rules: backend.rules().into_iter().chain(RULES).collect(),
        cases: vec![Case {
            suite,
            name: rule.to_owned(),
            file: None,
            verdict: Verdict::Broke,
            facts: Vec::new(),
            findings,
        }],
    }
}

/// `3 of 5`: how many of these names some drill reached.
pub(super) fn reached(names: &BTreeMap<String, u64>) -> String {
    format!("{} of {}", names.values().filter(|drills| **drills > 0).count(), names.len())
}

pub(super) fn noun<N: PartialEq + From<u8>>(number: N, thing: &str) -> String {
    if number == N::from(1) { thing.to_owned() } else { format!("{thing}s") }
}

/// The first of many, and how many more there are.
pub(super) fn first_and_more(many: &[impl ToString]) -> String {
    let first: Vec<_> = many.iter().take(NAMED_MAX).map(ToString::to_string).collect();
    match many.len().saturating_sub(NAMED_MAX) {
        0 => first.join(", "),
        more => format!("{} and {} more", first.join(", "), count(more as u64)),
    }
}
