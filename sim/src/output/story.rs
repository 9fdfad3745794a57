//! The story of a system's run: how it came to its end, who believed what, and which steps it takes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write as _};
use std::sync::Arc;
use std::time::Duration;

use firedrill_world::HostIx;
use serde::Serialize;
use serde_json::{Map, json};

use super::page::{Believed, Explanation, Line, LineKind, Programs};
use super::terminal::{self, processes, timeline, wrap};
use crate::analysis::backend::{Focus, Play, Story};
use crate::analysis::explain::fold::{EVENTS_MAX, fold};
use crate::analysis::explain::{Diagnosis, Restarts, is_worth_other_seeds, log};
use crate::analysis::shrink::Wanted;
use crate::analysis::why::Why;
use crate::model::clients::{self, Answer, Call, Operation};
use crate::model::ordering::OrderByKey;
use crate::model::outcome::{Entry, EntryKind};
use crate::model::record::{Beliefs, Event, EventKind, Record, entries};
use crate::model::scenario::{
    Action, Belief, CONVERGES, DrillSpec, Host, Start, Target, VERBS, VerbId, describe,
};
use crate::model::text::say::{counted, seconds};
use crate::running::drill::Driver;
use crate::running::inspect::Process;
use crate::running::pool::{Lookahead, Pool, RunRequest};
use crate::running::stop::{Allowance, Stop};

/// Of messages, and of the lines that a passing run does not print: the first ones and the last ones.
const LINES_MAX: usize = 16;
/// Frames of a thread that waits, and the processes whose threads are shown.
const FRAMES_MAX: usize = 8;
const PROCESSES_MAX: usize = 4;
/// Calls of clients that are shown.
const CALLS_MAX: usize = 12;
/// Steps, and events, that the page of `why` lists. Its lanes have the others.
const LINKS_MAX: usize = 8;
/// Seeds that show whether a failure hangs on luck.
const OTHER_SEEDS: usize = 50;
/// Their nominal cost: people wait for this.
const OTHER_SEEDS_FOR: Duration = Duration::from_secs(10);

/// Who held what for true.
#[derive(Debug, Serialize)]
struct Held<'a> {
    node: &'a str,
    subject: &'static str,
    belief: &'a str,
    since_us: u64,
}

/// What a client asked, and what it was told.
#[derive(Debug, Serialize)]
struct Asked {
    client: usize,
    asked_us: u64,
    asks: String,
    told: Option<String>,
    told_us: Option<u64>,
}

impl Asked {
    fn sentence(&self) -> String {
        let told = self.told.as_ref().zip(self.told_us).map_or_else(
            || "never answered".to_owned(),
            |(told, at_us)| format!("{told}, at {} s", seconds(at_us)),
        );
        format!("client {} {}: {told}", self.client, self.asks)
    }
}

/// A step, and what becomes of the failure without it.
#[derive(Debug, Serialize)]
struct Needed {
    step: String,
    without: Without,
}

/// What becomes of a failure without a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Without {
    Passes,
    Fails,
    /// It fails if the next step still waits for this one's moment.
    FailsLater,
}

/// What a failure takes.
#[derive(Debug, Serialize)]
struct Takes {
    steps: Vec<Needed>,
    other_seeds: usize,
    /// How many of them fail so.
    other_seeds_that_fail: usize,
}

