//! A node that runs from an image, with the settings that `docker run` would take.
//!
//! Absent: namespaces and control groups. Each container is a machine of its own.

mod account;
pub(crate) mod images;
pub(crate) mod keys;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use firedrill_image::Image;
use serde_json::Value as Json;

use crate::kernel::credentials::Credentials;

/// The files that a container starts with.
#[derive(Debug, Clone)]
pub(crate) struct Root {
    pub(crate) image: Arc<Image>,
    pub(crate) working_dir: PathBuf,
    /// Files and directories of the real machine, by their paths in the container.
    pub(crate) mounts: BTreeMap<PathBuf, PathBuf>,
    /// Directories that are created if the image lacks them.
    pub(crate) volumes: Vec<PathBuf>,
    pub(crate) tmpfs: Vec<PathBuf>,
}

impl PartialEq for Root {
    fn eq(&self, other: &Self) -> bool {
        self.image.digest == other.image.digest
            && self.working_dir == other.working_dir
            && self.mounts == other.mounts
            && self.volumes == other.volumes
            && self.tmpfs == other.tmpfs
    }
}

#[derive(Debug)]
pub(crate) struct Container {
    /// The image, as the drill names it.
    pub(crate) source: String,
    pub(crate) root: Root,
    /// The start of the command line, as far as the image gives it. It has no placeholders.
    pub(crate) args: Vec<String>,
    pub(crate) credentials: Credentials,
    pub(crate) home: String,
    pub(crate) hostname: Option<String>,
    pub(crate) stop_signal: i32,
    /// Whether an init process reaps orphans and passes signals on. Otherwise the program has PID 1.
    pub(crate) has_init: bool,
}

/// The values that a Compose project keeps out of its repository, the longest first. A story must not show them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Secrets(pub(crate) Vec<String>);

impl Secrets {
    /// For the record of an assertion, which has to stay valid and keep its type.
    pub(crate) fn hide_in_json(&self, json: String) -> String {
        fn visit(secrets: &Secrets, value: &mut Json) {
            match value {
                Json::String(text) => *text = secrets.hide(std::mem::take(text)),
                Json::Array(items) => items.iter_mut().for_each(|item| visit(secrets, item)),
                Json::Object(fields) => fields
                    .iter_mut()
                    .filter(|(key, _)| !key.ends_with("_type"))
                    .for_each(|(_, field)| visit(secrets, field)),
                Json::Null | Json::Bool(_) | Json::Number(_) => {}
            }
        }

        if !self.0.iter().any(|secret| json.contains(secret)) {
            return json;
        }
        let Ok(mut value) = serde_json::from_str(&json) else { return self.hide(json) };
        visit(self, &mut value);
        value.to_string()
    }

    pub(crate) fn hide(&self, text: String) -> String {
        self.0
            .iter()
            .fold(text, |text, secret| if text.contains(secret) { text.replace(secret, "***") } else { text })
    }
}
