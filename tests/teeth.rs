//! The oracles and the shipped scenarios can fail: each oracle fires by itself in a whole drill once the core is
//! broken on purpose, and for each guard of the protocol, an oracle that is meant to notice its absence does.
//!
//! By itself means that every other oracle is turned off, so that no other one reports first. The same drill with the
//! same oracle and nothing broken passes, so the report is due to the breakage.
//!
//! Absent: seeds other than each scenario's own. Finding by chance is the fuzzer's work; here every breakage has a
//! story that always shows it.

use std::collections::BTreeSet;
use std::path::PathBuf;

use firedrill_core::io::{Alarm, Command, Event, Refusal, Reply};
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::window::Epoch;
use firedrill_core::metrics::Metrics;
use firedrill_core::netting::machine::{Call, CallId};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Post, Request, chunk_id};
use firedrill_core::node::Node;
use firedrill_core::time::{Instant, WallTime};
use firedrill_drills::drill::{self, EngineLabel, RunOptions};
use firedrill_drills::engine::event::{EventEngine, EventOptions};
use firedrill_drills::engine::{
    Cause, Engine, EngineKind, Fault, FaultId, Flow, HostState, Loss, Stats, Step, Transaction, Watch, Wire,
};
use firedrill_drills::oracles::RULES;
use firedrill_drills::outcome::Outcome;
use firedrill_drills::sabotage::{self, SABOTAGE, Sabotage};
use firedrill_drills::scenario::model::{Host, HostIx};
use firedrill_drills::scenario::{LoadOptions, Scenario};
use firedrill_world::Seed;

use crate::common;

