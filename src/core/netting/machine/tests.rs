//! One node and a store that answers when it is told to; in `world`, two nodes and everything that goes wrong.

mod batch;
mod leftovers;
mod world;

use alloc::collections::BTreeMap;
use alloc::string::ToString as _;
use alloc::vec;
use alloc::vec::Vec;

use super::super::store::Phase;
use super::super::store::memory::LedgerState;
use super::super::support::{check_books, pay};
use super::*;
use crate::config::SweepConfig;
use crate::time::WallTime;

const MS: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);
const EPOCH: Duration = Duration::from_secs(10);
const BOUND_MS: u64 = 20_000;

fn node(name: &str) -> NodeId {
    NodeId::new(name).unwrap()
}

fn scope(name: &str) -> Scope {
    Scope::new(name).unwrap()
}

fn placement(nodes: &[&str]) -> Placement {
    Placement::new(nodes.iter().map(|name| node(name))).unwrap()
}

fn config(nodes: &[&str], bound: Option<u64>) -> NettingConfig {
    NettingConfig {
        nodes: BTreeMap::new(),
        placement: placement(nodes),
        epoch_max_age_ms: 10_000,
        batch_max: 4,
        chunk_width: 2,
        sweep: SweepConfig { settle_older_than_ms: bound, limit: 2, every_ms: 5_000 },
        takeover_after_ms: None,
        shutdown_settle_max_ms: NettingConfig::SHUTDOWN_SETTLE_MAX_MS,
        credit: None,
        archive: None,
    }
}

fn netting(name: &str, config: &NettingConfig, nonce: u64, now: Instant) -> Netting {
    Netting::new(node(name), config, Patience::of(config), nonce, now)
}

/// One node and a store that answers when it is told to.
struct Rig {
    netting: Netting,
    store: LedgerState,
    now: Instant,
    asks: Vec<(AskId, Request)>,
    replies: BTreeMap<u64, Result<Reply, NettingError>>,
    events: Vec<NettingEvent>,
    calls: u64,
}

impl Rig {
    fn new(bound: Option<u64>) -> Self {
        Self::configured(&config(&["a"], bound))
    }

    /// A node whose only timers, for a day, are those of its sessions.
    fn between_sweeps() -> Self {
        let mut config = config(&["a"], None);
        config.sweep.every_ms = 86_400_000;
        Self::configured(&config)
    }

    fn configured(config: &NettingConfig) -> Self {
        let now = Instant::ZERO.after(SECOND);
        let mut rig = Self {
            netting: netting("a", config, 7, now),
            store: LedgerState::default(),
            now,
            asks: Vec::new(),
            replies: BTreeMap::new(),
            events: Vec::new(),
            calls: 0,
        };
        rig.store.handle(rig.wall(), &Request::Transfer(pay("fund", "external:bank", "wallet:a", 100)));
        rig.tell(NettingInput::Wake);
        rig.answer_all();
        rig
    }

    fn wall(&self) -> WallTime {
        WallTime::from_unix_micros(i64::try_from(self.now.as_micros()).unwrap())
    }

    fn tell(&mut self, input: NettingInput) {
        let mut out = Outbox::new();
        self.netting.handle(self.now, input, &mut out);
        for output in out.drain() {
            match output {
                NettingOutput::Ask(id, request) => self.asks.push((id, request)),
                NettingOutput::Reply(CallId(id), reply) => {
                    assert!(self.replies.insert(id, reply).is_none(), "call {id} was replied to twice");
                }
                NettingOutput::Event(event) => self.events.push(event),
            }
        }
    }

    fn call(&mut self, call: Call) -> u64 {
        self.calls += 1;
        self.tell(NettingInput::Call(CallId(self.calls), call));
        self.calls
    }

    fn record(&mut self, key: &str, minor: i64) -> u64 {
        self.call(Call::Record(scope("s"), pay(key, "wallet:a", "wallet:b", minor)))
    }

    /// Answers the request that was asked first, as the store does.
    fn answer_one(&mut self) -> bool {
        if self.asks.is_empty() {
            return false;
        }
        let (id, request) = self.asks.remove(0);
        let answer = self.store.handle(self.wall(), &request);
        self.tell(NettingInput::Answered(id, Ok(answer)));
        true
    }

    fn answer_all(&mut self) {
        while self.answer_one() {}
    }

