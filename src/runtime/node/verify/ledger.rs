//! Examines the ledger again and again, asks the [`Judge`], and carries out its verdicts.

mod losses;

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use firedrill_core::config::{ClusterConfig, Config, LedgerId};
use firedrill_core::id::NodeId;
use tokio::time::Instant;
use tracing::{error, info, warn};

use self::losses::Loss;
use super::activation::{Ballot, Provenance, Voter};
use super::claim::{Claim, Stance, Store};
use super::duty::{Duties, Duty};
use super::fault::Fault;
use super::file_claim;
use super::gate::Access;
use super::gossip::{Exchange, is_claimed};
use super::judge::{Judge, Peers, Reading, Verdict};
use super::recipient::Choice;
use super::seeds::Seeds;
use super::status::StoreStatus;
use super::{PAUSE, SILENCE};
use crate::ClusterHandle;
use crate::node::backend::{Instance, LedgerBackend, StoreState};
use crate::task::{sleep, timeout};

/// The time between two looks at the peers' claims, and the least between two examinations.
const TICK: Duration = Duration::from_millis(100);
/// How often a node whose peers use another instance checks whether its own URL leads there by now.
const RECONNECT_PAUSE: Duration = Duration::from_secs(2);

/// The verification of one ledger.
pub(super) struct LedgerCheck {
    ledger: Arc<dyn LedgerBackend>,
    cluster: ClusterHandle,
    status: Arc<StoreStatus>,
    choice: Option<Arc<Choice>>,
    duties: Duties,
    /// Locked during an examination, so that their results arrive in order.
    examining: tokio::sync::Mutex<()>,
    state: Mutex<State>,
}

struct State {
    judge: Judge,
    /// None unless the ledger is in a PostgreSQL.
    exchange: Option<Exchange>,
    /// None if the ledger is in memory.
    seeds: Option<Seeds>,
    /// The result of the last examination that was answered, and its time.
    examined: Option<(Result<StoreState, Fault>, Instant)>,
    /// The loss that the last examination found.
    loss: Option<Loss>,
    /// Whether the ledger had money when the node last served it.
    had_money: bool,
    is_unreadable: bool,
    /// Whether this is a backup of an SQLite file from before its move. That stays true when the peer who showed it is gone.
    has_moved: bool,
    /// Whether a peer in view has served a copy of this SQLite file.
    is_copied: bool,
    reconnect_at: Instant,
}

