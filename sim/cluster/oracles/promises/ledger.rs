//! What was done to the store of the netting, and what the nodes have done there.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_core::netting::names::{Key, SessionId};
use firedrill_core::netting::store::{Answer, Phase, Request, Verdict};
use firedrill_core::time::Instant;
use firedrill_runtime::node::backend::in_memory::find_transfer;

use super::host_set::HostSet;
pub(super) use super::settings::PATIENCE;
use super::settings::{Settings, millis, seconds};
use crate::engine::api::CallNumber;
use crate::engine::{Database, ExtraFault, Loss, StoreFault, Transaction};
use crate::scenario::model::{HostIx, StoreSpec, StoreState};

/// A store that is away refuses at once, so silence takes a latency. Each way is drawn up to this much, which answers one request in a
/// million within 5 s.
pub(super) const SILENT: Duration = seconds(3_600);
/// How long the simulated store takes at most to come back from a crash.
pub(super) const CRASH: Duration = millis(1_500);

/// Peers have seen a node's heartbeats once it has sent them for this long.
pub(super) const STEADY: Duration = millis(1_500);
const SESSION_FULL: u64 = 4_096;

/// A payment that is followed until it is answered.
#[derive(Debug, Clone, Copy)]
pub(super) struct Payment {
    number: CallNumber,
    pub(super) at: Instant,
    pub(super) answered_at: Option<Instant>,
    pub(super) has_failed: bool,
}

/// Since when a node has sent no heartbeats.
#[derive(Debug, Clone, Copy)]
pub(super) struct Silence {
    pub(super) since: Instant,
    /// Whether its peers had time to see its heartbeats before.
    pub(super) was_steady: bool,
    /// Whether it was the only listed node.
    pub(super) was_last: bool,
}

/// One host's use of the store.
#[derive(Debug, Clone)]
pub(super) struct Client {
    pub(super) spec: StoreSpec,
    /// The last boot, resumption or fault that concerned its requests.
    pub(super) changed_at: Instant,
    /// Until when a request from before that may hang.
    pub(super) hangs_until: Instant,
    /// From when on its requests succeed at once, if nothing impairs them now.
    pub(super) usable_from: Instant,

    /// Whether any fault has ever failed or delayed its requests, and whether one has delayed them.
    pub(super) was_impaired: bool,
    pub(super) was_slow: bool,
    /// When a fault first changed its way to the store, and how often faults and repairs have done so.
    pub(super) first_fault_at: Option<Instant>,
    pub(super) changes: u32,
    /// Whether the running boot has been ready and able to commit.
    pub(super) was_ready: bool,

    pub(super) database: Database,
    pub(super) booted_on: Database,
    booted_at: Instant,
    pub(super) redirected_at: Option<Instant>,
    /// Since when a `state_folder` step has kept its operator from accepting losses.
    pub(super) state_folder: Option<Instant>,
    /// When its operator accepted the losses of the ledger.
    pub(super) accepted_at: Option<Instant>,
    /// Its first transfer that the backup lacks.
    pub(super) transferred_after_backup_at: Option<Instant>,
    /// The latest transfer of the running boot.
    pub(super) transfer: Option<(Instant, Key)>,
    /// Whether a crash has undone a transfer that the running boot had confirmed.
    pub(super) has_lost_transfer: bool,

    called_at: Option<Instant>,
    pub(super) payment: Option<Payment>,
    pub(super) credited_at: Option<Instant>,
    pub(super) settled_step_at: Instant,

    pub(super) is_evicted: bool,
    pub(super) evicted_at: Option<Instant>,
    pub(super) readmitted_at: Instant,
    pub(super) listed_at: Instant,
    /// When it was last added to a list that had other nodes.
    pub(super) joined_at: Option<Instant>,
    /// When it was last evicted, readmitted or removed from the list.
    pub(super) unlisted_at: Instant,
    /// How often it was added to the list since its last clean stop.
    pub(super) rejoins: u32,
    pub(super) silence: Option<Silence>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Session {
    /// None once that boot has ended, or if it may not know that the session is open.
    pub(super) writer: Option<HostIx>,
    /// The host that has opened it, in whichever boot.
    pub(super) opener: HostIx,
    /// The node that has closed it by opening the next session of its scope, and when. None for the same reasons.
    pub(super) heir: Option<(HostIx, Instant)>,
    pub(super) opened_at: Instant,
    pub(super) newest_at: Instant,
    pub(super) full_at: Option<Instant>,
    /// A settled session is kept until the promises have seen it.
    pub(super) is_settled: bool,
}

#[derive(Debug)]
pub(super) struct Ledger {
    pub(super) clients: Vec<Client>,
    pub(super) sessions: BTreeMap<SessionId, Session>,
    pub(super) unsettled_max: usize,
    /// The latest run of settlement steps without a pause between them.
    settling: (Instant, Instant),

