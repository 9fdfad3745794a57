//! The identity of a failure: its rule, the kind of node, and its message without what differs from run to run.
//!
//! It is one line, `stays_up on redis-server: exits with code _ Bad file format`, so that reports, artifacts and `fails` can hold it.

use super::broken::{BrokenRule, Detail};
use super::run::Record;
use crate::model::outcome::Failure;
use crate::model::scenario::stack::CHECK;
use crate::model::scenario::{CONVERGES, LINEARIZABLE, WORKLOAD};
pub(crate) use crate::model::verdict::parts;
use crate::model::verdict::{self, WILDCARD, varies};

/// The end of a long message is detail.
const WORDS_MAX: usize = 24;

impl Record {
    /// The identity of its failure, or of its first missed check. `hosts` are the names of all hosts.
    pub fn identify(&self, hosts: &[&str]) -> Option<String> {
        let identity = self.identify_without_first_error(hosts)?;

        // A log line is reworded more often than a request changes, so it stands in only where no request has failed.
        let without_request = self.named_rule().filter(|broken| broken.request().is_none());
        Some(match without_request.and_then(|broken| broken.first_error.clone()) {
            Some(error) => verdict::add_first_error(&identity, &error),
            None => identity,
        })
    }

    /// The same without the error that a service has logged.
    pub(crate) fn identify_without_first_error(&self, hosts: &[&str]) -> Option<String> {
        let mut identity = rule(&self.reported_failure()?).to_owned();
        if !self.kind.is_empty() {
            identity = format!("{identity} on {}", self.kind);
        }
        if let Some(site) = self.violation.as_ref().and_then(|broken| broken.site.as_ref()) {
            identity = format!("{identity} in {site}");
        }

        let message = match self.named_rule() {
            Some(broken) if broken.is_named_by_user() => name(broken.invariant, hosts),
            Some(broken) => words(&broken.fact, hosts),
            None => self.unmet().next().map(|missed| words(&missed.text, hosts)).unwrap_or_default(),
        };
        if !message.is_empty() {
            identity = format!("{identity}: {message}");
        }

        Some(match self.named_rule().as_ref().and_then(|broken| broken.request()) {
            Some(request) => verdict::add_request(&identity, &request.label, &request.symptom),
            None => identity,
        })
    }
}

/// The pattern that matches an identity's rule and kind of node, whatever the message.
pub(crate) fn without_message(identity: &str) -> String {
    match parts(identity) {
        (rule, "", _) => rule.to_owned(),
        (rule, kind, _) => format!("{rule} on {kind}"),
    }
}

/// What a check said when it failed, without what differs from run to run. It may fail for many reasons under one name.
pub(crate) fn reason_of_check(violation: Option<&BrokenRule>, hosts: &[&str]) -> Option<String> {
    let broken = violation.filter(|broken| broken.oracle == CHECK.name)?;
    let Detail::Command { how, .. } = &broken.detail else { return None };
    Some(words(how, hosts))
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

#[cfg(test)]
mod tests {
    use super::*;

    fn identity(fact: &str, kind: &str, hosts: &[&str]) -> String {
        let violation = BrokenRule { oracle: "stays_up", fact: fact.to_owned(), ..BrokenRule::default() };
        Record { violation: Some(violation), kind: kind.to_owned(), ..Record::default() }
            .identify(hosts)
            .unwrap()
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

            let breach = verdict::Breach { rule: "rule", message: &message, is_name, ..verdict::Breach::default() };
            assert_eq!(verdict::judge(verdict::Evidence::Violation(breach), &waivers), verdict::Ruling::Known(0), "{part}");
        }
    }
}
