//! Back ends × verdicts × commands × formats: every output of a drill or a campaign shows the same verdict, basis and warnings.
//!
//! The verdicts come from [`Conclusion`] and the formats from the command, so a new one fails here until it has its rows or its reader.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod backends;
mod readers;
mod rows;

use std::collections::BTreeSet;

use firedrill::Words;
use firedrill::drill::{Conclusion, Options, judge_drill};
use firedrill::scenario::DrillSpec;
use serde_json::Value;

use self::backends::{Backend, Project, Subjects};
use self::readers::{Shown, letters, read};
use self::rows::{ROWS, Row, Scope};
use crate::common::in_parallel;

/// The format that `--report` writes.
const PAGE: &str = "page";

/// The values of `--format` that a command accepts.
fn formats(project: &Project, command: &str) -> Vec<String> {
    let refusal = project.call(&format!("{command} drill.toml --format unknown")).errors;
    let (_, list) = refusal.split_once("[possible values: ").unwrap_or_else(|| panic!("{refusal}"));
    list.split_once(']').unwrap().0.split(", ").map(str::to_owned).collect()
}

/// The warnings in the JSON of a drill or a campaign, and the reasons why it is `INCOMPLETE`.
fn caveats(document: &Value) -> Vec<String> {
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let mut texts = list(&document["warnings"]);

    let of_campaign = document["basis"]["warnings"].as_object().into_iter().flatten();
    texts.extend(of_campaign.map(|(warning, _)| warning.as_str().into()));

    if document["verdict"] == "incomplete" {
        let missed =
            list(&document["basis"]["skipped"]).into_iter().filter(|skipped| skipped["required"] == true);
        texts.extend(missed.map(|skipped| skipped["why"].clone()));
    }
    texts.iter().map(|text| text.as_str().unwrap().to_owned()).collect()
}

/// One row on one back end, and what its outputs got wrong.
struct Cell<'r> {
    row: &'r Row,
    project: Project,
    caveats: Vec<String>,
    mistakes: Vec<String>,
}

