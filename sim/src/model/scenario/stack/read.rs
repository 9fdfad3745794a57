//! From the sections of a stack to a checked [`Stack`].

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_world::HostIx;

use super::keys::{self, CHECK, COMMAND, FAULTS, PROCEDURE, ROLE, STACK_TOP, START_WITHIN, WAIT_FOR_SETUP};
use super::nodes::{SERVICE_NAME, Surroundings, refuse_misplaced_setup};
use super::{
    ANY_OF, Check, Driver, EffectKeys, Faults, OUTSIDE, Offered, Procedure, Role, RoleProbe, Section,
    Service, Stack,
};
use crate::model::file::{
    Entry, Fields, Kind, Problems, Span, Table, Value, entry_table, id, suggestion, texts, wrong,
};
use crate::model::ordering::OrderByKey;
use crate::model::scenario::{HOSTS_MAX, SYMBOLS, Target, VerbId, compose};

const CHECK_EVERY: Duration = Duration::from_secs(1);
const PROCEDURE_TIMEOUT: Duration = Duration::from_secs(5 * 60);

/// The sections of a stack in a file. `None` if its nodes need no orchestration: there is no section, and no set-up phase.
pub(crate) fn sections(file: &Table, config: &Table) -> Option<Table> {
    let entries: Vec<Entry> = STACK_TOP.iter().filter_map(|key| file.get(key.name).cloned()).collect();
    let setup = config.get(WAIT_FOR_SETUP).filter(|entry| entry.node.value == Value::Bool(true));
    Some(Table { span: entries.first().or(setup)?.key_span, entries })
}

pub(crate) fn read(sections: &Table, file: Surroundings<'_>, problems: &mut Problems) -> Stack {
    let mut stack = Stack { sections: sections.clone(), ..Stack::default() };
    let mut expanded = sections.clone();
    let Some(composed) = compose::expand(&mut expanded, problems) else { return stack };
    stack.composed = composed;
    if sections.get("compose").is_none() {
        let tables = [sections, file.config].into_iter().chain(file.config_for.values());
        stack.composed.secrets = compose::secrets_without_compose(tables);
    }
    compose::refuse_unshared(&expanded, problems);
    stack.composed.warnings.extend(compose::mount_warnings(sections, &expanded));
    super::defaults::expand(&mut expanded, problems);

    let top = Fields::open(&expanded, STACK_TOP, "a stack", sections.span, problems);
    let services = named(&top, "service", problems);
    let outside = named(&top, OUTSIDE, problems);
    if !services.is_empty() {
        services.iter().for_each(|service| stack.add_service(Section::Service, *service, problems));
    } else if !file.nodes.is_empty() {
        stack.add_nodes(file);
        if file.nodes.iter().any(|node| node.name == SERVICE_NAME) {
            problems
                .add(
                    sections.span,
                    "a host is called `nodes`",
                    "with this, that name means all hosts of [nodes]",
                )
                .help("rename the host");
        }
    } else if outside.is_empty() {
        problems
            .add(sections.span, "a stack needs a service", "there is no [service.NAME]")
            .help("write for example [service.db] with a `program`");
        return stack;
    }

    outside.into_iter().for_each(|section| stack.add_outside(section, problems));
    stack.read_dependencies(problems);
    stack.wait_for_outside();

    for client in named(&top, "client", problems) {
        stack.add_service(Section::Client, client, problems);
    }
    stack.add_built_in_clients(&top, problems);
    stack.check_deliveries(problems);
    if let Some(driver) = top.table("driver", problems) {
        stack.add_service(Section::Driver, driver, problems);
    }
    for (service, table) in &services {
        table
            .get("aliases")
            .into_iter()
            .for_each(|aliases| stack.add_aliases(&service.key, aliases, problems));
    }
    if stack.hosts.len() > HOSTS_MAX {
        problems.add(
            sections.span,
            format!("{} hosts are too many", stack.hosts.len()),
            format!("at most {HOSTS_MAX}"),
        );
    }
    for role in named(&top, "role", problems) {
        stack.add_role(role, problems);
    }
    for (span, table) in top.tables("check", problems) {
        stack.add_check(&Fields::open(table, CHECK, "a check", span, problems), span, problems);
    }
    for (span, table) in top.tables("command", problems) {
        stack.add_command(&Fields::open(table, COMMAND, "a command", span, problems), problems);
    }
    for (span, table) in top.tables("procedure", problems) {
        stack.add_procedure(&Fields::open(table, PROCEDURE, "a procedure", span, problems), problems);
    }

    stack.read_faults_of_hosts(file.config_for, problems);
    stack.read_setup(file, problems);
    refuse_misplaced_setup(stack.services.iter().map(|service| &service.table), problems);
    stack
}

