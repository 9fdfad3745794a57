//! Runs and campaigns of any system as [`Results`], which CI reads.

use std::io::{self, Write};

use super::called::name;
use super::campaign::{Campaign, Finding as Small, again};
use super::text;
use crate::drill::{Outcome, Parting, words};
use crate::exit::Exit;
use crate::file::Span;
use crate::outcome::Failure;
use crate::results::{
    Case, Drill, Finding, Format, Place, RULES, Results, Rule, Verdict, append_summary, from_root, write,
};
use crate::say::{counted, seconds};
use crate::scenario::Scenario;
use crate::system::{System, Words};

/// Most seeds that a finding names.
const SEEDS_NAMED: usize = 10;

/// Writes results in formats that need all of them, and the summary of a job.
pub(super) fn publish(
    format: Format,
    results: &Results,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> io::Result<()> {
    write(format, results, out)?;
    append_summary(results).or_else(|why| writeln!(err, "warning: {why}"))
}

/// What a drill of this system can violate.
pub(super) fn rules<S: System>() -> Vec<Rule> {
    let words = Words::<S>::of_system();
    let invariants = words.vocabulary().all_invariants();
    let rules =
        invariants.map(|row| Rule { name: row.name, demand: row.demands, source: "", kind: "invariant" });
    rules.chain(RULES).collect()
}

/// A drill that ran.
pub(super) fn ran(scenario: &Scenario, outcome: &Outcome, again: &str) -> Case {
    let passed = outcome.is_as_told(scenario);
    let steps = |steps: &[usize]| -> Vec<(String, Span)> {
        let steps = steps.iter().map(|ix| &scenario.steps[*ix]);
        steps.map(|step| (words::step(scenario, step), step.span)).collect()
    };
    let (unfired, idle) = (steps(&outcome.unfired), steps(&outcome.idle));
    // What a defect that is known breaks is nothing to look at.
    let is_known = passed && scenario.fails.is_some();
    let drill = Drill {
        passed,
        violation: outcome.violation.as_ref().filter(|_| !is_known),
        expectations: if is_known { &[] } else { &outcome.expectations },
        // A broken invariant ends the run: what was still to come says nothing.
        unfired: if outcome.violation.is_some() { &[] } else { &unfired },
        ineffective: &idle,
        ..drill(scenario, again)
    };
    let mut facts = vec![("seed", outcome.seed.to_string()), ("digest", format!("{:016x}", outcome.digest))];
    facts.extend(scenario.fails.clone().map(|known| ("known defect", known)));
    let mut case = drill.case(facts);
    if let (None, Some(known)) = (outcome.failure(), &scenario.fails) {
        let message = format!(
            "this drill breaks `{known}`, says the file, and it passes: if the defect is fixed, remove `fails`"
        );
        case.findings.push(drill.finding("expectation", message));
    }
    case
}

/// A drill whose two runs differ.
pub(super) fn parted(scenario: &Scenario, Parting { at, happened, .. }: &Parting, again: &str) -> Case {
    let drill = drill(scenario, again);
    let [one, other] = happened.clone();
    let at = seconds(at.as_micros());
    let message = format!("two runs of one seed differ, first at {at} s");
    let details = vec![("one run", one), ("the other", other)];
    let mut case = drill.case(Vec::new());
    case.findings.push(Finding { details, ..drill.finding("not_deterministic", message) });
    case
}

/// A drill of which nothing is known but its file.
fn drill<'a>(scenario: &'a Scenario, again: &'a str) -> Drill<'a> {
    Drill {
        name: &scenario.name,
        path: text::path(scenario),
        files: &scenario.files,
        passed: false,
        violation: None,
        expectations: &[],
        unfired: &[],
        ineffective: &[],
        reproduce: again,
    }
}

/// A campaign: a case for each invariant, whether it broke or not, so that tools can show its history.
pub(super) fn campaign<S: System>(campaign: &Campaign, like: Option<&Scenario>) -> Results {
    let rules = rules::<S>();
    let reproduce = |small: &Small| {
        if campaign.corpus.is_none_or(|corpus| corpus.follows_seeds()) {
            again(small.seeds[0], like)
        } else {
            format!("{} run {}", name(), small.file.display())
        }
    };
    let case = |rule: &Rule| {
        let broke = |small: &&Small| rule_of(&small.failure) == rule.name;
        let findings = campaign.findings.iter().filter(broke);
        let findings: Vec<Finding> = findings.map(|small| finding(rule, small, reproduce(small))).collect();
        let verdict = if findings.is_empty() { Verdict::Passed } else { Verdict::Failed };
        Case {
            suite: "fuzz/invariants".to_owned(),
            name: rule.name.to_owned(),
            file: None,
            verdict,
            facts: Vec::new(),
            findings,
        }
    };
    // A file of the corpus can miss an expectation, too.
    let is_broken = |rule: &Rule| campaign.findings.iter().any(|small| rule_of(&small.failure) == rule.name);
    let cases = rules.iter().filter(|rule| rule.kind == "invariant" || is_broken(rule)).map(case).collect();
    Results {
        series: like.map_or_else(|| "fuzz".to_owned(), |like| format!("fuzz/{}", like.name)),
        exit: campaign.exit(),
        headline: campaign.headline(),
        facts: vec![
            ("seeds", campaign.seeds.to_string()),
            ("shard", campaign.shard.to_string()),
            ("played", campaign.played.to_string()),
        ],
        rules,
        cases,
    }
}

/// The name of the rule that a failure breaks.
fn rule_of(failure: &Failure) -> &str {
    match failure {
        Failure::Invariant(name) => name,
        Failure::Expectation => "expectation",
        Failure::StepNeverFired => "step_never_fired",
    }
}

/// A kind of failure.
fn finding(rule: &Rule, small: &Small, reproduce: String) -> Finding {
    let file = from_root(&small.file.to_string_lossy());
    let many = counted(small.seeds.len(), "seed");
    let named: Vec<String> = small.seeds.iter().take(SEEDS_NAMED).map(ToString::to_string).collect();
    let more = small.seeds.len().saturating_sub(SEEDS_NAMED);
    let more = if more == 0 { String::new() } else { format!(" and {more} more") };
    let mut details =
        vec![("seeds", format!("{}{more}", named.join(", "))), ("invariant", rule.demand.to_owned())];
    details.extend(small.corpus_files.iter().map(|file| ("in the corpus", from_root(file))));
    let mut message = format!("{} broke in {many}", rule.name);
    if let Some(broken) = &small.outcome.violation {
        message.push_str(&format!(": {}, but {}", broken.fact, broken.contradiction));
        details.extend([("when", format!("{} s", seconds(broken.at_us))), ("fact", broken.fact.clone())]);
        details.extend((broken.contradiction != rule.demand).then(|| ("but", broken.contradiction.clone())));
    }
    details.extend([("shrunk to", small.size()), ("kept as", file.clone())]);
    Finding {
        place: Some(Place { file, line: 1, column: 1 }),
        details,
        reproduce: Some(reproduce),
        text: Some(small.text.clone()),
        ..Finding::error(rule.name, message)
    }
}

/// A campaign that proves nothing, as two runs of one seed differ.
pub(super) fn campaign_parted<S: System>(why: &str) -> Results {
    let rule = "not_deterministic";
    Results {
        series: "fuzz".to_owned(),
        exit: Exit::NotDeterministic,
        headline: "two runs of one seed differ".to_owned(),
        facts: Vec::new(),
        rules: rules::<S>(),
        cases: vec![Case {
            suite: "fuzz/seeds".to_owned(),
            name: rule.to_owned(),
            file: None,
            verdict: Verdict::Broke,
            facts: Vec::new(),
            findings: vec![Finding::error(rule, why)],
        }],
    }
}