    pub(super) has_takeover: bool,
    /// The node list of take-over.
    pub(super) list: HostSet,
    /// When a node was last removed from it.
    pub(super) shrunk_at: Instant,

    /// These stay true after the first fault of their kind.
    pub(super) has_tampering: bool,
    pub(super) has_clock_step: bool,
    pub(super) has_late_requests: bool,
    has_unsynced_commits: bool,
    pub(super) has_eviction: bool,
    pub(super) has_redirect: bool,
    pub(super) has_move: bool,
    has_late_takeover: bool,
    pub(super) crashed_at: Option<Instant>,
    pub(super) lost_at: Option<Instant>,
    pub(super) accepted_at: Option<Instant>,
    pub(super) backup_at: Option<Instant>,
    /// How many balances were altered, and since when the latest of them has been.
    pub(super) alterations: u32,
    pub(super) frozen_since: Option<Instant>,

    /// When it first held money, and when issued currency was first credited.
    pub(super) funded_at: Option<Instant>,
    pub(super) first_credit_at: Option<Instant>,
    pub(super) written_at: Option<Instant>,
    pub(super) accounts: usize,
    pub(super) has_replay: bool,
    pub(super) has_resubmitted_batch: bool,
    /// When the newest session was opened.
    pub(super) opened_at: Instant,
}

impl Client {
    /// Whether nothing delays or fails its requests now.
    pub(super) fn is_unimpaired(&self) -> bool {
        self.spec.latency.is_zero() && matches!(self.spec.state, StoreState::Works | StoreState::Unsynced)
    }

    pub(super) fn is_silent(&self) -> bool {
        self.spec.latency >= SILENT
    }

    pub(super) fn cannot_write(&self) -> bool {
        self.spec.latency.is_zero() && matches!(self.spec.state, StoreState::Away | StoreState::Full)
    }

    /// Its requests may hang for this long, and a whole node may then have to verify its store again.
    fn disturb(&mut self, now: Instant, hang: Duration, verification: Duration) {
        self.changed_at = now;
        self.hangs_until = self.hangs_until.max(now.after(hang));
        self.usable_from = self.usable_from.max(self.hangs_until.after(verification));
    }

    /// The node says that it can commit, which ends the wait for its verification.
    pub(super) fn verified(&mut self, now: Instant) {
        self.usable_from = self.usable_from.min(now.max(self.hangs_until));
    }
}

/// How long a node may take to use a store again that it has not heard from.
fn verification(settings: &Settings) -> Duration {
    if settings.has_whole_nodes() { settings.verification() } else { Duration::ZERO }
}

impl Ledger {
    pub(super) fn new(hosts: usize) -> Self {
        let client = Client {
            spec: StoreSpec::GOOD,
            changed_at: Instant::ZERO,
            hangs_until: Instant::ZERO,
            usable_from: Instant::ZERO,
            was_impaired: false,
            was_slow: false,
            first_fault_at: None,
            changes: 0,
            was_ready: false,
            accepted_at: None,
            transferred_after_backup_at: None,
            evicted_at: None,
            readmitted_at: Instant::ZERO,
            listed_at: Instant::ZERO,
            joined_at: None,
            database: Database::Original,
            booted_on: Database::Original,
            booted_at: Instant::ZERO,
            redirected_at: None,
            state_folder: None,
            transfer: None,
            has_lost_transfer: false,
            called_at: None,
            payment: None,
            credited_at: None,
            settled_step_at: Instant::ZERO,
            is_evicted: false,
            unlisted_at: Instant::ZERO,
            rejoins: 0,
            silence: None,
        };

        Self {
            clients: vec![client; hosts],
            sessions: BTreeMap::new(),
            unsettled_max: 0,
            settling: (Instant::ZERO, Instant::ZERO),
            has_takeover: false,
            list: HostSet::default(),
            shrunk_at: Instant::ZERO,
            has_tampering: false,
            has_clock_step: false,
            has_late_requests: false,
            has_unsynced_commits: false,
            has_eviction: false,
            has_redirect: false,
            has_move: false,
            has_late_takeover: false,
            crashed_at: None,
            lost_at: None,
            accepted_at: None,
            backup_at: None,
            alterations: 0,
            frozen_since: None,
            funded_at: None,
            first_credit_at: None,
            written_at: None,
            accounts: 0,
            has_replay: false,
            has_resubmitted_batch: false,
            opened_at: Instant::ZERO,
        }
    }

