//! Where the configuration comes from: a file, the environment, or both.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt::Write as _;
use std::io;
use std::path::{Path, PathBuf};

use firedrill_core::config::{
    Config, Differing, ENV_PREFIX, Fencing, Problems, SECTIONS, Secret, StoreUrl, UrlSource, keys_of,
};
use firedrill_runtime::{load_secrets, refusal};

use crate::access::Tokens;
use crate::archive::Archive;
use crate::files::LinesError;

/// Read if no file is named and this one exists.
pub const DEFAULT_FILE: &str = "firedrill.toml";

/// Why there is no configuration.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SettingsError {
    /// The file cannot be read.
    #[error(
        "{}; name another file with --config, or omit --config to configure by environment only",
        refusal::reading(path, source)
    )]
    File {
        /// Which.
        path: PathBuf,
        /// What the operating system said.
        source: io::Error,
    },
    /// A relevant variable is not text.
    #[error("the environment variable {0} is not UTF-8: set it to plain text")]
    Variable(String),
    /// The configuration is invalid.
    #[error("{source_name}: {problems}")]
    Invalid {
        /// The file, or the environment.
        source_name: String,
        /// Everything that is wrong.
        problems: Problems,
    },
    /// A file of tokens or secrets cannot be used.
    #[error("{source_name}: {problem}")]
    Lines {
        /// The file, or the environment.
        source_name: String,
        /// What is wrong.
        problem: LinesError,
    },
    /// The node is configured not to take part in a cluster.
    #[error(
        "{source_name}: cluster.enabled is false, and a node without a cluster has nothing to do\n  help: set \
         `enabled = true` under [cluster] (or FIREDRILL_CLUSTER__ENABLED=true), and a `secret` of at least 16 \
         bytes (better: FIREDRILL_CLUSTER__SECRET)"
    )]
    Disabled {
        /// The file, or the environment.
        source_name: String,
    },
    /// The archive's folder cannot be used. Only a check reports this: a node starts, and keeps its old records.
    #[error("{source_name}: {problem}")]
    Archive {
        /// The file, or the environment.
        source_name: String,
        /// What is wrong, and what to do.
        problem: String,
    },
    /// Several nodes are supposed to net, each on its own store.
    #[error(
        "{source_name}: netting.nodes names {nodes} nodes, but [store] url is {store}, which only one process can \
         use: all nodes that net share one ledger\n  help: name a PostgreSQL in [store] url, the same on every node, \
         or only this node in netting.nodes. `firedrilld --move-from FILE` moves an SQLite store there"
    )]
    NotShared {
        /// The file, or the environment.
        source_name: String,
        /// How many.
        nodes: usize,
        /// Which store.
        store: StoreUrl,
    },
}

impl SettingsError {
    /// The code of every refused configuration.
    pub const fn code(&self) -> &'static str {
        Problems::CODE
    }
}

/// A configuration, and the name of its source.
#[derive(Debug)]
pub struct Settings {
    /// Checked, and enabled.
    pub config: Config,
    /// The tokens of the admin server, including those from files; none if the node uses its own token.
    pub tokens: Option<Tokens>,
    /// The file, or the environment.
    pub source_name: String,
}

impl Settings {
    /// What is valid, but probably not meant.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = notes(&self.config);
        notes.extend(self.tokens.iter().flat_map(Tokens::notes));
        notes
    }

    /// Tries what a node finds out only while it runs.
    ///
    /// # Errors
    /// [`SettingsError::Archive`] if this process cannot write to the archive's folder.
    pub fn check(&self) -> Result<(), SettingsError> {
        let probed = Archive::of(&self.config).map_or(Ok(()), |archive| archive.probe());
        probed.map_err(|problem| SettingsError::Archive { source_name: self.source_name.clone(), problem })
    }
}

