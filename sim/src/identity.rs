//! The identity of a failure: its rule, the kind of node, and its message without what differs from run to run.
//!
//! It is one line, `stays_up on redis-server: exits with code _ Bad file format`, so that reports, artifacts and `fails` can hold it.

use crate::outcome::{ExpectationResult, Failure, Violation};
use crate::say::general;
use crate::scenario::stack::{ASSERTION, CHECK};

/// The end of a long message is detail.
const WORDS_MAX: usize = 24;
/// Stands for what differs from run to run.
const VARIES: &str = "_";

/// The identity of a run's failure. `kind` is empty where all nodes are alike, and `hosts` are their names.
pub fn of(
    failure: &Failure,
    violation: Option<&Violation>,
    expectations: &[ExpectationResult],
    kind: &str,
    hosts: &[&str],
) -> String {
    let message = match failure {
        Failure::Invariant(_) => {
            violation.map(|broken| if is_named_by_user(broken) { broken.invariant } else { &broken.fact })
        }
        Failure::Expectation => expectations.iter().find(|result| !result.held).map(|result| &*result.text),
        Failure::StepNeverFired => None,
    };
    let on = if kind.is_empty() { String::new() } else { format!(" on {kind}") };
    match message.map(|message| words(message, hosts)).filter(|words| !words.is_empty()) {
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

/// The name of the rule that a failure breaks.
pub(crate) fn rule(failure: &Failure) -> &str {
    match failure {
        Failure::Invariant(name) => name,
        Failure::Expectation => "expectation",
        Failure::StepNeverFired => "step_never_fired",
    }
}

/// The first clause of a message: what follows a semicolon is circumstance.
fn words(message: &str, hosts: &[&str]) -> String {
    let clause = message.split("; ").next().unwrap_or(message);
    let words = clause.split(|char: char| !char.is_alphanumeric() && !['_', '-'].contains(&char));
    // A single letter is an article or, once a drill is shrunk, the name of a host.
    let is_stable = |word: &str| {
        word.chars().count() > 1 && !["ms", "µs"].contains(&word) && !general(word, hosts).is_empty()
    };
    let words = words.filter(|word| !word.is_empty()).map(|word| if is_stable(word) { word } else { VARIES });
    let mut words: Vec<&str> = words.skip_while(|word| *word == VARIES).collect();
    words.dedup();
    words.truncate(WORDS_MAX);
    words.join(" ")
}

/// The rule, the kind of node and the message of an identity, or of what `fails` says.
pub(crate) fn parts(identity: &str) -> (&str, &str, &str) {
    let (head, message) = identity.split_once(':').unwrap_or((identity, ""));
    let (rule, kind) = head.split_once(" on ").unwrap_or((head, ""));
    (rule.trim(), kind.trim(), message.trim())
}

/// Whether `fails` names a failure: by its rule, and by its kind of node and a part of its message if it has those.
pub(crate) fn is_named(identity: &str, fails: &str, hosts: &[&str]) -> bool {
    let ((rule, kind, message), named) = (parts(identity), parts(fails));
    let plain =
        |message: &str| message.split(' ').filter(|word| *word != VARIES).collect::<Vec<_>>().join(" ");
    rule == named.0
        && (named.1.is_empty() || kind == named.1)
        && plain(message).contains(&plain(&words(named.2, hosts)))
}

/// Whether an expectation was missed before an invariant broke: a known defect does not account for that.
pub(crate) fn is_missed_before(violation: Option<&Violation>, expectations: &[ExpectationResult]) -> bool {
    violation
        .is_some_and(|broken| expectations.iter().any(|result| !result.held && result.at_us < broken.at_us))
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

    #[test]
    fn fails_names_a_rule_and_may_name_a_kind_and_a_part_of_the_message() {
        let identity = identity("b exits with code 1: a torn record at 17", "kv", &["b"]);
        for (fails, is) in [
            ("stays_up", true),
            ("stays_up on kv", true),
            ("stays_up: a torn record at 99", true),
            (&identity, true),
            ("stays_up on redis-server", false),
            ("stays_up: address in use", false),
            ("no_panic: torn record", false),
        ] {
            assert_eq!(is_named(&identity, fails, &["b"]), is, "{fails}");
        }
    }
}
