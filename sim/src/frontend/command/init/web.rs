//! `init --visit` and `init --jobs`: a web service with its database, and a workload that needs no client or check.

use crate::adapters::interface::{Starter, Template};
use crate::frontend::command::cli::InitArgs;

const SCRIPT: &str = "visit.sh";
const USUAL_PORT: u16 = 8_000;

/// The ready-made services, each with the variable in which applications usually take its address.
const DATABASES: [(&str, &str, &str); 7] = [
    ("postgresql", "DATABASE_URL", "postgresql://postgres@db/postgres"),
    ("mariadb", "DATABASE_URL", "mysql://app@db/app"),
    ("redis", "REDIS_URL", "redis://db"),
    ("valkey", "REDIS_URL", "redis://db"),
    ("rabbitmq", "AMQP_URL", "amqp://guest:guest@db"),
    ("nats", "NATS_URL", "nats://db"),
    ("etcd", "ETCD_URL", "http://db:2379"),
];

pub(in crate::frontend::command) fn database_names() -> Vec<&'static str> {
    DATABASES.iter().map(|(name, ..)| *name).collect()
}

/// The built-in client of a new stack.
#[derive(Clone, Copy)]
pub(super) enum Workload<'a> {
    Har(&'a str),
    Script,
    Jobs,
}

impl<'a> Workload<'a> {
    /// `None` unless a flag asks for a web service.
    pub(super) fn of(args: &'a InitArgs) -> Option<Self> {
        match &args.visit {
            Some(Some(file)) => Some(Self::Har(file)),
            _ if args.jobs => Some(Self::Jobs),
            Some(None) => Some(Self::Script),
            None => args.database.is_some().then_some(Self::Script),
        }
    }

    /// Its section, and the `[liveness]` and `[fuzz]` that go with it.
    pub(super) fn sections(self, service: &str, port: u16) -> String {
        let service = toml::Value::from(service);
        let section = match self {
            Self::Har(file) => format!(
                include_str!("visit.txt"),
                key = "har",
                value = toml::Value::from(file),
                service = service
            ),
            Self::Script => format!(
                include_str!("visit.txt"),
                key = "command",
                value = toml::Value::from(format!("sh {SCRIPT}")),
                service = service
            ),
            Self::Jobs => format!(include_str!("jobs.txt"), service = service, port = port),
        };

        section
            + "\n[liveness]\n# How long recovery may take after the drill. Raise it if a queue delivers a job again only later.\nsettle_within = \"2min\"\n"
            + "# For how long after the last fault a service may fail every request of one kind.\nresume_within = \"2min\"\n"
            + "\n[fuzz]\n# A campaign is INCOMPLETE if a kind of fault has struck, and nothing would have noticed a failure after it.\nmust_judge = \"played\"\n"
    }

    pub(super) fn script(self, service: &str, port: u16) -> Option<Template> {
        let text = include_str!("visit-script.txt").replace("@URL@", &format!("http://{service}:{port}"));
        matches!(self, Self::Script).then(|| Template::new(SCRIPT, "one visit of a user, to fill in", text))
    }

    pub(super) const fn next(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::Har(_) | Self::Script => &[
                ("run DRILL", "repeats the visit, cuts the power once, and says what cannot be checked"),
                (
                    "fuzz DRILL --budget 5min",
                    "random drills; add --accept to fail only on new failures from then on",
                ),
            ],
            Self::Jobs => &[
                ("run DRILL", "once `submit` and `count` are yours: tries both, and cuts the power once"),
                (
                    "fuzz DRILL --budget 5min",
                    "random drills; add --accept to fail only on new failures from then on",
                ),
            ],
        }
    }
}

/// The last number in a command line that looks like a port.
fn guess_port(command: &str) -> Option<u16> {
    let words = command.split([' ', ':', '=']);
    words.filter_map(|word| word.parse().ok()).rfind(|port| *port == 80 || *port >= 1_024)
}

pub(super) fn starter(args: &InitArgs, workload: Workload<'_>) -> Starter {
    let command = args.program.as_deref().unwrap_or("./server");
    let port = args.port.or_else(|| guess_port(command)).unwrap_or(USUAL_PORT);

    let (database, uses_database, victim) = match DATABASES
        .iter()
        .find(|(name, ..)| Some(*name) == args.database.as_deref())
    {
        Some((name, variable, url)) => (
            format!(
                "[service.db]\nuse = \"{name}\"\n# bootstrap = \"./create-schema\"    # runs once, when the database is ready\n\n"
            ),
            format!("env.{variable} = \"{url}\"\ndepends_on = [\"db\"]\n"),
            "db",
        ),
        None => (String::new(), String::new(), "web"),
    };

    let stack = format!(
        include_str!("web.txt"),
        database = database,
        program = toml::Value::from(command),
        uses_database = uses_database,
        port = port,
        workload = workload.sections("web", port),
        victim = victim,
    );

    let mut templates =
        vec![Template::new("stack.toml", "your service, its database and its workload", stack)];
    templates.extend(workload.script("web", port));
    Starter {
        templates,
        next: workload.next(),
        program: None,
        advice: "Call firedrill in the folder of these files. The workflow has a place for the step that installs your service and its database.",
    }
}
