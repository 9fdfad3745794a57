//! What both test binaries use.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

/// What a test that has to fail says, without its line breaks.
#[track_caller]
pub(crate) fn failure<T>(test: impl FnOnce() -> T) -> String {
    let panic = catch_unwind(AssertUnwindSafe(test)).err().expect("it fails");
    let text = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
    text.unwrap().split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
pub(crate) fn fails<T>(says: &[&str], test: impl FnOnce() -> T) {
    let failure = failure(test);
    says.iter().for_each(|says| assert!(failure.contains(says), "no {says:?} in: {failure}"));
}

pub(crate) async fn sleep(ms: u64) -> turmoil::Result {
    tokio::time::sleep(Duration::from_millis(ms)).await;
    Ok(())
}
