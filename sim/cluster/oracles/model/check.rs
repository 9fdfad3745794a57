//! The result of comparing one figure that a node reports with the model.

use serde::Serialize;
use serde_json::json;

/// The error has what the node reports, and what contradicts it.
pub(super) type Check = Result<(), (String, String)>;

pub(super) fn same<T: PartialEq + Serialize>(what: &str, reported: T, right: T) -> Check {
    if reported == right {
        return Ok(());
    }
    Err((format!("reports {what} as {}", json!(reported)), format!("the model expects {}", json!(right))))
}
