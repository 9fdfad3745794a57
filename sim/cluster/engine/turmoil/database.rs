//! The store of the netting as a whole node sees it: the model of the event engine, with what verification needs in addition.
//!
//! A database has an identity, and counts its transactions. A node's URL can also lead to a wrong database. No oracle sees the
//! transactions there, so whatever a node confirms from a wrong database contradicts the reference model.
//!
//! A database that lacks nothing shares the tables of the original, under another identity. The model checks that nodes never use both.

use std::collections::BTreeSet;
use std::future::{pending, ready};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::netting::machine::ANSWER_PATIENCE;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Request, Unavailable};
use firedrill_core::netting::takeover::{EvictionError, Heartbeat, Roster, Setup, Snapshot};
use firedrill_core::time::WallTime;
use firedrill_runtime::node::backend::{
    AcceptanceId, Acceptances, Activation, Ballot, CreditTerms, Instance, Lineage, LossReport, Position,
    Provenance, Query, RequestFailure, Served, StoreState, Writes,
};
use firedrill_runtime::task::sleep;
use firedrill_runtime::{StoreError, StoreFuture};
use firedrill_sim_node::ledger::Connection;
use firedrill_world::{HostIx, Instant, Service as _};

use super::database_state::{Databases, Late, Operator, SlotName, WrongDatabase};
use super::fabric::{Fabric, Lookups, State};
use super::record::{Record, What};
use crate::engine::store_server::{HeartbeatArrival, StoreServer, Ticket};
use crate::engine::{Database, ExtraFault};

/// The time between two counts of the votes for a copy, as in the daemon.
const COUNT_PAUSE: Duration = Duration::from_millis(100);

fn increment(writes: &mut Writes, slot: SlotName) -> u64 {
    let count = writes.slots.entry(slot).or_default();
    *count += 1;
    *count
}

const fn ledger_id(database: Database) -> i64 {
    match database {
        Database::Original | Database::Backup | Database::Copy | Database::Standby => 1,
        Database::Empty => 2,
    }
}

const fn lineage(database: Database) -> Lineage {
    match database {
        Database::Original | Database::Standby => Lineage(1),
        Database::Backup => Lineage(2),
        Database::Empty => Lineage(3),
        Database::Copy => Lineage(4),
    }
}

fn no_answer() -> StoreError {
    StoreError("the database does not answer".to_owned())
}

/// What the caller of a request will receive.
struct Reception {
    at: Instant,
    answer: Result<Answer, Unavailable>,
    /// The value to which the transaction has raised its slot.
    count: Option<u64>,
}

impl State {
    fn server(&mut self) -> &mut StoreServer {
        self.server.as_mut().expect("only a cluster with netting uses the store")
    }

    pub(super) fn inject(&mut self, fault: &ExtraFault) -> bool {
        match fault {
            ExtraFault::FailAccept(host) => self.hosts[host.0].fails_accept = true,
            ExtraFault::FailLookups(host) => {
                let place = &mut self.hosts[host.0];
                if !place.up || place.lookups != Lookups::Answered {
                    return false;
                }
                place.lookups = Lookups::Failing;
            }
            ExtraFault::Balance { account, currency, is_altered } => {
                return self.server().alter(account, currency, *is_altered);
            }
            ExtraFault::ForeignFrames(host) => {
                let place = &mut self.hosts[host.0];
                place.foreign_secret = Some(place.config.cluster.secret.clone());
                return place.up;
            }
            ExtraFault::StateFolder { host, accepts_losses } => {
                self.hosts[host.0].state_folder.operator =
                    if *accepts_losses { Operator::Present } else { Operator::Absent };
            }
            ExtraFault::Backup => self.back_up(),
            ExtraFault::Takeover => self.databases.has_takeover = true,
            ExtraFault::Eviction { node, is_evicted } => {
                return self.server().set_evicted(node, *is_evicted).is_ok();
            }
            ExtraFault::Redirect(host, database) => {
                if *database == Database::Backup && self.databases.backup.is_none() {
                    self.back_up();
                }
                self.hosts[host.0].database = *database;
            }
        }
        true
    }

