//! `fuzz --accept`: adds the failures of a campaign to `known` in its file, so that later campaigns fail only on new ones.
//!
//! Invariant: only `known` changes in the file, which is replaced in one step.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::Path;

use crate::analysis::backend::{Halt, Source};
use crate::analysis::campaign::{Causes, Failed, Generator, Report};
use crate::model::file::{Table, Value, refusal};
use crate::model::outcome::Failure;
use crate::model::record::identity;
use crate::model::scenario::KnownFailure;
use crate::model::scenario::stack::CHECK;
use crate::model::verdict::{narrowed, with_first_error};
use crate::running::stop::Stop;

/// For each broad entry of `known`, the entries that take its place.
type Replacements = BTreeMap<String, Vec<String>>;

/// Returns whether every failure is known now.
pub(super) fn accept(
    file: &Source,
    generator: &dyn Generator,
    report: &Report,
    stop: &Stop,
    out: &mut dyn Write,
) -> Result<bool, Halt> {
    let mut patterns = Vec::new();
    let mut is_complete = true;

    for failed in &report.failures {
        let own = if matches!(failed.failure, Failure::Invariant(_)) && failed.too_busy.is_empty() {
            patterns_of(Causes { generator, report, failed }, stop)
        } else {
            Vec::new()
        };
        if own.is_empty() {
            writeln!(
                out,
                "Not accepted: {}. `known` can name only a broken invariant that repeats.",
                failed.identity
            )?;
            is_complete = false;
        }
        patterns.extend(own);
    }
    if stop.is_due() {
        return Ok(false);
    }

    patterns.sort();
    patterns.dedup();
    let path = file.path.display();

    let narrow = |(entry, requests): (&String, &BTreeSet<String>)| {
        (entry.clone(), requests.iter().map(|request| narrowed(entry, request)).collect())
    };
    let replacements: Replacements = report.basis.broad.iter().map(narrow).collect();
    if patterns.is_empty() && replacements.is_empty() {
        writeln!(out, "There is no failure to accept, and {path} is unchanged.")?;
        return Ok(is_complete);
    }

    edit_known(&file.path, &patterns, &replacements)?;
    for (entry, narrower) in &replacements {
        writeln!(out, "\nNarrowed `{entry}` in {path}; remove any line that you had not meant to accept:")?;
        narrower.iter().try_for_each(|pattern| writeln!(out, "  {pattern}"))?;
    }
    if patterns.is_empty() {
        return Ok(is_complete);
    }

    writeln!(out, "\nAdded to `known` in {path}:")?;
    for pattern in &patterns {
        writeln!(out, "  {pattern}")?;
    }
    writeln!(out, "Campaigns now fail only on other failures, and say when one of these no longer occurs.")?;
    writeln!(out, "An entry with `after` covers only those faults; without that part, it covers any fault.")?;
    Ok(is_complete)
}

/// The pattern of a failure, with the faults that it needs. Each seed is analysed, since any other would fail the next campaign.
fn patterns_of(causes: Causes<'_>, stop: &Stop) -> Vec<String> {
    let Failed { failure, identity, .. } = causes.failed;

    let named = if identity::is_of_history(failure) {
        identity::without_message(identity)
    } else if identity::rule(failure) == CHECK.name {
        with_first_error(identity)
    } else {
        identity.clone()
    };

    let groups = causes.group(causes.seeds(stop), usize::MAX, stop);
    match &groups[..] {
        [] => Vec::new(),
        [only] => vec![KnownFailure::text_for(&named, &only.needs)],
        // A failure that different faults cause will come after yet another one with the next seeds.
        _ => vec![named],
    }
}

fn edit_known(path: &Path, patterns: &[String], replacements: &Replacements) -> Result<(), String> {
    // The file may have been edited while the campaign ran. Writing through a link keeps that link.
    let unwritable = |error| refusal::writing(path, &error);
    let target = path.canonicalize().map_err(unwritable)?;
    let text = std::fs::read_to_string(&target).map_err(unwritable)?;

    let mut edited = Some(text);
    for (entry, narrower) in replacements {
        edited = edited.and_then(|text| with_replaced(&text, entry, narrower));
    }
    if !patterns.is_empty() {
        edited = edited.and_then(|text| with_known(&text, patterns));
    }

    let edited = edited.ok_or_else(|| {
        let list = toml::Value::from(Vec::from_iter(
            patterns.iter().chain(replacements.values().flatten()).cloned(),
        ));
        format!(
            "{} cannot be edited in its present form; add these to `known` in [fuzz]: {list}",
            path.display()
        )
    })?;

    let temporary = target.with_extension(format!("accept-{}", std::process::id()));
    let replace = || {
        let mut file = std::fs::File::create_new(&temporary)?;
        file.set_permissions(target.metadata()?.permissions())?;
        file.write_all(edited.as_bytes())?;
        file.sync_all()?;
        std::fs::rename(&temporary, &target)
    };
    replace().inspect_err(|_| _ = std::fs::remove_file(&temporary)).map_err(unwritable)
}