    fn pass(&mut self, span: Duration) {
        self.now = self.now.after(span);
        self.tell(NettingInput::Wake);
    }

    fn reply(&self, id: u64) -> &Result<Reply, NettingError> {
        self.replies.get(&id).expect("it has a reply")
    }

    fn code(&self, id: u64) -> &'static str {
        self.reply(id).as_ref().expect_err("it was refused").code()
    }
}

#[test]
fn a_node_that_ends_replies_to_every_call_once() {
    let mut rig = Rig::new(Some(BOUND_MS));
    let (first, waiting) = (rig.record("k1", 1), rig.record("k2", 1));
    let calls = [
        Call::Recover(SessionId::new("sess:s:9-9").unwrap()),
        Call::Balances(Accounts::After(None)),
        Call::Sweep,
    ];
    let asked = calls.map(|call| rig.call(call));
    rig.answer_one();
    // The session is open: both are handed in together, and a third one waits.
    let late = rig.record("k3", 1);
    let mut out = Outbox::new();
    rig.netting.clone().end(&mut out);
    let mut told = BTreeMap::new();
    for output in out.drain() {
        let NettingOutput::Reply(CallId(id), Err(why)) = output else { panic!("{output:?}") };
        assert!(told.insert(id, why).is_none(), "call {id} was replied to twice");
    }
    let unknown = [first, waiting].into_iter().chain(asked).map(|id| (id, NettingError::Unavailable));
    assert_eq!(told, unknown.chain([(late, NettingError::Departed)]).collect());
}

#[test]
fn what_waits_goes_in_batches_one_at_a_time_and_in_order() {
    let mut rig = Rig::new(None);
    let calls: Vec<u64> = (0..10).map(|n| rig.record(&n.to_string(), 1)).collect();
    assert!(matches!(rig.asks[..], [(_, Request::Open { .. })]), "{:?}", rig.asks);
    let mut sizes = Vec::new();
    while let Some((_, request)) = rig.asks.first() {
        if let Request::Accept { movements, .. } = request {
            sizes.push(movements.len());
        }
        assert_eq!(rig.asks.len(), 1);
        rig.answer_one();
    }
    assert_eq!(sizes, [4, 4, 2]);
    for (seq, call) in (1..).zip(calls) {
        assert!(
            matches!(rig.reply(call), Ok(Reply::Recorded { seq: told, outcome: None, .. }) if *told == seq)
        );
    }
}

/// The session of the only request under way, which hands movements in.
fn handed_to(rig: &Rig) -> SessionId {
    let [(_, Request::Accept { session, .. })] = &rig.asks[..] else { panic!("{:?}", rig.asks) };
    session.clone()
}

#[test]
fn a_node_that_was_held_up_hands_nothing_to_a_session_whose_time_is_over() {
    let mut rig = Rig::new(None);
    rig.record("1", 1);
    rig.answer_one();
    let first = handed_to(&rig);
    // More waits than a batch holds; the answer to this one comes when the session's time is long over.
    for key in ["2", "3", "4", "5", "6"] {
        rig.record(key, 1);
    }
    rig.now = rig.now.after(EPOCH).after(SECOND);
    rig.answer_one();
    assert!(rig.asks.iter().all(|(_, request)| !matches!(request, Request::Accept { .. })), "{:?}", rig.asks);
    rig.answer_all();
    let Ok(Reply::Recorded { session, .. }) = rig.reply(6) else { panic!("{:?}", rig.reply(6)) };
    assert_ne!(*session, first);
}

#[test]
fn a_session_takes_movements_though_its_opening_took_longer_than_it_may_be_old() {
    let mut rig = Rig::between_sweeps();
    // Below the patience with the store, above nothing else.
    rig.netting.config.epoch_max_age_ms = 1_000;
    rig.record("1", 1);
    rig.now = rig.now.after(SECOND * 5);
    rig.answer_one();
    let session = handed_to(&rig);
    rig.answer_all();
    // It is as good as any other, for its time.
    rig.record("2", 1);
    assert_eq!(handed_to(&rig), session);
}