    /// Whether no node has a reason to refuse the store.
    pub(super) fn is_trusted(&self) -> bool {
        let may_have_lost = self.has_unsynced_commits && self.crashed_at.is_some();
        let refuses_losses = self.clients.iter().any(|client| client.state_folder.is_some());
        !(self.has_redirect || (may_have_lost && refuses_losses))
    }

    /// Whether every node has had take-over from its first start, and the list has never gone back.
    pub(super) const fn has_plain_takeover(&self) -> bool {
        self.has_takeover && !self.has_late_takeover && !self.has_clock_step && self.lost_at.is_none()
    }

    /// Whether a node may stay off the list for a reason that the promises do not follow.
    pub(super) const fn has_any_takeover(&self) -> bool {
        self.has_takeover || self.has_late_takeover
    }

    /// By how much settlements that were running at a deadline extend it. Their length depends on the journals.
    pub(super) fn settling_beyond(&self, deadline: Instant, settings: &Settings) -> Duration {
        let (from, until) = self.settling;
        if from <= deadline.after(settings.trip() * 2 + settings.lag()) {
            until.since(deadline)
        } else {
            Duration::ZERO
        }
    }

    /// The answer to the opening of its newest sessions may be lost or late, and their age counts from that answer.
    fn doubt_sessions(&mut self, now: Instant, host: HostIx, settings: &Settings) {
        let is_recent = |at: Instant| now.since(at) <= settings.trip() + settings.lag();

        for session in self.sessions.values_mut() {
            session.writer.take_if(|writer| *writer == host && is_recent(session.opened_at));
            session.heir.take_if(|(heir, at)| *heir == host && is_recent(*at));
        }
    }

    pub(super) fn booted(&mut self, now: Instant, host: HostIx, settings: &Settings) {
        let client = &mut self.clients[host.0];
        client.disturb(now, Duration::ZERO, verification(settings));
        client.booted_on = client.database;
        client.booted_at = now;
        client.transfer = None;
        client.has_lost_transfer = false;
        client.payment = None;
        client.credited_at = None;
        client.was_ready = false;
    }

    pub(super) fn paused_or_resumed(&mut self, now: Instant, host: HostIx, settings: &Settings) {
        self.doubt_sessions(now, host, settings);
        // Its health still shows the state from before the pause.
        self.clients[host.0].disturb(now, verification(settings), Duration::ZERO);
        self.clients[host.0].payment = None;
    }

    pub(super) fn down(&mut self, host: HostIx) {
        for session in self.sessions.values_mut() {
            session.writer.take_if(|writer| *writer == host);
            session.heir.take_if(|(heir, _)| *heir == host);
        }
    }

    pub(super) fn fault(&mut self, now: Instant, fault: &StoreFault, settings: &Settings) {
        match fault {
            StoreFault::Way { host, spec } => {
                self.doubt_sessions(now, *host, settings);
                self.has_unsynced_commits |= spec.state == StoreState::Unsynced;
                self.has_late_requests |= spec.state == StoreState::Ambiguous;

                let client = &mut self.clients[host.0];
                let before = std::mem::replace(&mut client.spec, *spec);
                if before == *spec {
                    return;
                }
                client.payment = None;
                client.first_fault_at.get_or_insert(now);
                client.changes += 1;
                client.was_impaired |= !client.is_unimpaired();
                client.was_slow |= !spec.latency.is_zero();

                let slowest = before.latency * 2;
                if matches!(before.state, StoreState::Away | StoreState::Ambiguous) || !slowest.is_zero() {
                    let unanswered = if before.state == StoreState::Works && slowest < seconds(1) {
                        slowest
                    } else {
                        PATIENCE
                    };
                    client.disturb(now, unanswered.max(slowest), verification(settings));
                } else {
                    client.disturb(now, settings.trip(), Duration::ZERO);
                }
            }
            StoreFault::Crash => {
                self.crashed_at = Some(now);
                for host in (0..self.clients.len()).map(HostIx) {
                    self.doubt_sessions(now, host, settings);
                    // A peer's claim to the old instance counts until that peer leaves the view.
                    self.clients[host.0].disturb(
                        now,
                        CRASH + PATIENCE + settings.suspicion,
                        verification(settings),
                    );
                    self.clients[host.0].payment = None;
                }
            }
            StoreFault::ClockStep(_) => self.has_clock_step = true,
            StoreFault::Tamper(_) => self.has_tampering = true,
        }
    }

