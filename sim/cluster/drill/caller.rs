//! Chooses the arguments that a `call` step leaves open.
//!
//! Open arguments have plain defaults. Only `op = "any"` seeks out hard cases: it reads the store to pay the exact balance, repeats
//! keys, calls the wrong node and hangs up.

use std::collections::BTreeMap;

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
use crate::scenario::model::{Scenario, Transfers, Work};

/// The client that makes the calls of steps.
#[derive(Debug)]
pub(super) struct Caller {
    /// The wallets and scopes of the first workload.
    spec: Transfers,
    pub(super) rng: Rng,
    /// Whether the current call seeks out hard cases.
    pub(super) explores: bool,
    keys_made: u64,
    payments: BTreeMap<Key, Movement>,
    transfers: BTreeMap<Key, Movement>,
    /// Where it continues the feed of settlements.
    cursor: Cursor,
}

impl Caller {
    pub(super) fn new(scenario: &Scenario, seed: &Seed) -> Self {
        let spec = scenario.workloads.iter().find_map(|workload| match workload.work {
            Work::Transfer(spec) => Some(spec),
            Work::Increment { .. } => None,
        });

        Self {
            spec: spec.unwrap_or(Transfers::USUAL),
            rng: seed.fork("caller").rng(),
            explores: false,
            keys_made: 0,
            payments: BTreeMap::new(),
            transfers: BTreeMap::new(),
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

    /// True for one in `calls` exploring calls, and for no other call.
    pub(super) fn sometimes(&mut self, calls: u64) -> bool {
        self.explores && self.rng.between(1, calls) == 1
    }

    /// A number below `count` for an exploring call, and `default` for any other.
    fn index(&mut self, count: usize, default: usize) -> usize {
        if !self.explores {
            return default;
        }
        usize::try_from(self.rng.between(0, count.saturating_sub(1) as u64)).unwrap_or(default)
    }

    pub(super) fn operation(
        &mut self,
        op: &str,
        scope: Scope,
        args: &Args,
        store: &LedgerState,
    ) -> Operation {
        match op {
            "record" => Operation::Core(Call::Record(scope, self.movement(false, args, store))),
            "transfer" => Operation::Transfer(self.movement(true, args, store)),
            "find_movement" => {
                let keys = store.keys.keys().filter(|(known, _)| *known == scope).map(|(_, key)| key.clone());
                let key = self.known_key(args, keys.collect());
                Operation::Core(Call::Result(scope, key))
            }
            "find_transfer" => {
                Operation::FindTransfer(self.known_key(args, self.transfers.keys().cloned().collect()))
            }
            "balances" => Operation::Core(Call::Balances(self.accounts(args))),
            "statement" => Operation::Statement(self.statement(args, store)),
            "journal" => Operation::Journal(self.session(&scope, store)),
            "settlements" if self.sometimes(4) => Operation::Settlements(Cursor::default()),
            "settlements" => Operation::Settlements(self.cursor),
            "open_session" => Operation::Core(Call::OpenSession(scope)),
            "settle" => Operation::Core(Call::Settle(scope)),
            "recover" => Operation::Core(Call::Recover(self.session(&scope, store))),
            "orphans" => Operation::Core(Call::ListOrphans),
            "sweep" => Operation::Core(Call::Sweep),
            "reconcile" => Operation::Core(Call::Reconcile),
            "owner" => Operation::Owner(scope),
            "confirm_store_clock" => Operation::ConfirmStoreClock,
            unknown => unreachable!("the operation `{unknown}` has a row and does nothing"),
        }
    }

    pub(super) fn scope(&mut self, args: &Args) -> Scope {
        let drawn = format!("s{}", self.index(self.spec.scopes.into(), 0));
        name(Scope::new(args.text("scope").unwrap_or(&drawn)))
    }

    fn account(&mut self, named: Option<&str>, default: usize) -> Account {
        let wallet = format!("wallet:{}", self.index(self.spec.wallets.into(), default));
        let drawn = if self.sometimes(6) { Transfers::BANK } else { &wallet };
        name(Account::new(named.unwrap_or(drawn)))
    }

    fn accounts(&mut self, args: &Args) -> Accounts {
        let account = self.account(args.text("account"), 0);
        if args.text("account").is_some() || self.sometimes(3) {
            return Accounts::Named(vec![account]);
        }
        Accounts::After(self.sometimes(2).then_some(account))
    }

    fn new_key(&mut self) -> Key {
        self.keys_made += 1;
        name(Key::new(&format!("generated-{}", self.keys_made)))
    }

    fn known_key(&mut self, args: &Args, known: Vec<Key>) -> Key {
        match args.text("key") {
            Some(key) => name(Key::new(key)),
            None if known.is_empty() || self.sometimes(5) => self.new_key(),
            None => pick(&mut self.rng, &known),
        }
    }

    /// The scope's oldest unsettled session, or else its last settled one, or else one that does not exist.
    fn session(&mut self, scope: &Scope, store: &LedgerState) -> SessionId {
        let sessions = || store.sessions.iter().filter(|(_, session)| session.scope == *scope);
        let unsettled = sessions()
            .filter(|(_, session)| session.phase != Phase::Settled)
            .min_by_key(|(_, session)| session.stamp);
        let settled = sessions()
            .filter(|(_, session)| session.phase == Phase::Settled)
            .max_by_key(|(_, session)| session.stamp);

        let chosen = if self.sometimes(2) { settled } else { unsettled.or(settled) };
        chosen.map_or_else(|| SessionId::of(scope, 0, 0), |(id, _)| id.clone())
    }

    fn statement(&mut self, args: &Args, store: &LedgerState) -> StatementQuery {
        let mut query = StatementQuery::new(self.account(args.text("account"), 0), euro());
        let Some(statement) = store.statements.get(&(query.account.clone(), euro())) else { return query };

        if self.sometimes(2) {
            query.limit = pick(&mut self.rng, &[1, 2, 5]);
        }
        if self.sometimes(3) {
            query.before = Some(self.rng.between(1, statement.count + 1));
        }
        if self.sometimes(3) && !statement.lines.is_empty() {
            query.until_ms = Some(pick(&mut self.rng, &statement.lines).at_ms - pick(&mut self.rng, &[0, 1]));
        }
        query
    }

    fn amount(&mut self, payer: &Account, args: &Args, store: &LedgerState) -> i64 {
        if let Some(amount) = args.count("amount") {
            return amount.cast_signed();
        }

        let balance =
            store.balances.get(payer).and_then(|balances| balances.get(&euro())).copied().unwrap_or_default();
        if self.sometimes(4) {
            let free = balance.minor - balance.reserved;
            return pick(&mut self.rng, &[free, free.saturating_add(1), balance.minor])
                .clamp(1, 1_000_000_000);
        }
        1 + i64::try_from(self.index(self.spec.most as usize, 0)).unwrap_or(0)
    }

    /// An account other than the payer.
    fn payee(&mut self, named: Option<&str>, payer: &Account) -> Account {
        let candidates =
            [self.account(named, 1), self.account(Some("wallet:0"), 0), self.account(Some("wallet:1"), 0)];
        candidates.into_iter().find(|payee| payee != payer).expect("two of the candidates differ")
    }

    pub(super) fn movement(&mut self, is_transfer: bool, args: &Args, store: &LedgerState) -> Movement {
        let index = self.index(if is_transfer { self.transfers.len() } else { self.payments.len() }, 0);
        let earlier = if is_transfer { &self.transfers } else { &self.payments };

        let key = match (args.text("key"), earlier.values().nth(index).cloned()) {
            (Some(key), _) => name(Key::new(key)),
            (None, Some(earlier)) if self.sometimes(3) => return earlier,
            (None, Some(earlier)) if self.sometimes(6) => earlier.key().clone(),
            (None, _) => self.new_key(),
        };

        let payer = self.account(args.text("payer"), usize::from(args.text("payee") == Some("wallet:0")));
        let payee = self.payee(args.text("payee"), &payer);
        let mut all = legs(&payer, &payee, &euro(), self.amount(&payer, args, store));
        if self.sometimes(6) {
            // An exchange, in which the payee pays too.
            all.extend(legs(&payee, &payer, &name(Currency::new("USD")), 1));
        }

        let movement = name(Movement::new(key.clone(), all));
        let made = if is_transfer { &mut self.transfers } else { &mut self.payments };
        made.entry(key).or_insert_with(|| movement.clone());
        movement
    }

    /// Movements of which each passes on what the one before has brought.
    pub(super) fn batch(&mut self, args: &Args, store: &LedgerState) -> Vec<Movement> {
        let count = if args.0.contains_key("count") { args.size("count") } else { 2 + self.index(8, 1) };
        let mut payer = self.account(args.text("payer"), 0);
        let amount = self.amount(&payer, args, store);

        let mut movements = Vec::new();
        for _ in 0..count {
            let payee = self.payee(None, &payer);
            movements.push(name(Movement::new(self.new_key(), legs(&payer, &payee, &euro(), amount))));
            payer = payee;
        }
        movements
    }
}

fn legs(payer: &Account, payee: &Account, currency: &Currency, amount: i64) -> Vec<Leg> {
    let leg = |account: &Account, minor| Leg { account: account.clone(), currency: currency.clone(), minor };
    vec![leg(payer, -amount), leg(payee, amount)]
}
