//! Results for machines: JUnit, SARIF, GitHub annotations, and the summary of a job.
//!
//! A run of drills and a campaign of seeds both become [`Results`]: cases, each with a verdict and findings that point into a
//! file. The renderers know nothing else, so they agree with each other, and the same code reports every system.
//!
//! Absent: real time, threads and folders of this machine. The same results give the same bytes.

mod drill;
mod github;
mod junit;
mod sarif;
mod summary;

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use clap::ValueEnum;

pub(crate) use self::drill::JudgedDrill;
pub use self::drill::{broke, invalid, of_run, skipped};
pub use self::summary::{append as append_summary, markdown};
pub(crate) use self::summary::{append_with as append_summary_with, cell as markdown_cell};
pub use crate::frontend::compat::results::Drill;
use crate::model::exit::Exit;
use crate::model::file::{SourceFile, Span};

/// The format of results.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// For people
    Text,
    /// JSON, one object per line
    Json,
    /// JUnit XML, for tools that show tests
    Junit,
    /// SARIF 2.1.0, for code scanning
    Sarif,
    /// GitHub Actions annotations, at the lines of the scenarios
    Github,
}

/// Everything that one call of the command found out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Results {
    /// What was done, as a path: `run`, `fuzz/gossip`. Tools use it to distinguish one series of results from another.
    pub series: String,
    /// How the command ends.
    pub exit: Exit,
    /// One line for people: how many cases, and how they ended.
    pub headline: String,
    /// What is true of all cases, in the order in which it is shown.
    pub facts: Vec<Fact>,
    /// Every rule that a finding may violate, whether one does or not: a rule's position depends only on the version.
    pub rules: Vec<Rule>,
    /// What was judged, in order.
    pub cases: Vec<Case>,
}

pub use crate::model::text::say::Fact;

/// One thing that was judged: a drill, or an invariant or a goal of a campaign.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Case {
    /// What it belongs to: a drill's folder, or a part of a campaign.
    pub suite: String,
    /// Its name, unique in its suite.
    pub name: String,
    /// The file that contains it, if there is one.
    pub file: Option<String>,
    /// How it ended.
    pub verdict: Verdict,
    /// What is true of it whatever the verdict.
    pub facts: Vec<Fact>,
    /// What is wrong with it, most severe first, then what is only odd.
    pub findings: Vec<Finding>,
}

/// How a case ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// As expected.
    Passed,
    /// Not judged, for this reason; nothing is wrong with it.
    Skipped(String),
    /// Something that must hold did not.
    Failed,
    /// It could not be judged: an invalid file, an interruption, or a bug in this program.
    Broke,
}

/// One thing to look at.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    /// The rule that it violates, one of [`Results::rules`].
    pub rule: String,
    /// Its severity.
    pub level: Level,
    /// Where to look.
    pub place: Option<Place>,
    /// What is wrong, in one line.
    pub message: String,
    /// The nodes concerned.
    pub nodes: Vec<String>,
    /// What a person needs to judge it, in order.
    pub details: Vec<Fact>,
    /// The command to paste.
    pub reproduce: Option<String>,
    /// The text of the file that `place` names, if that file is not in the repository yet.
    pub text: Option<String>,
}

/// The severity of a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// It decides the verdict.
    Error,
    /// Worth a look: a fault that changed nothing.
    Note,
}

/// A place in a file of the repository.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Place {
    /// From the root of the repository, with `/`.
    pub file: String,
    /// From 1.
    pub line: usize,
    /// In characters, from 1.
    pub column: usize,
}

/// A rule that a finding may violate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rule {
    /// Its name.
    pub name: &'static str,
    /// What it demands, as a sentence without its full stop.
    pub demand: &'static str,
    /// The page of this repository that it comes from, and its section; empty for a rule of somebody else's system.
    pub source: &'static str,
    /// `safety`, `liveness` or `drill`.
    pub kind: &'static str,
}

impl Rule {
    /// A rule about drills, whatever they drill.
    pub const fn of_drills(name: &'static str, demand: &'static str) -> Self {
        Self { name, demand, source: "docs/reference/outputs.md", kind: "drill" }
    }
}

/// What a drill of any system can violate beside the system's invariants.
pub const RULES: [Rule; 8] = [
    Rule::of_drills("expectation", "what the file expects is true"),
    Rule::of_drills("step_never_fired", "every step of the file fires"),
    Rule::of_drills("fault_without_effect", "every fault changes something: one that does not tests nothing"),
    Rule::of_drills("not_deterministic", "two runs of one seed are the same, event for event"),
    Rule::of_drills("invalid_scenario", "a scenario file is valid, and its engine can express it"),
    Rule::of_drills("interrupted", "what was started is judged to its end"),
    Rule::of_drills("internal", "the testbed itself does not fail"),
    Rule::of_drills("nothing_ran", "something runs"),
];

/// The rule of every [warning](Finding::warning).
pub(crate) const WARNING: Rule =
    Rule::of_drills("warning", "nothing has to be excused, and every check can fail");

impl Results {
    /// Findings that decide a verdict, each with its case.
    fn errors(&self) -> impl Iterator<Item = (&Case, &Finding)> {
        self.findings().filter(|(_, finding)| finding.level == Level::Error)
    }

    /// All findings, each with its case. An error that fails two cases is listed for the first.
    pub(crate) fn findings(&self) -> impl Iterator<Item = (&Case, &Finding)> {
        let mut errors: Vec<&Finding> = Vec::new();

        let all = self.cases.iter().flat_map(|case| case.findings.iter().map(move |finding| (case, finding)));
        all.filter(move |(_, finding)| {
            let is_repeated = errors.contains(finding);
            errors.extend((finding.level == Level::Error).then_some(finding));
            !is_repeated
        })
    }