pub(crate) fn notes(config: &Config) -> Vec<String> {
    let idle = config.idle.iter().map(|section| {
        format!("[{section}] is present, but {section}.enabled is not, so it is off: set it to true or false")
    });
    let archive = config.netting.as_ref().and_then(|netting| netting.archive.as_ref());
    let deletes = archive.filter(|archive| archive.folder.is_none()).map(|archive| {
            format!(
                "[netting.archive] has after_days but no folder, so sessions, transfers and statements are deleted for good \
                 after {} days: set folder to keep them in files, or remove after_days",
                archive.after_days
            )
        });
    // A typing error would otherwise show only after `after_days`.
    let missing =
        archive.and_then(|archive| archive.folder.as_ref()).filter(|folder| !Path::new(folder).exists());
    let missing = missing.map(|folder| {
        let path = std::path::absolute(folder).unwrap_or_else(|_| folder.into());
        format!(
            "netting.archive.folder {} does not exist, and is created with the first file: check its name",
            path.display()
        )
    });
    idle.chain(deletes).chain(missing).chain(failover_note(config)).collect()
}

/// Says that a partition gives two issuers, or that a cluster has no failover although it never turned that off.
fn failover_note(config: &Config) -> Option<String> {
    let issuance = config.issuance.as_ref()?;
    if issuance.failover {
        let note = "[issuance] has failover = true without fencing, so a network partition gives two issuers, one on each side: if \
                    that must never happen, set fencing = \"majority\" and list three or more nodes in eligible";
        return (issuance.fencing == Fencing::None).then(|| note.to_owned());
    }

    let cluster = &config.cluster;
    let has_peers = !cluster.seed_peers.is_empty()
        || !cluster.seed_names.is_empty()
        || cluster.node_id.as_ref() != Some(&issuance.issuer)
        || config.netting.as_ref().is_some_and(|netting| netting.nodes.len() > 1);
    let has_successor = if issuance.eligible.is_empty() { has_peers } else { issuance.eligible.len() > 1 };

    (issuance.has_new_defaults && has_successor).then(|| {
        format!(
            "[issuance] has no failover, which was on by default up to release 0.1.6, so issuance stops while {} is down: for \
             failover with fencing, list three or more nodes in eligible and leave fencing unset; for failover that allows two \
             issuers in a partition, set failover = true; to keep it off without this note, set failover = false",
            issuance.issuer
        )
    })
}

/// Reads the file (the default one only if it exists), with the environment overriding it.
///
/// # Errors
/// [`SettingsError`], with every problem at once.
pub fn load(
    file: Option<&Path>,
    env: impl Iterator<Item = (OsString, OsString)>,
) -> Result<Settings, SettingsError> {
    let env = ours(env)?;
    let (source_name, text) = source(file)?;
    let mut config = match Config::parse(&text, &env) {
        Ok(config) => config,
        Err(problems) => return Err(SettingsError::Invalid { source_name, problems }),
    };

    let is_in_environment = env.get("FIREDRILL_STORE__URL").is_some_and(|url| !url.is_empty());
    config.store.url_source = match path_of(file) {
        Some(path) if !is_in_environment => UrlSource::File(path.display().to_string()),
        Some(_) | None => UrlSource::Environment,
    };
    complete(config, source_name)
}

/// Checks that a complete node can run with a configuration, and reads its secrets and tokens.
fn complete(mut config: Config, source_name: String) -> Result<Settings, SettingsError> {
    if !config.cluster.enabled {
        return Err(SettingsError::Disabled { source_name });
    }
    let nodes = config.netting.as_ref().map_or(0, |netting| netting.nodes.len());
    let is_shared = matches!(config.store.url, StoreUrl::Postgres(_));
    if nodes > 1 && !is_shared {
        return Err(SettingsError::NotShared { source_name, nodes, store: config.store.url });
    }
    match load_secrets(&mut config.cluster).and_then(|()| Tokens::load(&config.server)) {
        Ok(tokens) => Ok(Settings { config, tokens, source_name }),
        Err(problem) => Err(SettingsError::Lines { source_name, problem }),
    }
}

