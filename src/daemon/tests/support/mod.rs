//! Real `firedrilld` processes, and just enough HTTP to talk to them.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::io::{BufRead as _, BufReader, ErrorKind, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use serde_json::Value;
use sqlx::{AssertSqlSafe, Connection as _};

/// Long enough for a busy machine; whoever waits for it has failed.
pub(crate) const PATIENCE: Duration = Duration::from_secs(15);
/// P of [`cluster_env`].
pub(crate) const PUSH: Duration = Duration::from_millis(50);
/// S of [`cluster_env`].
pub(crate) const SUSPICION: Duration = Duration::from_millis(250);
/// The folder that stands for `~/.local/state` in the directory of a test.
pub(crate) const STATE_HOME: &str = "state-home";
pub(crate) const SECRET: &str = "never-to-be-seen-in-any-log";
/// The token of a node with [`SECRET`] that has none configured: HMAC-SHA-256 of `firedrill admin token`, computed with Python.
pub(crate) const OWN_TOKEN: &str = "87dcd6ae741951f360a523dcd7f8d4d2b2b216337fb4b995a5691a27b8e19177";

#[expect(clippy::disallowed_methods, reason = "a test of real processes measures real time")]
pub(crate) fn now() -> Instant {
    Instant::now()
}

/// Polls until `found`; panics with `what` when patience runs out.
pub(crate) fn eventually<T>(what: &str, mut found: impl FnMut() -> Option<T>) -> T {
    let start = now();
    loop {
        if let Some(found) = found() {
            return found;
        }
        assert!(start.elapsed() < PATIENCE, "waited {PATIENCE:?} in vain: {what}");
        std::thread::sleep(Duration::from_millis(3));
    }
}

/// `firedrilld` in an empty directory of its own, with none of this process's environment.
pub(crate) fn firedrilld(name: &str) -> Command {
    firedrilld_in(&scratch(name))
}

/// `firedrilld` in this directory, which also has its default state folders, with none of this process's environment.
pub(crate) fn firedrilld_in(dir: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_firedrilld"));
    command.env_clear().env("XDG_STATE_HOME", dir.join(STATE_HOME)).current_dir(dir).stdin(Stdio::null());
    command
}

/// The directory of [`scratch`], as it is.
pub(crate) fn scratched(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(name)
}

/// An empty directory for one test.
pub(crate) fn scratch(name: &str) -> PathBuf {
    let dir = scratched(name);
    let _ = std::fs::remove_dir_all(&dir);
    std::fs::create_dir_all(&dir).unwrap();
    dir
}

/// The environment of a node with short intervals on free ports.
pub(crate) fn cluster_env(node_id: &str, seed_peers: &[SocketAddr]) -> Vec<(&'static str, String)> {
    let seed_peers: Vec<String> = seed_peers.iter().map(SocketAddr::to_string).collect();
    vec![
        ("FIREDRILL_CLUSTER__ENABLED", "true".to_owned()),
        ("FIREDRILL_CLUSTER__SECRET", SECRET.to_owned()),
        ("FIREDRILL_CLUSTER__NODE_ID", node_id.to_owned()),
        ("FIREDRILL_CLUSTER__SEED_PEERS", seed_peers.join(",")),
        ("FIREDRILL_CLUSTER__PUSH_INTERVAL_MS", "50".to_owned()),
        ("FIREDRILL_CLUSTER__SUSPICION_TIMEOUT_MS", "250".to_owned()),
    ]
}

/// A running daemon, killed when dropped.
pub(crate) struct Daemon {
    child: Child,
    pub(crate) cluster: SocketAddr,
    pub(crate) admin: SocketAddr,
    log: Arc<Mutex<Vec<String>>>,
    /// From the file that its log names, if it has a token of its own.
    token: Option<String>,
}

impl Daemon {
    /// Starts a node configured by environment alone.
    pub(crate) fn start(test: &str, node_id: &str, seed_peers: &[SocketAddr]) -> Self {
        let mut command = firedrilld(&format!("{test}-{node_id}"));
        command.envs(cluster_env(node_id, seed_peers));
        Self::spawn(command)
    }

    /// Starts a command and waits until it listens.
    pub(crate) fn spawn(command: Command) -> Self {
        Self::try_spawn(command).unwrap_or_else(|why| panic!("{why}"))
    }

