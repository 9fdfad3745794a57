//! A file outside the database, in which a node records the position of its ledger for its next start.
//!
//! The first line is a [`Header`]. Each further line is `["node",slot,writes]`, and the highest count of a slot is valid. Lines are
//! appended, so that a torn write loses nothing older.
//!
//! Invariant: the file is never ahead of the ledger, since it records only committed transactions.
//!
//! Spec: docs/cluster/recovery.md, The state folder.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use firedrill_core::config::LedgerId;
use firedrill_core::id::NodeId;
use firedrill_runtime::node::backend::{AcceptanceId, Acceptances, Activation, Served, Site, Writes};
use serde::{Deserialize, Serialize};

use crate::state_folder::replace_file;

const FORMAT: u32 = 1;
/// A file that has grown by this much is rewritten.
const APPENDED_BYTES_MAX: usize = 256 << 10;

#[derive(Serialize, Deserialize)]
struct Header {
    format: u32,
    ledger_id: String,
    reported_total: u64,
    /// Absent before the first acceptance. Release 0.1.4 ignores it, and so can read the file after a rollback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    acceptance: Option<u64>,
    /// Absent on SQLite. Releases up to 0.1.5 ignore it too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    served: Option<StoredServed>,
}

/// The stored form of [`Served`].
#[derive(Serialize, Deserialize)]
struct StoredServed {
    site: u64,
    members: BTreeSet<NodeId>,
    evicted: BTreeSet<NodeId>,
}

impl From<Served> for StoredServed {
    fn from(Served { activation, evicted }: Served) -> Self {
        Self { site: activation.site.0, members: activation.members, evicted }
    }
}

impl From<StoredServed> for Served {
    fn from(StoredServed { site, members, evicted }: StoredServed) -> Self {
        Self { activation: Activation { site: Site(site), members }, evicted }
    }
}

/// The content of a position file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Recorded {
    pub(super) ledger: LedgerId,
    pub(super) writes: Writes,
    pub(super) served: Option<Served>,
}

impl Recorded {
    pub(super) fn read(path: &Path) -> io::Result<Option<Self>> {
        let bytes = match fs::read(path) {
            Err(why) if why.kind() == ErrorKind::NotFound => return Ok(None),
            bytes => bytes?,
        };
        let recorded = Self::parse(&bytes)
            .ok_or_else(|| io::Error::other("it is damaged, or a later version wrote it"))?;
        Ok(Some(recorded))
    }

    fn parse(bytes: &[u8]) -> Option<Self> {
        let mut lines = bytes.split(|byte| *byte == b'\n');
        let header: Header = serde_json::from_slice(lines.next()?).ok()?;
        if header.format != FORMAT {
            return None;
        }

        // A power loss can tear the lines that were not synced yet.
        let acceptance = header.acceptance.map(AcceptanceId).unwrap_or_default();
        let mut writes = Writes { reported_total: header.reported_total, acceptance, ..Writes::default() };
        for (node, slot, count) in lines.filter_map(|line| serde_json::from_slice(line).ok()) {
            writes.raise((node, slot), count);
        }
        Some(Self { ledger: header.ledger_id.parse().ok()?, writes, served: header.served.map(Served::from) })
    }

    fn text(&self) -> io::Result<String> {
        let AcceptanceId(acceptance) = self.writes.acceptance;
        let header = serde_json::to_string(&Header {
            format: FORMAT,
            ledger_id: self.ledger.to_string(),
            reported_total: self.writes.reported_total,
            acceptance: (acceptance != 0).then_some(acceptance),
            served: self.served.clone().map(StoredServed::from),
        })?;
        Ok(format!("{header}\n{}", self.lines_since(&Writes::default())))
    }

    fn lines_since(&self, earlier: &Writes) -> String {
        let changed = self.writes.slots.iter().filter(|(slot, count)| earlier.slots.get(slot) != Some(count));
        changed.map(|((node, slot), count)| format!("{}\n", serde_json::json!([node, slot, count]))).collect()
    }

    pub(super) fn write(&self, path: &Path) -> io::Result<()> {
        replace_file(path, &self.text()?)
    }
}

/// The position file in a node's state folder.
#[derive(Debug, Clone)]
pub(super) struct PositionFile {
    pub(super) path: PathBuf,
    pub(super) node: String,
}

impl PositionFile {
    /// Whether an operator has accepted that the recorded ledger, with the `found` writes, lacks `recorded` transactions.
    pub(super) fn is_loss_accepted(
        &self,
        recorded: &Recorded,
        found: &Writes,
        acceptances: &Acceptances,
    ) -> bool {
        acceptances.cover(&self.node, &recorded.writes, found) || self.has_consent_to(recorded.ledger, found)
    }

