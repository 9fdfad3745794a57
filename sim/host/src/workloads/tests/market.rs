//! A market with one route for all operations, as in GraphQL. Its tables all begin with id 1, and it has switches for bugs.

use std::collections::{BTreeMap, BTreeSet};

use firedrill::orchestrator::InjectedFault;
use firedrill_world::{Instant, Rng, Seed};
use serde_json::{Value, json};

use super::{DRILL, Moment, Server, response};
use crate::workloads::http::{Headers, Request, Response};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Switch {
    /// A fault takes an item from the stock twice.
    DoublesStock,
    /// A fault in a withdrawal leaves the balance as it was, although the receipt is stored.
    HalvesWithdrawal,
    /// A fault comes between the idempotency key of a deposit and the deposit.
    StoresKeyFirst,
    /// A fault in a bid leaves its trader locked.
    LocksTrader,
    /// The end of the drill takes the accounts of that drill.
    LosesTraders,
    /// After the drill, every request gets 500.
    StaysDown,

    /// Sessions do not outlast the drill.
    LosesSessions,
    IgnoresKeys,
    /// The drill has a clock step, and a locked trader gets 403, as for a token from the future.
    StepsClock,
}

struct Bid {
    stall: usize,
    remark: String,
}

pub(super) struct Market {
    switches: Vec<Switch>,
    rng: Rng,
    /// Each has a name and a balance. An id is a position plus 1, as for stalls and bids.
    traders: Vec<(String, u64)>,
    sessions: BTreeMap<String, usize>,
    stalls: Vec<(usize, String)>,
    bids: Vec<Bid>,
    receipts: BTreeMap<usize, String>,
    stock: u64,
    keys: BTreeSet<String>,
    locked: BTreeSet<usize>,
    traders_before_drill: usize,
    is_drill_over: bool,
    /// How often a deposit has come with a key that an earlier one had.
    pub(super) repeated_keys_in_drill: u32,
}

impl Market {
    pub(super) fn new(seed: u64, switches: &[Switch]) -> Self {
        Self {
            switches: switches.to_vec(),
            rng: Seed::from_u64(seed).rng(),
            traders: Vec::new(),
            sessions: BTreeMap::new(),
            stalls: Vec::new(),
            bids: Vec::new(),
            receipts: BTreeMap::new(),
            stock: 50_000,
            keys: BTreeSet::new(),
            locked: BTreeSet::new(),
            traders_before_drill: 0,
            is_drill_over: false,
            repeated_keys_in_drill: 0,
        }
    }

    fn has(&self, switch: Switch) -> bool {
        self.switches.contains(&switch)
    }

    fn enter(&mut self, path: &str, name: &str) -> Response {
        let known = self.traders.iter().position(|(other, _)| other == name);
        match (path, known) {
            ("/sign-up", None) => {
                self.traders.push((name.to_owned(), 0));
                response(201, json!({ "id": self.traders.len() }))
            }
            ("/sign-up", Some(_)) => response(409, "taken"),
            (_, None) => response(401, "unknown"),
            (_, Some(trader)) => {
                let token = format!("t{:016x}", self.rng.u64());
                self.sessions.insert(token.clone(), trader);
                response(200, json!({ "token": token }))
            }
        }
    }

    fn deposit(&mut self, trader: usize, key: &str, moment: Moment, is_struck: bool) -> Option<Value> {
        let is_new = self.keys.insert(key.to_owned());
        self.repeated_keys_in_drill += u32::from(!is_new && moment.has_faults);
        if is_struck && self.has(Switch::StoresKeyFirst) {
            return None;
        }

        if is_new || self.has(Switch::IgnoresKeys) {
            self.traders[trader].1 += 10;
        }
        Some(json!({ "ok": true }))
    }

    fn route(&mut self, request: &Request, moment: Moment, is_struck: bool) -> Option<Response> {
        let body: Value = serde_json::from_slice(&request.body).unwrap();
        let text = |name: &str| body["variables"][name].as_str().unwrap_or_default().to_owned();
        if request.path() != "/graphql" {
            return Some(self.enter(request.path(), body["name"].as_str().unwrap()));
        }

        let token = request.headers.get("authorization").unwrap_or_default().trim_start_matches("Bearer ");
        let Some(trader) = self.sessions.get(token).copied() else { return Some(response(401, "sign in")) };

        let id = body["variables"]["id"].as_u64().map(|id| usize::try_from(id).unwrap() - 1);
        let stall = id.filter(|id| *id < self.stalls.len());
        let operation = body["query"].as_str().unwrap().split(' ').nth(1).unwrap();

        let data = match (operation, stall) {
            ("Deposit", _) => {
                self.deposit(trader, request.headers.get("idempotency-key").unwrap(), moment, is_struck)?
            }
            ("Withdraw", _) => {
                self.receipts.insert(trader, text("note"));
                if is_struck && self.has(Switch::HalvesWithdrawal) {
                    return None;
                }
                self.traders[trader].1 = 0;
                json!({ "ok": true })
            }
            ("Receipt", _) => json!({ "note": self.receipts.get(&trader) }),
            ("Open", _) => {
                self.stalls.push((trader, text("title")));
                json!({ "id": self.stalls.len() })
            }
            ("Bid", _) if self.locked.contains(&trader) => {
                return Some(response(if self.has(Switch::StepsClock) { 403 } else { 423 }, "locked"));
            }
            ("Bid", _) if is_struck && self.has(Switch::LocksTrader) => {
                self.locked.insert(trader);
                return None;
            }
            ("Bid", Some(stall)) => {
                self.bids.push(Bid { stall, remark: text("remark") });
                self.stock -= if is_struck && self.has(Switch::DoublesStock) { 6 } else { 3 };
                json!({ "id": self.bids.len() })
            }
            ("Stall", Some(stall)) => {
                let bids = self
                    .bids
                    .iter()
                    .filter(|bid| bid.stall == stall)
                    .map(|bid| json!({ "remark": bid.remark }));
                json!({ "title": self.stalls[stall].1, "bids": Value::from_iter(bids) })
            }
            ("Me", _) => {
                let own = (1..).zip(&self.stalls).filter(|(_, (owner, _))| *owner == trader);
                let stalls =
                    Value::from_iter(own.map(|(id, (_, title))| json!({ "id": id, "title": title })));
                json!({ "balance": self.traders[trader].1, "stalls": stalls })
            }
            ("Stock", _) => json!({ "stock": self.stock }),
            _ => return Some(response(200, json!({ "errors": [{ "message": "no such stall" }] }))),
        };
        Some(response(200, json!({ "data": data })))
    }

