//! What every subcommand works with: the back ends, the flags of those, and the two streams.

use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

use serde_json::json;

use super::called::name;
use super::options::StoryFormat;
use super::played::Played;
use super::shell::quoted;
use super::{files, text};
use crate::adapters::interface::Backend;
use crate::analysis::artifact::{self, Artifact, ArtifactError};
use crate::analysis::backend::{Drill, Halt, Outcome, Play, Settings, Source};
use crate::analysis::replay::{self, Comparison};
use crate::model::exit::Exit;
use crate::model::file::{Table, has_extension};
use crate::model::record::Conclusion;
use crate::model::scenario::{Demands, FindingOptions, Variant};
use crate::running::stop::{Stop, now};

/// One call of the command.
pub(super) struct Context<'a> {
    /// The last one gets the files that no other one claims.
    pub(super) backends: &'a [&'a dyn Backend],
    /// Where scenarios are when none are named; only the command of one system has such a folder.
    pub(super) folder: Option<&'a Path>,
    /// How this command was called, for a shell.
    pub(super) program: String,
    pub(super) settings: Settings,
    pub(super) stop: Stop,
    pub(super) out: &'a mut dyn Write,
    pub(super) err: &'a mut dyn Write,
}

/// What a file contains: a drill, and the run of it that was recorded if the file is an artifact.
#[derive(Clone)]
pub(super) struct Case<'a> {
    /// The file, for a shell.
    pub(super) file: String,
    pub(super) backend: &'a dyn Backend,
    pub(super) drill: Arc<dyn Drill>,
    pub(super) demands: Demands,
    pub(super) recorded: Option<Artifact>,
}

