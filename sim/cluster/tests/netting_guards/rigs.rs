//! What the stories play on: a store alone, and one node with a store.

use std::collections::BTreeMap;

use firedrill_core::config::{NettingConfig, SweepConfig};
use firedrill_core::id::NodeId;
use firedrill_core::io::Outbox;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{AskId, Call, CallId, Netting, NettingInput, NettingOutput, Reply};
use firedrill_core::netting::movement::{Leg, Movement};
use firedrill_core::netting::names::{Account, Currency, Key, Scope, SessionId};
use firedrill_core::netting::settle::{Next, Settle};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Balance, Entry, Outcome, Phase, Request, Verdict};
use firedrill_core::placement::Placement;
use firedrill_core::rules::Rules;
use firedrill_core::time::{Duration, Instant, WallTime};
use firedrill_drills::sabotage::{Store, rules_of, store_of};

use super::{Lack, Told, ensure};

pub(super) fn node(name: &str) -> NodeId {
    NodeId::new(name).expect("it is sound")
}

pub(super) fn scope(name: &str) -> Scope {
    Scope::new(name).expect("it is sound")
}

pub(super) fn placement(nodes: &[&str]) -> Placement {
    Placement::new(nodes.iter().map(|name| node(name))).expect("it is sound")
}

/// So much from one account to another.
pub(super) fn pay(key: &str, from: &str, to: &str, minor: i64) -> Movement {
    let currency = Currency::new("EUR").expect("it is sound");
    let leg = |name, minor| Leg {
        account: Account::new(name).expect("it is sound"),
        currency: currency.clone(),
        minor,
    };
    Movement::new(Key::new(key).expect("it is sound"), vec![leg(from, -minor), leg(to, minor)])
        .expect("it is sound")
}

/// In a store in which every session is settled everything is decided, nothing reserved, and each account has what the
/// movements that were posted come to.
pub(super) fn books(store: &LedgerState) -> Told {
    let transfers = store.postings.iter().filter(|(id, _)| id.starts_with("tx_"));
    let mut legs: Vec<&Leg> = transfers.flat_map(|(_, legs)| legs).collect();
    for entry in store.entries.values() {
        ensure(entry.outcome.is_some(), format!("nobody decided {}", entry.movement.key()))?;
        if entry.outcome == Some(Outcome::Posted) {
            legs.extend(entry.movement.legs());
        }
    }
    for (account, balances) in &store.balances {
        for Balance { minor, reserved } in balances.values() {
            let exact: i64 = legs.iter().filter(|leg| leg.account == *account).map(|leg| leg.minor).sum();
            let holds = *reserved == 0 && *minor == exact && !(*minor < 0 && account.is_wallet());
            ensure(
                holds,
                format!("{account} has {minor}, {reserved} of it reserved, and should have {exact}"),
            )?;
        }
    }
    Ok(())
}

/// A store and its clock.
pub(super) struct Shop {
    pub(super) store: LedgerState,
    pub(super) does: Store,
    pub(super) now: WallTime,
}

impl Shop {
    /// With two wallets of 100.
    pub(super) fn new(lack: Lack) -> Self {
        let now = WallTime::from_unix_ms(1_000_000);
        let mut shop = Self { store: LedgerState::default(), does: store_of(lack), now };
        shop.transfer("fund a", "external:bank", "wallet:a", 100);
        shop.transfer("fund b", "external:bank", "wallet:b", 100);
        shop
    }

    pub(super) fn ask(&mut self, request: &Request) -> Answer {
        (self.does.handle)(&mut self.store, self.now, request)
    }

    pub(super) fn pass(&mut self, ms: i64) {
        self.now = self.now.offset_micros(ms * 1_000);
    }

    pub(super) fn transfer(&mut self, key: &str, from: &str, to: &str, minor: i64) -> Answer {
        self.ask(&Request::Transfer(pay(key, from, to, minor)))
    }

    pub(super) fn open(&mut self, name: &str, n: u64) -> SessionId {
        let session = SessionId::of(&scope(name), 1, n);
        self.ask(&Request::Open { session: session.clone(), scope: scope(name), node: node("a") });
        session
    }

    pub(super) fn accept(&mut self, session: &SessionId, movement: Movement) -> Verdict {
        let request = Request::Accept { session: session.clone(), movements: vec![movement] };
        let Answer::Verdicts(mut verdicts) = self.ask(&request) else { panic!("no verdict") };
        verdicts.pop().expect("there is one")
    }

    /// From wallet a to wallet c.
    pub(super) fn pay(&mut self, session: &SessionId, key: &str, minor: i64) -> Verdict {
        self.accept(session, pay(key, "wallet:a", "wallet:c", minor))
    }

    pub(super) fn close(&mut self, session: &SessionId, older_than_ms: Option<u64>) -> Answer {
        self.ask(&Request::Close { session: session.clone(), chunk_width: 1, older_than_ms })
    }

    pub(super) fn list(&mut self, limit: u32) -> Vec<SessionId> {
        let Answer::Unsettled(listed) = self.ask(&Request::ListUnsettled { limit, takes_turn: true }) else {
            panic!("no list")
        };
        listed.into_iter().map(|one| one.session).collect()
    }

