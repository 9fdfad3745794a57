//! A system as a back end of the command.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::draws::{PROGRAMS, RandomDrills};
use super::drill::Loaded;
use super::engines;
use super::list::list;
use crate::adapters::interface::{Backend, Listing, Repertoire, Request, Topic};
use crate::analysis::artifact::Artifact;
use crate::analysis::backend::{Drill, Halt, Settings, Source, names_program};
use crate::analysis::campaign::{Generator, Report, Steered, Terms};
use crate::analysis::steer::{self, Corpus};
use crate::model::file::Table;
use crate::model::scenario::{DrillSpec, EngineKind, SHARED_BOOT};
use crate::model::schema::schema_of;
use crate::output::results::Rule;
use crate::running::drill::{Driver, HOW_TO_GET_TURMOIL, NO_TURMOIL};
use crate::running::pool::Pool;

const SERVERS: &[Topic] = &[Topic {
    name: "servers",
    about: "how to test your own unmodified server",
    text: include_str!("servers.txt"),
}];

/// The back end of one system.
pub struct Systems<S> {
    pool: Pool<S>,
    name: &'static str,
    usual: Option<PathBuf>,
}

impl<S> Drop for Systems<S> {
    fn drop(&mut self) {
        self.pool.close();
    }
}

/// The back end of somebody's state machines, which has a command to itself.
pub(crate) fn state_machines<S: Driver>(system: S) -> Systems<S> {
    Systems { pool: Pool::new(system, 1), name: "system", usual: None }
}

/// The back end of the system that runs programs. It claims the files that name one.
pub fn programs<S: Driver>(system: S) -> Systems<S> {
    Systems { pool: Pool::new(system, 1), name: PROGRAMS, usual: None }
}

/// The back end of one test, whose own scenario is in the file `usual`.
pub(crate) fn of_test<S: Driver>(system: S, name: &'static str, usual: PathBuf) -> Systems<S> {
    Systems { pool: Pool::new(system, 1), name, usual: Some(usual) }
}

impl<S: Driver> Systems<S> {
    fn repertoire(&self, like: Option<&DrillSpec>) -> Repertoire {
        let is_programs = self.name == PROGRAMS;
        let advice = "`survives`, and `faults` and `failover` in a service, decide which ones are possible";
        Repertoire {
            faults: self.pool.system.possible_faults(like),
            own_faults: Vec::new(),
            can_aim: is_programs,
            advice: is_programs.then_some(advice),
        }
    }

    fn has_machines() -> bool {
        S::dialect().capabilities.machines
    }

    /// The engine that the command line names for a state machine.
    fn chosen_engine(settings: &Settings) -> Result<Option<EngineKind>, Halt> {
        match engines::chosen(settings) {
            Some(_) if !Self::has_machines() => Ok(None),
            Some(EngineKind::Turmoil) if !S::has_turmoil() => {
                Err(format!("--engine turmoil: {NO_TURMOIL}; {HOW_TO_GET_TURMOIL}").into())
            }
            engine => Ok(engine),
        }
    }

    fn read(&self, source: &Source, settings: &Settings) -> Result<DrillSpec, Halt> {
        let recorded =
            source.artifact.as_ref().map(|(path, json)| Artifact::from_json(json, path)).transpose()?;
        let files = recorded.map(|recorded| recorded.files).unwrap_or_default();
        let scenario = self.pool.system.read_recorded(
            &source.text,
            &source.path,
            &|path| source.include(path),
            files,
        )?;

        if let Some(engine) = Self::chosen_engine(settings)? {
            let scenario = DrillSpec { engine: Some(engine), ..scenario };
            return S::check(&scenario).map(|()| scenario).map_err(Halt::Beyond);
        }

        match settings.iter().find(|(flag, value)| *flag != "engine" || *value != S::ENGINE) {
            Some((flag, _)) => {
                let message = format!(
                    "--{flag} is for the cluster that comes with firedrill, and this file drills a program"
                );
                Err(Halt::Beyond(source.problem(message, &format!("leave out --{flag}"))))
            }
            None => Ok(scenario),
        }
    }
}

