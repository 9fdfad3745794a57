//! `firedrill merge`: turns the reports of shards into the report of their campaign.
//!
//! It ends as a single machine that played every seed would have. A missing shard is neither a failure of the cluster
//! nor a pass: what it would have found is unknown, so the command ends like a campaign that missed a goal. A shard
//! that stopped early because its time was up is not missing, unless it played no seed at all; the report mentions it.
//!
//! What depends on all seeds is judged again: goals, and seeds that were a hundred times as busy as the median. One that
//! stood out in its shard may be normal for the whole campaign, and the other way round.
//!
//! Absent: playing drills, and changing the reports. A report that cannot be merged is refused as a whole, with
//! advice.

use std::path::{Path, PathBuf};
use std::{fs, io};

use serde::Deserialize;

use super::cases::{CampaignResult, Demand};
use super::cli::MergeArgs;
use super::context::Context;
use super::folder::Folder;
use super::{files, text};
use crate::analysis::backend::Halt;
use crate::analysis::campaign::{FORMAT, Found, MergeError, Report};
use crate::model::exit::Exit;
use crate::model::file::refusal;
use crate::output::results::Format;
use crate::output::terminal::style::{BAD, paint};

/// Where `fuzz` writes findings.
const FINDINGS: &str = "findings";
/// Where `keep` puts the findings of the built-in cluster.
const REGRESSIONS: &str = "scenarios/regressions";

/// Reads, merges, reports.
pub(super) fn merge(context: &mut Context<'_>, args: &MergeArgs) -> Result<Exit, Halt> {
    let mut report = read_all(&args.files).and_then(merged).map_err(|refused| refused.to_string())?;
    let backend = context.backends.iter().copied().find(|backend| backend.name() == report.backend);
    let backend = backend.ok_or_else(|| {
        let (file, backend) = (args.files[0].display(), &report.backend);
        format!("{file} is a report of the back end `{backend}`, which this command lacks: merge it with the command that wrote it")
    })?;
    report.judge(&backend.terms(&report));

    let is_kept = args.kept.is_none() && are_regressions(&mut report);
    let folder = args.kept.as_deref().unwrap_or(Path::new(if is_kept { REGRESSIONS } else { FINDINGS }));
    let has_paths = args.format != Format::Text && (args.format != Format::Json || backend.is_foreign());
    let names_files = has_paths || args.report.is_some();
    if !is_kept
        && (names_files || args.kept.is_some())
        && let Err(error) = write_findings(&mut report, folder)
    {
        // The verdict matters more than the files.
        writeln!(context.err, "warning: the findings were not saved: {}", refusal::writing(folder, &error))?;
    }

    let folder = folder.to_string_lossy();
    let result = CampaignResult::new(backend, &report, Demand::EveryShard, &folder, None);
    text::campaign::tell(&result, args.format, args.verbose, context.out, context.err)?;
    args.report.iter().try_for_each(|to| files::put(to, &result.page()))?;
    if let Some(missing) = result.missing() {
        writeln!(context.err, "{}: {missing}", paint(BAD, "incomplete"))?;
    }
    Ok(result.exit())
}

/// Every shrunk drill of a report. A failure has one for each of its causes, and repeats the first.
fn findings(report: &mut Report) -> impl Iterator<Item = &mut Found> {
    let all = report.failures.iter_mut().flat_map(|failed| {
        failed.found.iter_mut().chain(failed.causes.iter_mut().map(|cause| &mut cause.found))
    });
    all.filter(|found| !found.scenario.is_empty())
}

/// Whether every finding has already been kept as a regression test.
fn are_regressions(report: &mut Report) -> bool {
    let folder = Folder::new(Path::new(REGRESSIONS));
    report.backend == "cluster" && findings(report).all(|found| folder.file(&found.name, "toml").exists())
}

/// Writes the scenario of each finding, since its shard ran elsewhere. A finding is renamed if another file has its name.
fn write_findings(report: &mut Report, path: &Path) -> io::Result<()> {
    let mut folder = Folder::new(path);
    for found in findings(report) {
        // A report must not choose a path outside the folder.
        let wanted = found.name.replace(['/', '\\', ':'], "-");
        found.name = folder.add(&wanted, &found.scenario);
    }

    let gaps = report.unchecked.0.values_mut().map(|gap| &mut gap.kept);
    let cells = report
        .survival
        .cells
        .iter_mut()
        .flat_map(|cell| cell.examples_mut().map(|example| &mut example.kept));
    let tolerated =
        [&mut report.supervised_exits, &mut report.optional_failures, &mut report.reported_effects];
    let tolerated = tolerated.into_iter().flat_map(|tolerated| tolerated.0.values_mut());
    for kept in gaps.chain(cells).chain(tolerated.map(|example| &mut example.kept)).flatten() {
        kept.name = folder.add(&kept.name.replace(['/', '\\', ':'], "-"), &kept.scenario);
    }
    folder.error.map_or(Ok(()), Err)
}