impl Cell<'_> {
    fn check(&mut self, line: &str, format: &str) {
        let line = if format == PAGE { line.to_owned() } else { format!("{line} --format {format}") };
        let output = self.project.call_for(&line, self.row.conclusion);
        let text = if format == PAGE { self.project.take("page.html") } else { output.printed };

        let conclusion = self.row.conclusion;
        let mut mistakes = Vec::new();
        if output.code != conclusion.exit().code() {
            mistakes.push(format!("exits with {}", output.code));
        }

        match read(format, &text) {
            Some(shown) => mistakes.extend(self.differences(&shown)),
            None => mistakes.push("shows no verdict".to_owned()),
        }

        let shown = letters(&text);
        for caveat in &self.caveats {
            // A diagram shortens long texts.
            let beginning: String = letters(caveat).chars().take(40).collect();
            if !shown.contains(&beginning) {
                mistakes.push(format!("lacks {caveat:?}"));
            }
        }

        let place = format!("{:?}, {}: `{line}`", self.project.backend, self.row.name);
        self.mistakes.extend(mistakes.iter().map(|mistake| format!("{place} {mistake}")));
    }

    fn differences(&self, shown: &Shown) -> Option<String> {
        let conclusion = self.row.conclusion;
        let agrees = shown.label.as_ref().is_none_or(|label| label == conclusion.label())
            && shown.key.as_ref().is_none_or(|key| key == self.row.key)
            && shown.code.is_none_or(|code| code == u64::from(conclusion.exit().code()))
            && shown.is_green.is_none_or(|is_green| is_green == conclusion.is_success());
        (!agrees).then(|| format!("shows {shown:?}"))
    }

    fn check_every_format(&mut self, line: &str) {
        let command = line.split(' ').next().unwrap();
        for format in formats(&self.project, command) {
            self.check(line, &format);
        }
    }

    /// Takes the caveats from the JSON of this command line, which every other output has to repeat.
    fn learn_caveats(&mut self, line: &str) {
        let output = self.project.call_for(&format!("{line} --format json"), self.row.conclusion);
        let document = serde_json::from_str(&output.printed).unwrap_or(Value::Null);
        self.caveats = caveats(&document);

        if self.row.has_caveat && self.caveats.is_empty() {
            let place = format!("{:?}, {}", self.project.backend, self.row.name);
            self.mistakes
                .push(format!("{place}: `{line}` has no caveat: {}{}", output.printed, output.errors));
        }
    }

    /// Drawings need one finished run, so this leaves them out.
    fn check_without_drawings(&mut self, line: &str) {
        for format in formats(&self.project, "fuzz") {
            self.check(line, &format);
        }
    }

    fn check_drill(&mut self) {
        self.learn_caveats("run drill.toml");
        self.check_every_format("run drill.toml");
        self.check("run drill.toml --report page.html", PAGE);

        self.check_every_format("explain drill.toml");
        self.check("report drill.toml --out page.html", PAGE);
    }

    fn check_campaign(&mut self) {
        let fuzz = "fuzz drill.toml --seeds 0..4 --jobs 1 --shrink-for 0s --keep findings --verbose";
        self.learn_caveats(fuzz);
        self.check_every_format(fuzz);
        self.check(&format!("{fuzz} --report page.html"), PAGE);

        for shard in [1, 2] {
            let report = self.project.call(&format!("{fuzz} --shard {shard}/2 --format json")).printed;
            self.project.write(&format!("{shard}.json"), &report);
        }
        self.check_every_format("merge 1.json 2.json --verbose");
        self.check("merge 1.json 2.json --report page.html", PAGE);
    }

    fn check_library(&mut self) {
        let words = Words::<Subjects>::of_system();
        let text = self.project.read("drill.toml");
        let read = |path: &std::path::Path| std::fs::read_to_string(path);
        let drill = DrillSpec::parse(&text, "drill.toml".as_ref(), &read, words.dialect()).unwrap();
        let judgement = judge_drill(&Subjects, &drill, Options::default()).unwrap();

        let told = [&judgement.warnings[..], &judgement.skipped[..]].concat().join("\n");
        if judgement.conclusion != self.row.conclusion
            || !self.caveats.iter().all(|caveat| told.contains(caveat))
        {
            self.mistakes
                .push(format!("{}: the library says {:?}: {told}", self.row.name, judgement.conclusion));
        }
    }
}

fn mistakes_of(row: &Row, backend: Backend, text: &str) -> Vec<String> {
    let project = Project::new(backend, row.name, text);
    let mut cell = Cell { row, project, caveats: Vec::new(), mistakes: Vec::new() };

    for scope in row.scopes {
        match scope {
            Scope::Drill => {
                cell.check_drill();
                if backend == Backend::System {
                    cell.check_library();
                }
            }
            Scope::Twice => {
                cell.check_without_drawings("run drill.toml --twice");
                cell.check("run drill.toml --twice --report page.html", PAGE);
            }
            Scope::Campaign => cell.check_campaign(),
            Scope::Unfinished => cell.check_without_drawings("run drill.toml"),
        }
    }
    cell.mistakes
}

#[tier::ci]
#[test]
fn every_output_shows_the_same_verdict() {
    let cells =
        ROWS.iter().flat_map(|row| row.drills.iter().map(move |(backend, text)| (row, *backend, *text)));
    let cells: Vec<_> = cells.collect();

    let mistakes = in_parallel(&cells, |(row, backend, text)| mistakes_of(row, *backend, text)).concat();
    assert!(mistakes.is_empty(), "{} mistakes:\n{}", mistakes.len(), mistakes.join("\n"));
}

#[test]
fn every_verdict_has_a_row() {
    let tested: BTreeSet<_> = ROWS.iter().map(|row| row.conclusion.label()).collect();

    assert_eq!(tested, Conclusion::labels().into_iter().collect());
}

#[test]
fn every_format_has_a_reader() {
    let project = Project::new(Backend::Cluster, "formats", "");
    for command in ["run", "explain", "fuzz", "merge"] {
        for format in formats(&project, command) {
            assert_eq!(read(&format, ""), None, "{format}");
        }
    }
}
