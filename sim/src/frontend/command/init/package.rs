//! Prepares the manifest of a Rust package for drills. What it already has stays as it is.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde::de::IgnoredAny;
use toml::Value;

use super::source::{Git, Source};

/// What a manifest says about drills.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Manifest {
    package: Option<IgnoredAny>,
    #[serde(default)]
    test: Vec<Target>,
    #[serde(default)]
    dependencies: BTreeMap<String, Value>,
    #[serde(default)]
    dev_dependencies: BTreeMap<String, Value>,
}

#[derive(Deserialize)]
struct Target {
    name: Option<String>,
}

pub(super) struct Package {
    pub(super) path: PathBuf,
    text: String,
    manifest: Manifest,
    /// What was added, in words.
    pub(super) added: Vec<String>,
    /// The packages of firedrill that it takes from a folder which CI will not have.
    pub(super) local_dependencies: Vec<LocalDependency>,
}

pub(super) struct LocalDependency {
    pub(super) name: String,
    pub(super) is_dev: bool,
}

impl Manifest {
    fn local_dependencies(&self) -> Vec<LocalDependency> {
        let mut local = Vec::new();

        for (table, is_dev) in [(&self.dependencies, false), (&self.dev_dependencies, true)] {
            for (name, source) in table.iter().filter(|(name, _)| name.starts_with("firedrill")) {
                let path = source.get("path").and_then(Value::as_str).map(Path::new);
                if path.is_some_and(|path| path.is_absolute() || path.starts_with("..")) {
                    local.push(LocalDependency { name: name.clone(), is_dev });
                }
            }
        }
        local
    }
}

impl Package {
    /// Adds the test target `drills` of a state machine, and firedrill.
    pub(super) fn for_state_machine(folder: &Path, source: &Source) -> Result<Self, String> {
        let mut package = Self::read(folder)?;
        if !package.declares("drills") {
            package.text += "\n[[test]]\nname = \"drills\"\nharness = false\n";
            package.added.push("the test target `drills`".to_owned());
        }

        package.depend_on("firedrill", "sim", source)?;
        package.write()
    }

    /// Adds firedrill for the tests of an existing target.
    pub(super) fn for_turmoil(folder: &Path, target: &str, source: &Source) -> Result<Self, String> {
        let mut package = Self::read(folder)?;

        let is_name = target.chars().all(|char| char.is_alphanumeric() || "_-".contains(char));
        let files = [format!("tests/{target}.rs"), format!("tests/{target}/main.rs")];
        let exists = package.declares(target) || files.iter().any(|file| folder.join(file).exists());
        if !(is_name && exists) {
            return Err(format!(
                "--turmoil {target}: the package has no such test target; for the tests in tests/NAME.rs, write --turmoil NAME"
            ));
        }

        // Tests on the simulated Linux take the same commands.
        if package.manifest.dev_dependencies.contains_key("firedrill-host") {
            package.depend_on("firedrill-host", "sim/host", source)?;
        } else {
            package.depend_on("firedrill-turmoil", "sim/turmoil", source)?;
        }
        package.write()
    }

    fn read(folder: &Path) -> Result<Self, String> {
        let path = folder.join("Cargo.toml");
        let shown = path.display();
        let text = fs::read_to_string(&path).map_err(|error| {
            format!("{shown} cannot be read: {error}. The drills of a system are a test of its package: run `cargo init` first")
        })?;

        let manifest: Manifest =
            toml::from_str(&text).map_err(|error| format!("{shown} is not valid: {error}"))?;
        if manifest.package.is_none() {
            return Err(format!(
                "{shown} has no [package]: run this in the folder of the package that you want to drill"
            ));
        }

        let text = text.trim_end().to_owned() + "\n";
        let local_dependencies = manifest.local_dependencies();
        Ok(Self { path, text, manifest, added: Vec::new(), local_dependencies })
    }

    fn declares(&self, target: &str) -> bool {
        self.manifest.test.iter().any(|test| test.name.as_deref() == Some(target))
    }

    /// `folder` is where a checkout has that package.
    fn depend_on(&mut self, name: &'static str, folder: &str, source: &Source) -> Result<(), String> {
        if self.manifest.dev_dependencies.contains_key(name) {
            return Ok(());
        }

        let (key, from) = match source {
            Source::Git(git) => ("git", git.url.clone()),
            Source::Checkout(root) => ("path", root.join(folder).display().to_string()),
            Source::Unknown => {
                return Err("the package needs firedrill, and this binary does not know where it came from; name a git URL or \
                            the folder of a checkout with --from"
                    .to_owned());
            }
        };

        self.text += &format!("\n[dev-dependencies.{name}]\n{key} = {}\n", Value::from(&*from));
        if let Some(Git { rev: Some(rev), .. }) = source.git() {
            self.text += &format!("rev = \"{rev}\"\n");
        }
        self.added.push(format!("{name} from {from}"));
        if source.git().is_none() {
            self.local_dependencies.push(LocalDependency { name: name.to_owned(), is_dev: true });
        }
        Ok(())
    }

    fn write(self) -> Result<Self, String> {
        if !self.added.is_empty() {
            fs::write(&self.path, &self.text)
                .map_err(|error| format!("{} cannot be written: {error}", self.path.display()))?;
        }
        Ok(self)
    }
}
