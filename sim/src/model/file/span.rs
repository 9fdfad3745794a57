//! Places in the files of a scenario.

use std::sync::Arc;

/// Where something stands in the files of a scenario.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Span {
    /// Which of the files.
    pub file: usize,
    /// First byte.
    pub start: usize,
    /// One past the last byte.
    pub end: usize,
}

/// One file a scenario was read from: the first is the scenario, the rest are its includes.
#[derive(Debug, Clone)]
pub struct SourceFile {
    /// As given by the user.
    pub path: String,
    /// Its text.
    pub text: Arc<str>,
}
