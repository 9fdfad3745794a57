//! The story of a drill: short enough to read in a minute.
//!
//! The sections are in the order in which a person asks: what was running, what was done, what failed, which rule that
//! violates and why the rule exists, who believed what, and how it came to this. The marks are those of the timeline.

use std::fmt::{self, Display};
use std::time::Duration;

use anstyle::Style;
use firedrill::terminal::style::{ASKED, BAD, FAINT, FAULT, STRONG, moment, paint, span};
use firedrill::terminal::timeline;
use firedrill::terminal::wrap::{INDENT, hanging, padded, width};

use crate::explain::{Act, Beliefs, Broken, Cast, Deadline, Story, Trouble};

/// The tombstone window and the reap memory, in suspicion timeouts: src/core/spec/gossip.md, Limits.
const TOMBSTONE_S: u64 = 10;
const MEMORY_S: u64 = 20;
/// Most actions shown; the middle ones are left out.
const ACTS_MAX: usize = 12;
/// Most further failures shown.
const ALSO_MAX: usize = 2;
/// Longest label of a belief that gets a column of its own.
const LABEL_CELLS_MAX: usize = 20;

/// A story, without its verdict, which the command adds.
#[derive(Debug)]
pub(crate) struct Page<'a> {
    /// The story.
    pub(crate) story: &'a Story,
    /// The width of the terminal.
    pub(crate) cells: usize,
}

impl Display for Page<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { story, cells, .. } = *self;
        cast(f, &story.cast, cells)?;
        acts(f, &story.acts, cells)?;
        match &story.trouble {
            Some(trouble) => self.failed(f, trouble),
            None => Ok(()),
        }
    }
}

impl Page<'_> {
    fn failed(&self, f: &mut fmt::Formatter<'_>, told: &Trouble) -> fmt::Result {
        let Self { story, cells, .. } = *self;
        trouble(f, told, cells)?;
        also(f, &story.also, cells)?;
        if let Some(broken) = &story.rule {
            rule(f, broken, cells)?;
        }
        if let Some(beliefs) = &story.beliefs {
            believed(f, beliefs, cells)?;
        }
        if !story.chain.is_empty() {
            title(f, "Events before the failure")?;
            timeline::lines(f, &story.chain, timeline::Fold::Never, cells)?;
        }
        Ok(())
    }
}

fn title(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    writeln!(f, "\n  {}", paint(STRONG, text))
}

/// A label in its column, followed by wrapped text.
fn labelled(f: &mut fmt::Formatter<'_>, label: &str, text: &str, style: Style, cells: usize) -> fmt::Result {
    let label = paint(FAINT, format!("  {label:<width$}", width = INDENT - 2));
    writeln!(f, "{label}{}", paint(style, hanging(text, INDENT, cells)))
}

/// What the timers mean, and which nodes have different ones.
fn cast(f: &mut fmt::Formatter<'_>, cast: &Cast, cells: usize) -> fmt::Result {
    if let [suspicion_ms] = cast.suspicion_timeout_ms[..] {
        let times = |factor: u64| span(Duration::from_millis(suspicion_ms.saturating_mul(factor)));
        let text = format!(
            "a silent member is dropped after {}, recorded as left after {}, forgotten {} later, and cannot return \
             below that record for {} more",
            times(1),
            times(TOMBSTONE_S),
            times(TOMBSTONE_S),
            times(MEMORY_S)
        );
        labelled(f, "silence", &text, Style::new(), cells)?;
    }
    for odd in &cast.odd {
        labelled(f, "odd", odd, Style::new(), cells)?;
    }
    Ok(())
}

/// What was done, and how nodes noticed it.
fn acts(f: &mut fmt::Formatter<'_>, acts: &[Act], cells: usize) -> fmt::Result {
    title(f, "Faults injected")?;
    if acts.is_empty() {
        return writeln!(f, "  {}", paint(FAINT, "nothing: the nodes were left alone"));
    }
    let time_cells = acts.iter().map(|act| moment(act.at_us).len()).max().unwrap_or(0);
    let indent = 2 + time_cells + 4;
    let left_out = acts.len().saturating_sub(ACTS_MAX);
    let skipped = if left_out > 1 { ACTS_MAX / 2..ACTS_MAX / 2 + left_out } else { 0..0 };
    for (position, act) in acts.iter().enumerate() {
        let gap = " ".repeat(time_cells);
        if skipped.contains(&position) {
            if position == skipped.start {
                writeln!(
                    f,
                    "  {gap}  {}",
                    paint(FAINT, format!("⋮ {left_out} more (run --verbose shows them)"))
                )?;
            }
            continue;
        }
        let time = paint(FAINT, format!("{:>time_cells$}", moment(act.at_us)));
        let mut text = act.text.clone();
        if act.times > 1 {
            text.push_str(&format!(", {} times until {}", act.times, moment(act.last_us)));
        }
        if act.without_effect {
            text.push_str(", without effect");
        }
        writeln!(f, "  {time}  {} {}", paint(FAULT, "▲"), paint(FAULT, hanging(&text, indent, cells)))?;
        for seen in &act.seen {
            writeln!(f, "  {gap}  · {}", hanging(seen, indent, cells))?;
        }
    }
    Ok(())
}

