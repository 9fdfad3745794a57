//! What scenario files are made of: tables whose every value knows where it stands, and the small languages inside strings.
//!
//! [`Files`] finds the files, parses them and merges includes into one [`Table`]. [`Fields`] reads typed values out of a
//! table by its [`Key`]s, and leaves what is wrong in [`Problems`], which become one [`Report`] with carets. [`Page`] is the
//! way back.
//!
//! Absent: what a scenario means.

mod de;
mod document;
mod fields;
mod find;
mod kind;
mod nearest;
mod page;
pub(crate) mod refusal;
mod report;
mod span;
pub mod values;
mod written;

use std::io;
use std::path::Path;

pub use de::configured;
pub(crate) use document::OF_A_DRILL;
pub use document::{Entry, Files, Node, Resolver, Table, Value, at};
pub use fields::{
    Fields, entry_table, id, list, misplaced, mistyped, out_of_range, place_of, suggestion, text, texts,
    wrong,
};
pub use find::{Found, Unreadable, find};
pub use kind::{Form, Key, Kind, key, need};
pub use nearest::nearest;
pub use page::{Page, Written, bare};
pub(crate) use report::SentReport;
pub use report::{Problem, Problems, Report};
pub use span::{SourceFile, Span};

/// That a file could not be read, and why.
pub fn unreadable(path: &Path, error: &io::Error) -> String {
    refusal::reading(path, error)
}

/// Largest file that is read as a scenario or an include, in bytes: a device never ends.
const FILE_BYTES_MAX: u64 = 4 << 20;

/// The text of a regular file of a sensible size.
///
/// # Errors
/// Why it cannot be read.
pub fn read(path: &Path) -> io::Result<String> {
    read_up_to(path, FILE_BYTES_MAX, "a scenario has at most 4 MiB")
}

pub(crate) fn read_up_to(path: &Path, bytes_max: u64, limit: &str) -> io::Result<String> {
    let file = std::fs::metadata(path)?;
    if file.is_dir() {
        return Err(io::ErrorKind::IsADirectory.into());
    }
    if !file.is_file() {
        return Err(io::Error::other("it is not a file"));
    }
    if file.len() > bytes_max {
        let bytes = file.len();
        return Err(io::Error::other(format!("it has {bytes} bytes; {limit}")));
    }
    std::fs::read_to_string(path)
}

/// Whether a file's name has this extension, in any case.
pub(crate) fn has_extension(path: &Path, extension: &str) -> bool {
    path.extension().is_some_and(|found| found.eq_ignore_ascii_case(extension))
}