/// The tables of `[KEY.NAME]`, by their names: a file that is written again has the same hosts in the same order.
fn named<'t>(top: &Fields<'t>, key: &str, problems: &mut Problems) -> Vec<(&'t Entry, &'t Table)> {
    let Some((_, tables)) = top.table(key, problems) else { return Vec::new() };
    let kind =
        Kind { wants: "a section with a name, such as [service.db] or [client.shopper]", ..Kind::CONFIG };
    let mut all: Vec<_> = tables
        .entries
        .iter()
        .filter_map(|entry| Some((entry, entry_table(entry, kind, problems)?)))
        .collect();
    all.order_by_key(|(entry, _)| &entry.key);
    all
}

/// The defaults of a ready-made service have the position of its `use`.
fn runs_ready_made_program(service: &Table) -> bool {
    let [ready_made, program] = ["use", "program"].map(|key| service.get(key).map(|entry| entry.node.span));
    ready_made.is_some() && ready_made == program
}

/// The one of two keys that a table has.
pub(super) fn either<'t>(
    fields: &Fields<'t>,
    [one, other]: [&str; 2],
    span: Span,
    problems: &mut Problems,
) -> Option<&'t Entry> {
    let found = fields.entry(one).xor(fields.entry(other));
    if found.is_none() {
        problems.add(span, format!("this needs either `{one}` or `{other}`"), "write exactly one of them");
    }
    found.filter(|entry| fields.text(&entry.key, problems).is_some())
}

impl Stack {
    fn names(&self) -> impl Iterator<Item = &str> {
        let services = self.services.iter().filter(|service| service.hosts.len() > 1 || service.is_shorthand);
        services.map(|service| &*service.name).chain(self.hosts.iter().map(|(name, _)| &**name))
    }

    fn check_name(&self, name: &str, span: Span, problems: &mut Problems) {
        let mut taken = self.names().chain(["localhost"]);

        // The drill cannot rename a service of the Compose file.
        let is_composed = self.composed.services.contains_key(name);
        let is_symbol = !is_composed && SYMBOLS.iter().any(|symbol| symbol.name == name);
        let begins_with_digit = name.starts_with(|char: char| char.is_ascii_digit());

        if let Err(why) =
            id(&if is_composed && begins_with_digit { format!("a{name}") } else { name.to_owned() })
        {
            problems
                .add(span, format!("{name:?} cannot be a name: {why}"), "here")
                .help(format!("a name is {}", Kind::ID.wants));
        } else if is_symbol || taken.any(|taken| taken == name) {
            problems
                .add(span, format!("the name `{name}` is taken"), "means something else")
                .help("choose another: services, their hosts, clients, roles and targets such as `any` share their names");
        }
    }

