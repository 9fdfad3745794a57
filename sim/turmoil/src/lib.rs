//! Drills for any [turmoil] test: random faults, shrinking, replay, and the story of a failure.
//!
//! turmoil runs your hosts on one thread, with a simulated network and clock. This package plays such a test many times, and each time
//! crashes hosts, cuts links, reorders packets or steps clocks. One such run is a *drill*, and it depends only on its seed.
//!
//! # A first drill
//!
//! ```toml
//! [dev-dependencies]
//! firedrill-turmoil = { path = "../firedrill/sim/turmoil" } # or its git URL
//! tokio = { version = "1", features = ["io-util", "time"] }
//! turmoil = "0.7.2"
//!
//! # Recommended: a shorter build, and faster drills.
//! [profile.dev.package]
//! firedrill = { debug = false, incremental = false }
//! firedrill-turmoil = { debug = false, incremental = false, opt-level = 1, codegen-units = 1 }
//! tokio.opt-level = 1
//! turmoil.opt-level = 1
//! ```
//!
//! Put this into `tests/counter.rs`, and run `cargo test`:
//!
//! ```
//! use std::time::Duration;
//!
//! use tokio::io::{AsyncReadExt, AsyncWriteExt};
//! use tokio::time::{sleep, timeout};
//! use turmoil::net::{TcpListener, TcpStream};
//!
//! # /*
//! // Once in each test binary. It makes hash maps, `rand` and `std::time` repeat.
//! firedrill_turmoil::isolate!();
//! # */
//!
//! async fn serve() -> turmoil::Result {
//!     let listener = TcpListener::bind("0.0.0.0:9000").await?;
//!     let mut count = 0;
//!     loop {
//!         let (mut stream, _) = listener.accept().await?;
//!         count += 1;
//!         let _client_may_be_gone = stream.write_u64(count).await;
//!     }
//! }
//!
//! /// Any request can fail or hang in a drill, so a client needs timeouts and retries.
//! async fn next_id() -> u64 {
//!     loop {
//!         let request = async { TcpStream::connect("server:9000").await?.read_u64().await };
//!         match timeout(Duration::from_secs(1), request).await {
//!             Ok(Ok(id)) => return id,
//!             _ => sleep(Duration::from_millis(100)).await,
//!         }
//!     }
//! }
//!
//! # /*
//! #[test]
//! # */
//! fn ids_increase() {
//!     firedrill_turmoil::drill(|sim| {
//!         sim.host("server", serve);
//!         sim.client("client", async {
//!             let first = next_id().await;
//!             assert!(next_id().await > first, "an id was issued twice");
//!             Ok(())
//!         });
//!     })
//!     .spare("server")
//!     .fuzz(0..30);
//! }
//! # fn main() { ids_increase() }
//! ```
//!
//! The closure of [`drill`] takes the place of turmoil's builder, and [`fuzz`](Drill::fuzz) that of `sim.run()`. The closure is called
//! for every run, so create shared state inside it. A *host* may be crashed, and then starts again from its function. To give it a disk,
//! let that function clone an `Rc<RefCell<_>>`. A *client* is never crashed, and the drill ends when all clients have ended.
//!
//! # From a failure to a regression test
//!
//! A drill fails if a task panics, if a host or client returns an error, or if a client has not ended a minute after the last fault.
//! Remove [`.spare("server")`](Drill::spare) above, and a crash resets the counter. The test then fails with:
//!
//! - the *finding*, a scenario file with the fewest faults that still show the bug;
//! - an `explain` command, which prints its timeline with the hosts' `tracing` and `log` events;
//! - a `cp` command, which keeps it under `tests/drills`. From then on, the test plays that file first.
//!
//! `FIREDRILL_SEEDS=0..5000 cargo test` plays a longer campaign.
//!
//! # Scripted faults
//!
//! [`scenario`](Drill::scenario) takes steps and expectations, and [`run`](Drill::run) plays them:
//!
//! ```
//! # use std::time::Duration;
//! # let setup = |sim: &mut turmoil::Sim<'static>| {
//! #     sim.host("server", std::future::pending);
//! #     sim.client("client", async { Ok(tokio::time::sleep(Duration::from_secs(1)).await) });
//! # };
//! let scenario = r#"
//!     net.latency = "5ms..30ms"
//!     step = [{ at = "10ms", kill = "server", for = "500ms" }]
//!     expect = [{ never.event.log = "checksum mismatch" }]
//! "#;
//! firedrill_turmoil::drill(setup).scenario(scenario).run();
//! ```
//!
//! # Going further
//!
//! - [`drill_with`] adds a [`Context`]: invariants that are checked after every tick, roles such as a leader for faults to aim at, a
//!   seeded generator, and a linearizability check.
//! - With the types of [`net`] and [`fs`] in place of turmoil's, faults also strike inside a message, and between a write and its sync.
//!   [`barriers!`] adds points of your own.
//! - [`Drill::faults`] limits the kinds of fault, and [`Drill::builder`] sets turmoil's options. With ticks of 10 ms, idle time is ten
//!   times cheaper.
//! - [`isolate!`] needs Linux. It plays each run in its own process, so assert inside the simulation, or in [a closure](Check) that the
//!   setup returns.
//! - `docs/guides/tokio.md` in the repository lists all faults and limits, and covers proptest.
#![cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "only Linux has forked runs"))]

