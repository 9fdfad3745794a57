//! Placeholders such as `{node}` in commands, files and requests.
//!
//! Braces are common in those texts, so only known words are replaced, and `{{node}}` is a name in braces, as in a hash tag of Redis.
//! The escape is `{literal:node}`, which needs no backslash that TOML or a shell would consume.

const ESCAPE: &str = "literal:";

/// The kind of text that has placeholders.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Syntax {
    /// A shell may read it, so `${word}` is a variable.
    Shell,
    /// A request of a client, in which `$` means nothing: `${length}` begins a string in the protocol of Redis.
    Request,
}

/// Replaces each word in braces for which `value_of` has a value, and removes escapes.
pub(crate) fn expand(text: &str, syntax: Syntax, mut value_of: impl FnMut(&str) -> Option<String>) -> String {
    let mut expanded = String::with_capacity(text.len());
    let mut rest = text;

    while let Some((before, after)) = rest.split_once('{') {
        let is_variable = syntax == Syntax::Shell && before.ends_with('$');
        let replaced = after.split_once('}').filter(|_| !is_variable).and_then(|(word, after)| {
            let literal = word.strip_prefix(ESCAPE).map(|word| format!("{{{word}}}"));
            Some((literal.or_else(|| value_of(word))?, after))
        });

        let (value, after) = replaced.unwrap_or_else(|| ("{".to_owned(), after));
        expanded.extend([before, &value]);
        rest = after;
    }
    expanded + rest
}

/// Rejects a word in braces that looks like a placeholder and is none. It would reach the program unchanged.
pub(crate) fn check(text: &str, syntax: Syntax, known: &[&str]) -> Result<(), String> {
    let mut unknown = None;
    expand(text, syntax, |word| {
        let name = word.split(':').next().unwrap_or(word);
        let is_name = !name.is_empty() && name.chars().all(|char| char.is_ascii_lowercase() || char == '_');
        if is_name && !word.contains('{') && !known.contains(&name) {
            unknown.get_or_insert_with(|| word.to_owned());
        }
        None
    });

    let Some(word) = unknown else { return Ok(()) };
    let known = known.join("}, {");
    Err(format!(
        "{{{word}}} is not a placeholder here; the placeholders are {{{known}}}, and {{{ESCAPE}{word}}} gives the text itself"
    ))
}

/// A clause for the message of a failed command that lists what was replaced in it. Empty if nothing was.
pub(crate) fn substitutions(command: &str, value_of: impl Fn(&str) -> Option<String>) -> String {
    let mut replaced: Vec<(String, String)> = Vec::new();
    expand(command, Syntax::Shell, |word| {
        let value = value_of(word)?;
        if replaced.iter().all(|(seen, _)| seen != word) {
            replaced.push((word.to_owned(), value.clone()));
        }
        Some(value)
    });

    let Some((first, _)) = replaced.first() else { return String::new() };
    let list: Vec<String> =
        replaced.iter().map(|(word, value)| format!("{{{word}}} with {value:?}")).collect();
    // The identity of a failure ends at the semicolon.
    format!("; firedrill replaced {} ({{{ESCAPE}{first}}} prevents that)", list.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(word: &str) -> Option<String> {
        (word == "node").then(|| "db".to_owned())
    }

    #[test]
    fn only_known_words_are_replaced() {
        for (text, expected) in [
            ("{node}-{node}", "db-db"),
            ("{{node}} {{other}}", "{db} {{other}}"),
            (r#"{"a":{"b":"{node}"}}"#, r#"{"a":{"b":"db"}}"#),
            ("${node} ${node:-x} ${x:-{node}}", "${node} ${node:-x} ${x:-db}"),
            ("{literal:node} {literal:x:3d} {literal:literal:node}", "{node} {x:3d} {literal:node}"),
            ("} é{ {node", "} é{ {node"),
        ] {
            assert_eq!(expand(text, Syntax::Shell, node), expected);
        }
        assert_eq!(expand("${node}", Syntax::Request, node), "$db");
    }

    #[test]
    fn every_short_text_without_a_known_word_is_unchanged() {
        const PIECES: [&str; 6] = ["{", "}", "$", ":", "é", "nod"];
        for number in 0..6_usize.pow(5) {
            let text: String = (0..5).map(|digit| PIECES[number / 6_usize.pow(digit) % 6]).collect();
            assert_eq!(expand(&text, Syntax::Shell, node), text);
        }
    }

    #[test]
    fn variables_and_escapes_are_no_typos() {
        assert_eq!(check("${home} {literal:print} {a:{node}}", Syntax::Shell, &["node"]), Ok(()));
        assert!(check("{{nod}}", Syntax::Shell, &["node"]).is_err());
    }
}