pub(crate) fn story<S: Driver>(
    pool: Pool<S>,
    scenario: Arc<DrillSpec>,
    record: &Record,
    play: &Play,
) -> Story {
    let at_us = record.violation.as_ref().map_or(record.end.as_micros(), |broken| broken.at_us);
    let (beliefs, (key, calls)) = (beliefs(&scenario, record, at_us), calls(&scenario, record));
    let mut fields =
        Map::from_iter([("beliefs".to_owned(), json!(beliefs)), ("calls".to_owned(), json!(calls))]);
    if let Some(Focus { nodes, times_us }) = &play.focus {
        let mut lines = entries(&matters(&record.story, nodes, *times_us.end()));
        lines.retain(|entry| times_us.contains(&entry.at_us));
        fields.insert("timeline".to_owned(), json!(lines));
        let title =
            if lines.is_empty() { "No events on these nodes in this period" } else { "What happened" };
        return Story {
            text: section(title, &lines),
            has_reasons: false,
            fields,
            more: None,
            second_digest: None,
            files: BTreeMap::new(),
        };
    }
    let cause =
        Diagnosis::of(&pool, &scenario, record, play.is_for_finding, &play.stop, play.end_of_experiments());
    let second_digest = cause.as_ref().map(|cause| cause.evidence.digest);
    let files = cause.as_ref().map(|cause| cause.files.clone()).unwrap_or_default();
    let mut text = cause.as_ref().map(tell_cause).unwrap_or_default();
    let (chain, left_out) = match &cause {
        Some(cause) => {
            let story = matters(&cause.story(record), &[], at_us);
            fold(log::telling(&story, record.violation.as_ref(), &cause.evidence.probes), &[])
        }
        None => fold(entries(&matters(&record.story, &[], at_us)), concerned(record)),
    };
    let earlier = if left_out > 0 {
        format!(" ({} left out; --from and --until show them)", counted(left_out, "event"))
    } else {
        String::new()
    };
    let title = if record.has_passed() { "Events" } else { "Events before the failure" };
    text += &section(&format!("{title}{earlier}"), &chain);
    text.extend(cause.iter().map(|cause| tell_waits(&cause.waits)));
    tell_beliefs(&worth_showing::<S>(beliefs), at_us, &mut text);
    tell_calls(key, &calls, &mut text);
    let restarts = if cause.is_some() { Restarts::of(&scenario, record) } else { Restarts::default() };
    fields.extend(cause.map(|cause| ("cause".to_owned(), json!(cause))));
    let (wanted, seed) = (Wanted::of(&scenario, record).filter(|_| record.void.is_none()), record.seed);
    let other_seeds =
        if is_worth_other_seeds(&scenario, record, play.is_for_finding) { OTHER_SEEDS } else { 0 };
    let more = move |stop: &Stop, show: &mut dyn FnMut(&str)| {
        let takes = wanted.map(|wanted| {
            what_it_takes(&pool, &scenario, &restarts, (&wanted, seed), other_seeds, stop, show)
        });
        Map::from_iter([("takes".to_owned(), json!(takes))])
    };
    Story { text, has_reasons: false, fields, more: Some(Box::new(more)), second_digest, files }
}

fn section(title: &str, entries: &[Entry]) -> String {
    let lines = fmt::from_fn(|f| timeline::lines(f, entries, timeline::Fold::Never, terminal::cells()));
    format!("\n  {}\n{lines}", wrap::hanging(title, 2, terminal::cells()))
}

fn tell_cause(Diagnosis { suspects, crashes, messages, compared_with, unusual, .. }: &Diagnosis) -> String {
    let cells = terminal::cells();
    let mut text = processes::told(crashes, usize::MAX, cells);

    for suspect in suspects {
        text += &section(&suspect.title, &suspect.events);
        text.extend(suspect.notes.iter().map(|note| format!("    {}\n", wrap::hanging(note, 4, cells))));
    }

    text += &both_ends("Network messages with an id that the failure names", messages);
    if let Some(passing) = compared_with {
        text +=
            &both_ends(&format!("Log lines that a passing run lacks (the drill passes {passing})"), unusual);
    }
    text
}

fn both_ends(title: &str, lines: &[Entry]) -> String {
    match lines.len().saturating_sub(LINES_MAX) {
        _ if lines.is_empty() => String::new(),
        0 => section(title, lines),
        middle => {
            let (first, later) = lines.split_at(LINES_MAX / 2);
            section(
                &format!("{title}; {middle} in the middle are left out"),
                &[first, &later[middle..]].concat(),
            )
        }
    }
}

fn tell_waits(waits: &[Process]) -> String {
    if waits.is_empty() {
        return String::new();
    }

    let mut text = section("Threads that are waiting (they may be unrelated)", &[]);
    text += &processes::told(waits.iter().take(PROCESSES_MAX), FRAMES_MAX, terminal::cells());
    if waits.len() > PROCESSES_MAX {
        text +=
            &section(&format!("`look` shows these and {} more in full.", waits.len() - PROCESSES_MAX), &[]);
    }
    text
}

