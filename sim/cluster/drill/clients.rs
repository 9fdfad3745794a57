//! The clients of the netting: movements of money, each requested with its key until it is answered.
//!
//! A client knows the list of nodes, and asks the node that writes its scope according to that list. If it is sent
//! elsewhere, it goes there. If there is no answer, or the result is unknown, it asks again, with the same key and the
//! same legs. Occasionally it asks again although it was answered, and occasionally with other legs; the cluster must
//! distinguish the two.
//!
//! Absent: what the answers should be; the reference model judges that.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::Call;
use firedrill_core::netting::movement::{Leg, Movement};
use firedrill_core::netting::names::{Account, Currency, Key, Scope};
use firedrill_core::time::Instant;
use firedrill_runtime::node::CallError;
use firedrill_world::{Rng, Seed};

use crate::engine::api::{CallNumber, Response};
use crate::scenario::model::Transfers;

/// How long a client waits before it asks again.
pub(super) const PAUSE: Duration = Duration::from_millis(500);
/// How long it waits for an answer.
pub(super) const PATIENCE: Duration = Duration::from_secs(15);
/// How often it asks for a payment whose money is on its way. Money in a session whose journal was altered never arrives.
const WAITS_MAX: u8 = 20;
/// How many answered movements are remembered, to be asked again.
const ANSWERED_MAX: usize = 256;

/// One movement that a client wants done.
#[derive(Debug, Clone)]
struct Wish {
    scope: Scope,
    movement: Movement,
    /// The node that it asks, if it was sent there.
    sent_to: Option<String>,
    /// When it asks next, if it has asked before: it may be on the agenda more than once.
    next_at: Option<Instant>,
    /// How often it was told to wait for money.
    waits: u8,
    /// Its last call.
    call: Option<CallNumber>,
}

/// What a client does at its turn.
#[derive(Debug)]
pub(super) enum Turn {
    /// It asks for a movement, this one from now on.
    Ask(u64),
    /// Money leaves a wallet outside of netting.
    Withdraw(Movement),
}

/// The clients of one workload.
#[derive(Debug)]
pub(super) struct Clients {
    spec: Transfers,
    rng: Rng,
    made: u64,
    wishes: BTreeMap<u64, Wish>,
    asked: BTreeMap<CallNumber, u64>,
    answered: VecDeque<Wish>,
    /// Names are made once: copies of one compare without reading their text.
    wallets: Vec<Account>,
    scopes: Vec<Scope>,
    bank: Account,
    currency: Currency,
}

impl Clients {
    pub(super) fn new(spec: Transfers, seed: &Seed) -> Self {
        Self {
            spec,
            rng: seed.rng(),
            made: 0,
            wishes: BTreeMap::new(),
            asked: BTreeMap::new(),
            answered: VecDeque::new(),
            wallets: (0..spec.wallets.max(1)).map(|n| name(Account::new(&format!("wallet:{n}")))).collect(),
            scopes: (0..spec.scopes.max(1)).map(|n| name(Scope::new(&format!("s{n}")))).collect(),
            bank: name(Account::new(Transfers::BANK)),
            currency: name(Currency::new(Transfers::CURRENCY)),
        }
    }

    /// The transfers that put money into the wallets, before anything else.
    pub(super) fn funding(&self) -> Vec<Movement> {
        let fund = i64::from(self.spec.fund);
        let wallets = (0..self.spec.wallets).zip(&self.wallets);
        wallets.map(|(n, wallet)| self.pay(&format!("fund-{n}"), &self.bank, wallet, fund)).collect()
    }

    /// What is done next.
    pub(super) fn turn(&mut self) -> Turn {
        let number = self.made;
        self.made += 1;
        if self.rng.chance_ppm(self.spec.withdrawals_ppm) {
            let (from, minor) = (self.wallet(), self.amount());
            return Turn::Withdraw(self.pay(&format!("out-{number}"), &from, &self.bank, minor));
        }
        let wish = if !self.answered.is_empty() && self.rng.chance_ppm(self.spec.repeats_ppm) {
            self.repeat()
        } else {
            let scope = pick(&mut self.rng, &self.scopes);
            let hot = self.rng.chance_ppm(self.spec.hot_ppm);
            let from = if hot { self.wallets[0].clone() } else { self.wallet() };
            let (to, minor) = (self.other(&from), self.amount());
            let movement = self.pay(&format!("k{number}"), &from, &to, minor);
            Wish { scope, movement, sent_to: None, next_at: None, waits: 0, call: None }
        };
        self.wishes.insert(number, wish);
        Turn::Ask(number)
    }

