//! Files of what left the ledger, one record a line, each of which can be checked without the database.
//!
//! A session has its chain, and its postings follow from its movements. Each line has a checksum, too, with the secret of the store.
//!
//! Invariants: a file under its final name is complete, synced, and never touched again, so anybody may move or compress it. Two
//! files with one name have the same content, so none replaces another, wherever they are moved.
//!
//! Absent: a list of the files. One that is missing as a whole is not noticed.
//!
//! Spec: docs/cluster/operate.md, The archive.

mod folder;
mod lines;

use std::fs::File;
use std::io::{self, BufRead as _, BufReader};
use std::path::Path;

use firedrill_core::config::{Config, Secret};
use firedrill_core::id::NodeId;
use firedrill_runtime::refusal;

use self::folder::Folder;
use crate::store::{Record, Seals};

/// How the files of compressors begin, and the command that reads them.
const COMPRESSED: [(&[u8], &str); 4] =
    [(b"\x1f\x8b", "gzip"), (b"\x28\xb5\x2f\xfd", "zstd"), (b"\xfd7zXZ", "xz"), (b"BZh", "bzip2")];

/// A folder with such files.
#[derive(Debug, Clone)]
pub struct Archive {
    folder: Folder,
    seals: Seals,
}

impl Archive {
    /// One whose files carry the checksums of this secret.
    pub fn new(folder: &Path, node: &NodeId, secret: Option<&Secret>) -> Self {
        Self { folder: Folder::new(folder, node), seals: Seals::of(secret) }
    }

    /// The one that a configuration names, if it has a folder.
    pub fn of(config: &Config) -> Option<Self> {
        let folder = config.netting.as_ref()?.archive.as_ref()?.folder.as_ref()?;
        Some(Self::new(Path::new(folder), config.cluster.node_id.as_ref()?, config.store.secret.as_ref()))
    }

    /// Adds a file with these records. It is on the disk, under its final name, when this returns.
    ///
    /// # Errors
    /// What the operating system says. The file then exists completely or not at all.
    pub fn append(&mut self, records: &[Record], now_ms: i64) -> io::Result<()> {
        self.add(&records.iter().map(|record| (record, None)).collect::<Vec<_>>(), now_ms)
    }

    /// The same, each record with the time at which it was stored.
    pub(crate) fn append_dated(&self, records: &[(Record, i64)], now_ms: i64) -> io::Result<()> {
        self.add(&records.iter().map(|(record, at_ms)| (record, Some(*at_ms))).collect::<Vec<_>>(), now_ms)
    }

    fn add(&self, records: &[(&Record, Option<i64>)], now_ms: i64) -> io::Result<()> {
        if records.is_empty() {
            return Ok(());
        }
        self.folder.add(lines::write(&self.seals, records)?.as_bytes(), now_ms)
    }

    /// Finds out whether this process can add files, and leaves nothing behind.
    ///
    /// # Errors
    /// Why it cannot, and what to do.
    pub fn probe(&self) -> Result<(), String> {
        self.folder.probe().map_err(|why| self.problem(&why))
    }

    /// A failure of [`Archive::append`], with what to do about it.
    pub(crate) fn problem(&self, why: &io::Error) -> String {
        format!(
            "netting.archive.folder {} cannot be written: {}; correct that, or name another folder",
            self.folder.path().display(),
            refusal::using(why)
        )
    }

    /// Whether the folder has a file of this node, compressed or not.
    pub(crate) fn has_files(&self) -> bool {
        self.folder.has_files()
    }
}

/// Checks a file, or several that were concatenated, and says what it has.
///
/// # Errors
/// The first line that is not what was written, or that lines are missing at its end.
pub fn check(path: &Path, secret: Option<&Secret>) -> Result<String, String> {
    let shown = path.display();
    let unreadable = |why: io::Error| refusal::reading(path, &why);
    let mut file = BufReader::new(File::open(path).map_err(unreadable)?);
    let start = file.fill_buf().map_err(unreadable)?;
    if let Some((_, tool)) = COMPRESSED.iter().find(|(magic, _)| start.starts_with(magic)) {
        return Err(format!(
            "{shown} is compressed: check it with `{tool} -dc {shown} | firedrilld --check-archive /dev/stdin`"
        ));
    }
    let mut reader = lines::Reader::new(Seals::of(secret));
    let (mut sessions, mut movements, mut others) = (0_u64, 0, 0_u64);
    for (number, line) in (1_u64..).zip(file.split(b'\n')) {
        match reader.next(&line.map_err(unreadable)?) {
            Ok(Record::Session(settled)) => {
                sessions += 1;
                movements += settled.entries.len();
            }
            Ok(Record::Posting { .. } | Record::Refused { .. }) => others += 1,
            Err(why) => return Err(format!("{shown}, line {number}: {why}")),
        }
    }
    if sessions + others == 0 {
        return Err(format!("{shown} has no records"));
    }
    if reader.missing() > 0 {
        return Err(format!("{shown} is cut off: its last {} lines are missing", reader.missing()));
    }
    let mut text = format!(
        "{shown}: {sessions} sessions with {movements} movements, and {others} other records are as they were written\n"
    );
    if reader.had_format_1() {
        text.push_str("  note: it has format 1, which cannot show whether lines are missing at its end\n");
    }
    Ok(text)
}
