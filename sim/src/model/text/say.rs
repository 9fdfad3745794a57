//! Times, offsets and shares as a story says them. Files have a spelling of their own, which can be read back.

use std::time::Duration;

/// A time as a person writes it: `2.5 s`, `40 ms`, `7 µs`.
pub fn time(duration: Duration) -> String {
    let us = duration.as_micros();
    let (whole, below, digits, unit) = match us {
        0 => return "0 s".to_owned(),
        1..1_000 => (us, 0, 0, "µs"),
        1_000..1_000_000 => (us / 1_000, us % 1_000, 3, "ms"),
        _ => (us / 1_000_000, us % 1_000_000, 6, "s"),
    };
    let fraction = format!("{below:0digits$}");
    match fraction.trim_end_matches('0') {
        "" => format!("{whole} {unit}"),
        fraction => format!("{whole}.{fraction} {unit}"),
    }
}

/// A moment of a run in seconds, with milliseconds: `12.345`.
pub fn seconds(us: u64) -> String {
    format!("{}.{:03}", us / 1_000_000, us / 1_000 % 1_000)
}

/// The same with microseconds, for races: `12.345678`.
pub fn exact_seconds(us: u64) -> String {
    format!("{}.{:06}", us / 1_000_000, us % 1_000_000)
}

/// A text with `…` for its numbers, times and ids, which differ from run to run. Short names such as `n12` stay.
pub fn without_numbers(text: &str) -> String {
    let varies = |word: &str| {
        let digits = word.chars().filter(char::is_ascii_digit).count();
        digits > 3 || digits > 0 && (word.contains('=') || !word.starts_with(char::is_alphabetic))
    };
    let mut words: Vec<&str> =
        text.split_whitespace().map(|word| if varies(word) { "…" } else { word }).collect();
    words.dedup_by(|word, before| *word == "…" && word == before);
    words.join(" ")
}

/// The words of a text, without numbers, dates and the names of these hosts.
pub(crate) fn general<'t>(text: &'t str, hosts: &[&str]) -> Vec<&'t str> {
    let mut words: Vec<&str> = crate::model::verdict::words(text)
        .filter(|word| !crate::model::verdict::is_specific(word, hosts))
        .collect();
    words.dedup();
    words
}

/// `1 drill`, `2 drills`.
pub fn counted(number: usize, thing: &str) -> String {
    format!("{number} {thing}{}", if number == 1 { "" } else { "s" })
}

/// Above this, seconds say nothing.
const YEAR_US: u64 = 366 * 24 * 3600 * 1_000_000;

/// A signed offset: `+2 s`, `-500 ms`, `-56years`.
pub fn offset(us: i64) -> String {
    let sign = if us < 0 { '-' } else { '+' };
    let off = Duration::from_micros(us.unsigned_abs());
    if us.unsigned_abs() > YEAR_US {
        return format!("{sign}{}", humantime::format_duration(off));
    }
    format!("{sign}{}", time(off))
}

/// Parts per million as a percentage.
pub fn percent(ppm: u32) -> String {
    let text = format!("{}.{:04}", ppm / 10_000, ppm % 10_000);
    format!("{}%", text.trim_end_matches('0').trim_end_matches('.'))
}

/// A line of a log without the timestamp at its beginning, if it has one that cannot be anything else.
pub fn untimed(line: &str) -> &str {
    const SHAPES: [&str; 3] = ["0000-00-00T00:00:00", "0000-00-00 00:00:00", "0000/00/00 00:00:00"];
    let shape = |text: &str| text.replace(|char: char| char.is_ascii_digit(), "0");
    let begins = |text: &str, length, shapes: &[&str]| {
        text.get(..length).is_some_and(|start| shapes.contains(&&*shape(start)))
    };
    if !begins(line, SHAPES[0].len(), &SHAPES) {
        return line;
    }
    let rest = &line[SHAPES[0].len()..];
    let rest = rest
        .strip_prefix(['.', ','])
        .map_or(rest, |rest| rest.trim_start_matches(|char: char| char.is_ascii_digit()));
    let zone = if begins(rest, 6, &["+00:00", "-00:00"]) { 6 } else { usize::from(rest.starts_with('Z')) };
    let text = rest[zone..].trim_start();
    // What follows at once belongs to a longer word, and a line of its own may be what the program is for.
    if text.is_empty() || text.len() == rest[zone..].len() { line } else { text }
}

/// Names, comma-separated; `nobody` for none.
pub fn names<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    let text = names.into_iter().collect::<Vec<_>>().join(", ");
    if text.is_empty() { "nobody".to_owned() } else { text }
}

/// Fills in a phrase. `{key}` stands for a value, `{key|words}` for these words where there is none, and what is in brackets is
/// left out where one of its values is missing.
pub fn phrase(words: &str, value: impl Fn(&str) -> Option<String>) -> String {
    let filled = |part: &str| {
        let (mut text, mut rest) = (String::new(), part);
        while let Some((before, found)) = rest.split_once('{') {
            let (key, after) = found.split_once('}')?;
            let (key, otherwise) = key.split_once('|').map_or((key, None), |(key, words)| (key, Some(words)));
            text.push_str(before);
            text.push_str(&value(key).or_else(|| otherwise.map(str::to_owned))?);
            rest = after;
        }
        Some(text + rest)
    };
    words.split(['[', ']']).filter_map(filled).collect()
}

