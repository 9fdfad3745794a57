//! A machine that does what its requests say, and a cluster of it on loopback.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use firedrill_driver::{
    Config, Directory, Disk, Driver, Environment, Error, Handle, Net, Postcard, SystemClock, TokioNet,
};
use firedrill_machine::{Effects, Input, Instant, Machine, Now, RequestId, Seed, Startup, WriteId, Written};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// Only a failing test waits this long.
const PATIENCE: Duration = Duration::from_secs(60);

pub(crate) enum Command {
    Send(usize, Vec<u8>),
    /// Answered when the last of these records has completed.
    Persist(Vec<Vec<u8>>),
    Checkpoint(Vec<Vec<u8>>),
    Sleep(Duration),
    Id,
}

#[derive(Debug, PartialEq)]
pub(crate) enum Answer {
    Done,
    Written(Written),
    Id(RequestId),
}

pub(crate) struct Puppet {
    hosts: Vec<SocketAddr>,
    pub(crate) boot: u32,
    pub(crate) recovered: Vec<Vec<u8>>,
    writes: u64,
    writing: BTreeMap<WriteId, RequestId>,
    sleeper: Option<(Instant, RequestId)>,
}

impl Puppet {
    pub(crate) fn new(startup: &Startup<'_, Vec<u8>>) -> Self {
        Self {
            hosts: startup.hosts.to_vec(),
            boot: startup.boot,
            recovered: startup.recovered.to_vec(),
            writes: 0,
            writing: BTreeMap::new(),
            sleeper: None,
        }
    }

    fn next_write(&mut self) -> WriteId {
        self.writes += 1;
        WriteId(self.writes)
    }
}

impl Machine for Puppet {
    type Message = Vec<u8>;
    type Request = Command;
    type Response = Answer;
    type Record = Vec<u8>;
    /// A message, with the position of its sender.
    type Event = (usize, Vec<u8>);

    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        match input {
            Input::Boot => {}
            Input::Deliver { from, message } => effects.event((from.host().0, message)),
            Input::Wake => {
                let (deadline, id) = self.sleeper.take().expect("only a sleeper is woken");
                assert!(now.instant >= deadline, "woken early");
                effects.respond(id, Answer::Done);
            }
            Input::Persisted(write, written) => {
                if let Some(id) = self.writing.remove(&write) {
                    effects.respond(id, Answer::Written(written));
                }
            }
            Input::Request { id, request } => match request {
                Command::Id => effects.respond(id, Answer::Id(id)),
                Command::Sleep(span) => self.sleeper = Some((now.instant.after(span), id)),
                Command::Send(to, message) => {
                    effects.send(self.hosts[to], message);
                    effects.respond(id, Answer::Done);
                }
                Command::Persist(records) => {
                    records.into_iter().for_each(|record| effects.persist(self.next_write(), record));
                    self.writing.insert(WriteId(self.writes), id);
                }
                Command::Checkpoint(records) => {
                    effects.checkpoint(self.next_write(), records);
                    self.writing.insert(WriteId(self.writes), id);
                }
            },
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        self.sleeper.map(|(deadline, _)| deadline)
    }

    fn stop(&mut self, _: Now, effects: &mut Effects<Self>) {
        effects.send(self.hosts[0], b"goodbye".to_vec());
        effects.persist(self.next_write(), b"stopped".to_vec());
        effects.depart();
    }
}

/// Real TCP on a port that the test keeps bound, so that no other test takes it between two starts.
#[derive(Clone)]
struct ReservedPort(Arc<std::net::TcpListener>);

impl Net for ReservedPort {
    type Stream = TcpStream;
    type Listener = TcpListener;

    async fn bind(&self, _: SocketAddr) -> io::Result<TcpListener> {
        self.0.set_nonblocking(true)?;
        TcpListener::from_std(self.0.try_clone()?)
    }

