//! What a scenario can say on turmoil, and the refusal of everything else.

use std::sync::LazyLock;
use std::time::Duration;

use firedrill::drill::Recorder;
use firedrill::file::{Key, Kind, Problem, Problems, Span, key};
use firedrill::record::intern;
use firedrill::scenario::stack::ASSERTION;
use firedrill::scenario::{
    BOOTS, CHECKED, Dialect, DrillSpec, EXITS, EventRow, InvariantRow, NO_PANIC, Operation, Start, Step,
    SymbolRow, Trigger, VERBS, Verb, VerbId, Vocabulary, WHO,
};

use crate::hosts::Host;
use crate::mode::Mode;

pub(crate) const LOG: EventRow = EventRow {
    name: "log",
    doc: "A host emitted a `tracing` or `log` event of level INFO or above with this text in its message or fields.",
    has_text: true,
};

pub(crate) const STAYS_UP: InvariantRow =
    InvariantRow { name: "stays_up", demands: "no host returns an error" };
pub(crate) const SUCCEEDS: InvariantRow =
    InvariantRow { name: "succeeds", demands: "no client returns an error" };
pub(crate) const ENDS: InvariantRow =
    InvariantRow { name: "ends", demands: "every client ends once faults are over" };
pub(crate) const END_STATE: InvariantRow =
    InvariantRow { name: "end_state", demands: "the test's own check holds once its clients have ended" };
pub(crate) const PROGRESS: InvariantRow = InvariantRow { name: "progress", demands: "every task yields" };

pub(crate) const HEARS_LOGS: InvariantRow = InvariantRow {
    name: "hears_logs",
    demands: "firedrill gets every log event that an expectation may concern",
};

pub(crate) const POWER_LOSS: Key = key(
    "power_loss",
    Kind::BOOL,
    "The host sends nothing more, not even a FIN, and its packets in flight are lost. So is a part of its unsynced data.",
);
pub(crate) const UNTIL_OVERTAKEN: Key = key(
    "until_overtaken",
    Kind::BOOL,
    "The task goes on as soon as another task of its host passes a barrier, even before `for` is over.",
);

/// The verbs that turmoil can express, and what they do there if that needs saying.
const EXPRESSED: [(VerbId, Option<&str>); 12] = [
    (
        VerbId::Kill,
        Some(
            "Crashes a host: its tasks are dropped, which closes its connections. It stays down until `for` is over or a step restarts it.",
        ),
    ),
    (
        VerbId::Restart,
        Some("Bounces a host: its closure is called again. One that is still up is crashed first."),
    ),
    (VerbId::Partition, None),
    (VerbId::Isolate, None),
    (VerbId::Cut, None),
    (VerbId::Hold, None),
    (VerbId::Release, None),
    (
        VerbId::Link,
        Some(
            "Changes the latency of a link in both directions, or its loss or reordering. A TCP segment that is lost comes 200 ms later.",
        ),
    ),
    (VerbId::Heal, None),
    (VerbId::ClockStep, None),
    (VerbId::ClockRate, Some("Runs the wall clock fast or slow. Timers and `Instant` keep true time.")),
    (
        VerbId::Disk,
        Some(
            "Makes the disk of `firedrill_turmoil::fs` full (files cannot grow), stalled (syncs hang), slow, or unsynced (syncs do nothing).",
        ),
    ),
];

/// A fault that lasts, and strikes the calls of its target.
const INSIDE: Verb = Verb { keys: &[WHO], ends: Some("ends"), ..Verb::PLAIN };

