//! A drill as a case.
//!
//! Absent: the order of drills and the exit code, which are the caller's.

use std::path::Path;

use miette::Diagnostic;

use super::{Case, Finding, Level, Place, Results, Rule, Verdict, from_root};
use crate::analysis::backend::StepText;
use crate::model::exit::Exit;
use crate::model::file::{Report, SourceFile, Span};
use crate::model::record::{BrokenRule, Expectation, ShownExchange, ShownRace};
use crate::model::text::say::{Fact, counted, seconds};

/// A drill that ran, and what its findings are made of.
#[derive(Debug, Clone, Copy)]
pub(crate) struct JudgedDrill<'a> {
    /// Its name.
    pub(crate) name: &'a str,
    /// The path it was read from.
    pub(crate) path: &'a str,
    /// Its files, to which spans point.
    pub(crate) files: &'a [SourceFile],
    /// Whether it ended as it should.
    pub(crate) passed: bool,
    /// The invariant that broke.
    pub(crate) violation: Option<&'a BrokenRule>,
    /// The expectations that did not hold.
    pub(crate) missed: &'a [&'a Expectation],
    /// Steps that never fired, in words, and where they stand.
    pub(crate) unfired: &'a [&'a StepText],
    /// Faults that changed nothing, in words, and where they stand, as far as that is known.
    pub(crate) ineffective: &'a [StepText],
    /// The command that shows the run again.
    pub(crate) reproduce: &'a str,
}

impl JudgedDrill<'_> {
    /// The drill as a case, with what else is true of it.
    pub(crate) fn case(&self, facts: Vec<Fact>) -> Case {
        let mut findings: Vec<Finding> =
            self.violation.iter().map(|violation| self.broken(violation)).collect();
        findings.extend(self.missed.iter().map(|expectation| self.disappointed(expectation)));
        findings.extend(self.unfired.iter().map(|(step, span)| Finding {
            place: Some(self.place(*span)),
            ..self.finding("step_never_fired", format!("never fired: {step}"))
        }));
        findings.extend(self.ineffective.iter().map(|(fault, span)| Finding {
            level: Level::Note,
            place: Some(self.place(*span)),
            reproduce: None,
            ..self.finding("fault_without_effect", format!("had no effect: {fault}"))
        }));
        let verdict = if self.passed { Verdict::Passed } else { Verdict::Failed };
        Case { facts, findings, name: self.name.to_owned(), ..case(Path::new(self.path), verdict) }
    }

    /// A finding about the whole drill.
    pub(crate) fn finding(&self, rule: &str, message: String) -> Finding {
        Finding {
            place: Some(Place::top(self.path)),
            reproduce: Some(self.reproduce.to_owned()),
            ..Finding::error(rule, message)
        }
    }

    fn place(&self, span: Span) -> Place {
        Place::of(span, self.files, self.path)
    }

    fn broken(&self, violation: &BrokenRule) -> Finding {
        let BrokenRule { oracle, invariant, source, at_us, nodes, fact, contradiction, .. } = violation;
        let at = format!("{} s", seconds(*at_us));
        // Of a rule of somebody else's system there is no page.
        let source = (!source.is_empty()).then(|| ("source", (*source).to_owned()));
        let mut details = ShownExchange::facts(violation.exchanges());
        details.extend(violation.race().into_iter().flat_map(ShownRace::facts));
        details.push(("invariant", (*invariant).to_owned()));
        details.extend(source);
        details.extend([
            ("when", format!("{at} ({at_us} µs)")),
            ("nodes", if nodes.is_empty() { "the cluster".to_owned() } else { nodes.join(", ") }),
            ("fact", fact.clone()),
        ]);
        details.extend((contradiction != invariant).then(|| ("but", contradiction.clone())));
        let message = format!("{oracle} broke at {at}: {}", violation.headline());
        Finding { nodes: nodes.clone(), details, ..self.finding(oracle, message) }
    }

    fn disappointed(&self, expectation: &Expectation) -> Finding {
        let seen = expectation.seen.as_deref().unwrap_or("this did not hold");
        Finding {
            place: Some(self.place(expectation.span)),
            details: vec![("when", format!("{} s", seconds(expectation.at_us)))],
            ..self.finding("expectation", format!("expected {}; seen: {seen}", expectation.text))
        }
    }
}

/// The result of a run of drills.
pub fn of_run(exit: Exit, rules: Vec<Rule>, cases: Vec<Case>) -> Results {
    let mut results =
        Results { series: "run".to_owned(), exit, headline: String::new(), facts: Vec::new(), rules, cases };
    let (passed, failed, skipped) = results.count();
    results.headline = match (passed, failed) {
        (0, 0) => "nothing ran".to_owned(),
        (_, 0) => format!("{} passed", counted(passed, "drill")),
        _ => format!("{failed} of {} failed", counted(passed + failed, "drill")),
    };
    if skipped > 0 {
        results.headline.push_str(&format!(", {skipped} skipped"));
    }
    results
}

/// A drill that its engine cannot express, left out of a folder.
pub fn skipped(path: &Path, problems: &Report) -> Case {
    let reason = problems.problems().first().map_or_else(|| problems.to_string(), ToString::to_string);
    case(path, Verdict::Skipped(reason))
}

/// A file that is not a valid scenario, or not one for this engine.
pub fn invalid(path: &Path, problems: &Report) -> Case {
    let findings = problems.problems().iter().map(|problem| {
        let help = problem.help().map(|help| ("help", help.to_string()));
        let place = problem.place().map_or_else(
            || Place::top(&path.to_string_lossy()),
            |(file, line, column)| Place { file: from_root(file), line, column },
        );
        Finding {
            place: Some(place),
            details: help.into_iter().collect(),
            ..Finding::error("invalid_scenario", problem.to_string())
        }
    });
    Case { findings: findings.collect(), ..case(path, Verdict::Broke) }
}

/// A drill that could not be judged, and why.
pub fn broke(path: &Path, rule: &str, why: String, reproduce: Option<String>) -> Case {
    let place = Some(Place::top(&path.to_string_lossy()));
    let finding = Finding { place, reproduce, ..Finding::error(rule, why) };
    Case { findings: vec![finding], ..case(path, Verdict::Broke) }
}

fn case(path: &Path, verdict: Verdict) -> Case {
    let file = from_root(&path.to_string_lossy());
    let (folder, name) = file.rsplit_once('/').unwrap_or((".", &file));
    Case {
        suite: folder.to_owned(),
        name: name.trim_end_matches(".toml").to_owned(),
        verdict,
        facts: Vec::new(),
        findings: Vec::new(),
        file: Some(file),
    }
}
