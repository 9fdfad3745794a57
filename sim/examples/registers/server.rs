//! One of three servers. They elect a leader as Raft does, and the leader answers reads under a lease.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::{Duration, Instant, SystemTime};

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{sleep, sleep_until, timeout};
use turmoil::Result;
use turmoil::net::{TcpListener, TcpStream, UdpSocket};

use super::protocol::{Bug, Message, PORT, Request, SERVERS, State, Version};

const HEARTBEAT: Duration = Duration::from_millis(150);
const LEASE: Duration = Duration::from_millis(400);
/// A follower neither votes nor stands for this long after it has heard its leader. That has to outlast the lease.
const LOYALTY: Duration = Duration::from_millis(500);
const REQUEST_TIMEOUT: Duration = Duration::from_millis(300);
const DISK_LATENCY: Duration = Duration::from_millis(10);

/// What a server shares with the test. The term and the state are its disk.
#[derive(Default)]
pub(super) struct Machine {
    pub(super) term: Cell<u64>,
    pub(super) state: RefCell<State>,
    pub(super) is_leader: Cell<bool>,
    /// Whether the state on the disk is being replaced.
    pub(super) is_saving: Cell<bool>,
}

type Answer = oneshot::Sender<Option<u64>>;

#[derive(Default)]
struct Leader {
    /// When each round of replication began.
    rounds: Vec<(Instant, SystemTime)>,
    acknowledged_round: Option<usize>,
    committed: State,
    uncommitted: Vec<State>,
    /// Requests that wait for the lease, and for a version to be committed. Each has its key.
    waiting: Vec<(Version, u64, Answer)>,
}

struct Server {
    index: usize,
    bug: Option<Bug>,
    machine: Rc<Machine>,
    socket: UdpSocket,
    state: State,
    leader: Option<Leader>,
    is_candidate: bool,
    booted_at: SystemTime,
    heard_leader_at: Instant,
    timer: Instant,
}

pub(super) async fn serve(index: usize, machine: Rc<Machine>, bug: Option<Bug>) -> Result {
    let state = machine.state.borrow().clone();
    machine.is_saving.set(false);
    machine.is_leader.set(false);

    let listener = TcpListener::bind(("0.0.0.0", PORT)).await?;
    let (requests_in, mut requests) = mpsc::unbounded_channel();
    let mut server = Server {
        index,
        bug,
        machine,
        socket: UdpSocket::bind(("0.0.0.0", PORT)).await?,
        state,
        leader: None,
        is_candidate: false,
        booted_at: SystemTime::now(),
        // It may have granted a lease just before it crashed.
        heard_leader_at: Instant::now(),
        timer: election_deadline(),
    };

    let mut datagram = [0; 1024];
    loop {
        tokio::select! {
            accepted = listener.accept() => drop(tokio::spawn(talk(accepted?.0, requests_in.clone()))),
            Some((request, answer)) = requests.recv() => server.on_request(request, answer).await?,
            () = sleep_until(server.timer.into()) => server.on_timer().await?,
            received = server.socket.recv_from(&mut datagram) => {
                let (from, term, message) = serde_json::from_slice(&datagram[..received?.0])?;
                server.on_message(from, term, message).await?;
            }
        }

        server.answer_clients();
        server.machine.is_leader.set(server.leader.is_some());
    }
}

/// Serves one request.
async fn talk(stream: TcpStream, requests: mpsc::UnboundedSender<(Request, Answer)>) -> Option<()> {
    let mut lines = BufReader::new(stream).lines();
    let request = serde_json::from_str(&lines.next_line().await.ok()??).ok()?;

    let (answer, answered) = oneshot::channel();
    requests.send((request, answer)).ok()?;
    let value = timeout(REQUEST_TIMEOUT, answered).await.ok()?.ok()?;
    lines.get_mut().write_all(&serde_json::to_vec(&value).ok()?).await.ok()
}

fn election_deadline() -> Instant {
    Instant::now() + LOYALTY + Duration::from_millis(rand::random_range(50..400))
}

impl Server {
    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    async fn on_timer(&mut self) -> Result {
        if self.leader.is_some() {
            return self.replicate().await;
        }

        let uptime = self.booted_at.elapsed();
        let uptime = if self.has(Bug::UptimePanic) { uptime.unwrap() } else { uptime.unwrap_or_default() };
        tracing::info!(?uptime, "standing for election");

        self.enter_term(self.machine.term.get() + 1).await;
        self.is_candidate = true;
        self.timer = election_deadline();
        self.broadcast(&Message::RequestVote(self.state.version)).await
    }