/// An answer of `why`, with the end of the story for its page.
pub(crate) fn explanation<S: Driver>(scenario: &DrillSpec, record: &Record, why: Why) -> Explanation {
    let at_us = why.failed_us;
    let (story, (_, calls)) = (happened(record, at_us), calls(scenario, record));
    let last = |kind| story.iter().rev().filter(move |entry| entry.kind == kind).take(LINKS_MAX).cloned();
    let calls = calls.iter().rev().take(CALLS_MAX);
    let calls = calls.map(|call| Entry {
        at_us: call.asked_us,
        node: None,
        kind: EntryKind::Event,
        text: call.sentence(),
    });
    let mut chain: Vec<Entry> = calls.chain(last(EntryKind::Event)).chain(last(EntryKind::Fault)).collect();
    // What was done at a moment comes before what was seen of it.
    chain.reverse();
    chain.order_by_key(|link| link.at_us);
    let mut held = worth_showing::<S>(beliefs(scenario, record, at_us));
    held.order_by_key(|held| held.subject);
    let row = |held: &Held<'_>| Believed {
        subject: held.subject.to_owned(),
        nodes: vec![held.node.to_owned()],
        text: format!("{}, since {} s", held.belief, seconds(held.since_us)),
    };
    Explanation { why, chain, beliefs: held.iter().map(row).collect(), believed_us: at_us }
}

/// What led to the end. Of a long story, what the nodes concerned saw matters most.
fn happened(record: &Record, at_us: u64) -> Vec<Entry> {
    let all = matters(&record.story, &[], at_us);
    entries(&if all.len() > EVENTS_MAX { matters(&record.story, concerned(record), at_us) } else { all })
}

/// The nodes of a failure. Where a check or an assertion noticed it says little of where it began.
fn concerned(record: &Record) -> &[String] {
    let broken = record.violation.as_ref().filter(|broken| !broken.is_named_by_user());
    broken.map_or(&[], |broken| &broken.nodes)
}

/// What the drill did, and what happened on the nodes concerned; on all, where none are named.
fn matters(entries: &[Event], nodes: &[String], until_us: u64) -> Vec<Event> {
    let matters = |entry: &&Event| {
        let of_node = |node: &String| nodes.is_empty() || nodes.contains(node);
        entry.at_us <= until_us && entry.node.as_ref().is_none_or(of_node)
    };
    entries.iter().filter(matters).cloned().collect()
}

/// The key on which answers contradict each other, and what clients asked and were told of it.
fn calls(scenario: &DrillSpec, record: &Record) -> (u64, Vec<Asked>) {
    let history = clients::operations(&record.history);
    let (key, calls): (u64, Vec<&Operation>) = match record
        .violation
        .as_ref()
        .filter(|broken| broken.oracle == CONVERGES.name)
    {
        // Such a system is not linearizable anyway, so its first stale read would say nothing of the failure.
        Some(broken) => {
            let is_named =
                |operation: &&Operation| broken.operations.contains(&(operation.client, operation.asked));
            let named: Vec<_> = history.iter().filter(is_named).collect();
            (named.first().map_or(0, |operation| operation.call.key()), named)
        }
        None => {
            let Err(found) = clients::check(&history, &|_| String::new()) else { return (0, Vec::new()) };
            let about =
                |operation: &&Operation| operation.call.key() == found.key && !operation.was_refused();
            (
                found.key,
                history.iter().filter(about).take_while(|operation| operation.asked <= found.at).collect(),
            )
        }
    };

    let call = |Operation { client, host, call, asked, answer }: &Operation| {
        let host = scenario.name_of(*host);
        let told = |answer: &Answer| match answer {
            Answer::Value(None) => "nothing is there".to_owned(),
            Answer::Value(Some(value)) => value.to_string(),
            Answer::Values(values) => format!("{} values", values.len()),
            Answer::Written | Answer::Refused | Answer::Unknown => "done".to_owned(),
        };
        Asked {
            client: *client,
            asked_us: asked.as_micros(),
            asks: match call {
                Call::Write(_, value) => format!("writes {value} on {host}"),
                Call::Read(_) => format!("reads on {host}"),
            },
            told: answer.as_ref().map(|(_, answer)| told(answer)),
            told_us: answer.as_ref().map(|(at, _)| at.as_micros()),
        }
    };
    (key, calls.into_iter().map(call).collect())
}

