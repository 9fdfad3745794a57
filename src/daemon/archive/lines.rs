//! The format of an archive file: JSON lines, chained by their checksums.
//!
//! Every line has a record, so a reader needs no special case for a header or a trailer. A checksum covers the text of the record
//! as it stands in the file, so a file stays valid when records get new fields.
//!
//! Spec: src/core/spec/netting.md, Archive format.

use serde::Deserialize;

use crate::store::{Record, Seals};

/// The format that is written. Lines of format 1 name none.
const FORMAT: u32 = 2;

/// Why a line is refused.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum LineError {
    #[error("it is not a record of a ledger: the file was damaged or cut off, or is another program's")]
    Unreadable,
    #[error(
        "it has format {0}, and this version reads formats 1 to {FORMAT}: check it with the version that wrote it"
    )]
    Format(u32),
    #[error("it was altered, the line before it is missing, or [store] secret is not the one of then")]
    Altered,
    #[error(
        "it was altered, the line before it is missing, or it was written with a [store] secret, and none is set"
    )]
    AlteredOrKeyed,
    #[error("{0} does not follow from the rest")]
    Broken(String),
}

/// What a line has before its record.
#[derive(Debug, Deserialize)]
struct Head {
    format: Option<u32>,
    /// How many lines of the file follow: so a cut-off end is noticed.
    #[serde(default)]
    remaining: usize,
    /// When the record was stored, by the store's clock.
    at_ms: Option<i64>,
    seal: i64,
}

impl Head {
    /// The line up to its record.
    fn text(&self) -> String {
        format!(r#"{{{}"seal":{},"record":"#, self.fields(), self.seal)
    }

    /// What stands before the checksum: nothing in format 1.
    fn fields(&self) -> String {
        let Some(format) = self.format else { return String::new() };
        let at_ms = self.at_ms.map(|at_ms| format!(r#""at_ms":{at_ms},"#)).unwrap_or_default();
        format!(r#""format":{format},"remaining":{},{at_ms}"#, self.remaining)
    }

    /// The checksum of a line. It covers that of the line before, so no line can be taken out.
    fn seal_of(&self, seals: &Seals, before: i64, record: &str) -> i64 {
        seals.seal_text(&format!("{}{before}\n{record}", self.fields()))
    }
}

/// The content of a file with these records, each with its time if that is known.
pub(super) fn write(seals: &Seals, records: &[(&Record, Option<i64>)]) -> serde_json::Result<String> {
    let (mut text, mut before) = (String::new(), 0);
    for (remaining, &(record, at_ms)) in (0..records.len()).rev().zip(records) {
        let record = serde_json::to_string(record)?;
        let mut head = Head { format: Some(FORMAT), remaining, at_ms, seal: 0 };
        head.seal = head.seal_of(seals, before, &record);
        before = head.seal;
        text.extend([&head.text(), &record, "}\n"]);
    }
    Ok(text)
}

/// Checks lines, one after the other.
pub(super) struct Reader {
    seals: Seals,
    /// The checksum of the line before.
    before: i64,
    missing: usize,
    had_format_1: bool,
}

impl Reader {
    pub(super) const fn new(seals: Seals) -> Self {
        Self { seals, before: 0, missing: 0, had_format_1: false }
    }

    /// The record of the next line, which has no line break.
    pub(super) fn next(&mut self, line: &[u8]) -> Result<Record, LineError> {
        let line = str::from_utf8(line).map_err(|_| LineError::Unreadable)?.trim_end_matches('\r');
        let head: Head = serde_json::from_str(line).map_err(|_| LineError::Unreadable)?;
        if let Some(format) = head.format.filter(|format| *format != FORMAT) {
            return Err(LineError::Format(format));
        }
        let record = line.strip_prefix(&head.text()).and_then(|rest| rest.strip_suffix('}'));
        let record = record.ok_or(LineError::Altered)?;
        let follows = |before| head.seal_of(&self.seals, before, record) == head.seal;
        // Where one file is complete, the next may begin.
        if !(follows(self.before) || self.missing == 0 && follows(0)) {
            return Err(if self.seals.has_secret() { LineError::Altered } else { LineError::AlteredOrKeyed });
        }
        let record: Record = serde_json::from_str(record).map_err(|_| LineError::Unreadable)?;
        if let Some(broken) = record.broken() {
            return Err(LineError::Broken(broken));
        }
        (self.before, self.missing) = (head.seal, head.remaining);
        self.had_format_1 |= head.format.is_none();
        Ok(record)
    }

    /// How many lines still have to follow.
    pub(super) const fn missing(&self) -> usize {
        self.missing
    }

    pub(super) const fn had_format_1(&self) -> bool {
        self.had_format_1
    }
}