mod barriers;
mod clock;
mod context;
mod driver;
pub mod fs;
mod hearing;
mod hosts;
mod idle;
mod io;
#[cfg(target_os = "linux")]
mod isolation;
mod link;
mod log_crate;
mod logs;
mod mode;
pub mod net;
mod network;
#[cfg(not(target_os = "linux"))]
mod no_isolation;
mod own_faults;
mod packet;
#[doc(hidden)]
pub mod panics;
mod play;
mod run;
mod setup;
mod teardown;
mod trail;
mod watch;
mod window;
mod words;

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use firedrill::drill::Outcome;
use firedrill::file::Table;
use firedrill::in_test::{Place, Player, Test};
pub use firedrill::{Op, Reply, Workload};
pub use firedrill_world::Rng;
pub use turmoil;
use turmoil::{Builder, Sim};

#[doc(hidden)]
pub use self::barriers::BarrierWatch;
pub use self::barriers::Barriers;
#[doc(hidden)]
pub use self::clock::host_wall_clock;
pub use self::context::{Context, History, Invocation};
use self::driver::Turmoil;
#[cfg(target_os = "linux")]
#[doc(hidden)]
pub use self::isolation::sys;
use self::mode::Mode;
#[cfg(not(target_os = "linux"))]
use self::no_isolation as isolation;
use self::setup::Setup;

/// Prepares drills of a turmoil test. `setup` adds its hosts and clients, and is called anew for every run.
///
/// It may return a closure with the assertions that would follow `sim.run()`. That is called once all clients have ended.
pub fn drill<C: Check>(setup: impl Fn(&mut Sim<'static>) -> C + Send + Sync + 'static) -> Drill {
    drill_with(move |sim, _| setup(sim))
}

/// As [`drill`], for a setup that also adds invariants, goals, roles or a history, or that draws its workload.
pub fn drill_with<C: Check>(
    setup: impl Fn(&mut Sim<'static>, &mut Context) -> C + Send + Sync + 'static,
) -> Drill {
    let setup = Setup {
        identity: std::any::Any::type_id(&setup),
        hosts: Box::new(move |sim, context| context.end_check = setup(sim, context).boxed()),
        builder: Box::new(|builder| builder),
        compares_contents: true,
        spared: Vec::new(),
        tolerated_panics: Vec::new(),
        enter_disk: None,
        duration: None,
        hang_timeout: Duration::from_secs(10),
        loses_power: true,
        medium: io::Medium { append_unit: 1, orders_appends: false },
        barriers: Vec::new(),
    };
    Drill { setup, test: Test::default() }
}

/// What the setup of a [`drill`] returns: `()`, or a closure that panics if the end state is wrong.
pub trait Check {
    #[doc(hidden)]
    fn boxed(self) -> Option<Box<dyn FnOnce()>>;
}

impl Check for () {
    fn boxed(self) -> Option<Box<dyn FnOnce()>> {
        None
    }
}

impl<F: FnOnce() + 'static> Check for F {
    fn boxed(self) -> Option<Box<dyn FnOnce()>> {
        Some(Box::new(self))
    }
}

/// A turmoil test, ready for [`fuzz`](Self::fuzz) or [`run`](Self::run).
#[must_use = "nothing is played until `fuzz` or `run` is called"]
pub struct Drill {
    setup: Setup,
    test: Test,
}

impl std::fmt::Debug for Drill {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Drill").field("test", &self.test).finish_non_exhaustive()
    }
}

