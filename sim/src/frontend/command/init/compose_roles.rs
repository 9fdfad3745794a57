//! Guesses the role of each service of a Compose file. The guesses go into the drill, where the user can correct them.
//!
//! A dependency may crash without failing a drill, so a service is under test unless its image is known.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use crate::model::scenario::compose::{Project, Purpose, Translation};

/// Words in the name or the command of a service that runs once.
const ONE_SHOT_WORDS: &str = "alembic bootstrap chmod chown collectstatic configurator createbucket createbuckets fixtures flyway init \
    initdb initializer liquibase loaddata mc migrate migration migrations migrator mongoimport mongorestore permissions \
    psql seed seeder seeds setup";

/// Words that show that a service stays, whatever else it does.
const SERVER_WORDS: &str =
    "api app cron crond daemon httpd infinity proxy runserver serve server service start tail ui web worker";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    UnderTest,
    Dependency,
    /// A dependency that the application does not need.
    Tool,
    /// Another service waits for its completion.
    DeclaredOneShot,
    OneShot,
}

pub(super) fn guess(project: &Project, translation: &Translation) -> BTreeMap<String, Role> {
    // A worker often names the image that another service builds.
    let built: Vec<&Value> = project
        .services()
        .filter(|(_, service)| !service["build"].is_null())
        .map(|(_, service)| &service["image"])
        .collect();

    let mut roles = BTreeMap::new();
    for (name, definition) in project.services() {
        let Some(keys) = translation.services.get(name) else { continue };
        let is_own = built.contains(&&definition["image"]) || runs_mounted_code(keys);
        let purpose = if is_own { None } else { definition["image"].as_str().and_then(Purpose::of) };

        let role = match purpose {
            _ if keys.contains_key("ends") => Role::DeclaredOneShot,
            _ if runs_once(name, definition, keys, purpose) => Role::OneShot,
            Some(Purpose::Store | Purpose::Server) => Role::Dependency,
            Some(Purpose::Tool) => Role::Tool,
            None => Role::UnderTest,
        };
        roles.insert(name.to_owned(), role);
    }

    // A file with nothing but servers, such as a cluster of etcd, is there to test those.
    if roles.values().all(|role| *role != Role::UnderTest) {
        roles.values_mut().filter(|role| **role == Role::Dependency).for_each(|role| *role = Role::UnderTest);
    }
    roles
}

fn runs_once(name: &str, definition: &Value, keys: &Map<String, Value>, purpose: Option<Purpose>) -> bool {
    let words = ["entrypoint", "command"].iter().filter_map(|key| definition[key].as_array()).flatten();
    let script = words.filter_map(Value::as_str).collect::<Vec<_>>().join(" ");

    let is_server = keys.contains_key("expose")
        || keys.get("restart").is_some_and(|policy| policy == "always")
        || purpose.is_some() && script.is_empty();

    // Servers often migrate before they start, so only the last command counts.
    let mut commands = script.rsplit([';', '&', '\n']).map(str::trim);
    let last =
        commands.find(|command| !command.is_empty() && !command.starts_with("exit")).unwrap_or_default();
    let stays = script.contains("while true")
        || script.contains("while :")
        || has_word(last, "sleep")
        || has_word(last, SERVER_WORDS);

    let name = name.to_lowercase().replace(['-', '_', '.'], " ");
    let is_named_so = has_word(&name, ONE_SHOT_WORDS) || name.starts_with("create ");
    let is_named_as_server = name.rsplit(' ').next().is_some_and(|word| has_word(word, SERVER_WORDS));

    !is_server && !stays && !is_named_as_server && (is_named_so || has_word(last, ONE_SHOT_WORDS))
}

fn has_word(text: &str, list: &str) -> bool {
    text.split([' ', ':']).any(|word| list.split(' ').any(|known| known == word))
}

/// Whether a service's command or working directory is inside a bind mount.
fn runs_mounted_code(keys: &Map<String, Value>) -> bool {
    let text = |key: &str| keys.get(key).and_then(Value::as_str).unwrap_or_default();
    let start = format!("{}/ {} {}", text("working_dir"), text("entrypoint"), text("program"));

    let mut targets = keys.get("mounts").and_then(Value::as_object).into_iter().flat_map(Map::keys);
    targets.any(|target| start.split([' ', '\'', '"']).any(|word| word.starts_with(&format!("{target}/"))))
}
