//! `look`: into the nodes of a drill of programs, at any moment of a run.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use clap::{ArgGroup, Args};
use firedrill_world::{HostIx, Instant};

use super::context::{Case, Context};
use super::files;
use super::options::{self, CaseArgs};
use super::seeds::single_run;
use crate::analysis::backend::{Halt, Head, Play};
use crate::model::exit::Exit;
use crate::model::scenario::StepIx;
use crate::model::text::say::seconds;
use crate::output::terminal::{self, processes};
use crate::running::inspect::{Aim, Look, Moment};

/// `firedrill look`.
#[derive(Debug, Clone, Args)]
#[command(group(ArgGroup::new("aim").args(["command", "shell", "core", "export"])))]
#[command(after_help = "\
Examples:
  firedrill look drill.toml                                    what each thread waits for, at the failure
  firedrill look drill.toml --at 3.5s --on db -- psql -l       a command on a node
  firedrill look drill.toml --at step:2 --on db --shell        a shell, just before the second step
  firedrill look drill.toml --on db --core core                a core file for gdb
  firedrill look drill.toml --export out                       logs, files, system calls and traffic

The drill runs up to the chosen moment, and any changes that you make there are discarded. Exits with 0, or with 1 if the command fails.")]
pub(crate) struct LookArgs {
    /// Which run.
    #[command(flatten)]
    case: CaseArgs,
    /// Where to stop: a time such as 3.5s, step:N or step:ID (just before that step), `failure` or `end`
    #[arg(long, value_name = "MOMENT", default_value = "failure")]
    at: String,
    /// The node, or a service for all its replicas [default: all]
    #[arg(long, value_name = "NODE", value_delimiter = ',')]
    on: Vec<String>,
    /// Run a shell on the node. Time stands still while it waits for your input
    #[arg(long)]
    shell: bool,
    /// Write a core file of a process on the node. If the program has crashed, it shows the crash
    #[arg(long, value_name = "FILE")]
    core: Option<PathBuf>,
    /// Which process: its id, or a part of its command line [default: the main one]
    #[arg(long, value_name = "PID|TEXT", requires = "core")]
    process: Option<String>,
    /// Write each node's log, files and system calls, and the traffic for Wireshark, into a new directory
    #[arg(long, value_name = "DIRECTORY")]
    export: Option<PathBuf>,
    /// A program to run on the node, and its arguments
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<String>,
}

impl LookArgs {
    fn aim(&self) -> Result<Aim, Halt> {
        Ok(match (&self.core, &self.export) {
            (Some(file), _) if is_precious(file) => {
                return Err(
                    format!("{} exists and is no core file; name another file", file.display()).into()
                );
            }
            (Some(file), _) => {
                files::writable(file).map(|()| Aim::Core(file.clone(), self.process.clone()))?
            }
            (_, Some(directory)) => Aim::Export(directory.clone()),
            _ if self.shell || !self.command.is_empty() => Aim::Command(self.command.clone()),
            _ => Aim::Threads,
        })
    }
}

/// Whether a file has something in it that is not an ELF file of the type `ET_CORE`.
fn is_precious(path: &Path) -> bool {
    let mut head = Vec::new();
    let is_read =
        path.is_file() && File::open(path).and_then(|file| file.take(18).read_to_end(&mut head)).is_ok();
    is_read && !head.is_empty() && !(head.starts_with(b"\x7fELF") && head.ends_with(&[4, 0]))
}

/// The hosts that `--on` names: each by its name, or by that of its service. All if it names none.
pub(super) fn hosts(head: &Head, on: &[String]) -> Result<Vec<HostIx>, String> {
    let is = |host: &str, name: &str| {
        let replica = host.strip_prefix(name).and_then(|rest| rest.strip_prefix('-'));
        host == name || replica.is_some_and(|index| index.parse::<usize>().is_ok())
    };
    if let Some(unknown) = on.iter().find(|name| !head.hosts.iter().any(|host| is(host, name))) {
        return Err(format!("{} has no node `{unknown}`; it has {}", head.path(), head.hosts.join(", ")));
    }
    let is_named = |host: &HostIx| on.is_empty() || on.iter().any(|name| is(&head.hosts[host.0], name));
    Ok((0..head.hosts.len()).map(HostIx).filter(is_named).collect())
}