    fn end_drill(&mut self) {
        if self.has(Switch::LosesSessions) || self.has(Switch::LosesTraders) {
            self.sessions.retain(|_, trader| *trader < self.traders_before_drill);
        }
        if self.has(Switch::LosesTraders) {
            self.traders[self.traders_before_drill..].iter_mut().for_each(|(name, _)| name.clear());
        }
    }
}

impl Server for Market {
    fn faults(&self) -> Vec<InjectedFault> {
        let step =
            InjectedFault { verb: "clock_step", hosts: Vec::new(), at: Instant::ZERO, until: Instant::ZERO };
        Vec::from_iter(self.has(Switch::StepsClock).then_some(step))
    }

    /// During the drill, a tenth of the requests is lost, a tenth loses its answer, and a fifth meets a bug, if there is one.
    fn serve(&mut self, request: &Request, moment: Moment) -> Option<Response> {
        if moment.in_drill.is_none() {
            self.traders_before_drill = self.traders.len() + 1;
        } else if moment.in_drill >= Some(DRILL) && !std::mem::replace(&mut self.is_drill_over, true) {
            self.end_drill();
        }
        if self.is_drill_over && self.has(Switch::StaysDown) {
            return Some(response(500, "broken"));
        }

        let luck = if moment.has_faults { self.rng.between(0, 9) } else { 9 };
        if luck == 0 {
            return Some(response(503, "try again"));
        }
        self.route(request, moment, luck == 2 || luck == 3).filter(|_| luck != 1)
    }
}

/// A visit to an empty market. The trader, the stall and the bid all get id 1.
pub(super) fn recording() -> Value {
    record(&[
        ("mutation Open { open }", json!({ "title": "Cheese corner" })),
        ("mutation Bid { bid }", json!({ "id": 1, "remark": "Two wheels" })),
        ("query Stall { stall }", json!({ "id": 1 })),
        ("query Me { me }", json!({})),
        ("query Stock { stock }", json!({})),
    ])
}

/// A visit that signs up, signs in, makes a deposit, and sends these queries with their variables.
pub(super) fn record(queries: &[(&str, Value)]) -> Value {
    let mut market = Market::new(99, &[]);
    let mut entries = Vec::new();
    let mut send = |path: &str, headers: &[(&str, &str)], body: Value| {
        let mut headers: Vec<_> =
            headers.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        headers.push(("Content-Type".to_owned(), "application/json".to_owned()));
        let listed =
            Value::from_iter(headers.iter().map(|(name, value)| json!({ "name": name, "value": value })));

        let request = Request {
            method: "POST".into(),
            target: path.into(),
            headers: Headers(headers),
            body: body.to_string().into(),
        };
        let moment = Moment { now: Instant::ZERO, in_drill: None, has_faults: false };
        let answer = market.serve(&request, moment).unwrap();

        entries.push(json!({
            "request": {
                "method": "POST", "url": format!("http://localhost{path}"), "headers": listed, "postData": { "text": body.to_string() },
            },
            "response": { "status": answer.status, "content": { "text": answer.text() } },
        }));
        answer.json().unwrap()
    };

    let account = json!({ "name": "marta", "password": "rye and spelt" });
    send("/sign-up", &[], account.clone());
    let bearer = format!("Bearer {}", send("/sign-in", &[], account)["token"].as_str().unwrap());
    let signed_in = [("Authorization", &*bearer)];
    let with_key = [signed_in[0], ("Idempotency-Key", "6f1c0c52-7d0e-4a39-9d55-0b1f3e8a2c47")];

    send("/graphql", &with_key, json!({ "query": "mutation Deposit { deposit }" }));
    for (query, variables) in queries {
        send("/graphql", &signed_in, json!({ "query": query, "variables": variables }));
    }
    json!({ "log": { "entries": entries } })
}
