//! Ways to make a ledger break its contract.
//!
//! The contract itself carries out every request. The sabotage alters the request, the answer, or the content of the
//! ledger in between.

use std::mem;

use firedrill_core::netting::movement::{Leg, Link};
use firedrill_core::netting::names::{Account, Currency, SessionId};
use firedrill_core::netting::plan::Plan;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{
    Answer, Balance, Basis, Entry, Outcome, Phase, Post, Request, chunk_id, comp_id,
};
use firedrill_core::time::WallTime;

/// What an account has.
pub(super) fn balance<'a>(
    ledger: &'a mut LedgerState,
    account: &Account,
    currency: &Currency,
) -> &'a mut Balance {
    ledger.balances.entry(account.clone()).or_default().entry(currency.clone()).or_default()
}

/// Takes movements as if each wallet had as much to give as `free` says.
pub(super) fn believing(
    ledger: &mut LedgerState,
    now: WallTime,
    request: &Request,
    free: fn(&mut LedgerState, &SessionId, &Account, &Currency) -> i64,
) -> Answer {
    let Request::Accept { session, movements } = request else { return ledger.handle(now, request) };
    let mut verdicts = Vec::new();
    for movement in movements {
        let mut before = Vec::new();
        for (account, currency, _) in movement.wallet_debits() {
            let free = free(ledger, session, account, currency);
            let balance = balance(ledger, account, currency);
            before.push((account, currency, mem::replace(&mut balance.minor, free + balance.reserved)));
        }
        let one = Request::Accept { session: session.clone(), movements: vec![movement.clone()] };
        let answer = ledger.handle(now, &one);
        for (account, currency, minor) in before {
            balance(ledger, account, currency).minor = minor;
        }
        let Answer::Verdicts(verdict) = answer else { return answer };
        verdicts.extend(verdict);
    }
    Answer::Verdicts(verdicts)
}

/// What a wallet had to give when this session first looked, less what the session took since.
pub(super) fn remembered(
    ledger: &mut LedgerState,
    session: &SessionId,
    account: &Account,
    currency: &Currency,
) -> i64 {
    let Balance { minor, reserved } = *balance(ledger, account, currency);
    // It notes that among the refused transfers, where nobody looks.
    let note = format!("what {session} knows of {account} in {currency}");
    let first = Leg { account: account.clone(), currency: currency.clone(), minor: minor - reserved };
    let first = ledger.refused.entry(note).or_insert_with(|| vec![first])[0].minor;
    let debits = ledger.entries_of(session).flat_map(|entry| entry.movement.wallet_debits());
    let taken = debits.filter(|(from, of, _)| (*from, *of) == (account, currency));
    first - taken.map(|(_, _, minor)| minor).sum::<i64>()
}

/// Sets how far a session has come, and returns how far it had.
pub(super) fn set_phase(ledger: &mut LedgerState, session: &SessionId, phase: Phase) -> Phase {
    ledger.sessions.get_mut(session).map_or(phase, |one| mem::replace(&mut one.phase, phase))
}

/// What a session accepted, in order.
fn entries_of<'a>(ledger: &'a mut LedgerState, session: &SessionId) -> impl Iterator<Item = &'a mut Entry> {
    let all = (session.clone(), 0)..=(session.clone(), u64::MAX);
    ledger.entries.range_mut(all).map(|(_, entry)| entry)
}

/// The chunks of a session that is closed.
pub(super) fn plan(ledger: &LedgerState, session: &SessionId) -> Vec<Vec<Leg>> {
    let width = ledger.sessions.get(session).and_then(|one| one.chunk_width).unwrap_or(1);
    let plan = Plan::of(ledger.entries_of(session).map(|entry| &entry.movement), width);
    plan.map_or_else(|_| Vec::new(), |plan| plan.chunks().to_vec())
}

/// Carries a request out while postings of these names seem to be there.
fn pretending(
    ledger: &mut LedgerState,
    now: WallTime,
    request: &Request,
    names: impl IntoIterator<Item = String>,
) -> Answer {
    let missing: Vec<String> = names.into_iter().filter(|name| !ledger.postings.contains_key(name)).collect();
    ledger.postings.extend(missing.iter().map(|name| (name.clone(), Vec::new())));
    let answer = ledger.handle(now, request);
    for name in &missing {
        ledger.postings.remove(name);
    }
    answer
}