    /// One that was answered, perhaps with other legs.
    fn repeat(&mut self) -> Wish {
        let last = self.answered.len() as u64 - 1;
        let place = usize::try_from(self.rng.between(0, last)).unwrap_or(0);
        let wish = Wish { next_at: None, waits: 0, call: None, ..self.answered[place].clone() };
        if !self.rng.chance_ppm(self.spec.conflicts_ppm) {
            return wish;
        }
        let mut legs = wish.movement.legs().to_vec();
        for leg in &mut legs {
            leg.minor *= 2;
        }
        Wish { movement: name(Movement::new(wish.movement.key().clone(), legs)), ..wish }
    }

    /// An amount from one account to another.
    fn pay(&self, key: &str, from: &Account, to: &Account, minor: i64) -> Movement {
        let leg = |account: &Account, minor| Leg {
            account: account.clone(),
            currency: self.currency.clone(),
            minor,
        };
        name(Movement::new(name(Key::new(key)), vec![leg(from, -minor), leg(to, minor)]))
    }

    fn wallet(&mut self) -> Account {
        pick(&mut self.rng, &self.wallets)
    }

    fn other(&mut self, from: &Account) -> Account {
        loop {
            let to = self.wallet();
            if to != *from {
                return to;
            }
        }
    }

    fn amount(&mut self) -> i64 {
        i64::try_from(self.rng.between(1, u64::from(self.spec.most))).unwrap_or(1)
    }

    /// The call for a wish that is still open and due, its scope, and the node to which it was sent.
    pub(super) fn call(&mut self, now: Instant, number: u64) -> Option<(Call, Scope, Option<String>)> {
        let wish = self.wishes.get_mut(&number)?;
        if wish.next_at.is_some_and(|at| at != now) {
            return None;
        }
        if let Some(call) = wish.call.take() {
            self.asked.remove(&call);
        }
        let Wish { scope, movement, sent_to, .. } = wish;
        Some((Call::Record(scope.clone(), movement.clone()), scope.clone(), sent_to.take()))
    }

    /// A wish is on the agenda for this moment, and for no other.
    pub(super) fn asks_at(&mut self, number: u64, at: Instant) {
        if let Some(wish) = self.wishes.get_mut(&number) {
            wish.next_at = Some(at);
        }
    }

    /// A call was made.
    pub(super) fn asked(&mut self, number: u64, call: CallNumber) {
        self.asked.insert(call, number);
        if let Some(wish) = self.wishes.get_mut(&number) {
            wish.call = Some(call);
        }
    }

    /// A reply came. The wish to ask again and when, if it is not answered.
    pub(super) fn replied(&mut self, call: CallNumber, reply: &Response) -> Option<(u64, Duration)> {
        let number = self.asked.remove(&call)?;
        match reply {
            Ok(_)
            | Err(CallError::Netting(NettingError::InsufficientFunds { .. } | NettingError::Conflict(_))) => {
                let wish = self.wishes.remove(&number)?;
                if self.answered.len() == ANSWERED_MAX {
                    self.answered.pop_front();
                }
                self.answered.push_back(wish);
                None
            }
            Err(CallError::Netting(NettingError::Misrouted { owner, .. })) => {
                self.wishes.get_mut(&number)?.sent_to = Some(owner.as_str().to_owned());
                Some((number, PAUSE / 10))
            }
            Err(CallError::Netting(NettingError::Pending(_))) => {
                let wish = self.wishes.get_mut(&number)?;
                wish.waits += 1;
                if wish.waits == WAITS_MAX {
                    self.wishes.remove(&number);
                    return None;
                }
                Some((number, PAUSE))
            }
            Err(_) => Some((number, PAUSE)),
        }
    }
}

pub(super) fn pick<T: Clone>(rng: &mut Rng, from: &[T]) -> T {
    from[usize::try_from(rng.between(0, from.len() as u64 - 1)).unwrap_or(0)].clone()
}

/// What is made here keeps the rules.
pub(super) fn name<T, E: std::fmt::Debug>(made: Result<T, E>) -> T {
    made.expect("it is made by the rules")
}

pub(super) fn euro() -> Currency {
    name(Currency::new(Transfers::CURRENCY))
}
