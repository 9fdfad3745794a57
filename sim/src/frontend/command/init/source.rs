//! Where this binary came from, so that CI gets the same firedrill: a seed repeats a run only with the same version.
//!
//! Absent: a default URL. If the origin is unknown, `init` asks for it.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde::Deserialize;

/// A repository that a CI runner can fetch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Git {
    pub(super) url: String,
    pub(super) rev: Option<String>,
}

#[derive(Debug)]
pub(super) enum Source {
    Git(Git),
    /// The root of a checkout that only this machine has.
    Checkout(PathBuf),
    Unknown,
}

impl Source {
    /// Reads `--from`.
    pub(super) fn named(from: &str) -> Result<Self, String> {
        if from.contains("://") {
            let git = Git::parse(from).map(Self::Git);
            return git.ok_or_else(|| format!("--from {from}: only a commit or a tag may follow the #"));
        }

        let root = Path::new(from).canonicalize().ok().filter(|root| root.join("sim/Cargo.toml").exists());
        root.map(Self::Checkout).ok_or_else(|| {
            format!("--from {from} is no checkout of firedrill, as it has no sim/Cargo.toml; name such a folder, or a git URL with its scheme")
        })
    }

    pub(super) fn of_this_binary() -> Self {
        // The workflow that builds releases sets this variable.
        let released = option_env!("FIREDRILL_SOURCE").and_then(Git::parse);
        if let Some(git) = installed_from().or(released).and_then(Git::for_ci) {
            return Self::Git(git);
        }

        // Cargo may delete the checkouts that it made for `cargo install --git`.
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().filter(|root| {
            root.join("sim/Cargo.toml").exists()
                && !root.ancestors().any(|folder| folder.ends_with("git/checkouts"))
        });
        let Some(root) = root else { return Self::Unknown };
        cloned_from(root).and_then(Git::for_ci).map_or_else(|| Self::Checkout(root.to_owned()), Self::Git)
    }

    pub(super) const fn git(&self) -> Option<&Git> {
        if let Self::Git(git) = self { Some(git) } else { None }
    }
}

impl Git {
    /// Reads `URL` or `URL#REV`.
    fn parse(text: &str) -> Option<Self> {
        let Some((url, rev)) = text.split_once('#') else {
            return Some(Self { url: text.to_owned(), rev: None });
        };

        // It goes into a shell script.
        let is_plain =
            !rev.is_empty() && rev.chars().all(|char| char.is_ascii_alphanumeric() || "._/-".contains(char));
        is_plain.then(|| Self { url: url.to_owned(), rev: Some(rev.to_owned()) })
    }

    /// The same repository in a form that can be committed, and that cargo takes. `None` if it is on this machine.
    fn for_ci(self) -> Option<Self> {
        let url = self.url.split('?').next()?;
        let (scheme, rest) = match url.split_once("://") {
            Some((scheme, rest)) => (scheme, rest.to_owned()),
            None if url.split_once(':')?.0.contains('@') => ("ssh", url.replacen(':', "/", 1)),
            None => return None,
        };
        let (authority, path) = rest.split_once('/')?;
        let host = authority.rsplit('@').next()?;

        let url = match scheme {
            // A runner has no SSH key.
            "ssh" if host == "github.com" => format!("https://{host}/{path}"),
            "ssh" => format!("ssh://{authority}/{path}"),
            // The user's name or password may be an access token.
            "https" | "http" | "git" => format!("{scheme}://{host}/{path}"),
            _ => return None,
        };
        Some(Self { url, ..self })
    }
}

/// What `cargo install --git` has noted beside its folder `bin`.
fn installed_from() -> Option<Git> {
    /// The binaries of each package, by `NAME VERSION (git+URL#REV)`.
    #[derive(Deserialize)]
    struct Installed {
        v1: BTreeMap<String, Vec<String>>,
    }

    let binary = std::env::current_exe().ok()?;
    let text = fs::read_to_string(binary.parent()?.with_file_name(".crates.toml")).ok()?;
    let installed: Installed = toml::from_str(&text).ok()?;

    let (package, _) =
        installed.v1.iter().find(|(_, names)| names.iter().any(|name| binary.ends_with(name)))?;
    Git::parse(package.split_once("(git+")?.1.strip_suffix(')')?)
}

/// The origin of a clone, if that has the commit which is checked out.
fn cloned_from(root: &Path) -> Option<Git> {
    // With the directory named, git does not search the folders above an unpacked archive.
    let git = |arguments: &[&str]| {
        let output =
            Command::new("git").arg("--git-dir").arg(root.join(".git")).args(arguments).output().ok()?;
        let printed = String::from_utf8(output.stdout).ok()?.trim().to_owned();
        (output.status.success() && !printed.is_empty()).then_some(printed)
    };

    let url = git(&["config", "remote.origin.url"])?;
    git(&["for-each-ref", "--contains", "HEAD", "refs/remotes/origin"])?;
    Some(Git { url, rev: git(&["rev-parse", "HEAD"]) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tier::needs(git)]
    #[test]
    fn a_clone_names_its_origin_once_that_has_its_commit() {
        let root = std::env::temp_dir().join(format!("firedrill-origin-{}", std::process::id()));
        fs::create_dir_all(&root).unwrap();
        let git = |line: &str| {
            let status =
                Command::new("git").args(line.split(' ')).current_dir(&root).env_remove("GIT_DIR").status();
            assert!(status.unwrap().success(), "{line}");
        };

        git("init --quiet");
        git("-c user.name=a -c user.email=a@b -c commit.gpgsign=false commit --quiet --allow-empty -m first");
        git("remote add origin git@git.example:tools/firedrill.git");
        assert_eq!(cloned_from(&root), None);

        git("update-ref refs/remotes/origin/main HEAD");
        let origin = cloned_from(&root).and_then(Git::for_ci).unwrap();
        assert_eq!(origin.url, "ssh://git@git.example/tools/firedrill.git");
        assert!(origin.rev.is_some());
        fs::remove_dir_all(&root).unwrap();
    }
}