    pub(super) fn add_service(
        &mut self,
        section: Section,
        (entry, table): (&Entry, &Table),
        problems: &mut Problems,
    ) {
        let (name, span, keys) = (&entry.key, entry.key_span, keys::of(section));
        // The system reads the other keys. It would not know what a misspelt one of these was meant to be.
        let mut own = table.clone();
        let all = || [Section::Service, Section::Driver].into_iter().flat_map(keys::of);
        own.entries.retain(|entry| {
            entry.key != "user" && all().any(|key| strsim::osa_distance(key.name, &entry.key) <= 1)
        });
        if let Some(waits) = table.get("depends_on").filter(|_| section != Section::Service) {
            own.entries.retain(|entry| entry.key != waits.key);
            problems
                .add(
                    waits.key_span,
                    format!("unknown key `depends_on` in a {}", keys::name(section)),
                    "not needed",
                )
                .help("remove it: clients start once all services are ready");
        }
        let fields = Fields::open(&own, keys, &format!("a {}", keys::name(section)), span, problems);
        if let Some(survives) = table.get("survives") {
            problems
                .add(survives.key_span, "`survives` is about the whole stack", "belongs into [config]")
                .help("move it there; `faults` keeps those faults from a service");
        }
        let is_service = section == Section::Service;
        let faults = match fields.entry(FAULTS.name) {
            Some(faults) => Faults::read(faults, problems),
            None if is_service => Faults::all(),
            None => Faults::default(),
        };
        self.check_name(name, span, problems);
        let first = self.hosts.len();
        match (section != Section::Driver).then(|| fields.size("replicas", problems)).flatten() {
            None | Some(1) => self.hosts.push((name.clone(), faults)),
            Some(replicas) => {
                for host in (0..replicas).map(|index| format!("{name}-{index}")) {
                    self.check_name(&host, span, problems);
                    self.hosts.push((host, faults.clone()));
                }
            }
        }
        if section == Section::Driver {
            let workload =
                fields.choice("workload", problems).and_then(|_| fields.text("workload", problems));
            let servers = self.servers(&fields, span, problems);
            let workload = workload.and_then(|name| serde_json::from_value(name.into()).ok());
            self.driver = workload.map(|workload| Driver { host: HostIx(first), workload, servers });
        }
        let services = self.services.iter().filter(|service| service.section == Section::Service).count();
        self.services.push(Service {
            name: name.clone(),
            section,
            hosts: (first..self.hosts.len()).map(HostIx).collect(),
            depends_on: if is_service { Vec::new() } else { (0..services).collect() },
            bootstrap: is_service.then(|| fields.text("bootstrap", problems)).flatten().map(str::to_owned),
            start_within: is_service
                .then(|| fields.period("start_within", problems))
                .flatten()
                .unwrap_or(START_WITHIN),
            is_ready_made: is_service && fields.entry("use").is_some(),
            is_dependency: is_service && fields.bool("dependency", problems) == Some(true),
            is_shorthand: false,
            fails_over: is_service && fields.bool("failover", problems) == Some(true),
            tries_failover: is_service && fields.entry("failover").is_none(),
            may_lose: is_service.then(|| fields.size("may_lose", problems)).flatten().unwrap_or_default(),
            outside: None,
            effects: if is_service { EffectKeys::read(&fields, problems) } else { EffectKeys::default() },
            table: Table { span, ..table.clone() },
        });
        self.check_failover(problems);
    }

    /// Checks what the service that was added last says about its failover.
    fn check_failover(&self, problems: &mut Problems) {
        let Some(service @ Service { name, table, hosts, .. }) = self.services.last() else { return };

        if let Some(entry) = table.get("may_lose")
            && service.may_lose > 0
            && runs_ready_made_program(table)
        {
            problems
                .add(
                    entry.key_span,
                    format!("`{name}` is a ready-made server, which does not replicate"),
                    "would lose its data",
                )
                .help("write failover = true instead, or give it a `program` that forms a cluster");
        } else if let Some(entry) = table.get("may_lose")
            && service.may_lose >= hosts.len()
        {
            problems
                .add(
                    entry.node.span,
                    format!("`{name}` would have no replica left"),
                    format!("it has {}", hosts.len()),
                )
                .help("`may_lose` must be less than `replicas`");
        }
        if let Some(entry) = table.get("failover")
            && service.fails_over
            && !service.is_dependency
        {
            problems.add(entry.key_span, format!("`{name}` is not a dependency, so random drills cannot fail it over"), "needs `dependency = true`")
                .help("mark it as a dependency; if its replicas fail over by themselves, write `may_lose` instead");
        }
        if let Some(entry) = table.get(FAULTS.name)
            && !service.fails_over
            && self.hosts[hosts[0].0].1.names().any(|name| VerbId::of(name).is_opt_in())
        {
            problems
                .add(
                    entry.node.span,
                    "`faults` does not turn on failovers or read-only periods",
                    "would have no effect",
                )
                .help("write failover = true in a dependency");
        }
    }

