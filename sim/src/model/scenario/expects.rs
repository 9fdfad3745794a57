//! `[[expect]]`: what must hold, and when.

use std::time::Duration;

use super::model::{Expect, Moment, Window};
use super::scene::{Scene, moment, within_limit};
use crate::model::file::values::words;
use crate::model::file::{
    Entry, Fields, Key, Kind, Problems, Span, Table, entry_table, key, list, suggestion,
};

/// `[[expect]]`, its fact excepted.
pub const EXPECT: &[Key] = &[
    key(
        "by",
        Kind::DURATION,
        "A deadline: the fact in this expectation must hold at some moment up to this time.",
    ),
    key("within", Kind::DURATION, "Like `by`, but measured from `from`."),
    key(
        "from",
        Kind::MOMENT,
        "Starts checking at this time, when this step fires, or right after the first matching event.",
    ),
    key(
        "until",
        Kind::MOMENT,
        "Stops checking just before this time, this step, or the first matching event after `from`, so their \
         effects are not included. If that never occurs, checking stops at the time limit [default: the time \
         limit].",
    ),
    key("always", Kind::FACT, "The fact must hold at every moment. An event also requires `every`."),
    key("every", Kind::DURATION, "With an event in `always`: the event must recur, at least this often."),
    key("never", Kind::FACT, "The fact must never hold."),
    key("at_end", Kind::FACT, "The fact must hold once the cluster has recovered."),
    key("sometimes", Kind::FACT, "The fact must hold at some moment of the run."),
    key(
        IN_FUZZ,
        Kind::choice(&["every", "some", "none"]),
        "Makes `fuzz FILE` check this expectation too. It must hold in \"every\" random drill, or in \
         \"some\" drill as a goal of the campaign. With \"none\", it is left out without a warning.",
    ),
];

pub(super) const IN_FUZZ: &str = "in_fuzz";

/// In the order of the values of that key.
pub(super) const IN_FUZZ_CHOICES: [InFuzz; 3] = [InFuzz::Every, InFuzz::Some, InFuzz::LeftOutOnPurpose];

/// What random drills do with an expectation of their file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum InFuzz {
    /// They leave it out, because the file does not say otherwise.
    LeftOut,
    /// They leave it out, because the file says so.
    LeftOutOnPurpose,
    /// It has to hold in each of them.
    Every,
    /// It is a goal: it has to hold in one of them.
    Some,
}

/// Keys that say when; exactly one stands in an expectation.
pub(crate) const WINDOWS: [&str; 6] = ["by", "within", "always", "never", "at_end", "sometimes"];

/// Reads every expectation. `earliest` holds, per step, the earliest moment it can fire.
pub fn expects<S: Scene>(
    top: &Fields<'_>,
    scene: &S,
    earliest: &[Duration],
    problems: &mut Problems,
) -> Vec<Expect<S::Fact, S::Event>> {
    let tables = top.tables("expect", problems);
    tables.into_iter().filter_map(|(span, table)| expect(table, span, scene, earliest, problems)).collect()
}