#[test]
fn each_refusal_has_its_code() {
    let mut rig = Rig::new(None);
    let first = rig.record("1", 60);
    let poor = rig.record("2", 60);
    let other = rig.record("1", 61);
    rig.answer_all();
    assert!(rig.reply(first).is_ok());
    assert_eq!((rig.code(poor), rig.code(other)), ("INSUFFICIENT_FUNDS", "OP.CONFLICT"));
    let unknown = rig.call(Call::Recover(SessionId::of(&scope("s"), 1, 1)));
    rig.answer_all();
    assert_eq!(rig.code(unknown), "SESSION.UNKNOWN");

    rig.call(Call::SetNodes(placement(&["b"])));
    for call in [
        Call::Record(scope("s"), pay("3", "wallet:a", "wallet:b", 1)),
        Call::OpenSession(scope("s")),
        Call::Settle(scope("s")),
    ] {
        let id = rig.call(call);
        assert!(
            matches!(rig.reply(id), Err(NettingError::Misrouted { owner, .. }) if *owner == node("b")),
            "{:?}",
            rig.reply(id)
        );
    }
    assert_eq!(rig.netting.assert_owns(&scope("s")).unwrap_err().code(), "SESSION.MISROUTED");
}

#[test]
fn no_answer_is_no_refusal_and_the_same_call_finds_out() {
    let mut rig = Rig::new(None);
    rig.call(Call::OpenSession(scope("s")));
    rig.answer_all();
    let lost = rig.record("1", 60);
    let (id, request) = rig.asks.remove(0);
    let answer = rig.store.handle(rig.wall(), &request);
    rig.pass(ANSWER_PATIENCE);
    assert_eq!(rig.code(lost), "STORE.UNAVAILABLE");
    // Late is too late for the call, and changes nothing.
    rig.tell(NettingInput::Answered(id, Ok(answer)));
    let again = rig.record("1", 60);
    rig.answer_all();
    assert!(matches!(rig.reply(again), Ok(Reply::Recorded { seq: 1, .. })), "{:?}", rig.reply(again));
}

#[test]
fn an_opening_without_an_answer_is_tried_again_under_the_same_name() {
    let mut rig = Rig::new(None);
    let first = rig.record("1", 1);
    let (id, request) = rig.asks.remove(0);
    rig.tell(NettingInput::Answered(id, Err(Unavailable)));
    assert_eq!(rig.code(first), "STORE.UNAVAILABLE");
    rig.record("1", 1);
    assert_eq!(rig.asks[0].1, request);
}

#[test]
fn a_session_is_not_closed_while_its_opening_is_under_way() {
    let mut rig = Rig::new(None);
    rig.record("1", 1);
    let Request::Open { session, .. } = rig.asks[0].1.clone() else { panic!("{:?}", rig.asks) };

    let recovery = rig.call(Call::Recover(session.clone()));
    assert_eq!(rig.asks.len(), 1, "the store may carry out two requests in any order");

    rig.answer_all();
    assert!(matches!(rig.reply(recovery), Ok(Reply::Settled(settled, _)) if *settled == session));
}

#[test]
fn a_session_that_may_be_open_and_that_nobody_wants_any_more_is_settled_in_time() {
    let mut rig = Rig::between_sweeps();
    rig.record("1", 1);
    let (id, request) = rig.asks.remove(0);
    let Request::Open { session, .. } = request.clone() else { panic!("{request:?}") };
    // The store opened it; the answer was lost, and nobody comes again.
    rig.store.handle(rig.wall(), &request);
    rig.tell(NettingInput::Answered(id, Err(Unavailable)));
    assert_eq!(rig.netting.next_wake(), Some(rig.now.after(EPOCH)));
    rig.pass(EPOCH);
    rig.answer_all();
    assert_eq!(rig.store.sessions[&session].phase, Phase::Settled);
    assert_eq!(rig.netting.next_wake(), rig.netting.sweep.next());
    // Whoever comes now gets another.
    let call = rig.record("1", 1);
    rig.answer_all();
    assert!(matches!(rig.reply(call), Ok(Reply::Recorded { session: next, .. }) if *next != session));
}