    fn back_up(&mut self) {
        let ledger = LedgerState::clone(self.server().ledger());
        let roster = self.server().roster().clone();
        let writes = self.databases.writes.clone();
        let acceptances = self.databases.acceptances.clone();
        let members = self.databases.members.clone();
        self.databases.backup = Some(WrongDatabase { ledger, roster, writes, acceptances, members });
        self.databases.activations.back_up();
    }

    /// Does what `--accept-loss` does, if this host's operator accepts the losses of the cluster's ledger.
    fn accept_loss(&mut self, host: HostIx) {
        let place = &self.hosts[host.0];
        let accepts_losses = match place.state_folder.operator {
            Operator::Unscripted => {
                self.hosts.iter().all(|peer| peer.state_folder.operator != Operator::Absent)
            }
            Operator::Absent => false,
            Operator::Present => true,
        };
        if !accepts_losses || !place.database.is_current() {
            return;
        }

        let node = place.config.cluster.node_id.as_ref().map(NodeId::to_string).unwrap_or_default();
        let own =
            place.state_folder.position.clone().map(|writes| LossReport { node, writes, evicted: None });

        let Databases { writes, acceptances, .. } = &mut self.databases;
        let id = AcceptanceId(acceptances.latest().0 + 1);
        if let Some(acceptance) = acceptances.next(id, own.as_ref(), writes) {
            writes.acceptance = id;
            acceptances.accepted.push(acceptance);
            acceptances.reported.clear();
        }
    }

    fn members(&mut self, database: Database) -> &mut BTreeSet<NodeId> {
        if database.is_current() {
            return &mut self.databases.members;
        }
        &mut self.databases.wrong(database).expect("a URL leads only to a database that exists").members
    }

    fn activation(&mut self, database: Database) -> Activation {
        let site = self.databases.activations.recorded_site(database);
        Activation { site, members: self.members(database).clone() }
    }

    /// Completes a move as the manual says: once no node reaches another database, the operator runs `--accept-loss` if nodes may be
    /// unable to activate the new one. While a `state_folder` step lasts, the operator does not run that command.
    fn activate_for(&mut self, host: HostIx, served: Option<&Served>) {
        let place = &self.hosts[host.0];
        let database = place.database;
        let has_operator = place.state_folder.operator != Operator::Absent;
        if !has_operator || !database.is_current() || !self.databases.activations.is_copy(database) {
            return;
        }

        let server = self.server.as_ref().expect("only a cluster with netting uses the store");
        let is_other_in_use = self.hosts.iter().enumerate().any(|(peer, place)| {
            place.up
                && place.database != database
                && place.database.is_current()
                && !server.is_away(HostIx(peer))
        });

        let original = self.databases.activations.recorded_site(database);
        let has_evidence = served.is_some_and(|served| served.activation.site == original);
        let are_all_here = self.hosts.iter().all(|place| place.up && place.database == database);
        let can_vote = has_evidence && are_all_here;
        if !is_other_in_use && !can_vote {
            self.databases.activations.activate(database);
        }
    }

    /// What a node finds as it starts; none without take-over.
    pub(super) fn takeover_setup(&mut self, host: HostIx) -> Option<Setup> {
        let mut setup = self.server().takeover_setup();
        if let Some(wrong) = self.databases.wrong(self.hosts[host.0].database) {
            setup.list.clone_from(&wrong.roster.list);
        }
        self.databases.has_takeover.then_some(setup)
    }

    fn heartbeat_arrives(
        &mut self,
        host: HostIx,
        database: Database,
        heartbeat: Heartbeat,
    ) -> HeartbeatArrival {
        let now = self.at_store();
        let at = self.server().wall(now);
        if let Some(WrongDatabase { roster, .. }) = self.databases.wrong(database) {
            roster.apply(at, &heartbeat);
            return HeartbeatArrival {
                commit: None,
                answer: Some(Snapshot { at, roster: roster.clone() }),
                hangs: false,
            };
        }

        let server = self.server.as_mut().expect("only a cluster with netting uses the store");
        let mut arrival = server.heartbeat(now, host, heartbeat, &mut |fault| self.faults.mark(fault));
        if let Some(commit) = arrival.commit.take() {
            self.records.push(Record {
                at: now,
                host,
                boot: self.hosts[host.0].boot,
                what: What::Received(commit),
            });
        }
        arrival
    }

