//! The way back: writes a checked [`Scenario`] as a readable scenario file.
//!
//! The file contains what a person would have written: no defaults, nothing that the harness supplies, common values
//! in `[config]` and exceptions in `[config_for.X]`, the largest unit that fits. Reading it again gives the same
//! scenario, so a run of it has the same digest; writing that gives the same text. The content of includes is in the
//! one file.
//!
//! This also holds for a scenario that was changed after it was read, if the reader would accept it, hosts of
//! `nodes.later` are last, and a step that others refer to has an id unless it is directly above them. A step that lacks an id gets one; since symbols are drawn by a label derived from the id, `any`
//! in it may then mean another host. Steps of an include that fire after those of the file are sorted by the time at
//! which they fire, because the reader requires that within one file.
//!
//! Absent: comments of the original, and its choice between several possible spellings.

mod config;
mod drill;
mod netting;
mod targets;

use std::time::Duration;

pub(crate) use config::reread_issuance;
pub(super) use config::settings;
use config::{Entries, Layers, restarted};
use drill::Drill;
pub(super) use drill::put_in_order;
use firedrill::file::{Page, Written, bare};
use firedrill::scenario::write_net;

use super::catalog::NODES;
use super::document::NamedEngine;
use super::engines::EngineKind;
use super::folding::Folding;
use super::model::{Host, SEED_DEFAULT, Scenario, Work, Workload};
use super::nodes::{Seeds, made_up};
use super::unobserved::needs_whole_node;

/// With more hosts than this, a count replaces names that the reader would generate.
const NAMES_MAX: usize = 8;
impl Scenario {
    /// The scenario as a file.
    pub fn to_toml(&self) -> String {
        self.to_toml_with_comment("")
    }

    /// The scenario as a file that begins with this comment, `# ` before each of its lines.
    pub fn to_toml_with_comment(&self, comment: &str) -> String {
        self.write(None, comment)
    }

    /// The same for a drill that has to run on the same engine again: on turmoil with this tick, or else on the event engine.
    pub(crate) fn to_toml_for(&self, turmoil_tick_ms: Option<u64>, comment: &str) -> String {
        let engine = if turmoil_tick_ms.is_some() {
            Some(NamedEngine { kind: EngineKind::Turmoil, tick_ms: turmoil_tick_ms })
        } else if self.steps.iter().any(|step| needs_whole_node(step).is_some()) {
            Some(NamedEngine { kind: EngineKind::Event, tick_ms: None })
        } else {
            None
        };
        self.write(engine, comment)
    }

    fn write(&self, engine: Option<NamedEngine>, comment: &str) -> String {
        let mut page = Page::default();
        page.comment(comment);
        self.write_head(&mut page);

        if let Some(engine) = engine {
            page.entry("engine", &Written::text(engine.kind.name()));
            if let Some(tick_ms) = engine.tick_ms {
                page.entry("tick", &Written::duration(Duration::from_millis(tick_ms)));
            }
        }

        let layers = Layers::of(&self.hosts);
        self.write_nodes(layers.seeds, &mut page);
        self.write_config(&layers, &mut page);
        write_net(&self.net, &mut page);
        self.write_oracles(&mut page);
        for workload in &self.workloads {
            self.write_workload(workload, &mut page);
        }
        let drill = Drill::of(self);
        drill.write_steps(&mut page);
        drill.write_expects(&mut page);
        page.finish()
    }

    fn write_head(&self, page: &mut Page) {
        page.entry("name", &Written::text(&self.name));
        page.entry("about", &Written::text(&self.about));
        if self.seed != SEED_DEFAULT {
            page.entry("seed", &Written::number(self.seed));
        }
        page.entry("time_limit", &Written::duration(self.time_limit));
    }

