//! Checks that the finding, the artifact and the `known` list of a release keep their meaning.
//!
//! The tests of programs, of turmoil tests and of state machines share this module. Each has a system with one bug, on which
//! `tests/live/record.py` has recorded these files:
//!
//! | file | content |
//! |---|---|
//! | `drill.toml` | the scenario of a campaign that finds the bug |
//! | `finding.toml`, `artifact.json` | what that campaign saved |
//! | `identity.txt` | the identity with which the finding failed |
//! | `known.toml` | the scenario after `fuzz --accept` |

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

/// Whether the system under test has its bug.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Build {
    Defective,
    Fixed,
}

pub(crate) struct Printed {
    pub(crate) code: i32,
    pub(crate) out: String,
    pub(crate) err: String,
}

/// Runs a command line in a folder with copies of the recorded files. It may edit those to fix the bug.
pub(crate) type Call = fn(&Path, Build, &str) -> Printed;

/// The files that one release wrote for one kind of system.
struct Recording {
    folder: PathBuf,
    call: Call,
}

/// `kind` is the name of the folder that each release since 0.1.6 has.
pub(crate) fn check_each_release(kind: &str, call: Call) {
    let packages = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    let released = packages.map(|folder| folder.join("tests/released")).find(|folder| folder.exists());
    let folders = entries(&released.expect("the repository is there")).map(|release| release.join(kind));
    let folders: Vec<_> = folders.filter(|folder| folder.exists()).collect();
    assert!(!folders.is_empty(), "no release has a folder `{kind}`");

    for folder in folders {
        let recording = Recording { folder, call };
        recording.check_finding();
        recording.check_artifact();
        recording.check_known();
    }
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).expect("the folder is there").map(|entry| entry.expect("an entry").path())
}

impl Recording {
    fn check_finding(&self) {
        let failed = self.json(Build::Defective, "run finding.toml", &[1]);
        assert_eq!(failed["identity"], self.read("identity.txt").trim_end(), "{}", self.folder.display());

        self.json(Build::Fixed, "run finding.toml", &[0]);
    }

    fn check_artifact(&self) {
        let artifact: Value = serde_json::from_str(&self.read("artifact.json")).expect("it is JSON");

        // A digest belongs to one version, and for programs to one machine. The failure has to be the same everywhere.
        let replayed = self.json(Build::Defective, "replay artifact.json", &[0, 1]);
        assert_eq!(replayed["recorded"]["digest"], artifact["digest"], "{replayed}");
        assert_eq!(replayed["now"]["failure"], artifact["failure"], "{replayed}");

        let fixed = self.json(Build::Fixed, "replay artifact.json", &[1]);
        assert_eq!(fixed["change"], "gone", "{fixed}");
    }

    fn check_known(&self) {
        let campaign = self.json(Build::Defective, "fuzz known.toml --seeds 0..8 --jobs 1 --keep new", &[0]);

        let matched = campaign["basis"]["known"].as_object().expect("a drill has ended in a known failure");
        assert!(!matched.is_empty(), "no drill has met the bug: {campaign}");
        for entry in matched.keys() {
            assert!(self.read("known.toml").contains(entry), "{entry} is not in {}", self.folder.display());
        }
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.join(name)).expect("the file is there")
    }

    #[track_caller]
    fn json(&self, build: Build, line: &str, codes: &[i32]) -> Value {
        let kind = self.folder.file_name().expect("a name");
        let copy = Path::new(env!("CARGO_TARGET_TMPDIR")).join("released-findings").join(kind);
        let _absent = fs::remove_dir_all(&copy);
        fs::create_dir_all(&copy).expect("the folder can be made");
        for file in entries(&self.folder) {
            fs::copy(&file, copy.join(file.file_name().expect("a name"))).expect("it can be copied");
        }

        let Printed { code, out, err } = (self.call)(&copy, build, &format!("{line} --format json"));
        let folder = self.folder.display();
        assert!(codes.contains(&code), "`{line}` of {folder}, {build:?}, exits with {code}:\n{out}{err}");
        serde_json::from_str(&out).expect("it prints JSON")
    }
}