/// How the core is broken.
#[derive(Debug, Clone, Copy)]
enum Breakage {
    /// A guard is turned off, by the name it has in [`SABOTAGE`].
    Guard(&'static str),
    /// The same, on the full wire, though the scenario would do without bytes.
    OnBytes(&'static str),
    /// A configuration that validation refuses: members count as silent before their next push is due.
    HastySuspicion,
    /// Nodes that seal rows of more windows than their configuration allows.
    LargerCap,
    /// The first host misbehaves in the middle of the drill.
    Machine(Malady),
}

/// What a machine does that no core does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Malady {
    /// It reports a broken invariant of its own.
    Alarm,
    /// It panics.
    Panic,
    /// It goes on with the memory it had five seconds earlier.
    Amnesia,
    /// Its rows become durable though its disk never answered.
    Unanswered,
    /// It is woken again at the same instant, until somebody stops it.
    Busy,
    /// It sends twenty times as much.
    Chatter,
    /// It takes over as issuer again and again.
    Usurper,
    /// The store of the netting posts legs that do not balance.
    Miscount,
    /// The store of the netting posts what a wallet has not got.
    Overdraft,
    /// The store of the netting reports a movement less than it settled.
    Shortchange,
    /// The store of the netting closes for sweeps what is young.
    Haste,
}

/// When a malady breaks out, after what it falls back to was kept.
const KEPT_AT: Instant = Instant::from_micros(2_000_000);
const OUTBREAK: Instant = Instant::from_micros(7_000_000);

use Breakage::{Guard, HastySuspicion, LargerCap, Machine, OnBytes};

/// Oracle, breakage, scenario: that oracle alone fires in that scenario broken that way.
const TEETH: &[(&str, Breakage, &str)] = &[
    ("no_alarm", Machine(Malady::Alarm), "converge-3"),
    ("no_alarm", Machine(Malady::Panic), "converge-3"),
    ("progress", Machine(Malady::Busy), "converge-3"),
    ("counter_monotonic", Machine(Malady::Amnesia), "converge-3"),
    ("counter_bounded", Guard("cells_merge_by_max"), "converge-2"),
    ("cell_single_writer", Guard("cell_per_boot"), "kill-restart"),
    ("view_no_down", Guard("suspicion"), "kill-suspicion"),
    ("view_no_down", Guard("stale_frames_unheard"), "deaf-return"),
    ("dead_leaves_view", Guard("suspicion"), "kill-suspicion"),
    ("dead_leaves_view", Guard("left_beats_alive"), "graceful-leave"),
    ("tables_bounded", Guard("bounds"), "too-many-counters"),
    ("incarnation_rises", Guard("echo_exempt"), "converge-3"),
    ("incarnation_rises", Guard("refutation_limited"), "duplicate-node-id"),
    ("records_monotone", Guard("reap_memory"), "replay-after-reap"),
    ("left_by_own_word", Guard("heard_outranks_hearsay"), "deaf-node"),
    ("late_round", Guard("late_round_restarts"), "pause"),
    ("silent_buried", Guard("silent_converted"), "mute-node"),
    ("rounds_paced", Guard("push_jitter"), "kill-restart"),
    ("idle_gossip_bounded", Machine(Malady::Chatter), "large-idle"),
    ("no_false_suspicion", HastySuspicion, "converge-3"),
    ("seq_monotone", Guard("replay_check"), "replay-after-restart"),
    ("frame_cap", Guard("frame_cap"), "oversized-document"),
    ("views_agree", Guard("direct_after_push"), "a-message-ahead-of-its-push"),
    ("views_agree", Guard("refutation"), "clock-back-restart"),
    ("views_agree", Guard("refutation_leaps"), "refutes-to-the-same-incarnation"),
    ("views_agree", Guard("watermark_reaped"), "reaped-return"),
    ("views_agree", Guard("refused_return_answered"), "reaped-return"),
    ("views_agree", Guard("tombstones_pushed"), "tombstone-refuted"),
    ("views_agree", Guard("watermark_only_accepted"), "replay-does-not-blind"),
    ("documents_agree", Guard("refutation"), "clock-back-restart"),
    ("frames_authentic", Guard("mac_checked"), "forged-frames"),
    ("frames_authentic", Guard("mac_covers_incarnation"), "corrupted-heads"),
    ("frames_authentic", Guard("cluster_checked"), "other-cluster"),
    ("frames_authentic", Guard("own_origin_refused"), "duplicate-node-id"),
    ("refused_unread", OnBytes("replay_before_payload"), "replay-after-restart"),
    ("no_false_replay", Guard("watermark_only_accepted"), "replay-does-not-blind"),
    ("views_agree", Guard("answer_elsewhere"), "replay-does-not-blind"),
    ("no_false_replay", Guard("watermark_reaped"), "reaped-return"),
    ("silence_alone", OnBytes("silence_only"), "leave-to-a-stranger"),
    ("silence_alone", Guard("adoption_restarts"), "deaf-node"),
    ("view_no_down", Guard("heard_to_enter"), "converge-chain"),
    ("farewell_heard", Guard("farewell_obeyed"), "graceful-leave"),
    ("farewell_heard", Guard("left_beats_alive"), "graceful-leave"),
    ("farewell_heard", Guard("leave_recorded"), "leave-to-a-stranger"),
    ("dead_leaves_view", Guard("farewell_obeyed"), "graceful-leave"),
    ("tombstones_kept", Guard("tombstone_restamped"), "left-twice"),
    ("tombstones_kept", Guard("heard_tombstone_kept"), "heard-tombstone"),
    ("incarnation_from_clock", Guard("incarnation_in_ms"), "converge-2"),
    ("views_agree", Guard("refutation_outranks"), "clock-back-restart"),
    ("documents_agree", Guard("refutation_outranks"), "clock-back-restart"),
    ("refutation_told", Guard("refutation_pushed"), "clock-back-restart"),
    ("refutation_told", Guard("seq_restarts"), "partition-past-the-record"),
    ("duplicate_told", Guard("duplicates_reported"), "duplicate-node-id"),
    ("views_agree", Guard("seeds_kept"), "forgotten-by-pairs"),
    ("records_monotone", Guard("notes_yield"), "return-above-the-note"),
    ("views_agree", Guard("rumours_pushed"), "two-notes-and-no-seed"),
    ("cell_follows_boot", Guard("cell_kept"), "clock-back-restart"),
    ("cell_follows_boot", Guard("cell_per_boot"), "kill-restart"),
    ("cell_follows_boot", Guard("cell_renewed"), "partition-past-the-record"),
    ("dead_leaves_view", Guard("later_beat"), "large-comings-and-goings"),
    ("folded_when_told", Guard("folded_when_told"), "counts-that-one-peer-knows"),
    ("folded_when_told", Guard("unfolded_remembered"), "legacy-peer-held"),
    ("counter_bounded", Guard("sums_withheld"), "legacy-peer-outlives-all"),
    ("nudges_spaced", Guard("nudge_floor"), "graceful-leave"),
    ("unheard_redialled", Guard("silent_link_redialled"), "half-open"),
    ("dials_paced", OnBytes("dial_backoff"), "refused-dials"),
    ("tables_bounded", OnBytes("send_queue_bounded"), "full-pipe"),
    ("farewell_first", OnBytes("farewell_first"), "full-pipe"),
    ("departs_in_time", OnBytes("departure_bounded"), "leave-beside-the-dead"),
    ("tables_bounded", Guard("inbound_bounded"), "flood-silent"),
    ("strangers_make_room", Guard("stranger_displaced"), "flood-silent"),
    ("views_agree", OnBytes("replays_prove_nothing"), "flood-captured"),
    ("idle_closed", Guard("idle_covers_body"), "flood-half-frame"),
    ("strikes_close", Guard("strikes_kept"), "corrupted-frames"),
    ("strikes_close", Guard("cluster_charged"), "other-cluster"),
    ("counters_exact", Guard("cells_merge_by_max"), "converge-3"),
    ("counters_exact", Guard("tombstones_pushed"), "tombstone-refuted"),
    ("counters_exact", Guard("folded_for_room"), "outlives"),
    ("counters_exact", Guard("parts_take_turns"), "oversized-document"),
    ("seals_caught_up", Guard("seal_after_catch_up"), "failover-drill"),
    ("seals_caught_up", Guard("return_waits"), "returns-and-seals"),
    ("seals_caught_up", Guard("successor_answers_late"), "returns-during-the-first-row"),
    ("promoted_in_silence", Guard("goodbye_ends_with_rows"), "goodbye-and-new-rows"),
    ("promoted_by_rule", Guard("goodbye_ends_with_rows"), "stored-goodbye-and-new-rows"),
    ("seals_above_tip", Guard("resume_from_shared_tip"), "failover-drill"),
    ("seals_by_sane_clock", Guard("clock_checked"), "clock-forward-issuer"),
    ("seals_by_sane_clock", Guard("gap_explained"), "boots-before-the-network"),
    ("issuer_seals", Guard("future_set_aside"), "sealed-before-its-clock-was-right"),
    ("tip_in_time", Guard("future_set_aside"), "sealed-before-its-clock-was-right"),
    ("only_future_aside", Guard("own_clock_judges_nobody"), "new-node-behind"),
    ("seals_one_by_one", Guard("one_seal_in_flight"), "disk-stalled"),
    ("sealed_by_issuer", Guard("demotion"), "issuer-paused"),
    ("fence_excludes", Guard("fence_before_seal"), "fenced-minority"),
    ("numbers_once", Guard("exceptions_kept"), "old-rows"),
    ("one_row_a_window", Guard("rows_merged"), "isolated-issuer"),
    ("spines_agree", Guard("rows_merged"), "isolated-issuer"),
    ("fold_exact", Guard("lowest_id_holds"), "endless-duel"),
    ("leases_agree", Guard("lowest_id_holds"), "endless-duel"),
    ("numbers_once", Guard("stream_per_boot"), "lost-disk"),
    ("audit_exact", Guard("audit_by_windows"), "isolated-issuer"),
    ("holder_is_issuer", Guard("role_derived"), "successor-restarts"),
    ("fold_exact", Guard("fold_at_once"), "disk-stalled"),
    ("durable_first", Guard("durable_before_sent"), "slow-relay"),
    ("promoted_by_rule", Guard("election_boot_grace"), "grace-outlasts-silence"),
    ("promoted_by_rule", Guard("grace_after_hold"), "woken-replica"),
    ("promoted_by_rule", Guard("empty_spine_elects_nobody"), "cold-start"),
    ("promoted_by_rule", Guard("field_of_one_holds"), "lone-survivor"),
    ("no_idle_takeover", Machine(Malady::Usurper), "quiet-hour"),
    ("promoted_in_silence", Guard("silence_before_election"), "replica-cut-from-issuer"),
    ("promoted_by_rule", Guard("reachable_holder_stands"), "restarted-holder-stands"),
    ("decided_by_answers", Guard("unfit_replaced"), "disk-full"),
    ("promoted_by_rule", Guard("spine_behind_holds"), "behind-the-spine"),
    ("decided_by_answers", Guard("unfit_skipped"), "unfit-successor"),
    ("promoted_by_rule", Guard("unfit_skipped"), "unfit-successor"),
    ("decided_by_answers", Guard("electorate_compared"), "foreign-electorate"),
    ("issuer_seals", Guard("field_keeps_the_dead"), "failover-2"),
    ("promotions_lapse", Guard("promotion_lapses"), "promotion-lapses"),
    ("promoted_in_silence", Guard("silence_monotonic"), "clock-lengthens-silence"),
    ("promoted_by_rule", Guard("ranked_by_id"), "longest-chain"),
    ("promoted_by_rule", Guard("field_is_heard"), "lone-elector"),
    ("calendars_apart", Guard("calendars_apart"), "another-issuance"),
    ("outvoted_seals_nothing", Guard("outvoted_yields"), "unfenced-node"),
    ("issuer_seals", Guard("clock_trusted_late"), "last-one-left"),
    ("issuer_seals", Guard("tail_forgone"), "dies-while-one-catches-up"),
    ("begins_complete", Guard("missing_rows_hold"), "last-owner-dies"),
    ("begins_complete", Guard("missing_told"), "last-owner-dies"),
    ("begins_complete", Guard("missing_kept"), "last-owner-dies"),
    ("fence_excludes", Guard("promise_exclusive"), "one-promise-at-a-time"),
    ("fence_excludes", Guard("promise_waits_after_start"), "restarted-elector"),
    ("fence_excludes", Guard("waivers_of_all"), "restarted-elector"),
    ("fence_excludes", Guard("promise_length_stored"), "fence-forgotten"),
    ("fence_excludes", Guard("promise_length_told"), "fence-differs"),
    ("epochs_once", Guard("epoch_stored_first"), "epoch-on-disk"),
    ("epochs_once", Guard("epoch_never_regresses"), "epochs-rise"),
    ("fence_excludes", Guard("fence_from_sending"), "late-promise"),
    ("issuer_seals", Guard("claim_pauses"), "two-halves-ask"),
    ("unable_asks_nothing", Guard("unable_asks_nothing"), "unable-holder"),
    ("balanced", Machine(Malady::Miscount), "books-balance"),
    ("covered", Machine(Malady::Overdraft), "books-balance"),
    ("accepted_kept", Machine(Malady::Shortchange), "books-balance"),
    ("swept_old", Machine(Malady::Haste), "owner-dies-settling"),
    ("owner_writes", Guard("owner_checked"), "list-changes"),
    ("lists_hold", Guard("list_waits"), "list-changes-slowly"),
    ("sessions_rotate", Guard("sessions_rotate"), "books-balance"),
    ("one_session_open", Guard("one_open_session"), "list-changes"),
    ("keys_kept", Guard("keys_per_scope"), "books-balance"),
    ("keys_kept", Guard("content_compared"), "books-balance"),
    ("keys_kept", Guard("rejection_kept"), "books-balance"),
    ("rejected_for_cause", Guard("reservations_counted"), "books-balance"),
    ("rejected_for_cause", Guard("balance_live"), "books-balance"),
    ("reserved_exactly", Guard("accept_whole"), "store-crashes"),
    ("reference_model", Guard("refusals_have_causes"), "every-call"),
    ("reference_model", Guard("calls_end"), "every-call"),
    ("reference_model", Guard("statements_exact"), "every-call"),
    ("promises", Guard("silent_nodes_removed"), "takeover-dead-owner"),
    ("reference_model", Guard("appends_fenced"), "takeover-paused-owner"),
    ("reference_model", Guard("silent_nodes_removed"), "takeover-dead-owner"),
    ("reference_model", Guard("unreachable_nodes_removed"), "takeover-cut-off"),
    ("reference_model", Guard("outage_is_no_silence"), "takeover-store-away"),
    ("reference_model", Guard("silence_rechecked"), "takeover-close-call"),
    ("reference_model", Guard("returning_nodes_added"), "takeover-flapping"),
    ("reference_model", Guard("return_is_probed"), "takeover-flapping"),
    ("reference_model", Guard("probation_doubles"), "takeover-flapping"),
    ("reference_model", Guard("shutdown_hands_over"), "takeover-rollout"),
    ("reference_model", Guard("hand_over_is_final"), "takeover-all-stop"),
    ("reference_model", Guard("last_node_stays"), "takeover-all-stop"),
    ("reference_model", Guard("takeover_needs_all"), "takeover-rollout"),
    ("told_as_stored", Guard("accepted_after_store"), "books-balance"),
    ("told_as_stored", Guard("silence_is_no_refusal"), "store-away"),
    ("accepted_kept", Guard("steps_follow"), "replica-lags-swept"),
    ("accepted_kept", Guard("finish_complete"), "replica-lags"),
    ("owner_writes", Guard("lost_scopes_refused"), "list-changes-slowly"),
    ("sessions_settle", Guard("own_settles_retried"), "nobody-sweeps"),
    ("phases_forward", Guard("phase_never_back"), "store-away"),
    ("chain_heeded", Guard("chain_checked"), "tampered-journal"),
    ("posted_once", Guard("postings_once"), "owner-dies-settling"),
    ("sessions_settle", Guard("phase_tells_settled"), "ambiguous-store"),
    ("reserved_exactly", Guard("reservations_released"), "books-balance"),
    ("none_starves", Guard("half_settled_listed"), "widths-differ"),
    ("accepted_kept", Guard("phase_checked"), "swept-alive"),
    ("accepted_kept", Guard("chunk_width_kept"), "widths-differ"),
    ("issued_once", Guard("credited_once"), "issued-is-credited"),
    ("none_starves", Guard("turns_taken"), "many-orphans"),
    ("sessions_settle", Guard("stamps_pulled_back"), "store-clock-back"),
    ("sessions_settle", Guard("debits_first"), "drained-wallets"),
    ("sessions_settle", Guard("refusal_turns"), "money-leaves"),
    ("rerecorded", Guard("owner_rerecords"), "swept-alive"),
    ("swept_old", Guard("age_rechecked"), "swept-alive"),
    ("none_starves", Guard("settled_not_listed"), "list-changes"),
    ("durable_first", Machine(Malady::Unanswered), "failover-drill"),
    ("supply_bounded", LargerCap, "failover-drill"),
];

impl Breakage {
    fn sabotage(self) -> Option<&'static Sabotage> {
        let (Self::Guard(name) | Self::OnBytes(name)) = self else { return None };
        Some(sabotage::find(name).expect("a guard that exists"))
    }

