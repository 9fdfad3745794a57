//! The clients of a run: each asks, waits for an answer, and asks again.
//!
//! A client that is refused, or gives up waiting, asks the next node, and comes back to its own after some answers: a node that
//! has restarted is used again. Once faults are over, every node has to answer somebody again if it ever did: clients ask those that
//! have not yet. Once the cluster has recovered, every key is read once more: what was acknowledged has to be there.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use firedrill_world::{HostIx, Instant, RequestId, Rng, Seed};

use crate::model::clients::{Entry, Generator, History, Op, Phase, Reply};
use crate::model::ordering::Gather;
use crate::model::scenario::{CONVERGES, ClientLoad, InvariantRow, Workload};

/// How often a client asks when it reads everything once more.
const READS_BACK_EVERY: Duration = Duration::from_millis(1);

/// After so many answers of other nodes, a client tries its own again.
const COMES_BACK_AFTER: u32 = 10;

/// All clients, and what they saw.
#[derive(Debug)]
pub(super) struct Traffic {
    load: ClientLoad,
    workload: Workload,
    generator: Generator,
    /// The hosts that serve clients, in order.
    servers: Vec<usize>,
    clients: Vec<Client>,
    history: Vec<Entry>,
    /// Questions under way: whose, and their place in the history.
    asked: BTreeMap<RequestId, (usize, usize)>,
    /// Keys that are still to be read, once the end has come, and on which host if that matters.
    unread: Option<BTreeSet<(u64, Option<usize>)>>,
    /// How often everything was read once more.
    round: u32,
    /// Where in the history reading everything once more began.
    reads_from: usize,
    /// The least pause between two operations of a client.
    pub(super) backoff: Duration,
    /// Nobody asks anything new.
    is_resting: bool,
    /// Since when clients write until somebody has acknowledged that.
    owes_a_write: Option<Instant>,
    /// Nodes that have told a client what it wanted.
    serving: BTreeSet<usize>,
    /// Those of them that have neither served nor refused a client since faults were over.
    silent: BTreeSet<usize>,
    /// When that was.
    calm_since: Instant,
    /// Nodes that have served or refused a client.
    heard: BTreeSet<usize>,
}

#[derive(Debug)]
struct Client {
    /// Its number in the history. Who gives up waiting goes on under another one.
    number: usize,
    /// Whom it asks next.
    host: usize,
    /// How often others have answered it since it left its own node.
    elsewhere: u32,
    rng: Rng,
    /// What it waits for.
    waits: Option<usize>,
    /// When it asked what it was answered last.
    answered: Option<Instant>,
    /// Whether it was refused last, or found a lock busy.
    was_refused: bool,
}

impl Traffic {
    pub(super) fn new(load: ClientLoad, workload: Workload, servers: Vec<usize>, seed: &Seed) -> Self {
        let client = |number| Client {
            number,
            host: servers[number % servers.len()],
            elsewhere: 0,
            rng: seed.fork_index("client", number as u64).rng(),
            waits: None,
            answered: None,
            was_refused: false,
        };
        Self {
            clients: (0..load.count).map(client).collect(),
            load,
            workload,
            generator: Generator::new(workload, load),
            servers,
            history: Vec::new(),
            asked: BTreeMap::new(),
            unread: None,
            round: 0,
            reads_from: 0,
            backoff: Duration::ZERO,
            is_resting: false,
            owes_a_write: None,
            serving: BTreeSet::new(),
            silent: BTreeSet::new(),
            calm_since: Instant::ZERO,
            heard: BTreeSet::new(),
        }
    }

    pub(super) const fn workload(&self) -> Workload {
        self.workload
    }

    pub(super) const fn is_eventual(&self) -> bool {
        self.load.is_eventual
    }

    /// The invariant that judges the history.
    pub(super) const fn invariant(&self) -> InvariantRow {
        if self.is_eventual() { CONVERGES } else { self.workload.invariant() }
    }

    pub(super) const fn len(&self) -> usize {
        self.clients.len()
    }

    pub(super) fn serves(&self, host: usize) -> bool {
        self.servers.contains(&host)
    }

    pub(super) const fn round(&self) -> u32 {
        self.round
    }

    pub(super) fn history(&self) -> &[Entry] {
        &self.history
    }

    pub(super) fn take_history(&mut self) -> History {
        History { workload: self.workload, entries: std::mem::take(&mut self.history) }
    }

