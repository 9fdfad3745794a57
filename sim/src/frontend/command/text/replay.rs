//! A replay for people: whether it is the recorded run, where it diverges, what that means, and what to do.
//!
//! A [`Page`] reports one in full, a [`Line`] reports one of several.

use std::fmt::{self, Display};
use std::path::PathBuf;

use serde::Serialize;

use crate::analysis::artifact::Artifact;
use crate::analysis::backend::Outcome;
use crate::analysis::replay::{Comparison, Difference, EventDifference, FaultDifference};
use crate::frontend::command::called::divergence_advice;
use crate::model::exit::Exit;
use crate::model::outcome::{Applied, Failure};
use crate::model::record::basis::SKIPPED;
use crate::model::scenario::CHECKED;
use crate::model::scenario::stack::Stack;
use crate::model::text::say::{count, moment};
use crate::output::terminal::style::{BAD, FAINT, GOOD, STRONG, paint};
use crate::output::terminal::wrap::{hanging, labelled};

/// The version that replays.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The result for one file.
pub(crate) struct Replayed {
    /// The file, as given on the command line.
    pub(crate) file: PathBuf,
    /// The recording; `None` for a scenario that was compared with itself.
    pub(crate) recorded: Option<Artifact>,
    /// The name of its scenario.
    pub(crate) name: String,
    /// The new run.
    pub(crate) outcome: Outcome,
    /// What the comparison showed.
    pub(crate) finding: Comparison,
    /// The program and the file, quoted for a shell.
    pub(crate) words: (String, String),
}

impl Replayed {
    /// The files that the recorded run read, and that have another content now. One that this run did not read is looked for, as it
    /// may be missing, or the run may have ended before it.
    pub(crate) fn changed_files(&self) -> Vec<&str> {
        let recorded = self.recorded.iter().flat_map(|recorded| &recorded.files);
        let has_changed = |(path, hash): &(&String, &String)| {
            self.outcome
                .recording
                .files
                .get(*path)
                .map_or_else(|| !std::path::Path::new(path).exists(), |now| now != *hash)
        };
        let pinned = self.pinned_images();
        recorded
            .filter(has_changed)
            .map(|(path, _)| path.as_str())
            .filter(|path| !pinned.contains(path) && !Stack::is_image_key(path))
            .collect()
    }

    /// The images that were opened by their recorded digests.
    fn pinned_images(&self) -> Vec<&str> {
        let recorded = self.recorded.iter().flat_map(|recorded| &recorded.files);
        recorded
            .filter(|(name, hash)| {
                self.outcome.recording.files.contains_key(*hash) && !Stack::is_image_key(name)
            })
            .map(|(name, _)| name.as_str())
            .collect()
    }

    /// What limits the comparison with the recording, if anything does.
    pub(crate) fn note(&self) -> Option<&'static str> {
        if !self.recorded.as_ref()?.has_comparable_digests() {
            return Some(
                "this artifact has format 1, whose digests come from another function: its scenario was played as \
                 recorded, and compared by faults, the node of each event, and the result",
            );
        }
        matches!(self.finding, Comparison::Changed(_)).then_some(
            "a digest belongs to one version of the code: the scenario was played as recorded, and another \
             version may take another course through it",
        )
    }

    /// How the command should end if this were the only result.
    pub(crate) const fn exit(&self) -> Exit {
        match self.finding {
            Comparison::Reproduced => Exit::Pass,
            Comparison::Changed(_) => Exit::Violated,
            Comparison::NotDeterministic(_) => Exit::NotDeterministic,
        }
    }
}

/// What happened to the recorded failure in a run that differs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Change {
    /// It failed when recorded and passes now.
    Gone,
    /// It fails for the same reason, by other events.
    SameFailure,
    /// It fails for another reason.
    OtherFailure,
    /// It passed when recorded and fails now.
    Appeared,
    /// It passed and passes, by other events.
    StillPasses,
}

impl Change {
    /// The change from the recorded failure to the current one.
    pub(crate) fn of(difference: &Difference) -> Self {
        match &difference.failures {
            (Some(_), None) => Self::Gone,
            (Some(recorded), Some(now)) if recorded == now => Self::SameFailure,
            (Some(_), Some(_)) => Self::OtherFailure,
            (None, Some(_)) => Self::Appeared,
            (None, None) => Self::StillPasses,
        }
    }
}

