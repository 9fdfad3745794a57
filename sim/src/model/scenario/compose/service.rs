//! Translates one service of a Compose file into the keys of `[service.NAME]`. A key that is not known to be harmless is refused.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Map, Value as Json, json};

use super::model::{Choices, ComposedService, Condition, Obstacle, Translation};
use super::project::{Project, fields, items, text};
use super::volumes::{Mount, Source, mounts};

/// Keys about the real machine, the engine or limits of resources. Without them a program behaves the same, or is allowed more.
const HARMLESS: &str = "annotations attach blkio_config cgroup_parent cpu_count cpu_percent cpu_period cpu_quota cpu_shares cpus \
    cpuset deploy.labels deploy.mode deploy.placement deploy.resources deploy.rollback_config deploy.update_config develop dns dns_opt dns_search \
    labels logging mem_limit mem_reservation mem_swappiness memswap_limit networks oom_kill_disable oom_score_adj \
    pids_limit platform profiles pull_policy security_opt shm_size stdin_open tty ulimits";

/// Settings of the kernel that raise a limit, or that the simulated network has anyway.
const HARMLESS_SYSCTLS: [&str; 5] = [
    "net.core.somaxconn",
    "net.ipv4.ip_unprivileged_port_start",
    "net.ipv4.tcp_syncookies",
    "net.ipv6.conf.all.disable_ipv6",
    "vm.overcommit_memory",
];

/// A longer range of ports is for data connections, which do not show that a server is up.
const PORTS_OF_A_RANGE_MAX: usize = 32;

struct Service<'a> {
    name: &'a str,
    project: &'a Project,
    choices: &'a Choices<'a>,
    keys: Map<String, Json>,
    composed: ComposedService,
    translation: &'a mut Translation,
}

pub(super) fn translate(
    name: &str,
    definition: &Json,
    project: &Project,
    choices: &Choices<'_>,
    translation: &mut Translation,
) {
    let mut service = Service {
        name,
        project,
        choices,
        keys: Map::new(),
        composed: ComposedService::default(),
        translation,
    };
    // The name that `docker compose build` gives it.
    let prefixed = format!("{}-{name}", text(&project.json["name"]));
    service.set("image", prefixed.as_str());
    service.composed.container_prefix = definition["container_name"].is_null().then_some(prefixed);

    service.set("restart_backoff", true);
    service.set("wait_for_listener", true);

    for (key, value) in fields(definition) {
        service.add(key, value);
    }

    let is_health_required = project.services().any(|(other, definition)| {
        let entry = &definition["depends_on"][name];
        choices.keeps(other, project) && entry["condition"] == "service_healthy" && entry["required"] != false
    });
    if !is_health_required && choices.overridden(name, "health_check").is_none() {
        service.set_within("health_check", "optional", true);
    }

    if project
        .services()
        .any(|(_, other)| other["depends_on"][name]["condition"] == "service_completed_successfully")
    {
        service.set("ends", true);
        service.set("faults", json!([]));
    }

    let Service { keys, composed, .. } = service;
    translation.services.insert(name.to_owned(), keys);
    translation.composed.services.insert(name.to_owned(), composed);
}

/// Docker lets several containers have one name, and the networks of a drill are one. The service of that name, or the first, keeps it.
pub(super) fn drop_ambiguous_aliases(translation: &mut Translation) {
    let mut taken: BTreeSet<String> = translation.services.keys().map(|name| name.to_lowercase()).collect();
    taken.insert("localhost".to_owned());

    for (name, keys) in &mut translation.services {
        let Some(Json::Array(aliases)) = keys.get_mut("aliases") else { continue };

        for alias in aliases.extract_if(.., |alias| !taken.insert(text(alias).to_lowercase())) {
            translation
                .composed
                .warnings
                .push(format!("the name {alias} of `{name}` is not unique, and does not lead there"));
        }
    }
}

