//! Picks the lines of programs that bear on a failure. A server prints thousands, and most of them in every run.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::ordering::Gather;
use crate::model::outcome::Entry;
use crate::model::record::{BrokenRule, Detail, Event, EventKind, NoteKind};
use crate::model::scenario::DrillSpec;
use crate::model::text::say::general;

/// Lines of a node before it goes down, and before the failure.
const LAST_LINES: usize = 3;
/// Lines of each node after a fault.
const FIRST_LINES: usize = 2;
/// Lines of one shape on one node.
const REPEATS_MAX: usize = 3;
/// Lines that mention one thing that the verdict names.
const MENTIONS_MAX: usize = 16;

fn is_probe(entry: &Event, probes: &[String]) -> bool {
    probes.iter().any(|request| entry.text.contains(request))
}

/// A line without its numbers, times and names of hosts.
pub(crate) fn shape(entry: &Event, hosts: &[&str]) -> String {
    general(&entry.text, hosts).join(" ")
}

pub(crate) fn shapes(scenario: &DrillSpec, story: &[Event]) -> BTreeSet<String> {
    let hosts = scenario.host_names();
    story.iter().filter(|entry| entry.kind == EventKind::Output).map(|entry| shape(entry, &hosts)).collect()
}

/// The first line of each shape that is not `usual`, with how often it comes.
pub(crate) fn unusual(
    scenario: &DrillSpec,
    story: &[Event],
    usual: &BTreeSet<String>,
    probes: &[String],
) -> Vec<Entry> {
    let hosts = scenario.host_names();
    let mut found: BTreeMap<String, (usize, usize)> = BTreeMap::new();
    for (place, entry) in
        story.iter().enumerate().filter(|(_, it)| it.kind == EventKind::Output && !is_probe(it, probes))
    {
        found.entry(shape(entry, &hosts)).or_insert((place, 0)).1 += 1;
    }
    let mut firsts: Vec<_> =
        found.into_iter().filter(|(shape, _)| !usual.contains(shape)).map(|(_, it)| it).collect();
    firsts.sort_unstable();
    let counted = |(place, times): (usize, usize)| match &story[place] {
        entry if times > 1 => {
            Entry { text: format!("{} (and {} like it)", entry.text, times - 1), ..entry.into() }
        }
        entry => entry.into(),
    };
    firsts.into_iter().map(counted).collect()
}

/// Marks the first lines of each node after each fault, unless the node has printed their like before.
fn onsets(story: &[Event]) -> Vec<bool> {
    let mut known = BTreeSet::new();
    let mut shown: Option<BTreeMap<&Option<String>, usize>> = None;

    let mut onsets = vec![false; story.len()];
    for (entry, is_onset) in story.iter().zip(&mut onsets) {
        if matches!(entry.kind, EventKind::FaultStart(..)) {
            shown = Some(BTreeMap::new());
        }

        let is_new = entry.kind == EventKind::Output && known.insert((&entry.node, shape(entry, &[])));
        if let Some(shown) = shown.as_mut().filter(|_| is_new) {
            let lines = shown.entry(&entry.node).or_default();
            *lines += 1;
            *is_onset = *lines <= FIRST_LINES;
        }
    }
    onsets
}

/// What the drill and the machines did, the first new lines after each fault, the last lines of nodes that went down or failed, and those
/// that name what the verdict names.
pub(crate) fn telling(story: &[Event], broken: Option<&BrokenRule>, probes: &[String]) -> Vec<Entry> {
    let nodes =
        Vec::from_iter(story.iter().filter_map(|entry| entry.node.as_deref()).collect::<BTreeSet<_>>());
    let mut subjects = broken.map(|broken| subjects(&broken.fact, &nodes)).unwrap_or_default();
    // What most lines mention, such as a date, singles out none.
    subjects.retain(|subject| {
        story.iter().filter(|entry| mentions_it(&entry.text, subject)).count() <= MENTIONS_MAX
    });
    let mut wanted: BTreeMap<&str, usize> =
        broken.iter().flat_map(|broken| &broken.nodes).map(|node| (&**node, LAST_LINES)).gather();
    let mut kept = Vec::new();
    for (entry, is_onset) in story.iter().zip(onsets(story)).rev() {
        let node = entry.node.as_deref().unwrap_or_default();
        let is_kept = if entry.kind != EventKind::Output {
            if matches!(
                entry.kind,
                EventKind::Down
                    | EventKind::Left
                    | EventKind::Exit(Some(_))
                    | EventKind::Kernel(NoteKind::Killed)
            ) {
                wanted.insert(node, LAST_LINES);
            }
            entry.kind != EventKind::Boot || entry.at_us > 0
        } else if is_probe(entry, probes) {
            false
        } else if let Some(left @ 1..) = wanted
            .get_mut(node)
            .filter(|_| entry.at_us > 0 || story.last().is_some_and(|last| last.at_us == 0))
        {
            *left -= 1;
            true
        } else {
            is_onset || subjects.iter().any(|subject| mentions_it(&entry.text, subject))
        };
        kept.extend(is_kept.then(|| entry.clone()));
    }
    kept.reverse();
    // A program that its supervisor starts again may fail in the same way every second.
    let mut times: BTreeMap<(Option<String>, String), usize> = BTreeMap::new();
    kept.retain(|entry| {
        let times = times.entry((entry.node.clone(), shape(entry, &[]))).or_default();
        *times +=
            usize::from(entry.kind == EventKind::Output || matches!(entry.kind, EventKind::Exit(Some(_))));
        *times <= REPEATS_MAX || subjects.iter().any(|subject| mentions_it(&entry.text, subject))
    });
    crate::model::record::entries(&kept)
}

fn tokens(text: &str) -> Vec<&str> {
    let words = text.split(|char: char| !char.is_alphanumeric() && !['_', '-', '.'].contains(&char));
    words.map(|word| word.trim_matches('.')).filter(|word| !word.is_empty()).collect()
}

/// What a message is about: a noun with its number, as in `order 17`, or an id.
fn subjects<'a>(message: &'a str, nodes: &[&str]) -> Vec<Vec<&'a str>> {
    const NO_NOUNS: [&str; 8] = ["code", "signal", "at", "by", "to", "from", "of", "port"];
    let words = tokens(message);
    let is_number = |word: &str| word.chars().all(|char| char.is_ascii_digit());
    let numbered = words.windows(2).filter(|pair| {
        is_number(pair[1]) && !pair[0].contains(char::is_numeric) && !NO_NOUNS.contains(&pair[0])
    });
    let is_id = |word: &&&str| {
        let has_both = word.contains(char::is_alphabetic) && word.contains(char::is_numeric);
        has_both && word.len() >= 5 && !word.contains('.') && !nodes.iter().any(|node| node == *word)
    };
    numbered.map(<[&str]>::to_vec).chain(words.iter().filter(is_id).map(|id| vec![*id])).collect()
}

/// The ids that a verdict names. A noun with its number is spelt in too many ways to look for it in traffic.
pub(crate) fn ids(broken: &BrokenRule, hosts: &[&str]) -> Vec<String> {
    let ids = subjects(&broken.fact, hosts).into_iter().filter(|subject| subject.len() == 1);
    // The command of a check is no part of its message.
    let is_quoted =
        |id: &str| matches!(&broken.detail, Detail::Command { command, .. } if command.contains(id));
    ids.map(|id| id[0]).filter(|id| !is_quoted(id)).map(str::to_owned).collect()
}

fn mentions_it(line: &str, subject: &[&str]) -> bool {
    line.contains(subject[0]) && tokens(line).windows(subject.len()).any(|words| words == subject)
}