    fn read_dependencies(&mut self, problems: &mut Problems) {
        for place in 0..self.services.len() {
            let Some(entry) = self.services[place].table.get("depends_on").cloned() else { continue };
            for (name, span) in texts(&entry, Kind::TEXTS, true, problems).unwrap_or_default() {
                let known = || self.services.iter().map(|service| &*service.name);
                match known().position(|known| known == name) {
                    None => {
                        problems
                            .add(span, format!("unknown service `{name}`"), "no service of this name")
                            .help(suggestion(name, known, "the services"));
                    }
                    Some(other) if self.waits_for(other, place) => {
                        problems
                            .add(
                                span,
                                format!("`{}` would wait for itself", self.services[place].name),
                                "closes a cycle",
                            )
                            .help("leave this out, and let the program retry until the other one is there");
                    }
                    Some(other) => self.services[place].depends_on.push(other),
                }
            }
        }
    }

    pub(super) fn add_aliases(&mut self, service: &str, entry: &Entry, problems: &mut Problems) {
        let is_label = |label: &str| {
            (1..64).contains(&label.len())
                && label.chars().all(|char| char.is_ascii_alphanumeric() || "-_".contains(char))
        };

        for (alias, span) in texts(entry, Kind::TEXTS, true, problems).unwrap_or_default() {
            let aliases = self.aliases.iter().map(|(alias, _)| alias.as_str());
            if !alias.split('.').all(is_label) {
                problems
                    .add(span, format!("{alias:?} is no host name"), "here")
                    .help("write letters, digits, `-`, `_` and dots");
            } else if self
                .names()
                .chain(aliases)
                .chain(["localhost"])
                .any(|taken| taken.eq_ignore_ascii_case(alias))
            {
                problems
                    .add(span, format!("the name `{alias}` is taken"), "leads elsewhere")
                    .help("give each alias to one service");
            } else {
                self.aliases.push((alias.to_owned(), service.to_owned()));
            }
        }
    }

    pub(super) fn waits_for(&self, service: usize, other: usize) -> bool {
        service == other || self.services[service].depends_on.iter().any(|next| self.waits_for(*next, other))
    }

    /// `faults` in `[config_for.HOST]`.
    fn read_faults_of_hosts(&mut self, config_for: &BTreeMap<String, Table>, problems: &mut Problems) {
        for (name, faults) in &mut self.hosts {
            if let Some(own) = config_for.get(name).and_then(|config| config.get(FAULTS.name)) {
                *faults = Faults::read(own, problems);
            }
        }
    }

    /// The hosts of a service, or one host.
    fn find(&self, name: &str, span: Span, problems: &mut Problems) -> Vec<HostIx> {
        let host = self.hosts.iter().position(|(host, _)| host == name).map(|host| vec![HostIx(host)]);
        host.or_else(|| Some(self.service(name)?.hosts.clone())).unwrap_or_else(|| {
            problems
                .add(span, format!("unknown service or host `{name}`"), "nothing of this name")
                .help(suggestion(name, || self.names(), "the services and hosts"));
            Vec::new()
        })
    }

    /// Whom the key `service` names.
    fn servers(&self, fields: &Fields<'_>, span: Span, problems: &mut Problems) -> Vec<HostIx> {
        let names = fields.entry("service").and_then(|entry| texts(entry, Kind::HOSTS, true, problems));
        let Some(names) = names.filter(|names| !names.is_empty()) else {
            if self
                .services
                .get(1)
                .is_some_and(|second| second.section == Section::Service && second.outside.is_none())
            {
                problems
                    .add(
                        span,
                        "there are several services, and this does not say which it asks",
                        "`service` is missing",
                    )
                    .help(format!("write for example service = \"{}\"", self.services[0].name));
            }
            return self.services[0].hosts.clone();
        };
        let mut hosts: Vec<_> =
            names.into_iter().flat_map(|(name, span)| self.find(name, span, problems)).collect();
        hosts.sort_unstable();
        hosts.dedup();
        hosts
    }

