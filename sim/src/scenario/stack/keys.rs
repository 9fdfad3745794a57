//! The keys of a stack's sections. Services, clients and the driver also take every key of `[config]`.

use std::sync::LazyLock;
use std::time::Duration;

use super::Section;
use crate::file::{Form, Key, Kind, key, need};
use crate::scenario::TOP;

pub(crate) const WORKLOADS: [&str; 8] =
    ["register", "cas-register", "set", "log", "queue", "bank", "lock", "list-append"];

/// The key of `[config]` that turns the set-up phase on or off.
pub(super) const WAIT_FOR_SETUP: &str = "wait_for_setup";
/// The default of `start_within`.
pub const START_WITHIN: Duration = Duration::from_secs(120);

const REPLICAS: Key = key(
    "replicas",
    Kind::count(1, 100),
    "How many hosts run it; 1 when absent. Several are called NAME-0, NAME-1 …, and a connection to NAME reaches one of them.",
);
pub(super) const FAULTS: Key = key(
    "faults",
    Kind::TEXTS,
    "What random drills may do to it: \"network\", \"power\", \"process\", \"disk\", \"clock\", or single verbs; \
     [\"-clock\"] is all but that. When absent: all to a \
     service, none to a client or the driver, and to a role what its hosts allow.",
);

const SERVICE: &[Key] = &[
    REPLICAS,
    FAULTS,
    key(
        "use",
        Kind::TEXT,
        "A ready-made service, such as \"postgresql\", whose keys this one overrides. `list services` prints them.",
    ),
    key(
        "dependency",
        Kind::BOOL,
        "Whether it is not under test itself: it fails and comes back, but its disk and its clock are sound.",
    ),
    key("aliases", Kind::TEXTS, "Further names by which programs reach it, such as \"db.internal\"."),
    key("depends_on", Kind::TEXTS, "Services that are ready and bootstrapped before its first start."),
    key(
        "bootstrap",
        Kind::TEXT,
        "A shell command that runs once, on its first host, when all its hosts are ready.",
    ),
    key(
        "start_within",
        Kind::DURATION,
        "How long `setup`, getting ready and `bootstrap` may take; 2min when absent.",
    ),
];
const CLIENT: &[Key] = &[REPLICAS, FAULTS];
const DRIVER: &[Key] = &[
    need("workload", Kind::choice(&WORKLOADS), "The operations that it is handed, and their checker."),
    key("service", Kind::HOSTS, "The services or hosts that it asks; needed if there are several services."),
    FAULTS,
];
pub(super) const ROLE: &[Key] = &[
    key(
        "service",
        Kind::HOSTS,
        "The services or hosts that may have it; needed if there are several services.",
    ),
    key("run", Kind::TEXT, "A shell command that succeeds on a host that has the role."),
    key("request", Kind::TEXT, "A request that does, such as \"GET :8008/primary\"."),
    key("contains", Kind::TEXT, "What the output or the response must have in it, too."),
    FAULTS,
];
pub(super) const CHECK: &[Key] = &[
    need("name", Kind::TEXT, "The rule, in your own words."),
    key(
        "after_recovery",
        Kind::TEXT,
        "A shell command that has to succeed in the end. With exit code 75 it is tried again.",
    ),
    key(
        "always",
        Kind::TEXT,
        "The same, and again and again during the drill. Exit code 75 means that it cannot tell.",
    ),
    key("every", Kind::DURATION, "The pause between two runs of `always`; 1s when absent."),
    key(
        "on",
        Kind::HOST,
        "Where it runs: on a host, or on each of a service. When absent: on the first client by name, else on the driver, else on the first host.",
    ),
];
pub(super) const COMMAND: &[Key] = &[
    need("run", Kind::TEXT, "A shell command."),
    need("on", Kind::HOST, "A host or a role. A service stands for one of its hosts."),
];

const fn named(kind: &'static Kind) -> Kind {
    Kind::new(Form::Named(kind), "a table", "names and tables")
}

/// The sections, as keys at the top of a file.
pub(crate) const STACK_TOP: &[Key] = &[
    key(
        "service",
        named(&Kind::table(SERVICE)),
        "The services of a stack. Each also takes the keys of [config]. [nodes] is shorthand for one.",
    ),
    key(
        "compose",
        Kind::table(crate::scenario::compose::KEYS),
        "The services of a Compose file. [service.NAME] overrides their keys.",
    ),
    key(
        "client",
        named(&Kind::table(CLIENT)),
        "Programs that use the services. They start with the drill, and faults spare them.",
    ),
    key(
        "driver",
        Kind::table(DRIVER),
        "A program that carries out the operations of [clients] with a real client library.",
    ),
    key(
        "role",
        named(&Kind::table(ROLE)),
        "Targets that a command or a request finds out when a step fires.",
    ),
    key("check", Kind::tables(CHECK), "Your own rules, as commands."),
    key("command", Kind::tables(COMMAND), "Commands that random drills draw, such as a backup."),
];

/// The top of a file that drills programs.
pub(crate) static TOP_OF_PROGRAMS: LazyLock<Vec<Key>> = LazyLock::new(|| {
    let stack = key(
        "stack",
        Kind::TEXT,
        "A file to lay under this one, without its steps, expectations, `seed`, `fails` and [fuzz].",
    );
    let usual = TOP.iter().map(|key| Key { required: key.required && key.name != "nodes", ..*key });
    usual.chain([stack]).chain(STACK_TOP.iter().copied()).collect()
});

pub(super) const fn of(section: Section) -> &'static [Key] {
    match section {
        Section::Service => SERVICE,
        Section::Client => CLIENT,
        Section::Driver => DRIVER,
    }
}

pub(super) const fn name(section: Section) -> &'static str {
    match section {
        Section::Service => "service",
        Section::Client => "client",
        Section::Driver => "driver",
    }
}
