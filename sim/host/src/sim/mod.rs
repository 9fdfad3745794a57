//! Hosts that are functions of a test: each runs in a process of its own, on a simulated machine.

mod driver;

use std::any::type_name;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::panic::Location;
use std::process::{ExitCode, Termination};
use std::time::Duration;

use firedrill::drill::Outcome;
use firedrill::in_test::{Place, Player, Test};
use serde::Serialize;
use serde::de::DeserializeOwned;

use self::driver::Functions;
use crate::stack::proof::{self, HOST_VAR};

/// Tells the process of a host which `Sim` of its test it belongs to.
const SIM_VAR: &str = "FIREDRILL_SIM";
/// What [`Sim::ask`] has returned in the test so far, which that process needs to get there.
const ANSWERS_VAR: &str = "FIREDRILL_ANSWERS";
/// The variables of the test's own environment that its hosts get.
const PASSED_ON: [&str; 2] = ["RUST_LOG", "RUST_BACKTRACE"];

thread_local! {
    /// By the number of its `Sim`, each as hexadecimal JSON: braces in a variable are placeholders.
    static ANSWERS: RefCell<BTreeMap<usize, String>> = const { RefCell::new(BTreeMap::new()) };
}

/// A cluster in a test, with the code of the services as it is: threads, tokio, sockets and files work as on any machine.
///
/// ```no_run
/// use std::io::{Read, Write};
/// use std::net::{TcpListener, TcpStream};
///
/// #[test]
/// fn a_greeting_arrives_after_a_partition() {
///     firedrill_host::Sim::new()
///         .host("server", || {
///             let listener = TcpListener::bind("0.0.0.0:9000").expect("the port is free");
///             for stream in listener.incoming() {
///                 stream.expect("somebody came").write_all(b"hello").expect("it is open");
///             }
///         })
///         .client("client", || {
///             let mut greeting = String::new();
///             let mut stream = TcpStream::connect("server:9000").expect("the server is up");
///             stream.read_to_string(&mut greeting).expect("it is answered");
///             assert_eq!(greeting, "hello");
///         })
///         .drill("[[step]]\nat = '0s'\nisolate = 'server'\nfor = '2s'")
///         .run();
/// }
/// ```
///
/// For each host the test program starts anew, in the simulation, and runs this test up to the host's function. So a test should
/// do little before it, and nothing that a second process must not do.
///
/// **Hosts share no memory with the test or with each other**, unlike turmoil's. A flag or a counter that a host sets is still
/// unchanged when the test reads it. Assert inside a client, or have one return a value with [`ask`](Self::ask).
#[derive(Debug)]
pub struct Sim {
    test: Test,
    seeds: Option<Range<u64>>,
    /// Known from the first host on.
    place: Option<Place>,
    /// Where it stands in the code.
    site: &'static Location<'static>,
}

impl Default for Sim {
    #[track_caller]
    fn default() -> Self {
        Self { test: Test::default(), seeds: None, place: None, site: Location::caller() }
    }
}

impl Sim {
    /// A cluster without hosts.
    #[must_use]
    #[track_caller]
    pub fn new() -> Self {
        Self::default()
    }

    /// When faults are over and the cluster has to recover, unless that is after 10 s.
    #[must_use]
    pub const fn time_limit(mut self, time_limit: Duration) -> Self {
        self.test.time_limit = time_limit;
        self.test.limits_random_faults = true;
        self
    }

    /// Adds a host that runs a service. Others reach it by its name. The drill fails when the service ends, or when any of its
    /// threads or tasks panics.
    #[must_use]
    pub fn host<T: Termination, F: FnOnce() -> T>(self, name: &str, service: F) -> Self {
        self.add::<F>(name, || succeeded(service()))
    }

    /// Adds a host that uses the others. The drill fails when it panics, returns an error, or never ends.
    #[must_use]
    pub fn client<T: Termination, F: FnOnce() -> T>(mut self, name: &str, client: F) -> Self {
        self.test.clients.push(name.to_owned());
        self.host(name, client)
    }

    /// As [`host`](Self::host), on a runtime like that of `#[tokio::main]`.
    #[must_use]
    pub fn async_host<T: Termination, F: AsyncFnOnce() -> T>(self, name: &str, service: F) -> Self {
        let runtime = || tokio::runtime::Runtime::new().expect("a simulated host can have a runtime");
        self.add::<F>(name, || succeeded(runtime().block_on(service())))
    }

    /// As [`client`](Self::client), on a runtime like that of `#[tokio::main]`.
    #[must_use]
    pub fn async_client<T: Termination, F: AsyncFnOnce() -> T>(mut self, name: &str, client: F) -> Self {
        self.test.clients.push(name.to_owned());
        self.async_host(name, client)
    }

    fn add<F>(mut self, name: &str, function: impl FnOnce() -> Option<String>) -> Self {
        if self.place.is_none() {
            self.place = Some(place(type_name::<F>()));
        }
        if self.is_mine() == Some(true) && std::env::var(HOST_VAR).is_ok_and(|host| host == name) {
            proof::be_the_host(function);
        }
        self.test.hosts.push(name.to_owned());
        self
    }

    /// What happens to the cluster and what is expected of it, as scenario files say it.
    #[must_use]
    pub fn drill(mut self, scenario: &str) -> Self {
        scenario.clone_into(&mut self.test.scenario);
        self
    }

    /// Plays these seeds instead of one. `FIREDRILL_SEED` takes precedence.
    #[must_use]
    pub const fn seeds(mut self, seeds: Range<u64>) -> Self {
        self.seeds = Some(seeds);
        self
    }

