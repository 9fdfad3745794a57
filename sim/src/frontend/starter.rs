//! What `firedrill init --system` writes: a small system with its drills, to start from.

/// A test target, for the folder `tests` of a package.
pub fn target() -> String {
    include_str!("../../examples/starter/drills.rs").replace("examples/starter/scenarios", "scenarios")
}

/// A first drill, for the folder `scenarios`.
pub const SCENARIO: &str = include_str!("../../examples/starter/scenarios/power-loss.toml");