    /// How the scenario is run, broken or not.
    fn options(self) -> RunOptions {
        let wire = matches!(self, Self::OnBytes(_)).then_some(Wire::Full);
        RunOptions { wire, timeline: false, ..RunOptions::default() }
    }

    fn run(self, mut scenario: Scenario) -> Outcome {
        let options = RunOptions { sabotage: self.sabotage(), ..self.options() };
        let outcome = match self {
            Self::Guard(_) | Self::OnBytes(_) => drill::run(&scenario, &options),
            Self::HastySuspicion => {
                for host in &mut scenario.hosts {
                    host.config.suspicion_timeout_ms = host.config.push_interval_ms / 2;
                }
                drill::run(&scenario, &options)
            }
            Self::LargerCap => {
                // The oracles know the scenario's configuration, and the nodes have another.
                let mut hosts = scenario.hosts.clone();
                for issuance in hosts.iter_mut().filter_map(|host| host.issuance.as_mut()) {
                    issuance.max_elapsed_per_seal *= 2;
                }
                drill::conduct(&scenario, &mut engine(&scenario, &hosts), FAST, &options)
            }
            Self::Machine(malady) => {
                let engine = engine(&scenario, &scenario.hosts);
                drill::conduct(&scenario, &mut Ill { engine, malady, kept: None }, FAST, &options)
            }
        };
        outcome.expect("an outcome")
    }
}