    /// A server that has restarted is another instance, as in PostgreSQL.
    fn instance(&mut self, database: Database) -> Instance {
        let restarts = if database.is_current() { self.server().crashes() as u64 } else { 0 };
        Instance((restarts << 8) + 1 + database as u64)
    }

    /// A request has reached the original. Returns none if its caller gets no response.
    fn arrive(
        &mut self,
        host: HostIx,
        request: Request,
        ticket: Ticket,
        slot: Option<SlotName>,
    ) -> Option<Reception> {
        let now = self.at_store();
        let Self { server, faults, records, late, hosts, stats, databases, .. } = self;
        let server = server.as_mut()?;
        let arrival = server.arrives(now, host, &request, ticket, &mut |fault| faults.mark(fault));
        stats.events += 1;

        let mut count = None;
        if let Some(answer) = arrival.done {
            databases.log.extend(slot.clone());
            count = slot.map(|slot| increment(&mut databases.writes, slot));

            let what =
                What::Transacted { wall: server.wall(now), request, answer, changes: server.take_changes() };
            records.push(Record { at: now, host, boot: hosts[host.0].boot, what });
        } else if let Some((at, ticket)) = arrival.again {
            late.push(Late { at, host, request, ticket });
        }

        arrival.heard.map(|(at, answer)| Reception { at, answer, count })
    }

    /// Carries out the late requests that are due.
    pub(super) fn ask_late(&mut self) {
        let now = self.now();
        let mut due: Vec<Late> = self.late.extract_if(.., |late| late.at <= now).collect();
        due.sort_by_key(|late| late.at);

        for Late { host, request, ticket, .. } in due {
            self.arrive(host, request, ticket, None);
        }
    }
}

/// The path from a host to the database that its URL led to when a transaction began.
struct Route {
    fabric: Fabric,
    host: HostIx,
    pub(super) database: Database,
}

impl Route {
    /// Waits as long as a message takes in one direction, if it leaves at `from`.
    async fn travel(&self, from: Instant) -> Ticket {
        let (at, ticket) = self.fabric.lock().server().departs(from, self.host);
        self.sleep_until(at).await;
        ticket
    }

    async fn sleep_until(&self, at: Instant) {
        let now = self.fabric.lock().now();
        self.fabric.sleep(at.since(now)).await;
    }

    /// Returns the answer, and the value to which the transaction has raised its slot.
    async fn exchange(
        self,
        request: Request,
        slot: Option<SlotName>,
    ) -> Result<(Answer, Option<u64>), RequestFailure> {
        let now = self.fabric.lock().now();
        let ticket = self.travel(now).await;

        let (reception, failure) = {
            let mut state = self.fabric.lock();
            let now = state.now();
            let wall = state.server().wall(now);
            if let Some(WrongDatabase { ledger, writes, .. }) = state.databases.wrong(self.database) {
                return Ok((ledger.handle(wall, &request), slot.map(|slot| increment(writes, slot))));
            }

            let failure = if state.server().admits(&request) {
                RequestFailure::Store
            } else {
                RequestFailure::Isolated
            };
            (state.arrive(self.host, request, ticket, slot), failure)
        };
        let Some(Reception { at, answer, count }) = reception else { return pending().await };
        self.sleep_until(at).await;

        let State { server, faults, .. } = &mut *self.fabric.lock();
        let answer =
            server.as_ref().ok_or(failure)?.returns(ticket, at, answer, &mut |fault| faults.mark(fault));
        Ok((answer.map_err(|_| failure)?, count))
    }

    async fn report_presence(self, heartbeat: Heartbeat) -> Option<Snapshot> {
        let sent_at = self.fabric.lock().now();
        self.travel(sent_at).await;

        let arrival = self.fabric.lock().heartbeat_arrives(self.host, self.database, heartbeat);
        if arrival.hangs {
            return pending().await;
        }

        let done_at = self.fabric.lock().at_store();
        self.travel(done_at).await;
        arrival.answer
    }