/// One replay, reported in full.
pub(crate) struct Page<'a> {
    /// Its result.
    pub(crate) replayed: &'a Replayed,
    /// The width of the terminal.
    pub(crate) cells: usize,
}

/// One replay of several, on one line.
pub(crate) struct Line<'a> {
    /// Its result.
    pub(crate) replayed: &'a Replayed,
}

impl Display for Page<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { replayed, cells } = *self;
        let outcome = &replayed.outcome;
        let recorded = replayed.recorded.as_ref();
        writeln!(f, "{}", paint(STRONG, &replayed.name))?;
        let mut page = Lines { f, cells };
        page.line("run", &how(outcome))?;
        if let Some(recorded) = recorded {
            let path =
                if recorded.path.is_empty() { String::new() } else { format!(" from {}", recorded.path) };
            page.line(
                "recorded",
                &format!("by firedrill {}{path}, replayed by {VERSION}", recorded.firedrill),
            )?;
        }
        if let Some(note) = replayed.note() {
            page.line("note", note)?;
        }
        writeln!(page.f)?;
        match &replayed.finding {
            Comparison::Reproduced => reproduced(&mut page, replayed),
            Comparison::Changed(difference) => changed(&mut page, replayed, difference),
            Comparison::NotDeterministic(difference) => {
                let title = "NOT DETERMINISTIC: two runs of one drill differ";
                writeln!(page.f, "  {}", paint(BAD, title))?;
                writeln!(page.f)?;
                parted(page.f, difference, ["one run", "the other"], cells)?;
                let advice = divergence_advice(replayed.outcome.recording.differing_call.as_ref());
                page.advice(&advice.lines().map(str::to_owned).collect::<Vec<_>>())
            }
        }
    }
}

impl Display for Line<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let replayed = self.replayed;
        let (mark, style, verdict) = match &replayed.finding {
            Comparison::Reproduced => ("✓", GOOD, "reproduced".to_owned()),
            Comparison::Changed(difference) => {
                ("✗", BAD, format!("changed: {}{}", became(difference), at(difference)))
            }
            Comparison::NotDeterministic(difference) => {
                ("✗", BAD, format!("not deterministic{}", at(difference)))
            }
        };
        write!(f, "  {} {}  ", paint(style, mark), replayed.file.display())?;
        match &replayed.finding {
            Comparison::Reproduced => {
                let end = in_words(replayed.outcome.record.reported_failure().as_ref());
                writeln!(f, "{verdict}  {}", paint(FAINT, end))
            }
            Comparison::Changed(_) | Comparison::NotDeterministic(_) => {
                writeln!(f, "{}", paint(style, verdict))
            }
        }
    }
}

/// Labelled lines of equal width.
struct Lines<'p, 'f> {
    f: &'p mut fmt::Formatter<'f>,
    cells: usize,
}

impl Lines<'_, '_> {
    fn line(&mut self, label: &str, value: &str) -> fmt::Result {
        labelled(self.f, label, value, self.cells)
    }

    /// What to do, one item per line. An item that is a command stays on one line, so that it can be pasted.
    fn advice(&mut self, items: &[String]) -> fmt::Result {
        writeln!(self.f)?;
        writeln!(self.f, "  {}", paint(STRONG, "what to do:"))?;
        for item in items {
            writeln!(self.f, "  - {}", hanging(item, 4, self.cells))?;
        }
        Ok(())
    }
}

fn reproduced(page: &mut Lines<'_, '_>, replayed: &Replayed) -> fmt::Result {
    let outcome = &replayed.outcome;
    let compared = match &replayed.recorded {
        Some(recorded) if recorded.has_comparable_digests() => "as recorded",
        Some(_) => "as far as format 1 can be compared",
        None => "in two runs",
    };
    let title = paint(GOOD.bold(), "REPRODUCED");
    writeln!(page.f, "  {title}  fault for fault and event for event the same, {compared}")?;
    writeln!(page.f)?;
    page.line("end", &in_words(outcome.record.reported_failure().as_ref()))?;
    failure(page, outcome)?;
    page.line("events", &count(outcome.recording.trail.len() as u64))?;
    page.line("digest", &outcome.record.digest_text())?;
    changed_files(page, replayed)?;
    if outcome.record.has_passed() {
        return Ok(());
    }
    let (program, file) = &replayed.words;
    if replayed.recorded.is_none() {
        return page.advice(&[format!("{program} explain {file}")]);
    }
    let guard = replayed.recorded.as_ref().and_then(|recorded| recorded.settings.get("sabotage")?.as_str());
    let repair = match guard {
        Some(guard) => {
            format!(
                "nothing, if the run was meant to show what the guard {guard} is for: it is off in this run"
            )
        }
        None => "fix the code, and check the fix with `run` on the finding's .toml file".to_owned(),
    };
    page.advice(&[repair, format!("{program} shrink {file}")])
}