    async fn on_message(&mut self, from: usize, term: u64, message: Message) -> Result {
        if matches!(message, Message::RequestVote(_)) && self.heard_leader_at.elapsed() < LOYALTY {
            return Ok(());
        }

        // A server votes only when it enters a term, and so never twice.
        let is_new_term = term > self.machine.term.get();
        if is_new_term {
            self.enter_term(term).await;
        }

        match message {
            _ if term < self.machine.term.get() => {}
            Message::RequestVote(version) => {
                if is_new_term && (version >= self.state.version || self.has(Bug::StaleCandidate)) {
                    self.timer = election_deadline();
                    self.send(from, &Message::Vote).await?;
                }
            }
            Message::Vote if self.is_candidate => self.take_over().await?,
            Message::Vote => {}
            Message::Replicate { round, state } => {
                if state.version > self.state.version {
                    self.state = state;
                    self.save().await;
                }

                self.is_candidate = false;
                self.heard_leader_at = Instant::now();
                self.timer = election_deadline();
                self.send(from, &Message::Acknowledge { round, version: self.state.version }).await?;
            }
            Message::Acknowledge { round, version } => {
                // The leader and one follower are a majority.
                if let Some(leader) = &mut self.leader {
                    for state in leader.uncommitted.extract_if(.., |state| state.version <= version) {
                        leader.committed = state;
                    }
                    leader.acknowledged_round = leader.acknowledged_round.max(Some(round));
                }
            }
        }
        Ok(())
    }

    async fn enter_term(&mut self, term: u64) {
        self.leader = None;
        self.is_candidate = false;
        self.machine.is_leader.set(false);

        sleep(DISK_LATENCY).await;
        self.machine.term.set(term);
    }

    async fn take_over(&mut self) -> Result {
        tracing::info!(term = self.machine.term.get(), "became the leader");
        self.is_candidate = false;
        self.leader = Some(Leader::default());

        self.state.version.0 = self.machine.term.get();
        self.propose().await
    }

    async fn propose(&mut self) -> Result {
        self.save().await;
        if let Some(leader) = &mut self.leader {
            leader.uncommitted.push(self.state.clone());
        }
        self.replicate().await
    }

    async fn on_request(&mut self, request: Request, answer: Answer) -> Result {
        if let Request::Write { key, value, client, number } = request
            && self.leader.is_some()
            && (self.state.sessions.get(&client) < Some(&number) || self.has(Bug::DuplicateWrite))
        {
            self.state.registers.insert(key, value);
            self.state.sessions.insert(client, number);
            self.state.version.1 += 1;
            self.propose().await?;
        }

        let (key, version) = match request {
            Request::Write { key, .. } if !self.has(Bug::EarlyAcknowledgement) => (key, self.state.version),
            Request::Write { key, .. } | Request::Read { key } => (key, Version::default()),
        };
        if let Some(leader) = &mut self.leader {
            leader.waiting.push((version, key, answer));
        }
        Ok(())
    }

    fn answer_clients(&mut self) {
        let Some(leader) = &mut self.leader else { return };
        let Some((began, began_on_wall)) = leader.acknowledged_round.map(|round| leader.rounds[round]) else {
            return;
        };

        let has_lease = match self.bug {
            Some(Bug::StaleLeader) => true,
            Some(Bug::WallClockLease) => SystemTime::now() < began_on_wall + LEASE,
            _ => began.elapsed() < LEASE,
        };
        for (_, key, answer) in
            leader.waiting.extract_if(.., |(version, ..)| has_lease && *version <= leader.committed.version)
        {
            // The request may have timed out.
            let _ = answer.send(leader.committed.registers.get(&key).copied());
        }
    }

    async fn save(&self) {
        if self.has(Bug::LazySave) && !self.state.version.1.is_multiple_of(4) {
            return;
        }

        self.machine.is_saving.set(true);
        if self.has(Bug::TornSave) {
            sleep(DISK_LATENCY).await;
            self.machine.state.borrow_mut().version = self.state.version;
        }

        tracing::info!(version = ?self.state.version, "saving the registers");
        sleep(DISK_LATENCY).await;
        self.machine.state.replace(self.state.clone());
        self.machine.is_saving.set(false);
    }

    async fn replicate(&mut self) -> Result {
        let Some(leader) = &mut self.leader else { return Ok(()) };
        let round = leader.rounds.len();
        leader.rounds.push((Instant::now(), SystemTime::now()));

        self.timer = Instant::now() + HEARTBEAT;
        self.broadcast(&Message::Replicate { round, state: self.state.clone() }).await
    }

    async fn broadcast(&self, message: &Message) -> Result {
        for peer in (0..SERVERS.len()).filter(|peer| *peer != self.index) {
            self.send(peer, message).await?;
        }
        Ok(())
    }

    async fn send(&self, peer: usize, message: &Message) -> Result {
        let datagram = serde_json::to_vec(&(self.index, self.machine.term.get(), message))?;
        self.socket.send_to(&datagram, (SERVERS[peer], PORT)).await?;
        Ok(())
    }
}