    /// `evicted` is the host that an eviction names.
    pub(super) fn extra_fault(&mut self, now: Instant, fault: &ExtraFault, evicted: Option<HostIx>) {
        match fault {
            ExtraFault::FailAccept(_) | ExtraFault::FailLookups(_) | ExtraFault::ForeignFrames(_) => {}
            ExtraFault::Backup => {
                self.backup_at = Some(now);
                self.clients.iter_mut().for_each(|client| client.transferred_after_backup_at = None);
            }
            ExtraFault::Balance { is_altered, .. } => {
                self.has_tampering = true;
                self.alterations += u32::from(*is_altered);
                self.frozen_since = is_altered.then_some(now);
            }
            ExtraFault::Redirect(host, database) => {
                self.has_redirect = true;
                self.has_move |= matches!(database, Database::Copy | Database::Standby);
                if *database == Database::Backup {
                    self.backup_at.get_or_insert(now);
                }

                let client = &mut self.clients[host.0];
                if std::mem::replace(&mut client.database, *database) != *database {
                    client.redirected_at = Some(now);
                }
            }
            ExtraFault::StateFolder { host, accepts_losses } => {
                self.clients[host.0].state_folder.get_or_insert(now);
                if *accepts_losses {
                    self.accepted_at = Some(now);
                    self.clients[host.0].accepted_at = Some(now);
                }
            }
            ExtraFault::Takeover if now == Instant::ZERO => self.has_takeover = true,
            ExtraFault::Takeover => self.has_late_takeover = true,
            ExtraFault::Eviction { is_evicted, .. } => {
                let Some(host) = evicted else { return };
                self.has_eviction = true;
                self.written_at = Some(now);

                let client = &mut self.clients[host.0];
                if std::mem::replace(&mut client.is_evicted, *is_evicted) != *is_evicted {
                    client.unlisted_at = now;
                    client.evicted_at = is_evicted.then_some(now);
                    if !*is_evicted {
                        client.readmitted_at = now;
                    }
                }
                if *is_evicted {
                    self.list = self.list.without(host);
                }
            }
        }
    }

    pub(super) fn went_back(&mut self, loss: &Loss<'_>, settings: &Settings) {
        self.lost_at = Some(loss.at);

        for client in &mut self.clients {
            let Some((at, key)) = &client.transfer else { continue };
            let is_confirmed =
                loss.at.since(*at) > settings.trip() + settings.lag() && client.is_unimpaired();
            client.has_lost_transfer |= is_confirmed && find_transfer(loss.has, key).is_none();
        }
    }

    /// A heartbeat has changed the node list.
    pub(super) fn listed(&mut self, now: Instant, list: HostSet) {
        for host in list.minus(self.list).iter() {
            let client = &mut self.clients[host.0];
            client.listed_at = now;
            if !self.list.is_empty() {
                client.rejoins += 1;
                client.joined_at = Some(now);
            }
        }
        for host in self.list.minus(list).iter() {
            self.clients[host.0].unlisted_at = now;
            self.shrunk_at = now;
        }
        self.list = list;
    }

    /// A client has made a call that needs the store. A payment is followed if the store takes no writes, and nothing is ahead of it.
    pub(super) fn called(&mut self, now: Instant, host: HostIx, payment: Option<CallNumber>) {
        let client = &mut self.clients[host.0];
        let previous = client.called_at.replace(now);

        let is_first = client.payment.is_none()
            && client.usable_from <= client.changed_at.after(millis(100))
            && previous.is_none_or(|previous| previous.after(seconds(1)) < client.changed_at);
        if is_first && (client.cannot_write() || client.is_silent()) {
            client.payment =
                payment.map(|number| Payment { number, at: now, answered_at: None, has_failed: false });
        }
    }

