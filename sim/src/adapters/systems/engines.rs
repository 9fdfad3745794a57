//! The flag `--engine` of state machines, and the engine of each random drill.

use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::{Arg, Command};
use firedrill_world::Seed;

use crate::analysis::backend::Settings;
use crate::model::scenario::{DrillSpec, EngineKind, without_steps};

pub(super) const FLAG: &str = "engine";

/// The share of a default campaign that runs on turmoil. Such a drill takes several times as long, and most bugs show on both engines.
const TURMOIL_PPM: u32 = 125_000;

pub(super) fn add_flag(cli: Command) -> Command {
    let flag = |help: &'static str| {
        let event = PossibleValue::new(EngineKind::Event.name())
            .help("Calls the machines directly, and is the fastest");
        let turmoil = PossibleValue::new(EngineKind::Turmoil.name())
            .help("Runs them in the production driver, on turmoil");
        Arg::new(FLAG)
            .long(FLAG)
            .value_name("ENGINE")
            .help(help)
            .value_parser(PossibleValuesParser::new([event, turmoil]))
    };

    cli.mut_subcommands(|command| match command.get_name() {
        "run" | "shrink" | "explain" | "why" | "report" | "validate" => {
            command.arg(flag("The engine to use [default: the file's, else event]"))
        }
        "fuzz" => command
            .arg(flag("The only engine to use [default: the file's, else both if the system has `turmoil`]")),
        _ => command,
    })
}

/// The engine that the command line names.
pub(super) fn chosen(settings: &Settings) -> Option<EngineKind> {
    EngineKind::named(settings.get(FLAG)?.as_str()?)
}

/// Puts the random drill of a seed on its engine. Without `only`, the seed decides.
pub(super) fn place(seed: u64, drill: DrillSpec, only: Option<EngineKind>) -> DrillSpec {
    let is_on_turmoil = match only {
        Some(engine) => engine == EngineKind::Turmoil,
        // A draw, because the cells of the table come in a cycle of seeds, and each has to meet both engines.
        None => Seed::from_u64(seed).fork("engine").rng().chance_ppm(TURMOIL_PPM) && drill.fits_turmoil(),
    };
    if !is_on_turmoil {
        return DrillSpec { engine: None, ..drill };
    }

    let beyond: Vec<usize> = drill.steps_beyond_turmoil().map(|(position, _)| position).collect();
    let drill = if beyond.is_empty() { drill } else { without_steps(&drill, |step| !beyond.contains(&step)) };
    DrillSpec { engine: Some(EngineKind::Turmoil), ..drill }
}
