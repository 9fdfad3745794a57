//! How the command of a system is called.

use std::cell::RefCell;

thread_local! {
    /// Tests run side by side, and each is a command of its own.
    static TEST: RefCell<Option<(String, &'static str)>> = const { RefCell::new(None) };
}

/// Runs the command of a test: `line` calls it, and `unseeded` is its advice for runs that differ.
pub(crate) fn as_test<T>(line: String, unseeded: &'static str, command: impl FnOnce() -> T) -> T {
    TEST.set(Some((line, unseeded)));
    let done = command();
    TEST.set(None);
    done
}

/// Whether the command is that of a test.
pub(crate) fn is_test() -> bool {
    TEST.with_borrow(Option::is_some)
}

/// What to look for when two runs of one seed differ.
pub(crate) fn unseeded() -> &'static str {
    const USUAL: &str = "Look for randomness that does not come from `Boot::seed` (`thread_rng`, the order of a hash map), for a \
        clock other than the `Now` that a node is given (`SystemTime::now`, `Instant::now`), and for what runs share, such as a \
        `static`. In a program, the instruction RDRAND draws real randomness: statically linked C++ has it behind `std::random_device`. In the cluster \
        that comes with firedrill it is our bug: please report it.";
    TEST.with_borrow(|test| test.as_ref().map_or(USUAL, |(_, unseeded)| unseeded))
}

/// What tells a test target that it is asked to be the command.
pub(crate) const COMMAND: &str = "--drill";

/// A line that calls this command again, without its arguments: by the alias that `firedrill init --system` writes, where there is
/// one.
pub(crate) fn name() -> String {
    if let Some((line, _)) = TEST.with_borrow(Clone::clone) {
        return line;
    }
    // Cargo names the binary of a test target TARGET-HASH.
    let binary = std::env::current_exe().ok();
    let stem = binary.as_deref().and_then(|binary| binary.file_stem()?.to_str()).unwrap_or("firedrill");
    let is_test = std::env::args().any(|argument| argument == COMMAND) || std::env::var_os("CARGO").is_some();
    let Some((target, _)) = stem.rsplit_once('-').filter(|_| is_test) else { return stem.to_owned() };
    let alias = format!("--test {target} -- {COMMAND}");
    let has_alias = std::fs::read_to_string(".cargo/config.toml").is_ok_and(|text| text.contains(&alias));
    if has_alias { "cargo drill".to_owned() } else { format!("cargo test {alias}") }
}

/// The same, after the first system call that differs, if programs ran.
pub(crate) fn divergence_advice(differing_call: Option<&[String; 2]>) -> String {
    let Some([one, other]) = differing_call else { return unseeded().to_owned() };
    format!(
        "The first system call that differs, with its node's uptime, the node and the thread:\n{one}\n{other}\n\
         Before that call, the program has learned something that the seed does not decide. Look for the instructions RDRAND and \
         RDSEED, and for a file of your machine that changes. FIREDRILL_STRACE=calls.txt writes all calls to a file."
    )
}