const FAST: EngineLabel = EngineLabel { engine: "event", wire: Some("fast"), tick_ms: None };

/// The engine of a scenario, with these hosts.
fn engine(scenario: &Scenario, hosts: &[Host]) -> impl Engine + use<> {
    let seed = Seed::from_u64(scenario.seed).fork("engine");
    let options = EventOptions { sabotage: None, keep_frames: false };
    EventEngine::fast(hosts, scenario.net, seed, options)
}

/// An engine whose first host has a malady. What the engine tells passes through, up to the outbreak.
struct Ill<E> {
    engine: E,
    malady: Malady,
    kept: Option<Node>,
}

/// The watch of an [`Ill`] engine.
struct Symptoms<'a> {
    watch: &'a mut dyn Watch,
    malady: Malady,
    kept: &'a mut Option<Node>,
}

impl Watch for Symptoms<'_> {
    fn observe(&mut self, step: &Step<'_>) -> Flow {
        if step.host != HostIx(0) || step.at < KEPT_AT {
            return self.watch.observe(step);
        }
        let kept = self.kept.get_or_insert_with(|| step.node.clone());
        if step.at < OUTBREAK {
            return self.watch.observe(step);
        }
        let alarm = [Alarm::MeasureWrong { measured: 1, encoded: 2 }];
        match self.malady {
            Malady::Alarm => self.watch.observe(&Step { alarms: &alarm, ..*step }),
            Malady::Panic => panic!("the machine is broken on purpose"),
            Malady::Amnesia => self.watch.observe(&Step { node: kept, ..*step }),
            Malady::Unanswered => match step.cause {
                Cause::Disk(_) => self.watch.observe(&Step { cause: Cause::Wake, ..*step }),
                Cause::Boot
                | Cause::Wake
                | Cause::Frame(_)
                | Cause::Wire
                | Cause::Command(_)
                | Cause::Call(..)
                | Cause::Answered(_) => self.watch.observe(step),
            },
            Malady::Miscount | Malady::Overdraft | Malady::Shortchange | Malady::Haste => {
                self.watch.observe(step)
            }
            Malady::Chatter => self.watch.observe(&Step { bytes_sent: step.bytes_sent * 20, ..*step }),
            Malady::Usurper => {
                let promoted = Event::Issuance(IssuanceEvent::Promoted { epoch: Epoch(1) });
                self.watch.observe(&Step { events: &[promoted], ..*step })
            }
            Malady::Busy => {
                while self.watch.observe(step) == Flow::Continue {}
                Flow::Stop
            }
        }
    }

    fn went_back(&mut self, loss: &Loss<'_>) {
        self.watch.went_back(loss);
    }

    fn transacted(&mut self, transaction: &Transaction<'_>) -> Flow {
        let mut store = transaction.store.clone();
        if transaction.at >= OUTBREAK
            && let (Request::PostChunk { session, chunk, .. }, Answer::Post(Post::Posted)) =
                (transaction.request, transaction.answer)
            && let Some(legs) = store.postings.get_mut(&chunk_id(session, *chunk))
        {
            let wallet = legs.iter_mut().find(|leg| leg.account.is_wallet()).expect("a chunk has a wallet");
            match self.malady {
                Malady::Miscount => wallet.minor += 1,
                Malady::Overdraft => {
                    let balances = store.balances.get_mut(&wallet.account).expect("it was posted");
                    balances.values_mut().for_each(|balance| balance.minor = -1);
                }
                Malady::Alarm
                | Malady::Panic
                | Malady::Amnesia
                | Malady::Unanswered
                | Malady::Busy
                | Malady::Chatter
                | Malady::Usurper
                | Malady::Shortchange
                | Malady::Haste => {}
            }
        }
        let mut answer = transaction.answer.clone();
        if let (Malady::Shortchange, Answer::Finished(report)) = (self.malady, &mut answer)
            && report.netted > 0
        {
            report.netted -= 1;
        }
        let sweeps = matches!(transaction.request, Request::Close { older_than_ms: Some(_), .. });
        let hasty = self.malady == Malady::Haste && sweeps;
        let wall = if hasty { WallTime::default() } else { transaction.wall };
        self.watch.transacted(&Transaction { store: &store, answer: &answer, wall, ..*transaction })
    }

    fn down(&mut self, at: Instant, host: HostIx, boot: u32, graceful: bool) {
        self.watch.down(at, host, boot, graceful);
    }
}

