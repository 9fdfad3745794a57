//! What the operating system refused, in words that stand in a sentence.

use std::borrow::Cow;
use std::io::{Error, ErrorKind};
use std::path::Path;

/// Says that a file could not be read, and why.
pub(crate) fn reading(path: &Path, error: &Error) -> String {
    let shown = path.display();
    if error.kind() == ErrorKind::NotFound {
        return format!("{shown} does not exist");
    }
    format!("{shown} cannot be read: {}", using(error))
}

/// Says that a file could not be written, and why.
pub(crate) fn writing(path: &Path, error: &Error) -> String {
    let shown = path.display();
    // The file itself would be created, so its folder is missing.
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty() && !folder.exists());
    match folder {
        Some(folder) => format!("{shown} cannot be written: there is no folder {}", folder.display()),
        None => format!("{shown} cannot be written: {}", using(error)),
    }
}

/// Why a file or folder could not be used.
pub(crate) fn using(error: &Error) -> Cow<'static, str> {
    #[expect(clippy::wildcard_enum_match_arm, reason = "the kinds are std's and open-ended")]
    let said = match error.kind() {
        ErrorKind::NotFound => "it does not exist",
        ErrorKind::PermissionDenied => "permission denied",
        ErrorKind::IsADirectory => "it is a folder, not a file",
        ErrorKind::NotADirectory => "a part of its path is a file, not a folder",
        ErrorKind::InvalidData => "it is not text (UTF-8)",
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => "the disk is full",
        ErrorKind::ReadOnlyFilesystem => "its file system is read-only",
        _ => {
            let text = error.to_string();
            // The system's number is for programs.
            return text
                .split_once(" (os error ")
                .map_or(text.clone(), |(words, _)| words.to_lowercase())
                .into();
        }
    };
    Cow::Borrowed(said)
}
