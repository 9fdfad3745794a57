//! The flags that only our cluster has: engine, wire, sabotage and profile.

use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::{Arg, Command};
use firedrill::backend::Settings;
use serde::de::DeserializeOwned;

use crate::drill::RunOptions;
use crate::fuzz::{EngineMix, Mix, PROFILES, Profile, WireMix};
use crate::sabotage::{self, SABOTAGE, Sabotage};
use crate::scenario::NamedEngine;
use crate::scenario::engines::{EngineKind, Wire};

pub(super) const FLAGS: [&str; 4] = ["engine", "wire", "sabotage", "profile"];
pub(super) const CORPUS_OF_A_SABOTAGE: &str =
    "a corpus keeps what the real protocol reaches: leave out --corpus or --sabotage";

const HEADING: &str = "For the cluster that comes with firedrill";
const ENGINES: [(&str, &str); 2] = [
    ("event", "Time jumps from event to event"),
    ("turmoil", "The production network code on a simulated network"),
];
const WIRES: [(&str, &str); 2] =
    [("fast", "Messages as values"), ("full", "Real bytes, MACs and connections")];

const RUN: &str = "\
  firedrill run scenarios --engine turmoil                every drill that turmoil supports
  firedrill run drill.toml --sabotage all                 which guard prevents this incident?";
const FUZZ: &str = "\
  firedrill fuzz                                      2,000 seeds on all cores: a few seconds
  firedrill fuzz --profile promises --budget 5min     every promise of the cluster, for CI
  firedrill fuzz --seeds 4711 --engine event          one seed again
  firedrill fuzz --profile all --faults partition     only partitions, with failover and netting
  firedrill fuzz --engine turmoil                     against the production network code
  firedrill fuzz --sabotage refutation                until a drill notices that the guard is off
  firedrill fuzz --sabotage all                       the same for every guard, as a table

Most seeds run on the event engine with values for messages, one in 16 with real bytes, one in 500 on turmoil. A campaign of 5,000 seeds \
or more has to reach the goals of its profile, and one with --sabotage has to fail; otherwise it ends with 4.";

/// Adds them to the subcommands that take them.
pub(super) fn extend(cli: Command) -> Command {
    let flag = |name: &'static str, shown: &'static str, help: &'static str| {
        Arg::new(name).long(name).value_name(shown).help(help).help_heading(HEADING)
    };
    let choice = |values: &[(&'static str, &'static str)], mix: Option<&'static str>| {
        let values = mix.map(|mix| ("mix", mix)).into_iter().chain(values.iter().copied());
        PossibleValuesParser::new(values.map(|(name, help)| PossibleValue::new(name).help(help)))
    };
    let guard = |shown, help, all: Option<&'static str>| {
        let names = PossibleValuesParser::new(SABOTAGE.iter().map(|row| row.guard).chain(all));
        flag("sabotage", shown, help).value_parser(names).hide_possible_values(true)
    };
    let engine = flag(
        "engine",
        "ENGINE",
        "The simulator to use [default: as set in the scenario or artifact, else turmoil if a step needs it, else event]",
    )
    .value_parser(choice(&ENGINES, None));
    let wire = "How the event engine carries messages [default: as in the artifact; else full if the scenario needs bytes; else fast]";
    let wire = flag("wire", "WIRE", wire).value_parser(choice(&WIRES, None));
    let or_all = "Disable a safety rule (see `firedrill list sabotages`); `all` disables each in turn";
    let with_examples = |command: Command, examples: &str| {
        let help = format!(
            "{}\n\nThe cluster that comes with firedrill:\n  {examples}",
            command.get_after_help().cloned().unwrap_or_default()
        );
        command.after_help(help)
    };
    cli.mut_subcommands(|command| match command.get_name() {
        "run" => with_examples(command, RUN).args([
            engine.clone(),
            wire.clone(),
            guard("NAME|all", or_all, Some("all")),
        ]),
        "shrink" | "explain" | "why" | "report" => {
            let one = guard("NAME", "Disable a safety rule (see `firedrill list sabotages`)", None);
            command.args([engine.clone(), wire.clone(), one])
        }
        "validate" => command.arg(
            engine.clone().help("Check against what this engine can do [default: as for `run`]"),
        ),
        "fuzz" => with_examples(command, FUZZ).args([
            flag(
                "profile",
                "PROFILE",
                "Kind of drills to generate; `promises` has all kinds, and also takes a file [default: gossip; with --sabotage, a kind that exercises that rule]",
            )
            .value_parser(PossibleValuesParser::new(PROFILES.iter().map(|profile| profile.name()))),
            guard("NAME|all", or_all, Some("all")),
            flag("engine", "ENGINE", "The engines to use [default: the file's, else mix]")
                .value_parser(choice(&ENGINES, Some("Mostly the event engine, one seed in 500 on turmoil"))),
            flag("wire", "WIRE", "How the event engine carries messages [default: mix]")
                .value_parser(choice(&WIRES, Some("Mostly fast, one seed in 16 full"))),
        ]),
        _ => command,
    })
}

/// The value of a flag. The parser has checked it.
fn value<T: DeserializeOwned>(settings: &Settings, flag: &str) -> Option<T> {
    T::deserialize(settings.get(flag)?).ok()
}

pub(super) fn conflict(settings: &Settings) -> Option<&'static str> {
    let both =
        value(settings, "engine") == Some(EngineKind::Turmoil) && value::<Wire>(settings, "wire").is_some();
    both.then_some(
        "--engine turmoil always sends real bytes: leave out --wire, which is for the event engine",
    )
}

pub(super) fn sabotage(settings: &Settings) -> Option<&'static Sabotage> {
    sabotage::find(settings.get("sabotage")?.as_str()?)
}

/// These options, as the flags change them.
pub(super) fn options(settings: &Settings, mut options: RunOptions) -> RunOptions {
    if let Some(engine) = value(settings, "engine").filter(|engine| *engine != options.engine) {
        // Wire and ticks belong to the engine that recorded a run.
        (options.engine, options.wire, options.tick_ms) = (engine, None, RunOptions::default().tick_ms);
    }
    RunOptions {
        wire: value(settings, "wire").or(options.wire),
        sabotage: sabotage(settings).or(options.sabotage),
        ..options
    }
}

/// Where the drills of a campaign run: as the flags say, else on the engine that their file names.
pub(super) fn mix(settings: &Settings, named: Option<NamedEngine>) -> Mix {
    let of_file = match named.map(|named| named.kind) {
        Some(EngineKind::Event) => EngineMix::Event,
        Some(EngineKind::Turmoil) => EngineMix::Turmoil,
        None => EngineMix::Mix,
    };
    Mix {
        engine: value(settings, "engine").unwrap_or(of_file),
        wire: value(settings, "wire").unwrap_or(WireMix::Mix),
    }
}

pub(super) fn profile(settings: &Settings) -> &'static dyn Profile {
    let named = PROFILES
        .iter()
        .copied()
        .find(|profile| settings.get("profile").is_some_and(|name| name == profile.name()));
    named.or_else(|| sabotage(settings).map(crate::fuzz::profiles::profile_of)).unwrap_or(PROFILES[0])
}

/// The flags of one run, each after a space.
pub(super) fn line(engine: &str, wire: Option<&str>, sabotage: Option<&Sabotage>) -> String {
    let flags = [("engine", Some(engine)), ("wire", wire), ("sabotage", sabotage.map(|row| row.guard))];
    flags.into_iter().filter_map(|(flag, value)| Some(format!(" --{flag} {}", value?))).collect()
}
