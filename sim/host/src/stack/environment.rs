//! The environment of a node's program and commands. Nothing of the caller's is in it, so a seed repeats for everybody.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::assertion;
use super::config::{Config, Place};
use crate::fs::working_directory;
use crate::tls::authority;

const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// Hides RDRAND and RDSEED from OpenSSL, BoringSSL and AWS-LC on a machine that cannot trap `cpuid`. It is set everywhere, so that
/// the environment does not depend on the machine.
const NO_RDRAND: (&str, &str) = ("OPENSSL_ia32cap", "~0x4000000000000000:~0x40000");

pub(crate) fn environment(config: &Config, place: &Place<'_>) -> Vec<(String, String)> {
    let mut all = BTreeMap::from(assertion::variables());
    all.insert(NO_RDRAND.0.to_owned(), NO_RDRAND.1.to_owned());
    if let Some(container) = config.container() {
        let hostname = container.hostname.clone().unwrap_or_else(|| place.fill("{node}"));
        let usual = [("PATH", PATH), ("HOME", &container.home), ("HOSTNAME", &hostname)];
        let usual = usual.into_iter().chain(config.has_default_env().then_some(("PYTHONUNBUFFERED", "1")));
        all.extend(usual.map(|(name, value)| (name.to_owned(), value.to_owned())));
        all.extend(container.root.image.config.env.iter().cloned());
        // An image that was built for the SDKs would send its assertions elsewhere.
        all.extend(assertion::variables());
    } else if config.has_default_env() {
        let user = if config.root { "root" } else { "drill" };
        // Python holds lines back unless it prints to a terminal, and the story would get them late or never.
        let usual =
            [("PATH", PATH), ("HOME", &working_directory()), ("USER", user), ("PYTHONUNBUFFERED", "1")];
        all.extend(usual.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }
    if config.trusts_authority() {
        // Node.js, Bun and Deno have their bundles compiled in.
        all.extend(
            ["NODE_EXTRA_CA_CERTS", "DENO_CERT"].map(|name| (name.to_owned(), authority::PATH.to_owned())),
        );
    }
    all.extend(config.env.iter().map(|(name, value)| (name.clone(), place.fill(value))));
    for directory in config.path.iter().rev().flat_map(|pattern| matches(pattern)) {
        let path = all.entry("PATH".to_owned()).or_insert_with(|| PATH.to_owned());
        path.insert_str(0, &format!("{}:", Path::new(&working_directory()).join(directory).display()));
    }
    all.into_iter().collect()
}

/// The directories that a path with `/*/` in it stands for, in the order of their names.
fn matches(pattern: &str) -> Vec<PathBuf> {
    let Some((parent, rest)) = pattern.split_once("/*/") else { return vec![pattern.into()] };
    let entries = std::fs::read_dir(parent).into_iter().flatten().flatten();
    let mut found: Vec<PathBuf> =
        entries.map(|entry| entry.path().join(rest)).filter(|path| path.is_dir()).collect();
    found.sort();
    found
}

/// Whether the real machine has a program in the `PATH` of a service.
pub(super) fn finds(config: &Config, program: &str) -> bool {
    let usual = std::env::split_paths(config.env.get("PATH").map_or(PATH, String::as_str));
    config
        .path
        .iter()
        .flat_map(|pattern| matches(pattern))
        .chain(usual)
        .any(|directory| directory.join(program).is_file())
}
