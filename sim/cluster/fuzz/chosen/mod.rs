//! Random drills with the faults that `--faults` and `[fuzz]` choose, on the cluster of a profile or of a file.
//!
//! Every such drill has at least one of those faults, and no other. A restart that ends an outage is not a fault.

mod clusters;
mod faults;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use firedrill::backend::Repertoire;
use firedrill::scenario::FuzzOptions;
use firedrill::scenario::stack::FaultVerb;

use self::faults::{Pace, Planner, millis};
use super::calls::{keep_takeover, with_calls};
use super::netting::All;
use super::profile::{Drill, Profile};
use super::rotation::{self, Turn};
use super::{Mix, Venue, WireMix};
use crate::planning::draw::Draw;
use crate::planning::planned;
use crate::scenario::catalog::properties::{HostEffect, Properties};
use crate::scenario::catalog::{action, needs_bytes};
use crate::scenario::faults::{all, is_default, is_fault, possible};
use crate::scenario::hosts::add_latecomer;
use crate::scenario::model::{Action, HostIx, Start, Step, Target};
use crate::scenario::{Document, Scenario};
use crate::shrink::settled;

/// The most faults of a drill, unless `intensity` sets that.
const FAULTS_MAX: u64 = 6;

/// The faults that a campaign can draw: for the cluster of the file if there is one, else for those of the profile.
pub(crate) fn repertoire(
    profile: &dyn Profile,
    mix: Mix,
    like: Option<&Document>,
) -> Result<Repertoire, String> {
    let mut faults = match like {
        Some(Document { scenario, fuzz, .. }) => {
            let mut targets = fuzz.targets.iter().flatten().map(|host| &scenario.hosts[host.0]);
            if let Some(late) = targets.find(|host| !host.from_start) {
                return Err(format!(
                    "`targets` in [fuzz] names `{}` of `nodes.later`; name hosts that run from the start",
                    late.name
                ));
            }
            possible(scenario, fuzz.targets.is_some())
        }
        None => {
            let widest = if profile.name() == rotation::NAME { &All } else { profile };
            let mut cluster = clusters::healthy(widest, 0, Venue::Fast);
            add_latecomer(&mut cluster.hosts);
            possible(&cluster, false)
        }
    };
    faults.retain(|fault| mix.wire != WireMix::Fast || !acts_on_bytes(fault.name));

    let advice = "Faults of disks need issuance and those of the store need netting, as in --profile all. Faults of bytes do not \
                  work with --wire fast";
    Ok(Repertoire { faults, own_faults: all(), can_aim: false, advice: Some(advice) })
}

/// The drill that `fuzz --faults partition --engine turmoil` draws from a seed, as a scenario file. Benchmarks save these.
pub fn partition_drill(profile: &dyn Profile, seed: u64) -> String {
    let choice = Choice { verbs: vec!["partition"], targets: None, intensity: None };
    let (drill, venue) = choice.of_profile(profile, seed, Venue::Turmoil);
    drill.to_toml_for(Some(venue.tick_ms()), "")
}

fn acts_on_bytes(verb: &str) -> bool {
    needs_bytes(action(verb).verb)
}

/// The faults of a campaign.
#[derive(Debug)]
pub(crate) struct Choice {
    /// Never empty.
    verbs: Vec<&'static str>,
    targets: Option<Vec<HostIx>>,
    intensity: Option<u64>,
}

impl Choice {
    /// What the options select from the possible faults; `None` if they leave the drills as they are.
    pub(crate) fn new(options: &FuzzOptions, possible: &[FaultVerb]) -> Option<Self> {
        if !options.is_confined() && options.intensity.is_none() {
            return None;
        }

        let selected = possible.iter().filter(|fault| options.selects(**fault)).map(|fault| fault.name);
        let verbs = selected.filter(|verb| options.names_faults() || is_default(verb)).collect();
        Some(Self { verbs, targets: options.targets.clone(), intensity: options.intensity })
    }

    /// The drill of a seed in the profile `promises`: that of its turn, if it can have the chosen faults.
    fn of_rotation(&self, seed: u64, venue: Venue) -> Drill {
        if let Some(drill) =
            rotation::promise_drill(seed, venue, None).filter(|drill| self.allows(&drill.steps))
        {
            return (drill, venue);
        }

        let Turn::Profile(profile) = rotation::turn(seed).0 else {
            return self.of_profile(&All, seed, venue);
        };
        let mut cluster = clusters::healthy(profile, 0, Venue::Fast);
        add_latecomer(&mut cluster.hosts);

        let possible = possible(&cluster, false);
        let has_all = self.verbs.iter().all(|verb| possible.iter().any(|fault| fault.name == *verb));
        self.of_profile(if has_all { profile } else { &All }, seed, venue)
    }

