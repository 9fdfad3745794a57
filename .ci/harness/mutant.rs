//! The switch that `.ci/mutants.py` adds to a scratch copy of the core and the runtime, as `crate::mutant`.

extern crate std;

use std::string::String;
use std::sync::{LazyLock, Once};
use std::{env, fs};

static CHOSEN: LazyLock<String> = LazyLock::new(|| env::var("FIREDRILL_MUTANT").unwrap_or_default());
static EXECUTED: Once = Once::new();

/// Whether this mutant is switched on. A `const fn` may ask too, and is not mutated while the compiler evaluates it.
#[inline]
pub const fn on(name: &str) -> bool {
    core::intrinsics::const_eval_select((name,), at_compile_time, at_run_time)
}

const fn at_compile_time(_name: &str) -> bool {
    false
}

#[inline]
fn at_run_time(name: &str) -> bool {
    let is_on = *CHOSEN == name;
    if is_on {
        // At once, because the mutant may keep the process from exiting.
        EXECUTED.call_once(record_execution);
    }
    is_on
}

fn record_execution() {
    if let Some(marker) = env::var_os("FIREDRILL_MUTANT_EXECUTED") {
        fs::write(marker, "").expect("the folder of the marker is writable");
    }
}