impl Service<'_> {
    fn set(&mut self, key: &str, value: impl Into<Json>) {
        self.keys.insert(key.to_owned(), value.into());
    }

    fn set_within(&mut self, table: &str, key: &str, value: impl Into<Json>) {
        self.keys.entry(table).or_insert(json!({}))[key] = value.into();
    }

    fn push(&mut self, list: &str, item: impl Into<Json>) {
        let item = item.into();
        if let Json::Array(list) = self.keys.entry(list).or_insert(json!([]))
            && !list.contains(&item)
        {
            list.push(item);
        }
    }

    fn refuse(&mut self, key: &str, why: &str) {
        let name = self.name;
        if !self.choices.ignores(name, key) {
            self.translation.obstacles.push(Obstacle { service: name.to_owned(), what: format!("`{key}` of the service `{name}` {why}"),
                help: format!("in [compose], write ignore = [\"{name}.{key}\"] to run it without that, or omit = [\"{name}\"]"),
            });
        }
    }

    fn warn(&mut self, key: &str, what: &str) {
        if !self.choices.ignores(self.name, key) {
            self.translation.composed.warnings.push(format!("`{key}` of `{}` {what}", self.name));
        }
    }

    fn add(&mut self, key: &str, value: &Json) {
        match (key, value) {
            ("build", _) => {}
            ("read_only" | "privileged" | "group_add", _) if self.choices.ignores(self.name, key) => {}
            ("read_only", Json::Bool(true)) => self.push("read_only_paths", "/"),
            ("privileged", Json::Bool(true)) => {
                self.push("cap_add", "ALL");
                self.warn(key, "grants all capabilities, but no devices");
            }
            ("group_add", Json::Array(groups)) => {
                groups.iter().for_each(|group| self.push(key, plain(group)))
            }
            ("network_mode", _) if *value == "bridge" => _ = self.translation.harmless.insert(key.to_owned()),
            ("extra_hosts", _) if is_only_gateway(value) => {
                self.warn(key, "names the real machine, which a drill cannot reach")
            }
            ("sysctls", _) if fields(value).all(|(name, _)| HARMLESS_SYSCTLS.contains(&name)) => {
                _ = self.translation.harmless.insert(key.to_owned())
            }
            ("expose", Json::Array(ports)) => {
                ports.iter().for_each(|ports| _ = self.add_ports(&plain(ports)))
            }
            ("ports", Json::Array(ports)) => {
                for port in ports.iter().filter(|port| port["protocol"] != "udp") {
                    self.add_ports(&plain(&port["target"]));
                }
            }
            // As in Docker, the command of the image stays.
            ("command", Json::Array(words)) if words.is_empty() => {}
            ("image" | "user" | "working_dir" | "stop_signal" | "init" | "cap_add" | "cap_drop", _) => {
                self.set(key, value.clone())
            }
            ("stop_grace_period", _) => self.set("stop_grace", value.clone()),
            ("scale" | "deploy.replicas", _) if *value == 0 => {}
            ("scale" | "deploy.replicas", _) => self.set("replicas", value.clone()),
            ("command", Json::Array(words)) => self.set("program", command_line(words)),
            ("entrypoint", Json::Array(words)) => self.set(key, command_line(words)),
            ("environment", Json::Object(_)) => {
                fields(value).for_each(|(name, value)| self.set_within("env", name, literal(text(value))))
            }
            ("restart", Json::String(policy)) => {
                let (policy, limit) = policy.split_once(':').unwrap_or((policy, ""));
                self.add_restart(policy, limit.parse().ok());
            }
            ("deploy.restart_policy", _) => {
                self.add_restart(text(&value["condition"]), value["max_attempts"].as_u64())
            }
            ("depends_on", Json::Object(_)) => {
                fields(value).for_each(|(other, entry)| self.add_dependency(other, entry))
            }
            ("deploy" | "healthcheck", Json::Object(_)) => {
                fields(value).for_each(|(inner, value)| self.add(&format!("{key}.{inner}"), value))
            }
            ("healthcheck.test", Json::Array(test)) => self.add_health_test(test),
            (
                "healthcheck.interval"
                | "healthcheck.timeout"
                | "healthcheck.start_period"
                | "healthcheck.start_interval"
                | "healthcheck.retries"
                | "healthcheck.disable",
                _,
            ) => {
                self.set_within("health_check", &key["healthcheck.".len()..], value.clone());
            }
            ("hostname", Json::String(name)) => {
                self.set(key, value.clone());
                self.add_alias(name);
            }
            ("container_name", Json::String(name)) => self.add_alias(name),
            ("networks", Json::Object(networks)) => self.add_networks(networks),
            ("links", _) => {}
            ("volumes", _) => mounts(self.name, self.project).iter().for_each(|mount| self.add_mount(mount)),
            ("tmpfs", Json::Array(paths)) => {
                paths.iter().for_each(|path| self.push(key, text(path).split(':').next().unwrap_or_default()))
            }
            ("secrets", Json::Array(files)) => {
                files.iter().for_each(|file| self.add_file(key, "/run/secrets", file))
            }
            ("configs", Json::Array(files)) => files.iter().for_each(|file| self.add_file(key, "/", file)),
            _ if key.starts_with("x-") || *value == false || *value == json!({}) => {}
            _ if HARMLESS.split(' ').any(|harmless| harmless == key) => {
                _ = self.translation.harmless.insert(key.to_owned())
            }
            _ => self.refuse(key, "is not simulated"),
        }
    }

    /// Takes `80`, `80/tcp` or `80-82`, and skips other protocols.
    fn add_ports(&mut self, written: &str) -> Option<()> {
        let range = written.trim_end_matches("/tcp");
        let (first, last) = range.split_once('-').unwrap_or((range, range));

        for port in (first.parse::<u16>().ok()?..=last.parse().ok()?).take(PORTS_OF_A_RANGE_MAX) {
            self.push("expose", port);
        }
        Some(())
    }

    fn add_restart(&mut self, policy: &str, limit: Option<u64>) {
        let restart = match policy {
            "no" | "none" => "no",
            "on-failure" => "on-failure",
            _ => "always",
        };
        self.set("restart", restart);

        if let Some(limit @ 1..) = limit
            && restart == "on-failure"
            && self.choices.overridden(self.name, "restart").is_none()
        {
            self.set("restart_limit", limit);
        }
    }

    fn add_dependency(&mut self, other: &str, entry: &Json) {
        let is_in_file = self.choices.keeps(other, self.project);
        if is_in_file || self.choices.replaces(other) {
            self.push("depends_on", other);
        }

        // Where the drill itself says what to wait for, that counts.
        let is_overridden = ["ready", "health_check", "bootstrap", "ends"]
            .iter()
            .any(|key| self.choices.overridden(other, key).is_some())
            || self.choices.overridden(self.name, "depends_on").is_some();
        let condition = match text(&entry["condition"]) {
            _ if is_overridden || !is_in_file => return,
            "service_started" => Condition::Started,
            "service_healthy" if entry["required"] != false => Condition::Healthy,
            _ => return,
        };
        self.composed.conditions.insert(other.to_owned(), condition);
    }

    fn add_health_test(&mut self, test: &[Json]) {
        let words: Vec<&str> = test.iter().map(text).collect();
        match words.split_first() {
            Some((&"NONE", _)) => self.set_within("health_check", "disable", true),
            Some((&"CMD", command)) => self.set_within("health_check", "command", command),
            Some((&"CMD-SHELL", script)) => {
                self.set_within("health_check", "command", [&["/bin/sh", "-c"], script].concat())
            }
            Some(_) => self.refuse("healthcheck.test", "begins with none of CMD, CMD-SHELL and NONE"),
            None => {}
        }
    }

    fn add_alias(&mut self, alias: &str) {
        if !alias.eq_ignore_ascii_case(self.name) {
            self.push("aliases", alias);
        }
    }

    /// All hosts of a drill are on one network.
    fn add_networks(&mut self, networks: &Map<String, Json>) {
        if networks.keys().any(|network| network != "default") {
            self.translation.harmless.insert("networks".to_owned());
        }
        for (key, value) in networks.values().flat_map(fields) {
            match key {
                "aliases" => items(value).iter().for_each(|alias| self.add_alias(text(alias))),
                // The host gets another address, which matters only if somebody uses this one.
                "ipv4_address" | "ipv6_address"
                    if self.project.json["services"].to_string().matches(text(value)).count() == 1 =>
                {
                    self.warn(
                        &format!("networks.{key}"),
                        "is not kept, so the service can be reached only by name",
                    )
                }
                _ => self.add(&format!("networks.{key}"), value),
            }
        }

        // The links of other services give this one further names.
        let links = self.project.services().flat_map(|(_, other)| items(&other["links"]));
        for (service, alias) in links.filter_map(|link| text(link).split_once(':')) {
            if service == self.name {
                self.add_alias(alias);
            }
        }
    }

    fn add_mount(&mut self, mount: &Mount<'_>) {
        let target = mount.target;

        match &mount.source {
            Source::Refused(why) => return self.refuse("volumes", why),
            Source::Tmpfs => self.push("tmpfs", target),
            Source::Named(..) | Source::Anonymous => self.push("volumes", target),
            Source::Bind(path) if path.exists() => self.set_within("mounts", target, path.to_string_lossy()),
            Source::Bind(_) => {
                let name = self.name;
                self.translation.composed.warnings.push(format!(
                    "the source of {target} in `{name}` does not exist, so that is an empty directory"
                ));
                self.push("volumes", target);
            }
        }

        if mount.is_read_only {
            self.push("read_only_paths", target);
        }
    }

    /// A secret or a config.
    fn add_file(&mut self, key: &str, directory: &str, reference: &Json) {
        let name = text(&reference["source"]);
        let target = Path::new(directory).join(reference["target"].as_str().unwrap_or(name));
        let target = target.to_string_lossy();
        let definition = &self.project.json[key][name];
        let of_variable = || self.project.variable(definition["environment"].as_str()?);

        if let Some(file) = definition["file"].as_str() {
            self.set_within("mounts", &target, file);
        } else if let Some(content) = definition["content"].as_str().map(str::to_owned).or_else(of_variable) {
            self.set_within("files", &target, literal(&content));
        } else {
            self.refuse(key, &format!("has `{name}`, which is neither a file nor an exported variable"));
        }
    }
}

/// A string or a number, without quotes.
fn plain(value: &Json) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Whether all `extra_hosts` stand for the Docker host, as debuggers want.
fn is_only_gateway(hosts: &Json) -> bool {
    items(hosts)
        .iter()
        .chain(fields(hosts).map(|(_, address)| address))
        .all(|host| text(host).ends_with("host-gateway"))
}

fn command_line(words: &[Json]) -> String {
    let quoted = words.iter().map(|word| format!("'{}'", literal(text(word)).replace('\'', r"'\''")));
    quoted.collect::<Vec<_>>().join(" ")
}

/// Escapes what a drill would take for a placeholder.
fn literal(text: &str) -> String {
    let mut parts = text.split('{');
    let mut escaped = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_placeholder = !escaped.ends_with('$') && part.contains('}');
        escaped.extend([if is_placeholder { "{literal:" } else { "{" }, part]);
    }
    escaped
}
