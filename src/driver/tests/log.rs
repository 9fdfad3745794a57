//! Records on a real directory, whose calls can be made to fail.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::{fs, io};

use firedrill_driver::{Directory, Disk, Error, RequestError};
use firedrill_machine::Written;

use crate::support::{Answer, Cluster, Command, Node, soon};

const DURABLE: Answer = Answer::Written(Written::Durable);
const REFUSED: Answer = Answer::Written(Written::Refused);

#[derive(Default)]
struct Script {
    /// The next call with this name fails. A write stores its first half.
    fails_next: Option<&'static str>,
    calls: Vec<String>,
}

#[derive(Clone, Default)]
struct Faults(Arc<Mutex<Script>>);

impl Faults {
    fn fail_next(&self, call: &'static str) {
        self.0.lock().expect("no panic").fails_next = Some(call);
    }

    fn take_calls(&self) -> Vec<String> {
        std::mem::take(&mut self.0.lock().expect("no panic").calls)
    }

    fn call(&self, call: &'static str, name: &str) -> io::Result<()> {
        let mut script = self.0.lock().expect("no panic");
        script.calls.push(format!("{call} {name}"));
        script
            .fails_next
            .take_if(|failing| *failing == call)
            .map_or(Ok(()), |_| Err(io::ErrorKind::StorageFull.into()))
    }
}

struct FaultyDisk(Directory, Faults);

impl Disk for FaultyDisk {
    fn path(&self) -> &Path {
        self.0.path()
    }

    async fn read(&mut self, name: &'static str) -> io::Result<Vec<u8>> {
        self.0.read(name).await
    }

    async fn write(&mut self, name: &'static str, offset: u64, mut bytes: Vec<u8>) -> io::Result<()> {
        let outcome = self.1.call("write", name);
        if outcome.is_err() {
            bytes.truncate(bytes.len() / 2);
        }
        self.0.write(name, offset, bytes).await.and(outcome)
    }

    async fn truncate(&mut self, name: &'static str, length: u64) -> io::Result<()> {
        self.1.call("truncate", name)?;
        self.0.truncate(name, length).await
    }

    async fn sync(&mut self, name: &'static str) -> io::Result<()> {
        self.1.call("sync", name)?;
        self.0.sync(name).await
    }

    async fn rename(&mut self, from: &'static str, to: &'static str) -> io::Result<()> {
        self.1.call("rename", from)?;
        self.0.rename(from, to).await
    }

    async fn remove(&mut self, name: &'static str) -> io::Result<()> {
        self.0.remove(name).await
    }

    async fn sync_directory(&mut self) -> io::Result<()> {
        self.1.call("sync", "directory")?;
        self.0.sync_directory().await
    }
}

async fn start_faulty(cluster: &Cluster) -> (Node, Faults) {
    let faults = Faults::default();
    let disk = FaultyDisk(cluster.disk(0).await, faults.clone());
    (cluster.try_start(0, cluster.config(0), disk).await.expect("it starts"), faults)
}

/// Starts and stops the node. Returns the number of that boot and its records.
async fn recover(cluster: &Cluster) -> (u32, String) {
    let machine = cluster.start(0).await.stop().await;
    (machine.boot, String::from_utf8_lossy(&machine.recovered.join(&b' ')).into_owned())
}

async fn refusal(cluster: &Cluster, node: usize) -> Error {
    let log = cluster.directory(0).join("log");
    let before = fs::read(&log).expect("there is a log");

    let started = cluster.try_start(node, cluster.config(node), cluster.disk(0).await).await;
    assert_eq!(fs::read(&log).expect("there is a log"), before, "a refused log stays as it is");
    started.err().expect("it is refused")
}

#[tokio::test]
async fn records_and_checkpoints_survive_restarts() {
    let cluster = Cluster::new("records", 1);
    let node = cluster.start(0).await;
    assert_eq!(node.persist(b"a").await, DURABLE);
    assert_eq!(node.ask(Command::Checkpoint(vec![b"b".to_vec(), b"c".to_vec()])).await, DURABLE);
    assert_eq!(node.persist(b"d").await, DURABLE);
    node.crash().await;

    assert_eq!(recover(&cluster).await, (1, "b c d".to_owned()));
    assert_eq!(recover(&cluster).await, (2, "b c d stopped".to_owned()));

    let node = cluster.start(0).await;
    assert_eq!(node.ask(Command::Checkpoint(Vec::new())).await, DURABLE);
    node.crash().await;
    assert_eq!(recover(&cluster).await, (4, String::new()));
}

