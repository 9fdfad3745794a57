//! SARIF 2.1.0, the format that code scanning reads.
//!
//! Every oracle is a rule, whether it was broken or not, so that a rule's index depends only on the version. A passed
//! case is not a result: SARIF lists only findings.

use std::collections::BTreeMap;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use super::{Case, Finding, Level, Place, Results, Rule};
use crate::model::exit::Exit;
use crate::model::ordering::Gather;

const SCHEMA: &str =
    "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json";
/// What the paths are relative to: the root of the repository, wherever that is.
const ROOT: &str = "%SRCROOT%";
/// The file of a finding that has neither a file nor a rule that this version knows.
const README: &str = "README.md";
/// Characters that are escaped in the path of a URI.
const IN_A_PATH: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'_').remove(b'.').remove(b'~');

/// The results as one document.
pub(super) fn text(results: &Results) -> serde_json::Result<String> {
    let mut text = serde_json::to_string_pretty(&document(results))?;
    text.push('\n');
    Ok(text)
}

/// The URL and the commit of these sources. Only the workflow that builds releases knows them.
fn source() -> Option<(&'static str, &'static str)> {
    option_env!("FIREDRILL_SOURCE")?.split_once('#')
}

fn document(results: &Results) -> Value {
    let found: Vec<_> = results.findings().map(|(case, finding)| result(results, case, finding)).collect();
    let facts: BTreeMap<_, _> = results.facts.iter().map(|(label, value)| (*label, value)).gather();
    let mut run = json!({
        "tool": { "driver": {
            "name": "firedrill",
            "version": env!("CARGO_PKG_VERSION"),
            "semanticVersion": env!("CARGO_PKG_VERSION"),
            "rules": results.rules.iter().map(descriptor).collect::<Vec<_>>(),
        }},
        "automationDetails": { "id": format!("firedrill/{}/", results.series) },
        "columnKind": "unicodeCodePoints",
        "originalUriBaseIds": { ROOT: { "description": { "text": "The root of the repository." } } },
        "invocations": [{
            "executionSuccessful": !matches!(results.exit, Exit::Internal | Exit::Interrupted),
            "exitCode": results.exit.code(),
        }],
        "results": found,
        "properties": { "headline": results.headline, "facts": facts },
    });
    if let Some((url, _)) = source() {
        run["tool"]["driver"]["informationUri"] = url.into();
    }
    let files = files(results);
    if !files.is_empty() {
        run["artifacts"] = Value::Array(files);
    }
    json!({ "$schema": SCHEMA, "version": "2.1.0", "runs": [run] })
}

fn descriptor(rule: &Rule) -> Value {
    let sentence = format!("{}.", capitalised(rule.demand));
    let mut descriptor = json!({
        "id": rule.name,
        "shortDescription": { "text": sentence },
        "fullDescription": { "text": sentence },
        "defaultConfiguration": { "level": "error" },
        "properties": { "tags": [rule.kind] },
    });
    if !rule.source.is_empty() {
        let source = rule.source.replacen(", ", ": ", 1);
        descriptor["fullDescription"]["text"] = format!("{sentence} Source: {source}.").into();
        if let Some((url, commit)) = self::source() {
            descriptor["helpUri"] = format!("{url}/blob/{commit}/{}", file_of(rule)).into();
        }
        descriptor["help"] = json!({ "text": format!("{sentence} The rule comes from: {source}.") });
    }
    descriptor
}

/// The file that a rule comes from.
fn file_of(rule: &Rule) -> &'static str {
    rule.source.split(", ").next().filter(|file| !file.is_empty()).unwrap_or(README)
}

fn result(results: &Results, case: &Case, finding: &Finding) -> Value {
    let index = results.rules.iter().position(|rule| rule.name == finding.rule);
    let rule = index.map(|index| &results.rules[index]);
    let drill = json!({
        "name": case.name,
        "fullyQualifiedName": format!("{}/{}", case.suite, case.name),
        "kind": "drill",
    });
    let nodes = finding.nodes.iter().map(|node| json!({ "name": node, "kind": "node" }));
    let logical: Vec<_> = std::iter::once(drill).chain(nodes).collect();
    // Code scanning refuses a result without a file: one that has no file points to its rule's.
    let place = finding.place.clone().unwrap_or_else(|| Place::top(rule.map_or(README, file_of)));
    let location = json!({
        "logicalLocations": logical,
        "physicalLocation": {
            "artifactLocation": artifact(&place.file),
            "region": { "startLine": place.line, "startColumn": place.column },
        },
    });
    let details: BTreeMap<_, _> = finding.details.iter().map(|(label, value)| (*label, value)).gather();
    let mut result = json!({
        "ruleId": finding.rule,
        "kind": if finding.level == Level::Error { "fail" } else { "informational" },
        "level": if finding.level == Level::Error { "error" } else { "none" },
        "message": { "text": finding.in_full() },
        "locations": [location],
        // Equal for the same finding tomorrow, whatever its facts are then.
        "partialFingerprints": {
            "firedrill/v1": format!("{}/{}/{}", results.series, case.name, finding.rule),
        },
        "properties": { "details": details },
    });
    if let Some(index) = index {
        result["ruleIndex"] = index.into();
    }
    if let Some(reproduce) = &finding.reproduce {
        result["properties"]["reproduce"] = reproduce.as_str().into();
    }
    result
}

/// Files that were found, not checked out: the report carries their text.
fn files(results: &Results) -> Vec<Value> {
    let mut texts = BTreeMap::new();
    for (_, finding) in results.findings() {
        if let (Some(place), Some(text)) = (&finding.place, &finding.text) {
            texts.insert(&place.file, text);
        }
    }
    let file = |(file, text): (&String, &String)| json!({ "location": artifact(file), "contents": { "text": text } });
    texts.into_iter().map(file).collect()
}

fn artifact(file: &str) -> Value {
    let path = utf8_percent_encode(file, IN_A_PATH).to_string();
    if file.starts_with('/') {
        json!({ "uri": format!("file://{path}") })
    } else {
        json!({ "uri": path, "uriBaseId": ROOT })
    }
}

fn capitalised(text: &str) -> String {
    let mut rest = text.chars();
    rest.next().map_or_else(String::new, |first| first.to_uppercase().chain(rest).collect())
}