/// A report, and where it was read from.
#[derive(Debug)]
struct Read {
    path: PathBuf,
    report: Report,
}

/// Why nothing can be reported: what, where, and what to do.
#[derive(Debug, thiserror::Error)]
enum Refused {
    #[error(
        "{}; name the reports of the shards, or leave this one out to merge the others",
        refusal::reading(path, error)
    )]
    Unreadable { path: PathBuf, error: io::Error },
    #[error(
        "{} is empty: its shard ended before it could write a report. Leave the file out to merge the others; the \
         shard then counts as missing", path.display()
    )]
    Empty { path: PathBuf },
    #[error(
        "{} ends in the middle of line {line}: its shard was stopped while it wrote its report. Play the shard \
         again, or leave the file out to merge the others", path.display()
    )]
    CutOff { path: PathBuf, line: usize },
    #[error(
        "{} is not a campaign's report; `firedrill fuzz --format json` writes one to standard output",
        path.display()
    )]
    NotAReport { path: PathBuf },
    #[error(
        "{} was written by a firedrill whose reports of programs and state machines do not merge: play the shard again",
        path.display()
    )]
    TooOld { path: PathBuf },
    #[error(
        "{} is not a complete report: {error}. It was edited, or another program wrote it; play the shard again",
        path.display()
    )]
    Shape { path: PathBuf, error: serde_json::Error },
    #[error(
        "{} has format {format}, and this firedrill reads format {FORMAT}: merge it with the version that wrote it{}",
        path.display(), version.as_ref().map_or_else(String::new, |version| format!(", {version}"))
    )]
    OtherFormat { path: PathBuf, format: u32, version: Option<String> },
    #[error(
        "shard {shard} occurs twice, in {} and in {}: name the report of each shard once",
        one.display(), other.display()
    )]
    Twice { shard: String, one: PathBuf, other: PathBuf },
    #[error(
        "{} and {} are not from the same campaign: {what} is {here} in the first and {there} in the second. Merge \
         only reports that one version wrote with the same options", one.display(), other.display()
    )]
    Differs { one: PathBuf, other: PathBuf, what: &'static str, here: String, there: String },
    #[error("{0}")]
    Other(MergeError),
}

fn read_all(paths: &[PathBuf]) -> Result<Vec<Read>, Refused> {
    paths.iter().map(|path| Ok(Read { path: path.clone(), report: read(path)? })).collect()
}

/// The beginning of every version of a report.
#[derive(Deserialize)]
struct Header {
    format: u32,
    version: Option<String>,
    /// The reports of earlier releases show an interrupt only by this.
    exit_code: Option<u8>,
}

fn read(path: &Path) -> Result<Report, Refused> {
    let path = path.to_path_buf();
    let text = match fs::read_to_string(&path) {
        Ok(text) => text,
        Err(error) => return Err(Refused::Unreadable { path, error }),
    };
    if text.trim().is_empty() {
        return Err(Refused::Empty { path });
    }
    let exit_code = match serde_json::from_str::<Header>(&text) {
        Ok(Header { format: FORMAT, version: Some(_), exit_code }) => exit_code,
        // An artifact has a format too.
        Ok(Header { version: None, .. }) => return Err(Refused::NotAReport { path }),
        Ok(Header { format, version, .. }) => return Err(Refused::OtherFormat { path, format, version }),
        Err(error) if error.is_eof() => return Err(Refused::CutOff { path, line: error.line() }),
        Err(_) if text.contains("\"played\":") => return Err(Refused::TooOld { path }),
        Err(_) => return Err(Refused::NotAReport { path }),
    };

    let mut report: Report = serde_json::from_str(&text).map_err(|error| Refused::Shape { path, error })?;
    if exit_code == Some(Exit::Interrupted.code()) {
        report.interrupted.clone_from(&report.shards);
    }
    Ok(report)
}

fn merged(reads: Vec<Read>) -> Result<Report, Refused> {
    let reports = || reads.iter().map(|read| read.report.clone());
    let all = Report::merge(reports()).map_err(|error| blame(error, &reads))?;
    let has_played = |report: &Report| report.complete || report.totals.seeds > 0 || report.refused.is_some();
    Ok(Report::merge(reports().filter(has_played)).unwrap_or(all))
}

/// Finds the two files that do not go together.
fn blame(error: MergeError, reads: &[Read]) -> Refused {
    for (index, other) in reads.iter().enumerate() {
        for one in &reads[..index] {
            let (path, other_path) = (one.path.clone(), other.path.clone());
            match Report::merge([one.report.clone(), other.report.clone()]) {
                Ok(_) | Err(MergeError::Nothing) => {}
                Err(MergeError::Twice { shard }) => {
                    return Refused::Twice { shard: shard.to_string(), one: path, other: other_path };
                }
                Err(MergeError::Differs { what, one: here, other: there }) => {
                    return Refused::Differs { one: path, other: other_path, what, here, there };
                }
            }
        }
    }
    Refused::Other(error)
}