#[tokio::test]
async fn a_torn_tail_is_dropped_and_other_damage_is_refused() {
    let cluster = Cluster::new("damage", 2);
    let log = cluster.directory(0).join("log");
    let node = cluster.start(0).await;
    node.persist(b"first").await;
    node.persist(b"second").await;
    node.crash().await;
    let whole = fs::read(&log).unwrap();

    assert!(matches!(refusal(&cluster, 1).await, Error::OtherNode { position: 0, .. }));

    for record in ["first", "second"] {
        let mut damaged = whole.clone();
        damaged[whole.windows(record.len()).position(|bytes| bytes == record.as_bytes()).unwrap()] ^= 1;
        fs::write(&log, damaged).unwrap();
        assert!(matches!(refusal(&cluster, 0).await, Error::Damaged { .. }));
    }

    fs::write(&log, &whole[..whole.len() - 1]).unwrap();
    assert_eq!(recover(&cluster).await, (1, "first".to_owned()));
    assert_eq!(recover(&cluster).await, (2, "first stopped".to_owned()));
}

#[tokio::test]
async fn a_failed_write_is_undone_with_those_that_follow_it_unawares() {
    let cluster = Cluster::new("full", 1);
    let (node, faults) = start_faulty(&cluster).await;
    node.persist(b"kept").await;

    faults.fail_next("write");
    assert_eq!(node.persist(&[b'x'; 2_000]).await, REFUSED);

    // On one thread, the machine takes both requests before the log's task runs.
    faults.fail_next("write");
    let answers = tokio::join!(biased; node.ask(Command::Checkpoint(Vec::new())), node.persist(b"unaware"));
    assert_eq!(answers, (REFUSED, REFUSED));

    assert_eq!(node.persist(b"later").await, DURABLE);
    node.crash().await;
    assert_eq!(recover(&cluster).await.1, "kept later");
}

#[tokio::test]
async fn a_failed_sync_ends_the_driver_and_the_next_one_writes_its_batch_again() {
    let cluster = Cluster::new("sync", 1);
    let (node, faults) = start_faulty(&cluster).await;
    faults.take_calls();

    faults.fail_next("sync");
    assert_eq!(
        node.handle.request(Command::Persist(vec![b"a".to_vec()])).await,
        Err(RequestError::Unanswered)
    );
    assert!(matches!(soon(node.running).await.unwrap(), Err(Error::Sync { .. })));
    assert_eq!(faults.take_calls(), ["write log", "sync log"]);

    let (_node, faults) = start_faulty(&cluster).await;
    assert_eq!(faults.take_calls(), ["sync directory", "write log", "sync log", "write log", "sync log"]);
}

#[tokio::test]
async fn records_of_one_call_share_a_sync_and_a_checkpoint_is_durable_before_its_name() {
    let cluster = Cluster::new("calls", 1);
    let (node, faults) = start_faulty(&cluster).await;
    faults.take_calls();

    node.ask(Command::Persist(vec![vec![1]; 100])).await;
    assert_eq!(faults.take_calls(), ["write log", "sync log"]);

    node.ask(Command::Checkpoint(vec![vec![1]])).await;
    assert_eq!(faults.take_calls(), ["write log.new", "sync log.new", "rename log.new", "sync directory"]);
}

/// Never change this file: every later version has to open it.
#[tokio::test]
async fn a_log_of_format_1_opens() {
    let cluster = Cluster::new("format-1", 1);
    fs::create_dir_all(cluster.directory(0)).unwrap();
    fs::copy(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/format-1.bin"), cluster.directory(0).join("log"))
        .unwrap();

    assert_eq!(recover(&cluster).await, (2, "kept later stopped".to_owned()));
}
