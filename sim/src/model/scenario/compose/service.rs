//! Translates one service of a Compose file into the keys of `[service.NAME]`. A key that is not known to be harmless is refused.

use std::path::Path;

use serde_json::{Map, Value as Json, json};

use super::model::{Choices, Obstacle, Translation};
use super::project::{Project, fields, items, text};

/// Keys about the real machine, the engine or limits of resources. Without them a program behaves the same, or is allowed more.
const HARMLESS: &str = "annotations attach blkio_config cgroup_parent cpu_count cpu_percent cpu_period cpu_quota cpu_shares cpus \
    cpuset deploy.labels deploy.mode deploy.placement deploy.resources deploy.rollback_config deploy.update_config develop dns expose \
    healthcheck.retries labels logging mem_limit mem_reservation mem_swappiness memswap_limit networks oom_kill_disable oom_score_adj \
    pids_limit platform ports profiles pull_policy security_opt shm_size stdin_open tty ulimits";

struct Service<'a> {
    name: &'a str,
    project: &'a Project,
    choices: &'a Choices<'a>,
    keys: Map<String, Json>,
    translation: &'a mut Translation,
}

pub(super) fn translate(
    name: &str,
    definition: &Json,
    project: &Project,
    choices: &Choices<'_>,
    translation: &mut Translation,
) {
    let mut service = Service { name, project, choices, keys: Map::new(), translation };
    // The name that `docker compose build` gives it.
    service.set("image", format!("{}-{name}", text(&project.json["name"])));
    for (key, value) in fields(definition) {
        service.add(key, value);
    }

    let is_awaited = project
        .services()
        .any(|(_, other)| other["depends_on"][name]["condition"] == "service_completed_successfully");
    if is_awaited {
        service.set("ends", true);
        service.set("faults", json!([]));
    }

    let keys = service.keys;
    translation.services.insert(name.to_owned(), keys);
}

impl Service<'_> {
    fn set(&mut self, key: &str, value: impl Into<Json>) {
        self.keys.insert(key.to_owned(), value.into());
    }

    fn set_within(&mut self, table: &str, key: &str, value: impl Into<Json>) {
        self.keys.entry(table).or_insert(json!({}))[key] = value.into();
    }

    fn push(&mut self, list: &str, item: &str) {
        if let Json::Array(list) = self.keys.entry(list).or_insert(json!([]))
            && !list.iter().any(|known| known == item)
        {
            list.push(item.into());
        }
    }

    fn refuse(&mut self, key: &str, why: &str) {
        let name = self.name;
        if !self.choices.ignore.contains(&format!("{name}.{key}").as_str()) {
            self.translation.obstacles.push(Obstacle {
                what: format!("`{key}` of the service `{name}` {why}"),
                help: format!("in [compose], write ignore = [\"{name}.{key}\"] to run it without that, or omit = [\"{name}\"]"),
            });
        }
    }

    fn add(&mut self, key: &str, value: &Json) {
        match (key, value) {
            ("build", _) => {}
            ("image" | "user" | "working_dir" | "stop_signal" | "init" | "cap_add" | "cap_drop", _) => {
                self.set(key, value.clone())
            }
            ("stop_grace_period", _) => self.set("stop_grace", value.clone()),
            ("scale" | "deploy.replicas", _) if *value == 0 => self.refuse(key, "is 0"),
            ("scale" | "deploy.replicas", _) => self.set("replicas", value.clone()),
            ("command", Json::Array(words)) => self.set("program", command_line(words)),
            ("entrypoint", Json::Array(words)) => self.set(key, command_line(words)),
            ("environment", Json::Object(_)) => {
                fields(value).for_each(|(name, value)| self.set_within("env", name, literal(text(value))))
            }
            ("restart", Json::String(policy)) => self.add_restart(policy),
            ("deploy.restart_policy", _) => self.add_restart(text(&value["condition"])),
            ("depends_on", Json::Object(_)) => {
                fields(value).for_each(|(other, _)| self.add_dependency(other))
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
            ("volumes", Json::Array(volumes)) => volumes.iter().for_each(|volume| self.add_volume(volume)),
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

    fn add_restart(&mut self, policy: &str) {
        let restart = match policy {
            "no" | "none" => "no",
            _ if policy.starts_with("on-failure") => "on-failure",
            _ => "always",
        };
        self.set("restart", restart);
    }

    fn add_dependency(&mut self, other: &str) {
        let is_in_file =
            self.project.services().any(|(name, _)| name == other) && !self.choices.omit.contains(&other);
        if is_in_file || self.choices.service(other).is_some() {
            self.push("depends_on", other);
        }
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

    fn add_volume(&mut self, volume: &Json) {
        let source = text(&volume["source"]);
        let target = text(&volume["target"]);
        let is_of_machine = source == "/"
            || source.ends_with(".sock")
            || ["/proc", "/sys", "/dev"].iter().any(|top| Path::new(source).starts_with(top));

        match text(&volume["type"]) {
            "tmpfs" => self.push("tmpfs", target),
            "volume" if !volume["volume"]["subpath"].is_null() => {
                self.refuse("volumes", "has a `subpath`, which is not simulated")
            }
            "volume" if !self.project.json["volumes"][source]["driver_opts"].is_null() => {
                self.refuse("volumes", &format!("has `{source}`, whose `driver_opts` are not simulated"));
            }
            "volume" => self.push("volumes", target),
            "bind" if is_of_machine => self.refuse(
                "volumes",
                &format!("mounts {source}, but a drill has no access to the real machine"),
            ),
            "bind" if Path::new(source).exists() => self.set_within("mounts", target, source),
            "bind" => {
                let name = self.name;
                self.translation.composed.warnings.push(format!(
                    "the source of {target} in `{name}` does not exist, so that is an empty directory"
                ));
                self.push("volumes", target);
            }
            kind => self.refuse("volumes", &format!("has one of the type {kind:?}, which is not simulated")),
        }
    }

    /// A secret or a config.
    fn add_file(&mut self, key: &str, directory: &str, reference: &Json) {
        let name = text(&reference["source"]);
        let target = Path::new(directory).join(reference["target"].as_str().unwrap_or(name));
        let target = target.to_string_lossy();
        let definition = &self.project.json[key][name];
        let of_variable = || std::env::var(definition["environment"].as_str()?).ok();

        if let Some(file) = definition["file"].as_str() {
            self.set_within("mounts", &target, file);
        } else if let Some(content) = definition["content"].as_str().map(str::to_owned).or_else(of_variable) {
            self.set_within("files", &target, literal(&content));
        } else {
            self.refuse(key, &format!("has `{name}`, which is neither a file nor an exported variable"));
        }
    }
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