    async fn dial(&self, address: SocketAddr) -> io::Result<TcpStream> {
        TokioNet.dial(address).await
    }

    async fn look_up(&self, name: &str) -> io::Result<Vec<SocketAddr>> {
        TokioNet.look_up(name).await
    }
}

pub(crate) struct Cluster {
    folder: PathBuf,
    ports: Vec<ReservedPort>,
    starts: std::cell::Cell<u64>,
}

pub(crate) struct Node {
    pub(crate) handle: Handle<Puppet>,
    pub(crate) running: JoinHandle<Result<Puppet, Error>>,
    received: mpsc::UnboundedReceiver<(usize, Vec<u8>)>,
}

impl Cluster {
    pub(crate) fn new(test: &str, size: usize) -> Self {
        let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("driver").join(test);
        let _ = std::fs::remove_dir_all(&folder);

        let reserve =
            |_| ReservedPort(Arc::new(std::net::TcpListener::bind("127.0.0.1:0").expect("a port is free")));
        Self { folder, ports: (0..size).map(reserve).collect(), starts: 0.into() }
    }

    pub(crate) fn address(&self, node: usize) -> SocketAddr {
        self.ports[node].0.local_addr().expect("it is bound")
    }

    pub(crate) fn directory(&self, node: usize) -> PathBuf {
        self.folder.join(node.to_string())
    }

    pub(crate) fn config(&self, node: usize) -> Config {
        let peers = (0..self.ports.len()).map(|peer| format!("n{peer}={}", self.address(peer)));
        Config::new(&format!("n{node}"), peers).expect("the peers are valid")
    }

    pub(crate) async fn start(&self, node: usize) -> Node {
        self.start_with(node, self.config(node)).await
    }

    pub(crate) async fn start_with(&self, node: usize, config: Config) -> Node {
        self.try_start(node, config, self.disk(node).await).await.expect("it starts")
    }

    /// The last process of this node may still be in a blocking call, which holds the lock.
    pub(crate) async fn disk(&self, node: usize) -> Directory {
        soon(async {
            loop {
                match Directory::open(self.directory(node)) {
                    Err(Error::Locked(_)) => tokio::time::sleep(Duration::from_millis(1)).await,
                    opened => return opened.expect("the directory opens"),
                }
            }
        })
        .await
    }

    pub(crate) async fn try_start(
        &self,
        node: usize,
        config: Config,
        disk: impl Disk,
    ) -> Result<Node, Error> {
        let seed = Seed::from_u64(self.starts.replace(self.starts.get() + 1));
        let environment = Environment::new(self.ports[node].clone(), disk, SystemClock::default(), seed);
        let (driver, handle) = Driver::start(config, environment, Postcard, Puppet::new).await?;

        let (report, received) = mpsc::unbounded_channel();
        let running = tokio::spawn(driver.run_with(move |event| drop(report.send(event))));
        Ok(Node { handle, running, received })
    }
}

impl Node {
    pub(crate) async fn ask(&self, command: Command) -> Answer {
        soon(self.handle.request(command)).await.expect("the node runs")
    }

    pub(crate) async fn send(&self, to: usize, message: &[u8]) {
        self.ask(Command::Send(to, message.to_vec())).await;
    }

    pub(crate) async fn persist(&self, record: &[u8]) -> Answer {
        self.ask(Command::Persist(vec![record.to_vec()])).await
    }

    pub(crate) async fn receive(&mut self) -> (usize, Vec<u8>) {
        soon(self.received.recv()).await.expect("the node runs")
    }

    /// Ends the driver without a word to its machine.
    pub(crate) async fn crash(self) {
        self.running.abort();
        let _cancelled = self.running.await;
    }

    pub(crate) async fn stop(self) -> Puppet {
        self.handle.stop();
        soon(self.running).await.expect("it does not panic").expect("it stops cleanly")
    }
}

pub(crate) async fn soon<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(PATIENCE, future).await.expect("it happens")
}