    /// Where `--accept-loss` of release 0.1.4 wrote the position from which this node may go on, once.
    pub(super) fn consent(&self) -> PathBuf {
        self.path.with_extension("accepted")
    }

    /// Whether that file covers this ledger. An older one stays refused.
    pub(super) fn has_consent_to(&self, ledger: LedgerId, found: &Writes) -> bool {
        let consent = Recorded::read(&self.consent()).ok().flatten();
        consent.is_some_and(|consent| consent.ledger == ledger && consent.writes.missing_from(found) == 0)
    }
}

/// Keeps a position file up to date.
#[derive(Debug)]
pub(super) struct PositionWriter {
    pub(super) path: PathBuf,
    /// What the file has. None at the start and after an error, when its last line may be torn.
    saved: Option<Recorded>,
    appended_bytes: usize,
    is_synced: bool,
}

impl PositionWriter {
    pub(super) const fn new(path: PathBuf) -> Self {
        Self { path, saved: None, appended_bytes: 0, is_synced: true }
    }

    /// Whether this is the position that was written last.
    pub(super) fn has(&self, position: &Recorded) -> bool {
        self.saved.as_ref() == Some(position)
    }

    /// Records a position, so that it survives a crash of the process.
    pub(super) fn write(&mut self, position: Recorded) -> io::Result<()> {
        // After a loss, the higher counts have to go.
        let earlier = self.saved.take().filter(|saved| saved.writes.missing_from(&position.writes) == 0);

        if let Some(earlier) = earlier
            && earlier.writes.reported_total == position.writes.reported_total
            && earlier.writes.acceptance == position.writes.acceptance
            && earlier.served == position.served
            && self.appended_bytes < APPENDED_BYTES_MAX
            && let Ok(mut file) = File::options().append(true).open(&self.path)
        {
            let lines = position.lines_since(&earlier.writes);
            file.write_all(lines.as_bytes())?;
            self.appended_bytes += lines.len();
            self.is_synced &= lines.is_empty();
        } else {
            position.write(&self.path)?;
            self.appended_bytes = 0;
            self.is_synced = true;
        }

        self.saved = Some(position);
        Ok(())
    }

    /// Records a position, so that it also survives a power loss.
    pub(super) fn write_durably(&mut self, position: Recorded) -> io::Result<()> {
        self.write(position)?;
        if !self.is_synced {
            File::options().append(true).open(&self.path)?.sync_data()?;
            self.is_synced = true;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::rng::Seed;

    use super::*;

    #[test]
    fn a_torn_file_keeps_its_synced_lines_and_is_never_ahead() {
        let mut rng = Seed::from_u64(1).rng();

        for _ in 0..300 {
            let mut position = Recorded {
                ledger: LedgerId::from_stored(rng.u64().cast_signed()),
                writes: Writes::default(),
                served: None,
            };
            position.writes.raise(("a \"\n".to_owned(), 0), 1);
            let synced = position.clone();
            let mut bytes = synced.text().unwrap().into_bytes();
            let synced_bytes = bytes.len() as u64;

            for count in 2..20 {
                let earlier = position.writes.clone();
                position.writes.raise(("b".to_owned(), rng.between(0, 11).cast_signed()), count);
                bytes.extend(position.lines_since(&earlier).bytes());
            }
            assert_eq!(Recorded::parse(&bytes).as_ref(), Some(&position));

            let mut cuts =
                [(); 3].map(|()| usize::try_from(rng.between(synced_bytes, bytes.len() as u64)).unwrap());
            cuts.sort_unstable();
            bytes[cuts[0]..cuts[1]].fill(0);
            let found = Recorded::parse(&bytes[..cuts[2]]).unwrap();
            assert_eq!(synced.writes.missing_from(&found.writes), 0);
            assert_eq!(found.writes.missing_from(&position.writes), 0);
        }
    }

    #[test]
    fn only_format_1_is_read() {
        let text = "{\"format\":1,\"ledger_id\":\"0000000000000007\",\"reported_total\":4}\n[\"a\",0,3]\n";
        assert_eq!(Recorded::parse(text.as_bytes()).unwrap().text().unwrap(), text);
        assert_eq!(Recorded::parse(text.replace(":1", ":2").as_bytes()), None);

        let accepted = text.replace(":4}", ":4,\"acceptance\":9}");
        assert_eq!(Recorded::parse(accepted.as_bytes()).unwrap().text().unwrap(), accepted);

        let served =
            text.replace(":4}", ":4,\"served\":{\"site\":3,\"members\":[\"a\",\"b\"],\"evicted\":[\"b\"]}}");
        assert_eq!(Recorded::parse(served.as_bytes()).unwrap().text().unwrap(), served);
    }
}