/// The verbs that need this package's own types, or barriers.
const OWN_VERBS: &[Verb] = &[
    Verb {
        name: "short_reads",
        example: "short_reads = \"a\"",
        doc: "Makes half of the reads from a stream of `firedrill_turmoil::net` return a part of the data. The rest comes up to 20 ms later.",
        ..INSIDE
    },
    Verb {
        name: "short_writes",
        example: "short_writes = \"a\"",
        doc: "Makes half of the writes to such a stream take only a part of their bytes.",
        ..INSIDE
    },
    Verb {
        name: "reset",
        keys: &[WHO],
        example: "reset = \"a\"",
        doc: "Resets the connections that a host has through such streams, at both ends. Both hosts stay up.",
        ..Verb::PLAIN
    },
    Verb {
        name: "reset_mid_message",
        example: "reset_mid_message = \"a\"",
        doc: "Makes half of the reads from such a stream return a part of the data, and then resets the connection.",
        ..INSIDE
    },
    Verb {
        name: "fail_sync",
        example: "fail_sync = \"a\"",
        doc: "Makes the syncs of `firedrill_turmoil::fs` fail with EIO. No later sync writes their data, which stays readable until the \
              host loses power.",
        ..INSIDE
    },
    Verb {
        name: "delay_task",
        example: "delay_task = \"there\"",
        doc: "Holds the task that has triggered the barrier in the `when` of this step. The other tasks go on.",
        keys: &[WHO, UNTIL_OVERTAKEN],
        words: "delay_task {target}[ until another overtakes it{until_overtaken}]",
        ends: Some("lets the task go on"),
        ..INSIDE
    },
];

/// The keys of those verbs that it cannot.
const UNEXPRESSED: [&str; 7] = ["wall", "addr", "lose_disk", "config", "only", "duplicate", "bandwidth"];

/// The values of `call` that only programs have.
const UNSEEN_CALLS: [(Operation, &str); 3] = [
    (Operation::Request, "call = \"request\""),
    (Operation::Reply, "call = \"reply\""),
    (Operation::Clock, "call = \"clock\""),
];

static NARROWED: LazyLock<Vec<Verb>> = LazyLock::new(|| {
    let narrow = |verb: &Verb| {
        let (_, doc) = EXPRESSED.iter().find(|(id, _)| *id == verb.id())?;
        let keys: Vec<Key> =
            verb.keys.iter().filter(|key| !UNEXPRESSED.contains(&key.name)).copied().collect();
        let one_of: Vec<&str> =
            verb.one_of.iter().copied().filter(|key| !UNEXPRESSED.contains(key)).collect();
        let example = if verb.id() == VerbId::Restart { "restart = \"a\"" } else { verb.example };
        Some(Verb {
            keys: keys.leak(),
            one_of: one_of.leak(),
            doc: doc.unwrap_or(verb.doc),
            example,
            ..*verb
        })
    };
    VERBS.iter().filter_map(narrow).chain(OWN_VERBS.iter().copied()).collect()
});

static KILL_OR_POWER_LOSS: LazyLock<Verb> = LazyLock::new(|| {
    let kill = NARROWED.iter().find(|verb| verb.id() == VerbId::Kill).expect("turmoil expresses it");
    Verb { keys: &[WHO, POWER_LOSS], words: "kill {target}[ by a power loss{power_loss}]", ..*kill }
});