/// What failed: the two facts that contradict each other.
fn trouble(f: &mut fmt::Formatter<'_>, trouble: &Trouble, cells: usize) -> fmt::Result {
    title(f, "What failed")?;
    match trouble {
        Trouble::Invariant { oracle, at_us, fact, contradiction, .. } => {
            let what = format!("{oracle}, at {}", moment(*at_us));
            mark(f, &what, cells)?;
            labelled(f, "fact", fact, STRONG, cells)?;
            labelled(f, "but", contradiction, STRONG, cells)
        }
        Trouble::Expectation { text, at_us, seen, path, line, .. } => {
            mark(f, &format!("an expectation of the file, at {}", moment(*at_us)), cells)?;
            labelled(f, "expected", text, STRONG, cells)?;
            if let Some(seen) = seen {
                labelled(f, "but", seen, STRONG, cells)?;
            }
            let place = line.map_or_else(|| path.clone(), |line| format!("{path}:{line}"));
            labelled(f, "where", &place, FAINT, cells)
        }
        Trouble::StepNeverFired { steps } => {
            mark(
                f,
                "the drill did not go as its file says: something that should have been done never was",
                cells,
            )?;
            for step in steps {
                labelled(f, "never fired", step, STRONG, cells)?;
            }
            Ok(())
        }
    }
}

/// Other failures; a few are enough.
fn also(f: &mut fmt::Formatter<'_>, also: &[String], cells: usize) -> fmt::Result {
    let more = also.len().saturating_sub(ALSO_MAX);
    let shown = if more > 1 { ALSO_MAX } else { also.len() };
    for text in &also[..shown] {
        labelled(f, "also", text, Style::new(), cells)?;
    }
    if shown < also.len() {
        labelled(f, "", &format!("… and {more} more"), FAINT, cells)?;
    }
    Ok(())
}

/// The rule that was violated, and why it exists.
fn rule(f: &mut fmt::Formatter<'_>, broken: &Broken, cells: usize) -> fmt::Result {
    title(f, "The rule that was broken")?;
    labelled(f, "oracle", broken.oracle, Style::new(), cells)?;
    labelled(f, "rule", broken.invariant, Style::new(), cells)?;
    if let Some(why) = broken.why {
        labelled(f, "because", why, Style::new(), cells)?;
    }
    if let Some(deadline) = &broken.deadline {
        due(f, deadline, cells)?;
    }
    labelled(f, "source", broken.source, FAINT, cells)
}

fn mark(f: &mut fmt::Formatter<'_>, text: &str, cells: usize) -> fmt::Result {
    writeln!(f, "  {} {}", paint(BAD, "✗"), paint(BAD, hanging(text, 4, cells)))
}

/// What had to become true by when, and which bound says so.
fn due(f: &mut fmt::Formatter<'_>, deadline: &Deadline, cells: usize) -> fmt::Result {
    let at_us = deadline.began_us.saturating_add(deadline.within_us);
    let text = format!(
        "at {}: {} after the last fault ended, at {}",
        moment(at_us),
        span(Duration::from_micros(deadline.within_us)),
        moment(deadline.began_us)
    );
    labelled(f, "was due", &text, Style::new(), cells)?;
    labelled(f, "bound", &deadline.because, FAINT, cells)
}

/// Who believed what, by subject.
fn believed(f: &mut fmt::Formatter<'_>, beliefs: &Beliefs, cells: usize) -> fmt::Result {
    title(f, &format!("State of the nodes at {}", moment(beliefs.at_us)))?;
    let labels = beliefs.topics.iter().map(|topic| width(&topic.label)).max().unwrap_or(0);
    let labels = labels.clamp(INDENT - 4, LABEL_CELLS_MAX);
    let says = || beliefs.topics.iter().flat_map(|topic| &topic.says);
    let names = says().map(|says| width(&says.nodes.join(", "))).max().unwrap_or(0).min(LABEL_CELLS_MAX);
    let indent = 2 + labels + 2 + names + 2;
    for topic in &beliefs.topics {
        let mut label = topic.label.as_str();
        for says in &topic.says {
            let nodes = says.nodes.join(", ");
            let told = paint(FAINT, padded(label, labels));
            let nodes = if width(&nodes) <= names {
                padded(&nodes, names)
            } else {
                format!("{}\n{}", hanging(&nodes, 2 + labels + 2, cells), " ".repeat(indent - 2))
            };
            writeln!(f, "  {told}  {}  {}", paint(ASKED, nodes), hanging(&says.text, indent, cells))?;
            label = "";
        }
    }
    Ok(())
}
