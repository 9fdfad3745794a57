//! The paths of 0.1.5 still compile, although some of their items are now defined in `firedrill-machine`.

#![expect(unused_imports, reason = "the imports are the test")]

use firedrill_world::{
    Arrival, Boot, Capture, Directory, Disk, DiskHealth, Duration, Effects, FRAMES_KEPT, Fate, Fault,
    FaultId, FaultLog, Flow, Handled, Hop, HostClock, HostIx, HostSpec, HostState, Input, Instant, LinkSpec,
    Machine, Network, NoService, Now, Observer, Passage, RequestId, Rng, Seed, Service, Sieve, Sim, Source,
    Stats, Timers, Traffic, Trigger, Uptime, Uses, Vacancy, WallTime, Way, WriteId, Written, micros,
};

#[expect(dead_code, reason = "it compiles only while `Machine` is a supertrait of `Uses`")]
fn next_wake<S: Service>(user: &impl Uses<S>) -> Option<Instant> {
    user.next_wake()
}
