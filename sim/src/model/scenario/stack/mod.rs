//! Stacks: services, clients, a driver and checks. `[nodes]` is shorthand for one service, whose keys are those of `[config]`.
//!
//! Absent: what a node runs. Those keys are the configuration of the system that plays programs.

mod built_in;
mod defaults;
mod faults;
mod keys;
mod nodes;
mod outside;
mod procedures;
mod read;
mod write;

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_world::HostIx;

#[doc(hidden)]
pub use self::built_in::{
    BuiltIn, BuiltInCheck, Carry, JobsKeys, Load, NO_RACE, Recorded, Unparsed, VisitKeys,
};
pub(crate) use self::defaults::list_ready_made;
pub use self::faults::{FaultVerb, Faults};
#[doc(hidden)]
pub use self::keys::{OUTSIDE, START_WITHIN};
pub(crate) use self::keys::{TOP_OF_PROGRAMS, WORKLOADS};
pub(crate) use self::nodes::{Surroundings, refuse_misplaced_setup};
#[doc(hidden)]
pub use self::outside::{Answer, Delivery, EffectKeys, Outside};
pub(crate) use self::procedures::KEYS_OF_PROCEDURE;
pub(crate) use self::read::{read, sections};
pub(super) use self::write::{source, write_sections};
pub use super::compose::{Composed, Condition, VolumeCopy, canonical_source};
use super::words::InvariantRow;
use super::workload::Workload;
use crate::model::file::{Entry, Node, Span, Table, Value};
use crate::model::scenario::VerbId;

/// Begins a target that means one replica of a service: `any web`.
pub(crate) const ANY_OF: &str = "any ";

/// Begins a target such as `@next` where a service has the name of that symbol.
pub(crate) const SYMBOL_MARK: char = '@';

/// The stack comes up.
pub const SETUP: InvariantRow =
    InvariantRow { name: "setup", demands: "every service starts and gets ready before the first fault" };
/// The same after steps with `first_start`.
#[doc(hidden)]
pub const FIRST_START: InvariantRow = InvariantRow {
    name: "first_start",
    demands: "the stack comes up after the first start of a service was interrupted",
};
/// A `[[check]]` of the file. Its violation has the check's own name for what it demands.
pub const CHECK: InvariantRow = InvariantRow { name: "check", demands: "every [[check]] succeeds" };
/// An assertion of a program, likewise.
pub const ASSERTION: InvariantRow =
    InvariantRow { name: "assertion", demands: "no assertion of a program fails" };
/// The invariant of steps with `run`.
pub const COMMAND: InvariantRow =
    InvariantRow { name: "command", demands: "the command of a step succeeds, unless it `may_fail`" };

/// The services of a file, and what uses and checks them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Stack {
    /// Services, then clients, then the driver.
    pub services: Vec<Service>,
    /// The name of each host, and the faults that may be drawn for it.
    pub hosts: Vec<(String, Faults)>,
    /// Further names that programs can resolve, each with its service.
    pub aliases: Vec<(String, String)>,
    /// `[driver]`
    pub driver: Option<Driver>,
    /// `[visit]` and `[jobs]`
    #[doc(hidden)]
    pub built_in: Vec<BuiltIn>,
    /// `[role.NAME]`
    pub roles: Vec<Role>,
    /// `[[check]]`
    pub checks: Vec<Check>,
    /// `[[command]]`
    pub(crate) commands: Vec<Offered>,
    /// `[[procedure]]`
    pub(crate) procedures: Vec<Procedure>,
    /// Whether the drill waits until all services are ready. Otherwise it begins while they boot.
    pub has_setup: bool,

    /// For the drill of an artifact: the recorded digest of each image that is still in the cache.
    pub(crate) pinned_images: BTreeMap<String, String>,
    /// `[compose]`
    pub composed: Composed,
    /// The sections as they were written, to write them again.
    pub(crate) sections: Table,
}

/// Which section describes a [`Service`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names of the sections")]
pub enum Section {
    Service,
    Client,
    Driver,
}

/// Hosts that run the same program.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Service {
    /// Its name.
    pub name: String,
    /// Its section.
    pub section: Section,
    /// Its replicas.
    pub hosts: Vec<HostIx>,
    /// The services that are set up before it, by their places.
    pub depends_on: Vec<usize>,
    /// Runs once, on its first replica, when all are ready.
    pub bootstrap: Option<String>,
    /// How long its set-up may take.
    pub start_within: Duration,
    /// Whether it is something that the application relies on, and is not under test itself.
    pub is_dependency: bool,
    /// Whether random drills may move it to a new address, and make it read-only.
    pub fails_over: bool,
    /// Whether a campaign tries those two faults although the file has not asked for them, and only reports what fails.
    pub(crate) tries_failover: bool,
    /// How many of its replicas may stay down.
    pub(crate) may_lose: usize,
    /// Whether it comes from `use`.
    pub(crate) is_ready_made: bool,
    /// Whether it is written as `[nodes]`, which has defaults of its own.
    pub is_shorthand: bool,
    /// `None` unless it is written as `[outside.NAME]`.
    #[doc(hidden)]
    pub outside: Option<Outside>,
    /// How the calls to it are judged.
    #[doc(hidden)]
    pub effects: EffectKeys,
    pub(crate) table: Table,
}

