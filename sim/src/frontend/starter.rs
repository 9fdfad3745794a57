//! What `firedrill init --system` writes: a small state machine with its binary and its drills, to start from.

/// The module of the library that has the machine.
pub(crate) const MODULE: &str = "registers";

/// That module.
pub(crate) const MACHINE: &str = include_str!("../../examples/starter/registers.rs");

/// A first drill, for the folder `scenarios`.
pub const SCENARIO: &str = include_str!("../../examples/starter/scenarios/power-loss.toml");

/// The machine and its drills as one test target, which needs only `firedrill` and plays on the event engine.
pub fn target() -> String {
    let machine = MACHINE
        .replace("firedrill_machine::", "firedrill::")
        .replace("use serde::{Deserialize, Serialize};\n", "")
        .replace(", Serialize, Deserialize", "");

    let mut target = drills("crate");
    let turmoil = target.find("    /// Drills also run on turmoil").expect("the starter has that engine");
    let length = target[turmoil..].find("\n\n").expect("another function follows");
    target.replace_range(turmoil..turmoil + length + 2, "");

    format!("{target}\npub mod {MODULE} {{\n{machine}}}\n")
}

/// A test target, for the folder `tests` of a package with this library.
pub(crate) fn drills(library: &str) -> String {
    importing(library, include_str!("../../examples/starter/drills.rs"))
        .replace("examples/starter/scenarios", "scenarios")
}

/// A binary that serves the machine, for the folder `src/bin`.
pub(crate) fn binary(library: &str) -> String {
    importing(library, include_str!("../../examples/starter/node.rs"))
}

/// Our own copies declare the module, since they have no library.
fn importing(library: &str, source: &str) -> String {
    source
        .replace(&format!("pub mod {MODULE};\n\n"), "")
        .replace(&format!("use {MODULE}::"), &format!("use {library}::{MODULE}::"))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_single_target_names_no_other_package() {
        let target = super::target();
        assert!(target.contains("impl Machine for Node") && target.contains("fn clients()"));
        assert!(!["firedrill_", "serde", "Serialize"].iter().any(|name| target.contains(name)), "{target}");
    }
}
