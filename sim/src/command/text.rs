//! Runs in words.

use std::fmt::Write as _;
use std::time::Instant;

use super::called::name;
use crate::drill::{Outcome, words};
use crate::outcome::{Entry, EntryKind, Verdict, Violation};
use crate::say::{counted, seconds};
use crate::scenario::Scenario;
use crate::terminal::style::bytes;

/// Most lines of a story that are told in full.
pub(super) const STORY_MAX: usize = 60;

/// The moment at which people began to wait.
#[expect(
    clippy::disallowed_methods,
    reason = "people are told how long it took; nothing that is simulated reads it"
)]
pub(super) fn now() -> Instant {
    Instant::now()
}

/// Where the scenario stands.
pub(super) fn path(scenario: &Scenario) -> &str {
    scenario.files.first().map_or("", |file| &file.path)
}

/// The story of a run and its verdict. Long ones are shortened unless `is_verbose`.
pub fn told(scenario: &Scenario, outcome: &Outcome, is_verbose: bool) -> String {
    let mut text = format!("{}\n  {}\n\n", scenario.name, scenario.about);
    story(&outcome.story, if is_verbose { usize::MAX } else { STORY_MAX }, &mut text);
    text.push_str(&ending(scenario, outcome));
    text
}

/// What is said of a run below its story.
pub(super) fn ending(scenario: &Scenario, outcome: &Outcome) -> String {
    let mut text = format!("\n{}", judged(scenario, outcome));
    if !outcome.history.is_empty() {
        let answered = outcome.history.iter().filter(|call| call.answer.is_some() && !call.was_refused());
        let (answered, all) = (answered.count(), outcome.history.len());
        // Writing to a string never fails.
        let _ = writeln!(text, "  clients asked {all} times and were answered {answered} times");
    }
    let stats = outcome.stats;
    // A system may not say how long its messages are.
    let sent =
        if stats.bytes_sent > 0 { format!(", {} sent", bytes(stats.bytes_sent)) } else { String::new() };
    let _ = writeln!(
        text,
        "  seed {}, {} inputs, {} messages lost{sent}, digest {:016x}",
        outcome.seed, stats.events, stats.frames_lost, outcome.digest
    );
    text.push_str(&verdict(scenario, outcome));
    if outcome.verdict() != Verdict::Pass {
        let _ = writeln!(text, "  Story:  {} explain {} --seed {}", name(), path(scenario), outcome.seed);
        let _ = writeln!(text, "  Cause:  {} why {} --seed {}", name(), path(scenario), outcome.seed);
    }
    text.push('\n');
    text
}

/// What became of the expectations of a file, and steps that did not do what they were for.
pub(super) fn judged(scenario: &Scenario, outcome: &Outcome) -> String {
    let mut text = String::new();
    // Writing to a string never fails.
    for expectation in &outcome.expectations {
        let sign = if expectation.held { '✓' } else { '✗' };
        let seen = expectation.seen.as_ref().map_or_else(String::new, |seen| format!(", {seen}"));
        let _ = writeln!(text, "  {sign} {}{seen}", expectation.text);
    }
    for (steps, what) in [(&outcome.unfired, "never fired"), (&outcome.idle, "changed nothing")] {
        for step in steps {
            let _ = writeln!(text, "  ! {} {what}", words::step(scenario, &scenario.steps[*step]));
        }
    }
    text
}

/// What happened, a line each. What repeats itself is printed once, and of a long story only the end of what nodes reported.
pub(super) fn story(entries: &[Entry], most: usize, text: &mut String) {
    let is_same = |one: &Entry, next: &Entry| {
        one.kind == EntryKind::Event && (&one.node, &one.text) == (&next.node, &next.text)
    };
    let groups: Vec<&[Entry]> = entries.chunk_by(is_same).collect();
    let mut left_out = groups.len().saturating_sub(most);
    let mut skipped = 0;
    // Writing to a string never fails.
    for group in &groups {
        let Entry { at_us, node, kind, text: what } = &group[0];
        if *kind == EntryKind::Event && left_out > 0 {
            (left_out, skipped) = (left_out - 1, skipped + 1);
            continue;
        }
        if skipped > 0 {
            let _ = writeln!(text, "             … {}; --verbose shows all", counted(skipped, "line"));
            skipped = 0;
        }
        let sign = match kind {
            EntryKind::Fault => '▲',
            EntryKind::Event => '·',
            EntryKind::Expectation => '◇',
            EntryKind::Phase => '─',
            EntryKind::Violation => '✗',
        };
        let node = node.as_deref().unwrap_or("");
        let until = group.last().map_or(0, |last| last.at_us);
        let again = match group.len() {
            1 => String::new(),
            2 => format!(", and once more at {} s", seconds(until)),
            many => format!(", and {} times more until {} s", many - 1, seconds(until)),
        };
        let _ = writeln!(text, "{:>9} s  {sign} {node:<3} {what}{again}", seconds(*at_us));
    }
}

