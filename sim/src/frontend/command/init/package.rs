//! Prepares the manifest of a Rust package for drills. What it already has stays as it is.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use toml::Value;

use super::source::{Git, Source};

/// What a manifest says about drills.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Manifest {
    package: Option<Target>,
    lib: Option<Target>,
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
    path: Option<PathBuf>,
}

/// The crates that the starter needs, each with its version and features.
const CRATES: [(&str, &str, &[&str]); 4] = [
    ("serde", "1", &["derive"]),
    ("tokio", "1", &["io-util", "macros", "net", "rt-multi-thread", "signal", "time"]),
    ("tracing", "0.1", &[]),
    ("tracing-subscriber", "0.3", &[]),
];

/// The table of a manifest that has a dependency.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Usage {
    Production,
    Tests,
}

pub(super) struct Package {
    pub(super) path: PathBuf,
    text: String,
    manifest: Manifest,
    /// What was added, in words.
    pub(super) added: Vec<String>,
    /// What the user may still have to change in it.
    pub(super) notes: Vec<String>,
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
    /// The name by which its tests and binaries import its library.
    pub(super) fn library_name(folder: &Path) -> Result<String, String> {
        let Self { path, manifest, .. } = Self::read(folder)?;
        let name = [manifest.lib, manifest.package].into_iter().find_map(|target| target?.name);
        Ok(name.ok_or_else(|| format!("{} has no `name` in [package]", path.display()))?.replace('-', "_"))
    }

    /// Adds a public module to its library, which is created if necessary. Returns the file, unless that had the module already.
    pub(super) fn declare_module(&self, module: &str) -> Result<Option<PathBuf>, String> {
        const USUAL_ROOT: &str = "src/lib.rs";

        let own_root = self.manifest.lib.as_ref().and_then(|lib| lib.path.as_deref());
        if own_root.is_some_and(|root| root.parent() != Some(Path::new("src"))) {
            return Ok(None);
        }
        let path = self.path.with_file_name("").join(own_root.unwrap_or(Path::new(USUAL_ROOT)));

        let mut text = match fs::read_to_string(&path) {
            Ok(text) => text.trim_end().to_owned() + "\n\n",
            Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
            Err(error) => return Err(format!("{} cannot be read: {error}", path.display())),
        };
        if text.contains(&format!("mod {module};")) {
            return Ok(None);
        }

        // Clippy wants inline tests at the end of a file.
        let position = text.find("\n#[cfg(test)]\nmod tests {").map_or(text.len(), |newline| newline + 1);
        let gap = if position == text.len() { "" } else { "\n" };
        text.insert_str(position, &format!("pub mod {module};\n{gap}"));

        let written = fs::create_dir_all(self.path.with_file_name("src"))
            .and_then(|()| fs::write(&path, text.trim().to_owned() + "\n"));
        written.map_err(|error| format!("{} cannot be written: {error}", path.display()))?;
        Ok(Some(path))
    }

    /// Adds the test target `drills` of a state machine, and what the starter depends on.
    pub(super) fn for_state_machine(folder: &Path, source: &Source) -> Result<Self, String> {
        let mut package = Self::read(folder)?;
        if !package.declares("drills") {
            package.text += "\n[[test]]\nname = \"drills\"\nharness = false\n";
            package.added.push("the test target `drills`".to_owned());
        }

        for (name, version, features) in CRATES {
            package.depend_on_crate(name, version, features);
        }
        package.depend_on("firedrill-machine", "src/machine", Usage::Production, source)?;
        package.depend_on("firedrill-driver", "src/driver", Usage::Production, source)?;
        package.depend_on("firedrill", "sim", Usage::Tests, source)?;
        package.depend_on("firedrill-sim-driver", "sim/driver", Usage::Tests, source)?;

        let own_root = package.manifest.lib.as_ref().and_then(|lib| lib.path.as_deref());
        if let Some(root) = own_root.filter(|root| root.parent() != Some(Path::new("src"))) {
            package.notes.push(format!(
                "Move src/registers.rs beside {}, and add `pub mod registers;` to that file.",
                root.display()
            ));
        }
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
            package.depend_on("firedrill-host", "sim/host", Usage::Tests, source)?;
        } else {
            package.depend_on("firedrill-turmoil", "sim/turmoil", Usage::Tests, source)?;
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
        Ok(Self { path, text, manifest, added: Vec::new(), notes: Vec::new(), local_dependencies })
    }

    fn declares(&self, target: &str) -> bool {
        self.manifest.test.iter().any(|test| test.name.as_deref() == Some(target))
    }

    fn depend_on_crate(&mut self, name: &str, version: &str, features: &[&str]) {
        let Some(existing) = self.manifest.dependencies.get(name) else {
            self.text += &format!("\n[dependencies.{name}]\nversion = \"{version}\"\n");
            if !features.is_empty() {
                self.text += &format!("features = {}\n", Value::from(features.to_vec()));
            }
            self.added.push(name.to_owned());
            return;
        };

        let enabled = existing.get("features").and_then(Value::as_array).map_or(&[][..], Vec::as_slice);
        let has = |feature: &str| enabled.iter().any(|value| value.as_str() == Some(feature));
        if !has("full") && !features.iter().all(|feature| has(feature)) {
            self.notes.push(format!(
                "The starter needs these features: cargo add {name} --features {}",
                features.join(",")
            ));
        }
    }

    /// `folder` is where a checkout has that package.
    fn depend_on(
        &mut self,
        name: &'static str,
        folder: &str,
        usage: Usage,
        source: &Source,
    ) -> Result<(), String> {
        let (table, existing) = match usage {
            Usage::Production => ("dependencies", &self.manifest.dependencies),
            Usage::Tests => ("dev-dependencies", &self.manifest.dev_dependencies),
        };
        if existing.contains_key(name) {
            return Ok(());
        }

        // Cargo refuses two sources for one package, and an optional dependency is not there for the tests.
        if usage == Usage::Tests
            && let Some(production) = self.manifest.dependencies.get(name)
        {
            self.text += &format!("\n[{table}.{name}]\n{}", source_of(production));
            self.added.push(name.to_owned());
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

        self.text += &format!("\n[{table}.{name}]\n{key} = {}\n", Value::from(&*from));
        if let Some(Git { rev: Some(rev), .. }) = source.git() {
            self.text += &format!("rev = \"{rev}\"\n");
        }
        self.added.push(name.to_owned());
        if source.git().is_none() {
            self.local_dependencies
                .push(LocalDependency { name: name.to_owned(), is_dev: usage == Usage::Tests });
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

/// The lines of a dependency that say where it comes from.
fn source_of(dependency: &Value) -> String {
    const KEYS: [&str; 8] = ["version", "registry", "path", "git", "branch", "tag", "rev", "workspace"];

    if dependency.is_str() {
        return format!("version = {dependency}\n");
    }
    let line = |key: &str| Some(format!("{key} = {}\n", dependency.get(key)?));
    KEYS.into_iter().filter_map(line).collect()
}