impl Drill {
    /// Sets options of turmoil's builder. The drill sets its seed and its duration afterwards. A latency is refused:
    /// it belongs in `[net]` of the [scenario](Self::scenario).
    pub fn builder(mut self, options: impl Fn(&mut Builder) -> &mut Builder + Send + Sync + 'static) -> Self {
        self.setup.builder = Box::new(options);
        self
    }

    /// Steps, expectations and `[net]`, as scenario files have them.
    pub fn scenario(mut self, toml: &str) -> Self {
        toml.clone_into(&mut self.test.scenario);
        self
    }

    /// When faults are over, also random ones. Without it, that is after 10 s or with the last random fault.
    pub const fn time_limit(mut self, time_limit: Duration) -> Self {
        self.test.time_limit = time_limit;
        self.test.limits_random_faults = true;
        self
    }

    /// How long clients have to end, and how long a test without clients runs. It replaces the builder's option of this name.
    ///
    /// In a drill with faults it counts from the [time limit](Self::time_limit). The default is a minute from there.
    pub const fn simulation_duration(mut self, duration: Duration) -> Self {
        self.setup.duration = Some(duration);
        self
    }

    /// A panic with this in its message only gives a warning, if tokio or the code catches it.
    pub fn tolerate_panic(mut self, part: &str) -> Self {
        self.setup.tolerated_panics.push(part.to_owned());
        self
    }

    /// How many drills a campaign plays at a time; by default one for each core. With 1, no two runs of this test overlap.
    pub const fn jobs(mut self, jobs: u16) -> Self {
        self.test.jobs = Some(jobs);
        self
    }

    /// Has a campaign that fails print its whole table of situations, and not only their totals.
    pub const fn verbose(mut self) -> Self {
        self.test.is_verbose = true;
        self
    }

    /// With [`isolate!`]: the real time after which a task that has not yielded is killed. Time in which it waits for a CPU
    /// does not count. The default is 10 s.
    pub const fn hang_timeout(mut self, timeout: Duration) -> Self {
        self.setup.hang_timeout = timeout;
        self
    }