    /// The drill of a seed, on a cluster that the profile draws.
    pub(crate) fn of_profile(&self, profile: &dyn Profile, seed: u64, mut venue: Venue) -> Drill {
        if profile.name() == rotation::NAME {
            return self.of_rotation(seed, venue);
        }
        if venue == Venue::Fast && self.verbs.iter().all(|verb| acts_on_bytes(verb)) {
            venue = Venue::Full;
        }

        // The stories of a profile reach states that random faults rarely do, so those that fit are kept.
        let mut own = profile.draw(seed, venue);
        // These faults are added to any story, and cannot be chosen.
        own.steps.retain(|step| {
            !["fail_accept", "fail_lookups", "foreign_frames"].contains(&step.action.verb.name)
        });
        if self.fits(&own) {
            return (own, venue);
        }

        let mut cluster = clusters::healthy(profile, seed, venue);
        if self.has("add_node") {
            add_latecomer(&mut cluster.hosts);
        }

        let steps = self.steps(&cluster, seed, venue);
        let mut drill = Scenario { name: own.name, about: own.about, seed, steps, ..cluster };
        keep_takeover(&mut drill, &own.steps);
        (settled(with_calls(drill, venue)).expect("the planner draws valid steps"), venue)
    }

    /// The steps of a seed for this cluster. They need the full wire only where the venue has it, or all chosen faults do.
    pub(crate) fn steps(&self, cluster: &Scenario, seed: u64, venue: Venue) -> Vec<Step> {
        let mut draw = Draw::new(seed, "chosen faults");
        let mut verbs = self.verbs.clone();
        if venue == Venue::Fast && !verbs.iter().all(|verb| acts_on_bytes(verb)) {
            verbs.retain(|verb| !acts_on_bytes(verb));
        }

        // Swarm testing: a fault that is in every drill hides what happens without it.
        let certain = draw.pick(&verbs);
        verbs.retain(|verb| *verb == certain || draw.one_in(2));

        let faults = match self.intensity {
            Some(most) => draw.between(most.div_ceil(2), most),
            None => draw.between(1, FAULTS_MAX),
        };

        // Turmoil fires what is due at the end a tick late.
        let limit_ms = millis(cluster.time_limit);
        let end_ms = limit_ms.saturating_sub(2 * venue.tick_ms()).max(1);

        let targets = self.targets.as_deref();
        let planner = Planner {
            draw,
            cluster,
            pace: Pace::of(cluster),
            verbs: &verbs,
            targets,
            end_ms,
            planned: Vec::new(),
        };
        planned::steps(limit_ms, planner.plan(faults))
    }

    fn has(&self, verb: &str) -> bool {
        self.verbs.contains(&verb)
    }

    /// Whether a drill of a profile has the chosen faults and no other, in its steps or in its setup.
    fn fits(&self, drill: &Scenario) -> bool {
        let push_ms = Pace::of(drill).push_ms;
        let is_noticed = |step: &Step| {
            let Start::At(at) = step.start else { return false };
            let lasts = step.lasts.unwrap_or(drill.time_limit.saturating_sub(at));
            self.has(step.action.verb.name) && millis(at.min(lasts)) >= 3 * push_ms
        };

        clusters::is_uniform(drill)
            && (self.has("link") || drill.net == clusters::reliable(drill.net))
            && (self.has("clock_step") || drill.hosts.iter().all(|host| host.wall_offset_us == 0))
            && self.allows(&drill.steps)
            && drill.steps.iter().any(is_noticed)
    }

    /// Whether steps that were drawn or varied elsewhere keep to the choice.
    pub(crate) fn allows(&self, steps: &[Step]) -> bool {
        let mut down = BTreeSet::new();
        let mut faults = 0;

        for Step { action, .. } in steps.iter().filter(|step| is_fault(step.action.verb.name)) {
            let hosts = action.args.hosts("target");
            if Properties::of(action.verb).host == HostEffect::TakesDown {
                down.extend(hosts);
            } else if action.is("restart") {
                if !self.allows_changes(action) {
                    return false;
                }
                if ends_outage(action, &mut down) {
                    continue;
                }
            }

            if !self.has(action.verb.name) || !self.strikes_targets(action) {
                return false;
            }
            faults += 1;
        }

        (1..=self.intensity.unwrap_or(u64::MAX)).contains(&faults)
    }

    /// Whether the choice covers what a restart does to the clock, the disk and the address.
    fn allows_changes(&self, restart: &Action) -> bool {
        let changes = [("wall", "clock_step"), ("lose_disk", "disk"), ("addr", "restart")];
        changes.into_iter().all(|(key, verb)| !restart.args.0.contains_key(key) || self.has(verb))
    }

    /// Of a link or a partition, one side has to consist of targets.
    fn strikes_targets(&self, action: &Action) -> bool {
        let Some(targets) = &self.targets else { return true };
        let mut sides = action.args.targets().map(Target::hosts);
        sides.any(|hosts| !hosts.is_empty() && hosts.iter().all(|host| targets.contains(host)))
    }
}

/// Whether a restart only starts hosts that are `down`. They no longer are afterwards.
fn ends_outage(restart: &Action, down: &mut BTreeSet<HostIx>) -> bool {
    let hosts = restart.args.hosts("target");
    if hosts.is_empty() {
        down.clear();
        return restart.args.targets().all(|target| *target == Target::DOWN);
    }

    let were_down = hosts.iter().all(|host| down.contains(host));
    down.retain(|host| !hosts.contains(host));
    were_down
}
