//! What the command asks of our cluster: reading its files, drawing its drills, and its part of the help.

use std::collections::BTreeMap;
use std::io::Write;
use std::sync::Arc;

use firedrill::backend::{
    Backend, Call, Drill, Halt, Listing, Request, Settings, Source, Starter, Template, Topic,
};
use firedrill::campaign::{Generator, Report, Steered, Terms};
use firedrill::exit::Exit;
use firedrill::results::Rule;
use firedrill::seeds::{Seeds, Shard};
use firedrill::terminal::style::plural;

use super::draws::{RandomDrills, terms};
use super::loaded::{Loaded, read};
use super::{flags, guards, list, sabotages};
use crate::artifact::Artifact;
use crate::drill::RunOptions;
use crate::fuzz::EngineMix;
use crate::fuzz::chosen::{Choice, repertoire};
use crate::fuzz::rotation;
use crate::fuzz::steer::{self, Corpus, Plan, profile_of};
use crate::oracles::RULES;
use crate::scenario::Document;

/// The cluster that comes with firedrill.
#[derive(Debug, Clone, Copy)]
pub struct Cluster;

macro_rules! topic {
    ($name:literal, $about:literal) => {
        Topic { name: $name, about: $about, text: include_str!(concat!("topics/", $name, ".txt")) }
    };
}

const TOPICS: [Topic; 6] = [
    topic!("scenario", "a scenario file for the cluster that comes with firedrill"),
    topic!("faults", "what a step does to the cluster, when, and to which nodes"),
    topic!("expectations", "what must hold, and when"),
    topic!("words", "a glossary of the built-in cluster"),
    topic!("engines", "the simulators that run the built-in cluster"),
    topic!("sabotage", "how to disable a safety rule and watch a drill fail"),
];

impl Backend for Cluster {
    fn name(&self) -> &'static str {
        "cluster"
    }

    fn is_foreign(&self) -> bool {
        false
    }

    fn load(&self, source: &Source, settings: &Settings) -> Result<Arc<dyn Drill>, Halt> {
        let recorded =
            source.artifact.as_ref().map(|(path, json)| Artifact::from_json(json, path)).transpose()?;
        // Reading refuses an artifact whose guard does not exist.
        let recorded = recorded.and_then(|recorded| recorded.options().ok());
        let (document, options) = read(source, settings, recorded)?;
        let options = RunOptions { keep_trail: false, keep_schedule: false, ..options };
        Ok(Arc::new(Loaded::new(document.scenario, options).with_demands(document.demands)))
    }

    fn generator(&self, request: Request<'_>, err: &mut dyn Write) -> Result<Arc<dyn Generator>, Halt> {
        let draws = draws(&request, err)?;
        let own = draws.profile();
        let (mut drills, mut unfit, mut others) = (Vec::new(), Vec::new(), BTreeMap::new());
        for file in request.corpus {
            let (Document { scenario, engine, .. }, _) = read(file, &Settings::new(), None)?;
            // Such a drill would reach the goals of this profile for it, and push its files out of the corpus.
            if let Some(other) = profile_of(&scenario).filter(|other| *other != own) {
                *others.entry(other.to_owned()).or_default() += 1;
                continue;
            }
            match steer::placed(scenario, engine, draws.mix()) {
                Some(drill) => drills.push((file.path.clone(), drill)),
                None => unfit.push(file.path.display()),
            }
        }
        if let Some(first) = unfit.first() {
            let files = plural(unfit.len(), "file");
            writeln!(
                err,
                "warning: the corpus has {files} that only another --engine or --wire can play, such as {first}"
            )?;
        }
        for (other, files) in others {
            writeln!(
                err,
                "warning: the corpus has {} of profile {other}, which a campaign of {own} neither plays nor removes: use \
                 --profile {other}, or another folder with --corpus",
                plural(files, "file")
            )?;
        }
        Ok(Arc::new(Steered(draws, Box::new(Corpus::new(request.steering, drills)))))
    }

    fn terms(&self, report: &Report) -> Terms {
        terms(report)
    }

    fn rules(&self) -> Vec<Rule> {
        let kind = |liveness| if liveness { "liveness" } else { "safety" };
        RULES
            .iter()
            .map(|it| Rule {
                name: it.name,
                demand: it.invariant,
                source: it.source,
                kind: kind(it.liveness),
            })
            .collect()
    }

    fn schema(&self) -> serde_json::Value {
        crate::scenario::schema::schema()
    }

    fn listings(&self) -> Vec<Listing> {
        list::LISTINGS.to_vec()
    }

    fn topics(&self) -> &'static [Topic] {
        &TOPICS
    }

    fn starter(&self) -> Option<Starter> {
        let (drill, node) = (include_str!("init/first-drill.toml"), include_str!("init/firedrill.toml"));
        Some(Starter {
            templates: vec![
                Template::new(
                    "scenarios/first-drill.toml",
                    "a drill with comments: one of three nodes is paused",
                    drill,
                ),
                Template::new(
                    "scenarios/failover.toml",
                    "a partition with failover and payments, which CI fuzzes",
                    include_str!("init/failover.toml"),
                ),
                Template::new("firedrill.toml", "the configuration of a real node, for firedrilld", node),
            ],
            next: &[
                ("run DRILL", "what happens, and whether everything held"),
                ("run DRILL --seed 2", "the same with other latencies and losses"),
                ("help scenario", "how to write your own"),
            ],
            program: None,
            advice: "Then change `by = \"13s\"` to \"11s\" in the drill and run it: that is what a failure looks like.",
        })
    }

    fn extend(&self, cli: clap::Command) -> clap::Command {
        flags::extend(cli)
    }

    fn flags(&self) -> &'static [&'static str] {
        &flags::FLAGS
    }

    fn conflict(&self, settings: &Settings) -> Option<&'static str> {
        flags::conflict(settings)
    }

    fn divert(&self, call: Call<'_>) -> Option<Result<Exit, Halt>> {
        let is_all = call.settings.get("sabotage").is_some_and(|guard| guard == "all");
        is_all.then(|| if call.command == "run" { guards::run(call) } else { sabotages::fuzz(call) })
    }
}

