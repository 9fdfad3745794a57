//! The keys of a stack's sections. Services, clients and the driver also take every key of `[config]`.

use std::sync::LazyLock;
use std::time::Duration;

use super::Section;
use crate::model::file::{Form, Key, Kind, key, need};
use crate::model::scenario::TOP;

pub(crate) const WORKLOADS: [&str; 8] =
    ["register", "cas-register", "set", "log", "queue", "bank", "lock", "list-append"];

/// The key of `[config]` that turns the set-up phase on or off.
pub(super) const WAIT_FOR_SETUP: &str = "wait_for_setup";
/// The default of `start_within`.
pub const START_WITHIN: Duration = Duration::from_secs(120);

const REPLICAS: Key = key(
    "replicas",
    Kind::count(1, 100),
    "The number of hosts that run the program. Replicas are named NAME-0, NAME-1 …, and a connection to NAME \
     reaches one of them [default: 1].",
);
pub(super) const FAULTS: Key = key(
    "faults",
    Kind::TEXTS,
    "The faults that random drills may inject: \"network\", \"power\", \"process\", \"disk\", \"clock\" or \
     individual verbs. [\"-clock\"] means all except clock faults [default: all for a service; none for a \
     client or the driver; for a role, those that its hosts allow].",
);

/// The name of the section for outside services, and of the warnings about them.
pub const OUTSIDE: &str = "outside";

pub(super) const DELIVERIES: [&str; 4] = ["exactly-once", "at-least-once", "at-most-once", "best-effort"];

pub(super) const DELIVERY: Key = key(
    "delivery",
    Kind::choice(&DELIVERIES),
    "How often the HTTP calls that a write causes have to take effect here. Without it, lost, repeated and orphaned effects are only reported.",
);
pub(super) const NO_EFFECT: Key = key(
    "no_effect",
    Kind::TEXTS,
    "Routes whose calls may be lost or repeated although they are no GET, such as \"POST /oauth/token\".",
);
pub(super) const IDEMPOTENCY_KEY: Key = key(
    "idempotency_key",
    Kind::TEXT,
    "The header or field by which the service deduplicates calls [default: one with a usual name, such as Idempotency-Key].",
);

pub(super) const HOST: Key =
    need("host", Kind::TEXTS, "The host name that the application calls, or a list of such names.");
pub(super) const ANSWER: Key = key(
    "answer",
    Kind::new(Form::Config, "a table", "routes and their answers"),
    "The answers of the stand-in by route, as in answer.\"POST /v1/charges\" = '{\"id\": \"ch_{id}\"}'. An answer is a body, or a \
     table of `status`, `body` and `headers`.",
);

pub(super) const KEYS_OF_ANSWER: &[Key] = &[
    key("status", Kind::count(200, 599), "The status [default: 200]."),
    key("body", Kind::TEXT, "The body [default: none]."),
    key("headers", Kind::CONFIG, "Further header fields."),
];

/// The keys of an outside service without a `program`. With one, it also takes those of a service.
pub(super) const STAND_IN: &[Key] = &[HOST, ANSWER, DELIVERY, NO_EFFECT, IDEMPOTENCY_KEY, FAULTS];

