//! The verb `call`, and the operations of the typed API that it can name.

use firedrill::scenario::{Action, Args, Need, Objection};
use firedrill_core::netting::names::{Account, Key as MovementKey, Scope};

use super::{Kind, Verb, key, need};
use crate::scenario::model::{Host, Step};

/// The part of a node that an operation uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Gossip,
    Issuance,
    Netting,
}

#[derive(Debug)]
pub(crate) struct OperationRow {
    pub(crate) name: &'static str,
    pub(crate) part: Part,
    arguments: &'static [&'static str],
    /// How often `any` draws it, relative to the others.
    pub(crate) weight: usize,
    pub(crate) goes_to_owner: bool,
    /// Whether it is implemented outside of the core and the store, so that only turmoil runs it.
    pub(crate) needs_whole_node: bool,
}

const fn netting(name: &'static str, arguments: &'static [&'static str], weight: usize) -> OperationRow {
    OperationRow {
        name,
        part: Part::Netting,
        arguments,
        weight,
        goes_to_owner: false,
        needs_whole_node: false,
    }
}

const fn of_node(name: &'static str, part: Part, weight: usize) -> OperationRow {
    OperationRow { name, part, arguments: &[], weight, goes_to_owner: false, needs_whole_node: true }
}

pub(crate) const OPERATIONS: &[OperationRow] = &[
    OperationRow {
        goes_to_owner: true,
        ..netting("record", &["scope", "key", "payer", "payee", "amount", "exchange"], 3)
    },
    OperationRow {
        goes_to_owner: true,
        ..netting("batch", &["scope", "payer", "payee", "amount", "count"], 2)
    },
    netting("transfer", &["key", "payer", "payee", "amount", "exchange"], 3),
    netting("find_movement", &["scope", "key"], 1),
    netting("find_transfer", &["key"], 1),
    netting("balances", &["account", "after_account"], 2),
    netting("statement", &["account", "count", "before_line", "until_ms"], 2),
    netting("journal", &["scope", "settled"], 1),
    netting("settlements", &["from_start"], 2),
    OperationRow { goes_to_owner: true, ..netting("open_session", &["scope"], 1) },
    OperationRow { goes_to_owner: true, ..netting("settle", &["scope"], 1) },
    netting("recover", &["scope", "settled"], 1),
    netting("orphans", &[], 1),
    netting("sweep", &[], 1),
    // Random drills reconcile only a cluster that is quiesced.
    netting("reconcile", &[], 0),
    OperationRow { needs_whole_node: true, ..netting("owner", &["scope"], 1) },
    OperationRow { needs_whole_node: true, ..netting("confirm_store_clock", &[], 1) },
    of_node("status", Part::Gossip, 2),
    of_node("subscribe", Part::Gossip, 1),
    of_node("lease_job", Part::Issuance, 1),
];

const NAMES: &[&str] = &{
    let mut names = ["any"; OPERATIONS.len() + 1];
    let mut index = 0;
    while index < OPERATIONS.len() {
        names[index] = OPERATIONS[index].name;
        index += 1;
    }
    names
};

const RESULTS: &[&str] = &[
    "ok",
    "not_found",
    "CHAIN.BROKEN",
    "FUNDS.PENDING",
    "HISTORY.CHANGED",
    "INSUFFICIENT_FUNDS",
    "LEDGER.ALTERED",
    "NETTING.OFF",
    "NODE.DEPARTED",
    "OP.CONFLICT",
    "SESSION.MISROUTED",
    "SESSION.UNKNOWN",
    "STORE.UNAVAILABLE",
];

pub(super) const CALL: Verb = Verb {
    name: "call",
    keys: &[
        need(
            "op",
            Kind::choice(NAMES),
            "The operation. \"any\" draws one, with its arguments, each time the step fires.",
        ),
        key(
            "on",
            Kind::TARGET,
            "The nodes to call [default: the scope's owner if the operation needs it, otherwise any].",
        ),
        key(
            "scope",
            Kind::TEXT,
            "The scope. `recover` and `journal` take its oldest unsettled session [default: s0].",
        ),
        key("key", Kind::TEXT, "The idempotency key [default: a new one, or a used one for a lookup]."),
        key("payer", Kind::TEXT, "The account that pays [default: wallet:0]."),
        key(
            "payee",
            Kind::TEXT,
            "The account that is paid, in a batch by its first movement [default: wallet:1].",
        ),
        key("amount", Kind::count(1, 1_000_000_000), "The amount, in minor units of EUR [default: 1]."),
        key("exchange", Kind::BOOL, "Makes the payee pay 1 minor unit of USD in return."),
        key(
            "count",
            Kind::count(1, 10_000),
            "The number of movements in a batch [default: 3], or the most lines of a statement.",
        ),
        key(
            "before_line",
            Kind::count(1, i64::MAX.unsigned_abs()),
            "Reads a statement up to the line before this one.",
        ),
        key(
            "until_ms",
            Kind::count(0, i64::MAX.unsigned_abs()),
            "Reads a statement up to this Unix time in milliseconds.",
        ),
        key("after_account", Kind::TEXT, "Lists the balances that follow this account."),
        key("settled", Kind::BOOL, "Makes `recover` and `journal` take the scope's last settled session."),
        key(
            "from_start",
            Kind::BOOL,
            "Reads the feed of settlements from its start, instead of continuing it.",
        ),
        key(
            "account",
            Kind::TEXT,
            "The account to read [default: all for `balances`, wallet:0 for `statement`].",
        ),
        key(
            "shows",
            Kind::TEXT,
            "For `status`: a whole line that the metrics must have, or text that the compact JSON of health must contain, with its keys in any order.",
        ),
        key("hang_up", Kind::BOOL, "Drops the call without waiting for its response."),
        key(
            "returns",
            Kind::choice(RESULTS),
            "The result that the call must have, or each movement of a batch [default: any that the reference model allows].",
        ),
    ],
    example: "call = { op = \"recover\", scope = \"s0\", on = \"b\" }",
    doc: "Calls the typed API of a node, and lets the reference model judge the response. The operations owner, \
          confirm_store_clock, status, subscribe and lease_job run only on turmoil.",
    need: Need::Up,
    check,
    ..Verb::PLAIN
};

impl OperationRow {
    /// The operation that a step names; none for `any` and for other verbs.
    pub(crate) fn of(action: &Action) -> Option<&'static Self> {
        if action.is(CALL.name) { Self::named(action.args.text("op")?) } else { None }
    }

    pub(crate) fn named(name: &str) -> Option<&'static Self> {
        OPERATIONS.iter().find(|row| row.name == name)
    }

    pub(crate) fn takes(&self, argument: &str) -> bool {
        self.arguments.contains(&argument)
    }

    /// Whether any host runs the part that the operation uses.
    pub(crate) fn is_possible(&self, hosts: &[Host]) -> bool {
        hosts.iter().any(|host| match self.part {
            Part::Gossip => true,
            Part::Issuance => host.issuance.is_some(),
            Part::Netting => host.netting.is_some(),
        })
    }
}

