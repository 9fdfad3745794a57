//! Joins the writes in the directory of assertions into records.
//!
//! Records are taken from the writes and not from the files, so nothing that overwrites, truncates or removes a file loses one.
//! A record ends with its line, or with the brace that closes its JSON object. Each thread has its own unfinished record, since SDKs
//! write in pieces without a lock.

use super::Ino;
use crate::abi::{Pid, Tid};

/// How the records of the SDKs begin.
const OPENING: &[u8] = br#"{"antithesis_"#;

/// Who writes, and to which file.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Writer {
    pub(crate) pid: Pid,
    pub(crate) tid: Tid,
    pub(crate) file: Ino,
}

/// The bytes of one record, as far as they are written.
#[derive(Debug, Default)]
pub(crate) struct Record {
    pub(crate) bytes: Vec<u8>,
    writer: Writer,
    /// Whether its file is the one that the SDKs are told to use. Other files may hold anything.
    is_in_main_file: bool,
    /// The offset after its last byte.
    end: u64,
    depth: usize,
    is_in_string: bool,
    is_escaped: bool,
}

impl Record {
    /// Adds a byte. Returns whether the record is complete.
    fn push(&mut self, byte: u8) -> bool {
        if self.bytes.is_empty() && byte.is_ascii_whitespace() {
            return false;
        }
        if byte == b'\n' {
            return true;
        }

        self.bytes.push(byte);
        match byte {
            _ if self.bytes[0] != b'{' => return false,
            _ if self.is_escaped => self.is_escaped = false,
            b'\\' => self.is_escaped = self.is_in_string,
            b'"' => self.is_in_string = !self.is_in_string,
            b'{' if !self.is_in_string => self.depth += 1,
            b'}' if !self.is_in_string => self.depth -= 1,
            _ => {}
        }
        self.depth == 0
    }

    fn may_be_an_assertion(&self) -> bool {
        let has = |word: &[u8]| self.bytes.windows(word.len()).any(|part| part == word);
        self.is_in_main_file || has(b"antithesis_assert") || has(b"assert_type")
    }
}

/// The unfinished records of a machine.
#[derive(Debug, Default)]
pub(crate) struct Records {
    unfinished: Vec<Record>,
    has_changed: bool,
}

impl Records {
    /// Takes a write at the offset `at`. Returns the records that it completes.
    pub(crate) fn write(
        &mut self,
        writer: Writer,
        is_in_main_file: bool,
        at: u64,
        data: &[u8],
    ) -> Vec<Record> {
        self.has_changed = true;

        let mut complete = Vec::new();
        let mut record = self.take_continued(writer, at, data).unwrap_or_default();
        for byte in data {
            if record.push(*byte) {
                complete.push(Record { is_in_main_file, ..std::mem::take(&mut record) });
            }
        }

        if !record.bytes.is_empty() {
            self.unfinished.push(Record { writer, is_in_main_file, end: at + data.len() as u64, ..record });
        }
        complete.retain(Record::may_be_an_assertion);
        complete
    }

    fn take_continued(&mut self, writer: Writer, at: u64, data: &[u8]) -> Option<Record> {
        let own = self.unfinished.iter().position(|record| record.writer == writer);

        // Another thread or process may go on where one has stopped: threads share buffers, and scripts print with several commands.
        let text = data.iter().filter(|byte| !byte.is_ascii_whitespace());
        let is_new = text.zip(OPENING).all(|(byte, expected)| byte == expected);
        let is_adjacent = |record: &Record| !is_new && record.writer.file == writer.file && record.end == at;

        let index = own.or_else(|| self.unfinished.iter().position(is_adjacent))?;
        Some(self.unfinished.remove(index))
    }

    /// Removes the records of writers that can no longer finish them.
    pub(crate) fn take_interrupted(&mut self, is_gone: impl Fn(Writer) -> bool) -> Vec<Record> {
        self.has_changed = true;
        self.unfinished
            .extract_if(.., |record| is_gone(record.writer))
            .filter(Record::may_be_an_assertion)
            .collect()
    }

    /// The unfinished records, unless they are the same as at the last call.
    pub(crate) fn unfinished_if_changed(&mut self) -> Option<impl Iterator<Item = &Record>> {
        std::mem::take(&mut self.has_changed)
            .then(|| self.unfinished.iter().filter(|record| record.may_be_an_assertion()))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn records_survive_any_split_and_any_interleaving(
            message in r#"[{}"\\a \n]{0,8}"#,
            turns in prop::collection::vec((0..2_usize, 1..9_usize), 0..30),
        ) {
            let line = serde_json::json!({ "antithesis_assert": { "message": message } }).to_string() + "\n";
            let mut left = [line.as_bytes(); 2];
            let mut records = Records::default();
            let mut found = Vec::new();

            for (thread, length) in turns.into_iter().chain([(0, line.len()), (1, line.len())]) {
                let at = 2 * line.len() - left[0].len() - left[1].len();
                let piece = left[thread].split_off(..length.min(left[thread].len())).unwrap();
                let writer = Writer { tid: [1, 2][thread], ..Writer::default() };
                found.extend(records.write(writer, true, at as u64, piece).into_iter().map(|record| record.bytes));
            }

            prop_assert_eq!(found, [line.trim_end().as_bytes(); 2]);
            prop_assert!(records.unfinished.is_empty());
        }
    }
}