/// Takes a step of a settle whether or not there is what it follows from.
pub(super) fn unfounded(ledger: &mut LedgerState, now: WallTime, request: &Request) -> Answer {
    let answer = ledger.handle(now, request);
    if answer != Answer::Post(Post::Lost) {
        return answer;
    }
    let mut request = request.clone();
    if let Request::PostChunk { session, chunk, basis, .. } = &mut request {
        let one = &ledger.sessions[session];
        (basis.head, basis.chunk_width) = (one.head, one.chunk_width.unwrap_or(basis.chunk_width));
        let before = chunk.checked_sub(1).map(|before| chunk_id(session, before));
        return pretending(ledger, now, &request, before);
    }
    if let Request::PostComp { session, chunk } = &request {
        return pretending(ledger, now, &request, [comp_id(session, chunk + 1)]);
    }
    if let Request::ReplayOne { session, seq } = &request {
        let before = ledger.entries.get_mut(&(session.clone(), seq.saturating_sub(1)));
        let undecided = before.filter(|entry| entry.outcome.is_none()).map(|entry| {
            entry.outcome = Some(Outcome::Posted);
            entry.seq
        });
        let answer = pretending(ledger, now, &request, [comp_id(session, 0)]);
        if let Some(entry) = undecided.and_then(|seq| ledger.entries.get_mut(&(session.clone(), seq))) {
            entry.outcome = None;
        }
        return answer;
    }
    answer
}

/// Settles a session whatever of it is posted.
pub(super) fn careless(ledger: &mut LedgerState, now: WallTime, request: &Request) -> Answer {
    let answer = ledger.handle(now, request);
    let (Request::Finish { session, .. }, Answer::Unfinished { phase }) = (request, &answer) else {
        return answer;
    };
    if *phase == Phase::Replaying {
        for entry in entries_of(ledger, session) {
            entry.outcome.get_or_insert(Outcome::Posted);
        }
    }
    let one = &ledger.sessions[session];
    let Some(chunk_width) = one.chunk_width else { return answer };
    // As if it had no chunks.
    let basis = Basis { head: one.head, chunk_width };
    ledger.handle(now, &Request::Finish { session: session.clone(), basis, chunks: 0 })
}

/// Settles a session as if its journal followed from its chain, whatever it holds.
pub(super) fn unchained(ledger: &mut LedgerState, now: WallTime, request: &Request) -> Answer {
    let (Request::Journal { session }
    | Request::PostChunk { session, .. }
    | Request::ReplayOne { session, .. }
    | Request::Finish { session, .. }) = request
    else {
        return ledger.handle(now, request);
    };
    let Some(head) = ledger.sessions.get(session).map(|one| one.head) else {
        return ledger.handle(now, request);
    };
    let (mut link, mut links) = (Link::GENESIS, Vec::new());
    for entry in entries_of(ledger, session) {
        link = link.then(&entry.movement);
        links.push(mem::replace(&mut entry.link, link));
    }
    ledger.sessions.entry(session.clone()).and_modify(|one| one.head = link);
    let answer = ledger.handle(now, request);
    for (entry, link) in entries_of(ledger, session).zip(links) {
        entry.link = link;
    }
    ledger.sessions.entry(session.clone()).and_modify(|one| one.head = head);
    answer
}

/// Settled sessions keep their turns, and use up the limit of a list.
pub(super) fn crowded(ledger: &mut LedgerState, now: WallTime, request: &Request) -> Answer {
    let turns = ledger.turns.clone();
    let Request::ListUnsettled { limit, takes_turn } = request else {
        let answer = ledger.handle(now, request);
        if let Request::Finish { .. } = request {
            ledger.turns = turns;
        }
        return answer;
    };
    let is_settled = |id: &SessionId| ledger.sessions[id].phase == Phase::Settled;
    let first = turns.iter().take(*limit as usize).filter(|id| !is_settled(id));
    ledger.turns = first.cloned().collect();
    let answer = ledger.handle(now, request);
    let listed = mem::replace(&mut ledger.turns, turns);
    if *takes_turn {
        ledger.turns.retain(|id| !listed.contains(id));
        ledger.turns.extend(listed);
    }
    answer
}