    /// What a client asks at its turn, and whom. Nothing while it waits.
    pub(super) fn turn(&mut self, client: usize, now: Instant) -> Option<(HostIx, Op)> {
        let count = self.clients.len();
        let place = client;
        let client = &mut self.clients[client];
        if let Some(waits) = client.waits {
            if now < self.history[waits].asked.after(self.load.patience) {
                return None;
            }
            client.waits = None;
            client.number += count;
            client.host = next(&self.servers, client.host);
        }
        if self.is_resting {
            return None;
        }
        if let Some(silent) = self.silent.iter().nth(place).filter(|_| self.unread.is_none()) {
            client.host = *silent;
        }
        let key = self.generator.key(&mut client.rng);
        let op = match &self.unread {
            // Each reads another key.
            Some(unread) => {
                let (key, host) = *unread.iter().nth(place % unread.len().max(1))?;
                client.host = host.unwrap_or(client.host);
                self.generator.read(place, key)
            }
            None => {
                let phase = Phase {
                    must_write: self.owes_a_write.is_some(),
                    is_recovering: self.calm_since > Instant::ZERO,
                };
                self.generator.next(place, key, phase, &mut client.rng)
            }
        };
        Some((HostIx(client.host), op))
    }

    /// When a client has its next turn: not all at once.
    pub(super) fn next_turn(&mut self, client: usize, now: Instant) -> Instant {
        let hurries = self.unread.is_some() && !self.clients[client].was_refused;
        let every = if hurries { READS_BACK_EVERY } else { self.load.every.max(self.backoff) };
        let every = u64::try_from(every.as_micros()).unwrap_or(u64::MAX).max(2);
        now.after(Duration::from_micros(self.clients[client].rng.between(every / 2, every + every / 2)))
    }

    /// A question was put to a host, or that host took none.
    pub(super) fn asked(&mut self, client: usize, host: HostIx, op: Op, now: Instant, id: Option<RequestId>) {
        let asks = &mut self.clients[client];
        let Some(id) = id else {
            asks.host = next(&self.servers, asks.host);
            // It does not run.
            self.silent.remove(&host.0);
            return;
        };
        asks.waits = Some(self.history.len());
        self.asked.insert(id, (client, self.history.len()));
        self.history.push(Entry { client: asks.number, host, op, asked: now, reply: None });
    }

    /// A node answered, or its operating system if it has not `taken` the request. Who has given up waiting does not hear it.
    pub(super) fn answered(&mut self, id: RequestId, at: Instant, answer: Reply, taken: bool) {
        let Some((index, place)) = self.asked.remove(&id) else { return };
        let Entry { host: HostIx(host), asked, .. } = self.history[place];
        if taken && answer != Reply::Unknown {
            self.heard.insert(host);
            if asked >= self.calm_since {
                self.silent.remove(&host);
            }
        }
        if !matches!(answer, Reply::Refused | Reply::Unknown) {
            self.serving.insert(host);
        }
        let count = self.clients.len();
        let client = &mut self.clients[index];
        // Who asks what is there and hears "written" has no answer.
        let is_none =
            answer == Reply::Done && self.history[place].op.is_read() && self.workload.is_register_or_set();
        if client.waits != Some(place) || is_none || at > asked.after(self.load.patience) {
            return;
        }
        client.waits = None;
        if answer == Reply::Unknown {
            // It may still be carried out: another client goes on, as after a wait in vain.
            client.was_refused = true;
            client.number += count;
            client.host = next(&self.servers, client.host);
            return;
        }
        let operation = &mut self.history[place];
        client.was_refused = matches!(answer, Reply::Refused | Reply::Rejected);
        operation.reply = Some((at, answer));
        self.generator.observe(index, operation);
        if operation.was_refused() {
            client.host = next(&self.servers, client.host);
        } else {
            client.answered = Some(operation.asked);
            // An earlier write may have been done before the fault, and only its answer is late.
            let is_written = operation.has_written();
            self.owes_a_write = self.owes_a_write.filter(|since| !is_written || operation.asked < *since);
            client.elsewhere += 1;
            if client.elsewhere >= COMES_BACK_AFTER && self.unread.is_none() {
                (client.host, client.elsewhere) = (self.servers[index % self.servers.len()], 0);
            }
            // A late answer to an earlier question says nothing of how things are now.
            let is_of_now = place >= self.reads_from;
            if let Some(unread) = self.unread.as_mut().filter(|_| is_of_now && completes_key(operation)) {
                let key = operation.op.key();
                unread.remove(&(key, None));
                unread.remove(&(key, Some(operation.host.0)));
            }
        }
    }

