//! The command of the state machine on which `sim/tests/released.rs` plays the recorded files.

#[path = "../../../../sim/tests/store.rs"]
mod store;

fn main() -> std::process::ExitCode {
    firedrill::command::main(&store::Store)
}
