//! What a verb is: a row with its words, and one function.
//!
//! A fault that lasts is a list of [`Setting`]s. The conductor lets them stand, ends them, and knows what still stands where
//! several overlap, so `for`, `heal` and the end of a drill work for every verb alike.

use std::fmt;
use std::time::Duration;

use firedrill_world::{DiskHealth, Fault, HostIx, LinkSpec, Sieve, Way};

use super::args::Args;
use super::verb_table::VerbId;
use crate::model::file::Key;

/// A verb: its words, and what it does.
#[derive(Clone, Copy)]
pub struct Verb {
    /// Its word.
    pub name: &'static str,
    /// What it takes. The first value may stand alone where no other is needed: `kill = "b"`.
    pub keys: &'static [Key],
    /// How a story says it, by the rules of [`phrase`](crate::model::text::say::phrase); name and values, one after the other, when empty.
    pub words: &'static str,
    /// A line to copy.
    pub example: &'static str,
    /// What it does.
    pub doc: &'static str,
    /// What it needs of the hosts that it names.
    pub need: Need,
    /// What `for` does to it, such as `restores the links`. None where it does not end by itself.
    pub ends: Option<&'static str>,
    /// It changes nothing without one of these keys.
    pub one_of: &'static [&'static str],
    /// Verbs that do less to the same hosts. Shrinking tries them in its place.
    pub milder: &'static [&'static str],
    /// What is wrong with values that are fine one by one.
    pub check: fn(&Args) -> Option<Objection>,
    /// What it does.
    pub act: Act,
}

impl fmt::Debug for Verb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl PartialEq for Verb {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for Verb {}

impl Verb {
    /// What most verbs have in common, for rows to begin with.
    pub const PLAIN: Self = Self {
        name: "",
        keys: &[],
        words: "",
        example: "",
        doc: "",
        need: Need::Nothing,
        ends: None,
        one_of: &[],
        milder: &[],
        check: |_| None,
        act: Act::Own,
    };

    /// Its row in the table of properties.
    #[doc(hidden)]
    pub fn id(&self) -> VerbId {
        VerbId::of(self.name)
    }

    /// Whether a step with this verb may have `for`. Unlike a fault that [lasts](Self::lasts), a `kill` without it is never undone.
    pub(crate) fn takes_for(&self) -> bool {
        self.lasts() || self.id() == VerbId::Kill
    }

    /// Whether it stands until `for` or the drill is over.
    pub const fn lasts(&self) -> bool {
        self.ends.is_some()
    }

    /// The key whose value may stand alone, without a table.
    pub fn alone(&self) -> Option<&'static Key> {
        let others = self.keys.iter().skip(1).filter(|key| key.required).count();
        self.keys.first().filter(|_| others == 0 && self.one_of.is_empty())
    }

    /// What to write, with optional keys in brackets: `restart = TARGET or { target, [wall], [addr] }`.
    pub fn shape(&self) -> String {
        let key = |key: &Key| if key.required { key.name.to_owned() } else { format!("[{}]", key.name) };
        let keys = self.keys.iter().map(key).collect::<Vec<_>>().join(", ");
        match self.alone() {
            Some(alone) if self.keys.len() == 1 => format!("{} = {}", self.name, alone.kind.shape()),
            Some(alone) => format!("{} = {} or {{ {keys} }}", self.name, alone.kind.shape()),
            None => format!("{} = {{ {keys} }}", self.name),
        }
    }
}

/// What is wrong with a verb whose values can all be read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Objection {
    /// The key that is to blame; the whole verb where none is.
    pub key: Option<&'static str>,
    /// What is wrong.
    pub problem: String,
    /// The same in a word or two, for the place in the file.
    pub label: &'static str,
    /// What to do.
    pub help: String,
}

/// What a verb needs of a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// Nothing: links and clocks exist without a process.
    Nothing,
    /// It runs and is not held.
    Up,
    /// It runs, held or not.
    Running,
    /// It is held.
    Paused,
    /// It has run before; a draw prefers those that are down.
    Booted,
    /// It has never run.
    New,
}

