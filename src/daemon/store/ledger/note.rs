//! `FILE.settled`, beside an SQLite file: the number of its last settled session, which a restore of the file does not take back.
//!
//! A backup may have the note, too. So each one is a new file that states its own inode, and a copy is not believed. It is not
//! synced: one that is lost only makes the ledger look moved.

use std::fs::{File, Metadata};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};

use firedrill_runtime::{Clock as _, SystemClock};
use tracing::debug;

/// The note of one file.
#[derive(Debug)]
pub(super) struct Note {
    path: PathBuf,
    /// The same for as long as the notes are ours.
    pub(super) series: String,
}

impl Note {
    /// Reads the note of a file, with its number, or begins a new series.
    pub(super) fn of(file: &Path) -> (Self, i64) {
        let path = file.with_added_extension("settled");
        if let Some((series, number)) = read(&path) {
            return (Self { path, series }, number);
        }
        let note = Self { path, series: SystemClock::new().now().wall.unix_micros().to_string() };
        note.write(0);
        (note, 0)
    }

    pub(super) fn write(&self, number: i64) {
        let partial = self.path.with_extension("settled-new");
        let written = || -> io::Result<()> {
            let mut options = File::options();
            options.write(true).create(true).truncate(true);
            #[cfg(unix)]
            std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
            let mut file = options.open(&partial)?;
            let text = format!("{number} {} {}\n", self.series, identity(&file.metadata()?));
            file.write_all(text.as_bytes())?;
            std::fs::rename(&partial, &self.path)
        };
        if let Err(why) = written() {
            debug!(%why, file = %self.path.display(), "the number of the last settled session is not noted");
        }
    }
}

/// The path of a file's note and the number in it, even if the note is a copy.
pub(in crate::store) fn noted_number(file: &Path) -> Option<(PathBuf, i64)> {
    let path = file.with_added_extension("settled");
    let number = std::fs::read_to_string(&path).ok()?.split_whitespace().next()?.parse().ok()?;
    Some((path, number))
}

fn read(path: &Path) -> Option<(String, i64)> {
    let (mut file, mut text) = (File::open(path).ok()?, String::new());
    file.read_to_string(&mut text).ok()?;
    let [number, series, stated] = text.split_whitespace().collect::<Vec<_>>()[..] else { return None };
    (stated == identity(&file.metadata().ok()?)).then_some((series.to_owned(), number.parse().ok()?))
}

/// With its time of birth, since file systems use an inode again at once.
fn identity(file: &Metadata) -> String {
    let born = file.created().ok().and_then(|at| at.duration_since(std::time::UNIX_EPOCH).ok());
    #[cfg(unix)]
    let inode = std::os::unix::fs::MetadataExt::ino(file);
    #[cfg(not(unix))]
    let inode = 0;
    format!("{inode}:{}", born.unwrap_or_default().as_nanos())
}
