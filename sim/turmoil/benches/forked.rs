//! The benchmark `overhead` with a process for each run.

mod overhead;

firedrill_turmoil::isolate!();

fn main() {
    overhead::main();
}
