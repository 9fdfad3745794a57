//! Draws the calls of `op = "any"`.
//!
//! It seeks out hard cases: it reads the store to pay the exact balance, repeats keys, calls the wrong node and hangs up.
//!
//! Invariant: a drawn call is an ordinary step that leaves nothing to chance. A drill with those steps in place of `any` is the same
//! run, so the shrinker can remove them one by one.

use std::time::Duration;

use firedrill_core::netting::names::{Account, Key, Scope};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_world::{Rng, Seed};

use super::caller::{Caller, keys_of};
use super::clients::{euro, name, pick};
use crate::planning::planned::call;
use crate::scenario::catalog::calls::{OperationRow, Part};
use crate::scenario::model::{Action, Scenario, Transfers, Value, Work};

/// The largest amount that a step can name.
const AMOUNT_MAX: i64 = 1_000_000_000;

#[derive(Debug)]
pub(super) struct Explorer {
    /// The wallets and scopes of the first workload.
    spec: Transfers,
    pub(super) rng: Rng,
    keys_made: u64,
    records: Vec<Payment>,
    transfers: Vec<Payment>,
    /// The calls so far, with their times.
    pub(super) drawn: Vec<(Duration, Action)>,
}

#[derive(Debug, Clone)]
struct Payment {
    key: String,
    payer: String,
    payee: String,
    amount: u64,
    is_exchange: bool,
}

fn flag(is_set: bool) -> Option<Value> {
    is_set.then_some(Value::Truth(true))
}

impl Explorer {
    pub(super) fn new(scenario: &Scenario, seed: &Seed) -> Self {
        let spec = scenario.workloads.iter().find_map(|workload| match workload.work {
            Work::Transfer(spec) => Some(spec),
            Work::Increment { .. } => None,
        });

        Self {
            spec: spec.unwrap_or(Transfers::USUAL),
            rng: seed.fork("explorer").rng(),
            keys_made: 0,
            records: Vec::new(),
            transfers: Vec::new(),
            drawn: Vec::new(),
        }
    }

    pub(super) fn one_in(&mut self, calls: u64) -> bool {
        self.rng.between(1, calls) == 1
    }

    /// A call of this operation, without its node. `store` is none in a cluster without netting.
    pub(super) fn draw(
        &mut self,
        row: &OperationRow,
        caller: &Caller,
        store: Option<&LedgerState>,
    ) -> Action {
        let mut action = call(row.name);
        let Some(store) = store.filter(|_| row.part == Part::Netting) else { return action };

        let scope = format!("s{}", self.rng.between(0, u64::from(self.spec.scopes).saturating_sub(1)));
        if row.takes("scope") {
            action = action.with("scope", scope.as_str());
        }
        if row.name != "batch" {
            action = action.with_some("hang_up", flag(self.one_in(8)));
        }

        match row.name {
            "record" | "transfer" => {
                let Payment { key, payer, payee, amount, is_exchange } =
                    self.payment(row.name == "transfer", store);
                let action = action
                    .with("key", key.as_str())
                    .with("payer", payer.as_str())
                    .with("payee", payee.as_str());
                action.with("amount", Value::Count(amount)).with_some("exchange", flag(is_exchange))
            }
            "batch" => {
                let Payment { payer, payee, amount, .. } = self.new_payment(String::new(), store);
                let action = action.with("payer", payer.as_str()).with("payee", payee.as_str());
                action
                    .with("amount", Value::Count(amount))
                    .with("count", Value::Count(self.rng.between(2, 9)))
            }
            "find_movement" => {
                action.with("key", self.known_key(&keys_of(&name(Scope::new(&scope)), store)).as_str())
            }
            "find_transfer" => {
                let known: Vec<Key> = caller.transfers.iter().cloned().collect();
                action.with("key", self.known_key(&known).as_str())
            }
            "balances" => match self.rng.between(0, 2) {
                0 => action.with("account", self.account().as_str()),
                1 => action.with("after_account", self.account().as_str()),
                _ => action,
            },
            "statement" => self.statement(action, store),
            "journal" | "recover" => action.with_some("settled", flag(self.one_in(2))),
            "settlements" => action.with_some("from_start", flag(self.one_in(4))),
            _ => action,
        }
    }

    fn account(&mut self) -> String {
        if self.one_in(6) {
            return Transfers::BANK.to_owned();
        }
        format!("wallet:{}", self.rng.between(0, u64::from(self.spec.wallets).saturating_sub(1)))
    }

    fn new_key(&mut self) -> String {
        self.keys_made += 1;
        format!("drawn-{}", self.keys_made)
    }

    fn known_key(&mut self, known: &[Key]) -> String {
        if known.is_empty() || self.one_in(5) {
            self.new_key()
        } else {
            pick(&mut self.rng, known).to_string()
        }
    }

    /// A new payment, an earlier one, or another one under an earlier key.
    fn payment(&mut self, is_transfer: bool, store: &LedgerState) -> Payment {
        let made = if is_transfer { &self.transfers } else { &self.records };
        let earlier = (!made.is_empty()).then(|| pick(&mut self.rng, made));

        match earlier {
            Some(earlier) if self.one_in(3) => earlier,
            Some(earlier) if self.one_in(6) => self.new_payment(earlier.key, store),
            Some(_) | None => {
                let key = self.new_key();
                let payment = self.new_payment(key, store);
                let made = if is_transfer { &mut self.transfers } else { &mut self.records };
                made.push(payment.clone());
                payment
            }
        }
    }

    fn new_payment(&mut self, key: String, store: &LedgerState) -> Payment {
        let payer = self.account();
        let candidates = [self.account(), "wallet:0".to_owned(), "wallet:1".to_owned()];
        let payee =
            candidates.into_iter().find(|payee| *payee != payer).expect("two of the candidates differ");

        Payment { amount: self.amount(&payer, store), is_exchange: self.one_in(6), key, payer, payee }
    }

    fn amount(&mut self, payer: &str, store: &LedgerState) -> u64 {
        if !self.one_in(4) {
            return self.rng.between(1, self.spec.most.into());
        }

        let balances = store.balances.get(&name(Account::new(payer)));
        let balance = balances.and_then(|balances| balances.get(&euro())).copied().unwrap_or_default();
        let free = balance.minor - balance.reserved;
        pick(&mut self.rng, &[free, free.saturating_add(1), balance.minor])
            .clamp(1, AMOUNT_MAX)
            .cast_unsigned()
    }

    fn statement(&mut self, action: Action, store: &LedgerState) -> Action {
        let account = self.account();
        let mut action = action.with("account", account.as_str());
        let Some(statement) = store.statements.get(&(name(Account::new(&account)), euro())) else {
            return action;
        };

        if self.one_in(2) {
            action = action.with("count", Value::Count(pick(&mut self.rng, &[1, 2, 5])));
        }
        if self.one_in(3) {
            action = action.with("before_line", Value::Count(self.rng.between(1, statement.count + 1)));
        }
        if self.one_in(3) && !statement.lines.is_empty() {
            let until_ms = pick(&mut self.rng, &statement.lines).at_ms - pick(&mut self.rng, &[0, 1]);
            action = action.with("until_ms", Value::Count(until_ms.max(0).cast_unsigned()));
        }
        action
    }
}
