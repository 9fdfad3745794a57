//! Drills for any [turmoil] test: random faults, shrinking, replay, and the story of a failure.
//!
//! ```
//! use tokio::io::{AsyncReadExt, AsyncWriteExt};
//! use turmoil::net::{TcpListener, TcpStream};
//!
//! firedrill_turmoil::drill(|sim| {
//!     sim.host("server", || async {
//!         let listener = TcpListener::bind("0.0.0.0:9000").await?;
//!         loop {
//!             listener.accept().await?.0.write_u8(7).await?;
//!         }
//!     });
//!     sim.client("client", async {
//!         assert_eq!(TcpStream::connect("server:9000").await?.read_u8().await?, 7);
//!         Ok(())
//!     });
//! })
//! .spare("server")
//! .fuzz(0..10);
//! ```
//!
//! `docs/guides/tokio.md` goes on from here. Absent: turmoil's clock, disk and scheduler take no faults.

mod driver;
mod hosts;
mod logs;
mod network;
#[doc(hidden)]
pub mod panics;
mod record;
mod run;
mod words;

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use firedrill::drill::Outcome;
use firedrill::file::Table;
use firedrill::in_test::{Place, Player, Test};
pub use turmoil;
use turmoil::{Builder, Sim};

use self::driver::{Setup, Turmoil};

/// Prepares drills of a turmoil test. `setup` adds its hosts and clients, and is called anew for every run.
///
/// It may return a closure with the assertions that would follow `sim.run()`. That is called once all clients have ended.
pub fn drill<C: Check>(setup: impl Fn(&mut Sim<'static>) -> C + Send + Sync + 'static) -> Drill {
    let setup = Setup {
        hosts: Box::new(move |sim| setup(sim).boxed()),
        builder: Box::new(|builder| builder),
        compares_contents: true,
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

    /// When faults are over; 10 s unless random faults last longer. Clients have another minute to end.
    pub const fn time_limit(mut self, time_limit: Duration) -> Self {
        self.test.time_limit = time_limit;
        self
    }

    /// Random drills never crash this host, such as a mock that keeps its state in memory. Its links are still cut.
    pub fn spare(mut self, host: &str) -> Self {
        self.test.spared.push(hosts::name_in_files(host));
        self
    }

    /// Random drills draw only these verbs, of `kill`, `partition`, `isolate`, `cut`, `hold` and `link`.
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
        self.player().fuzz(seeds);
    }

    /// Plays the [scenario](Self::scenario) twice, and returns its outcome.
    ///
    /// # Panics
    /// When it fails, with its story; or when the two runs differ.
    #[track_caller]
    pub fn run(self) -> Outcome {
        self.player().run(None)
    }

    /// Plays each seed once, as a campaign does. For the benchmark.
    #[doc(hidden)]
    pub fn play_without_faults(self, seeds: Range<u64>) {
        self.player().play_unrecorded(seeds);
    }

    #[track_caller]
    fn player(self) -> Player<Turmoil> {
        let Self { setup, mut test } = self;
        let driver = Turmoil::new(Arc::new(setup));
        test.hosts = driver.hosts.iter().map(|host| host.name.clone()).collect();
        test.clients =
            driver.hosts.iter().filter(|host| host.is_client).map(|host| host.name.clone()).collect();
        assert!(
            !test.clients.is_empty(),
            "the test has no client, so a drill would check nothing; add one with `sim.client`"
        );
        if Table::parse(&test.scenario).is_ok_and(|scenario| scenario.get("net").is_none()) {
            // As turmoil has it, but never zero: the drill sees a packet only while it is on a link.
            test.scenario.push_str("\n[net]\nlatency = \"1ms..100ms\"");
        }
        Player::new(driver, test, Place::next(Place::of_thread()))
    }
}
