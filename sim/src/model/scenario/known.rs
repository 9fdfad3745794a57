//! `known`: the failures that a campaign or a finding passes over.

use super::fault_set::{FaultSet, LOSE_DISK, PROCEDURE};
use super::stack::{FaultVerb, Faults};
use super::verb_table::VerbId;
use crate::model::file::{Problems, Span, suggestion};

const AFTER: &str = " after ";

/// `RULE on KIND after FAULTS: a part of the message`. Only the rule is required.
#[derive(Debug, Clone)]
pub(crate) struct KnownFailure {
    /// As the file has it.
    pub(crate) text: String,
    /// The same without the faults.
    pub(crate) pattern: String,
    /// A failure is known only if it goes away without these faults.
    pub(crate) needs: Option<FaultSet>,
}

impl KnownFailure {
    pub(crate) fn parse(text: &str) -> Self {
        let (head, message) = split_at_message(text);
        let (pattern, needs) = match head.split_once(AFTER) {
            Some((rule, faults)) => (format!("{rule}{message}"), Some(FaultSet::parse(faults))),
            None => (text.to_owned(), None),
        };
        Self { text: text.to_owned(), pattern, needs }
    }

    /// The text that names the failures with this identity that need these faults.
    pub(crate) fn text_for(identity: &str, needs: &FaultSet) -> String {
        let (head, message) = split_at_message(identity);
        if needs.is_empty() { identity.to_owned() } else { format!("{head}{AFTER}{needs}{message}") }
    }

    /// Reports faults and targets that no drill can have.
    pub(super) fn check(
        &self,
        span: Span,
        hosts: &[&str],
        own_faults: &[FaultVerb],
        problems: &mut Problems,
    ) {
        let common = || Faults::verbs().map(VerbId::name);
        let verbs =
            || common().chain(own_faults.iter().map(|fault| fault.name)).chain([LOSE_DISK, PROCEDURE]);

        for class in self.needs.iter().flat_map(|needs| &needs.0) {
            if verbs().all(|verb| verb != class.verb) {
                problems
                    .add(span, format!("unknown fault `{}`", class.verb), "after `after`")
                    .help(suggestion(&class.verb, verbs, "the faults"));
            } else if class.verb != PROCEDURE
                && !class.target.is_empty()
                && !hosts.iter().any(|host| is_of_service(host, &class.target))
            {
                problems
                    .add(span, format!("unknown service `{}`", class.target), "after `after`")
                    .help("copy the `identity` that `fuzz` prints for the finding");
            }
        }
    }
}

/// Replicas have a number after the name of their service.
fn is_of_service(host: &str, service: &str) -> bool {
    host.strip_prefix(service).is_some_and(|rest| !rest.starts_with(char::is_alphabetic))
}

fn split_at_message(text: &str) -> (&str, &str) {
    text.split_at(text.find(':').unwrap_or(text.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_stand_before_the_message() {
        let known = KnownFailure::parse("check on app after restart db and cut: runs after a restart");
        assert_eq!(known.pattern, "check on app: runs after a restart");
        assert_eq!(known.needs.unwrap().to_string(), "kill db and partition");

        assert_eq!(KnownFailure::parse("check: runs after a restart").needs, None);
    }

    proptest::proptest! {
        #[test]
        fn any_text_is_read_and_keeps_its_message(head in "( after | and |on|é| |kill){0,8}", message in ".{0,9}") {
            let known = KnownFailure::parse(&format!("{head}:{message}"));
            assert_eq!(known.pattern.split_once(':').unwrap().1, message);
            assert_eq!(known.needs.is_some(), head.contains(AFTER));
        }
    }
}