impl Service {
    /// Whether the file sets `start_within`.
    pub fn has_start_within(&self) -> bool {
        self.table.get("start_within").is_some()
    }

    pub(crate) fn has_read_only_mode(&self) -> bool {
        self.table.get("read_only_mode").is_some()
    }
}

/// The program through which the testbed's clients speak.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Driver {
    /// Where it runs.
    pub host: HostIx,
    /// What it is asked.
    pub workload: Workload,
    /// The hosts that it asks.
    pub servers: Vec<HostIx>,
}

/// A target that the nodes are asked for.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Role {
    /// Its name.
    pub name: String,
    /// Who may have it.
    pub hosts: Vec<HostIx>,
    /// What the answer or the output has in it.
    pub contains: String,
    faults: Option<Faults>,
    /// How a host is asked whether it has the role.
    pub probe: RoleProbe,
}

/// How a host is asked for a [`Role`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RoleProbe {
    /// A shell command.
    Run(String),
    /// A request, which the back end parses, and its position for error messages.
    Request(String, Span),
}

impl Role {
    /// Whether it may have a fault that these hosts may have.
    pub(crate) fn admits(&self, verb: VerbId, hosts: &[HostIx]) -> bool {
        match &self.faults {
            Some(faults) => faults.has(verb),
            None => self.hosts.iter().all(|host| hosts.contains(host)),
        }
    }
}

/// A command whose exit code says whether a rule holds.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Check {
    /// The rule.
    pub name: String,
    /// The command.
    pub command: String,
    /// Where it runs.
    pub host: HostIx,
    /// The pause between two runs, if it runs during the drill too.
    pub every: Option<Duration>,
    /// What its host checks by itself, without a command.
    #[doc(hidden)]
    pub built_in: Option<BuiltInCheck>,
}

/// A command that random drills draw.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Offered {
    pub(crate) command: String,
    pub(crate) on: super::Target,
}

/// Something that operators do, such as a restore or a rotation of keys. Random drills give it a cell of its own.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Procedure {
    pub(crate) name: String,
    pub(crate) command: String,
    pub(crate) host: HostIx,
    pub(crate) timeout: Duration,
}

impl Stack {
    /// Where the file has the table of this host's service or client. A service of Compose may have none.
    pub(crate) fn span_of(&self, host: HostIx) -> Option<Span> {
        let service = self.services.iter().find(|service| service.hosts.contains(&host))?;

        ["service", OUTSIDE, "client"].into_iter().find_map(|section| {
            let Value::Table(named) = &self.sections.get(section)?.node.value else { return None };
            named.get(&service.name).map(|entry| entry.key_span)
        })
    }

    /// The service, client or driver that a host belongs to.
    pub fn service_of(&self, host: HostIx) -> Option<&Service> {
        self.services.iter().find(|service| service.hosts.contains(&host))
    }

    pub(crate) fn service(&self, name: &str) -> Option<&Service> {
        self.services.iter().find(|service| service.name == name)
    }

    /// Whether a host belongs to a service of the Compose file.
    pub fn is_composed(&self, host: HostIx) -> bool {
        self.service_of(host).is_some_and(|service| self.composed.services.contains_key(&service.name))
    }

    /// The names that Compose gives to containers, such as `shop-db-1`.
    pub fn container_names(&self) -> Vec<(String, HostIx)> {
        let mut names = Vec::new();
        for service in &self.services {
            let composed = self.composed.services.get(&service.name);
            let Some(prefix) = composed.and_then(|composed| composed.container_prefix.as_ref()) else {
                continue;
            };
            names.extend(
                service.hosts.iter().zip(1..).map(|(host, number)| (format!("{prefix}-{number}"), *host)),
            );
        }
        names
    }

    /// The key under which an artifact records the image of a host. The name of the image may depend on the checkout.
    pub fn image_key(host: &str) -> String {
        format!("config_for.{host}.image")
    }

    pub(crate) fn is_image_key(key: &str) -> bool {
        key.starts_with("config_for.") && key.ends_with(".image")
    }

    /// The service that `[nodes]` stands for, if the file has that.
    pub(crate) fn shorthand(&self) -> Option<&Service> {
        self.services.first().filter(|service| service.is_shorthand)
    }