fn expect<S: Scene>(
    table: &Table,
    span: Span,
    scene: &S,
    earliest: &[Duration],
    problems: &mut Problems,
) -> Option<Expect<S::Fact, S::Event>> {
    let facts = scene.facts();
    let is_event = |entry: &&Entry| scene.is_event(&entry.key) && !facts.contains(&entry.key.as_str());
    if let Some(entry) = table.entries.iter().find(is_event) {
        problems
            .add(entry.key_span, format!("`{}` is an event, not a fact", entry.key), "an event")
            .help(format!("write event = {{ {} = … }}", entry.key));
        return None;
    }
    let before = problems.len();
    let fields = Fields::open_with(table, EXPECT, &facts, "an expectation", span, problems);
    let typo = problems.len() > before;
    let from = fields.entry("from").and_then(|entry| moment(entry, scene, problems));
    let until = fields.entry("until").and_then(|entry| moment(entry, scene, problems));
    let names_step = [&from, &until].iter().any(|moment| matches!(moment, Some(Moment::Step(_))));
    let is_kept = fields
        .choice(IN_FUZZ, problems)
        .is_some_and(|choice| IN_FUZZ_CHOICES[choice] != InFuzz::LeftOutOnPurpose);
    if is_kept
        && names_step
        && let Some(entry) = fields.entry(IN_FUZZ)
    {
        problems
            .add(
                entry.key_span,
                "this expectation names a step, and random drills have other steps",
                "cannot be kept",
            )
            .help("write a time or an event for `from` and `until`, or leave `in_fuzz` out");
    }
    let every = fields.period("every", problems);
    let beside: Vec<&Entry> =
        table.entries.iter().filter(|entry| facts.contains(&entry.key.as_str())).collect();
    let given: Vec<&Entry> = WINDOWS.iter().filter_map(|name| fields.entry(name)).collect();
    let (window, fact) = match given.as_slice() {
        [] if typo => return None,
        [] => {
            problems
                .add(
                    span,
                    "an expectation has no time window",
                    "no `by`, `within`, `always`, `never`, `at_end` or `sometimes`",
                )
                .help(
                    "write for example: by = \"30s\" beside the fact, or at_end = { … } with the fact in it",
                );
            return None;
        }
        [first, second, ..] => {
            problems
                .add(second.key_span, "an expectation has two time windows", "the second")
                .also(first.key_span, "the first")
                .help("write two expectations");
            return None;
        }
        [only] if only.key == "by" => {
            let by = fields.duration("by", problems);
            within_limit(scene, by, only.node.span, "`by`", problems);
            let fact = one_fact(&beside, span, typo, scene, problems);
            (Window::By(by?), fact)
        }
        [only] if only.key == "within" => {
            let within = fields.period("within", problems);
            let fact = one_fact(&beside, span, typo, scene, problems);
            (Window::Within(within?), fact)
        }
        [only] => (window(&only.key)?, inner(only, &beside, scene, problems)),
    };
    let fact = fact.and_then(|fact| {
        let goes = goes_on(given[0], scene.happens(&fact), fields.entry("every"), problems);
        goes.then_some(fact)
    });
    let window = match every {
        Some(every) if window == Window::Always => Window::Every(every),
        _ => window,
    };
    let expect = Expect { window, from, until, fact: (), span };
    in_time(&expect, &fields, scene, earliest, problems);
    let Expect { from, until, .. } = expect;
    Some(Expect { window, from, until, fact: fact?, span })
}

/// Reports `always` with an event that does not say how often, and `every` with anything else.
fn goes_on(window: &Entry, happens: bool, every: Option<&Entry>, problems: &mut Problems) -> bool {
    match (window.key == "always" && happens, every) {
        (true, None) => {
            problems
                .add(window.key_span, "an event happens, it does not last", "`always` says nothing of an event")
                .help(
                    "add every = \"5s\" beside it for again and again, at least so often; write `sometimes` for at least once, \
                     `never` for not at all",
                );
            false
        }
        (false, Some(every)) => {
            problems
                .add(every.key_span, "`every` is about an event that goes on happening", "nothing repeats")
                .also(window.key_span, "the window")
                .help("write always = { event = { … } } beside it, or leave `every` out");
            false
        }
        (true, Some(_)) | (false, None) => true,
    }
}

fn window(name: &str) -> Option<Window> {
    match name {
        "always" => Some(Window::Always),
        "never" => Some(Window::Never),
        "at_end" => Some(Window::AtEnd),
        "sometimes" => Some(Window::Sometimes),
        _ => None,
    }
}

/// The fact inside `always = { … }` and its like.
fn inner<S: Scene>(window: &Entry, beside: &[&Entry], scene: &S, problems: &mut Problems) -> Option<S::Fact> {
    if let Some(fact) = beside.first() {
        problems
            .add(fact.key_span, format!("the fact stands beside `{}`, not in it", window.key), "move this")
            .help(format!(
                "write {} = {{ {} = … }}; only `by` and `within` have theirs beside them",
                window.key, fact.key
            ));
        return None;
    }
    let table = entry_table(window, Kind::FACT, problems)?;
    let mut found = Vec::new();
    let mut typo = false;
    for entry in &table.entries {
        let known = || scene.facts().into_iter();
        if known().any(|name| name == entry.key) {
            found.push(entry);
        } else {
            typo = true;
            let is_event = scene.is_event(&entry.key);
            let help = match is_event {
                true => {
                    format!("it is an event: write {} = {{ event = {{ {} = … }} }}", window.key, entry.key)
                }
                false => suggestion(&entry.key, known, "the facts"),
            };
            problems.add(entry.key_span, format!("unknown fact `{}`", entry.key), "not a fact").help(help);
        }
    }
    one_fact(&found, window.key_span, typo, scene, problems)
}

