//! The most recent records of a pool.

use std::collections::VecDeque;

use super::request::RunKey;
use crate::model::record::Record;
use crate::running::drill::Options;

const RECORDS_MAX: usize = 64;
const BYTES_MAX: usize = 64 << 20;
/// About what an event, an operation, a frame or a call takes, without its text.
const BYTES_PER_ITEM: usize = 128;

/// The least recently used record comes first.
#[derive(Default)]
pub(super) struct Memory(VecDeque<Remembered>);

struct Remembered {
    key: RunKey,
    options: Options,
    record: Record,
    bytes: usize,
}

impl Memory {
    /// The record of a run with exactly the details that `wanted` asks for, since a stage must not notice where it came from.
    pub(super) fn recall(&mut self, key: RunKey, wanted: Options) -> Option<Record> {
        let index = self.0.iter().position(|it| it.key == key && it.options.keeps_all_of(wanted))?;
        let remembered = self.0.remove(index)?;
        let mut record = remembered.record.clone();
        self.0.push_back(remembered);

        if !wanted.story {
            record.story.clear();
        }
        if !wanted.marks {
            record.marks.clear();
        }
        if !wanted.trace {
            record.passages.clear();
            record.calls.clear();
            record.beliefs.iter_mut().for_each(|beliefs| beliefs.clear());
        }
        Some(record)
    }

    pub(super) fn remember(&mut self, key: RunKey, options: Options, record: &Record) {
        let bytes = size_of_record(record);
        // A run without a verdict may have met a limit of the real machine.
        if bytes > BYTES_MAX || record.void.is_some() {
            return;
        }

        self.0.push_back(Remembered { key, options, record: record.clone(), bytes });
        while self.0.len() > RECORDS_MAX || self.0.iter().map(|it| it.bytes).sum::<usize>() > BYTES_MAX {
            self.0.pop_front();
        }
    }
}

fn size_of_record(Record { story, history, marks, passages, calls, .. }: &Record) -> usize {
    let items = story.len() + history.entries.len() + passages.len() + calls.len();
    let text: usize = story.iter().map(|event| event.text.len()).sum();
    let replies = history.entries.iter().filter_map(|entry| entry.reply.as_ref());
    let values: usize = replies.map(|(_, reply)| reply.value_count()).sum();

    items * BYTES_PER_ITEM + size_of_val(&marks[..]) + text + values * size_of::<u64>()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::record::{Event, EventKind};
    use crate::model::scenario::{Dialect, DrillSpec};
    use crate::running::pool::RunRequest;

    fn key(seed: u64) -> RunKey {
        let drill = DrillSpec::parse(
            "nodes.count = 1",
            "a.toml".as_ref(),
            &crate::model::file::read,
            &Dialect::default(),
        );
        RunRequest::new(drill.unwrap().with_seed(seed)).key(None)
    }

    fn printing(bytes: usize) -> Record {
        let event = Event { at_us: 0, node: None, kind: EventKind::Output, text: "x".repeat(bytes) };
        Record { story: vec![event], ..Record::default() }
    }

    #[test]
    fn a_record_serves_requests_for_fewer_details_only() {
        let mut memory = Memory::default();
        memory.remember(key(1), Options::TOLD, &printing(1));

        assert!(memory.recall(key(1), Options::default()).unwrap().story.is_empty());
        assert_eq!(memory.recall(key(1), Options::TOLD).unwrap().story.len(), 1);
        assert!(memory.recall(key(1), Options { marks: true, ..Options::TOLD }).is_none());
        assert!(memory.recall(key(2), Options::default()).is_none());
    }

    #[test]
    fn the_oldest_records_make_room() {
        for (count, bytes) in [(RECORDS_MAX as u64, 1), (1, BYTES_MAX / 2)] {
            let mut memory = Memory::default();
            (0..=count).for_each(|seed| memory.remember(key(seed), Options::TOLD, &printing(bytes)));

            assert!(memory.recall(key(0), Options::TOLD).is_none());
            assert!(memory.recall(key(1), Options::TOLD).is_some());
        }
    }
}
