//! The turmoil test on which `sim/turmoil/tests/isolated/released` plays the recorded files.

#[path = "../../../../sim/turmoil/tests/isolated/released/subject.rs"]
mod subject;

firedrill_turmoil::isolate!();
