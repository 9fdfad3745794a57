//! The patterns of `fails` and `known`: `RULE on KIND in FUNCTION: a part of the message [first error: WORDS]`.
//!
//! A check of a visit or of jobs has `[request: REQUEST, FIELD OR STATUS]` in place of the first error.

use super::evidence::Breach;

/// Stands for words that differ from run to run.
pub(crate) const WILDCARD: &str = "_";

/// Begins the part of a pattern that names the first new error of a service.
const FIRST_ERROR: &str = " [first error: ";
/// In that place, it matches only failures without such an error.
const NO_ERROR: &str = "none";

/// Begins the part of a pattern that names a request.
const REQUEST: &str = " [request: ";

const DATES: &str = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec Mon Tue Wed Thu Fri Sat Sun";

/// A pattern without its first error, and that error.
pub(super) fn split_first_error(pattern: &str) -> (&str, Option<&str>) {
    let parts = pattern.strip_suffix(']').and_then(|pattern| pattern.rsplit_once(FIRST_ERROR));
    parts.map_or((pattern, None), |(rest, error)| (rest, Some(error)))
}

pub(crate) fn add_first_error(identity: &str, error: &str) -> String {
    format!("{identity}{FIRST_ERROR}{error}]")
}

/// A pattern without its request, and that request with its symptom.
pub(crate) fn split_request(pattern: &str) -> (&str, Option<&str>) {
    let parts = pattern.strip_suffix(']').and_then(|pattern| pattern.split_once(REQUEST));
    parts.map_or((pattern, None), |(rest, request)| (rest, Some(request)))
}

pub(crate) fn add_request(identity: &str, label: &str, symptom: &str) -> String {
    format!("{identity}{REQUEST}{label}, {symptom}]")
}

/// An entry of `known` with a request, as [`split_request`] gives it, in place of its first error.
pub(crate) fn narrowed(entry: &str, request: &str) -> String {
    let (rest, _) = split_first_error(entry);
    let separator = if rest.contains(':') { "" } else { ":" };
    format!("{rest}{separator}{REQUEST}{request}]")
}

/// The pattern that matches an identity, and no failure of the same check with another request or another first error.
pub(crate) fn with_first_error(identity: &str) -> String {
    if split_request(identity).1.is_some() {
        return identity.to_owned();
    }

    let (rest, error) = split_first_error(identity);
    add_first_error(rest, error.unwrap_or(NO_ERROR))
}

/// The rule, the kind of node and the message of a pattern or an identity.
pub(crate) fn parts(pattern: &str) -> (&str, &str, &str) {
    let (pattern, _) = split_first_error(split_request(pattern).0);
    let (head, message) = pattern.split_once(':').unwrap_or((pattern, ""));
    let head = head.split_once(" in ").map_or(head, |(before, _)| before);
    let (rule, kind) = head.split_once(" on ").unwrap_or((head, ""));
    (rule.trim(), kind.trim(), message.trim())
}

/// The function that a pattern or an identity names.
pub(crate) fn site(pattern: &str) -> Option<&str> {
    let head = pattern.split(':').next()?;
    Some(head.split_once(" in ")?.1.trim())
}

/// The words of a text, without its punctuation.
pub(crate) fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|char: char| !char.is_alphanumeric() && !['_', '-'].contains(&char))
        .filter(|word| !word.is_empty())
}

/// Whether a word belongs to one run: it has a digit, is part of a date, or names a host.
pub(crate) fn is_specific(word: &str, hosts: &[&str]) -> bool {
    word.contains(char::is_numeric) || DATES.split(' ').any(|date| date == word) || hosts.contains(&word)
}

/// Whether an identity has the wildcard for a word. A single letter is an article or, once a drill is shrunk, the name of a host.
pub(crate) fn varies(word: &str, hosts: &[&str]) -> bool {
    word.chars().count() == 1 || ["ms", "µs"].contains(&word) || is_specific(word, hosts)
}

/// Whether a pattern names a breach. It may leave out the words that vary, but those that it has must be there.
pub(super) fn matches(pattern: &str, breach: &Breach<'_>, hosts: &[&str]) -> bool {
    let (rule, kind, part) = parts(pattern);
    if rule != breach.rule || !(kind.is_empty() || kind == breach.kind) {
        return false;
    }

    if site(pattern).is_some_and(|site| site != breach.site) {
        return false;
    }

    let has_error = |error: &str| breach.first_error.map_or(error == NO_ERROR, |own| own.contains(error));
    if !split_first_error(pattern).1.is_none_or(has_error) {
        return false;
    }

    let has_request = |wanted: &str| {
        breach
            .request
            .is_some_and(|(label, symptom)| wanted == label || wanted == format!("{label}, {symptom}"))
    };
    if !split_request(pattern).1.is_none_or(has_request) {
        return false;
    }

    // `stock > 0` is not `stock = 0`.
    if part.chars().any(|char| "<>=!+*%".contains(char) && !breach.message.contains(char)) {
        return false;
    }

    let any_host = |word| if !breach.is_name && hosts.contains(&word) { WILDCARD } else { word };
    let mut wanted: Vec<&str> = words(part).map(any_host).collect();
    if wanted.is_empty() {
        return breach.message.contains(part);
    }

    // What follows a semicolon is circumstance, so no match begins there.
    let mut first_clause: Vec<&str> = words(breach.message.split("; ").next().unwrap_or_default()).collect();
    let mut message: Vec<&str> = words(breach.message).collect();

    // An identity has a repeated word once.
    for words in [&mut wanted, &mut first_clause, &mut message] {
        words.dedup();
    }
    (0..first_clause.len()).any(|start| begins_with(&message[start..], &wanted, hosts))
}

fn begins_with(message: &[&str], wanted: &[&str], hosts: &[&str]) -> bool {
    let mut message = message.iter();
    let mut follows_wildcard = false;

    for (position, &word) in wanted.iter().enumerate() {
        if word == WILDCARD {
            follows_wildcard = true;
            continue;
        }

        // A pattern may begin and end inside a word, but `I1` is no part of `I10`.
        let is_exact = varies(word, hosts);
        let fits = |seen: &str| match (position == 0, position + 1 == wanted.len()) {
            _ if is_exact => seen == word,
            (true, true) => seen.contains(word),
            (true, false) => seen.ends_with(word),
            (false, true) => seen.starts_with(word),
            (false, false) => seen == word,
        };
        let may_skip = follows_wildcard || !is_exact;

        let next = message.find(|seen| fits(seen) || !(may_skip && varies(seen, hosts)));
        if !next.is_some_and(|seen| fits(seen)) {
            return false;
        }
        follows_wildcard = false;
    }
    true
}