impl<E: Engine> Engine for Ill<E> {
    fn now(&self) -> Instant {
        self.engine.now()
    }

    fn run_until(&mut self, until: Instant, watch: &mut dyn Watch) -> Flow {
        let mut symptoms = Symptoms { watch, malady: self.malady, kept: &mut self.kept };
        self.engine.run_until(until, &mut symptoms)
    }

    fn command(
        &mut self,
        host: HostIx,
        command: Command,
        watch: &mut dyn Watch,
    ) -> Option<Result<Reply, Refusal>> {
        let mut symptoms = Symptoms { watch, malady: self.malady, kept: &mut self.kept };
        self.engine.command(host, command, &mut symptoms)
    }

    fn apply(&mut self, fault: &Fault, watch: &mut dyn Watch) -> FaultId {
        self.engine.apply(fault, watch)
    }

    fn call(&mut self, host: HostIx, call: Call, watch: &mut dyn Watch) -> Option<CallId> {
        let mut symptoms = Symptoms { watch, malady: self.malady, kept: &mut self.kept };
        self.engine.call(host, call, &mut symptoms)
    }

    fn at_store(&mut self, request: &Request, watch: &mut dyn Watch) -> Option<Answer> {
        self.engine.at_store(request, watch)
    }

    fn with_store(&self, look: &mut dyn FnMut(&LedgerState)) {
        self.engine.with_store(look);
    }