impl<'a> Context<'a> {
    pub(super) fn default_backend(&self) -> &'a dyn Backend {
        self.backends[self.backends.len() - 1]
    }

    /// Makes copies without the streams, for other threads.
    pub(super) fn silent(&self) -> impl Fn() -> Self + Sync + use<'a> {
        let Self { backends, folder, .. } = *self;
        let program = self.program.clone();
        let settings = self.settings.clone();
        let stop = self.stop.clone();

        // A sink has no size, so nothing is leaked.
        let sink = || Box::leak(Box::new(std::io::sink()));
        move || Self {
            backends,
            folder,
            program: program.clone(),
            settings: settings.clone(),
            stop: stop.clone(),
            out: sink(),
            err: sink(),
        }
    }

    /// The back end that a scenario is meant for.
    pub(super) fn choose(&self, source: &Source) -> Result<&'a dyn Backend, Halt> {
        let table = source.table();
        let claims = self.backends.iter().copied().find(|backend| backend.claims(&table));
        let backend = claims.unwrap_or(self.default_backend());

        // Hosts and steps alone are also a valid drill of the built-in cluster, which would pass without running the user's code.
        if !backend.is_foreign() && is_finding_of_another(backend, source, &table) {
            let message = "this file comes from your own Rust code, which this command does not contain";
            let help = "run it with the test that found it: `cargo drill run FILE` for a state machine, or else \
                        `cargo test --test TARGET -- --exact TEST -- --drill run FILE`";
            return Err(Halt::Invalid(source.problem(message.to_owned(), help)));
        }
        if backend.is_foreign() && FindingOptions::backend_in(&table) == Some("cluster") {
            let message = "this file was written for the cluster that comes with firedrill";
            let help =
                "play it with the `firedrill` command; to use it for your own system, remove its `backend`";
            return Err(Halt::Invalid(source.problem(message.to_owned(), help)));
        }
        Ok(backend)
    }

    /// Reads a scenario file.
    pub(super) fn scenario(&self, path: &Path) -> Result<Case<'a>, Halt> {
        self.found_scenario(path, false)
    }

    /// The same for a file that may be in a folder with drills of several systems. Flags then apply only to the systems that have them.
    pub(super) fn found_scenario(&self, path: &Path, is_from_folder: bool) -> Result<Case<'a>, Halt> {
        let source = Source::read(path)?;
        let backend = self.choose(&source)?;
        let mut settings = self.settings.clone();
        settings.retain(|flag, _| !is_from_folder || backend.flags().contains(&flag.as_str()));
        let drill = backend.load(&source, &settings)?;
        Ok(Case {
            file: quoted(&path.to_string_lossy()),
            backend,
            demands: drill.demands(),
            drill,
            recorded: None,
        })
    }

    /// Reads an artifact.
    pub(super) fn artifact(&self, path: &Path) -> Result<Case<'a>, Halt> {
        let (shown, json) = (path.display().to_string(), artifact::read(path)?);
        let recorded = Artifact::from_json(&json, &shown).map_err(|error| {
            if serde_json::from_str::<crate::analysis::campaign::Report>(&json).is_err() {
                return Halt::from(error);
            }
            let advice = "name a file that the campaign kept, or read the report with `merge`";
            format!("{shown} is the report of a campaign, not of one run; {advice}").into()
        })?;
        let (path, text) = (recorded.path.clone().into(), recorded.scenario.clone());
        let source = Source { path, text, artifact: Some((shown.clone(), json)) };
        let backend = self.choose(&source)?;
        let drill = backend.load(&source, &self.settings).map_err(|halt| {
            let Halt::Invalid(report) = halt else { return halt };
            ArtifactError::Scenario { path: shown.clone(), version: recorded.firedrill.clone(), report }
                .into()
        })?;
        ArtifactError::check_hosts(&shown, &recorded.trail, drill.head().hosts.len())?;
        Ok(Case { file: quoted(&shown), backend, demands: drill.demands(), drill, recorded: Some(recorded) })
    }

    /// Reads either, by the name of the file.
    pub(super) fn case(&self, path: &Path) -> Result<Case<'a>, Halt> {
        files::exists(path)?;
        if has_extension(path, "json") { self.artifact(path) } else { self.scenario(path) }
    }

    /// How a case is played with this seed from the command line.
    pub(super) fn how(&self, case: &Case<'_>, seed: Option<u64>) -> Play {
        let seed = seed.or(case.recorded.as_ref().map(|recorded| recorded.seed));
        Play { seed, story: true, stop: self.stop.clone(), ..Play::default() }
    }

    /// Plays a case, `twice` if its runs are to be compared. `verb` is the subcommand that shows an artifact's run again.
    pub(super) fn play(
        &mut self,
        case: &Case<'_>,
        verb: &str,
        how: &Play,
        twice: bool,
    ) -> Result<Played, Halt> {
        let began = now();
        let (outcome, twice) = self.guarded(case, verb, how, || match twice {
            true => {
                replay::replay(&*case.drill, None, how).map(|(outcome, finding)| (outcome, Some(finding)))
            }
            false => Ok((case.drill.play(how)?, None)),
        })?;
        self.played(case, verb, outcome, twice, began.elapsed())
    }

    /// The same for a run that is looked into: that means nothing unless it repeats.
    pub(super) fn play_steady(&mut self, case: &Case<'_>, verb: &str, how: &Play) -> Result<Played, Halt> {
        let played = self.play(case, verb, how, case.backend.is_foreign())?;
        match &played.twice {
            Some(Comparison::NotDeterministic(difference)) => Err(text::parted(&played.outcome, difference)),
            Some(Comparison::Reproduced | Comparison::Changed(_)) | None => Ok(played),
        }
    }

    /// A panic of the testbed ends its drill, not the drills after it.
    pub(super) fn guarded<T>(
        &self,
        case: &Case<'_>,
        verb: &str,
        how: &Play,
        play: impl FnOnce() -> Result<T, Halt>,
    ) -> Result<T, Halt> {
        catch_unwind(AssertUnwindSafe(play)).unwrap_or_else(|_panic| {
            let head = case.drill.head();
            let again = case.command(&self.program, verb, how.seed.unwrap_or(head.seed), &head.flags);
            Err(Halt::Internal(format!("the testbed panicked, see above; to see it again: {again}")))
        })
    }

    /// Notes if the run of an artifact is another one now, so that nobody takes its story for the recorded one.
    pub(super) fn played(
        &mut self,
        case: &Case<'_>,
        verb: &str,
        outcome: Outcome,
        twice: Option<Comparison>,
        real: std::time::Duration,
    ) -> Result<Played, Halt> {
        let seed = outcome.record.seed;
        if let Some(recorded) = &case.recorded
            && self.settings.is_empty()
            && recorded.seed == seed
            && recorded.digest != outcome.record.digest_text()
        {
            let ended = recorded
                .failure
                .as_ref()
                .map_or_else(|| "passed".to_owned(), |why| format!("failed ({why})"));
            writeln!(
                self.err,
                "note: this run has another digest than the recorded one, which {ended}. A digest belongs to one \
                 version of the code; `firedrill replay` shows where the runs diverge"
            )?;
        }
        let mut played = Played::judge(case.backend.name(), case.drill.head(), &case.demands, outcome, twice);
        played.real = real;

        let flags = &played.outcome.flags;
        played.reproduce = case.command(&self.program, verb, seed, flags);
        played.elsewhere = case.command(&name(), verb, seed, flags);
        played.explain = Some(format!("{} explain {} --seed {seed}{flags}", self.program, case.file));

        if let Some(finding) = &case.demands.finding {
            let arguments: String = finding.renew.iter().map(|word| format!(" {}", quoted(word))).collect();
            played.renew = Some(format!("{} fuzz{arguments}", self.program));
        }
        if case.demands.campaign.is_some() {
            let why = format!(
                "`run` does not play the random drills of the table [fuzz]; use {} fuzz {}",
                self.program, case.file
            );
            played.outcome.record.basis.skip("fuzz", why);
        }
        Ok(played)
    }

    /// Says why a file has no result, and gives the exit code for that.
    pub(super) fn halted(&mut self, path: &Path, halt: Halt, format: StoryFormat) -> Result<Exit, Halt> {
        let exit = halt.exit();
        match (halt, format) {
            (halt @ Halt::Output(_), _) => return Err(halt),
            (halt @ Halt::Stopped(_), StoryFormat::Text) => {
                write!(self.out, "{}", text::interrupted(path, &halt))?
            }
            (halt, StoryFormat::Text) => write!(self.err, "{}", text::halted(&halt))?,
            (halt, StoryFormat::Json) => self.not_run(path, text::verdict_of(exit), exit, &halt.reasons())?,
        }
        Ok(exit)
    }

    /// A file that did not run, for programs.
    pub(super) fn not_run(
        &mut self,
        path: &Path,
        verdict: &str,
        exit: Exit,
        problems: &[String],
    ) -> Result<(), Halt> {
        let path = path.display().to_string();
        let mut document =
            json!({ "path": path, "verdict": verdict, "exit_code": exit.code(), "problems": problems });

        // A file that is invalid or skipped has no verdict.
        let ends = [Conclusion::Interrupted, Conclusion::NotDeterministic];
        if let Some(conclusion) = ends.into_iter().find(|conclusion| conclusion.exit() == exit) {
            document["verdict_label"] = conclusion.label().into();
        }

        Ok(writeln!(self.out, "{document}")?)
    }
}

