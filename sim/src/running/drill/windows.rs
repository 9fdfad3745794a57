//! Scenario files over a system in which time passes and nothing else: each node beats once a second.

use std::path::Path;
use std::time::Duration;

use firedrill_world::{Effects, Input, Instant, Machine, Now};

use super::Options;
use crate::analysis::shrink::ShrinkLimits;
use crate::frontend::library::{Outcome, run_drill, shrink_drill};
use crate::model::scenario::{Belief, DrillSpec, Sort};
use crate::running::system::{About, Boot, System, Words};

/// How often a node beats.
const SECOND: Duration = Duration::from_secs(1);

/// Counts its beats since it began.
struct Heart {
    boot: u32,
    beats: u64,
    next: Instant,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Event {
    Started { boot: u32 },
    Beat,
}

impl Machine for Heart {
    type Message = ();
    type Request = ();
    type Response = ();
    type Record = ();
    type Event = Event;

    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        if let Input::Boot = input {
            effects.event(Event::Started { boot: self.boot });
        }
        if now.instant >= self.next {
            self.next = self.next.after(SECOND);
            self.beats += 1;
            effects.event(Event::Beat);
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        Some(self.next)
    }
}

#[derive(Debug, Clone, Copy)]
struct Hearts;

impl System for Hearts {
    type Node = Heart;
    type Config = ();

    fn boot(&self, boot: Boot<'_, Self>) -> Heart {
        Heart { boot: boot.boot, beats: 0, next: boot.now.instant.after(SECOND) }
    }