const SERVICE: &[Key] = &[
    REPLICAS,
    FAULTS,
    key(
        "use",
        Kind::TEXT,
        "A ready-made service to start from, such as \"postgresql\". Keys set here override its keys. `list \
         services` prints them.",
    ),
    key(
        "dependency",
        Kind::BOOL,
        "Marks a service that is not itself under test. It fails and recovers, but gets no disk or clock \
         faults.",
    ),
    key(
        "failover",
        Kind::BOOL,
        "Lets random drills move a dependency to a new address, and make it read-only for a while. Without this key, a \
         dependency gets both faults, but their failures are only reported.",
    ),
    key(
        "may_lose",
        Kind::count(0, 99),
        "The number of replicas that the service can do without. Some random drills leave that many down through \
         the checks [default: 0].",
    ),
    key("aliases", Kind::TEXTS, "Additional host names for the service, such as \"db.internal\"."),
    DELIVERY,
    NO_EFFECT,
    IDEMPOTENCY_KEY,
    key(
        "depends_on",
        Kind::TEXTS,
        "Services that must be ready and bootstrapped before this one first starts.",
    ),
    key(
        "bootstrap",
        Kind::TEXT,
        "A shell command that runs once, on the service's first host, when all its hosts are ready.",
    ),
    key(
        "start_within",
        Kind::DURATION,
        "The time limit for running `setup`, becoming ready and running `bootstrap` [default: 2min].",
    ),
];
const CLIENT: &[Key] = &[REPLICAS, FAULTS];
const DRIVER: &[Key] = &[
    need(
        "workload",
        Kind::choice(&WORKLOADS),
        "The workload, which defines the driver's operations and how their history is checked.",
    ),
    key(
        "service",
        Kind::HOSTS,
        "The services or hosts to send requests to. Required if there are several services.",
    ),
    FAULTS,
];
pub(super) const ROLE: &[Key] = &[
    key(
        "service",
        Kind::HOSTS,
        "The services or hosts that can have the role. Required if there are several services.",
    ),
    key("run", Kind::TEXT, "A shell command that succeeds on a host that has the role."),
    key(
        "request",
        Kind::TEXT,
        "A request that succeeds on a host that has the role, such as \"GET :8008/primary\".",
    ),
    key("contains", Kind::TEXT, "Text that the output or the response must also contain."),
    FAULTS,
];
pub(super) const CHECK: &[Key] = &[
    need("name", Kind::TEXT, "A description of the rule, in your own words."),
    key(
        "after_recovery",
        Kind::TEXT,
        "A shell command that must succeed after recovery. It is retried if it exits with code 75.",
    ),
    key(
        "always",
        Kind::TEXT,
        "Like `after_recovery`, but also runs repeatedly during the drill. Exit code 75 means undecided.",
    ),
    key("every", Kind::DURATION, "The pause between two runs of `always` [default: 1s]."),
    key(
        "on",
        Kind::HOST,
        "The host to run on, or a service to run on each of its hosts [default: the first client by name, \
         else the driver, else the first host].",
    ),
];
pub(super) const COMMAND: &[Key] = &[
    need("run", Kind::TEXT, "A shell command."),
    need("on", Kind::HOST, "The host or role to run on. For a service, one of its hosts is chosen."),
];
pub(super) const PROCEDURE: &[Key] = &[
    need("name", Kind::ID, "Its name in the table of a campaign, and in findings."),
    need("run", Kind::TEXT, "A shell command. It has to succeed in drills without faults."),
    key(
        "on",
        Kind::HOST,
        "The host to run on [default: the first client by name, else the driver, else the first host].",
    ),
    key("timeout", Kind::DURATION, "The time after which it is killed and counts as failed [default: 5min]."),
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
        Kind::table(crate::model::scenario::compose::KEYS),
        "The services of a Compose file. [service.NAME] overrides their keys.",
    ),
    key(
        OUTSIDE,
        named(&Kind::table(STAND_IN)),
        "Services on the internet that the stack calls, with or without TLS. Each is a stand-in, or a real server if it has a `program`.",
    ),
    key(
        "client",
        named(&Kind::table(CLIENT)),
        "Programs that use the services. They start when the drill does, and get no faults by default.",
    ),
    key(
        "visit",
        Kind::table(super::built_in::VISIT),
        "A recorded visit to an HTTP service. firedrill repeats it with fresh names, and checks that its writes last.",
    ),
    key(
        "jobs",
        Kind::table(super::built_in::JOBS),
        "Jobs that firedrill submits. It checks that none is lost, done twice, stuck or slow.",
    ),
    key(
        "driver",
        Kind::table(DRIVER),
        "A program that performs the operations of [clients] through a real client library.",
    ),
    key(
        "role",
        named(&Kind::table(ROLE)),
        "Targets, such as the primary, that are resolved by a command or a request when a step fires.",
    ),
    key("check", Kind::tables(CHECK), "Your own invariants, written as shell commands."),
    key(
        "command",
        Kind::tables(COMMAND),
        "Commands that random drills run at random times, such as a backup.",
    ),
    key(
        "procedure",
        Kind::tables(PROCEDURE),
        "What operators do, such as a restore. Random drills try each alone, in sequences, and among faults.",
    ),
];

/// The top of a file that drills programs.
pub(crate) static TOP_OF_PROGRAMS: LazyLock<Vec<Key>> = LazyLock::new(|| {
    let stack = key(
        "stack",
        Kind::TEXT,
        "A file to include, except for its steps, expectations, `seed`, `fails` and [fuzz]. This file's \
         values override it.",
    );
    let liveness = crate::model::scenario::header::LIVENESS_OF_PROGRAMS;
    let usual = TOP.iter().map(|key| match key.name {
        "nodes" => Key { required: false, ..*key },
        name if name == liveness.name => liveness,
        _ => *key,
    });
    let of_fuzz = [
        crate::model::scenario::resumes::KEY,
        crate::model::scenario::shared_boot::SHARED_UNTIL,
        crate::model::scenario::read::ENDS_AFTER,
    ];
    usual.chain([stack]).chain(of_fuzz).chain(STACK_TOP.iter().copied()).collect()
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
