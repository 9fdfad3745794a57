//! Every shipped scenario passes on every engine that can express it. If an engine cannot express one, the file is
//! refused when it is read; a list here pins which those are, so that a refusal hides no drill.
//!
//! Absent: the event engine, on which `determinism` plays every drill for its digest and its verdict.

use std::path::PathBuf;

use crate::common::{self, Way};

/// The names of the scenarios that this way refuses.
fn refused_by(way: Way) -> String {
    let refused = common::scenarios().into_iter().filter(|path| way.load(path).is_none());
    let names = refused.map(|path| path.file_stem().unwrap_or_default().to_string_lossy().into_owned());
    names.collect::<Vec<_>>().join("\n")
}

#[test]
fn the_event_engine_expresses_everything_with_real_bytes() {
    assert_eq!(refused_by(Way::Full), "");
}

#[test]
fn the_fast_wire_refuses_only_drills_of_bytes_and_connections() {
    insta::assert_snapshot!("refused_by_the_fast_wire", refused_by(Way::Fast));
}

#[test]
fn turmoil_refuses_what_it_cannot_express() {
    insta::assert_snapshot!("refused_by_turmoil", refused_by(Way::Turmoil));
}

#[test]
fn a_sample_of_scenarios_passes_on_turmoil() {
    let files: Vec<_> = common::telling().into_iter().step_by(4).collect();
    assert_pass_on_turmoil(&files);
}

/// This takes minutes. In CI, `determinism` plays the telling ones on turmoil.
#[tier::nightly]
#[test]
fn scenarios_pass_on_turmoil() {
    assert_pass_on_turmoil(&common::scenarios());
}

fn assert_pass_on_turmoil(files: &[PathBuf]) {
    let failures =
        common::in_parallel(files, |path| common::failure(&Way::Turmoil.run(&Way::Turmoil.load(path)?)));
    let failures: Vec<_> = failures.into_iter().flatten().collect();
    assert!(failures.is_empty(), "\n\n{}\n", failures.join("\n"));
}