    /// The same for a node that may refuse to start. The error has its log.
    pub(crate) fn try_spawn(mut command: Command) -> Result<Self, String> {
        command.args(["--log-format", "json"]).stdout(Stdio::null()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let lines = BufReader::new(child.stderr.take().unwrap()).lines();
        let log = Arc::new(Mutex::new(Vec::new()));
        let written = Arc::clone(&log);
        let reader = std::thread::spawn(move || {
            for line in lines.map_while(Result::ok) {
                written.lock().unwrap().push(line);
            }
        });
        let listening = eventually("the daemon listens", || {
            if let Some(status) = child.try_wait().unwrap() {
                return reader
                    .is_finished()
                    .then(|| Err(format!("it ended with {status}: {}", log.lock().unwrap().join("\n"))));
            }
            let log = log.lock().unwrap();
            let fields =
                |line: &String| serde_json::from_str::<Value>(line).ok().map(|line| line["fields"].clone());
            log.iter().filter_map(fields).find(|fields| fields["message"] == "listening").map(Ok)
        })?;
        let addr = |key: &str| listening[key].as_str().unwrap().parse().unwrap();
        let (cluster, admin) = (addr("cluster_addr"), addr("admin_addr"));

        let token_file = |line: &String| {
            Some(serde_json::from_str::<Value>(line).ok()?["fields"]["token_file"].as_str()?.to_owned())
        };
        let token_file = log.lock().unwrap().iter().find_map(token_file);
        let in_directory = |file| command.get_current_dir().unwrap_or(Path::new(".")).join(file);
        let token =
            token_file.map(|file| std::fs::read_to_string(in_directory(file)).unwrap().trim_end().to_owned());
        Ok(Self { child, cluster, admin, log, token })
    }

    pub(crate) fn get(&self, path: &str) -> Answer {
        request(self.admin, "GET", path)
    }

    pub(crate) fn post(&self, path: &str) -> Answer {
        self.send("POST", path, b"")
    }

    /// A request with a JSON body.
    pub(crate) fn post_json(&self, path: &str, body: &Value) -> Answer {
        self.send("POST", path, body.to_string().as_bytes())
    }

    /// A request with the node's own token, if it has one.
    pub(crate) fn send(&self, method: &str, path: &str, body: &[u8]) -> Answer {
        let bearer = self.token.as_ref().map(|token| format!("Bearer {token}"));
        let header = bearer.as_ref().map(|bearer| ("Authorization", bearer.as_bytes()));
        send(self.admin, method, path, header.as_slice(), body).unwrap()
    }

    /// The ids in its view, itself first.
    pub(crate) fn ids(&self) -> Vec<String> {
        let members = self.get("/members").json()["members"].clone();
        members.as_array().unwrap().iter().map(|member| member["id"].as_str().unwrap().to_owned()).collect()
    }

    /// The value of a series in its metrics.
    pub(crate) fn metric(&self, series: &str) -> u64 {
        let text = self.get("/metrics").body;
        let value = text.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' '));
        value.unwrap_or_else(|| panic!("{series} is not in\n{text}")).parse().unwrap()
    }

    /// Waits until its log has this text.
    pub(crate) fn logs(&self, text: &str) {
        eventually(&format!("the log says {text:?}"), || self.log().contains(text).then_some(()));
    }

    /// Stops it gracefully.
    pub(crate) fn stop(mut self) {
        self.signal("TERM");
        assert!(self.wait().success(), "{}", self.log());
    }

    pub(crate) fn signal(&self, name: &str) {
        // A minimal system has `kill` only as a shell built-in.
        let sent = Command::new("sh").args(["-c", &format!("kill -{name} {}", self.child.id())]).status();
        assert!(sent.unwrap().success());
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Waits until it has ended.
    pub(crate) fn wait(&mut self) -> ExitStatus {
        eventually("the daemon ends", || self.child.try_wait().unwrap())
    }

    /// Everything it has logged so far.
    pub(crate) fn log(&self) -> String {
        self.log.lock().unwrap().join("\n")
    }
}

impl Drop for Daemon {
    #[expect(clippy::print_stderr, reason = "the test harness shows it with the failure")]
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();

        // A failure on a CI runner can be traced only from its output.
        if std::thread::panicking() {
            let log = self.log.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
            eprintln!("The end of the log of the node at {}:", self.admin);
            log[log.len().saturating_sub(20)..].iter().for_each(|line| eprintln!("{line}"));
        }
    }
}

/// The kind of store that a test marked `#[tier::each_store]` runs on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Backend {
    Sqlite,
    Postgres,
}

/// Takes a lock across threads and processes, and holds it until the file is dropped.
pub(crate) fn lock(name: &str) -> std::fs::File {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}.lock"));
    let file = std::fs::File::create(path).unwrap();
    file.lock().unwrap();
    file
}

/// The URL of a new database on the server that `FIREDRILL_TEST_POSTGRES` names.
pub(crate) async fn postgres(name: &str) -> String {
    let server = std::env::var("FIREDRILL_TEST_POSTGRES").expect("run this test under .ci/postgres");
    let mut connection = sqlx::PgConnection::connect(&server).await.unwrap();
    for statement in
        [format!("DROP DATABASE IF EXISTS {name} WITH (FORCE)"), format!("CREATE DATABASE {name}")]
    {
        sqlx::query(AssertSqlSafe(statement)).execute(&mut connection).await.unwrap();
    }
    database(name)
}