    fn had_effect(&self, fault: FaultId) -> bool {
        self.engine.had_effect(fault)
    }

    fn state(&self, host: HostIx) -> HostState {
        self.engine.state(host)
    }

    fn with_node(&self, host: HostIx, look: &mut dyn FnMut(&Node)) {
        self.engine.with_node(host, look);
    }

    fn metrics(&self, host: HostIx) -> Option<Metrics> {
        self.engine.metrics(host)
    }

    fn stats(&self) -> Stats {
        self.engine.stats()
    }
}

fn load(name: &str) -> Scenario {
    let stem = |path: &PathBuf| path.file_stem().is_some_and(|stem| stem == name);
    let path = common::scenarios().into_iter().find(stem).expect("a shipped scenario");
    Scenario::load(&path, LoadOptions::for_engine(EngineKind::Event)).expect("a valid scenario")
}

/// The scenario with this oracle alone.
fn alone(oracle: &str, scenario: &str) -> Scenario {
    let mut scenario = load(scenario);
    assert!(!scenario.oracles_off.contains_key(oracle), "{} turns {oracle} off itself", scenario.name);
    let others = RULES.iter().filter(|rule| rule.name != oracle);
    scenario.oracles_off = others.map(|rule| (rule.name.to_owned(), String::from("a sibling"))).collect();
    scenario
}