    fn query_at_once<T>(&self, is_write: bool, query: impl FnOnce(Tables<'_>) -> T) -> Result<T, StoreError> {
        let state = &mut *self.fabric.lock();
        let now = state.at_store();
        let wall = state.server().wall(now);
        let instance = state.instance(self.database);
        let activation = state.activation(self.database);
        let is_copy = state.databases.activations.is_copy(self.database);

        if let Some(WrongDatabase { ledger, writes, acceptances, .. }) = state.databases.wrong(self.database)
        {
            return Ok(query(Tables { ledger, writes, acceptances, activation, is_copy, wall, instance }));
        }

        let State { server, faults, databases, .. } = state;
        let ledger = server
            .as_mut()
            .and_then(|server| server.query(now, self.host, is_write, &mut |fault| faults.mark(fault)));
        let Databases { writes, acceptances, .. } = databases;
        let ledger = ledger.ok_or_else(no_answer)?;
        Ok(query(Tables { ledger, writes, acceptances, activation, is_copy, wall, instance }))
    }

    async fn query<T>(self, is_write: bool, query: impl FnOnce(Tables<'_>) -> T) -> Result<T, StoreError> {
        let slowed_by = self.fabric.lock().server().slowed_by(self.host);
        if let Some(fault) = slowed_by {
            self.fabric.lock().faults.mark(fault);
        }

        let round_trip = async {
            let sent_at = self.fabric.lock().now();
            self.travel(sent_at).await;

            let result = self.query_at_once(is_write, query);
            let done_at = self.fabric.lock().at_store();
            self.travel(done_at).await;
            result
        };

        self.fabric.timeout(ANSWER_PATIENCE, round_trip).await.ok_or_else(no_answer)?
    }
}

/// What a query outside of the store's contract can read.
struct Tables<'a> {
    ledger: &'a mut LedgerState,
    pub(super) writes: &'a Writes,
    acceptances: &'a mut Acceptances,
    activation: Activation,
    is_copy: bool,
    wall: WallTime,
    instance: Instance,
}

/// The connection of one boot.
pub(super) struct HostConnection {
    fabric: Fabric,
    host: HostIx,
    ledger_id: i64,
    is_starting: AtomicBool,
}

impl HostConnection {
    pub(super) fn open(fabric: Fabric, host: HostIx) -> Self {
        let ledger_id = ledger_id(fabric.lock().hosts[host.0].database);
        Self { fabric, host, ledger_id, is_starting: AtomicBool::new(true) }
    }

    /// Whether the node has opened the cluster's ledger, or any copy of it.
    const fn is_of_cluster(&self) -> bool {
        self.ledger_id == ledger_id(Database::Original)
    }

    fn saved_position(&self) -> Option<Writes> {
        self.fabric.lock().hosts[self.host.0].state_folder.position.clone()
    }

    fn route(&self) -> Route {
        let database = self.fabric.lock().hosts[self.host.0].database;
        Route { fabric: self.fabric.clone(), host: self.host, database }
    }
}

impl Connection for HostConnection {
    fn ledger_id(&self) -> i64 {
        self.ledger_id
    }

    fn instance(&self) -> Instance {
        let database = self.route().database;
        self.fabric.lock().instance(database)
    }

