//! The identity of a failure: its rule, the kind of node, and its message without what differs from run to run.
//!
//! It is one line, `stays_up on redis-server: exits with code _ Bad file format`, so that reports, artifacts and `fails` can hold it.

use crate::outcome::{ExpectationResult, Failure, Violation};
use crate::scenario::stack::{ASSERTION, CHECK};
use crate::scenario::{CONVERGES, LINEARIZABLE, WORKLOAD};
pub(crate) use crate::verdict::parts;
use crate::verdict::{self, Breach, Evidence, WILDCARD, varies};

/// The end of a long message is detail.
const WORDS_MAX: usize = 24;

/// The identity of a run's failure. `kind` is empty where all nodes are alike, and `hosts` are their names.
pub fn of(
    failure: &Failure,
    violation: Option<&Violation>,
    expectations: &[ExpectationResult],
    kind: &str,
    hosts: &[&str],
) -> String {
    let message = match failure {
        Failure::Invariant(_) => violation.map(|broken| match is_named_by_user(broken) {
            true => name(broken.invariant, hosts),
            false => words(&broken.fact, hosts),
        }),
        Failure::Expectation => {
            expectations.iter().find(|result| !result.held).map(|result| words(&result.text, hosts))
        }
        Failure::StepNeverFired => None,
    };
    let on = if kind.is_empty() { String::new() } else { format!(" on {kind}") };
    match message.filter(|words| !words.is_empty()) {
        Some(words) => format!("{}{on}: {words}", rule(failure)),
        None => format!("{}{on}", rule(failure)),
    }
}

/// A check or an assertion is known by its name, whatever its details are.
pub(crate) fn is_named_by_user(broken: &Violation) -> bool {
    [CHECK.name, ASSERTION.name].contains(&broken.oracle)
}

/// What a check said when it failed, without what differs from run to run. It may fail for many reasons under one name.
pub(crate) fn reason_of_check(violation: Option<&Violation>, hosts: &[&str]) -> Option<String> {
    let broken = violation.filter(|broken| broken.oracle == CHECK.name)?;
    Some(words(broken.fact.split_once("`, which ")?.1, hosts))
}

/// Whether a failure is a wrong history. One bug gives many messages there, by the values that it happens to lose.
pub(crate) fn is_of_history(failure: &Failure) -> bool {
    [LINEARIZABLE.name, WORKLOAD.name, CONVERGES.name].contains(&rule(failure))
}

/// The name of the rule that a failure breaks.
pub(crate) fn rule(failure: &Failure) -> &str {
    match failure {
        Failure::Invariant(name) => name,
        Failure::Expectation => "expectation",
        Failure::StepNeverFired => "step_never_fired",
    }
}

/// The first clause of a message, without what differs from run to run. What follows a semicolon is circumstance.
pub fn words(message: &str, hosts: &[&str]) -> String {
    generalized(message, |word| varies(word, hosts))
}

/// The name of a check or an assertion keeps what tells it from its neighbours, as in `I1` or `rule B`.
fn name(name: &str, hosts: &[&str]) -> String {
    let is_label = |word: &str| word.contains(|char: char| char.is_numeric() || char.is_uppercase());
    generalized(name, |word| varies(word, hosts) && !is_label(word))
}

fn generalized(message: &str, varies: impl Fn(&str) -> bool) -> String {
    let clause = message.split("; ").next().unwrap_or(message);
    let words = verdict::words(clause).map(|word| if varies(word) { WILDCARD } else { word });

    let mut words: Vec<&str> = words.skip_while(|word| *word == WILDCARD).collect();
    words.dedup();
    words.truncate(WORDS_MAX);
    words.join(" ")
}

/// A violation as evidence. `kind` is that of its node.
pub(crate) fn evidence<'a>(broken: &'a Violation, kind: &'a str) -> Evidence<'a> {
    let is_name = is_named_by_user(broken);
    let message = if is_name { broken.invariant } else { &broken.fact };
    Evidence::Violation(Breach { rule: broken.oracle, kind, message, is_name, liveness: broken.liveness })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn identity(fact: &str, kind: &str, hosts: &[&str]) -> String {
        let violation = Violation {
            oracle: "stays_up",
            invariant: "",
            source: "",
            at_us: 0,
            nodes: Vec::new(),
            fact: fact.to_owned(),
            contradiction: String::new(),
            liveness: false,
        };
        of(&Failure::Invariant("stays_up".to_owned()), Some(&violation), &[], kind, hosts)
    }

    #[test]
    fn numbers_times_and_hosts_are_no_part_of_an_identity() {
        let one =
            identity("db exits with code 1: a torn record at 0x7f3a, after 40 ms", "kv", &["db", "app"]);
        assert_eq!(one, "stays_up on kv: exits with code _ torn record at _ after _");
        assert_eq!(identity("b exits with code 2: a torn record at 17, after 2.5 s", "kv", &["a", "b"]), one);
        assert_ne!(identity("b exits with code 1: address in use", "kv", &["a", "b"]), one);
    }

    proptest::proptest! {
        #[test]
        fn an_identity_is_a_pattern_of_its_failure(message in "(ab|abc|x|B|7|db|ms|_|[ :;,] ?){0,12}", is_name: bool) {
            let part = if is_name { name(&message, &["db"]) } else { words(&message, &["db"]) };
            let pattern = format!("rule: {part}");
            let waivers = verdict::Waivers { known: vec![&pattern], hosts: vec!["db"], ..Default::default() };

            let breach = Breach { rule: "rule", message: &message, is_name, ..Breach::default() };
            assert_eq!(verdict::judge(Evidence::Violation(breach), &waivers), verdict::Ruling::Known(0), "{part}");
        }
    }
}