    fn write_nodes(&self, seeds: Seeds, page: &mut Page) {
        let names = |from_start: bool| -> Vec<&str> {
            let hosts = self.hosts.iter().filter(|host| host.from_start == from_start);
            hosts.map(|host| host.name.as_str()).collect()
        };
        let (starters, later) = (names(true), names(false));
        let many = starters.len();
        let counted = || starters.iter().enumerate().all(|(n, name)| *name == made_up(n, many));
        page.section("[nodes]");
        if many > NAMES_MAX && counted() {
            page.entry("count", &Written::number(many as u64));
        } else {
            page.entry("names", &Written::texts(starters));
        }
        if !later.is_empty() {
            page.entry("later", &Written::texts(later));
        }
        if seeds != Seeds::All {
            page.entry("seeds", &Written::text(word(seeds)));
        }
        let is_off = |host: &&Host| host.wall_offset_us != 0;
        let walls: Vec<(String, Written)> = self
            .hosts
            .iter()
            .filter(is_off)
            .map(|host| (bare(&host.name), Written::offset(host.wall_offset_us)))
            .collect();
        if !walls.is_empty() {
            page.entry("wall", &Written::Table(walls));
        }
        self.write_folds(page);
        if self.seeds_by_name {
            page.entry("seeds_by_name", &Written::Atom("true".to_owned()));
        }
        if let Some(issued) = self.hosts.iter().map(|host| host.issued).max().filter(|issued| *issued > 0) {
            page.entry("issued", &Written::number(issued));
        }
        if self.same_millisecond {
            page.entry("same_millisecond", &Written::Atom("true".to_owned()));
        }
    }

    fn write_folds(&self, page: &mut Page) {
        let hosts = self.hosts.iter().map(|host| (host.name.as_str(), Folding::of(&host.config)));
        let mut folds: Vec<_> = hosts.filter(|(_, folding)| *folding != Folding::WhenFull).collect();
        let Some(&(_, first)) = folds.first() else { return };
        if folds.len() == self.hosts.len() && folds.iter().all(|(_, folding)| *folding == first) {
            folds = vec![("all", first)];
        }

        let entries = folds.into_iter().map(|(host, folding)| (bare(host), Written::text(folding.name())));
        page.entry("folds", &Written::Table(entries.collect()));
    }

    fn write_config(&self, layers: &Layers, page: &mut Page) {
        write_section("cluster", &layers.shared, &self.hosts, &layers.single, page);
        for section in &layers.others {
            write_section(section.name, &section.shared, &self.hosts, &section.single, page);
        }
        for host in &self.hosts {
            let entries = restarted(host);
            if !entries.is_empty() {
                page.section(&format!("[config_restarted.{}.issuance]", bare(&host.name)));
                entries.iter().for_each(|(key, value)| page.entry(key, value));
            }
        }
    }

    fn write_oracles(&self, page: &mut Page) {
        if !self.oracles_off.is_empty() {
            page.section("[oracles.off]");
            self.oracles_off
                .iter()
                .for_each(|(name, reason)| page.entry(&bare(name), &Written::text(reason)));
        }
        if let Some(within) = self.settle_within {
            page.section("[liveness]");
            page.entry("extra_time", &Written::duration(within));
        }
    }

    fn write_workload(&self, workload: &Workload, page: &mut Page) {
        page.section("[[workload]]");
        match &workload.work {
            Work::Increment { counter, counters, by, on } => {
                page.entry("increment", &Written::text(counter.as_str()));
                if *counters > 1 {
                    page.entry("counters", &Written::number(u64::from(*counters)));
                }
                page.entry("every", &Written::duration(workload.every));
                if *by != 1 {
                    page.entry("by", &Written::number(*by));
                }
                if !on.is_empty() {
                    page.entry("on", &targets::hosts(self, on));
                }
            }
            Work::Transfer(transfers) => {
                page.entry("transfer", &netting::transfers(*transfers));
                page.entry("every", &Written::duration(workload.every));
            }
        }
        if workload.from != workload.every {
            page.entry("from", &Written::duration(workload.from));
        }
        if let Some(until) = workload.until {
            page.entry("until", &Written::duration(until));
        }
    }
}

/// A section of the configuration: what hosts share, then what is theirs alone.
fn write_section(name: &str, shared: &Entries, hosts: &[Host], single: &[Entries], page: &mut Page) {
    if !shared.is_empty() {
        page.section(&format!("[config.{name}]"));
        shared.iter().for_each(|(key, value)| page.entry(key, value));
    }
    for (host, entries) in hosts.iter().zip(single) {
        if !entries.is_empty() {
            page.section(&format!("[config_for.{}.{name}]", bare(&host.name)));
            entries.iter().for_each(|(key, value)| page.entry(key, value));
        }
    }
}

/// The catalog's word for an arrangement of seeds.
fn word(seeds: Seeds) -> &'static str {
    let words = NODES.iter().find(|key| key.name == "seeds").map_or([].as_slice(), |key| key.kind.words());
    let known = Seeds::EVERY.into_iter().zip(words);
    known.filter(|(known, _)| *known == seeds).map(|(_, word)| *word).next().unwrap_or_default()
}
