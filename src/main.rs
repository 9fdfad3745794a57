//! The command `firedrill`: the testbed's command with two back ends, programs and our cluster.

use std::process::ExitCode;

fn main() -> ExitCode {
    #[cfg(all(feature = "programs", target_os = "linux", target_arch = "x86_64"))]
    let programs = {
        firedrill_host::restart_with_limited_stack();
        firedrill_host::backend()
    };
    #[cfg(not(all(feature = "programs", target_os = "linux", target_arch = "x86_64")))]
    let programs = Box::new(firedrill::systems::NoPrograms);

    firedrill_drills::backend::ship_scenarios(include!(concat!(env!("OUT_DIR"), "/shipped.rs")));
    firedrill::command::of_backends(&[&*programs, &firedrill_drills::backend::Cluster]).into()
}