fn changed(page: &mut Lines<'_, '_>, replayed: &Replayed, difference: &Difference) -> fmt::Result {
    writeln!(page.f, "  {}", paint(BAD, format!("CHANGED: {}", became(difference))))?;
    writeln!(page.f)?;
    page.line("then", &in_words(difference.failures.0.as_ref()))?;
    if let Some(told) = replayed.recorded.as_ref().and_then(|recorded| recorded.violation.as_ref()) {
        page.line("fact", &told.fact)?;
        page.line("but", &told.contradiction)?;
    }
    page.line("now", &in_words(difference.failures.1.as_ref()))?;
    failure(page, &replayed.outcome)?;
    writeln!(page.f)?;
    parted(page.f, difference, ["recorded", "now"], page.cells)?;
    changed_files(page, replayed)?;
    page.advice(&remedies(replayed, difference))
}

fn changed_files(page: &mut Lines<'_, '_>, replayed: &Replayed) -> fmt::Result {
    const NAMED_MAX: usize = 8;
    let images = replayed.pinned_images().join(", ");
    if !images.is_empty() {
        page.line(
            "images",
            &format!(
                "{} as recorded; to try the current ones, run the scenario file",
                crate::model::text::inert::line(&images)
            ),
        )?;
    }

    let files = replayed.changed_files();
    files
        .iter()
        .take(NAMED_MAX)
        .try_for_each(|file| page.line("differs", &crate::model::text::inert::line(file)))?;
    match files.len().saturating_sub(NAMED_MAX) {
        0 => Ok(()),
        more => page.line("", &format!("and {more} more files: --format json lists them")),
    }
}

/// Why the current run failed, with its two facts.
fn failure(page: &mut Lines<'_, '_>, outcome: &Outcome) -> fmt::Result {
    if let Some(gap) = outcome.record.gap() {
        page.line(SKIPPED, &gap.text())?;
    }
    if let Some(violation) = &outcome.record.violation {
        page.line("invariant", violation.invariant)?;
        page.line("when", &format!("{} ({} µs)", moment(violation.at_us), violation.at_us))?;
        page.line("fact", &violation.fact)?;
        if violation.contradiction != violation.invariant {
            page.line("but", &violation.contradiction)?;
        }
    }
    for missed in outcome.missed() {
        page.line("expected", &missed.text)?;
        if let Some(seen) = &missed.seen {
            page.line("seen", seen)?;
        }
    }
    for (step, _) in outcome.unfired() {
        page.line("never fired", step)?;
    }
    Ok(())
}

/// Where two runs diverge: the first fault that differs, else the first event; then the digests.
pub(super) fn parted(
    f: &mut fmt::Formatter<'_>,
    difference: &Difference,
    sides: [&str; 2],
    cells: usize,
) -> fmt::Result {
    let mut page = Lines { f, cells };
    let [one, other] = sides;
    if let Some(FaultDifference { index, one: first, other: second }) = &difference.fault {
        page.line("parted", &format!("fault {} of the schedule is the first that differs", index + 1))?;
        page.line(one, &fault(first.as_ref()))?;
        page.line(other, &fault(second.as_ref()))?;
    }
    if let Some(event) = &difference.event {
        page.line("parted", &event_in_words(event, sides))?;
        if let Some(happening) = &event.happening {
            let (at, node) = (moment(happening.at_us), &happening.node);
            page.line(
                "there, now",
                &format!("at {at} ({} µs), {node}: {}", happening.at_us, happening.text),
            )?;
        }
    }
    if difference.fault.is_none() && difference.event.is_none() {
        page.line("parted", "every fault and every event agree, but the results do not")?;
    }
    page.line("digests", &format!("{} ({one})", difference.digests.0))?;
    page.line("", &format!("{} ({other})", difference.digests.1))
}

fn fault(applied: Option<&Applied>) -> String {
    applied.map_or_else(
        || "no further fault".to_owned(),
        |applied| format!("at {}, by {}: {}", moment(applied.at_us), applied.by, applied.fault),
    )
}