    /// Settles a session up to the answer that `until` waits for, or to its end: then there is an outcome.
    pub(super) fn settle_until(
        &mut self,
        session: &SessionId,
        width: u16,
        mut until: impl FnMut(&mut Self, &Request, &Answer) -> bool,
    ) -> Option<Next> {
        let (mut settle, mut request) = Settle::begin(session.clone(), width, None);
        for _ in 0..100 {
            let answer = self.ask(&request);
            if until(self, &request, &answer) {
                return None;
            }
            match settle.answered(Ok(answer)) {
                Next::Ask(next) => request = next,
                end @ (Next::Settled(_) | Next::Young | Next::Failed(_)) => return Some(end),
            }
        }
        panic!("it never ends");
    }

    pub(super) fn settle(&mut self, session: &SessionId) -> Option<Next> {
        self.settle_until(session, 1, |_, _, _| false)
    }

    /// Settles every session, and looks at the books.
    pub(super) fn balance(&mut self) -> Told {
        for session in self.store.sessions.keys().cloned().collect::<Vec<_>>() {
            let (mut settle, mut request) = Settle::begin(session.clone(), 1, None);
            let mut left = 100;
            while let Next::Ask(next) = settle.answered(Ok(self.ask(&request))) {
                request = next;
                left -= 1;
                ensure(left > 0, "a settle never ends")?;
            }
            let phase = self.store.sessions[&session].phase;
            ensure(phase == Phase::Settled, format!("{session} is {phase}"))?;
        }
        books(&self.store)
    }

    /// Nothing that was accepted was rejected after.
    pub(super) fn nothing_broken(&mut self) -> Told {
        self.balance()?;
        let is_posted = |entry: &Entry| entry.outcome == Some(Outcome::Posted);
        ensure(self.store.entries.values().all(is_posted), "what was accepted was rejected")
    }
}

/// One node and a store that answers when it is told to.
pub(super) struct Rig {
    pub(super) netting: Netting,
    pub(super) rules: &'static Rules,
    pub(super) store: LedgerState,
    pub(super) now: Instant,
    pub(super) asks: Vec<(AskId, Request)>,
    /// What calls were told first.
    pub(super) replies: BTreeMap<u64, Result<Reply, NettingError>>,
    pub(super) calls: u64,
}

impl Rig {
    pub(super) fn new(lack: Lack) -> Self {
        let (rules, now) = (rules_of(lack), Instant::from_micros(1_000_000));
        let config = NettingConfig {
            takeover_after_ms: None,
            shutdown_settle_max_ms: NettingConfig::SHUTDOWN_SETTLE_MAX_MS,
            credit: None,
            archive: None,
            nodes: BTreeMap::new(),
            placement: placement(&["a"]),
            epoch_max_age_ms: 10_000,
            batch_max: 4,
            chunk_width: 2,
            sweep: SweepConfig { settle_older_than_ms: None, limit: 2, every_ms: 5_000 },
        };
        let mut rig = Self {
            netting: Netting::new(node("a"), &config, (rules.patience)(&config), 7, now),
            rules,
            store: LedgerState::default(),
            now,
            asks: Vec::new(),
            replies: BTreeMap::new(),
            calls: 0,
        };
        rig.ask(&Request::Transfer(pay("fund", "external:bank", "wallet:a", 100)));
        rig
    }

    pub(super) fn ask(&mut self, request: &Request) -> Answer {
        let now = i64::try_from(self.now.as_micros()).expect("it is early");
        self.store.handle(WallTime::from_unix_micros(now), request)
    }

    pub(super) fn tell(&mut self, input: NettingInput) {
        let mut out = Outbox::new();
        (self.rules.net)(&mut self.netting, self.now, input, &mut out);
        for output in out.drain() {
            match output {
                NettingOutput::Ask(id, request) => self.asks.push((id, request)),
                NettingOutput::Reply(CallId(id), reply) => {
                    self.replies.entry(id).or_insert(reply);
                }
                NettingOutput::Event(_) => {}
            }
        }
    }

    pub(super) fn call(&mut self, call: Call) -> u64 {
        self.calls += 1;
        self.tell(NettingInput::Call(CallId(self.calls), call));
        self.calls
    }

    pub(super) fn record(&mut self, key: &str, minor: i64) -> u64 {
        self.call(Call::Record(scope("s"), pay(key, "wallet:a", "wallet:b", minor)))
    }

    /// Answers the request that was asked first, as the store does.
    pub(super) fn answer_one(&mut self) {
        let (id, request) = self.asks.remove(0);
        let answer = self.ask(&request);
        self.tell(NettingInput::Answered(id, Ok(answer)));
    }

    pub(super) fn answer_all(&mut self) {
        while !self.asks.is_empty() {
            self.answer_one();
        }
    }

    pub(super) fn pass(&mut self, span: Duration) {
        self.now = self.now.after(span);
        self.tell(NettingInput::Wake);
    }

    pub(super) fn reply(&self, id: u64) -> &Result<Reply, NettingError> {
        &self.replies[&id]
    }
}
