//! A batch that is repeated until it is decided ends as if nothing had interrupted it.

use alloc::format;

use super::*;
use crate::netting::names::{Account, Currency};
use crate::rng::{Rng, Seed};

const WALLETS: [&str; 4] = ["wallet:a", "wallet:b", "wallet:c", "wallet:d"];

fn below(rng: &mut Rng, end: usize) -> usize {
    usize::try_from(rng.between(0, end as u64 - 1)).unwrap()
}

/// Random payments, and whether each can be paid when they are made in order.
fn payments(rng: &mut Rng) -> (Vec<Movement>, Vec<bool>) {
    let mut balances = [100, 0, 0, 0];
    let payments = (0..14).map(|key| {
        let from = below(rng, 4);
        let to = (from + 1 + below(rng, 3)) % 4;
        let minor = [25, 50, 100][below(rng, 3)];

        let is_paid = balances[from] >= minor;
        if is_paid {
            balances[from] -= minor;
            balances[to] += minor;
        }
        (pay(&key.to_string(), WALLETS[from], WALLETS[to], minor), is_paid)
    });
    payments.unzip()
}

impl Rig {
    fn close_sessions(&mut self) {
        for session in self.store.open.clone().into_values() {
            self.store.handle(self.wall(), &Request::Close { session, chunk_width: 2, older_than_ms: None });
        }
    }

    /// Answers a request, or injects a fault.
    fn disturb(&mut self, rng: &mut Rng) {
        match below(rng, 30) {
            0 => _ = self.call(Call::Settle(scope("s"))),
            1 => self.close_sessions(),
            2 => {
                self.call(Call::SetNodes(placement(&["b"])));
                self.call(Call::SetNodes(placement(&["a"])));
            }
            3 => {
                let wallet = Account::new(WALLETS[below(rng, 4)]).unwrap();
                self.store.altered.insert((wallet, Currency::new("EUR").unwrap()));
                self.answer_one();
                self.store.altered.clear();
            }
            4 if !self.asks.is_empty() => {
                let (ask, request) = self.asks.remove(0);
                if below(rng, 2) == 0 {
                    self.store.handle(self.wall(), &request);
                }
                self.tell(NettingInput::Answered(ask, Err(Unavailable)));
            }
            5..20 => _ = self.answer_one(),
            _ => {}
        }
    }
}

#[test]
fn no_fault_changes_what_becomes_of_the_movements_of_a_batch() {
    let mut undecided = BTreeSet::new();
    for seed in 0..300 {
        let mut rng = Seed::from_u64(seed).rng();
        let mut rig = Rig::new(None);
        rig.netting.patience.tries = u8::from(seed % 2 == 0);
        let (movements, expected) = payments(&mut rng);

        let is_decided = (0..100).any(|attempt| {
            let mut calls = Vec::new();
            for call in Call::batch(attempt, &scope("s"), &movements) {
                calls.push(rig.call(call));
                rig.disturb(&mut rng);
            }
            while !rig.asks.is_empty() {
                rig.disturb(&mut rng);
            }
            rig.pass(RETRY_PAUSE);
            assert!(rig.netting.batches.is_empty(), "seed {seed}: an answered batch is still tracked");

            let mut is_decided = true;
            for (call, is_paid) in calls.into_iter().zip(&expected) {
                match rig.reply(call) {
                    result @ (Ok(_) | Err(NettingError::InsufficientFunds { .. })) => {
                        assert_eq!(result.is_ok(), *is_paid, "seed {seed}: {result:?}");
                    }
                    Err(why) => {
                        undecided.insert(why.code());
                        is_decided = false;
                    }
                }
            }
            is_decided
        });
        assert!(is_decided, "seed {seed}");
    }

    let codes =
        ["FUNDS.PENDING", "LEDGER.ALTERED", "SESSION.MISROUTED", "SESSION.SETTLED", "STORE.UNAVAILABLE"];
    assert_eq!(undecided, codes.into());
}

/// Each wallet passes 100 on to the next.
fn chain() -> Vec<Call> {
    let movements: Vec<_> = WALLETS.array_windows().map(|[from, to]| pay(from, from, to, 100)).collect();
    Call::batch(0, &scope("s"), &movements)
}

#[test]
fn a_full_lane_holds_up_the_rest_of_a_batch_but_not_its_beginning() {
    let mut rig = Rig::new(None);
    for key in 1..WAITING_MAX {
        rig.call(Call::Record(scope("s"), pay(&format!("other {key}"), "external:bank", "external:shop", 1)));
    }

    let [first, second, third] = chain().try_into().unwrap();
    let first = rig.call(first);
    let second = rig.call(second);
    rig.answer_all();
    let third = rig.call(third);
    rig.answer_all();

    assert!(rig.reply(first).is_ok());
    assert_eq!([rig.code(second), rig.code(third)], ["STORE.UNAVAILABLE"; 2]);
}

#[test]
fn an_undecided_movement_holds_up_no_other_caller() {
    let mut rig = Rig::new(None);
    rig.store.altered.insert((Account::new("wallet:a").unwrap(), Currency::new("EUR").unwrap()));

    let batch: Vec<u64> = chain().into_iter().map(|call| rig.call(call)).collect();
    let deposit = rig.call(Call::Record(scope("s"), pay("deposit", "external:bank", "wallet:b", 1)));
    rig.answer_all();

    let codes: Vec<_> = batch.into_iter().map(|call| rig.code(call)).collect();
    assert_eq!(codes, ["LEDGER.ALTERED", "FUNDS.PENDING", "FUNDS.PENDING"]);
    assert!(rig.reply(deposit).is_ok());
}