impl Case<'_> {
    /// What a seed means for its drill. Only a finding has jitter.
    pub(super) fn variant(&self, seed: u64) -> Variant {
        let own = self.drill.head().seed;
        let jitter = self.demands.finding.as_ref().map(|finding| finding.jitter).unwrap_or_default();
        Variant::new(own, seed.wrapping_sub(own), jitter)
    }

    /// The case with the steps that it has under the seed of the command line.
    pub(super) fn with_seed(self, seed: Option<u64>) -> Self {
        match seed.filter(|_| self.demands.finding.is_some()) {
            Some(seed) => Self { drill: self.drill.variant(self.variant(seed)), ..self },
            None => self,
        }
    }

    /// The command that repeats a run wherever the file is the same. `run` takes no artifact, so that needs `verb`.
    fn command(&self, program: &str, verb: &str, seed: u64, flags: &str) -> String {
        let verb = if self.recorded.is_some() { verb } else { "run" };
        format!("{program} {verb} {} --seed {seed}{flags}", self.file)
    }
}

fn is_finding_of_another(backend: &dyn Backend, source: &Source, table: &Table) -> bool {
    match FindingOptions::backend_in(table) {
        Some(name) => name != backend.name(),
        // Findings of 0.1.2 have no `[finding]` table.
        None => files::command_in_comment(&source.text).is_some_and(|command| command.starts_with("cargo ")),
    }
}
