//! Turns the arguments of a `call` step into an operation. Arguments that a step leaves open have plain defaults.

use std::collections::BTreeSet;

use firedrill::scenario::Args;
use firedrill_core::netting::machine::Call;
use firedrill_core::netting::movement::{Leg, Movement};
use firedrill_core::netting::names::{Account, Currency, Key, Scope, SessionId};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Accounts, Phase};
use firedrill_runtime::node::{CallError, Cursor, StatementQuery};
use firedrill_world::{Rng, Seed};

use super::clients::{euro, name, pick};
use crate::engine::api::{Operation, Reply, Response};

const BATCH_MOVEMENTS: usize = 3;

/// The client that makes the calls of steps.
#[derive(Debug)]
pub(super) struct Caller {
    pub(super) rng: Rng,
    keys_made: u64,
    /// The keys of its transfers.
    pub(super) transfers: BTreeSet<Key>,
    /// Where it continues the feed of settlements.
    cursor: Cursor,
}

impl Caller {
    pub(super) fn new(seed: &Seed) -> Self {
        Self {
            rng: seed.fork("caller").rng(),
            keys_made: 0,
            transfers: BTreeSet::new(),
            cursor: Cursor::default(),
        }
    }

    /// Follows the feed, and stores the cursor as text like a real follower.
    pub(super) fn received(&mut self, response: &Response) {
        if let Ok(Reply::Settlements { next, .. }) = response {
            assert_eq!(Cursor::parse(&next.to_string()), Some(*next), "a cursor survives as text");
            self.cursor = *next;
        } else if let Err(CallError::HistoryChanged { resume, .. }) = response {
            self.cursor = Cursor::after(resume.unwrap_or(0));
        }
    }

    pub(super) fn operation(&mut self, op: &str, args: &Args, store: &LedgerState) -> Operation {
        let scope = scope(args);

        match op {
            "record" => Operation::Core(Call::Record(scope, self.movement(args))),
            "transfer" => {
                let movement = self.movement(args);
                self.transfers.insert(movement.key().clone());
                Operation::Transfer(movement)
            }
            "find_movement" => {
                let key = self.known_key(args, &keys_of(&scope, store));
                Operation::Core(Call::Result(scope, key))
            }
            "find_transfer" => {
                let known: Vec<Key> = self.transfers.iter().cloned().collect();
                Operation::FindTransfer(self.known_key(args, &known))
            }
            "balances" => Operation::Core(Call::Balances(accounts(args))),
            "statement" => Operation::Statement(statement(args)),
            "journal" => Operation::Journal(session(&scope, args, store)),
            "settlements" if args.truth("from_start") => Operation::Settlements(Cursor::default()),
            "settlements" => Operation::Settlements(self.cursor),
            "open_session" => Operation::Core(Call::OpenSession(scope)),
            "settle" => Operation::Core(Call::Settle(scope)),
            "recover" => Operation::Core(Call::Recover(session(&scope, args, store))),
            "orphans" => Operation::Core(Call::ListOrphans),
            "sweep" => Operation::Core(Call::Sweep),
            "reconcile" => Operation::Core(Call::Reconcile),
            "owner" => Operation::Owner(scope),
            "confirm_store_clock" => Operation::ConfirmStoreClock,
            unknown => unreachable!("the operation `{unknown}` has a row and does nothing"),
        }
    }

    fn new_key(&mut self) -> Key {
        self.keys_made += 1;
        name(Key::new(&format!("generated-{}", self.keys_made)))
    }

    fn known_key(&mut self, args: &Args, known: &[Key]) -> Key {
        match args.text("key") {
            Some(key) => name(Key::new(key)),
            None if known.is_empty() => self.new_key(),
            None => pick(&mut self.rng, known),
        }
    }

    fn movement(&mut self, args: &Args) -> Movement {
        let key = args.text("key").map_or_else(|| self.new_key(), |key| name(Key::new(key)));
        let payer = payer(args);
        let payee = payee(args.text("payee"), &payer);

        let mut all = legs(&payer, &payee, &euro(), amount(args));
        if args.truth("exchange") {
            all.extend(legs(&payee, &payer, &name(Currency::new("USD")), 1));
        }
        name(Movement::new(key, all))
    }

    /// Movements of which each passes on what the one before has brought.
    pub(super) fn batch(&mut self, args: &Args) -> Vec<Movement> {
        let count = if args.0.contains_key("count") { args.size("count") } else { BATCH_MOVEMENTS };
        let mut payer = payer(args);
        let mut named = args.text("payee");

        let mut movements = Vec::new();
        for _ in 0..count {
            let payee = payee(named.take(), &payer);
            movements.push(name(Movement::new(self.new_key(), legs(&payer, &payee, &euro(), amount(args)))));
            payer = payee;
        }
        movements
    }
}

pub(super) fn scope(args: &Args) -> Scope {
    name(Scope::new(args.text("scope").unwrap_or("s0")))
}

/// The keys that the store has decided in a scope.
pub(super) fn keys_of(scope: &Scope, store: &LedgerState) -> Vec<Key> {
    store.keys.keys().filter(|(known, _)| known == scope).map(|(_, key)| key.clone()).collect()
}

fn account(text: &str) -> Account {
    name(Account::new(text))
}

fn payer(args: &Args) -> Account {
    let usual = if args.text("payee") == Some("wallet:0") { "wallet:1" } else { "wallet:0" };
    account(args.text("payer").unwrap_or(usual))
}

/// An account other than the payer.
fn payee(named: Option<&str>, payer: &Account) -> Account {
    let mut candidates = named.into_iter().chain(["wallet:1", "wallet:0"]).map(account);
    candidates.find(|payee| payee != payer).expect("two of the candidates differ")
}

fn amount(args: &Args) -> i64 {
    args.count("amount").unwrap_or(1).cast_signed()
}

fn accounts(args: &Args) -> Accounts {
    match args.text("account") {
        Some(named) => Accounts::Named(vec![account(named)]),
        None => Accounts::After(args.text("after_account").map(account)),
    }
}

/// The scope's oldest unsettled session, or else its last settled one, or else one that does not exist.
fn session(scope: &Scope, args: &Args, store: &LedgerState) -> SessionId {
    let sessions = || store.sessions.iter().filter(|(_, session)| session.scope == *scope);
    let unsettled = sessions()
        .filter(|(_, session)| session.phase != Phase::Settled)
        .min_by_key(|(_, session)| session.stamp);
    let settled = sessions()
        .filter(|(_, session)| session.phase == Phase::Settled)
        .max_by_key(|(_, session)| session.stamp);

    let chosen = if args.truth("settled") { settled } else { unsettled.or(settled) };
    chosen.map_or_else(|| SessionId::of(scope, 0, 0), |(id, _)| id.clone())
}

fn statement(args: &Args) -> StatementQuery {
    let mut query = StatementQuery::new(account(args.text("account").unwrap_or("wallet:0")), euro());

    if let Some(count) = args.count("count") {
        query.limit = u32::try_from(count).unwrap_or(u32::MAX).min(query.limit);
    }
    query.before = args.count("before_line");
    query.until_ms = args.count("until_ms").map(u64::cast_signed);
    query
}

fn legs(payer: &Account, payee: &Account, currency: &Currency, amount: i64) -> Vec<Leg> {
    let leg = |account: &Account, minor| Leg { account: account.clone(), currency: currency.clone(), minor };
    vec![leg(payer, -amount), leg(payee, amount)]
}
