//! `fuzz`: plays random drills, and tells what failed as people, scripts or CI read it.

use std::io::Write;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};

use clap::Args;

use super::called::name;
use super::campaign::{campaign, progress};
use super::cases;
use super::files::load_one;
use super::options::CampaignArgs;
use super::refused::{Refused, render};
use super::text::now;
use crate::exit::Exit;
use crate::fuzz::{Generator, Limits};
use crate::results::Format;
use crate::scenario::Scenario;
use crate::seeds::{SEEDS_VAR, Seeds};
use crate::steer::{self, Corpus};
use crate::system::System;
use crate::terminal::{self, wrap::hanging};

/// Ctrl-C ends a campaign with the report so far, and at once when it comes again.
static IS_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Seeds of a campaign that sets neither a range nor a budget.
const SEEDS_DEFAULT: Seeds = Seeds { from: 0, to: 1_000 };

#[derive(Debug, Args)]
pub(super) struct FuzzArgs {
    /// A scenario whose hosts, configuration, clients and net the random drills have
    #[arg(value_name = "FILE", conflicts_with = "like")]
    file: Option<PathBuf>,
    /// Seeds to play: FROM..TO (without TO), or one [default: as many as the file's `[fuzz]` says, or 0..1000, or as many as the
    /// budget allows]
    #[arg(long, value_name = "RANGE", env = SEEDS_VAR, hide_env_values = true)]
    seeds: Option<Seeds>,
    /// The same as FILE
    #[arg(long, value_name = "FILE")]
    like: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
    #[command(flatten)]
    campaign: CampaignArgs,
}

pub(super) fn fuzz<S: System>(
    system: &S,
    args: &FuzzArgs,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<Exit, Refused> {
    args.campaign.check(args.file.as_deref()).map_err(Refused::Usage)?;
    let like = args.like.as_deref().or(args.file.as_deref()).map(load_one::<S>).transpose()?;
    let of_file = like.as_ref().and_then(|like| like.campaign.as_ref());
    let usual = of_file.map_or(SEEDS_DEFAULT, |campaign| Seeds { from: 0, to: campaign.seeds });
    let seeds = args.campaign.seeds(args.seeds, usual).map_err(Refused::Usage)?;
    let limits = Limits {
        shard: args.campaign.shard().map_err(Refused::Usage)?,
        jobs: Some(args.campaign.jobs()),
        budget: args.campaign.budget,
        fail_fast: args.campaign.fail_fast,
        stop: Some(&IS_INTERRUPTED),
        progress: (!args.campaign.quiet).then_some(progress),
    };
    let corpus = corpus::<S>(&args.campaign, like.as_ref())?;
    corpus.leaves_room(limits.shard.count(seeds)).map_err(Refused::Usage)?;
    // Whoever has a handler already ends this process in another way.
    let _ = ctrlc::set_handler(|| {
        if IS_INTERRUPTED.swap(true, Ordering::Relaxed) {
            std::process::exit(Exit::Interrupted.code().into());
        }
    });
    let began = now();
    let campaign =
        campaign(system, seeds, like.as_ref(), limits, &corpus, &args.campaign.keep).or_else(|refused| {
            if refused.exit() == Exit::NotDeterministic {
                cases::publish(args.format, &cases::campaign_parted::<S>(&refused.to_string()), out, err)?;
            }
            Err(refused)
        })?;
    match args.format {
        Format::Text => {
            let (played, took) = (campaign.played, began.elapsed().as_secs_f64());
            writeln!(
                out,
                "  {played} random {} in {took:.1} s",
                if played == 1 { "drill" } else { "drills" }
            )?;
            if let Some(summary) = &campaign.corpus {
                for (label, text) in [("corpus", summary.corpus()), ("quiet", summary.quiet())] {
                    writeln!(out, "  {label:<8}{}", hanging(&text, 10, terminal::cells()))?;
                }
            }
            for finding in &campaign.findings {
                write!(out, "{}", finding.told(campaign.played))?;
                writeln!(out, "    Again:  {} explain {}", name(), finding.file.display())?;
            }
            let verdict = match campaign.findings.len() {
                0 if IS_INTERRUPTED.load(Ordering::Relaxed) => {
                    "interrupted, and nothing had failed until then"
                }
                0 if campaign.refused.is_some() => "no failure, but not every run says something",
                0 if campaign.played == 0 => "nothing ran: this part of the campaign has no seed",
                0 => "PASS",
                _ => "FAIL",
            };
            writeln!(out, "\n  {verdict}")?;
        }
        Format::Json => writeln!(out, "{}", campaign.object())?,
        Format::Junit | Format::Sarif | Format::Github => {}
    }
    if let Some(report) = &campaign.refused {
        write!(err, "{}", render(report))?;
    }
    let results = cases::campaign::<S>(&campaign, like.as_ref());
    cases::publish(args.format, &results, out, err)?;
    let is_interrupted = campaign.findings.is_empty() && IS_INTERRUPTED.load(Ordering::Relaxed);
    let hurry = || IS_INTERRUPTED.load(Ordering::Relaxed) || args.campaign.is_overdue(began.elapsed());
    steer::save(&corpus, &Generator::new(system, like.as_ref()), campaign.played, &hurry)
        .map_err(Refused::Usage)?;
    Ok(if is_interrupted { Exit::Interrupted } else { campaign.exit() })
}

/// The corpus that a campaign begins with.
fn corpus<S: System>(args: &CampaignArgs, like: Option<&Scenario>) -> Result<Corpus<Scenario>, Refused> {
    let mut drills = Vec::new();
    for file in args.corpus_files().map_err(Refused::Usage)? {
        let mut drill = load_one::<S>(&file)?;
        // The campaign is about today's program and settings, not about those of the night that kept the file.
        if let Some(like) = like.filter(|_| steer::is_generated(&file)) {
            drill = Scenario {
                config: like.config.clone(),
                off: like.off.clone(),
                files: like.files.clone(),
                ..drill
            };
        }
        drills.push((file, drill));
    }
    Ok(Corpus::new(args.steering(), drills))
}
