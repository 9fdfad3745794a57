//! Keeps `docs/reference/system-calls.md` as the table says.
//!
//! These are not unit tests, because the table leads to every handler, and the whole kernel would be compiled a second time.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use firedrill_host::{Support, system_calls};

const INTRODUCTION: &str = "\
# System calls

<!-- Generated from sim/host/src/syscall/table.rs: UPDATE_DOCS=1 cargo test -p firedrill-host --test suite reference -->

What [the simulated Linux](linux.md) does for each call. A flag or an option that it does not simulate fails, and is
[reported](linux.md#calls-that-are-not-simulated).
";

fn names(wanted: impl Fn(Support) -> bool) -> Vec<String> {
    let mut names: Vec<_> =
        system_calls().filter(|call| wanted(call.support)).map(|call| format!("`{}`", call.name())).collect();
    names.sort();
    names
}

fn paragraph(support: Support) -> String {
    let lines: Vec<String> = names(|other| other == support).chunks(7).map(|line| line.join(", ")).collect();
    lines.join(",\n")
}

fn notes(heading: &str, note: impl Fn(Support) -> Option<&'static str>) -> String {
    let rows = system_calls()
        .filter_map(|call| Some((names(|other| other == call.support).join(", "), note(call.support)?)));
    let rows: BTreeMap<String, &str> = rows.collect();
    rows.iter().fold(format!("| call | {heading} |\n|---|---|"), |table, (names, note)| {
        format!("{table}\n| {names} | {note} |")
    })
}

fn page() -> String {
    let mut page = INTRODUCTION.to_owned();
    for (heading, text) in [
        ("As on Linux", paragraph(Support::Full)),
        (
            "With limits",
            notes("limit", |support| if let Support::Partial(note) = support { Some(note) } else { None }),
        ),
        (
            "Without effect",
            notes("why no program can tell", |support| {
                if let Support::Inert(note) = support { Some(note) } else { None }
            }),
        ),
        (
            "Not permitted",
            format!(
                "These fail with `EPERM`, as for any ordinary user. If root makes such a call, the drill reports it.\n\n{}",
                paragraph(Support::Privileged)
            ),
        ),
        (
            "Absent",
            format!(
                "These fail with `ENOSYS`, as on an older Linux. Libraries then fall back to other calls.\n\n{}",
                paragraph(Support::Absent)
            ),
        ),
        (
            "Optional",
            format!(
                "These fail with `ENOSYS`. Programs probe for them, so the drill reports such a call only if its program then gives up.\n\n{}",
                paragraph(Support::Optional)
            ),
        ),
        (
            "Refused",
            format!(
                "These and all others fail with `ENOSYS`, and the drill reports them.\n\n{}",
                paragraph(Support::Refused)
            ),
        ),
    ] {
        write!(page, "\n## {heading}\n\n{text}\n").expect("a string takes any text");
    }
    page
}

#[test]
fn the_reference_is_what_the_table_says() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/system-calls.md");
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(&path, page()).unwrap();
    }
    assert!(std::fs::read_to_string(path).unwrap() == page(), "run this test with UPDATE_DOCS=1");
}

#[test]
fn every_call_has_one_row() {
    let mut numbers: Vec<i64> = system_calls().map(|call| call.number).collect();
    numbers.sort_unstable();
    assert!(numbers.is_sorted_by(|one, next| one < next), "{numbers:?}");
    // Linux has removed these, or never had them.
    let gone = [134, 156, 174, 177, 178, 180, 181, 182, 183, 184, 185, 205, 211, 212, 214, 215, 236, 333];
    let missing: Vec<i64> = (0..=334)
        .chain(424..=450)
        .filter(|number| !numbers.contains(number) && !gone.contains(number))
        .collect();
    assert_eq!(missing, [0; 0]);
}