    /// Random drills leave the process, the disk and the clock of this host alone, as they do for clients. Its links are still cut.
    #[must_use]
    pub fn spare(mut self, host: &str) -> Self {
        self.test.spared.push(host.to_owned());
        self
    }

    /// Random drills draw only these verbs, such as `kill` and `partition`.
    #[must_use]
    pub fn faults(mut self, verbs: &[&str]) -> Self {
        self.test.faults = Some(verbs.iter().map(|verb| (*verb).to_owned()).collect());
        self
    }

    /// Plays the drill, and gives the outcome of the last seed.
    ///
    /// # Panics
    /// When something did not hold, with the story of the run; when the scenario has a mistake, or two runs of one seed differ.
    #[track_caller]
    pub fn run(self) -> Outcome {
        let seeds = self.seeds.clone();
        self.player().map_or(Outcome::blank(0), |player| player.run(seeds))
    }

    /// Plays one random drill for each seed. `FIREDRILL_SEED` and `FIREDRILL_SEEDS` take precedence.
    ///
    /// # Panics
    /// When a drill fails, with the file that it was shrunk to and the commands that explain it.
    #[track_caller]
    pub fn fuzz(self, seeds: Range<u64>) {
        if let Some(player) = self.player() {
            player.fuzz(seeds);
        }
    }

    /// Adds a client, [runs](Self::run) the drill, and returns what that client returned with the last seed.
    ///
    /// # Panics
    /// As `run`, and when the client has not returned.
    #[track_caller]
    pub fn ask<T: Serialize + DeserializeOwned, F: FnOnce() -> T>(mut self, name: &str, client: F) -> T {
        self.test.clients.push(name.to_owned());
        let sim = self.add::<F>(name, || {
            let json = serde_json::to_vec(&client()).expect("the value of the client can be written as JSON");
            Some(json.iter().map(|byte| format!("{byte:02x}")).collect())
        });
        let (number, seeds) = (sim.number(), sim.seeds.clone());
        let hex = match sim.player() {
            Some(player) => {
                player.run(seeds);
                proof::returned(name)
            }
            None => std::env::var(ANSWERS_VAR).ok().and_then(|all| {
                all.split(' ')
                    .find_map(|answer| answer.strip_prefix(&format!("{number}=")).map(str::to_owned))
            }),
        };
        let hex = hex.unwrap_or_else(|| panic!("the client `{name}` has not returned, so it has no value"));
        let json: Vec<u8> =
            (0..hex.len() / 2).filter_map(|ix| u8::from_str_radix(&hex[2 * ix..][..2], 16).ok()).collect();
        ANSWERS.with_borrow_mut(|answers| answers.insert(number, hex));
        serde_json::from_slice(&json).expect("the value of the client can be read from its JSON")
    }

    fn number(&self) -> usize {
        self.place.as_ref().map_or(0, |place| place.number)
    }

    /// What tells it from the other `Sim`s of its test.
    fn id(&self) -> String {
        format!("{} {}", self.number(), self.site.line())
    }

    /// In the process of a host: whether the host is one of this `Sim`.
    fn is_mine(&self) -> Option<bool> {
        std::env::var(SIM_VAR).ok().map(|id| id == self.id())
    }

    /// `None` in the process of a host, which is on its way to a later `Sim`.
    #[track_caller]
    fn player(self) -> Option<Player<Functions>> {
        if let Some(is_mine) = self.is_mine() {
            assert!(!is_mine, "the test has not added this host this time: add the same hosts in every run");
            return None;
        }
        let id = self.id();
        let place = self.place.expect("a `Sim` without a host has nothing to run");
        let binary = std::env::current_exe().expect("a process knows its program");
        let words = [&binary.to_string_lossy(), place.test.as_deref().unwrap_or_default()];
        let program = shlex::try_join(words).expect("names have no NUL")
            + " --exact --include-ignored --nocapture --test-threads=1";
        let answers: Vec<String> = ANSWERS
            .with_borrow(|answers| answers.iter().map(|(number, hex)| format!("{number}={hex}")).collect());
        let passed_on = PASSED_ON.into_iter().filter_map(|name| Some((name, std::env::var(name).ok()?)));
        let environment = passed_on.chain([(SIM_VAR, id), (ANSWERS_VAR, answers.join(" "))]).collect();
        let functions = Functions { program, environment, clients: self.test.clients.clone().into() };
        Some(Player::new(functions, self.test, place))
    }
}

/// The value of a function that has none to give, if it succeeded.
fn succeeded(result: impl Termination) -> Option<String> {
    (result.report() == ExitCode::SUCCESS).then(String::new)
}

/// The place of the next `Sim`. Outside of the test's own thread, only the type of a host's function names the test.
fn place(function: &'static str) -> Place {
    let (of_thread, of_closure) = (Place::of_thread(), test_of(function).map(str::to_owned));
    let is_known = of_thread.is_some() || std::thread::current().name() == Some("main");
    let test = of_thread.or(of_closure).expect(
        "the name of this test is unknown: write the function of the first host as a closure in the test itself",
    );
    let place = Place::next(Some(test));
    // The process of a host could come to them in another order, and run the wrong function.
    assert!(is_known || place.number == 1, "a test with several `Sim`s has to build them on its own thread");
    place
}

/// The test in which a closure was written: `package::module::test::{{closure}}`.
fn test_of(closure: &'static str) -> Option<&'static str> {
    let (_, path) = closure.split_once("::")?;
    path.split_once("::{{closure}}").map(|(test, _)| test)
}
