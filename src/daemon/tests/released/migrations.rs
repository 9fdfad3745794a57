//! A committed migration never changes: a database that has run it keeps its checksum, and would be refused.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use sha2::{Digest as _, Sha256};

use super::{folders, name};

/// In the format of `sha256sum`, with paths from `src/daemon`.
const LIST: &str = "tests/released/migrations.sha256";

#[test]
fn every_migration_is_listed_and_has_not_changed() {
    let package = Path::new(env!("CARGO_MANIFEST_DIR"));
    let list = fs::read_to_string(package.join(LIST)).unwrap();
    let mut listed = BTreeMap::new();
    for (checksum, path) in list.lines().map(|line| line.split_once("  ").unwrap()) {
        assert!(listed.insert(path, checksum).is_none(), "{LIST} has {path} twice");
    }
    let mut offences = Vec::new();
    for folder in folders(&package.join("migrations")) {
        for file in fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path()) {
            let path = format!("migrations/{}/{}", name(&folder), name(&file));
            let digest = Sha256::digest(fs::read(&file).unwrap());
            let checksum: String = digest.iter().map(|byte| format!("{byte:02x}")).collect();
            match listed.remove(path.as_str()) {
                Some(committed) if committed == checksum => {}
                Some(_) => {
                    offences.push(format!("{path} has changed: restore it, and add another migration"))
                }
                None => {
                    offences.push(format!("{path} is new: in src/daemon, run `sha256sum {path} >> {LIST}`"))
                }
            }
        }
    }
    offences.extend(listed.keys().map(|path| format!("{path} is gone: restore it")));
    assert!(offences.is_empty(), "\n\n{}\n", offences.join("\n"));
}