/// `store.secret` alone, from where [`load`] takes it. Whoever checks an archive need not have the node's other secrets.
///
/// # Errors
/// [`SettingsError`] if the secret has to come from a file that cannot be read, or is invalid.
pub fn store_secret(
    file: Option<&Path>,
    env: impl Iterator<Item = (OsString, OsString)>,
) -> Result<Option<Secret>, SettingsError> {
    /// With these, nothing is required that usually comes from the environment.
    const IDLE: [(&str, &str); 4] = [
        ("CLUSTER__ENABLED", "false"),
        ("ISSUANCE__ENABLED", "false"),
        ("NETTING__ENABLED", "false"),
        ("SERVER__BIND_ADDR", "127.0.0.1:0"),
    ];
    if let Some(secret) = ours(env)?.get("FIREDRILL_STORE__SECRET").filter(|secret| !secret.is_empty()) {
        return Ok(Some(Secret::new(secret)));
    }
    let (source_name, text) = source(file)?;
    let idle = IDLE.map(|(key, value)| (format!("{ENV_PREFIX}{key}"), value.to_owned()));
    match Config::parse(&text, &idle.into()) {
        Ok(config) => Ok(config.store.secret),
        Err(problems) => Err(SettingsError::Invalid { source_name, problems }),
    }
}

/// The name and the text of the configuration file.
fn source(file: Option<&Path>) -> Result<(String, String), SettingsError> {
    Ok(match path_of(file) {
        Some(path) => (path.display().to_string(), read(path)?),
        None => (format!("environment (there is no {DEFAULT_FILE} here)"), String::new()),
    })
}

/// The file that was named, or else the default one if it exists.
fn path_of(file: Option<&Path>) -> Option<&Path> {
    let default = Path::new(DEFAULT_FILE);
    file.or_else(|| default.exists().then_some(default))
}

fn read(path: &Path) -> Result<String, SettingsError> {
    std::fs::read_to_string(path).map_err(|source| SettingsError::File { path: path.to_owned(), source })
}

/// The variables that may concern the configuration.
fn ours(env: impl Iterator<Item = (OsString, OsString)>) -> Result<BTreeMap<String, String>, SettingsError> {
    let mut ours = BTreeMap::new();
    for (name, value) in env {
        let Some(name) = name.to_str().filter(|name| name.starts_with(ENV_PREFIX)) else { continue };
        let Ok(value) = value.into_string() else { return Err(SettingsError::Variable(name.to_owned())) };
        ours.insert(name.to_owned(), value);
    }
    Ok(ours)
}

/// Width of [`reference`].
const COLUMNS: usize = 96;

/// Every key with its default, its rule, its environment variable and how to choose it.
pub fn reference() -> String {
    let mut text = String::new();
    // Writing to a String cannot fail.
    for (section, about) in SECTIONS {
        let _ = writeln!(text, "[{section}]");
        wrap(about, "  ", &mut text);
        for key in keys_of(section) {
            let default =
                key.default.map_or_else(|| "no default".to_owned(), |value| format!("default {value}"));
            let _ = writeln!(text, "\n  {}  {}, {default}", key.name, key.kind.type_name());
            let _ = writeln!(text, "    {}", key.env());
            wrap(key.rule, "    ", &mut text);
            wrap(key.doc, "      ", &mut text);
            if key.differing != Differing::Own {
                wrap(key.differing.text(), "      ", &mut text);
            }
        }
        text.push('\n');
    }
    text
}

/// Writes `words` in lines of at most [`COLUMNS`], each indented.
fn wrap(words: &str, indent: &str, text: &mut String) {
    let mut column = 0;
    for word in words.split_whitespace() {
        if column > 0 && column + 1 + word.len() > COLUMNS {
            text.push('\n');
            column = 0;
        }
        let before = if column == 0 { indent } else { " " };
        text.push_str(before);
        text.push_str(word);
        column += before.len() + word.len();
    }
    text.push('\n');
}

#[cfg(test)]
mod tests {
    use firedrill_core::config::KEYS;

    use super::*;

    #[test]
    fn the_reference_holds_every_key_and_every_word_of_its_advice() {
        let text = reference();
        let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
        for key in KEYS {
            assert!(text.contains(&key.env()), "{}", key.path());
            assert!(words(&text).contains(&words(key.doc)), "{}", key.path());
        }
        assert!(text.lines().all(|line| line.len() <= COLUMNS + 10), "{text}");
    }
}