    fn words(words: &mut Words<Self>) {
        words
            .event("started", "It began.", |event| {
                matches!(event, Event::Started { .. }).then_some(About::Itself)
            })
            .event("returned", "It began again.", |event| {
                matches!(event, Event::Started { boot: 1.. }).then_some(About::Itself)
            })
            .event("beat", "It beat.", |event| (*event == Event::Beat).then_some(About::Itself))
            .fact("beats", "How often.", Sort::Number, |node| Belief::Number(node.beats));
    }
}

fn read(drill: &str) -> Result<DrillSpec, String> {
    let text = format!(
        "name = \"hearts\"\nabout = \"Hearts.\"\ntime_limit = \"20s\"\n[nodes]\nnames = [\"a\", \"b\"]\n{drill}"
    );
    let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    let words = Words::<Hearts>::of_system();
    let scenario = DrillSpec::parse(&text, Path::new("hearts.toml"), &none, words.dialect())
        .map_err(|report| report.render(miette::GraphicalTheme::none(), 400))?;
    let again = scenario.to_toml("");
    let read = DrillSpec::parse(&again, Path::new("again.toml"), &none, words.dialect());
    assert_eq!(read.unwrap_or_else(|report| panic!("{report}\n{again}")).to_toml(""), again);
    Ok(scenario)
}

fn play(drill: &str) -> Outcome {
    let scenario = read(drill).unwrap_or_else(|report| panic!("{report}"));
    run_drill(&Hearts, &scenario, Options { story: true, inputs_max: Some(10_000), ..Options::default() })
        .unwrap()
}

/// Whether each expectation of a drill held, and what was seen where it did not.
fn judged(drill: &str) -> Vec<Result<(), String>> {
    let judge = |result: crate::model::outcome::ExpectationResult| {
        if result.held { Ok(()) } else { Err(result.seen.unwrap_or_default()) }
    };
    play(drill).expectations.into_iter().map(judge).collect()
}

/// A dies at 5 s, just before its fifth beat, and is back from 8 s on.
const DEATH: &str = "
    [[step]]
    id = \"death\"
    at = \"5s\"
    kill = \"a\"
    [[step]]
    id = \"back\"
    at = \"8s\"
    restart = \"a\"
";

#[test]
fn a_time_may_count_from_an_event_which_itself_does_not_count() {
    let judged = judged(
        r#"
        [[expect]]
        from = { beat = "a" }
        within = "1s"
        event = { beat = "a" }
        [[expect]]
        from = { beat = "a" }
        within = "999ms"
        event = { beat = "a" }
        # What is so after the event counts.
        [[expect]]
        from = { beat = "a" }
        within = "1ms"
        beats = { is = 1, on = "a" }
        [[expect]]
        from = { beat = "a" }
        within = "2s"
        beats = { is = 4, on = "a" }
        [[expect]]
        from = "3s"
        within = "1s"
        beats = { is = 4, on = "a" }
        "#,
    );
    let missed = Err("it did not happen".to_owned());
    assert_eq!(judged, [Ok(()), missed, Ok(()), Err("a has beats 3".to_owned()), Ok(())]);
}

#[test]
fn what_closes_an_expectation_lies_outside_of_it() {
    let judged = judged(&format!(
        r#"{DEATH}
        # The state after the event.
        [[expect]]
        until = {{ beat = "b" }}
        always = {{ beats = {{ is = 0, on = "b" }} }}
        [[expect]]
        until = "1001ms"
        always = {{ beats = {{ is = 0, on = "b" }} }}
        # What a step brings about.
        [[expect]]
        from = "1s"
        until = "back"
        never = {{ event = {{ started = "a" }} }}
        [[expect]]
        from = "1s"
        never = {{ event = {{ started = "a" }} }}
        # The event that is awaited, where it is the last one too.
        [[expect]]
        from = "1500ms"
        until = {{ beat = "b" }}
        sometimes = {{ event = {{ beat = "b" }} }}
        # An end that never comes is the time limit.
        [[expect]]
        from = "death"
        until = {{ beat = "b", on = "a" }}
        never = {{ event = {{ started = "a" }} }}
        "#
    ));
    let seen = |text: &str| Err(text.to_owned());
    let expected = [
        Ok(()),
        seen("b has beats 1"),
        Ok(()),
        seen("it happened on a"),
        seen("it did not happen"),
        seen("it happened on a"),
    ];
    assert_eq!(judged, expected);
}

#[test]
fn what_has_to_go_on_is_missed_when_it_pauses() {
    let judged = judged(&format!(
        r#"{DEATH}
        [[expect]]
        always = {{ event = {{ beat = "b" }} }}
        every = "1s"
        [[expect]]
        until = "death"
        always = {{ event = {{ beat = "a" }} }}
        every = "1s"
        # Its beats at 4 s and 9 s are 5 s apart.
        [[expect]]
        always = {{ event = {{ beat = "a" }} }}
        every = "5s"
        [[expect]]
        always = {{ event = {{ beat = "a" }} }}
        every = "4999ms"
        [[expect]]
        from = "death"
        always = {{ event = {{ beat = "a" }} }}
        every = "3s"
        "#
    ));
    let seen = |text: &str| Err(text.to_owned());
    let expected = [
        Ok(()),
        Ok(()),
        Ok(()),
        seen("it happened at 4 s, and not again in time"),
        seen("it did not happen"),
    ];
    assert_eq!(judged, expected);
}

#[test]
fn what_says_nothing_or_cannot_fail_is_refused_with_advice() {
    let cases = [
        ("within = \"2s\"\nbeats = 1", "add for example from ="),
        ("always = { event = { beat = \"a\" } }", "every = \"5s\""),
        ("always = { beats = 1 }\nevery = \"1s\"", "`every` is about an event"),
        ("never = { event = { beat = \"a\" } }\nevery = \"1s\"", "`every` is about an event"),
        ("always = { event = { beat = \"a\" } }\nevery = \"21s\"", "nothing could break it"),
        ("from = \"5s\"\nuntil = \"5s\"\nalways = { beats = 1 }", "closes before it has opened"),
        ("by = \"5s\"\nuntil = \"7s\"\nbeats = 1", "each say when it ends"),
        ("until = \"7s\"\nat_end = { beats = 1 }", "`until` says nothing here"),
        ("from = \"15s\"\nwithin = \"6s\"\nbeats = 1", "beyond the time limit"),
        ("at_end = { beats = { at_least = 1, at_most = 5 } }", "write two expectations"),
        ("from = { beet = \"a\" }\nwithin = \"6s\"\nbeats = 1", "unknown event `beet`"),
    ];
    for (expect, advice) in cases {
        let report = read(&format!("[[expect]]\n{expect}\n")).expect_err(expect);
        assert!(report.contains(advice), "{expect}\n{report}");
    }
}

#[test]
fn a_smaller_drill_misses_an_expectation_that_began_to_count() {
    let scenario = read(
        r#"
        [[step]]
        at = "3s"
        kill = "b"
        [[step]]
        at = "5s"
        restart = "a"
        [[expect]]
        from = { returned = "a" }
        within = "4s"
        beats = { at_least = 5, on = "a" }
        "#,
    );
    let failure = crate::model::outcome::Failure::Expectation;
    let shrunk =
        shrink_drill(&Hearts, &scenario.unwrap(), &failure, Options::default(), ShrinkLimits::default())
            .unwrap();
    let text = shrunk.expect("it fails so").scenario.to_toml("");
    assert!(text.contains("restart") && !text.contains("kill"), "{text}");
}

/// When steps fired, in milliseconds, and what they did.
fn fired(drill: &str) -> Vec<(u64, String)> {
    let faults =
        play(drill).story.into_iter().filter(|entry| entry.kind == crate::model::outcome::EntryKind::Fault);
    faults.map(|entry| (entry.at_us / 1_000, entry.text)).collect()
}

#[test]
fn a_step_may_fire_at_every_event_until_a_moment() {
    let drill = "[[step]]\nwhen = { beat = \"a\" }\neach_time = true\nrestart = \"there\"\n";
    let restart = |second: u64| (second * 1_000, "restart a".to_owned());
    assert_eq!(fired(&format!("{drill}until = \"5s\"\n")), (1..=5).map(restart).collect::<Vec<_>>());
    assert_eq!(fired(drill), (1..20).map(restart).collect::<Vec<_>>());
    // The moment counts at which the step fires, not that of its event.
    let late = "[[step]]\nwhen = { beat = \"a\" }\nafter = \"1500ms\"\neach_time = true\nuntil = \"5s\"\nkill = \"b\"\n";
    let late: Vec<u64> = fired(late).into_iter().map(|(at, _)| at).collect();
    assert_eq!(late, [2_500, 3_500, 4_500]);
    // Each fires at the moment of the next event.
    let next =
        "[[step]]\nwhen = { beat = \"a\" }\nafter = \"1s\"\neach_time = true\nuntil = \"5s\"\nkill = \"b\"\n";
    let next: Vec<u64> = fired(next).into_iter().map(|(at, _)| at).collect();
    assert_eq!(next, [2_000, 3_000, 4_000, 5_000]);
}

#[test]
fn each_event_fires_a_step_where_it_happened() {
    let fired =
        fired("[[step]]\nwhen = { started = \"any\" }\nafter = \"2s\"\neach_time = true\nkill = \"there\"\n");
    assert_eq!(fired, [(2_000, "kill a".to_owned()), (2_000, "kill b".to_owned())]);
}

#[test]
fn what_a_step_brings_about_does_not_fire_it_again() {
    let fired = fired("[[step]]\nwhen = { started = \"a\" }\neach_time = true\nrestart = \"a\"\n");
    assert_eq!(fired, [(0, "restart a".to_owned())]);
}

#[test]
fn a_step_that_fires_each_time_needs_an_event_and_no_other_pace() {
    let cases = [
        ("at = \"1s\"\neach_time = true", "`each_time` has no event to wait for"),
        ("when = { beat = \"a\" }\neach_time = false", "`each_time`"),
        ("when = { beat = \"a\" }\neach_time = true\nevery = \"1s\"\nuntil = \"9s\"", "write two steps"),
        ("when = { beat = \"a\" }\nuntil = \"9s\"", "`until` has no `every`"),
    ];
    for (step, advice) in cases {
        let report = read(&format!("[[step]]\n{step}\nkill = \"b\"\n")).expect_err(step);
        assert!(report.contains(advice), "{step}\n{report}");
    }
}