pub(super) fn look(context: &mut Context<'_>, args: &LookArgs) -> Result<Exit, Halt> {
    let case = single_run(context, &args.case.file, args.case.seed)?;
    let (head, how) = (case.drill.head(), context.how(&case, args.case.seed));
    let Some(inspected) = case.drill.inspected() else {
        let path = head.path();
        return Err(format!("`look` is for drills of programs, and {path} is none; use `explain`").into());
    };
    let (nodes, aim) = (hosts(&head, &args.on)?, args.aim()?);
    if nodes.len() > 1 && matches!(aim, Aim::Command(_) | Aim::Core(..)) {
        let names: Vec<&str> = nodes.iter().map(|host| &*head.hosts[host.0]).collect();
        return Err(format!("this needs one node; name one of {} with --on", names.join(", ")).into());
    }
    let moment = match (&*args.at, args.at.strip_prefix("step:")) {
        ("failure", _) => failure(context, &case, &how)?,
        ("end", _) => Moment::End,
        (_, Some(step)) => {
            let by_number = step.parse::<usize>().ok().filter(|number| (1..=head.steps).contains(number));
            let step =
                inspected.step(step).or(by_number.map(|number| StepIx(number - 1))).ok_or_else(|| {
                    let steps = crate::model::text::say::counted(head.steps, "step");
                    format!("{} has no step `{step}`; it has {steps}, which count from 1", head.path())
                })?;
            Moment::Step(step)
        }
        (time, None) => Moment::At(Instant::ZERO.after(options::time(time).map_err(|_| {
            format!("--at {time} is no moment; write a time such as 3.5s, step:N, step:ID, failure or end")
        })?)),
    };
    if aim != Aim::Threads && inspected.has_secrets() {
        writeln!(
            context.err,
            "warning: this is raw data from the node, and the project's secrets are not masked in it"
        )?;
    }

    let look = Look { moment, nodes, aim, ids: Vec::new(), repair: None };
    let evidence = inspected.look(&how, &look, context.out, context.err)?;
    let at = format!("at {} s, with digest {:016x}", seconds(evidence.at_us), evidence.digest);
    match look.aim {
        Aim::Threads => {
            let all = evidence.crashes.iter().chain(&evidence.processes);
            writeln!(context.out, "{} {at}", head.name)?;
            for name in look.nodes.iter().map(|host| &head.hosts[host.0]) {
                let own: Vec<_> = all.clone().filter(|process| process.node == *name).collect();
                if own.iter().all(|process| process.crashed_us.is_some()) {
                    writeln!(context.out, "\n  {name} has no process")?;
                }
                write!(context.out, "{}", processes::told(own, usize::MAX, terminal::cells()))?;
            }
        }
        Aim::Core(..) => writeln!(context.err, "wrote the core file, taken {at}")?,
        Aim::Export(folder) => writeln!(context.err, "wrote {}, taken {at}", folder.display())?,
        Aim::Command(_) => {}
    }
    let Some(failure) = evidence.failure else { return Ok(Exit::Pass) };
    writeln!(context.err, "the command {failure}")?;
    Ok(Exit::Violated)
}

/// Histories are judged at the end, and an expectation ends no run, so a failure may lie before that.
fn failure(context: &mut Context<'_>, case: &Case<'_>, how: &Play) -> Result<Moment, Halt> {
    let outcome = context.play(case, "look", how, false)?.outcome;
    let missed = outcome.missed().map(|expectation| expectation.at_us);
    Ok(match outcome.record.violation.as_ref().map(|broken| broken.at_us).or(missed.min()) {
        Some(at_us) if at_us < outcome.record.end.as_micros() => Moment::At(Instant::from_micros(at_us + 1)),
        Some(_) => Moment::End,
        None => writeln!(context.err, "note: nothing fails, so this is the end of the run")
            .map(|()| Moment::End)?,
    })
}
