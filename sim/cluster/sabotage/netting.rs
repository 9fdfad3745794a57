//! Sabotages of the netting: nodes that write scopes of others, and a store that breaks its contract.

use std::mem;

use firedrill_core::id::NodeId;
use firedrill_core::io::Outbox;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{Call, Netting, NettingInput, NettingOutput, Patience, Reply};
use firedrill_core::netting::movement::Link;
use firedrill_core::netting::names::{Account, Key, SessionId};
use firedrill_core::netting::store::memory::Known;
use firedrill_core::netting::store::{Answer, Mode, Phase, Post, Report, Request, Verdict, chunk_id};
use firedrill_core::placement::Placement;
use firedrill_core::rules::Rules;
use firedrill_core::time::{Duration, Instant};

use super::ledger::{
    balance, believing, careless, crowded, plan, remembered, set_phase, unchained, unfounded,
};
use super::row::{Sabotage, Store, shown_in};

/// What the entries have in common.
const NETTING: Sabotage = Sabotage::of("netting");

pub(super) const TABLE: &[Sabotage] = &[
    Sabotage {
        guard: "owner_checked",
        without: "a node accepts movements for scopes that its node list assigns to another node",
        drill: "change the node list while movements arrive",
        shown: shown_in("list-changes"),
        caught_by: &["owner_writes"],
        rules: Rules {
            net: |netting, now, input, out| relist(netting, now, input, out, |netting| alone(netting.id())),
            ..Rules::PROTOCOL
        },
        ..NETTING
    },
    Sabotage {
        guard: "lost_scopes_refused",
        without: "a node keeps writing the scopes that it lost in a change of the node list",
        drill: "change the node list while movements arrive",
        shown: shown_in("list-changes-slowly"),
        caught_by: &["owner_writes"],
        rules: Rules {
            net: |netting, now, input, out| {
                relist(netting, now, input, out, |netting| netting.placement().clone())
            },
            ..Rules::PROTOCOL
        },
        ..NETTING
    },
    Sabotage {
        guard: "list_waits",
        without: "a node confirms a new node list while requests under the old list are still pending",
        drill: "change the node list while the store is slow",
        shown: shown_in("list-changes-slowly"),
        caught_by: &["lists_hold"],
        rules: Rules {
            net: |netting, now, input, out| {
                let list =
                    if let NettingInput::Call(id, Call::SetNodes(_)) = input { Some(id) } else { None };
                netting.handle(now, input, out);
                // It says so once more when all is answered, and nobody listens then.
                if let Some(id) = list {
                    out.push(NettingOutput::Reply(id, Ok(Reply::NodesSet)));
                }
            },
            ..Rules::PROTOCOL
        },
        ..NETTING
    },
    Sabotage {
        guard: "one_open_session",
        without: "opening a session does not close the scope's previous session",
        drill: "send movements for longer than a session's maximum age",
        shown: shown_in("list-changes"),
        caught_by: &["one_session_open"],
        store: Store {
            handle: |ledger, now, request| {
                let mut answer = ledger.handle(now, request);
                if let (Request::Open { session, .. }, Answer::Opened { superseded }) = (request, &mut answer)
                    && let Some(before) = superseded.take()
                {
                    ledger.sessions.entry(before).and_modify(|one| one.phase = Phase::Open);
                    ledger.sessions.entry(session.clone()).and_modify(|one| one.superseded = None);
                }
                answer
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "sessions_rotate",
        without: "a session never expires",
        drill: "send movements for longer than a session's maximum age",
        shown: shown_in("books-balance"),
        caught_by: &["sessions_rotate"],
        rules: Rules {
            patience: |config| Patience { session: Duration::MAX, ..Patience::of(config) },
            ..Rules::PROTOCOL
        },
        ..NETTING
    },
    Sabotage {
        guard: "keys_per_scope",
        without: "idempotency keys apply per session, so a retry in the next session is a new movement",
        drill: "retry movements that were already answered",
        shown: shown_in("books-balance"),
        caught_by: &["keys_kept"],
        store: Store {
            handle: |ledger, now, request| {
                let Request::Accept { session, movements } = request else {
                    return ledger.handle(now, request);
                };
                let is_asked = |key: &Key| movements.iter().any(|movement| movement.key() == key);
                let is_elsewhere = |known: &Known| matches!(known, Known::Accepted(of, _) if of != session);
                let forgotten =
                    ledger.keys.extract_if(.., |(_, key), known| is_asked(key) && is_elsewhere(known));
                let forgotten: Vec<_> = forgotten.collect();
                let answer = ledger.handle(now, request);
                for (place, known) in forgotten {
                    ledger.keys.entry(place).or_insert(known);
                }
                answer
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "content_compared",
        without: "a known idempotency key with different legs is treated as a retry instead of a conflict",
        drill: "reuse an idempotency key with different legs",
        shown: shown_in("books-balance"),
        caught_by: &["keys_kept"],
        store: Store {
            handle: |ledger, now, request| {
                let mut answer = ledger.handle(now, request);
                if let (Request::Accept { session, movements }, Answer::Verdicts(verdicts)) =
                    (request, &mut answer)
                {
                    let scope = ledger.sessions[session].scope.clone();
                    let told = verdicts.iter_mut().zip(movements);
                    for (verdict, movement) in told.filter(|(verdict, _)| **verdict == Verdict::Conflict) {
                        let asked = Request::Result { scope: scope.clone(), key: movement.key().clone() };
                        if let Answer::Verdicts(mut known) = ledger.handle(now, &asked) {
                            *verdict = known.remove(0);
                        }
                    }
                }
                answer
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "rejection_kept",
        without: "refusals are not stored, so a retry of a refused movement can be accepted",
        drill: "retry movements that were refused",
        shown: shown_in("books-balance"),
        caught_by: &["keys_kept"],
        store: Store {
            handle: |ledger, now, request| {
                let answer = ledger.handle(now, request);
                ledger.keys.retain(|_, known| matches!(known, Known::Accepted(..)));
                answer
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "accept_whole",
        without: "a crash between the reservation and the journal entry leaves money reserved permanently",
        drill: "crash the store repeatedly",
        shown: shown_in("store-crashes"),
        caught_by: &["reserved_exactly"],
        store: Store {
            fail: |ledger, now, request| {
                if let Request::Accept { .. } = request {
                    let mut whole = ledger.clone();
                    whole.handle(now, request);
                    ledger.balances = whole.balances;
                }
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "reservations_counted",
        without: "the balance check ignores reservations, so several movements can spend the same money",
        drill: "debit one wallet from many scopes",
        shown: shown_in("books-balance"),
        caught_by: &["rejected_for_cause"],
        store: Store {
            handle: |ledger, now, request| {
                believing(ledger, now, request, |ledger, _, account, currency| {
                    balance(ledger, account, currency).minor
                })
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "balance_live",
        without: "a session checks funds against the balance that it first read, which may be stale",
        drill: "debit one wallet from many scopes",
        shown: shown_in("books-balance"),
        caught_by: &["rejected_for_cause"],
        store: Store {
            handle: |ledger, now, request| believing(ledger, now, request, remembered),
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "phase_checked",
        without: "a session that a sweep has closed still accepts movements, which are never posted",
        drill: "step the store's clock forward, so that a sweep closes sessions that are still in use",
        shown: shown_in("swept-alive"),
        caught_by: &["accepted_kept"],
        store: Store {
            handle: |ledger, now, request| {
                let Request::Accept { session, .. } = request else { return ledger.handle(now, request) };
                let phase = set_phase(ledger, session, Phase::Open);
                let answer = ledger.handle(now, request);
                set_phase(ledger, session, phase);
                answer
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "accepted_after_store",
        without: "a node acknowledges a movement before the store has recorded it",
        drill: "record movements",
        shown: shown_in("books-balance"),
        caught_by: &["told_as_stored"],
        rules: Rules {
            net: |netting, now, input, out| {
                if let NettingInput::Call(id, Call::Record(scope, _)) = &input {
                    let session = SessionId::of(scope, 0, 0);
                    out.push(NettingOutput::Reply(
                        *id,
                        Ok(Reply::Recorded { session, seq: 0, outcome: None }),
                    ));
                }
                netting.handle(now, input, out);
            },
            ..Rules::PROTOCOL
        },
        ..NETTING
    },
    Sabotage {
        guard: "silence_is_no_refusal",
        without: "a store timeout is reported as a refusal, although the movement may still be posted",
        drill: "make the store unavailable",
        shown: shown_in("store-away"),
        caught_by: &["told_as_stored"],
        rules: Rules {
            net: |netting, now, input, out| {
                let mut said = Outbox::new();
                netting.handle(now, input, &mut said);
                for mut output in said.drain() {
                    if let NettingOutput::Reply(_, reply @ Err(NettingError::Unavailable)) = &mut output {
                        let key = Key::new("whichever").expect("a sound name");
                        *reply = Err(NettingError::InsufficientFunds { key });
                    }
                    out.push(output);
                }
            },
            ..Rules::PROTOCOL
        },
        ..NETTING
    },
    Sabotage {
        guard: "owner_rerecords",
        without: "a writer whose session was closed returns an error instead of retrying in the next one",
        drill: "step the store's clock forward, so that a sweep closes sessions that are still in use",
        shown: shown_in("swept-alive"),
        caught_by: &["rerecorded"],
        rules: Rules { patience: |config| Patience { tries: 0, ..Patience::of(config) }, ..Rules::PROTOCOL },
        ..NETTING
    },
    Sabotage {
        guard: "steps_follow",
        without: "a settlement posts from a stale plan, including movements that the store has since lost",
        drill: "crash the store with unsynced commits while writers are paused during a settlement",
        shown: shown_in("replica-lags-swept"),
        caught_by: &["accepted_kept"],
        store: Store { handle: unfounded, ..Store::CONTRACT },
        ..NETTING
    },
    Sabotage {
        guard: "phase_never_back",
        without: "a late request to close a session moves it back to the netting phase",
        drill: "let two settlements of the same session overlap",
        shown: shown_in("store-away"),
        caught_by: &["phases_forward"],
        store: Store {
            handle: |ledger, now, request| {
                let mut answer = ledger.handle(now, request);
                if let (Request::Close { session, .. }, Answer::Closed { phase, .. }) = (request, &mut answer)
                {
                    *phase = Phase::Netting;
                    set_phase(ledger, session, Phase::Netting);
                }
                answer
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "phase_tells_settled",
        without: "a node that finds a chunk already posted assumes that the session is settled",
        drill: "drop the store's responses while sessions are being settled",
        shown: shown_in("ambiguous-store"),
        caught_by: &["sessions_settle"],
        rules: Rules { net: presumptuous, ..Rules::PROTOCOL },
        ..NETTING
    },
    Sabotage {
        guard: "chunk_width_kept",
        without: "a node that resumes a settlement plans its chunks with its own chunk_width",
        drill: "let nodes that differ in chunk_width finish each other's settlements",
        shown: shown_in("widths-differ"),
        caught_by: &["accepted_kept"],
        store: Store {
            handle: |ledger, now, request| {
                let mut answer = ledger.handle(now, request);
                if let Request::Close { session, chunk_width: asked, .. } = request
                    && let Answer::Closed { chunk_width, .. } = &mut answer
                {
                    *chunk_width = *asked;
                    ledger.sessions.entry(session.clone()).and_modify(|one| one.chunk_width = Some(*asked));
                }
                answer
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "chain_checked",
        without: "the hash chain is not verified, so an altered journal is posted",
        drill: "alter a movement in a journal",
        shown: shown_in("tampered-journal"),
        caught_by: &["chain_heeded"],
        store: Store { handle: unchained, ..Store::CONTRACT },
        ..NETTING
    },
    Sabotage {
        guard: "debits_first",
        without: "credits are posted before debits, so undoing a chunk may need money that is already spent",
        drill: "drain wallets outside netting during a settlement on a slow store",
        shown: shown_in("drained-wallets"),
        caught_by: &["sessions_settle"],
        store: Store {
            handle: |ledger, now, request| {
                let mut request = request.clone();
                if let Request::PostChunk { session, chunk, legs, .. } = &mut request {
                    // The last chunk is the one that gives most.
                    let chunks = plan(ledger, session);
                    let turned = chunks.iter().rev().nth(*chunk as usize);
                    legs.clone_from(turned.unwrap_or(&legs.clone()));
                }
                ledger.handle(now, &request)
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "postings_once",
        without: "a resumed settlement posts chunks that were already posted",
        drill: "kill a writer between two postings of a settlement",
        shown: shown_in("owner-dies-settling"),
        caught_by: &["posted_once"],
        store: Store {
            handle: |ledger, now, request| {
                let Request::PostChunk { session, chunk, .. } = request else {
                    return ledger.handle(now, request);
                };
                let name = chunk_id(session, *chunk);
                let before = ledger.postings.remove(&name);
                let answer = ledger.handle(now, request);
                if let Some(legs) = before {
                    ledger.postings.entry(name).or_insert(legs);
                }
                answer
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "refusal_turns",
        without: "a refused chunk leaves its session in the netting phase, so the settlement never ends",
        drill: "withdraw money from wallets outside netting",
        shown: shown_in("money-leaves"),
        caught_by: &["sessions_settle"],
        store: Store {
            handle: |ledger, now, request| {
                let answer = ledger.handle(now, request);
                if let (Request::PostChunk { session, .. }, Answer::Post(Post::Refused)) = (request, &answer)
                {
                    set_phase(ledger, session, Phase::Netting);
                }
                answer
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "finish_complete",
        without: "a session is marked as settled even if some of its postings are missing",
        drill: "crash the store with unsynced commits while writers are paused during a settlement",
        shown: shown_in("replica-lags"),
        caught_by: &["accepted_kept"],
        store: Store { handle: careless, ..Store::CONTRACT },
        ..NETTING
    },
    Sabotage {
        guard: "reservations_released",
        without: "a settled session does not release its reservations",
        drill: "settle a session",
        shown: shown_in("books-balance"),
        caught_by: &["reserved_exactly"],
        store: Store {
            handle: |ledger, now, request| {
                let Request::Finish { .. } = request else { return ledger.handle(now, request) };
                let balances = ledger.balances.clone();
                let answer = ledger.handle(now, request);
                ledger.balances = balances;
                answer
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "own_settles_retried",
        without: "a writer does not retry a settlement that timed out, and leaves it to the sweep",
        drill: "make the store unavailable while no node sweeps",
        shown: shown_in("nobody-sweeps"),
        caught_by: &["sessions_settle"],
        rules: Rules {
            patience: |config| Patience { retry: Duration::MAX, ..Patience::of(config) },
            ..Rules::PROTOCOL
        },
        ..NETTING
    },
    Sabotage {
        guard: "half_settled_listed",
        without: "a sweep does not list sessions whose settlement was interrupted",
        drill: "kill a writer between two postings of a settlement",
        shown: shown_in("widths-differ"),
        caught_by: &["none_starves"],
        store: Store {
            handle: |ledger, now, request| {
                let Request::ListUnsettled { .. } = request else { return ledger.handle(now, request) };
                let is_open = |id: &SessionId| ledger.sessions[id].phase == Phase::Open;
                let (open, others) = mem::take(&mut ledger.turns).into_iter().partition(is_open);
                ledger.turns = open;
                let answer = ledger.handle(now, request);
                ledger.turns.extend::<Vec<_>>(others);
                answer
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "settled_not_listed",
        without: "settled sessions count towards a sweep's limit, and crowd out unsettled ones",
        drill: "settle many sessions",
        shown: shown_in("list-changes"),
        caught_by: &["none_starves"],
        store: Store { handle: crowded, ..Store::CONTRACT },
        ..NETTING
    },
    Sabotage {
        guard: "turns_taken",
        without: "every sweep checks the same sessions, and starves the rest",
        drill: "leave more orphaned sessions than one sweep checks",
        shown: shown_in("many-orphans"),
        caught_by: &["none_starves"],
        store: Store {
            handle: |ledger, now, request| {
                let mut request = request.clone();
                if let Request::ListUnsettled { takes_turn, .. } = &mut request {
                    *takes_turn = false;
                }
                ledger.handle(now, &request)
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "stamps_pulled_back",
        without: "after the store's clock steps back, sessions appear too recent to be swept",
        drill: "kill a writer and step the store's clock back",
        shown: shown_in("store-clock-back"),
        caught_by: &["sessions_settle"],
        store: Store {
            handle: |ledger, now, request| {
                let Request::ListUnsettled { .. } = request else { return ledger.handle(now, request) };
                let sessions = ledger.sessions.clone();
                let answer = ledger.handle(now, request);
                ledger.sessions = sessions;
                answer
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "age_rechecked",
        without: "a sweep closes a session that has accepted a movement since it was listed",
        drill: "record a movement after a sweep lists its session and before the sweep closes it",
        shown: shown_in("swept-alive"),
        caught_by: &["swept_old"],
        store: Store {
            handle: |ledger, now, request| {
                let mut request = request.clone();
                if let Request::Close { older_than_ms, .. } = &mut request {
                    *older_than_ms = None;
                }
                ledger.handle(now, &request)
            },
            ..Store::CONTRACT
        },
        ..NETTING
    },
    Sabotage {
        guard: "credited_once",
        without: "every report of the issued supply credits the whole supply again",
        drill: "issue for a minute, with two nodes",
        shown: shown_in("issued-is-credited"),
        caught_by: &["issued_once"],
        store: Store {
            handle: |ledger, now, request| {
                let Request::Credit { currency, .. } = request else { return ledger.handle(now, request) };
                let owing = Account::issuance();
                let owed = mem::take(&mut balance(ledger, &owing, currency).minor);
                let answer = ledger.handle(now, request);
                balance(ledger, &owing, currency).minor += owed;
                answer
            },
            ..Store::CONTRACT
        },
        ..Sabotage::of("all")
    },
];

/// Hands the netting another list of nodes than the one that came.
fn relist(
    netting: &mut Netting,
    now: Instant,
    mut input: NettingInput,
    out: &mut Outbox<NettingOutput>,
    list: fn(&Netting) -> Placement,
) {
    if let NettingInput::Call(_, Call::SetNodes(nodes)) = &mut input {
        *nodes = list(netting);
    }
    netting.handle(now, input, out);
}

/// A list that gives every scope to one node.
fn alone(node: &NodeId) -> Placement {
    Placement::new([node.clone()]).expect("one node is a list")
}

/// Takes what was done before for the end of the settle, and does not ask the store how it ended.
fn presumptuous(netting: &mut Netting, now: Instant, input: NettingInput, out: &mut Outbox<NettingOutput>) {
    let NettingInput::Answered(ask, Ok(Answer::Post(Post::Already))) = input else {
        return netting.handle(now, input, out);
    };
    let mut said = Outbox::new();
    let settled = Ok(Answer::Post(Post::Phase(Phase::Settled)));
    netting.handle(now, NettingInput::Answered(ask, settled), &mut said);
    for output in said.drain() {
        if let NettingOutput::Ask(ask, Request::Finish { .. }) = output {
            let (journal_head, rejected) = (Link::GENESIS, Vec::new());
            let report = Report { mode: Mode::Netted, postings: 1, rejected, journal_head, netted: 1 };
            netting.handle(now, NettingInput::Answered(ask, Ok(Answer::Finished(report))), out);
        } else {
            out.push(output);
        }
    }
}