    /// The role of this name.
    pub fn role(&self, name: &str) -> Option<&Role> {
        self.roles.iter().find(|role| role.name == name)
    }

    /// The targets that it adds to those of every system.
    pub(crate) fn symbols(&self) -> Vec<String> {
        let any = self.services.iter().map(|service| format!("{ANY_OF}{}", service.name));
        self.roles.iter().map(|role| role.name.clone()).chain(any).collect()
    }

    /// Whether a draw may choose this host for this verb.
    pub(crate) fn admits(&self, verb: VerbId, host: HostIx) -> bool {
        if verb == VerbId::Run {
            return self.service_of(host).is_some_and(|service| service.section == Section::Service);
        }

        let Some((_, faults)) = self.hosts.get(host.0) else { return false };
        if verb.is_opt_in() {
            let is_excepted =
                faults.names().any(|name| name == "-failover" || name.strip_prefix('-') == Some(verb.name()));
            return !is_excepted
                && self.service_of(host).is_some_and(|service| {
                    service.fails_over && (verb == VerbId::Failover || service.has_read_only_mode())
                });
        }
        faults.has(verb)
    }

    /// Whether a draw may end the program of this host.
    #[doc(hidden)]
    pub fn may_lose_memory(&self, host: HostIx) -> bool {
        Faults::verbs().any(|verb| verb.takes_down() && self.admits(verb, host))
    }

    /// The clients that run a program or are built in, and are not only a place for checks.
    pub(crate) fn client_programs(&self) -> impl Iterator<Item = &Service> {
        let has_program = |service: &&Service| {
            service.table.get("program").or(service.table.get("image")).is_some()
                || self.built_in_on(service.hosts[0]).is_some()
        };
        self.services.iter().filter(|service| service.section == Section::Client).filter(has_program)
    }

    /// The hosts without power that their services can do without, according to `may_lose`.
    pub fn lost_members(&self, is_off: impl Fn(HostIx) -> bool) -> Vec<HostIx> {
        let mut lost = Vec::new();
        for service in self.services.iter().filter(|service| service.may_lose > 0) {
            let off = service.hosts.iter().copied().filter(|host| is_off(*host));
            if off.clone().count() <= service.may_lose {
                lost.extend(off);
            }
        }
        lost
    }

    /// Whether a check runs on some host other than these.
    pub fn runs_without(&self, check: &Check, hosts: &[HostIx]) -> bool {
        self.checks.iter().any(|other| other.name == check.name && !hosts.contains(&other.host))
    }

    /// Whether a host keeps its links unless a step names it.
    pub(crate) fn keeps_links(&self, verb: VerbId, host: HostIx) -> bool {
        self.service_of(host).is_some_and(|service| service.section != Section::Service)
            && !self.admits(verb, host)
    }

    /// Lays the keys of a host's service over `[config]`.
    pub(crate) fn configure(&self, host: HostIx, config: &mut Table) {
        let Some(service) = self.service_of(host) else { return };
        if service.is_shorthand {
            return;
        }
        if self.shorthand().is_some() || service.is_stand_in() {
            // [config] describes the nodes. A client or a stand-in must not inherit their `program`, `setup` or `ready`.
            config.entries.clear();
        }

        let span = service.table.span;
        if service.section == Section::Client {
            let program =
                service.table.get("image").is_none().then(|| ("program", Value::Text("true".to_owned())));
            config.merge(table(span, [("ends", Value::Bool(true))].into_iter().chain(program)));
        }
        let mut own = service.table.clone();
        own.entries.retain(|entry| keys::of(service.section).iter().all(|key| key.name != entry.key));
        config.merge(own);
    }

    /// A host's configuration as the system reads it.
    pub(crate) fn complete(&self, host: HostIx, mut config: Table) -> Table {
        if self.service_of(host).is_some() {
            config.entries.retain(|entry| entry.key != keys::FAULTS.name);
        }

        // The artifacts of 0.1.3 have only the name of the image.
        let pinned =
            self.hosts.get(host.0).and_then(|(name, _)| self.pinned_images.get(&Self::image_key(name)));
        for entry in config.entries.iter_mut().filter(|entry| entry.key == "image") {
            if let Value::Text(image) = &mut entry.node.value
                && let Some(digest) = pinned.or(self.pinned_images.get(image))
            {
                image.clone_from(digest);
            }
        }
        config
    }
}

pub(crate) fn table<'k>(span: Span, entries: impl IntoIterator<Item = (&'k str, Value)>) -> Table {
    let entry = |(key, value): (&str, Value)| Entry {
        key: key.to_owned(),
        key_span: span,
        node: Node { span, value },
    };
    Table { span, entries: entries.into_iter().map(entry).collect() }
}
