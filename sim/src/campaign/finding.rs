//! Analysis of a failure: its seed is played again, shrunk, and recorded.

use super::generator::Generator;
use super::report::{Found, Report};
use crate::artifact::Artifact;
use crate::backend::{Ended, Halt, Head, Outcome, Play, Shrink};
use crate::outcome::Failure;
use crate::stop::Stop;
use crate::{identity, replay};

/// A failure that was looked at.
#[derive(Debug)]
pub struct Finding {
    /// For the report.
    pub found: Found,
    /// The run of the smallest drill.
    pub artifact: Artifact,
}

/// Where a seed has its drill from: `seed 7 of kv.toml`.
pub(crate) fn origin(generator: &dyn Generator, report: &Report, seed: u64) -> String {
    let mut of = match &report.like {
        Some(like) => format!(" of {like}"),
        None if report.profile.is_empty() => String::new(),
        None => format!(" of profile {}", report.profile),
    };
    of.extend(report.chosen_faults().map(|faults| format!(" with --faults={faults}")));
    match generator.file(place(report, seed)) {
        Some(file) => file.display().to_string(),
        None if report.corpora.iter().any(|corpus| corpus.steered) => format!("a steered campaign{of}"),
        None if report.crash_points().is_some() => format!("run {seed} of the crash points{of}"),
        None => format!("seed {seed}{of}"),
    }
}

/// The name of its files: `views-agree-4973`.
pub(crate) fn name(generator: &dyn Generator, report: &Report, seed: u64, failure: &Failure) -> String {
    let place = place(report, seed);
    let drill =
        generator.file(place).map_or(seed.to_string(), |_| generator.drill(place, seed).0.head().name);
    format!("{}-{drill}", identity::rule(failure).replace('_', "-"))
}

fn place(report: &Report, seed: u64) -> u64 {
    report.shards[0].place(report.seeds, seed)
}

/// Plays a seed that failed once more, and looks for the smallest drill that fails alike, until `stop` is due. `program` is how the
/// command is called, and `name` replaces the usual one.
///
/// # Errors
/// Why the drill could not be played.
pub fn look(
    generator: &dyn Generator,
    report: &Report,
    (seed, failure): (u64, &Failure),
    (program, name): (&str, Option<String>),
    stop: &Stop,
) -> Result<Finding, Halt> {
    let name = name.unwrap_or_else(|| self::name(generator, report, seed, failure));
    let (drawn, venue) = generator.drill(place(report, seed), seed);
    let origin = origin(generator, report, seed);
    let shrunk = drawn.shrink(Shrink {
        seed: None,
        name: &name,
        origin: &origin,
        command: &format!("{program} run {name}.toml"),
        keep_nodes: false,
        in_campaign: true,
        stop,
        progress: &mut |_, _| (),
    });
    let as_drawn = || format!("# Drawn from {origin}.\n{}", drawn.finding());
    let (small, scenario, cut_short) = match shrunk {
        Ok(Some(shrunk)) => (shrunk.drill, shrunk.text, shrunk.ended == Ended::Stopped),
        // A seed that was too busy passes.
        Ok(None) => (drawn.clone(), as_drawn(), false),
        Err(Halt::Stopped(_)) => (drawn.clone(), as_drawn(), true),
        Err(halt) => return Err(halt),
    };
    let (before, head) = (drawn.head(), small.head());
    let outcome = small.play(&Play { record: true, ..Play::default() })?;
    let found = Found {
        seed,
        venue: venue.to_owned(),
        name,
        steps: (before.steps, head.steps),
        hosts: (before.hosts.len(), head.hosts.len()),
        scenario,
        cut_short,
        ..facts(&before, &outcome)
    };
    Ok(Finding { found, artifact: replay::record(small.text(), &head, outcome) })
}

/// The two facts that contradict each other, and the rule.
fn facts(drawn: &Head, outcome: &Outcome) -> Found {
    let found = |fact: String, contradiction: String, invariant: &str| Found {
        fact,
        contradiction,
        invariant: invariant.to_owned(),
        ..Found::default()
    };
    if let Some(broken) = &outcome.violation {
        let (source, nodes) = (broken.source.to_owned(), broken.nodes.clone());
        let facts = found(broken.fact.clone(), broken.contradiction.clone(), broken.invariant);
        Found { source, nodes, at_us: broken.at_us, ..facts }
    } else if let Some(missed) = outcome.expectations.iter().find(|result| !result.held) {
        let (seen, expects) =
            (missed.seen.clone().unwrap_or_default(), format!("{} expects {}", drawn.name, missed.text));
        Found { at_us: missed.at_us, ..found(seen, expects, "a drill goes as its file demands") }
    } else if outcome.unfired.is_empty() {
        let handled = format!("{} inputs were handled", outcome.numbers.events);
        let but = "that is out of all proportion to its size".to_owned();
        found(handled, but, "a drill is no busier than others of its size")
    } else {
        let steps: Vec<&str> = outcome.unfired.iter().map(|(step, _)| step.as_str()).collect();
        let but = "a step that never fires tests nothing".to_owned();
        found(format!("never fired: {}", steps.join("; ")), but, "every step of a drill fires")
    }
}
