//! What a scenario can say: every verb, event and fact is a row, and reader, writer, help, story, fuzzing and shrinking go by
//! the rows.

use super::belief::Sort;
use super::verb::Verb;
use super::verb_table::VerbId;
use super::verbs::VERBS;
use crate::model::file::Table;

/// Something that nodes report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EventRow {
    /// Its word.
    pub name: &'static str,
    /// What has happened.
    pub doc: &'static str,
    /// Whether it is about a line of text, of which files name a part, rather than about a host.
    pub has_text: bool,
}

impl EventRow {
    /// An event about a host.
    pub const fn new(name: &'static str, doc: &'static str) -> Self {
        Self { name, doc, has_text: false }
    }
}

/// A process has started. Every system has this event.
pub const BOOTS: EventRow = EventRow::new("boots", "A process has started.");
/// A process has ended. Every system has this event.
pub const EXITS: EventRow = EventRow::new("exits", "A process has exited, or was killed or stopped.");
/// A client was served. Every system has this event that says how clients use it.
pub const ANSWERS: EventRow =
    EventRow::new("answers", "A node has answered a client. Refusals do not count.");

/// Something that nodes hold for true.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FactRow {
    /// Its word.
    pub name: &'static str,
    /// What it is about.
    pub doc: &'static str,
    /// Of which sort it is.
    pub sort: Sort,
}

/// A kind of message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MessageRow {
    /// Its word, by [`Machine::frame_kind`](firedrill_world::Machine::frame_kind).
    pub name: &'static str,
    /// What such a message says.
    pub doc: &'static str,
}

/// A setting whose value may differ between nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SettingRow {
    /// Its key in `[config]`.
    pub name: &'static str,
    /// What random drills try, each as a table with this key alone.
    pub values: Vec<Table>,
}

/// A word for hosts that are chosen when a step fires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SymbolRow {
    /// The word.
    pub name: &'static str,
    /// Whom it means.
    pub doc: &'static str,
}

/// Whom `there` means.
pub const THERE: &str = "The host on which the step's triggering event occurred.";

/// Whom `next` means.
pub const NEXT: &str = "The next host in file order, each time the step fires. For a rolling deploy, use \
                        `stop = \"next\"` followed shortly by `restart = \"down\"`, both with `every`. \
                        `restart = \"next\"` alone kills the host without a graceful shutdown.";

/// Whom `down` means.
pub const DOWN: &str =
    "Every host that has been started and is now down. `restart = \"down\"` restarts all of them.";

/// The symbols that every system has.
pub const SYMBOLS: &[SymbolRow] = &[
    SymbolRow { name: "any", doc: "One host that is up, chosen from the seed when the step fires." },
    SymbolRow { name: "minority", doc: "Fewer than half of the hosts that are up, chosen from the seed." },
    SymbolRow { name: "majority", doc: "More than half of the hosts that are up, chosen from the seed." },
    SymbolRow { name: "all", doc: "Every host that the verb can act on." },
    SymbolRow { name: "down", doc: DOWN },
    SymbolRow { name: "next", doc: NEXT },
    SymbolRow { name: "there", doc: THERE },
];

/// Something that must hold in every drill.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct InvariantRow {
    /// Its word.
    pub name: &'static str,
    /// What it demands, in a sentence.
    pub demands: &'static str,
}

/// Whatever a peer, a client or a disk does is an input. Holds for every system.
pub const NO_PANIC: InvariantRow = InvariantRow { name: "no_panic", demands: "no input makes a node panic" };
/// A run ends. Holds for every system.
pub const TIME_GOES_ON: InvariantRow = InvariantRow {
    name: "time_goes_on",
    demands: "there is no livelock: timers advance, and messages do not echo for ever",
};
/// A node that gives up is missed, whatever it says to itself. Holds for every system that does not judge that itself.
pub const STAYS_UP: InvariantRow = InvariantRow {
    name: "stays_up",
    demands: "a node ends only when it is asked to, or when its disk refuses to write",
};
/// Whoever asks is served. Holds for systems that say how clients use them.
pub const ANSWERS_CLIENTS: InvariantRow =
    InvariantRow { name: "answers_clients", demands: "clients are answered again once faults are over" };
/// What clients see fits together. Holds for systems that say how clients use them.
pub const LINEARIZABLE: InvariantRow =
    InvariantRow { name: "linearizable", demands: "the history of the clients is linearizable" };