    /// How many cases passed, failed (or broke) and were skipped.
    pub fn count(&self) -> (usize, usize, usize) {
        let mut counts = (0, 0, 0);
        for case in &self.cases {
            match case.verdict {
                Verdict::Passed => counts.0 += 1,
                Verdict::Failed | Verdict::Broke => counts.1 += 1,
                Verdict::Skipped(_) => counts.2 += 1,
            }
        }
        counts
    }
}

impl Case {
    /// The case and the rule that it violates; only once if the case is the case of that rule.
    fn title(&self, finding: &Finding) -> String {
        if self.name == finding.rule { self.name.clone() } else { format!("{}: {}", self.name, finding.rule) }
    }
}

impl Finding {
    /// A finding that decides the verdict, with only a message.
    pub fn error(rule: impl Into<String>, message: impl Into<String>) -> Self {
        Self {
            rule: rule.into(),
            level: Level::Error,
            place: None,
            message: message.into(),
            nodes: Vec::new(),
            details: Vec::new(),
            reproduce: None,
            text: None,
        }
    }

    /// Something that looks wrong, and does not decide the verdict.
    pub(crate) fn warning(message: String) -> Self {
        Self { level: Level::Note, ..Self::error(WARNING.name, format!("warning: {message}")) }
    }

    /// Message, details and the command to paste, one per line, for tools that show plain text.
    fn in_full(&self) -> String {
        let mut text = self.message.clone();
        for (label, value) in &self.details {
            text.push_str(&format!("\n{label}: {value}"));
        }
        if let Some(reproduce) = &self.reproduce {
            text.push_str(&format!("\nsee it again: {reproduce}"));
        }
        text
    }
}

impl Place {
    /// The beginning of a file.
    pub fn top(path: &str) -> Self {
        Self { file: from_root(path), line: 1, column: 1 }
    }

    /// Where a span of these files begins, or the beginning of `path` if it is in none of them.
    fn of(span: Span, files: &[SourceFile], path: &str) -> Self {
        let before = |file: &SourceFile| file.text.get(..span.start).map(str::to_owned);
        match files.get(span.file).filter(|_| span.start < span.end) {
            Some(file) => match before(file) {
                Some(before) => {
                    let line = before.rsplit('\n').next().unwrap_or("");
                    Self {
                        file: from_root(&file.path),
                        line: before.matches('\n').count() + 1,
                        column: line.chars().count() + 1,
                    }
                }
                None => Self::top(&file.path),
            },
            None => Self::top(path),
        }
    }
}

/// Where GitHub Actions says that the repository is checked out.
const ROOT_VARIABLE: &str = "GITHUB_WORKSPACE";

/// A path as CI knows it: from the root of the repository, with `/` and without `./`. Tests start in the folder of their package,
/// which may lie deeper. Outside of a repository, it is a path from the folder in which the command started.
pub fn from_root(path: &str) -> String {
    let here = std::env::current_dir().unwrap_or_default();
    let root = std::env::var_os(ROOT_VARIABLE).map(PathBuf::from);
    let root =
        root.or_else(|| here.ancestors().find(|folder| folder.join(".git").exists()).map(Path::to_owned));
    below(path, &here, root.as_deref().unwrap_or(&here))
}

/// A path from `here` as one from the root, where it is below that, or else from `here`.
fn below(path: &str, here: &Path, root: &Path) -> String {
    let whole: PathBuf = here.join(path).components().collect();
    let path = whole.strip_prefix(root).or_else(|_| whole.strip_prefix(here)).unwrap_or(&whole);
    path.to_string_lossy().replace('\\', "/")
}

/// Rules, each name once: several back ends may have it.
pub(crate) fn distinct(rules: impl Iterator<Item = Rule>) -> Vec<Rule> {
    let mut names = std::collections::BTreeSet::new();
    rules.filter(|rule| names.insert(rule.name)).collect()
}

/// Writes results in a format that needs all of them at once.
pub fn write(format: Format, results: &Results, out: &mut dyn Write) -> io::Result<()> {
    let text = match format {
        Format::Junit => junit::text(results),
        Format::Sarif => sarif::text(results)?,
        Format::Github => github::text(results),
        Format::Text | Format::Json => return Ok(()), // told by others, drill by drill
    };
    out.write_all(text.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_counts_lines_and_characters_from_one() {
        let files = [SourceFile { path: "./a/b.toml".to_owned(), text: "x = 1\nžž = { y = 2 }\n".into() }];
        let span = |start: usize| Span { file: 0, start, end: start + 1 };
        let place = |line, column| Place { file: from_root("a/b.toml"), line, column };
        assert_eq!(Place::of(span(0), &files, "p.toml"), place(1, 1));
        assert_eq!(Place::of(span(13), &files, "p.toml"), place(2, 6), "ž has two bytes");
        assert_eq!(
            Place::of(span(7), &files, "p.toml"),
            place(1, 1),
            "inside a character: the file at least"
        );
        assert_eq!(Place::of(Span { file: 3, ..span(0) }, &files, "p.toml").file, from_root("p.toml"));
    }

    #[test]
    fn a_path_is_told_from_the_root_of_the_repository() {
        let (package, root) = (Path::new("/job/repository/package"), Path::new("/job/repository"));
        for (path, from_root) in [
            ("scenarios/x.toml", "package/scenarios/x.toml"),
            ("./scenarios/x.toml", "package/scenarios/x.toml"),
            ("/job/repository/x.toml", "x.toml"),
            ("/elsewhere/x.toml", "/elsewhere/x.toml"),
        ] {
            assert_eq!(below(path, package, root), from_root);
        }
        assert_eq!(below("./x.toml", package, package), "x.toml");
        assert_eq!(below("x.toml", package, Path::new("/another")), "x.toml");
    }
}