/// How it ended.
pub(super) fn verdict(scenario: &Scenario, outcome: &Outcome) -> String {
    let known = scenario.fails.as_deref();
    match (&outcome.violation, outcome.verdict()) {
        (_, Verdict::Pass) => known.map_or_else(
            || "\n  PASS\n".to_owned(),
            |known| {
                format!(
                    "\n  FAIL  the file says that this drill breaks `{known}`, and it passes\n        \
                     If the defect is fixed, remove `fails` from the file.\n"
                )
            },
        ),
        (Some(broken), Verdict::Safety | Verdict::Liveness) => {
            let sign = if outcome.is_as_told(scenario) { "KNOWN" } else { "FAIL" };
            let seen = seen(broken, "        ");
            format!("\n  {sign}  {}: {}\n{seen}", broken.oracle, broken.invariant)
        }
        (_, Verdict::Safety | Verdict::Liveness | Verdict::Expectation) => {
            "\n  FAIL  the drill did not go as its file demands\n".to_owned()
        }
    }
}

/// What was seen, and what it contradicts where the invariant does not say it already.
pub(super) fn seen(broken: &Violation, indent: &str) -> String {
    let fact = broken.fact.replace('\n', &format!("\n{indent}      "));
    let but = Some(&broken.contradiction).filter(|but| **but != broken.invariant);
    let but = but.map_or_else(String::new, |but| format!("{indent}but   {but}\n"));
    format!("{indent}fact  {fact}\n{but}")
}

/// A drill of several, in a line.
pub(super) fn line(scenario: &Scenario, outcome: &Outcome) -> String {
    let known = scenario.fails.as_ref();
    let known = known.map_or_else(String::new, |known| format!("; breaks `{known}`, which is known"));
    format!("  ✓ {:<32} {} s simulated{known}\n", scenario.name, seconds(outcome.end.as_micros()))
}

/// Files may ask for random drills like them. Those take their time, and `run` leaves them out.
pub(super) fn left_out<'a>(scenarios: impl IntoIterator<Item = &'a Scenario>) -> String {
    let asks = |scenario: &&Scenario| scenario.campaign.is_some();
    let asking: Vec<&Scenario> = scenarios.into_iter().filter(asks).collect();
    let Some(first) = asking.first() else { return String::new() };
    let also = match asking.len() {
        1 => format!("{} asks", first.name),
        many => format!("{many} of them ask"),
    };
    format!("  {also} for random drills, too: {} fuzz {}\n", name(), path(first))
}

/// The last line of several drills.
pub(super) fn sum(passed: usize, all: usize, began: Instant) -> String {
    let verdict = if passed == all { "PASS" } else { "FAIL" };
    format!(
        "\n  {verdict}  {passed} of {} passed in {:.1} s\n",
        counted(all, "drill"),
        began.elapsed().as_secs_f64()
    )
}

/// A drill that was made small, as a file that says what it shows.
pub(super) fn kept(mut scenario: Scenario, outcome: &Outcome) -> String {
    let mut comment = outcome.violation.as_ref().map_or_else(String::new, |broken| {
        let at = seconds(broken.at_us);
        format!(
            "Breaks {}: {}.\nAt {at} s: {}, but {}.\n",
            broken.oracle, broken.invariant, broken.fact, broken.contradiction
        )
    });
    comment.push_str(&format!("How it comes to this: {} explain FILE", name()));
    if scenario.about.is_empty() {
        scenario.about = "A smaller drill.".to_owned();
    }
    scenario.to_toml(&comment)
}