/// The random drills that the flags and the file ask for.
fn draws(request: &Request<'_>, err: &mut dyn Write) -> Result<RandomDrills, Halt> {
    let settings = request.settings;
    let sabotage = flags::sabotage(settings);
    if sabotage.is_some() && request.steering.folder.is_some() {
        return Err(flags::CORPUS_OF_A_SABOTAGE.to_owned().into());
    }

    let like = request.like.map(|like| read(like, settings, None)).transpose()?.map(|(like, _)| like);
    let mix = flags::mix(settings, like.as_ref().and_then(|like| like.engine));
    if request.steering.varies && mix.engine == EngineMix::Turmoil {
        writeln!(err, "warning: --steer has no effect on turmoil, where drills are too slow to vary")?;
    }

    let profile = flags::profile(settings);
    let is_named = settings.contains_key("profile");
    if like.is_some() && is_named && profile.name() != rotation::NAME {
        let name = profile.name();
        return Err(format!("--profile {name} draws its own clusters, so it cannot be used with a file: leave out one of them, or use --profile promises").into());
    }
    if like.is_none() && !is_named && sabotage.is_none() {
        writeln!(
            err,
            "note: this tests only gossip; --profile promises checks every promise of the cluster"
        )?;
    }

    let plan = Plan {
        profile,
        mix,
        sabotage,
        seeds: Seeds::ENDLESS,
        shard: Shard::WHOLE,
        jobs: 1,
        fail_fast: false,
    };

    let repertoire = repertoire(profile, mix, like.as_ref())?;
    let options = like.as_ref().map(|like| like.fuzz.clone()).unwrap_or_default();
    let options = request.fuzz_options(options, &repertoire, err)?;
    let choice = Choice::new(&options, &repertoire.faults);

    Ok(RandomDrills::new(plan, like).with_options(options, choice))
}