fn one_fact<S: Scene>(
    found: &[&Entry],
    place: Span,
    typo: bool,
    scene: &S,
    problems: &mut Problems,
) -> Option<S::Fact> {
    match found {
        [] if typo => None,
        [] => {
            problems
                .add(place, "an expectation states no fact", "no fact")
                .help(format!("the facts are {}", list(scene.facts().into_iter())));
            None
        }
        [only] => scene.fact(only, problems),
        [first, second, ..] => {
            problems
                .add(second.key_span, "an expectation states two facts", "the second")
                .also(first.key_span, "the first")
                .help("write two expectations");
            None
        }
    }
}

/// Reports windows that close before they open, or in which nothing could go wrong.
fn in_time<S: Scene>(
    expect: &Expect<(), S::Event>,
    fields: &Fields<'_>,
    scene: &S,
    earliest: &[Duration],
    problems: &mut Problems,
) {
    let Expect { window, from, until, span, .. } = expect;
    let opens = from.as_ref().and_then(|from| from.earliest(earliest));
    let (given_from, given_until) = (fields.entry("from"), fields.entry("until"));
    match window {
        Window::AtEnd => {
            for entry in [given_from, given_until].into_iter().flatten() {
                problems
                    .add(
                        entry.key_span,
                        "`at_end` is judged once, after the liveness phase",
                        format!("`{}` says nothing here", entry.key),
                    )
                    .help(format!("leave `{}` out", entry.key));
            }
            return;
        }
        Window::By(_) | Window::Within(_) if given_until.is_some() => {
            let place = given_until.map_or(*span, |entry| entry.key_span);
            problems
                .add(place, "`by`, `within` and `until` each say when it ends", "one too many")
                .help("leave `until` out, or write sometimes = { … } with the fact in it");
        }
        Window::By(by) => {
            if let (Some(opens), Some(entry)) = (opens.filter(|opens| opens >= by), given_from) {
                problems
                    .add(
                        entry.node.span,
                        format!("this must hold by {}, but is judged from {} on", words(*by), words(opens)),
                        "opens after it has closed",
                    )
                    .help("`by` counts from the start of the run; `within` counts from `from`");
            }
        }
        Window::Within(within) => {
            let Some(entry) = fields.entry("within") else { return };
            if given_from.is_none() {
                problems
                    .add(entry.key_span, "`within` counts from `from`, and there is none", "from when on?")
                    .help(format!(
                        "add for example from = {{ down = \"b\" }}; from the start of the run, that is by = \"{}\"",
                        words(*within)
                    ));
            }
            let ends = opens.unwrap_or_default().saturating_add(*within);
            within_limit(scene, Some(ends), entry.node.span, "the end of `within`,", problems);
        }
        Window::Always | Window::Every(_) | Window::Never | Window::Sometimes => {}
    }
    let opens = opens.unwrap_or_default();
    let closes = match (from, until) {
        (_, Some(Moment::At(at))) => Some(*at),
        (Some(Moment::Step(from)), Some(Moment::Step(until))) if from == until => Some(opens),
        _ => None,
    };
    if let (Some(closes), Some(entry)) = (closes.filter(|closes| *closes <= opens), given_until) {
        let (closes, opens) = (words(closes), words(opens));
        problems
            .add(
                entry.node.span,
                format!("this is judged until {closes}, but only from {opens} on"),
                "closes before it has opened",
            )
            .help("`until` counts from the start of the run, not from `from`");
    } else if let (Window::Every(every), Some(entry)) = (window, fields.entry("every"))
        && let Some(closes) = closes.or(scene.time_limit())
        && opens.saturating_add(*every) > closes
    {
        let (every, long) = (words(*every), words(closes.saturating_sub(opens)));
        problems
            .add(
                entry.node.span,
                format!("this asks for an event every {every}, and is judged for {long}"),
                "nothing could break it",
            )
            .help("choose a shorter `every`, or write `sometimes` for at least once");
    }
}