fn tell_calls(key: u64, calls: &[Asked], text: &mut String) {
    if calls.is_empty() {
        return;
    }
    // Writing to a string never fails.
    let _ = writeln!(text, "\n  The clients' history of key {key}");
    let left_out = calls.len().saturating_sub(CALLS_MAX);
    if left_out > 0 {
        let _ = writeln!(text, "             … {left_out} earlier calls");
    }
    for call in &calls[left_out..] {
        let _ = writeln!(text, "{:>9} s  {}", seconds(call.asked_us), call.sentence());
    }
}

/// What each node held for true at that moment.
fn beliefs<'a>(scenario: &'a DrillSpec, record: &'a Record, at_us: u64) -> Vec<Held<'a>> {
    let of_host = |(host, beliefs): (&'a Host, &'a Beliefs)| {
        beliefs.iter().filter_map(move |(subject, changes)| {
            let (since_us, belief) = changes.iter().rev().find(|(since_us, _)| *since_us <= at_us)?;
            // Some have nothing to say.
            (!belief.is_empty()).then_some(Held { node: &host.name, subject, belief, since_us: *since_us })
        })
    };
    let of_host = |(host, beliefs): (&'a Host, &'a Beliefs)| match down_since(host, record, at_us) {
        // Whoever is down believes nothing.
        Some(since_us) => vec![Held { node: &host.name, subject: "process", belief: "down", since_us }],
        None => of_host((host, beliefs)).collect(),
    };
    scenario.hosts.iter().zip(&record.beliefs).flat_map(of_host).collect()
}

