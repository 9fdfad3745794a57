//! The configuration of an image, with Docker's extensions `Healthcheck` and `Shell`.
//!
//! Go writes `null` for an empty list or map, so nearly every field of the JSON is an `Option`.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::error::{Error, Result};
use crate::hash::ContentHash;

/// How a container of an image runs. An empty string in the image is `None` here.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Config {
    /// The start of the command line.
    pub entrypoint: Vec<String>,
    /// The default for the rest of the command line.
    pub cmd: Vec<String>,
    /// Environment variables and their values, in the image's order.
    pub env: Vec<(String, String)>,
    /// `USER` or `USER:GROUP`, each a name or a number.
    pub user: Option<String>,
    /// The initial working directory.
    pub working_dir: Option<String>,
    /// The name or number of the signal that stops the container.
    pub stop_signal: Option<String>,
    /// The mount points of volumes, sorted.
    pub volumes: Vec<String>,
    /// The TCP ports of `EXPOSE`.
    pub exposed_ports: Vec<u16>,
    /// The health check, unless it is absent or disabled.
    pub health_check: Option<HealthCheck>,
}

/// A `HEALTHCHECK`, with Docker's defaults filled in.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HealthCheck {
    /// The program and its arguments. A shell command is wrapped in the image's shell.
    pub command: Vec<String>,
    /// The time between checks.
    pub interval: Duration,
    /// The time after which a check has failed.
    pub timeout: Duration,
    /// The time after the start in which failures do not count.
    pub start_period: Duration,
    /// The time between checks during the start period.
    pub start_interval: Duration,
    /// How many consecutive failures make the container unhealthy.
    pub retries: u32,
}

/// A parsed configuration, with the bytes that determine the image ID.
pub(crate) struct ConfigFile {
    pub(crate) json: Vec<u8>,
    pub(crate) platform: Platform,
    pub(crate) diff_ids: Vec<ContentHash>,
    pub(crate) config: Config,
}

impl ConfigFile {
    pub(crate) fn parse(json: Vec<u8>) -> Result<Self> {
        let raw: RawFile =
            serde_json::from_slice(&json).map_err(|why| Error::damaged(why).at("configuration"))?;
        Ok(Self {
            json,
            platform: raw.platform,
            diff_ids: raw.rootfs.diff_ids.unwrap_or_default(),
            config: raw.config.unwrap_or_default().resolve()?,
        })
    }
}

#[derive(Deserialize)]
pub(crate) struct Platform {
    os: String,
    architecture: String,
    variant: Option<String>,
}

impl Platform {
    pub(crate) fn is_supported(&self) -> bool {
        self.os == "linux" && matches!(self.architecture.as_str(), "amd64" | "x86_64")
    }

    /// The microarchitecture level: `v1` runs on every processor.
    pub(crate) fn level(&self) -> &str {
        self.variant.as_deref().unwrap_or("v1")
    }

    /// BuildKit gives attestations this platform, so that nothing tries to run them.
    pub(crate) fn is_attestation(&self) -> bool {
        self.os == "unknown"
    }
}

impl fmt::Display for Platform {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.os.escape_debug(), self.architecture.escape_debug())
    }
}

#[derive(Deserialize)]
struct RawFile {
    #[serde(flatten)]
    platform: Platform,
    rootfs: RawRootFs,
    config: Option<RawConfig>,
}

#[derive(Deserialize)]
struct RawRootFs {
    diff_ids: Option<Vec<ContentHash>>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RawConfig {
    entrypoint: Option<Vec<String>>,
    cmd: Option<Vec<String>>,
    env: Option<Vec<String>>,
    user: Option<String>,
    working_dir: Option<String>,
    stop_signal: Option<String>,
    volumes: Option<BTreeMap<String, IgnoredAny>>,
    exposed_ports: Option<BTreeMap<String, IgnoredAny>>,
    healthcheck: Option<RawHealthCheck>,
    shell: Option<Vec<String>>,
}

impl RawConfig {
    fn resolve(self) -> Result<Config> {
        let non_empty = |text: Option<String>| text.filter(|text| !text.is_empty());
        // A variable without `=` is unset.
        let env = self.env.iter().flatten().filter_map(|variable| variable.split_once('='));
        let shell = self.shell.filter(|shell| !shell.is_empty());
        let shell = shell.unwrap_or_else(|| vec!["/bin/sh".into(), "-c".into()]);

        let exposed = self.exposed_ports.unwrap_or_default().into_keys();

        Ok(Config {
            entrypoint: self.entrypoint.unwrap_or_default(),
            cmd: self.cmd.unwrap_or_default(),
            env: env.map(|(name, value)| (name.into(), value.into())).collect(),
            user: non_empty(self.user),
            working_dir: non_empty(self.working_dir),
            stop_signal: non_empty(self.stop_signal),
            volumes: self.volumes.unwrap_or_default().into_keys().collect(),
            exposed_ports: exposed.filter_map(|port| port.trim_end_matches("/tcp").parse().ok()).collect(),
            health_check: self.healthcheck.unwrap_or_default().resolve(&shell)?,
        })
    }
}

/// Durations are in nanoseconds, and zero selects the default.
#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RawHealthCheck {
    test: Option<Vec<String>>,
    interval: Option<u64>,
    timeout: Option<u64>,
    start_period: Option<u64>,
    start_interval: Option<u64>,
    retries: Option<u32>,
}

impl RawHealthCheck {
    fn resolve(self, shell: &[String]) -> Result<Option<HealthCheck>> {
        let test = self.test.unwrap_or_default();
        let Some((form, arguments)) = test.split_first() else { return Ok(None) };
        let command = match form.as_str() {
            "NONE" => return Ok(None),
            "CMD" if !arguments.is_empty() => arguments.to_vec(),
            "CMD-SHELL" if !arguments.is_empty() => [shell, arguments].concat(),
            _ => return Err(Error::damaged(format!("invalid health check {test:?}"))),
        };

        let duration = |nanos: Option<u64>, default_s| {
            nanos.filter(|nanos| *nanos > 0).map_or(Duration::from_secs(default_s), Duration::from_nanos)
        };
        Ok(Some(HealthCheck {
            command,
            interval: duration(self.interval, 30),
            timeout: duration(self.timeout, 30),
            start_period: duration(self.start_period, 0),
            start_interval: duration(self.start_interval, 5),
            retries: self.retries.filter(|retries| *retries > 0).unwrap_or(3),
        }))
    }
}
