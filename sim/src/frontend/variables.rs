//! The environment variables that choose the seeds of a test.

use std::fmt::Display;

/// One seed for every test, in place of what files say.
pub(crate) const SEED_VAR: &str = "FIREDRILL_SEED";

/// What an environment variable says, if it is set.
pub(crate) fn var<T, E: Display>(name: &str, read: fn(&str) -> Result<T, E>) -> Result<Option<T>, String> {
    match std::env::var(name) {
        Ok(text) => read(&text).map(Some).map_err(|why| format!("{name}={text:?}: {why}")),
        Err(_) => Ok(None),
    }
}