impl<S: Driver> Backend for Systems<S> {
    fn name(&self) -> &'static str {
        self.name
    }

    fn claims(&self, file: &Table) -> bool {
        names_program(file)
    }

    fn load(&self, source: &Source, settings: &Settings) -> Result<Arc<dyn Drill>, Halt> {
        Ok(Arc::new(Loaded::new(self.pool.clone(), self.read(source, settings)?)))
    }

    fn generator(&self, request: Request<'_>, err: &mut dyn Write) -> Result<Arc<dyn Generator>, Halt> {
        let like = request.like.map(|like| self.read(like, request.settings)).transpose()?;
        let mut files = Vec::new();
        for file in request.corpus {
            let mut drill = self.read(file, request.settings)?;
            // The campaign is about today's program and settings, not about those of the night that kept the file.
            let like = like.clone().filter(|_| steer::is_generated(&file.path));
            if let Some(like) = like.clone().filter(|like| like.is_stack() || drill.is_stack()) {
                let DrillSpec {
                    name,
                    about,
                    seed,
                    time_limit,
                    shared_until,
                    ends_after,
                    steps,
                    expects,
                    hosts,
                    ..
                } = drill;
                // Its steps are for other hosts.
                if hosts != like.hosts {
                    continue;
                }
                drill = DrillSpec {
                    name,
                    about,
                    seed,
                    time_limit,
                    shared_until,
                    ends_after,
                    steps,
                    expects,
                    fails: None,
                    campaign: None,
                    ..like
                };
            } else if let Some(DrillSpec { mut config, off, files, .. }) = like {
                // That is a part of its luck.
                config.entries.retain(|entry| entry.key != SHARED_BOOT);
                config.entries.extend(drill.config.get(SHARED_BOOT).cloned());
                drill = DrillSpec { config, off, files, ..drill };
            }
            files.push((file.path.clone(), drill));
        }
        let demands = like.as_ref().map(DrillSpec::demands).unwrap_or_default();
        let engine = Self::chosen_engine(request.settings)?;
        let mut draws = match like {
            Some(like) if request.crash_points && self.name == PROGRAMS => {
                RandomDrills::at_crash_points(self.pool.clone(), self.name, like, demands, request.stop)?
            }
            like => {
                let options = like.as_ref().map(|like| like.fuzz.clone()).unwrap_or_default();
                let options = request.fuzz_options(options, &self.repertoire(like.as_ref()), err)?;
                RandomDrills::new(self.pool.clone(), self.name, like, demands, options, request.stop)
            }
        };
        draws.engine = engine.or(draws.engine);
        Ok(Arc::new(Steered(draws, Box::new(Corpus::new(request.steering, files)))))
    }

    fn set_jobs(&self, jobs: usize) {
        self.pool.set_jobs(jobs);
    }

    fn usual_file(&self) -> Option<&Path> {
        self.usual.as_deref()
    }

    fn terms(&self, report: &Report) -> Terms {
        let flags = if report.crash_points().is_some() { " --crash-points" } else { "" };
        let engine = report.mix[engines::FLAG].as_str().and_then(EngineKind::named);

        let mut terms =
            Terms { flags: engine.map_or_else(|| flags.to_owned(), EngineKind::flag), ..Terms::default() };
        if S::has_turmoil() {
            terms.venues.insert(EngineKind::Event.name().to_owned(), ("the event engine", ""));
            terms.venues.insert(EngineKind::Turmoil.name().to_owned(), ("turmoil", ""));
        }
        terms
    }

    fn extend(&self, cli: clap::Command) -> clap::Command {
        if Self::has_machines() { engines::add_flag(cli) } else { cli }
    }

    fn flags(&self) -> &'static [&'static str] {
        if Self::has_machines() { &[engines::FLAG] } else { &[] }
    }

    fn rules(&self) -> Vec<Rule> {
        let words = S::dialect();
        let rows = words.all_invariants();
        rows.map(|row| Rule { name: row.name, demand: row.demands, source: "", kind: "invariant" }).collect()
    }

    fn schema(&self) -> serde_json::Value {
        schema_of(&self.pool.system.own_dialect())
    }

    fn listings(&self) -> Vec<Listing> {
        let (name, about) = match self.name {
            PROGRAMS => (PROGRAMS, "The keys, verbs, facts and events for drills of programs"),
            _ => ("words", "The keys, verbs, facts and events of this system"),
        };
        let services = Listing {
            name: "services",
            about: "The ready-made services of stacks",
            write: crate::model::scenario::stack::list_ready_made,
        };
        [Listing { name, about, write: list::<S> }]
            .into_iter()
            .chain((self.name == PROGRAMS).then_some(services))
            .collect()
    }

    fn topics(&self) -> &'static [Topic] {
        if self.name == PROGRAMS { SERVERS } else { &[] }
    }
}

/// Stands in for the back end of programs on a platform that does not have it.
#[derive(Debug)]
pub struct NoPrograms;

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
const ELSEWHERE: &str =
    "this firedrill was built without the feature `programs`: build it again without --no-default-features";

#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
const ELSEWHERE: &str = "drilling programs needs Linux on x86-64. On other systems, use a container: \
    docker run --rm -it -v \"$PWD:/drills\" -w /drills rust:1-bookworm. On an ARM machine, run it in a virtual machine that emulates \
    x86-64: colima start --arch x86_64 --cpu-type max";

impl Backend for NoPrograms {
    fn name(&self) -> &'static str {
        PROGRAMS
    }

    fn claims(&self, file: &Table) -> bool {
        names_program(file)
    }

    fn load(&self, _: &Source, _: &Settings) -> Result<Arc<dyn Drill>, Halt> {
        Err(ELSEWHERE.to_owned().into())
    }

    fn generator(&self, _: Request<'_>, _: &mut dyn Write) -> Result<Arc<dyn Generator>, Halt> {
        Err(ELSEWHERE.to_owned().into())
    }

    fn rules(&self) -> Vec<Rule> {
        Vec::new()
    }

    fn schema(&self) -> serde_json::Value {
        serde_json::json!({ "description": ELSEWHERE })
    }

    fn listings(&self) -> Vec<Listing> {
        vec![Listing {
            name: PROGRAMS,
            about: "Needs Linux on x86-64",
            write: |out| writeln!(out, "{ELSEWHERE}"),
        }]
    }

    fn topics(&self) -> &'static [Topic] {
        SERVERS
    }
}