    /// A client that has not been answered anything that it asked since then, and whom it asks.
    pub(super) fn unanswered(&self, since: Instant) -> Option<(usize, HostIx)> {
        let waits = |client: &&Client| client.answered.is_none_or(|asked| asked < since);
        self.clients
            .iter()
            .find(waits)
            .map(|client| (client.number % self.clients.len(), HostIx(client.host)))
    }

    /// Faults are over: clients have to be able to write again, and do so until that is shown. Nodes that are `up` and once served
    /// clients have to serve or refuse one again: an error is neither.
    pub(super) fn end_faults(&mut self, now: Instant, up: &[usize]) {
        self.owes_a_write = (self.load.reads_ppm < 1_000_000).then_some(now);
        self.silent = up.iter().copied().filter(|host| self.serving.contains(host)).collect();
        self.calm_since = now;
    }

    /// Demands the same of the nodes that are `up` and have never done either.
    pub(super) fn ask_the_unheard(&mut self, up: &[usize]) {
        self.silent
            .extend(self.servers.iter().filter(|host| up.contains(host) && !self.heard.contains(host)));
    }

    pub(super) fn has_served(&self, host: HostIx) -> bool {
        self.serving.contains(&host.0)
    }

    /// Whether a node has served or refused a client.
    pub(super) fn has_answered(&self, host: HostIx) -> bool {
        self.heard.contains(&host.0)
    }

    /// A node that has neither served nor refused a client since faults were over, while others have; and when that was.
    pub(super) fn silent(&self) -> Option<(HostIx, Instant)> {
        let others_answer = !self.serving.is_subset(&self.silent);
        self.silent.first().filter(|_| others_answer).map(|host| (HostIx(*host), self.calm_since))
    }

    /// Whether no write has been acknowledged since faults were over.
    pub(super) const fn owes_a_write(&self) -> bool {
        self.owes_a_write.is_some()
    }

    /// Nobody asks anything new until everything is read once more.
    pub(super) const fn rest(&mut self) {
        self.is_resting = true;
    }

    pub(super) const fn is_resting(&self) -> bool {
        self.is_resting
    }

    /// From now on clients only read: each key once more, on some host that is `up`, or on each if they may differ.
    pub(super) fn read_back(&mut self, up: &[usize]) {
        let keys = self.history.iter().flat_map(|entry| entry.op.keys()).collect::<BTreeSet<_>>();
        let everywhere = |key| match self.load.is_eventual {
            false => vec![(key, None)],
            true => up.iter().map(|host| (key, Some(*host))).collect(),
        };
        for (client, host) in self.clients.iter_mut().zip(up.iter().cycle()) {
            client.host = *host;
        }
        self.round += 1;
        self.unread = Some(keys.into_iter().flat_map(everywhere).gather());
        (self.reads_from, self.is_resting) = (self.history.len(), false);
    }

    /// What was asked since then.
    pub(super) fn reads_back(&self) -> &[Entry] {
        if self.unread.is_some() { &self.history[self.reads_from..] } else { &[] }
    }

    /// What nobody has answered of it.
    pub(super) fn unread(&self) -> Option<(u64, Option<usize>)> {
        self.unread.as_ref()?.first().copied()
    }

    pub(super) fn keys_unread(&self) -> usize {
        self.unread.as_ref().map_or(0, BTreeSet::len)
    }

    /// Whether every key has been read once more.
    pub(super) fn is_read_back(&self) -> bool {
        // A dequeue that is still under way would excuse a lost element.
        let dequeues =
            self.workload == Workload::Queue && self.clients.iter().any(|client| client.waits.is_some());
        !dequeues && self.unread.as_ref().is_some_and(BTreeSet::is_empty)
    }
}

/// Whether a final read that was served leaves nothing to ask of its key. A queue has to be empty, and a lock granted.
fn completes_key(entry: &Entry) -> bool {
    !matches!(
        (&entry.op, entry.served()),
        (Op::Dequeue, Some(Reply::Value(Some(_))))
            | (Op::Acquire { .. }, Some(Reply::Rejected))
            | (Op::Release { .. }, _)
    )
}

