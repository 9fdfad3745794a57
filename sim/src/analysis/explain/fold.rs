//! Shortens a long story. A failure often ends in the same retry for a minute, and what began it came right after a fault.

use std::collections::BTreeMap;

use crate::model::outcome::{Entry, EntryKind};
use crate::model::text::say::general;

/// A story with no more events than this is shown whole.
pub(crate) const EVENTS_MAX: usize = 60;
/// Half of those are for the end, and the faults share the others, within these bounds for each.
const LAST_EVENTS: usize = EVENTS_MAX / 2;
const AFTER_A_FAULT: (usize, usize) = (2, 12);
/// How often the end shows one and the same line.
const IDENTICAL_MAX: usize = 2;

/// Keeps the first events of each kind after each fault, and the last ones of the `concerned` nodes, or of all if there is none.
/// Returns them with all that the drill did, and the number of events that are left out.
pub(crate) fn fold(story: Vec<Entry>, concerned: &[String]) -> (Vec<Entry>, usize) {
    let is_event = |entry: &Entry| entry.kind == EntryKind::Event;
    if story.iter().filter(|entry| is_event(entry)).count() <= EVENTS_MAX {
        return (story, 0);
    }

    let mut is_kept: Vec<bool> = story.iter().map(|entry| !is_event(entry)).collect();
    keep_last(&story, concerned, &mut is_kept);

    let faults: Vec<usize> =
        (0..story.len()).filter(|place| story[*place].kind == EntryKind::Fault).collect();
    let share = ((EVENTS_MAX - LAST_EVENTS) / faults.len().max(1)).clamp(AFTER_A_FAULT.0, AFTER_A_FAULT.1);

    // The lines that are left out count towards the first one of their kind that is shown since the last fault.
    let mut folded: Vec<(Entry, usize)> = Vec::new();
    let mut shown: BTreeMap<(Option<String>, Vec<String>), usize> = BTreeMap::new();
    let mut room = if faults.is_empty() { share } else { 0 };
    let mut left_out = 0;

    for (entry, is_kept) in story.into_iter().zip(is_kept) {
        if entry.kind == EntryKind::Fault {
            shown.clear();
            room = share;
        }
        if !is_event(&entry) {
            folded.push((entry, 0));
            continue;
        }

        let shape = general(&entry.text, &[]).iter().map(ToString::to_string).collect();
        let kind = (entry.node.clone(), shape);
        let first = shown.get(&kind).copied();

        if is_kept || first.is_none() && room > 0 {
            room = room.saturating_sub(first.is_none().into());
            shown.entry(kind).or_insert(folded.len());
            folded.push((entry, 0));
        } else {
            left_out += 1;
            first.into_iter().for_each(|first| folded[first].1 += 1);
        }
    }

    let counted = |(entry, more): (Entry, usize)| match more {
        0 => entry,
        _ => Entry { text: format!("{} (and {more} like it)", entry.text), ..entry },
    };
    (folded.into_iter().map(counted).collect(), left_out)
}

fn keep_last(story: &[Entry], concerned: &[String], is_kept: &mut [bool]) {
    let is_concerned = |entry: &Entry| {
        entry.kind == EntryKind::Event
            && (concerned.is_empty() || entry.node.as_ref().is_none_or(|node| concerned.contains(node)))
    };
    let last = story.iter().enumerate().rev().filter(|(_, entry)| is_concerned(entry)).take(LAST_EVENTS);

    let mut times: BTreeMap<(&Option<String>, &str), usize> = BTreeMap::new();
    for (place, entry) in last {
        let times = times.entry((&entry.node, &entry.text)).or_default();
        *times += 1;
        is_kept[place] = *times <= IDENTICAL_MAX;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(node: &str, text: &str) -> Entry {
        Entry { at_us: 0, node: Some(node.to_owned()), kind: EntryKind::Event, text: text.to_owned() }
    }

    #[test]
    fn the_onset_of_a_hang_is_kept_and_its_retries_are_counted() {
        let mut story: Vec<Entry> =
            (0..40).map(|seat| event("store", &format!("sold seat={seat}"))).collect();
        story.push(Entry { node: None, kind: EntryKind::Fault, ..event("", "isolate store") });
        story.extend((0..3).map(|attempt| event("api", &format!("the store failed attempt={attempt}"))));
        story.extend((0..200).map(|_| event("ann", "refused")));

        let (folded, left_out) = fold(story, &["ann".to_owned()]);
        let texts: Vec<&str> = folded.iter().map(|entry| entry.text.as_str()).collect();
        let expected = [
            "isolate store",
            "the store failed attempt=0 (and 2 like it)",
            "refused (and 197 like it)",
            "refused",
            "refused",
        ];
        assert_eq!((&texts[..], left_out), (&expected[..], 239));
    }

    #[test]
    fn a_short_story_is_whole() {
        let story = vec![event("a", "retry"); EVENTS_MAX];
        assert_eq!(fold(story.clone(), &[]), (story, 0));
    }
}
