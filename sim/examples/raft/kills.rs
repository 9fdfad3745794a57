//! Three real processes on loopback keep every acknowledged write through 200 `kill -9`s.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use firedrill::clients::{Answer, Call, Operation};
use firedrill::{HostIx, Seed};

const NODES: usize = 3;
const KILLS: usize = 200;
const CLIENTS: usize = 4;
/// The writes to one key, before all clients move to the next. A final read notices the loss of a key's last write.
const WRITES_PER_KEY: u64 = 4;

struct Cluster {
    folder: PathBuf,
    peer_addresses: Vec<SocketAddr>,
    client_addresses: Vec<SocketAddr>,
    began: Instant,
}

/// Kills its process when it is dropped, also if the test fails.
struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[expect(clippy::disallowed_methods, reason = "these are real processes")]
fn real_time() -> Instant {
    Instant::now()
}

impl Cluster {
    fn new() -> Self {
        let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("kills");
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).unwrap();

        // Below the ephemeral ports, so that no connection takes one while its node is down.
        let mut free = (21_000..22_000)
            .filter_map(|port| TcpListener::bind(("127.0.0.1", port)).ok()?.local_addr().ok());
        let peer_addresses = free.by_ref().take(NODES).collect();
        let client_addresses = free.take(NODES).collect();
        Self { folder, peer_addresses, client_addresses, began: real_time() }
    }

    fn start(&self, node: usize) -> Process {
        let log = fs::File::options()
            .create(true)
            .append(true)
            .open(self.folder.join(format!("{node}.txt")))
            .unwrap();
        let peers =
            self.peer_addresses.iter().enumerate().map(|(peer, address)| format!("n{peer}={address}"));

        let mut command = Command::new(env!("CARGO_BIN_EXE_node"));
        command
            .arg(format!("n{node}"))
            .arg(self.folder.join(node.to_string()))
            .arg(self.client_addresses[node].to_string());
        Process(command.args(peers).env("CLUSTER_SECRET", "only for this test").stderr(log).spawn().unwrap())
    }

    fn now(&self) -> firedrill::Instant {
        firedrill::Instant::ZERO.after(self.began.elapsed())
    }

    /// Asks one node after another until a request may have had an effect.
    fn perform(&self, client: usize, node: &mut usize, call: Call) -> Operation {
        let line = match call {
            Call::Write(key, value) => format!("write {key} {value}\n"),
            Call::Read(key) => format!("read {key}\n"),
        };

        for _ in 0..10_000 {
            let asked = self.now();
            if let Ok(stream) = TcpStream::connect(self.client_addresses[*node]) {
                let answer = exchange(stream, &line).unwrap_or(Answer::Unknown);
                if answer != Answer::Refused {
                    return Operation {
                        client,
                        host: HostIx(*node),
                        call,
                        asked,
                        answer: Some((self.now(), answer)),
                    };
                }
            }
            *node = (*node + 1) % NODES;
            thread::sleep(Duration::from_millis(5));
        }
        panic!("no node leads; their logs are in {}", self.folder.display())
    }
}

fn exchange(mut stream: TcpStream, request: &str) -> io::Result<Answer> {
    stream.write_all(request.as_bytes())?;
    let mut line = String::new();
    BufReader::new(stream).read_line(&mut line)?;

    Ok(match line.as_str() {
        "written\n" => Answer::Written,
        "nothing\n" => Answer::Value(None),
        "error: not the leader\n" => Answer::Refused,
        _ => {
            let value = line.strip_prefix("value ").and_then(|rest| rest.strip_suffix('\n')?.parse().ok());
            value.map_or(Answer::Unknown, |value| Answer::Value(Some(value)))
        }
    })
}

fn is_known(operation: &Operation) -> bool {
    !matches!(operation.answer, Some((_, Answer::Unknown)))
}