/// The url of a database that [`postgres`] made.
pub(crate) fn database(name: &str) -> String {
    let server = std::env::var("FIREDRILL_TEST_POSTGRES").unwrap();
    let (base, query) =
        server.split_once('?').map_or((&*server, String::new()), |(base, query)| (base, format!("?{query}")));
    let base = base.rsplit_once('/').unwrap().0;
    format!("{base}/{name}{query}")
}

/// An address where nobody listens, for a server that has to know its own beforehand. Its port is below those that the
/// system hands out, so no connection and no other server takes it before that one starts.
pub(crate) fn free_addr() -> SocketAddr {
    static TAKEN: AtomicU16 = AtomicU16::new(0);
    // Tests that run in another process begin elsewhere.
    let first = 10_000 + u16::try_from(std::process::id() % 200).unwrap() * 100;
    loop {
        let port = first + TAKEN.fetch_add(1, Ordering::Relaxed);
        if let Ok(listener) = TcpListener::bind(("127.0.0.1", port)) {
            return listener.local_addr().unwrap();
        }
    }
}

/// Runs a command that ends by itself.
pub(crate) fn run(mut command: Command) -> Output {
    command.output().unwrap()
}

/// What a server answered.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) head: String,
    pub(crate) body: String,
}

impl Answer {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    pub(crate) fn parse(text: &str) -> Self {
        let (head, body) = text.split_once("\r\n\r\n").unwrap_or_else(|| panic!("no head: {text:?}"));
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        Self { status, head: head.to_lowercase(), body: body.to_owned() }
    }
}

/// The header line with which a POST moves money on a node that has no token configured. Any other node rejects it.
pub(crate) fn own_authorization(method: &str) -> String {
    if method == "POST" { format!("Authorization: Bearer {OWN_TOKEN}\r\n") } else { String::new() }
}

pub(crate) fn request(addr: SocketAddr, method: &str, path: &str) -> Answer {
    let mut begun = Begun::new(addr, method, path);
    begun.finish()
}

/// A request with headers of its own and a body. Also when the server answers before it has read all of that.
pub(crate) fn send(
    addr: SocketAddr,
    method: &str,
    path: &str,
    headers: &[(&str, &[u8])],
    body: &[u8],
) -> std::io::Result<Answer> {
    let mut stream = TcpStream::connect(addr)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    let mut bytes = format!(
        "{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: {}\r\n",
        body.len()
    )
    .into_bytes();
    if !headers.iter().any(|(name, _)| name.eq_ignore_ascii_case("authorization")) {
        bytes.extend_from_slice(own_authorization(method).as_bytes());
    }
    for (name, value) in headers {
        bytes.extend_from_slice(format!("{name}: ").as_bytes());
        bytes.extend_from_slice(value);
        bytes.extend_from_slice(b"\r\n");
    }
    bytes.extend_from_slice(b"\r\n");
    bytes.extend_from_slice(body);
    let sent = stream.write_all(&bytes);
    let mut text = String::new();
    match (read_response(&mut stream, &mut text), sent) {
        (_, _) if text.contains("\r\n\r\n") => Ok(Answer::parse(&text)),
        (Err(why), _) | (Ok(_), Err(why)) => Err(why),
        (Ok(_), Ok(())) => Err(std::io::ErrorKind::UnexpectedEof.into()),
    }
}

/// Reads to the end. A large request can outlast [`PATIENCE`] on a busy machine, so this waits while the node completes store requests.
pub(crate) fn read_response(stream: &mut TcpStream, text: &mut String) -> std::io::Result<usize> {
    // Background work is progress too, and must not keep a test waiting for ever.
    const EXTENSIONS_MAX: usize = 20;

    let mut progress = None;
    for _ in 0..EXTENSIONS_MAX {
        let timeout = match stream.read_to_string(text) {
            Err(why) if matches!(why.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => why,
            result => return result,
        };

        let latest = Some(store_requests(stream.peer_addr()?)?);
        if latest == progress {
            return Err(timeout);
        }
        progress = latest;
    }
    stream.read_to_string(text)
}

/// The lines of a node's metrics that count its store requests.
fn store_requests(addr: SocketAddr) -> std::io::Result<String> {
    let Begun(mut stream) = Begun::new(addr, "GET", "/metrics");
    stream.write_all(b"\r\n")?;

    let metrics = std::io::read_to_string(stream)?;
    Ok(metrics.lines().filter(|line| line.starts_with("firedrill_netting_store_requests_total")).collect())
}

/// A request whose last line has not been sent.
pub(crate) struct Begun(TcpStream);

impl Begun {
    pub(crate) fn new(addr: SocketAddr, method: &str, path: &str) -> Self {
        let mut stream = TcpStream::connect(addr).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        write!(stream, "{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n").unwrap();
        stream.write_all(own_authorization(method).as_bytes()).unwrap();
        Self(stream)
    }

    pub(crate) fn finish(&mut self) -> Answer {
        self.0.write_all(b"\r\n").unwrap();
        let mut text = String::new();
        read_response(&mut self.0, &mut text).unwrap();
        Answer::parse(&text)
    }
}