fn event_in_words(event: &EventDifference, [one, other]: [&str; 2]) -> String {
    let nodes = match (&event.one, &event.other) {
        (Some(first), Some(second)) if first == second => format!("on {first} in both"),
        (Some(first), Some(second)) => format!("on {first} ({one}), on {second} ({other})"),
        (Some(only), None) => format!("on {only} ({one}), over by then ({other})"),
        (None, Some(only)) => format!("over by then ({one}), on {only} ({other})"),
        (None, None) => "on no known node".to_owned(),
    };
    let number = |number: usize| count(u64::try_from(number).unwrap_or(u64::MAX));
    let (first, second) = event.events;
    format!(
        "event {} is the first that differs, of {} ({one}) and {} ({other}): {nodes}",
        number(event.index),
        number(first),
        number(second)
    )
}

/// What can be done about a change.
fn remedies(replayed: &Replayed, difference: &Difference) -> Vec<String> {
    let (program, file) = &replayed.words;
    let recorded = replayed.recorded.as_ref().map_or(VERSION, |recorded| recorded.firedrill.as_str());
    let mut items = match Change::of(difference) {
        Change::Gone => vec![
            "if the code was changed to fix this, it is fixed for this one run: keep the artifact's scenario as a \
             drill, and play other seeds too"
                .to_owned(),
            "if not, the run has only avoided the fault: look at what differs first".to_owned(),
        ],
        Change::SameFailure => vec![
            "the bug is still there, reached by other events: continue with this run".to_owned(),
            format!("{program} shrink {file}"),
        ],
        Change::OtherFailure | Change::Appeared => vec![
            "first find out whether a change in the code broke this: it is not the recorded failure".to_owned(),
            format!("{program} shrink {file}"),
        ],
        Change::StillPasses => {
            vec!["nothing is broken; if the change of behaviour is intended, record the run again".to_owned()]
        }
    };
    items.push(if !replayed.changed_files().is_empty() {
        "to see the recorded run itself, get the versions of the files that differ which it had".to_owned()
    } else if recorded == VERSION {
        "the same version number recorded and replayed this: it was another commit, or the file was edited"
            .to_owned()
    } else {
        format!("to see the recorded run itself, replay it with firedrill {recorded}")
    });
    items
}

/// What happened to the failure.
fn became(difference: &Difference) -> String {
    let (recorded, now) = (difference.failures.0.as_ref(), difference.failures.1.as_ref());
    match Change::of(difference) {
        Change::Gone => format!("the recorded failure is gone ({})", name(recorded)),
        Change::SameFailure => format!("the same failure, reached differently ({})", name(now)),
        Change::OtherFailure => format!("another failure: {} instead of {}", name(now), name(recorded)),
        Change::Appeared => format!("it passed when recorded and fails now ({})", name(now)),
        Change::StillPasses => "it still passes, but takes another course".to_owned(),
    }
}

/// Where it diverges, in one line.
fn at(difference: &Difference) -> String {
    match (&difference.fault, &difference.event) {
        (Some(fault), _) => format!(", from fault {} on", fault.index + 1),
        (None, Some(event)) => {
            format!(", from event {} on", count(u64::try_from(event.index).unwrap_or(u64::MAX)))
        }
        (None, None) => String::new(),
    }
}

fn name(failure: Option<&Failure>) -> String {
    failure.map_or_else(|| "none".to_owned(), ToString::to_string)
}

/// How a run ended.
fn in_words(failure: Option<&Failure>) -> String {
    match failure {
        None => "it passed".to_owned(),
        Some(Failure::Invariant(oracle)) if oracle == CHECKED.name => {
            "nothing failed, but a check did not run".to_owned()
        }
        Some(Failure::Invariant(oracle)) => format!("the invariant `{oracle}` broke"),
        Some(Failure::Expectation) => "an expectation did not hold".to_owned(),
        Some(Failure::StepNeverFired) => "a step never fired".to_owned(),
    }
}

/// Seed, engine, wire, ticks, guard.
fn how(outcome: &Outcome) -> String {
    let parts = [
        ("engine", "engine ", ""),
        ("wire", "", " wire"),
        ("tick_ms", "", " ms ticks"),
        ("sabotage", "the guard ", " off"),
    ];
    let part = |(name, before, after): (&str, &str, &str)| {
        let value = outcome.settings.get(name).filter(|value| !value.is_null())?;
        Some(format!(", {before}{}{after}", value.to_string().trim_matches('"')))
    };
    format!("seed {}{}", outcome.record.seed, parts.into_iter().filter_map(part).collect::<String>())
}