/// A run that missed a check has not passed, though nothing is known against the system. Holds for every system.
#[doc(hidden)]
pub const CHECKED: InvariantRow =
    InvariantRow { name: "checked", demands: "every check that the file asks for runs" };

/// In place of [`LINEARIZABLE`], for systems whose nodes may differ for a while.
pub const CONVERGES: InvariantRow = InvariantRow {
    name: "converges",
    demands: "once faults are over and clients pause, every node gives the same answers, and nothing acknowledged is missing",
};

/// In place of [`LINEARIZABLE`], for workloads with rules of their own: bank, lock and list-append.
pub(crate) const WORKLOAD: InvariantRow = InvariantRow {
    name: "workload",
    demands: "the history of the clients keeps the rules of their workload",
};

/// Faults that most systems do not claim to survive. Random drills have them where the system says that it does; files always
/// can.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Severe {
    /// A node comes back with an empty disk, under its old name.
    LostDisk,
    /// A disk reports writes that a power loss takes back.
    UnsyncedDisk,
    /// Bits flip on the way.
    CorruptMessages,
    /// A stranger sends captured messages again.
    ReplayedMessages,
}

/// Everything that the scenarios of one system can say.
#[derive(Debug, Clone)]
pub struct Vocabulary {
    /// What steps do: the verbs that every system has, then its own.
    pub verbs: Vec<&'static Verb>,
    /// What steps wait for, and expectations demand.
    pub events: Vec<EventRow>,
    /// What else expectations demand.
    pub facts: Vec<FactRow>,
    /// What nodes send each other, for faults that act on some of it.
    pub messages: Vec<MessageRow>,
    /// Settings that random drills let differ.
    pub settings: Vec<SettingRow>,
    /// Whom steps act on beside hosts by name.
    pub symbols: Vec<SymbolRow>,
    /// The severe faults that the system claims to survive.
    pub survives: &'static [Severe],
    /// How many of so many nodes have to run.
    pub quorum: fn(usize) -> usize,
    /// Whether the system says how clients use it.
    pub clients: bool,
    /// What must hold, beside [`NO_PANIC`] and [`TIME_GOES_ON`]. A scenario can turn these off.
    pub invariants: Vec<InvariantRow>,
}

impl Default for Vocabulary {
    fn default() -> Self {
        let symbols = SYMBOLS.to_vec();
        Self {
            verbs: VERBS.iter().collect(),
            events: Vec::new(),
            facts: Vec::new(),
            messages: Vec::new(),
            settings: Vec::new(),
            symbols,
            survives: &[],
            quorum: |nodes| nodes,
            clients: false,
            invariants: Vec::new(),
        }
    }
}

impl Vocabulary {
    /// The verb of this name.
    pub fn verb(&self, name: &str) -> Option<&'static Verb> {
        self.verbs.iter().find(|verb| verb.name == name).copied()
    }

    /// This verb of the testbed, if the back end has it.
    pub(crate) fn find(&self, verb: VerbId) -> Option<&'static Verb> {
        self.verb(verb.name())
    }

    /// The event of this name.
    pub fn event(&self, name: &str) -> Option<EventRow> {
        self.events.iter().find(|event| event.name == name).copied()
    }

    /// The fact of this name.
    pub fn fact(&self, name: &str) -> Option<FactRow> {
        self.facts.iter().find(|fact| fact.name == name).copied()
    }

    /// Everything that must hold.
    pub fn all_invariants(&self) -> impl Iterator<Item = InvariantRow> {
        [NO_PANIC, TIME_GOES_ON].into_iter().chain(self.invariants.iter().copied())
    }

    /// The symbol of this name.
    pub fn symbol(&self, name: &str) -> Option<&'static str> {
        self.symbols.iter().find(|symbol| symbol.name == name).map(|symbol| symbol.name)
    }
}

/// The check that a drill of programs misses if it is stopped for too much work.
pub(crate) const WORK_LIMIT: InvariantRow = InvariantRow {
    name: "work_limit",
    demands: "after a fault, no host makes many times its usual number of system calls",
};

/// A random drill or a finding that misses this has tested an idle system.
pub(crate) const MEETS_WORK: InvariantRow = InvariantRow {
    name: "meets_work",
    demands: "a fault of a random drill or a finding meets the clients' requests, or data that is checked later",
};