    /// Keeps destructors away from `turmoil::fs` during a power loss. Pass `|| turmoil::fs::FsHandle::current().enter()`.
    ///
    /// It is called on a scratch host, and its result is dropped after the destructors have run.
    pub fn divert_disk<G: 'static>(mut self, enter: fn() -> G) -> Self {
        self.setup.enter_disk = Some(Arc::new(move || Box::new(enter())));
        self
    }

    /// Peers see the connections of a host close in every random crash. For code that relies on TCP keepalive, which turmoil lacks.
    ///
    /// The disk is not spared: each crash then loses all unsynced data.
    pub const fn crashes_close_connections(mut self) -> Self {
        self.setup.loses_power = false;
        self
    }

    /// The same as [`crashes_close_connections`](Self::crashes_close_connections).
    pub const fn without_power_loss(self) -> Self {
        self.crashes_close_connections()
    }

    /// A file of [`fs`] never grows before its new data is on the disk, as on ext4 with its default options.
    ///
    /// POSIX does not promise that, so by default a power loss can leave zeros in place of an unsynced append.
    pub const fn ordered_appends(mut self) -> Self {
        self.setup.medium.orders_appends = true;
        self
    }

    /// A power loss or a full disk cuts an append to a file of [`fs`] short only at a multiple of this offset, such as 512.
    ///
    /// The default is 1, because in a long file any record may lie across two sectors.
    ///
    /// # Panics
    /// If it is zero.
    pub const fn sector_bytes(mut self, bytes: usize) -> Self {
        assert!(bytes > 0, "a sector has at least one byte");
        self.setup.medium.append_unit = bytes as u64;
        self
    }

    /// Makes turmoil's barriers points at which random drills delay a task or crash its host. See [`barriers!`].
    pub fn barriers(mut self, barriers: Barriers) -> Self {
        self.setup.barriers.push(barriers);
        self
    }

    /// Random drills never crash this host, such as a mock that keeps its state in memory. Its links are still cut.
    pub fn spare(mut self, host: &str) -> Self {
        self.setup.spared.push(hosts::name_in_files(host));
        self
    }

    /// Random drills draw only these verbs, of `kill`, `partition`, `isolate`, `cut`, `hold` and `link`. [`isolate!`] adds
    /// `clock_step` and `clock_rate`. [`net`] adds `reset`, `short_reads`, `short_writes` and `reset_mid_message`, [`fs`] adds `disk` and
    /// `fail_sync`, and [barriers](Self::barriers) add `delay_task`.
    pub fn faults(mut self, verbs: &[&str]) -> Self {
        self.test.faults = Some(verbs.iter().map(|verb| (*verb).to_owned()).collect());
        self
    }

    /// Two runs count as the same if their packets and log events come at the same moments, whatever they contain. For hosts that
    /// send random ids or real timestamps, and do not act on them.
    pub const fn ignore_contents(mut self) -> Self {
        self.setup.compares_contents = false;
        self
    }

    /// Plays one random drill for each seed. `FIREDRILL_SEED` and `FIREDRILL_SEEDS` take precedence.
    ///
    /// # Panics
    /// When a drill fails, with the file that it was shrunk to and the commands that explain it.
    #[track_caller]
    pub fn fuzz(self, seeds: Range<u64>) {
        if isolation::serve(&self.setup).is_none() {
            let turn = isolation::Turn::begin();
            self.player(&turn).fuzz(seeds);
            turn.end(&Outcome::blank(0));
        }
    }

    /// Plays the [scenario](Self::scenario) twice, and returns its outcome.
    ///
    /// # Panics
    /// When it fails, with its story; or when the two runs differ.
    #[track_caller]
    pub fn run(self) -> Outcome {
        if let Some(outcome) = isolation::serve(&self.setup) {
            return outcome;
        }

        let turn = isolation::Turn::begin();
        let outcome = self.player(&turn).run(None);
        turn.end(&outcome);
        outcome
    }

    /// Plays each seed once, as a campaign does. For the benchmark.
    #[doc(hidden)]
    pub fn play_without_faults(self, seeds: Range<u64>) {
        if isolation::serve(&self.setup).is_none() {
            let turn = isolation::Turn::begin();
            self.player(&turn).play_unrecorded(seeds);
            turn.end(&Outcome::blank(0));
        }
    }

    #[track_caller]
    fn player(self, turn: &isolation::Turn) -> Player<Turmoil> {
        let Self { setup, mut test } = self;
        test.spared.clone_from(&setup.spared);
        test.loses_power = setup.loses_power;
        test.input_seed = turn.input_seed;
        test.aims = Mode::current().forks();
        let has_duration = setup.duration.is_some();

        let driver = match Turmoil::new(setup, turn, test.jobs == Some(1)) {
            Ok(driver) => driver,
            Err(why) => panic!("{why}"),
        };
        driver.layout.describe(&mut test);

        let lacks = |key| Table::parse(&test.scenario).is_ok_and(|scenario| scenario.get(key).is_none());
        assert!(
            !test.clients.is_empty() || driver.layout.has_checks || has_duration || !lacks("expect"),
            "the test has no client, so a drill would check nothing; add one with `sim.client`, or an invariant. If the hosts have \
             the assertions, say how long they run with `.simulation_duration(…)`"
        );
        if lacks("net") {
            // As turmoil has it, but never zero: the drill sees a packet only while it is on a link.
            test.scenario.push_str("\n[net]\nlatency = \"1ms..100ms\"");
        }
        Player::new(driver, test, Place::next(Place::of_thread()))
    }
}