    fn add_role(&mut self, (entry, keys): (&Entry, &Table), problems: &mut Problems) -> Option<()> {
        let fields = Fields::open(keys, ROLE, "a role", entry.key_span, problems);
        self.check_name(&entry.key, entry.key_span, problems);
        let Entry { key, node, .. } = either(&fields, ["run", "request"], entry.key_span, problems)?;
        let text = fields.text(key, problems)?.to_owned();
        self.roles.push(Role {
            name: entry.key.clone(),
            hosts: self.servers(&fields, entry.key_span, problems),
            contains: fields.text("contains", problems).unwrap_or_default().to_owned(),
            faults: fields.entry(FAULTS.name).map(|faults| Faults::read(faults, problems)),
            probe: if key == "run" { RoleProbe::Run(text) } else { RoleProbe::Request(text, node.span) },
        });
        Some(())
    }

    fn add_check(&mut self, fields: &Fields<'_>, span: Span, problems: &mut Problems) -> Option<()> {
        let when = &either(fields, ["after_recovery", "always"], span, problems)?.key;
        if let Some(every) = fields.entry("every").filter(|_| when != "always") {
            problems
                .add(every.key_span, "`after_recovery` does not run again and again", "goes with `always`")
                .help("write `always` in place of `after_recovery`, or leave out `every`");
        }
        let name = fields.text("name", problems)?;
        if self.checks.iter().any(|check| check.name == name) {
            problems.add(
                fields.entry("name")?.node.span,
                format!("two checks are called {name:?}"),
                "the second",
            );
        }
        let hosts = match fields.entry("on") {
            Some(on) => self.find(fields.text("on", problems)?, on.node.span, problems),
            None => self.default_hosts(),
        };
        let command = fields.text(when, problems)?;
        let every = (when == "always").then(|| fields.period("every", problems).unwrap_or(CHECK_EVERY));
        let check =
            |host| Check { name: name.to_owned(), command: command.to_owned(), host, every, built_in: None };
        self.checks.extend(hosts.into_iter().map(check));
        Some(())
    }

    /// Where checks and procedures run unless the file names a host.
    fn default_hosts(&self) -> Vec<HostIx> {
        let client = self.services.iter().find(|service| service.section != Section::Service);
        client.map_or(vec![HostIx(0)], |client| client.hosts.clone())
    }

    fn add_procedure(&mut self, fields: &Fields<'_>, problems: &mut Problems) -> Option<()> {
        let name = fields.text("name", problems)?;
        let name_entry = fields.entry("name")?;
        if let Err(why) = id(name) {
            wrong(name_entry, Kind::ID, &why, problems);
        } else if self.procedures.iter().any(|procedure| procedure.name == name) {
            problems
                .add(name_entry.node.span, format!("two procedures are called `{name}`"), "the second")
                .help("give each procedure a name of its own");
        }

        let hosts = match fields.entry("on") {
            Some(on) => self.find(fields.text("on", problems)?, on.node.span, problems),
            None => self.default_hosts(),
        };
        // A host queues only its own procedures, so replicas could run two of them at once.
        if let Some(on) = fields.entry("on").filter(|_| hosts.len() > 1) {
            let first = &self.hosts[hosts[0].0].0;
            problems
                .add(on.node.span, "a procedure runs on one host", "this service has several replicas")
                .help(format!("name one of them, such as \"{first}\""));
        }

        self.procedures.push(Procedure {
            name: name.to_owned(),
            command: fields.text("run", problems)?.to_owned(),
            host: *hosts.first()?,
            timeout: fields.period("timeout", problems).unwrap_or(PROCEDURE_TIMEOUT),
        });
        Some(())
    }

    fn add_command(&mut self, fields: &Fields<'_>, problems: &mut Problems) -> Option<()> {
        let (command, on) = (fields.text("run", problems)?.to_owned(), fields.text("on", problems)?);
        let on = if self.symbols().iter().any(|symbol| symbol == on) {
            Target::Symbol(on.to_owned().into())
        } else {
            match self.find(on, fields.entry("on")?.node.span, problems) {
                hosts if hosts.len() > 1 => Target::Symbol(format!("{ANY_OF}{on}").into()),
                host => Target::Hosts(host),
            }
        };
        self.commands.push(Offered { command, on });
        Some(())
    }
}
