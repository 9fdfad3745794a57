//! Three nodes of one state machine: `machine bare|turmoil|event MILLISECONDS SEEDS SECONDS`.
//!
//! At each interval the first node sends a number to the others, which write it to their disks and then acknowledge it. `bare` runs
//! the production driver on turmoil without firedrill. The other two are firedrill's engines.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

use firedrill::Seed;
use firedrill::drill::{Options, run_drill};
use firedrill::prelude::*;
use firedrill::scenario::DrillSpec;
use firedrill_driver::{Clock, Config, Disk, Driver, Environment, Listener, Net, Postcard, Sleep};
use turmoil::net::{TcpListener, TcpStream};

static ACKNOWLEDGED: AtomicU64 = AtomicU64::new(0);

struct Node {
    hosts: Vec<SocketAddr>,
    interval: Duration,
    /// `None` on a follower.
    sends_at: Option<Instant>,
    sent: u64,
}

impl Node {
    fn new(startup: &Startup<'_, u64>, interval: Duration) -> Self {
        Self {
            hosts: startup.hosts.to_vec(),
            interval,
            sends_at: (startup.host.0 == 0).then_some(startup.now.instant),
            sent: 0,
        }
    }
}

impl Machine for Node {
    type Message = u64;
    type Record = u64;
    type Request = ();
    type Response = ();
    type Event = ();

    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        match input {
            Input::Wake => {
                self.sent += 1;
                self.sends_at = Some(now.instant.after(self.interval));
                self.hosts[1..].iter().for_each(|host| effects.send(*host, self.sent));
            }
            Input::Deliver { from, message } if from.host().0 == 0 => {
                effects.persist(WriteId(message), message)
            }
            Input::Persisted(WriteId(number), _) => effects.send(self.hosts[0], number),
            Input::Deliver { .. } => drop(ACKNOWLEDGED.fetch_add(1, Ordering::Relaxed)),
            Input::Boot | Input::Request { .. } => {}
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        self.sends_at
    }
}

#[derive(Clone)]
struct Replicas(Duration);

impl System for Replicas {
    type Node = Node;
    type Config = ();

    fn boot(&self, boot: Boot<'_, Self>) -> Node {
        Node::new(&boot.startup(), self.0)
    }

    fn turmoil() -> Option<Engine<Node>> {
        Some(firedrill_sim_driver::engine(Postcard))
    }
}

#[derive(Clone)]
struct TurmoilNet;

struct TurmoilListener(TcpListener);

impl Net for TurmoilNet {
    type Stream = TcpStream;
    type Listener = TurmoilListener;

    async fn bind(&self, address: SocketAddr) -> io::Result<TurmoilListener> {
        TcpListener::bind((Ipv4Addr::UNSPECIFIED, address.port())).await.map(TurmoilListener)
    }

    async fn dial(&self, address: SocketAddr) -> io::Result<TcpStream> {
        TcpStream::connect(address).await
    }
}

impl Listener for TurmoilListener {
    type Stream = TcpStream;

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }

    async fn accept(&mut self) -> io::Result<TcpStream> {
        Ok(self.0.accept().await?.0)
    }
}

struct TokioClock(tokio::time::Instant);

impl Clock for TokioClock {
    fn now(&self) -> Now {
        Now { instant: Instant::ZERO.after(self.0.elapsed()), ..Now::default() }
    }

    fn sleep_until(&self, deadline: Instant) -> Sleep {
        Box::pin(tokio::time::sleep_until(self.0 + deadline.since(Instant::ZERO)))
    }
}

/// Files in memory, whose syncs take as long as in a drill.
#[derive(Default)]
struct Memory(BTreeMap<&'static str, Vec<u8>>);

impl Disk for Memory {
    fn path(&self) -> &Path {
        Path::new("memory")
    }

    async fn read(&mut self, name: &'static str) -> io::Result<Vec<u8>> {
        self.0.get(name).cloned().ok_or(io::ErrorKind::NotFound.into())
    }

    async fn write(&mut self, name: &'static str, offset: u64, bytes: Vec<u8>) -> io::Result<()> {
        let file = self.0.entry(name).or_default();
        assert_eq!(offset, file.len() as u64, "without faults, the driver only appends");
        file.extend(bytes);
        Ok(())
    }

    async fn truncate(&mut self, _: &'static str, _: u64) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    async fn sync(&mut self, _: &'static str) -> io::Result<()> {
        self.sync_directory().await
    }

    async fn rename(&mut self, from: &'static str, to: &'static str) -> io::Result<()> {
        let file = self.0.remove(from).ok_or(io::ErrorKind::NotFound)?;
        self.0.insert(to, file);
        Ok(())
    }

    async fn remove(&mut self, name: &'static str) -> io::Result<()> {
        self.0.remove(name).map(drop).ok_or(io::ErrorKind::NotFound.into())
    }

    async fn sync_directory(&mut self) -> io::Result<()> {
        tokio::time::sleep(Duration::from_millis(10)).await;
        Ok(())
    }
}

fn on_bare_turmoil(interval: Duration, seed: u64, lasts: Duration) {
    let mut sim = turmoil::Builder::new()
        .rng_seed(seed)
        .min_message_latency(Duration::from_millis(1))
        .max_message_latency(Duration::from_millis(5))
        .build();

    for host in 1..=3 {
        sim.host(Ipv4Addr::new(10, 0, 0, host), move || async move {
            let config =
                Config::new(&host.to_string(), (1..=3).map(|peer| format!("{peer}=10.0.0.{peer}:7000")))?;
            let clock = TokioClock(tokio::time::Instant::now());
            let environment = Environment::new(
                TurmoilNet,
                Memory::default(),
                clock,
                Seed::from_u64(seed).fork_index("host", host.into()),
            );

            let (driver, _) =
                Driver::start(config, environment, Postcard, |startup| Node::new(startup, interval)).await?;
            driver.run().await?;
            Ok(())
        });
    }

    while sim.elapsed() < lasts {
        sim.step().expect("no host fails");
    }
}

fn on_firedrill(engine: &str, interval: Duration, seed: u64, lasts: Duration) {
    let text =
        format!("engine = '{engine}'\nseed = {seed}\ntime_limit = '{}s'\nnodes.count = 3", lasts.as_secs());
    let no_includes = |_: &Path| Err(io::ErrorKind::NotFound.into());
    let drill = DrillSpec::parse(
        &text,
        Path::new("compare.toml"),
        &no_includes,
        Words::<Replicas>::of_system().dialect(),
    );

    let outcome =
        run_drill(&Replicas(interval), &drill.expect("a drill"), Options::default()).expect("it runs");
    assert!(outcome.violation.is_none());
}

fn main() {
    let engine = std::env::args().nth(1).expect("an engine");
    let numbers: Vec<u64> =
        std::env::args().skip(2).map(|argument| argument.parse().expect("a number")).collect();
    let [interval_ms, seeds, seconds] = numbers[..] else { panic!("three numbers follow the engine") };

    let interval = Duration::from_millis(interval_ms);
    let lasts = Duration::from_secs(seconds);
    for seed in 0..seeds {
        if engine == "bare" {
            on_bare_turmoil(interval, seed, lasts);
        } else {
            on_firedrill(&engine, interval, seed, lasts);
        }
    }

    let expected = 2 * seeds * seconds * 1_000 / interval_ms;
    assert!(ACKNOWLEDGED.load(Ordering::Relaxed) * 10 >= expected * 9, "each engine does the same work");
}