    fn execute<'a>(
        &'a self,
        request: Request,
        position: &'a Position,
    ) -> StoreFuture<'a, Result<Answer, RequestFailure>> {
        Box::pin(async move {
            let slot = if request.is_read() { None } else { position.reserve() };
            let name = slot.as_ref().map(|slot| (slot.node.to_string(), slot.number));

            // This task is not part of the process: a request that has left goes on during a pause, and after a timeout.
            let exchange = tokio::spawn(self.route().exchange(request, name));
            let Some(Ok(result)) = self.fabric.timeout(ANSWER_PATIENCE, exchange).await else {
                return Err(RequestFailure::Store);
            };
            let (answer, count) = result?;

            if let Some((slot, count)) = slot.zip(count) {
                slot.committed(count);
                self.save_position(position);
            }
            Ok(answer)
        })
    }

    fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&mut LedgerState, WallTime) -> T + Send + 'static,
    ) -> Query<'_, T> {
        Box::pin(self.route().query(false, |tables| read(tables.ledger, tables.wall)))
    }

    fn heartbeat(&self) -> Query<'_, ()> {
        Box::pin(self.route().query(true, |_| ()))
    }

    fn report_presence(&self, heartbeat: Heartbeat) -> Query<'_, Snapshot> {
        Box::pin(async move {
            let exchange = tokio::spawn(self.route().report_presence(heartbeat));
            let answer = self.fabric.timeout(ANSWER_PATIENCE, exchange).await;
            answer.and_then(Result::ok).flatten().ok_or_else(no_answer)
        })
    }

    fn set_evicted(&self, _: NodeId, _: bool) -> Query<'_, Result<Roster, EvictionError>> {
        unreachable!("the verb `evict` acts on the store directly, so that both engines have it")
    }

    fn examine<'a>(&'a self, position: &'a Position) -> Query<'a, Option<StoreState>> {
        let route = self.route();
        let database = route.database;
        let is_starting = self.is_starting.swap(false, Ordering::Relaxed);
        if is_starting && self.is_of_cluster() {
            let served = self.fabric.lock().hosts[self.host.0].state_folder.served.clone();
            position.known().served = served;
            position.known().writes = self.saved_position().unwrap_or_default();
        }

        let known = position.known().clone();
        self.fabric.lock().accept_loss(self.host);
        self.fabric.lock().activate_for(self.host, known.served.as_ref());
        let examine = move |tables: Tables<'_>| {
            (ledger_id(database) == self.ledger_id).then(|| StoreState {
                instance: tables.instance,
                lineage: lineage(database),
                writes: known.compare(tables.writes.clone(), tables.acceptances.clone()),
                has_money: !tables.ledger.balances.is_empty(),
                activation: Some(tables.activation),
                // Simulated databases have no addresses, and so no snapshots that look like a crash.
                provenance: if tables.is_copy { Provenance::Copy } else { Provenance::Activated },
                is_at_new_address: false,
                // The verb `evict` does not go through a node, and so is no transaction that nodes could miss.
                evicted: BTreeSet::new(),
            })
        };

        // In a scenario, a start takes no time, whatever the store does.
        if is_starting {
            return Box::pin(ready(route.query_at_once(false, examine)));
        }
        Box::pin(route.query(false, examine))
    }

    fn vote<'a>(&'a self, ballot: &'a Ballot) -> Query<'a, ()> {
        Box::pin(async move {
            let session = Arc::new(());
            loop {
                let route = self.route();
                let database = route.database;
                if route.query(true, |tables| tables.instance).await? != ballot.instance {
                    return Err(no_answer());
                }
                if self.fabric.lock().databases.activations.vote(database, ballot, &session) {
                    return Ok(());
                }
                sleep(COUNT_PAUSE).await;
            }
        })
    }

    fn enrol<'a>(&'a self, nodes: &'a BTreeSet<NodeId>) -> Query<'a, ()> {
        Box::pin(async move {
            let route = self.route();
            let database = route.database;
            route.query(true, |_| ()).await?;
            self.fabric.lock().members(database).extend(nodes.iter().cloned());
            Ok(())
        })
    }

    fn store_report(&self, instance: Instance, report: LossReport) -> Query<'_, ()> {
        Box::pin(self.route().query(true, move |tables| {
            if tables.instance == instance {
                tables.acceptances.reported.push(report);
            }
        }))
    }

    fn save_position(&self, position: &Position) {
        if self.is_of_cluster() {
            let folder = &mut self.fabric.lock().hosts[self.host.0].state_folder;
            let known = position.known();
            folder.position = Some(known.writes.clone());
            folder.served.clone_from(&known.served);
        }
    }

    fn remembers_another_ledger(&self) -> bool {
        !self.is_of_cluster() && self.saved_position().is_some()
    }

    /// In a scenario, a start never fails.
    fn keep_terms(&self, _: CreditTerms) -> Query<'_, ()> {
        Box::pin(ready(Ok(())))
    }
}