impl LedgerCheck {
    pub(super) fn new(
        config: &Config,
        exchange: Option<Exchange>,
        choice: Option<Arc<Choice>>,
        ledger: Arc<dyn LedgerBackend>,
        cluster: ClusterHandle,
        status: Arc<StoreStatus>,
    ) -> Self {
        ledger.position().count_as(cluster.node_id());
        status.lock().ledger_id = ledger.id().map(LedgerId::from_stored);

        let now = Instant::now();
        let state = State {
            judge: Judge::new(patience(&config.cluster), now),
            exchange,
            seeds: ledger.id().is_some().then(|| Seeds::new(&config.cluster)),
            examined: None,
            loss: None,
            had_money: false,
            is_unreadable: false,
            has_moved: false,
            is_copied: false,
            reconnect_at: now,
        };
        Self {
            ledger,
            cluster,
            status,
            choice,
            duties: Duties::default(),
            examining: tokio::sync::Mutex::default(),
            state: Mutex::new(state),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Examines the store every second, and as soon as a transaction finds itself on another instance.
    pub(super) async fn watch_store(self: Arc<Self>) -> Infallible {
        loop {
            sleep(TICK).await;
            let _due = timeout(PAUSE - TICK, self.ledger.gate().wanted()).await;

            // A broken connection must not take the node out of service until the next examination.
            let was_readable = !self.state().is_unreadable;
            self.examine().await;
            if was_readable && self.state().is_unreadable {
                self.examine().await;
            }
        }
    }

    /// Follows the peers. This is a task of its own, because an examination may hang.
    pub(super) async fn watch_peers(self: Arc<Self>) -> Infallible {
        loop {
            sleep(TICK).await;
            self.decide();
        }
    }

    /// Votes for a copy, and records the members of the ledger.
    pub(super) async fn watch_duties(self: Arc<Self>) -> Infallible {
        loop {
            self.duties.carry_out_next(&*self.ledger).await;
            self.examine().await;
            sleep(TICK).await;
        }
    }

    /// Publishes the exact position, for the node's farewell.
    pub(super) fn publish_position(&self) {
        self.decide();

        let state = &mut *self.state();
        if let Some(exchange) = &mut state.exchange {
            exchange.publish(&self.cluster, state.judge.claim());
        }
    }

    pub(super) async fn examine(&self) {
        let _examining = self.examining.lock().await;
        let began_at = Instant::now();
        let examined = self.ledger.examine().await;

        let was_unreadable = std::mem::replace(&mut self.state().is_unreadable, examined.is_err());
        match &examined {
            Err(why) if !was_unreadable => warn!(%why, "netting is not ready: the ledger cannot be read"),
            Ok(_) if was_unreadable => info!("the ledger can be read again"),
            Ok(_) | Err(_) => {}
        }

        let answered_at = examined.is_ok().then(Instant::now);
        if let Ok(found) = examined {
            let result = match found {
                Some(found) if self.is_ledger_missing(&found) => Err(Fault::LedgerMissing),
                Some(found) => Ok(self.with_own_reports(found)),
                None => Err(Fault::LedgerReplaced),
            };
            let loss = match &result {
                Ok(found) if found.writes.missing > 0 => Some(self.loss(&found.writes).await),
                Ok(_) | Err(_) => None,
            };
            // An operator may accept the loss as soon as the node shows its fault, so the report comes first.
            if let (Ok(found), Some(Loss::Refused)) = (&result, loss) {
                self.store_report(found).await;
            }

            let mut state = self.state();
            state.loss = loss;
            if let Ok(found) = &result {
                state.judge.examined(began_at, found.writes.acceptances.clone());
            }
            state.examined = Some((result, Instant::now()));
        }

        self.status.lock().answered_at = answered_at;
        self.decide();

        if self.has_position_to_save() {
            self.save_position().await;
        }
    }

    /// Money that disappears together with its transactions is a loss instead, which an operator can accept.
    fn is_ledger_missing(&self, found: &StoreState) -> bool {
        let is_emptied = self.state().had_money && !found.has_money && found.writes.missing == 0;
        is_emptied || self.ledger.remembers_another_ledger()
    }

    fn has_position_to_save(&self) -> bool {
        let state = self.state();

        // `--accept-loss` goes by the position file, so that has to show whatever makes the node refuse its store.
        let is_refused = state.loss == Some(Loss::Refused);

        // A node that has paused, as for a move, needs the file for its vote after a restart.
        let is_wrong_store = state.has_moved || matches!(state.examined, Some((Err(_), _)));
        is_refused || state.judge.served().is_some() && !is_wrong_store
    }

    fn decide(&self) {
        let now = Instant::now();
        let state = &mut *self.state();
        let is_file = self.ledger.id().is_some() && !self.ledger.is_shared();
        let had_served = state.judge.served().is_some();
        if is_file {
            state.has_moved |= is_claimed(&self.cluster, self.ledger_id());
            state.is_copied = file_claim::is_served_by_peer(&self.cluster, self.ledger_id());
        }

        let reading = self.reading(state);
        let peers = self.peers(state);

        let mut verdict = state.judge.decide(now, reading, &peers);
        if let Verdict::Serve { lost: 1.. } | Verdict::Activate { lost: 1.., .. } = verdict
            && let Some((Ok(found), _)) = &state.examined
        {
            // What this node knew is either in the store or given up, so it must not be mistaken for a part of the new loss.
            self.report_loss(found, self.ledger.position().accept(&found.writes));

            // Only a peer saw the last transactions before a failover. A position is their number plus 1.
            let report = state.judge.furthest_report();
            self.ledger.position().note_report(report.acceptance, report.position.saturating_sub(1).max(1));
            state.loss = Some(Loss::Refused);
            verdict = state.judge.decide(now, self.reading(state), &peers);
        }

        let claim = state.judge.claim();
        if let (Stance::Serving, Some((Ok(found), _))) = (claim.stance, &state.examined) {
            let by_peers = if let Verdict::Serve { lost } = verdict { lost } else { 0 };
            self.report_loss(found, self.ledger.position().accept(&found.writes).max(by_peers));
            state.had_money = found.has_money;
            if let Some(activation) = &found.activation {
                self.ledger.position().note_served(&found.writes, activation, &found.evicted);
            }
        }

        if is_file && !had_served && state.judge.served().is_some() {
            file_claim::publish(&self.cluster, self.ledger_id());
        }
        self.ledger.gate().set(match (verdict, verdict.fault()) {
            (Verdict::Serve { .. }, _) => Access::Granted(claim.store.instance),
            (_, None) => Access::Pending,
            (_, Some(fault)) => Access::Denied(fault.message()),
        });
        self.duties.set(self.duty(state, verdict, &peers));
        if let Some(exchange) = &mut state.exchange {
            exchange.update(&self.cluster, claim, &peers);
        }

        // A name or a proxy may lead to a new primary, while open connections still reach the old one.
        let is_disputed = verdict.fault().is_some() || peers.elsewhere(claim.store).next().is_some();
        if is_disputed && now >= state.reconnect_at {
            state.reconnect_at = now + RECONNECT_PAUSE;
            self.ledger.reconnect();
        }

        self.report(state, verdict, &peers);
    }

    /// Until it has served, a node also waits for peers that are not in its list. A joining node may list only itself.
    fn peers(&self, state: &mut State) -> Peers {
        let is_starting = state.judge.served().is_none();

        let found = match &state.examined {
            Some((Ok(found), _)) if is_starting => Some(found),
            Some(_) | None => None,
        };

        // A shared ledger names its members. An SQLite file does not, and an empty database may be the wrong one.
        let needs_seeds =
            if state.exchange.is_some() { found.is_some_and(|found| !found.has_money) } else { is_starting };
        let awaits_seed = needs_seeds
            && state.seeds.as_ref().is_some_and(|seeds| seeds.may_answer(&self.cluster, self.ledger_id()));

        let mut peers = match &mut state.exchange {
            Some(exchange) => exchange.peers(&self.cluster, found.and_then(StoreState::members)),
            None => Peers::default(),
        };
        peers.is_incomplete |= awaits_seed;
        peers.may_dial_back |= awaits_seed;
        peers
    }

    fn duty(&self, state: &State, verdict: Verdict, peers: &Peers) -> Option<Duty> {
        let Some((Ok(found), _)) = &state.examined else { return None };
        let activation = found.activation.as_ref()?;
        let node = self.cluster.node_id();

        match verdict {
            Verdict::Serve { .. } => {
                // Listed nodes of earlier releases serve the ledger without enrolling.
                let users = peers.listed.iter().chain([node]);
                let new: BTreeSet<NodeId> =
                    users.filter(|user| !activation.members.contains(*user)).cloned().collect();
                (!new.is_empty() || found.is_at_new_address).then_some(Duty::Enrol(new))
            }
            Verdict::Activate { .. } => {
                let served = self.ledger.position().known().served.clone();
                let voter = Voter {
                    node,
                    served: served.as_ref().map(|served| &served.activation),
                    has_served_primary: state
                        .judge
                        .served()
                        .is_some_and(|store| store.lineage == found.lineage),
                    is_recovered_in_place: found.provenance == Provenance::Recovered
                        && !found.is_at_new_address,
                };
                let voters = voter.electorate(activation)?;
                Some(Duty::Vote(Ballot { instance: found.instance, node: node.clone(), voters }))
            }
            Verdict::Wait | Verdict::Refuse(_) => None,
        }
    }

    fn ledger_id(&self) -> u64 {
        self.ledger.id().unwrap_or_default().cast_unsigned()
    }

    fn reading(&self, state: &State) -> Reading {
        let is_credited_elsewhere = self.choice.as_ref().is_some_and(|choice| choice.has_chosen_another());
        let found = match &state.examined {
            _ if state.has_moved => return Reading::Wrong(Fault::LedgerMoved),
            _ if state.is_copied => return Reading::Wrong(Fault::LedgerCopied),
            _ if is_credited_elsewhere => return Reading::Wrong(Fault::CreditedElsewhere),
            Some((Ok(found), at)) if at.elapsed() < SILENCE || state.exchange.is_none() => found,
            Some((Err(fault), at)) if at.elapsed() < SILENCE => return Reading::Wrong(*fault),
            Some(_) | None => return Reading::Silent,
        };

        // This process may have committed more since the examination.
        let is_served = state.judge.served().is_some_and(|served| served.instance == found.instance);
        let known = if is_served { self.ledger.position().total() } else { 0 };
        // Rejected payments are transactions too, and must not make an empty ledger look funded.
        let position = if found.has_money { found.writes.total().max(known).saturating_add(1) } else { 0 };

        let acceptance = found.writes.found.acceptance;
        let store = Store {
            ledger: self.ledger_id(),
            lineage: found.lineage,
            instance: found.instance,
            position,
            acceptance,
        };

        if state.loss == Some(Loss::Refused) || self.ledger.position().has_report_since(&found.writes) {
            // The instance that had those transactions is unknown after a restart.
            let known = self.ledger.position().known().writes.clone();
            let position = known.total().max(known.reported_total).saturating_add(1);
            let expected =
                Store { position, acceptance: known.acceptance, instance: Instance::default(), ..store };
            return Reading::Incomplete { expected };
        }

        // Until it has served, the node knows only what an earlier process recorded. The examination has judged that.
        let has_served = state.judge.served().is_some();
        let is_accepted = state.loss == Some(Loss::Accepted);
        let lacks_writes = found.writes.missing > 0 && has_served && !is_accepted;
        Reading::Found { store, lacks_writes, is_copy: found.provenance != Provenance::Activated }
    }

    fn report(&self, state: &State, verdict: Verdict, peers: &Peers) {
        let claim = state.judge.claim();
        let fault = verdict.fault();
        let is_first_check =
            state.judge.served().is_none() && claim.stance == Stance::Waiting && fault.is_none();

        // Members that wait for a majority stay ready, so that the rollout can bring the others. A stranger has a wrong URL.
        let is_stranger = || {
            let Some((Ok(found), _)) = &state.examined else { return false };
            found.members().is_some_and(|members| !members.contains(self.cluster.node_id()))
        };
        let needs_operator = matches!(fault, Some(Fault::LossNotAccepted | Fault::LedgerMissing))
            || (fault == Some(Fault::NotActivated) && is_stranger());
        let began_refused = state.judge.served().is_none() && needs_operator;

        let mut status = self.status.lock();
        status.is_verified = matches!(verdict, Verdict::Serve { .. });
        let is_other_ledger = claim.stance == Stance::Behind || fault == Some(Fault::CreditedElsewhere);
        status.holds_rollout = is_first_check || began_refused || is_other_ledger;
        if std::mem::replace(&mut status.ledger_fault, fault) == fault {
            return;
        }
        drop(status);

        match fault {
            Some(fault) => {
                // A serving peer does not publish each transaction.
                let describe = |(node, claim): (_, &Claim)| {
                    format!("{node} at position {} or later", claim.store.position)
                };
                let elsewhere: Vec<String> = peers.elsewhere(claim.store).map(describe).collect();
                let position = (fault == Fault::PeersDiffer).then_some(claim.store.position);
                let peers_elsewhere = (!elsewhere.is_empty()).then(|| elsewhere.join(", "));
                error!(
                    cause = fault.cause(),
                    position,
                    peers_elsewhere,
                    "netting answers 503: {}",
                    fault.message()
                );
            }
            None if matches!(verdict, Verdict::Serve { .. }) => {
                info!("the store is verified, and netting goes on")
            }
            None => info!("verifying the store again"),
        }
    }
}

/// How long a node waits for peers that it has not heard.
fn patience(cluster: &ClusterConfig) -> Duration {
    let timing = cluster.timing();
    let patience = timing.suspicion.min(SILENCE.max(timing.push.saturating_mul(3)));

    // A node without seeds has to be dialled, and its peers have backed off while it was down.
    if has_seeds(cluster) { patience } else { patience.saturating_mul(2).min(SILENCE.max(patience)) }
}

fn has_seeds(cluster: &ClusterConfig) -> bool {
    !cluster.seed_names.is_empty() || cluster.seed_peers.iter().any(|seed| *seed != cluster.advertised())
}