#[test]
fn a_session_is_exchanged_in_time_and_the_one_before_is_settled() {
    let mut rig = Rig::between_sweeps();
    rig.record("1", 60);
    rig.answer_all();
    assert_eq!(rig.netting.next_wake(), Some(rig.now.after(EPOCH)));
    rig.pass(EPOCH);
    rig.answer_all();
    assert!(
        rig.events
            .iter()
            .any(|event| matches!(event, NettingEvent::Settled { report, .. } if report.netted == 1)),
        "{:?}",
        rig.events
    );
    check_books(&rig.store);
    // A retry after the exchange is the same movement, with its result; another goes to the next session.
    let (again, more) = (rig.record("1", 60), rig.record("2", 5));
    rig.answer_all();
    assert!(matches!(rig.reply(again), Ok(Reply::Recorded { seq: 1, outcome: Some(Outcome::Posted), .. })));
    assert!(matches!(rig.reply(more), Ok(Reply::Recorded { seq: 1, outcome: None, .. })));
}

#[test]
fn a_session_closed_by_somebody_else_is_settled_and_what_it_did_not_take_goes_to_the_next() {
    let mut rig = Rig::new(None);
    rig.record("1", 10);
    rig.answer_all();
    let session = rig.store.sessions.keys().next().unwrap();
    let close = Request::Close { session: session.clone(), chunk_width: 9, older_than_ms: None };
    rig.store.handle(rig.wall(), &close);
    let calls = [rig.record("2", 10), rig.record("3", 10)];
    rig.answer_all();
    for (seq, call) in (1..).zip(calls) {
        assert!(matches!(rig.reply(call), Ok(Reply::Recorded { seq: told, .. }) if *told == seq));
    }
    let phases: Vec<Phase> = rig.store.sessions.values().map(|session| session.phase).collect();
    assert_eq!(phases, [Phase::Settled, Phase::Open]);
}

#[test]
fn a_store_that_is_away_leaves_nothing_behind_and_settles_later() {
    let mut rig = Rig::new(None);
    rig.record("1", 60);
    rig.answer_all();
    rig.pass(EPOCH);
    let lost = rig.asks.drain(..).map(|(id, _)| id).collect::<Vec<_>>();
    for id in lost {
        rig.tell(NettingInput::Answered(id, Err(Unavailable)));
    }
    assert!(rig.asks.is_empty(), "it rests");
    rig.pass(RETRY_PAUSE);
    rig.answer_all();
    check_books(&rig.store);
}

#[test]
fn the_sweep_settles_what_is_old_enough_and_reports_the_rest() {
    let mut rig = Rig::new(Some(BOUND_MS));
    let (dead, torn) = (SessionId::of(&scope("dead"), 1, 1), SessionId::of(&scope("torn"), 1, 1));
    for (session, name, key) in [(&dead, "dead", "1"), (&torn, "torn", "2")] {
        let open = Request::Open { session: session.clone(), scope: scope(name), node: node("z") };
        rig.store.handle(rig.wall(), &open);
        let movements = vec![pay(key, "wallet:a", "wallet:b", 10)];
        rig.store.handle(rig.wall(), &Request::Accept { session: session.clone(), movements });
    }
    rig.store.tamper(&torn, 1, pay("2", "wallet:a", "wallet:b", 1));
    let early = rig.call(Call::Sweep);
    rig.answer_all();
    let Ok(Reply::Swept(report)) = rig.reply(early) else { panic!("{:?}", rig.reply(early)) };
    assert_eq!(
        (report.scanned, report.orphans.len(), report.settled),
        (2, 0, 0),
        "nothing younger than the bound"
    );

    rig.now = rig.now.after(Duration::from_millis(BOUND_MS)).after(MS);
    let late = rig.call(Call::Sweep);
    rig.answer_all();
    let Ok(Reply::Swept(report)) = rig.reply(late) else { panic!("{:?}", rig.reply(late)) };
    assert_eq!((report.scanned, report.orphans.len(), report.settled), (2, 2, 1));
    assert_eq!((&report.failed[0].session, report.failed[0].why.code()), (&torn, "CHAIN.BROKEN"));
    let orphans = rig.call(Call::ListOrphans);
    rig.answer_all();
    let listed = rig.reply(orphans);
    assert!(
        matches!(listed, Ok(Reply::Orphans(left)) if left.len() == 1 && left[0].session == torn),
        "{listed:?}"
    );
}

#[test]
fn without_a_bound_a_sweep_reports_and_settles_nothing() {
    let mut rig = Rig::new(None);
    rig.record("1", 60);
    rig.answer_all();
    let call = rig.call(Call::Sweep);
    rig.answer_all();
    let Ok(Reply::Swept(report)) = rig.reply(call) else { panic!("{:?}", rig.reply(call)) };
    assert_eq!((report.scanned, report.orphans.len(), report.settled), (1, 1, 0));
}