#[test]
fn every_oracle_alone_fires_when_the_core_is_broken_and_only_then() {
    fire_alone(if common::plays_all() { 1 } else { 24 });
}

#[tier::ci]
#[test]
fn a_larger_sample_of_oracles_fires_alone() {
    fire_alone(8);
}

fn fire_alone(every: usize) {
    let teeth: Vec<_> = match std::env::var("FIREDRILL_TEST_ORACLE") {
        Ok(name) => TEETH.iter().copied().filter(|(oracle, ..)| *oracle == name).collect(),
        Err(_) => TEETH.iter().copied().step_by(every).collect(),
    };
    assert!(!teeth.is_empty(), "FIREDRILL_TEST_ORACLE names no oracle of TEETH");

    let wrong = common::in_parallel(&teeth, |&(oracle, breakage, scenario)| {
        let whole = drill::run(&alone(oracle, scenario), &breakage.options()).expect("an outcome");
        let broken = breakage.run(alone(oracle, scenario));
        let fired = broken.violation.map(|violation| violation.oracle);
        match (whole.violation, fired) {
            (Some(violation), _) => Some(format!("{oracle} fires in {scenario} as it is: {violation:?}")),
            (None, Some(name)) if name == oracle => None,
            (None, fired) => Some(format!("{oracle} with {breakage:?} in {scenario}: fired {fired:?}")),
        }
    });
    let wrong: Vec<String> = wrong.into_iter().flatten().collect();
    assert!(wrong.is_empty(), "\n{}\n", wrong.join("\n"));
}

