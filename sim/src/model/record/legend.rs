//! What a system calls the things on its page, and how they look there.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::trace::Trace;
use crate::model::ordering::Gather;

/// What a page needs to know of a system. The default shows any.
#[derive(Debug, Clone, Copy, Default)]
pub struct Legend {
    /// How marks look, by their kind, beside `boot`, `down` and `event`.
    pub signs: &'static [(&'static str, Sign)],
    /// Groups of marks that can be hidden, with their names.
    pub groups: &'static [(&'static str, &'static str)],
    /// Frames by what they are for; those in front are drawn first. All are of one sort when empty.
    pub frames: &'static [Frames],
    /// What a frame of each kind does, in words that follow the name of its sender.
    pub says: &'static [(&'static str, &'static str)],
    /// What a lane of each state does, beside `up`, `paused` and `down`.
    pub states: &'static [(&'static str, &'static str)],
    /// Texts of marks of trouble, and what they come to in a word or two.
    pub troubles: &'static [(&'static str, &'static str)],
    /// Short names of charts.
    pub short: &'static [(&'static str, &'static str)],
    /// The belief that says whom a node sees.
    pub view: &'static str,
    /// How to tell who leads.
    pub leads: Option<Leads>,
    /// Beliefs that a trace for other tools has, in this order; all when empty.
    pub beliefs: &'static [&'static str],
    /// Kinds of marks by which the lead changes: a sequence diagram tells them first.
    pub turns: &'static [&'static str],
    /// Other kinds of marks that a sequence diagram tells, as far as it has room.
    pub told: &'static [&'static str],
}

impl Legend {
    /// The beliefs of a run that are shown where there is little room.
    pub(crate) fn subjects(&self, trace: &Trace) -> Vec<&'static str> {
        let all: BTreeSet<&str> = trace.lanes.iter().flat_map(|lane| lane.beliefs.keys().copied()).collect();
        if self.beliefs.is_empty() {
            return all.into_iter().collect();
        }
        self.beliefs.iter().copied().filter(|subject| all.contains(subject)).collect()
    }
}

/// How a mark looks.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Sign {
    /// Who is drawn where two want one place: the higher one. From 5 on it is worth a stop.
    pub rank: u8,
    /// Its shape, one of those in `shapes.js`.
    pub shape: &'static str,
    /// Its colour, one of those in `style.css`.
    pub colour: &'static str,
    /// The group that it is hidden with.
    pub group: &'static str,
    /// What stands beside it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub label: Option<&'static str>,
}

/// Frames that are for one thing.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Frames {
    /// A word for programs.
    pub id: &'static str,
    /// What people call them.
    pub name: &'static str,
    /// Their kinds.
    pub kinds: &'static [&'static str],
    /// Their colour.
    pub colour: &'static str,
    /// What they are for, in a sentence.
    pub about: &'static str,
    /// They stay plain to see among many others.
    pub bold: bool,
}

/// How to tell who leads.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Leads {
    /// The state of a lane that leads.
    pub state: &'static str,
    /// The state of one that was elected and has done nothing yet.
    pub elected: &'static str,
    /// The kind of mark that a leader makes again and again.
    pub act: &'static str,
    /// The kind of mark that makes a leader.
    pub election: &'static str,
    /// What the row of leaders is called.
    pub title: &'static str,
    /// What a leader did.
    pub did: &'static str,
}

type Named<T> = BTreeMap<&'static str, T>;

/// A legend as the scripts read it.
#[derive(Debug, Serialize)]
pub(crate) struct Shown {
    signs: Named<Sign>,
    groups: Named<&'static str>,
    frames: &'static [Frames],
    says: Named<&'static str>,
    states: Named<&'static str>,
    troubles: &'static [(&'static str, &'static str)],
    short: Named<&'static str>,
    view: &'static str,
    leads: Option<Leads>,
}

impl From<&Legend> for Shown {
    fn from(legend: &Legend) -> Self {
        let named = |all: &[(&'static str, &'static str)]| all.iter().copied().gather();
        Self {
            signs: legend.signs.iter().copied().gather(),
            groups: named(legend.groups),
            frames: legend.frames,
            says: named(legend.says),
            states: named(legend.states),
            troubles: legend.troubles,
            short: named(legend.short),
            view: legend.view,
            leads: legend.leads,
        }
    }
}

/// What a run can be drawn as.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Drawing {
    /// Chrome trace events of one drill, for ui.perfetto.dev
    Perfetto,
    /// A sequence diagram of one short drill, for a pull request
    Mermaid,
}