#[test]
fn a_list_holds_once_what_was_under_way_is_answered() {
    let mut rig = Rig::new(None);
    rig.call(Call::OpenSession(scope("s")));
    rig.answer_all();
    let (taken, waiting) = (rig.record("1", 10), rig.record("2", 10));
    let list = rig.call(Call::SetNodes(placement(&["b"])));
    assert_eq!(rig.code(waiting), "SESSION.MISROUTED");
    assert!(!rig.replies.contains_key(&list) && !rig.replies.contains_key(&taken));
    rig.answer_all();
    assert!(rig.reply(taken).is_ok(), "it was accepted by the list before");
    assert_eq!(rig.reply(list), &Ok(Reply::NodesSet));
    check_books(&rig.store);
    assert!(rig.netting.lanes.is_empty());
}

#[test]
fn a_lane_refuses_more_than_it_may_hold() {
    let mut rig = Rig::new(None);
    for n in 0..WAITING_MAX {
        rig.record(&n.to_string(), 1);
    }
    let one_more = rig.record("one more", 1);
    assert_eq!(rig.code(one_more), "STORE.UNAVAILABLE");
    assert!(matches!(rig.reply(one_more), Err(NettingError::Busy(WAITING_MAX))));
    rig.answer_all();
    assert_eq!(rig.replies.len(), WAITING_MAX + 1);
}

#[test]
fn a_settle_without_an_answer_goes_on_and_the_same_call_waits_for_it() {
    let mut rig = Rig::new(None);
    let taken = rig.record("1", 60);
    rig.answer_all();
    assert!(rig.reply(taken).is_ok());
    let first = rig.call(Call::Settle(scope("s")));
    let (ask, _) = rig.asks.remove(0);
    rig.tell(NettingInput::Answered(ask, Err(Unavailable)));
    assert_eq!(rig.code(first), "STORE.UNAVAILABLE");
    let second = rig.call(Call::Settle(scope("s")));
    rig.answer_all();
    assert!(matches!(rig.reply(second), Ok(Reply::Settled(..))), "{:?}", rig.reply(second));
    let third = rig.call(Call::Settle(scope("s")));
    assert_eq!(rig.reply(third), &Ok(Reply::Nothing));
    check_books(&rig.store);
}

#[test]
fn a_settle_without_an_answer_needs_nobody_to_ask_again() {
    let mut rig = Rig::new(None);
    rig.record("1", 60);
    rig.answer_all();
    rig.call(Call::Settle(scope("s")));
    let (ask, _) = rig.asks.remove(0);
    rig.tell(NettingInput::Answered(ask, Err(Unavailable)));
    rig.pass(RETRY_PAUSE);
    rig.answer_all();
    check_books(&rig.store);
    assert!(rig.store.sessions.values().all(|session| session.report.is_some()));
}

#[test]
fn a_session_that_is_full_is_exchanged() {
    let mut rig = Rig::new(None);
    let half = SESSION_FULL / 2;
    for n in 0..3 * half {
        let request = pay(&n.to_string(), "external:bank", "wallet:b", 1);
        rig.call(Call::Record(scope("s"), request));
        if n % half == half - 1 {
            rig.answer_all();
        }
    }
    let taken: Vec<u64> = rig.store.sessions.values().map(|session| session.taken).collect();
    assert_eq!(taken, [SESSION_FULL, half]);
    rig.call(Call::Settle(scope("s")));
    rig.answer_all();
    check_books(&rig.store);
}

#[test]
fn a_sweep_that_found_as_many_as_it_may_is_followed_by_the_next() {
    let mut rig = Rig::new(Some(BOUND_MS));
    let limit = rig.netting.config.sweep.limit;
    for n in 0..2 * limit + 1 {
        let scope = Scope::new(&["left", &n.to_string()].concat()).unwrap();
        let (session, node) = (SessionId::of(&scope, 1, 1), node("gone"));
        rig.store.handle(rig.wall(), &Request::Open { session, scope, node });
    }
    rig.pass(Duration::from_millis(2 * BOUND_MS));
    rig.answer_all();
    for _ in 0..3 {
        rig.tell(NettingInput::Wake);
        rig.answer_all();
    }
    assert!(rig.store.sessions.values().all(|session| session.report.is_some()));
}
