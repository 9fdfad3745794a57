//! JUnit XML, the format that most CI systems show as tests.
//!
//! Written by hand: the document is a handful of elements, and a library for it would lengthen everybody's first build by a
//! twelfth.
//!
//! Absent: times. The format has room for them, but a report that depends only on seeds has none.

use super::{Case, Finding, Level, Results, Verdict};

/// An attribute and its value.
type Attribute<'a> = (&'a str, &'a str);

/// The results as an XML document.
pub(super) fn text(results: &Results) -> String {
    let mut xml = Xml { text: "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n".to_owned(), depth: 0 };
    let name = format!("firedrill {}", results.series);
    let counts = Counts::of(&results.cases);
    let [tests, skipped, failures, errors] = counts.attributes();
    xml.open("testsuites", &[("name", &name), tests, skipped, failures, errors]);
    for suite in results.cases.chunk_by(|one, next| one.suite == next.suite) {
        let counts = Counts::of(suite);
        let [tests, skipped, failures, errors] = counts.attributes();
        xml.open("testsuite", &[("name", &suite[0].suite), tests, skipped, errors, failures]);
        properties(&mut xml, &results.facts);
        suite.iter().for_each(|case| test(&mut xml, case));
        xml.close("testsuite");
    }
    xml.close("testsuites");
    xml.text
}

/// How many cases there are, and how they ended, as numbers in words.
struct Counts([String; 4]);

impl Counts {
    fn of(cases: &[Case]) -> Self {
        let count =
            |is: fn(&Verdict) -> bool| cases.iter().filter(|case| is(&case.verdict)).count().to_string();
        Self([
            cases.len().to_string(),
            count(|verdict| matches!(verdict, Verdict::Skipped(_))),
            count(|verdict| *verdict == Verdict::Failed),
            count(|verdict| *verdict == Verdict::Broke),
        ])
    }

    fn attributes(&self) -> [Attribute<'_>; 4] {
        let Self([tests, skipped, failures, errors]) = self;
        [("tests", tests), ("skipped", skipped), ("failures", failures), ("errors", errors)]
    }
}

fn test(xml: &mut Xml, case: &Case) {
    let mut attributes = vec![("name", case.name.as_str()), ("classname", &case.suite)];
    attributes.extend(case.file.as_deref().map(|file| ("file", file)));
    let notes = case.findings.iter().filter(|finding| finding.level == Level::Note);
    let notes: Vec<String> = notes.map(Finding::in_full).collect();
    if case.facts.is_empty() && notes.is_empty() && case.verdict == Verdict::Passed {
        return xml.empty("testcase", &attributes);
    }
    xml.open("testcase", &attributes);
    properties(xml, &case.facts);
    match &case.verdict {
        Verdict::Passed => {}
        Verdict::Skipped(reason) => xml.empty("skipped", &[("message", reason)]),
        Verdict::Failed => failure(xml, "failure", case),
        Verdict::Broke => failure(xml, "error", case),
    }
    if !notes.is_empty() {
        xml.leaf("system-out", &[], &notes.join("\n"));
    }
    xml.close("testcase");
}

fn properties(xml: &mut Xml, facts: &[crate::model::text::say::Fact]) {
    if facts.is_empty() {
        return;
    }
    xml.open("properties", &[]);
    facts.iter().for_each(|(label, value)| xml.empty("property", &[("name", label), ("value", value)]));
    xml.close("properties");
}

/// A test case holds one failure: its message is that of the first finding, its text lists all of them.
fn failure(xml: &mut Xml, tag: &str, case: &Case) {
    let errors: Vec<&Finding> =
        case.findings.iter().filter(|finding| finding.level == Level::Error).collect();
    let attributes = errors.first().map(|first| [("message", first.message.as_str()), ("type", &first.rule)]);
    let told = |finding: &&Finding| match &finding.place {
        Some(place) => format!("{}:{}:{}\n{}", place.file, place.line, place.column, finding.in_full()),
        None => finding.in_full(),
    };
    let text: Vec<String> = errors.iter().map(told).collect();
    xml.leaf(tag, attributes.as_ref().map_or(&[], |attributes| &attributes[..]), &text.join("\n\n"));
}

/// A document so far.
struct Xml {
    text: String,
    depth: usize,
}

impl Xml {
    fn open(&mut self, tag: &str, attributes: &[Attribute<'_>]) {
        self.begin(tag, attributes);
        self.text.push_str(">\n");
        self.depth += 1;
    }

    fn close(&mut self, tag: &str) {
        self.depth -= 1;
        let indent = "    ".repeat(self.depth);
        self.text.push_str(&format!("{indent}</{tag}>\n"));
    }

    fn empty(&mut self, tag: &str, attributes: &[Attribute<'_>]) {
        self.begin(tag, attributes);
        self.text.push_str("/>\n");
    }

    fn leaf(&mut self, tag: &str, attributes: &[Attribute<'_>], text: &str) {
        self.begin(tag, attributes);
        self.text.push_str(&format!(">{}</{tag}>\n", escaped(text)));
    }

    fn begin(&mut self, tag: &str, attributes: &[Attribute<'_>]) {
        let indent = "    ".repeat(self.depth);
        self.text.push_str(&format!("{indent}<{tag}"));
        for (name, value) in attributes {
            self.text.push_str(&format!(" {name}=\"{}\"", escaped(value)));
        }
    }
}

/// Text that is no markup. What XML cannot say at all, such as the colours of a log, is left out.
fn escaped(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '<' => safe.push_str("&lt;"),
            '>' => safe.push_str("&gt;"),
            '&' => safe.push_str("&amp;"),
            '\'' => safe.push_str("&apos;"),
            '"' => safe.push_str("&quot;"),
            '\n' | '\t' => safe.push(character),
            '\u{fffe}' | '\u{ffff}' => {}
            control if control.is_control() => {}
            plain => safe.push(plain),
        }
    }
    safe
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_in_a_text_ends_it_or_breaks_the_document() {
        assert_eq!(escaped("a < b && \"c\"\n\u{1b}[31mred\0"), "a &lt; b &amp;&amp; &quot;c&quot;\n[31mred");
    }
}