/// The accounts and the scopes in which `call` steps may move money.
#[derive(Debug, Default)]
pub(crate) struct Paid {
    pub(crate) accounts: Vec<String>,
    pub(crate) scopes: Vec<String>,
}

impl Paid {
    pub(crate) fn by(steps: &[Step]) -> Self {
        let mut paid = Self::default();

        for Action { args, .. } in steps.iter().map(|step| &step.action) {
            if matches!(args.text("op"), Some("record" | "batch" | "transfer" | "open_session" | "any")) {
                let named = [args.text("payer"), args.text("payee")].into_iter().flatten();
                paid.accounts.extend(named.chain(["wallet:0", "wallet:1"]).map(str::to_owned));
                paid.scopes.push(args.text("scope").unwrap_or("s0").to_owned());
            }
        }
        paid
    }
}

fn objection(key: &'static str, problem: String, help: impl Into<String>) -> Option<Objection> {
    Some(Objection { key: Some(key), problem, label: "here", help: help.into() })
}

fn check(args: &Args) -> Option<Objection> {
    let op = args.text("op")?;

    let mut allowed = vec!["op", "on"];
    allowed.extend((op == "status").then_some("shows"));
    if let Some(row) = OperationRow::named(op).filter(|row| row.part == Part::Netting) {
        allowed.extend(row.arguments);
        allowed.extend((op != "batch").then_some("hang_up"));
        allowed.push("returns");
    }
    if let Some(key) = args.0.keys().find(|key| !allowed.contains(key)) {
        return objection(
            key,
            format!("the operation `{op}` takes no `{key}`"),
            format!("it takes only `{}`", allowed[1..].join("`, `")),
        );
    }

    if args.truth("hang_up") && args.0.contains_key("returns") {
        return objection(
            "returns",
            "a caller that hangs up receives no result".to_owned(),
            "remove `returns` or `hang_up`",
        );
    }
    if args.text("payer").is_some() && args.text("payer") == args.text("payee") {
        return objection("payee", "an account cannot pay itself".to_owned(), "name two different accounts");
    }
    check_names(args)
}

/// Checks the names of scopes, keys and accounts among the arguments of a verb.
pub(super) fn check_names(args: &Args) -> Option<Objection> {
    if let Some(Err(why)) = args.text("scope").map(Scope::new) {
        return objection("scope", format!("the scope {why}"), "write the name of a scope, such as \"s0\"");
    }
    if let Some(Err(why)) = args.text("key").map(MovementKey::new) {
        return objection("key", format!("the key {why}"), "write a key such as \"order-1\"");
    }

    for key in ["payer", "payee", "account", "after_account"] {
        let problem = match args.text(key).map(Account::new) {
            Some(Err(why)) => format!("the account {why}"),
            Some(Ok(account)) if account.is_own() && ["payer", "payee"].contains(&key) => {
                format!("only the ledger itself posts to {account}")
            }
            Some(Ok(_)) | None => continue,
        };
        return objection(key, problem, "write an account such as \"wallet:0\" or \"external:bank\"");
    }
    None
}