fn with_power_loss(verb: &'static Verb) -> &'static Verb {
    if verb.id() == VerbId::Kill { &KILL_OR_POWER_LOSS } else { verb }
}

fn lacks_clocks(verb: &Verb) -> bool {
    NARROWED.contains(verb) && verb.id().changes_clock() && Mode::current() != Mode::Isolated
}

/// The words that random drills draw from.
pub(crate) fn for_drawing() -> Dialect {
    let verbs = NARROWED.iter().filter(|verb| !lacks_clocks(verb));
    let mut dialect = Dialect::from(Vocabulary {
        verbs: verbs.map(|verb| if Mode::current().forks() { with_power_loss(verb) } else { verb }).collect(),
        events: vec![LOG, BOOTS, EXITS],
        invariants: vec![STAYS_UP, SUCCEEDS, ENDS, END_STATE, PROGRESS, HEARS_LOGS, ASSERTION, CHECKED],
        ..Vocabulary::default()
    });

    dialect.invariants.extend(Recorder::INVARIANTS);
    dialect.capabilities.counts_lines = true;
    dialect.capabilities.catches_panics = true;
    dialect.capabilities.input_seeds = true;
    dialect
}

/// The words of the files of a test with these roles.
pub(crate) fn for_files(roles: &[String]) -> Dialect {
    let mut dialect = for_drawing();
    let symbol =
        |role: &String| SymbolRow { name: intern(role), doc: "The hosts that have this role of the test." };

    dialect.verbs.iter_mut().for_each(|verb| *verb = with_power_loss(verb));
    dialect.symbols.extend(roles.iter().map(symbol));
    dialect
}

/// The same with every verb, so that [`refuse`] can say why one does not work here.
pub(crate) fn for_reading(roles: &[String]) -> Dialect {
    let mut dialect = for_files(roles);
    dialect.verbs = VERBS.iter().map(with_power_loss).chain(OWN_VERBS).collect();
    dialect
}

const fn waits_for(step: &Step<Trigger>) -> Option<Operation> {
    if let Start::AfterEvent(Trigger::Breakpoint(point), _) = &step.start {
        Some(point.operation())
    } else {
        None
    }
}

/// Reports what a scenario asks for and turmoil cannot do.
pub(crate) fn refuse(scenario: &DrillSpec, hosts: &[Host], problems: &mut Problems) {
    let mut unexpressed = |word: &str, span: Option<Span>| {
        let what = format!("turmoil cannot express `{word}`");
        let problem = span
            .map_or_else(|| Problem::without_place(what.clone()), |span| Problem::new(span, &what, "here"));
        problems.push(problem).help(
            "remove it; `firedrill_host::Sim` has pauses, and more faults of clocks, disks and the network",
        );
    };
    for step in &scenario.steps {
        let is_expressed = NARROWED.iter().any(|verb| step.action.is(verb.name));
        let key = step.action.args.0.keys().find(|key| UNEXPRESSED.contains(key)).copied();
        if let Some(word) = if is_expressed { key } else { Some(step.action.verb.name) } {
            unexpressed(word, Some(step.span));
        }
        for (operation, word) in UNSEEN_CALLS {
            if waits_for(step) == Some(operation) {
                unexpressed(word, Some(step.span));
            }
        }
    }
    let net = &scenario.net;
    let asked = [
        ("net.duplicate", net.duplicate_ppm > 0),
        ("net.bandwidth", net.bandwidth.is_some()),
        ("nodes.wall", scenario.hosts.iter().any(|host| host.wall_offset_us != 0)),
        ("nodes.later", scenario.hosts.iter().any(|host| !host.from_start)),
        ("config", !scenario.config.entries.is_empty()),
        ("config_for", !scenario.config_for.is_empty()),
    ];
    asked.into_iter().filter(|(_, is_asked)| *is_asked).for_each(|(word, _)| unexpressed(word, None));
    for step in scenario
        .steps
        .iter()
        .filter(|step| step.action.does(VerbId::Kill) || step.action.does(VerbId::Restart))
    {
        let names = step.action.args.hosts("target").iter().map(|host| scenario.name_of(*host));
        for name in names.filter(|name| hosts.iter().any(|host| host.is_client && host.name == *name)) {
            let what = format!("`{name}` is a client, and turmoil cannot {} one", step.action.verb.name);
            problems.add(step.span, what, "here").help("name a host, or add this one with `sim.host`");
        }
    }
    for step in scenario.steps.iter().filter(|step| step.action.does(VerbId::DelayTask)) {
        if waits_for(step) != Some(Operation::Barrier)
            || !matches!(step.start, Start::AfterEvent(_, Duration::ZERO))
        {
            problems
                .add(
                    step.span,
                    "`delay_task` holds a task at a barrier, and this step does not fire at one",
                    "here",
                )
                .help("write when = { barrier = \"NAME\" }, without `after`");
        }
    }
    for step in scenario.steps.iter().filter(|step| lacks_clocks(step.action.verb)) {
        let what = format!("turmoil cannot express `{}` without simulated clocks", step.action.verb.name);
        problems
            .add(step.span, what, "here")
            .help("add `firedrill_turmoil::isolate!();` to the test's file; it needs Linux");
    }
    for name in scenario
        .off
        .keys()
        .filter(|name| ![CHECKED.name, NO_PANIC.name, HEARS_LOGS.name].contains(&name.as_str()))
    {
        let help = format!("for a defect that you know, write fails = \"{name}\" at the top of the file");
        problems
            .push(Problem::without_place(format!("`{name}` cannot be turned off: it ends the run")))
            .help(help);
    }
}

#[cfg(test)]
mod tests {
    use firedrill::scenario::VerbId;

    #[test]
    fn each_verb_has_a_row_that_agrees_on_whether_it_lasts() {
        for verb in super::OWN_VERBS {
            assert_ne!(verb.id(), VerbId::Own, "{verb:?}");
            assert_eq!(verb.id().lasts(), verb.lasts(), "{verb:?}");
        }
    }
}
