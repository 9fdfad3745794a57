//! Streams of requests, in which everything meets everything, to hold a store against the one in memory by.

use super::super::memory::LedgerState;
use super::*;
use crate::time::WallTime;

/// Requests drawn from a few scopes, wallets and keys, so that most of them meet something: compare a store's answers
/// with those of [`LedgerState`](crate::netting::store::memory::LedgerState).
pub fn stream(rng: &mut Rng, length: usize) -> Vec<Request> {
    let mut sessions = vec![session("s", 1), session("t", 1)];
    // What it holds tells how journals end.
    let mut store = LedgerState::default();
    let drawn = |_| {
        let request = drawn(rng, &mut sessions, &store);
        store.handle(WallTime::from_unix_ms(0), &request);
        request
    };
    (0..length).map(drawn).collect()
}

fn drawn(rng: &mut Rng, sessions: &mut Vec<SessionId>, store: &LedgerState) -> Request {
    const WALLETS: [&str; 3] = ["wallet:ann", "wallet:bob", "external:bank"];
    let mut pick = |below: u64| usize::try_from(rng.between(0, below - 1)).expect("a small number");
    let movement = |pick: &mut dyn FnMut(u64) -> usize| {
        let from = pick(3);
        let to = (from + 1 + pick(2)) % 3;
        let minor = i64::try_from(1 + pick(6)).expect("a small number");
        pay(&pick(60).to_string(), WALLETS[from], WALLETS[to], minor)
    };
    let basis = |pick: &mut dyn FnMut(u64) -> usize, session| {
        let known = store.sessions.get(session).filter(|_| pick(8) > 0);
        Basis {
            head: known.map_or(Link::GENESIS, |session| session.head),
            chunk_width: known.and_then(|session| session.chunk_width).unwrap_or(1),
        }
    };
    let session = sessions[pick(sessions.len() as u64)].clone();
    match pick(27) {
        0 | 1 => {
            let scope = ["s", "t"][pick(2)];
            let session = self::session(scope, 1 + pick(8) as u64);
            if !sessions.contains(&session) {
                sessions.push(session.clone());
            }
            let node = NodeId::new(["a", "b"][usize::from(pick(8) == 0)]).expect("a sound name");
            Request::Open { session, scope: self::scope(scope), node }
        }
        2..=8 => {
            let movements = (0..=pick(4)).map(|_| movement(&mut pick)).collect();
            Request::Accept { session, movements }
        }
        9 => Request::Close { session, chunk_width: 1 + u16::from(pick(2) == 0), older_than_ms: None },
        10 => Request::Journal { session },
        11 | 12 => {
            let movement = movement(&mut pick);
            let basis = basis(&mut pick, &session);
            let (chunk, legs) = (u32::from(pick(3) == 0), movement.legs().to_vec());
            Request::PostChunk { session, chunk, basis, legs }
        }
        13 | 14 => Request::PostComp { session, chunk: u32::from(pick(2) == 0) },
        15..=17 => Request::ReplayOne { session, seq: pick(5) as u64 },
        18 => {
            let basis = basis(&mut pick, &session);
            Request::Finish { session, basis, chunks: u32::from(pick(2) == 0) }
        }
        19 => Request::ListUnsettled {
            limit: u32::try_from(pick(4)).expect("a small number"),
            takes_turn: pick(4) > 0,
        },
        20 if pick(2) == 0 => {
            Request::ListOwn { node: NodeId::new(["a", "b"][pick(2)]).expect("a valid id") }
        }
        20 => Request::Reconcile,
        21 => Request::Transfer(movement(&mut pick)),
        22 => Request::Balances(Accounts::After(None)),
        25 => Request::Settled { after: pick(4) as u64 },
        24 => Request::Statement {
            account: account(WALLETS[pick(3)]),
            currency: eur(),
            until_ms: None,
            before: Some(pick(9) as u64),
            limit: 3,
        },
        23 => Request::Credit {
            account: account(WALLETS[pick(3)]),
            currency: eur(),
            issued: i64::try_from(pick(40)).expect("a small number"),
        },
        _ => Request::Result { scope: scope(["s", "t"][pick(2)]), key: key(&pick(60).to_string()) },
    }
}