/// The server after this one.
fn next(servers: &[usize], host: usize) -> usize {
    servers.iter().copied().find(|server| *server > host).unwrap_or(servers[0])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_answer_to_an_earlier_question_reads_nothing_back() {
        let load = ClientLoad { count: 1, reads_ppm: 1_000_000, ..ClientLoad::USUAL };
        let mut traffic = Traffic::new(load, Workload::Set, vec![0], &Seed::from_u64(1));
        let ask = |traffic: &mut Traffic, id| {
            let (host, call) = traffic.turn(0, Instant::ZERO).expect("it waits for nothing");
            traffic.asked(0, host, call, Instant::ZERO, Some(RequestId(id)));
        };
        ask(&mut traffic, 1);
        traffic.read_back(&[0]);
        traffic.answered(RequestId(1), Instant::ZERO, Reply::Value(None), true);
        assert!(!traffic.is_read_back());
        ask(&mut traffic, 2);
        traffic.answered(RequestId(2), Instant::ZERO, Reply::Value(None), true);
        assert!(traffic.is_read_back());
    }

    #[test]
    fn an_answer_after_the_patience_is_not_heard() {
        let load = ClientLoad { count: 1, patience: Duration::from_millis(5), ..ClientLoad::USUAL };
        for (after_us, is_heard) in [(5_000, true), (5_001, false)] {
            let mut traffic = Traffic::new(load, Workload::Register, vec![0], &Seed::from_u64(1));
            traffic.asked(0, HostIx(0), Op::Write { key: 1, value: 1 }, Instant::ZERO, Some(RequestId(1)));
            traffic.answered(RequestId(1), Instant::from_micros(after_us), Reply::Done, true);
            assert_eq!(traffic.history()[0].reply.is_some(), is_heard);
        }
    }

    #[test]
    fn a_client_comes_back_to_a_node_that_was_down() {
        let load = ClientLoad { count: 1, ..ClientLoad::USUAL };
        let mut traffic = Traffic::new(load, Workload::Register, vec![0, 1], &Seed::from_u64(1));
        let mut asked = Vec::new();
        for id in 0..30 {
            let (host, call) = traffic.turn(0, Instant::ZERO).expect("it waits for nothing");
            asked.push(host.0);
            // The first node is down for three questions.
            let is_down = host.0 == 0 && id < 3;
            traffic.asked(0, host, call.clone(), Instant::ZERO, (!is_down).then_some(RequestId(id)));
            let answer = if matches!(call, Op::Read { .. }) { Reply::Value(None) } else { Reply::Done };
            traffic.answered(RequestId(id), Instant::ZERO, answer, true);
        }
        assert_eq!((asked[0], asked[1]), (0, 1));
        assert!(asked[15..].iter().all(|host| *host == 0), "{asked:?}");
    }

    #[test]
    fn everything_is_read_once_more_on_every_node_that_is_up() {
        let load = ClientLoad { count: 4, ..ClientLoad::USUAL };
        let mut traffic = Traffic::new(load, Workload::Register, vec![0, 1, 2], &Seed::from_u64(1));
        traffic.read_back(&[0, 2]);
        assert_eq!(traffic.clients.iter().map(|client| client.host).collect::<Vec<_>>(), [0, 2, 0, 2]);
    }

    #[test]
    fn only_a_write_that_was_asked_for_after_the_faults_shows_that_clients_can_write() {
        let load = ClientLoad { count: 2, reads_ppm: 500_000, ..ClientLoad::USUAL };
        let mut traffic = Traffic::new(load, Workload::Register, vec![0], &Seed::from_u64(1));
        let (before, after) = (Instant::ZERO, Instant::from_micros(9));
        traffic.asked(0, HostIx(0), Op::Write { key: 1, value: 1 }, before, Some(RequestId(1)));
        traffic.end_faults(after, &[0]);
        traffic.answered(RequestId(1), after, Reply::Done, true);
        assert!(traffic.owes_a_write(), "it was asked for before");
        let (host, call) = traffic.turn(1, after).expect("it waits for nothing");
        assert!(matches!(call, Op::Write { .. }), "{call:?}");
        traffic.asked(1, host, call, after, Some(RequestId(2)));
        traffic.answered(RequestId(2), after, Reply::Done, true);
        assert!(!traffic.owes_a_write());
    }
}