/// Who takes part.
#[derive(Debug, Clone, Copy)]
pub struct Cast {
    /// How many hosts there are.
    pub hosts: usize,
    /// How long the run has been going.
    pub now: Duration,
}

impl Cast {
    /// Every host.
    pub fn all(self) -> Vec<HostIx> {
        (0..self.hosts).map(HostIx).collect()
    }
}

/// What a verb does.
#[derive(Debug, Clone, Copy)]
pub enum Act {
    /// Lets these stand, until `for`, `heal` or the drill is over.
    Holds(fn(&Args, Cast) -> Vec<Setting>),
    /// Does this, once.
    Does(fn(&Args, Cast) -> Vec<Fault>),
    /// Ends what stands and is like this, whoever began it.
    Ends(fn(&Args, &Setting) -> bool),
    /// What only the system knows, such as a request to the nodes that it names.
    Own,
}

/// Something that is otherwise than it should be, for as long as a fault stands.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Setting {
    /// Nothing gets through.
    Cut(Way),
    /// What is sent is kept.
    Held(Way),
    /// Of what is sent, frames of one kind are cut or held.
    Sifted(Way, Sieve, &'static str),
    /// The link behaves so.
    Link(Way, LinkChange),
    /// So many frames of a million have a bit flipped.
    Corrupt(Way, u32),
    /// The process is held.
    Paused(HostIx),
    /// Both clocks run so fast, in parts per million of true time.
    Rate(HostIx, u32),
    /// The wall clock stands still.
    Frozen(HostIx),
    /// The disk treats writes so.
    Disk(HostIx, DiskHealth),
}

impl Setting {
    /// The way it is about, if it is about one.
    pub const fn way(&self) -> Option<Way> {
        match self {
            Self::Cut(way)
            | Self::Held(way)
            | Self::Sifted(way, ..)
            | Self::Link(way, _)
            | Self::Corrupt(way, _) => Some(*way),
            Self::Paused(_) | Self::Rate(..) | Self::Frozen(_) | Self::Disk(..) => None,
        }
    }

    /// The host it is about, if it is about one.
    pub const fn host(&self) -> Option<HostIx> {
        match self {
            Self::Paused(host) | Self::Rate(host, _) | Self::Frozen(host) | Self::Disk(host, _) => {
                Some(*host)
            }
            Self::Cut(_) | Self::Held(_) | Self::Sifted(..) | Self::Link(..) | Self::Corrupt(..) => None,
        }
    }
}

/// How a link differs from the net; what is `None` stays.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LinkChange {
    /// Least and most of its latency.
    pub latency: Option<(Duration, Duration)>,
    /// Frames of a million that vanish.
    pub loss_ppm: Option<u32>,
    /// Frames of a million that arrive twice.
    pub duplicate_ppm: Option<u32>,
    /// Frames of a million that later ones overtake.
    pub reorder_ppm: Option<u32>,
    /// Bytes a second.
    pub bandwidth: Option<u64>,
}

impl LinkChange {
    /// A link as the change leaves it.
    pub fn over(self, base: LinkSpec) -> LinkSpec {
        let (latency_min, latency_max) = self.latency.unwrap_or((base.latency_min, base.latency_max));
        LinkSpec {
            latency_min,
            latency_max,
            loss_ppm: self.loss_ppm.unwrap_or(base.loss_ppm),
            duplicate_ppm: self.duplicate_ppm.unwrap_or(base.duplicate_ppm),
            reorder_ppm: self.reorder_ppm.unwrap_or(base.reorder_ppm),
            bandwidth: self.bandwidth.or(base.bandwidth),
        }
    }
}

/// Every direction from one of these hosts to one of those, none from a host to itself.
pub fn ways(from: &[HostIx], to: &[HostIx]) -> Vec<Way> {
    from.iter().flat_map(|&a| to.iter().filter(move |&&b| b != a).map(move |&b| (a, b))).collect()
}