/// `None` if the file itself does not have the entry.
fn with_replaced(text: &str, entry: &str, narrower: &[String]) -> Option<String> {
    let (mark, text) = split_byte_order_mark(text);
    let top = Table::parse(text).ok()?;
    let Value::Table(fuzz) = &top.get("fuzz")?.node.value else { return None };
    let Value::List(known) = &fuzz.get("known")?.node.value else { return None };
    let span = known.iter().find(|item| matches!(&item.value, Value::Text(own) if own == entry))?.span;

    let separator = if text.contains("\r\n") { ",\r\n  " } else { ",\n  " };
    let items: Vec<String> =
        narrower.iter().map(|pattern| toml::Value::from(pattern.as_str()).to_string()).collect();
    let [start, end] = [span.start, span.end].map(|offset| offset_in(text, offset));
    Some([mark, text.get(..start)?, &items.join(separator), text.get(end..)?].concat())
}

/// The offset of a span in the text itself. The parser counts CRLF as one byte.
fn offset_in(text: &str, parsed_offset: usize) -> usize {
    let bytes = text.as_bytes();
    let mut counted = (0..bytes.len()).filter(|at| !bytes[..=*at].ends_with(b"\r\n"));
    counted.nth(parsed_offset).unwrap_or(text.len())
}

fn split_byte_order_mark(text: &str) -> (&str, &str) {
    text.split_at(if text.starts_with('\u{feff}') { '\u{feff}'.len_utf8() } else { 0 })
}

/// `None` unless the result has exactly the earlier content, and these patterns.
fn with_known(text: &str, patterns: &[String]) -> Option<String> {
    let (mark, text) = split_byte_order_mark(text);
    let newline = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let item = |pattern: &String| format!("{newline}  {},", toml::Value::from(pattern.as_str()));
    let items: String = patterns.iter().map(item).collect();
    let list = format!("known = [{items}{newline}]");

    let top = Table::parse(text).ok()?;
    let fuzz = top.get("fuzz");
    let known = fuzz
        .and_then(|fuzz| if let Value::Table(keys) = &fuzz.node.value { keys.get("known") } else { None });

    // The table may have a header, braces or dotted keys. The comparison below tells which.
    let mut insertions = Vec::new();
    if let Some(known) = known {
        insertions.push((offset_in(text, known.node.span.start) + "[".len(), items));
    } else if let Some(fuzz) = fuzz {
        let start = text[..offset_in(text, fuzz.key_span.start)].rfind('\n').map_or(0, |end| end + 1);
        let end = text[start..].find(newline).map_or(text.len(), |end| start + end);
        insertions.push((end, format!("{newline}{list}")));
        insertions.push((start, format!("fuzz.{list}{newline}")));
        insertions.push((offset_in(text, fuzz.node.span.start) + "{".len(), format!(" {list},")));
    } else {
        insertions.push((text.len(), format!("{newline}[fuzz]{newline}{list}{newline}")));
    }

    let mut wanted: toml::Table = toml::from_str(text).ok()?;
    let fuzz = wanted.entry("fuzz").or_insert_with(|| toml::Table::new().into()).as_table_mut()?;
    let known = fuzz.entry("known").or_insert_with(|| toml::Value::Array(Vec::new())).as_array_mut()?;
    known.splice(..0, patterns.iter().cloned().map(toml::Value::from));

    let edited = insertions
        .into_iter()
        .filter_map(|(at, new)| Some([text.get(..at)?, &new, text.get(at..)?].concat()));
    let mut valid =
        edited.filter(|edited| toml::from_str::<toml::Table>(edited).is_ok_and(|table| table == wanted));
    valid.next().map(|edited| format!("{mark}{edited}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_is_replaced_in_its_place() {
        let text = "\u{feff}[fuzz]\r\nknown = ['a', 'b', 'c'] # why\r\n";
        let edited = "\u{feff}[fuzz]\r\nknown = ['a', \"p\",\r\n  \"q\", 'c'] # why\r\n";

        assert_eq!(with_replaced(text, "b", &["p".to_owned(), "q".to_owned()]).as_deref(), Some(edited));
        assert_eq!(with_replaced(text, "d", &["p".to_owned()]), None);
    }

    #[test]
    fn patterns_are_added_however_the_table_is_written() {
        for (text, edited) in [
            ("a = 1\r\n\r\n[fuzz]\r\nknown = []\r\n", "a = 1\r\n\r\n[fuzz]\r\nknown = [\r\n  \"p\",]\r\n"),
            ("a = 1", "a = 1\n[fuzz]\nknown = [\n  \"p\",\n]\n"),
            ("[fuzz] # why\naim = false\n", "[fuzz] # why\nknown = [\n  \"p\",\n]\naim = false\n"),
            ("[fuzz]\nknown = ['q'] # why\n", "[fuzz]\nknown = [\n  \"p\",'q'] # why\n"),
            ("fuzz.aim = false\n[a]\n", "fuzz.known = [\n  \"p\",\n]\nfuzz.aim = false\n[a]\n"),
            ("fuzz = { aim = false }\n", "fuzz = { known = [\n  \"p\",\n], aim = false }\n"),
            ("\u{feff}[fuzz]\r\n", "\u{feff}[fuzz]\r\nknown = [\r\n  \"p\",\r\n]\r\n"),
        ] {
            assert_eq!(with_known(text, &["p".to_owned()]).as_deref(), Some(edited));
        }
        assert_eq!(with_known("fuzz = 3", &["p".to_owned()]), None);
    }
}
