//! A folder of findings. A file that this command did not create is never replaced.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::analysis::artifact::Artifact;
use crate::analysis::campaign::Found;

/// `name`, `name-2`, `name-3` and so on.
pub(crate) fn numbered(name: &str) -> impl Iterator<Item = String> {
    std::iter::once(name.to_owned()).chain((2_u64..).map(move |number| format!("{name}-{number}")))
}

/// Makes a folder exist for the whole of a campaign. A program that lists the working directory, as Python does for its imports, would
/// otherwise run differently once the first finding has been written.
pub(super) struct Placeholder<'a> {
    /// The innermost first.
    created: Vec<&'a Path>,
}

impl<'a> Placeholder<'a> {
    pub(super) fn create(path: &'a Path) -> Self {
        let created = path.ancestors().take_while(|path| !path.exists()).collect();
        let _reported_with_the_first_finding = fs::create_dir_all(path);
        Self { created }
    }
}

impl Drop for Placeholder<'_> {
    fn drop(&mut self) {
        for path in &self.created {
            let _fails_unless_empty = fs::remove_dir(path);
        }
    }
}

pub(super) struct Folder<'a> {
    path: &'a Path,
    /// The names that could not be written. Their failures are still reported.
    pub(super) lost: BTreeSet<String>,
    /// The reason for the first of them.
    pub(super) error: Option<io::Error>,
}

impl<'a> Folder<'a> {
    pub(super) const fn new(path: &'a Path) -> Self {
        Self { path, lost: BTreeSet::new(), error: None }
    }

    pub(super) fn file(&self, name: &str, extension: &str) -> PathBuf {
        self.path.join(format!("{name}.{extension}"))
    }

    /// Creates an empty scenario under the first free name like this one. Other campaigns may be using the folder too.
    pub(super) fn reserve(&mut self, wanted: &str) -> String {
        let created = fs::create_dir_all(self.path).and_then(|()| {
            for name in numbered(wanted) {
                match fs::File::create_new(self.file(&name, "toml")) {
                    Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                    created => return created.map(|_| name),
                }
            }
            Err(io::ErrorKind::AlreadyExists.into())
        });

        created.unwrap_or_else(|error| {
            self.lose(wanted, error);
            wanted.to_owned()
        })
    }

    /// Writes a file of a reserved name.
    pub(super) fn write(&mut self, name: &str, extension: &str, text: &str) {
        if self.lost.contains(name) {
            return;
        }

        // A job may be killed at any moment, and must leave the last complete version.
        let partial = self.file(name, "partial");
        if let Err(error) =
            fs::write(&partial, text).and_then(|()| fs::rename(&partial, self.file(name, extension)))
        {
            let _may_not_exist = fs::remove_file(partial);
            self.lose(name, error);
        }
    }

    /// The same for a name that users may choose for a file of their own. Returns whether the file now has this text.
    pub(super) fn write_new(&mut self, name: &str, extension: &str, text: &str) -> bool {
        let path = self.file(name, extension);
        if !path.exists() {
            self.write(name, extension, text);
        }
        fs::read_to_string(path).is_ok_and(|written| written == text)
    }

    /// Gives up a reserved name.
    pub(super) fn release(&self, name: &str) {
        if !self.lost.contains(name) {
            let _harmless_if_left = fs::remove_file(self.file(name, "toml"));
        }
    }

    /// Keeps a scenario, unless the folder has that very text under such a name. Returns the name.
    pub(super) fn add(&mut self, wanted: &str, text: &str) -> String {
        self.name_of_copy(wanted, |_| text.to_owned()).unwrap_or_else(|| {
            let name = self.reserve(wanted);
            self.write(&name, "toml", text);
            name
        })
    }

    /// Writes the final version of a finding. If an earlier campaign has kept the same one, it takes that name.
    pub(super) fn finish(&mut self, wanted: &str, found: &mut Found, mut artifact: Option<Artifact>) {
        self.write(&found.name, "toml", &found.scenario);

        let earlier = self.name_of_copy(wanted, |name| found.scenario.replace(&found.name, name));
        if let Some(name) = earlier.filter(|name| *name != found.name) {
            self.release(&found.name);
            for text in
                artifact.iter_mut().map(|artifact| &mut artifact.scenario).chain([&mut found.scenario])
            {
                *text = text.replace(&found.name, &name);
            }
            found.name = name;
        }

        if let Some(artifact) = artifact {
            self.write(&found.name, "json", &artifact.to_json());
        }
    }

    fn name_of_copy(&self, wanted: &str, text_under: impl Fn(&str) -> String) -> Option<String> {
        let mut taken = numbered(wanted).take_while(|name| self.file(name, "toml").exists());
        taken.find(|name| {
            fs::read_to_string(self.file(name, "toml")).is_ok_and(|text| text == text_under(name))
        })
    }

    fn lose(&mut self, name: &str, error: io::Error) {
        self.lost.insert(name.to_owned());
        self.error.get_or_insert(error);
    }
}