/// Whether a line has this text, as it was printed or without its colours.
pub fn line_has(line: &str, text: &str) -> bool {
    line.contains(text) || line.contains('\x1b') && super::inert::line(line).contains(text)
}

/// A count with thousands separators.
pub fn count(count: u64) -> String {
    let digits = count.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// A moment of the run: seconds with milliseconds, as scenarios write them.
pub fn moment(at_us: u64) -> String {
    format!("{}.{:03} s", at_us / 1_000_000, at_us / 1_000 % 1_000)
}

/// A label and its value.
pub type Fact = (&'static str, String);

/// The first characters of a text. An ellipsis marks the cut, which also tells the masking of secrets where to look for a part of one.
pub fn shortened(text: &str, chars_max: usize) -> String {
    text.char_indices()
        .nth(chars_max)
        .map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}

/// A duration in the unit that reads best, with three or four digits.
pub fn span(duration: Duration) -> String {
    let us = duration.as_micros();
    match us {
        0..1_000 => format!("{us} µs"),
        1_000..1_000_000 => trimmed(us, 1_000, "ms"),
        1_000_000..600_000_000 => trimmed(us, 1_000_000, "s"),
        _ => {
            let seconds = duration.as_secs();
            let (hours, minutes, seconds) = (seconds / 3_600, seconds / 60 % 60, seconds % 60);
            let mut parts = Vec::new();
            for (count, unit) in [(hours, "h"), (minutes, "min"), (seconds, "s")] {
                if count > 0 {
                    parts.push(format!("{count} {unit}"));
                }
            }
            parts.join(" ")
        }
    }
}

/// `value / unit` with at most three decimals, fewer as the number grows, and no trailing zeros.
pub(crate) fn trimmed(value: u128, unit: u128, name: &str) -> String {
    let decimals: u32 = match value / unit {
        0..10 => 2,
        10..100 => 1,
        _ => 0,
    };
    let scale = 10_u128.pow(decimals);
    let scaled = (value * scale + unit / 2) / unit;
    let (whole, rest) = (scaled / scale, scaled % scale);
    let width = decimals as usize;
    let text = if rest == 0 { whole.to_string() } else { format!("{whole}.{rest:0width$}") };
    let text = if text.contains('.') { text.trim_end_matches('0') } else { &text };
    format!("{text} {name}")
}

/// The system that a back end of this name tests.
pub(crate) fn system(backend: &str) -> &'static str {
    match backend {
        "cluster" => "built-in cluster",
        "programs" => "your programs",
        "turmoil" => "your turmoil test",
        "test" => "your test",
        _ => "your state machines",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_are_cut_from_lines_where_they_are_unmistakable() {
        for time in [
            "2026-01-01T00:00:00Z",
            "2026-01-01T00:00:00.123456+01:00",
            "2026-01-01 00:00:00",
            "2026-01-01 00:00:00,123",
            "2026/01/01 00:00:00",
            "2026/01/01 00:00:00.5",
        ] {
            assert_eq!(untimed(&format!("{time}  INFO listening")), "INFO listening", "{time}");
            assert_eq!(untimed(time), time);
        }
        for line in [
            "2026-01-01 is a holiday",
            "00:00:00 listening",
            "2026-01-01 00:00:00th",
            "2026-01-01T00:00:0é x",
            "",
        ] {
            assert_eq!(untimed(line), line);
        }
    }

    #[test]
    fn times_read_as_people_write_them() {
        for (us, text) in [
            (0, "0 s"),
            (7, "7 µs"),
            (40_000, "40 ms"),
            (1_250, "1.25 ms"),
            (2_500_000, "2.5 s"),
            (60_000_000, "60 s"),
            (1_000_001, "1.000001 s"),
        ] {
            assert_eq!(time(Duration::from_micros(us)), text);
        }
        assert_eq!(offset(-7_200_000_000), "-7200 s");
        assert_eq!(offset(-56 * 31_557_600_000_000), "-56years");
        assert_eq!(percent(1_000), "0.1%");
        assert_eq!(percent(1_050_000), "105%");
    }

    #[test]
    fn a_phrase_leaves_out_what_was_not_given() {
        let words = "link {from} -> {to}[, loss {loss}][, {count} of {captured|all}]";
        let say = |given: &[(&str, &str)]| {
            let value = |key: &str| given.iter().find(|(name, _)| *name == key).map(|(_, v)| (*v).to_owned());
            phrase(words, value)
        };
        assert_eq!(say(&[("from", "a"), ("to", "b")]), "link a -> b");
        assert_eq!(say(&[("from", "a"), ("to", "b"), ("loss", "5%")]), "link a -> b, loss 5%");
        assert_eq!(say(&[("from", "a"), ("to", "b"), ("count", "2")]), "link a -> b, 2 of all");
    }
}