/// That a program is ready goes without saying, so most stacks have no state to show.
fn worth_showing<S: Driver>(mut beliefs: Vec<Held<'_>>) -> Vec<Held<'_>> {
    if S::isolation().is_some() {
        let ready = Belief::Truth(true).say(|_| "");
        beliefs.retain(|held| held.subject != "ready" || held.belief != ready);
    }
    beliefs
}

/// Since when a host's process has been down, if it is at that moment.
fn down_since(host: &Host, record: &Record, at_us: u64) -> Option<u64> {
    let of_process = |entry: &&Event| {
        entry.at_us <= at_us
            && entry.node.as_ref() == Some(&host.name)
            && (entry.kind == EventKind::Boot || entry.kind.ends_boot())
    };
    let last = record.story.iter().rev().find(of_process)?;
    last.kind.ends_boot().then_some(last.at_us)
}

fn tell_beliefs(beliefs: &[Held<'_>], at_us: u64, text: &mut String) {
    if beliefs.is_empty() {
        return;
    }
    // Writing to a string never fails.
    let _ = writeln!(text, "\n  State of the nodes at {} s", seconds(at_us));
    let width = beliefs.iter().map(|held| held.node.chars().count()).fold(6, usize::max);
    for of_node in beliefs.chunk_by(|one, next| one.node == next.node) {
        for (ix, Held { node, subject, belief, since_us }) in of_node.iter().enumerate() {
            let name = if ix == 0 { node } else { "" };
            let _ = writeln!(text, "    {name:<width$} {subject} {belief}, since {} s", seconds(*since_us));
        }
    }
}

/// The drill with a step that does nothing at its moment, if the next one waits from then on.
fn in_vain(scenario: &DrillSpec, ix: usize) -> Option<DrillSpec> {
    scenario.steps.get(ix + 1).filter(|next| !matches!(next.start, Start::At(_)))?;
    let nobody_is_paused = !scenario.steps.iter().any(|step| step.action.does(VerbId::Pause));
    let resume = VERBS.iter().find(|verb| verb.id() == VerbId::Resume).filter(|_| nobody_is_paused)?;
    let mut idle = scenario.clone();
    idle.steps[ix].action = Action::new(resume).with("target", Target::Hosts(vec![HostIx(0)]));
    idle.steps[ix].lasts = None;
    Some(idle)
}

/// Plays the drill without each of its steps, and with other seeds.
/// Gives each line of its text to `show` as soon as that is known.
fn what_it_takes<S: Driver>(
    pool: &Pool<S>,
    scenario: &DrillSpec,
    restarts: &Restarts,
    (wanted, seed): (&Wanted, u64),
    other_seeds: usize,
    stop: &Stop,
    show: &mut dyn FnMut(&str),
) -> Takes {
    show("\n  What the failure needs\n");
    let mut runs = Lookahead::new(pool, stop);
    let without_step =
        |ix| RunRequest::new(restarts.without(scenario, &BTreeSet::from([ix])).with_seed(seed));

    let mut steps = Vec::new();
    for (ix, step) in scenario.steps.iter().enumerate() {
        // What cannot be played does not fail.
        let mut fails = |request: RunRequest| {
            let played = runs.play(&request, &mut (ix + 1..scenario.steps.len()).map(without_step));
            played.is_ok_and(|record| wanted.is(&request.scenario, &record))
        };
        let without = if fails(without_step(ix)) {
            Without::Fails
        } else if in_vain(scenario, ix).is_some_and(|idle| fails(RunRequest::new(idle.with_seed(seed)))) {
            Without::FailsLater
        } else {
            Without::Passes
        };
        if stop.is_due() {
            break;
        }
        let step = describe::step(scenario, step);
        let comes = match without {
            Without::Fails => "it still fails",
            Without::FailsLater => "it still fails, if the next step waits for this moment",
            Without::Passes => "this failure does not occur",
        };
        show(&format!("    without {step}: {comes}\n"));
        steps.push(Needed { step, without });
    }

    // Only neighbouring seeds share a set-up.
    let first = if scenario.has_setup() { seed } else { 0 };
    let offsets =
        (0..).map(|index| first.wrapping_add(index).wrapping_sub(seed)).filter(|offset| *offset != 0);
    let requests = offsets.take(other_seeds).map(|offset| RunRequest::new(scenario.neighbour(seed, offset)));

    let mut takes = Takes { steps, other_seeds: 0, other_seeds_that_fail: 0 };
    for (request, played) in
        Lookahead::new(pool, &Allowance::of_work(OTHER_SEEDS_FOR).stop(stop)).batch(requests)
    {
        let Ok(record) = played else { break };
        takes.other_seeds += 1;
        takes.other_seeds_that_fail += usize::from(wanted.is(&request.scenario, &record));
    }

    if takes.other_seeds > 0 {
        let seeds = counted(takes.other_seeds, "other seed");
        show(&format!("    with {seeds}: the same failure in {}\n", takes.other_seeds_that_fail));
    }
    takes
}

/// What the page shows of a diagnosis and of its run.
pub(crate) fn page_of_programs<'a>(
    diagnosis: &'a Diagnosis,
    scenario: &DrillSpec,
    story: &'a [Event],
    history: &[clients::Entry],
) -> Programs<'a> {
    let hosts = scenario.host_names();
    let line = |entry: &'a Event| Line {
        at_us: entry.at_us,
        lane: hosts.iter().position(|host| Some(*host) == entry.node.as_deref()),
        kind: match &diagnosis.usual {
            _ if entry.kind.is_fault() || entry.kind == EventKind::Violation => LineKind::Fault,
            _ if entry.kind != EventKind::Output => LineKind::Simulated,
            Some(usual) if !usual.contains(&log::shape(entry, &hosts)) => LineKind::Unusual,
            Some(_) | None => LineKind::Printed,
        },
        text: &entry.text,
    };
    let mut lines: Vec<Line<'a>> = story.iter().map(line).collect();
    lines.order_by_key(|line| line.at_us);
    let cause = serde_json::to_value(diagnosis).unwrap_or_default();
    Programs::new(&lines, (history, &diagnosis.named), &diagnosis.evidence.syncs, cause)
}
