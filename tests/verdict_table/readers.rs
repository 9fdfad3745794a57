//! Reads the verdict from each format, as its consumer would.

use firedrill::drill::Conclusion;
use serde_json::Value;

use super::PAGE;

/// What an output says about the verdict. Each format has only some of these.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Shown {
    pub(super) label: Option<String>,
    /// The value of `verdict` in JSON.
    pub(super) key: Option<String>,
    pub(super) code: Option<u64>,
    /// Whether a CI system shows it as a success.
    pub(super) is_green: Option<bool>,
}

/// `None` if the text has no verdict.
pub(super) fn read(format: &str, text: &str) -> Option<Shown> {
    let json = || serde_json::from_str::<Value>(text).ok();
    match format {
        "text" => labelled(text.lines()),
        "mermaid" => labelled(text.lines().filter_map(|line| Some(line.split_once(": ")?.1))),
        "json" => fields(&json()?),
        "perfetto" => fields(&json()?["otherData"]),
        PAGE => page(text),
        "junit" => {
            let report = quick_junit::Report::deserialize_from_str(text).ok()?;
            let is_green = report.failures + report.errors == 0;
            (report.tests > 0).then(|| Shown { is_green: Some(is_green), ..Shown::default() })
        }
        "sarif" => {
            let run = &json()?["runs"][0];
            let is_green = run["results"].as_array()?.iter().all(|result| result["level"] != "error");
            let code = run["invocations"][0]["exitCode"].as_u64()?;
            Some(Shown { code: Some(code), is_green: Some(is_green), ..Shown::default() })
        }
        "github" => {
            let is_green = !text.lines().any(|line| line.starts_with("::error"));
            text.starts_with("::").then(|| Shown { is_green: Some(is_green), ..Shown::default() })
        }
        _ => panic!("the format `{format}` needs a reader here"),
    }
}

/// The labels that begin a line. An output with two different ones shows both, which agrees with no row.
fn labelled<'t>(lines: impl Iterator<Item = &'t str>) -> Option<Shown> {
    let mut labels = Vec::new();
    for line in lines {
        labels.extend(Conclusion::labels().into_iter().filter(|label| line.trim_start().starts_with(label)));
    }
    labels.dedup();

    (!labels.is_empty()).then(|| Shown { label: Some(labels.join(" and ")), ..Shown::default() })
}

fn fields(object: &Value) -> Option<Shown> {
    Some(Shown {
        label: Some(object["verdict_label"].as_str()?.to_owned()),
        key: Some(object["verdict"].as_str()?.to_owned()),
        code: Some(object["exit_code"].as_u64()?),
        is_green: None,
    })
}

fn page(html: &str) -> Option<Shown> {
    let (_, rest) = html.split_once(r#"<script id="data" type="application/json">"#)?;
    let data: Value = serde_json::from_str(rest.split_once("</script>")?.0).ok()?;
    fields(&data["run"]).or_else(|| fields(&data["conclusion"]))
}

/// The letters of a text, so that neither line breaks nor escapes matter.
pub(super) fn letters(text: &str) -> String {
    let mut text = text.to_owned();
    for escape in ["<br/>", "&quot;", "&apos;", "&lt;", "&gt;", "&amp;", "%0A", "%3A", "\\n"] {
        text = text.replace(escape, " ");
    }
    text.chars().filter(char::is_ascii_alphabetic).collect()
}