    /// Returns whether that was a payment that is followed.
    pub(super) fn answered(
        &mut self,
        now: Instant,
        host: HostIx,
        number: CallNumber,
        has_failed: bool,
    ) -> bool {
        let payment = self.clients[host.0].payment.as_mut().filter(|payment| payment.number == number);
        let Some(payment) = payment else { return false };

        payment.answered_at = Some(now);
        payment.has_failed = has_failed;
        true
    }

    /// Returns whether a promise may depend on it before its deadline. Only the hosts that are `awake` get the answer at once.
    pub(super) fn transacted(
        &mut self,
        transaction: &Transaction<'_>,
        awake: HostSet,
        settings: &Settings,
    ) -> bool {
        let now = transaction.at;
        self.accounts = transaction.store.balances.len();
        if self.accounts > 0 {
            self.funded_at.get_or_insert(now);
        }
        if !transaction.request.is_read() && !matches!(transaction.request, Request::ListUnsettled { .. }) {
            self.written_at = Some(now);
        }

        let Some(host) = transaction.host else { return false };
        let client = &mut self.clients[host.0];

        match (transaction.request, transaction.answer) {
            (Request::Open { session, .. }, Answer::Opened { superseded }) => {
                let is_prompt =
                    client.is_unimpaired() && client.hangs_until <= now && !self.has_late_requests;
                // A request of the previous process may still have been in flight.
                let is_of_this_boot = now.since(client.booted_at) > settings.trip() + settings.lag();
                let writer = (is_prompt && is_of_this_boot && awake.contains(host)).then_some(host);
                if let Some(previous) = superseded.as_ref().and_then(|id| self.sessions.get_mut(id)) {
                    previous.heir = writer.map(|heir| (heir, now));
                }

                let is_unsettled = transaction
                    .store
                    .sessions
                    .get(session)
                    .is_some_and(|stored| stored.phase != Phase::Settled);
                if is_unsettled {
                    self.opened_at = now;
                    self.sessions.insert(
                        session.clone(),
                        Session {
                            writer,
                            opener: host,
                            heir: None,
                            opened_at: now,
                            newest_at: now,
                            full_at: None,
                            is_settled: false,
                        },
                    );
                    self.unsettled_max = self.unsettled_max.max(self.sessions.len());
                }
                true
            }
            (Request::Accept { session, movements }, Answer::Verdicts(verdicts)) => {
                self.has_resubmitted_batch |=
                    movements.len() > 1 && verdicts.last() == Some(&Verdict::Closed);

                let Some(known) = self.sessions.get_mut(session) else { return false };
                known.newest_at = now;
                let is_full = transaction
                    .store
                    .sessions
                    .get(session)
                    .is_some_and(|stored| stored.taken >= SESSION_FULL);
                if is_full {
                    known.full_at.get_or_insert(now);
                }
                is_full
            }
            (Request::Finish { session, .. }, Answer::Finished(_)) => {
                self.settlement_step(now, host, settings);
                self.sessions.get_mut(session).map(|known| known.is_settled = true).is_some()
            }
            (Request::Transfer(movement), _) => {
                client.transfer = Some((now, movement.key().clone()));
                if self.backup_at.is_some() {
                    client.transferred_after_backup_at.get_or_insert(now);
                }
                false
            }
            (Request::Credit { .. }, answer) => {
                client.credited_at = Some(now);
                if matches!(answer, Answer::Credited { minor: 1.. }) {
                    self.first_credit_at.get_or_insert(now);
                }
                true
            }
            (Request::Reconcile, _) => self.frozen_since.take().is_some(),
            (
                Request::Close { .. }
                | Request::Journal { .. }
                | Request::PostChunk { .. }
                | Request::PostComp { .. }
                | Request::ReplayOne { .. }
                | Request::Finish { .. }
                | Request::ListUnsettled { .. },
                _,
            ) => {
                self.has_replay |= matches!(transaction.request, Request::ReplayOne { .. });
                self.settlement_step(now, host, settings);
                false
            }
            _ => false,
        }
    }

    fn settlement_step(&mut self, now: Instant, host: HostIx, settings: &Settings) {
        self.clients[host.0].settled_step_at = now;

        let (from, until) = self.settling;
        let goes_on = now.since(until) <= settings.trip() + settings.lag();
        self.settling = (if goes_on { from } else { now }, now);
    }

    /// Returns whether there were any.
    pub(super) fn forget_settled(&mut self) -> bool {
        let before = self.sessions.len();
        self.sessions.retain(|_, session| !session.is_settled);
        self.sessions.len() < before
    }
}
