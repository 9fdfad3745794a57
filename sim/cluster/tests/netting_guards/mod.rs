//! Each guard of the netting alone: a story that ends well with it, and badly without.

mod rigs;

use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{Call, NettingInput, RETRY_PAUSE};
use firedrill_core::netting::names::{Account, Currency, SessionId};
use firedrill_core::netting::settle::Next;
use firedrill_core::netting::store::{Answer, Post, Reason, Request, Unavailable, Verdict};
use firedrill_core::time::Duration;
use firedrill_drills::sabotage::{SABOTAGE, Sabotage, find};

use rigs::{Rig, Shop, books, pay, placement, scope};

/// How old a session may be.
const EPOCH: Duration = Duration::from_secs(10);

/// What does not hold at the end of a story.
type Told = Result<(), String>;

/// A cluster without a guard, or with all of them.
type Lack = Option<&'static Sabotage>;

/// Every guard of the netting, and its story.
type Proof = (&'static str, fn(Lack) -> Told);

macro_rules! proofs {
    ($($guard:ident),* $(,)?) => {
        &[$((stringify!($guard), $guard)),*]
    };
}

const PROOFS: &[Proof] = proofs![
    owner_checked,
    lost_scopes_refused,
    list_waits,
    one_open_session,
    sessions_rotate,
    keys_per_scope,
    content_compared,
    rejection_kept,
    accept_whole,
    reservations_counted,
    balance_live,
    phase_checked,
    accepted_after_store,
    silence_is_no_refusal,
    owner_rerecords,
    steps_follow,
    phase_never_back,
    phase_tells_settled,
    chunk_width_kept,
    chain_checked,
    debits_first,
    postings_once,
    refusal_turns,
    finish_complete,
    reservations_released,
    own_settles_retried,
    half_settled_listed,
    settled_not_listed,
    turns_taken,
    stamps_pulled_back,
    age_rechecked,
    credited_once,
];

#[test]
fn every_guard_has_a_proof() {
    let netting = SABOTAGE.iter().filter(|row| ["netting", "all"].contains(&row.profile));
    // What only clients notice needs a whole drill, which the command's `tests/teeth.rs` plays.
    let netting = netting.filter(|row| row.caught_by != ["reference_model"]);
    let names: Vec<&str> = netting.map(|row| row.guard).collect();
    assert_eq!(PROOFS.iter().map(|(name, _)| *name).collect::<Vec<_>>(), names);
}

#[test]
fn each_guard_is_needed() {
    for (name, story) in PROOFS {
        assert_eq!(story(None), Ok(()), "{name} stands");
        assert!(story(find(name)).is_err(), "{name} is off, and nothing came of it");
    }
}

fn ensure(holds: bool, what: impl Into<String>) -> Told {
    if holds { Ok(()) } else { Err(what.into()) }
}

const POOR: Verdict = Verdict::Rejected(Reason::InsufficientFunds);

fn posted(answer: &Answer) -> bool {
    *answer == Answer::Post(Post::Posted)
}

fn owner_checked(lack: Lack) -> Told {
    let mut rig = Rig::new(lack);
    rig.call(Call::SetNodes(placement(&["b"])));
    rig.record("1", 1);
    rig.answer_all();
    ensure(rig.store.sessions.is_empty(), "it writes another node's scope")
}

fn lost_scopes_refused(lack: Lack) -> Told {
    let mut rig = Rig::new(lack);
    rig.record("1", 1);
    rig.answer_all();
    rig.call(Call::SetNodes(placement(&["b"])));
    rig.answer_all();
    rig.record("2", 1);
    rig.answer_all();
    ensure(rig.store.entries.len() == 1, "it writes a scope that it lost")
}

fn list_waits(lack: Lack) -> Told {
    let mut rig = Rig::new(lack);
    rig.call(Call::OpenSession(scope("s")));
    rig.answer_all();
    rig.record("1", 1);
    let list = rig.call(Call::SetNodes(placement(&["b"])));
    let holds = rig.replies.contains_key(&list);
    rig.answer_all();
    ensure(!holds || rig.store.entries.is_empty(), "it takes a movement by the list before")
}

fn one_open_session(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let first = shop.open("s", 1);
    shop.open("s", 2);
    ensure(shop.pay(&first, "1", 1) == Verdict::Closed, "two sessions of a scope take movements")
}

fn sessions_rotate(lack: Lack) -> Told {
    let mut rig = Rig::new(lack);
    rig.record("1", 1);
    rig.answer_all();
    rig.pass(EPOCH);
    rig.answer_all();
    books(&rig.store)
}

fn keys_per_scope(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    for n in 1..=2 {
        let session = shop.open("s", n);
        shop.pay(&session, "1", 10);
    }
    shop.balance()?;
    ensure(shop.store.entries.len() == 1, "a retry is another movement")
}

fn content_compared(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    shop.pay(&session, "1", 10);
    let told = shop.pay(&session, "1", 11);
    ensure(told == Verdict::Conflict, format!("{told:?}"))
}

fn rejection_kept(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    ensure(shop.pay(&session, "1", 101) == POOR, "it has 100")?;
    shop.transfer("more", "external:bank", "wallet:a", 1);
    ensure(shop.pay(&session, "1", 101) == POOR, "a key is answered both ways")
}

fn accept_whole(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    let movements = vec![pay("1", "wallet:a", "wallet:c", 10)];
    (shop.does.fail)(&mut shop.store, shop.now, &Request::Accept { session, movements });
    shop.balance()
}

fn reservations_counted(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    shop.pay(&session, "1", 60);
    shop.pay(&session, "2", 60);
    shop.nothing_broken()
}

fn balance_live(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let (first, second) = (shop.open("s", 1), shop.open("t", 1));
    shop.pay(&first, "1", 1);
    shop.pay(&second, "2", 60);
    shop.pay(&first, "3", 60);
    shop.nothing_broken()
}

fn phase_checked(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    shop.settle(&session);
    shop.pay(&session, "1", 10);
    shop.balance()
}

fn accepted_after_store(lack: Lack) -> Told {
    let mut rig = Rig::new(lack);
    rig.call(Call::OpenSession(scope("s")));
    rig.answer_all();
    let call = rig.record("1", 10);
    let (id, _) = rig.asks.remove(0);
    rig.tell(NettingInput::Answered(id, Err(Unavailable)));
    ensure(rig.reply(call).is_err() || rig.store.entries.len() == 1, "what was accepted is not there")
}

fn silence_is_no_refusal(lack: Lack) -> Told {
    let mut rig = Rig::new(lack);
    rig.call(Call::OpenSession(scope("s")));
    rig.answer_all();
    let call = rig.record("1", 10);
    let (id, request) = rig.asks.remove(0);
    rig.ask(&request);
    rig.tell(NettingInput::Answered(id, Err(Unavailable)));
    ensure(*rig.reply(call) == Err(NettingError::Unavailable), "what was taken is told as refused")
}

fn owner_rerecords(lack: Lack) -> Told {
    let mut rig = Rig::new(lack);
    rig.record("1", 10);
    rig.answer_all();
    let session = rig.store.sessions.keys().next().expect("there is one").clone();
    rig.ask(&Request::Close { session, chunk_width: 1, older_than_ms: None });
    let call = rig.record("2", 10);
    rig.answer_all();
    ensure(rig.reply(call).is_ok(), "the owner does not go on to the next session")
}

fn steps_follow(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    shop.pay(&session, "1", 10);
    let kept = shop.store.clone();
    shop.pay(&session, "2", 10);
    // The store loses a movement after its journal was read, and another settle closes the session again.
    shop.settle_until(&session, 1, |shop, request, _| {
        if matches!(request, Request::Journal { .. }) {
            shop.store = kept.clone();
            shop.close(&session, None);
        }
        false
    });
    shop.balance()
}

/// A session of two movements of which the second cannot be paid, since money has left.
fn poorer(shop: &mut Shop) -> SessionId {
    let session = shop.open("s", 1);
    shop.pay(&session, "1", 10);
    shop.accept(&session, pay("2", "wallet:b", "wallet:c", 90));
    shop.transfer("out", "wallet:b", "external:bank", 50);
    session
}

fn phase_never_back(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = poorer(&mut shop);
    shop.settle_until(&session, 1, |_, request, _| matches!(request, Request::PostComp { chunk: 0, .. }));
    shop.transfer("in", "external:bank", "wallet:b", 50);
    shop.balance()
}

fn phase_tells_settled(lack: Lack) -> Told {
    let mut rig = Rig::new(lack);
    rig.record("1", 10);
    rig.answer_all();
    rig.pass(EPOCH);
    // The first chunk is posted, and its answer lost.
    while !matches!(rig.asks[..], [(_, Request::PostChunk { .. })]) {
        rig.answer_one();
    }
    let (id, request) = rig.asks.remove(0);
    rig.ask(&request);
    rig.tell(NettingInput::Answered(id, Err(Unavailable)));
    rig.pass(RETRY_PAUSE);
    rig.answer_all();
    books(&rig.store)
}

fn chunk_width_kept(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    shop.pay(&session, "1", 10);
    shop.accept(&session, pay("2", "wallet:b", "wallet:c", 10));
    shop.settle_until(&session, 2, |_, _, answer| posted(answer));
    shop.balance()
}

fn chain_checked(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    shop.pay(&session, "1", 10);
    shop.store.tamper(&session, 1, pay("1", "wallet:a", "wallet:c", 11));
    let end = shop.settle(&session);
    ensure(matches!(end, Some(Next::Failed(NettingError::ChainBroken { .. }))), "what was altered is posted")
}

fn debits_first(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    shop.pay(&session, "1", 90);
    shop.transfer("out", "wallet:a", "external:bank", 50);
    // Who was given something spends it at once.
    shop.settle_until(&session, 1, |shop, _, answer| {
        if posted(answer) {
            shop.transfer("spent", "wallet:c", "external:bank", 90);
        }
        false
    });
    shop.balance()
}

fn postings_once(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    shop.pay(&session, "1", 10);
    shop.settle_until(&session, 1, |_, _, answer| posted(answer));
    shop.balance()
}

fn refusal_turns(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    poorer(&mut shop);
    shop.balance()
}

fn finish_complete(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    shop.pay(&session, "1", 10);
    let mut kept = shop.store.clone();
    shop.settle_until(&session, 1, |shop, request, _| {
        if matches!(request, Request::PostChunk { chunk: 0, .. }) {
            kept = shop.store.clone();
        }
        // The store loses what it did last, though it had told of it.
        if matches!(request, Request::PostChunk { chunk: 1, .. }) {
            shop.store = kept.clone();
        }
        false
    });
    shop.balance()
}

fn reservations_released(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    shop.pay(&session, "1", 10);
    shop.balance()
}

fn own_settles_retried(lack: Lack) -> Told {
    let mut rig = Rig::new(lack);
    rig.record("1", 10);
    rig.answer_all();
    rig.pass(EPOCH);
    for (id, _) in std::mem::take(&mut rig.asks) {
        rig.tell(NettingInput::Answered(id, Err(Unavailable)));
    }
    rig.pass(RETRY_PAUSE);
    rig.answer_all();
    books(&rig.store)
}

fn half_settled_listed(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    shop.close(&session, None);
    ensure(shop.list(9) == [session], "nobody finds what is half settled")
}

fn settled_not_listed(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    for n in 1..=4 {
        let session = shop.open(&n.to_string(), 1);
        shop.settle(&session);
    }
    let left = shop.open("left", 1);
    let listed = [shop.list(2), shop.list(2)].concat();
    ensure(listed.contains(&left), "what is settled uses up the limit")
}

fn turns_taken(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let all: Vec<SessionId> = (1..=5).map(|n| shop.open(&n.to_string(), 1)).collect();
    let listed = [shop.list(2), shop.list(2), shop.list(2), shop.list(2)].concat();
    ensure(all.iter().all(|one| listed.contains(one)), "the last ones never have their turn")
}

fn stamps_pulled_back(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    shop.pass(-500_000);
    shop.list(9);
    shop.pass(1_001);
    ensure(
        shop.close(&session, Some(1_000)) != Answer::Young,
        "it stays young for as long as the clock stepped",
    )
}

fn age_rechecked(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let session = shop.open("s", 1);
    shop.pass(2_000);
    shop.list(9);
    shop.pay(&session, "1", 10);
    ensure(shop.close(&session, Some(1_000)) == Answer::Young, "a session is closed that is in use")
}

fn credited_once(lack: Lack) -> Told {
    let mut shop = Shop::new(lack);
    let account = Account::new("wallet:a").expect("it is sound");
    let currency = Currency::new("ZEQ").expect("it is sound");
    let credit = Request::Credit { account, currency, issued: 10 };
    let both = [shop.ask(&credit), shop.ask(&credit)];
    ensure(both == [Answer::Credited { minor: 10 }, Answer::Credited { minor: 0 }], format!("{both:?}"))
}