#[test]
fn every_oracle_and_every_guard_has_teeth() {
    let shown: BTreeSet<&str> = TEETH.iter().map(|(oracle, ..)| *oracle).collect();
    let rules: BTreeSet<&str> = RULES.iter().map(|rule| rule.name).collect();
    let unmatched = Vec::from_iter(rules.symmetric_difference(&shown));
    assert!(
        unmatched.is_empty(),
        "{unmatched:?} must be in both RULES and TEETH: add a row to tests/teeth.rs with a defect and a drill that make the oracle fire"
    );

    for row in SABOTAGE {
        let of_guard =
            |breakage: &Breakage| matches!(breakage, Guard(name) | OnBytes(name) if *name == row.guard);
        let by: BTreeSet<&str> =
            TEETH.iter().filter(|(_, breakage, _)| of_guard(breakage)).map(|(oracle, ..)| *oracle).collect();
        let promised: BTreeSet<&str> = row.caught_by.iter().copied().collect();
        assert_eq!(by, promised, "without `{}` these oracles fire: {}", row.guard, row.drill);
    }
}

#[test]
fn the_drill_that_shows_a_missing_guard_is_one_in_which_an_oracle_misses_it() {
    for row in SABOTAGE {
        let Some(shown) = row.shown else { continue };
        let shows = TEETH.iter().any(|(_, breakage, scenario)| {
            let on_bytes = match breakage {
                Guard(name) if *name == row.guard => false,
                OnBytes(name) if *name == row.guard => true,
                Guard(_) | OnBytes(_) | HastySuspicion | LargerCap | Machine(_) => return false,
            };
            on_bytes == shown.on_bytes && *scenario == shown.scenario
        });
        assert!(shows, "no oracle is seen to miss `{}` in {shown:?}", row.guard);
    }
}
