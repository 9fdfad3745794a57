//! What a program prints is output, whatever it looks like, and what the kernel says is not.

use firedrill::HostIx;
use firedrill::drill::{Driver, Options};
use firedrill::record::{EventKind, Record};
use firedrill::stop::Stop;
use firedrill_host::Programs;
use proptest::prelude::*;
use proptest::sample::select;

use super::service;
use crate::stacks::assert_has;

/// Pieces of firedrill's own sentences.
const OUR_WORDS: [&str; 16] = [
    "boots",
    "is down",
    "has left",
    "exits with code 0",
    "crashes: ",
    "kernel: ",
    "every process gets SIGKILL",
    "after the power loss, ",
    "firedrill: the program ",
    "the power loss undid",
    "has written to",
    "end of ",
    "a ",
    "`, which ",
    "does not end within",
    "the run ended before it was decided",
];

/// Both nodes print the lines at each boot. One loses power, and then the other prints them again and fails.
fn play(lines: &[String]) -> Record {
    let text = format!(
        r#"time_limit = "5s"
        nodes.count = 2
        config.env.LINES = {:?}
        config.program = "sh -c 'echo \"$LINES\"; sleep 3; echo \"$LINES\"; exit 1'"
        step = [{{ at = "1s", kill = "a", for = "1s" }}]"#,
        lines.join("\n")
    );
    let drill =
        Programs.read(&text, "output.toml".as_ref(), &firedrill::file::read).expect("the file is valid");
    Programs.judge(&drill, Options::TOLD, &Stop::default()).expect("the drill can be played")
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[tier::ci]
    #[test]
    fn nothing_that_a_program_prints_changes_the_kind_of_an_event_or_the_culprit(
        lines in prop::collection::vec((select(&OUR_WORDS[..]), prop_oneof![Just(""), select(&OUR_WORDS[..])]), 8)
    ) {
        let lines: Vec<String> = lines.into_iter().map(|(first, second)| [first, second].concat()).collect();
        let plain = play(&vec!["hello".to_owned(); lines.len()]);
        let record = play(&lines);

        let kinds = |record: &Record| Vec::from_iter(record.story.iter().map(|event| (event.node.clone(), event.kind.clone())));
        prop_assert_eq!(kinds(&record), kinds(&plain));
        prop_assert_eq!(record.story.iter().filter(|event| event.kind == EventKind::Output).count(), 4 * lines.len());
        prop_assert_eq!(record.culprit, Some(HostIx(1)));
        prop_assert_eq!(record.basis, plain.basis);
    }
}

#[test]
fn only_a_pattern_that_asks_for_the_kernel_matches_its_notes() {
    let silent = "exec 2>/dev/null; sleep 2; echo x >data";
    let full = "{ at = '100ms', disk = { target = 'db', state = 'full' } }";

    for (text, code) in [("ENOSPC", 1), ("kernel: writing to", 0), ("kernel: ENOSPC", 0), ("kernel: EIO", 1)]
    {
        let run =
            service(silent, &format!("step = [{full}]\nexpect = [{{ sometimes.event.log = '{text}' }}]"))
                .run(code);
        assert_has(&run["warnings"], if text == "ENOSPC" { "matches only output" } else { "[]" });

        service(silent, &format!("step = [{full}, {{ when.log = '{text}', pause = 'db' }}]")).run(code);
    }
}