fn load(cluster: &Cluster, mut client: usize, writes: &AtomicU64, is_over: &AtomicBool) -> Vec<Operation> {
    let mut history = Vec::new();
    let mut node = 0;

    while !is_over.load(Ordering::Relaxed) {
        let value = writes.fetch_add(1, Ordering::Relaxed);
        let key = value / WRITES_PER_KEY;

        for call in [Call::Write(key, value), Call::Read(key)] {
            let operation = cluster.perform(client, &mut node, call);
            // A request with an unknown outcome stays open, so the client goes on under another number.
            client += if is_known(&operation) { 0 } else { CLIENTS };
            history.push(operation);
        }
        thread::sleep(Duration::from_millis(10));
    }
    history
}

/// Kills one node after another, and sometimes all at once.
fn kill_repeatedly(cluster: &Cluster, processes: &mut [Process], writes: &AtomicU64) {
    let mut rng = Seed::from_u64(1).rng();

    for _ in 0..KILLS {
        // Each kill meets a cluster that is working again.
        let before = writes.load(Ordering::Relaxed);
        let waited_from = real_time();
        while writes.load(Ordering::Relaxed) < before + 3 * CLIENTS as u64 {
            assert!(waited_from.elapsed() < Duration::from_secs(120), "the cluster does not recover");
            thread::sleep(Duration::from_millis(1));
        }
        thread::sleep(Duration::from_millis(rng.between(0, 100)));

        let victim = usize::try_from(rng.between(0, NODES as u64)).unwrap();
        let victims = if victim == NODES { 0..NODES } else { victim..victim + 1 };
        for Process(child) in &mut processes[victims.clone()] {
            assert_eq!(
                child.try_wait().unwrap(),
                None,
                "a node has exited; its log is in {}",
                cluster.folder.display()
            );
            child.kill().unwrap();
        }
        for node in victims {
            processes[node].0.wait().unwrap();
            processes[node] = cluster.start(node);
        }
    }
}

#[test]
#[ignore = "takes minutes of real time"]
fn acknowledged_writes_survive_kills() {
    let cluster = Cluster::new();
    let mut processes: Vec<Process> = (0..NODES).map(|node| cluster.start(node)).collect();
    let writes = AtomicU64::new(0);
    let is_over = AtomicBool::new(false);

    let mut history: Vec<Operation> = thread::scope(|scope| {
        let (cluster, writes, is_over) = (&cluster, &writes, &is_over);
        let clients: Vec<_> =
            (0..CLIENTS).map(|client| scope.spawn(move || load(cluster, client, writes, is_over))).collect();

        let killed = scope.spawn(|| kill_repeatedly(cluster, &mut processes, writes)).join();
        is_over.store(true, Ordering::Relaxed);
        killed.unwrap();
        clients.into_iter().flat_map(|client| client.join().unwrap()).collect()
    });

    // What the final reads find has come from the disks.
    processes.clear();
    processes.extend((0..NODES).map(|node| cluster.start(node)));

    let reader = history.iter().map(|operation| operation.client).max().unwrap() + 1;
    let mut node = 0;
    for key in 0..=writes.load(Ordering::Relaxed) / WRITES_PER_KEY {
        let read = std::iter::repeat_with(|| cluster.perform(reader, &mut node, Call::Read(key)))
            .take(10)
            .find(is_known);
        history.push(read.expect("a final read is answered"));
    }

    history.sort_by_key(|operation| operation.asked);
    let acknowledged =
        history.iter().filter(|operation| matches!(operation.answer, Some((_, Answer::Written)))).count();
    let unknown = history.iter().filter(|operation| !is_known(operation)).count();
    println!(
        "{} operations: {acknowledged} acknowledged writes, and {unknown} with an unknown outcome",
        history.len()
    );

    assert!(acknowledged > 5 * KILLS && unknown > 0, "the kills have not met the load");
    let name = |host: HostIx| format!("n{}", host.0);
    if let Err(found) = firedrill::clients::check(&history, &name) {
        history
            .iter()
            .filter(|operation| operation.call.key() == found.key)
            .for_each(|operation| println!("{operation:?}"));
        panic!("{}, but {}", found.fact, found.but);
    }

    // The checker notices a loss in this very history.
    let last_seen = history
        .iter_mut()
        .rfind(|operation| matches!(operation.answer, Some((_, Answer::Value(Some(_))))))
        .unwrap();
    last_seen.answer = Some((cluster.now(), Answer::Value(None)));
    assert!(firedrill::clients::check(&history, &name).is_err());
}
