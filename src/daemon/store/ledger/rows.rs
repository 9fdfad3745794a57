//! The tables of the ledger, and what their rows mean.

use std::hash::{BuildHasher as _, RandomState};
use std::sync::LazyLock;

use firedrill_core::id::NodeId;
use firedrill_core::netting::movement::{Leg, Movement};
use firedrill_core::netting::names::{Account, Currency, Key, Scope, SessionId};
use firedrill_core::netting::store::memory::{Known, LedgerState, Position, Session, Statement};
use firedrill_core::netting::store::{Balance, Entry, Line, Outcome, Phase, Report};
use firedrill_core::time::WallTime;

use super::words::{json, link, name_of, outcome_of, text_of, word};
use crate::store::columns::{Columns, Done, untrue};
use crate::store::sql::Value;
use crate::store::table::Table;

/// Sessions. The column `turn` orders those that are not settled, and has no checksum.
pub(super) const SESSIONS: Table = Table {
    name: "sessions",
    columns: &[
        "id",
        "scope",
        "node",
        "phase",
        "superseded",
        "chunk_width",
        "stamp_ms",
        "taken",
        "head",
        "report",
    ],
    keys: 1,
};
/// What was recorded, by scope and key; and when, if it was refused at once.
pub(super) const MOVEMENTS: Table = Table {
    name: "movements",
    columns: &["scope", "key", "legs", "session", "seq", "link", "outcome", "at_ms"],
    keys: 2,
};
/// What accounts have, and how long their statements are.
pub(super) const ACCOUNTS: Table = Table {
    name: "accounts",
    columns: &["account", "currency", "minor", "reserved", "lines", "line_ms"],
    keys: 2,
};
/// What changed them.
pub(super) const LINES: Table = Table {
    name: "lines",
    columns: &["account", "currency", "number", "posting", "minor", "balance", "at_ms"],
    keys: 3,
};
/// The ledger, and transfers that were refused.
pub(super) const POSTINGS: Table =
    Table { name: "postings", columns: &["id", "legs", "refused", "at_ms"], keys: 1 };
/// Settled sessions, in that order.
pub(super) const RESULTS: Table = Table { name: "results", columns: &["number", "session"], keys: 1 };
/// What unsettled sessions do to wallets.
pub(super) const POSITIONS: Table = Table {
    name: "positions",
    columns: &["session", "account", "currency", "net", "need", "posted"],
    keys: 3,
};

pub(super) fn take_session(memory: &mut LedgerState, row: &[Value]) -> Done<()> {
    let mut columns = Columns::of(Some(row));
    let id: SessionId = columns.name("sessions.id", SessionId::new)?;
    let scope: Scope = columns.name("sessions.scope", Scope::new)?;
    let node = columns.name("sessions.node", NodeId::new)?;
    let phase: Phase = word(&columns.text("sessions.phase")?)?;
    let superseded = columns.maybe_text("sessions.superseded")?;
    let superseded =
        superseded.map(|text| SessionId::new(&text).map_err(|why| untrue("sessions.superseded", &why)));
    let chunk_width = columns.maybe_int("sessions.chunk_width")?;
    let chunk_width =
        chunk_width.map(|width| u16::try_from(width).map_err(|why| untrue("sessions.chunk_width", &why)));
    let stamp = WallTime::from_unix_ms(columns.int("sessions.stamp_ms")?);
    let taken = columns.count("sessions.taken")?;
    let head = link(&columns.text("sessions.head")?)?;
    let report = columns.maybe_text("sessions.report")?;
    let report: Option<Report> = report.map(|text| json("sessions.report", &text)).transpose()?;
    if phase == Phase::Open {
        memory.open.insert(scope.clone(), id.clone());
    }
    let (superseded, chunk_width) = (superseded.transpose()?, chunk_width.transpose()?);
    let session = Session { scope, node, phase, superseded, chunk_width, stamp, taken, head, report };
    memory.sessions.insert(id, session);
    Ok(())
}

pub(super) fn session_row(id: &SessionId, session: &Session) -> Done<Vec<Value>> {
    let taken = i64::try_from(session.taken).map_err(|why| untrue("sessions.taken", &why))?;
    Ok(vec![
        id.as_str().into(),
        session.scope.as_str().into(),
        session.node.as_str().into(),
        session.phase.name().into(),
        session.superseded.as_ref().map(|id| id.as_str().to_owned()).into(),
        session.chunk_width.map(i64::from).into(),
        session.stamp.unix_ms().into(),
        taken.into(),
        session.head.to_string().into(),
        session.report.as_ref().map(text_of).transpose()?.into(),
    ])
}

/// Takes a movement in. One that is not what was written breaks the chain of its session, conflicts with its own key, and
/// leaves everything else in the store as it is.
pub(super) fn take_movement(memory: &mut LedgerState, (row, is_true): &(Vec<Value>, bool)) -> Done<()> {
    let mut columns = Columns::of(Some(row));
    let scope: Scope = columns.name("movements.scope", Scope::new)?;
    let key: Key = columns.name("movements.key", Key::new)?;
    let legs: Vec<Leg> = serde_json::from_str(&columns.text("movements.legs")?).unwrap_or_default();
    let movement = Movement::new(key.clone(), legs).ok().filter(|_| *is_true);
    let movement = movement.unwrap_or_else(|| altered(&key));
    let (session, seq) = (columns.maybe_text("movements.session")?, columns.maybe_int("movements.seq")?);
    let (linked, outcome) = (columns.maybe_text("movements.link")?, columns.maybe_text("movements.outcome")?);
    let outcome = outcome.as_deref().map(outcome_of).transpose()?;
    let known = match (session, seq, linked) {
        (Some(session), Some(seq), Some(linked)) => {
            let known = memory.sessions.get_key_value(session.as_str()).map(|(known, _)| known.clone());
            let session = known.map_or_else(|| SessionId::new(&session), Ok);
            let session = session.map_err(|why| untrue("movements.session", &why))?;
            let seq = u64::try_from(seq).map_err(|why| untrue("movements.seq", &why))?;
            // What was not decided before its session was settled was posted with it.
            let is_settled =
                memory.sessions.get(&session).is_some_and(|session| session.phase == Phase::Settled);
            let outcome = outcome.or(is_settled.then_some(Outcome::Posted));
            let entry = Entry { seq, movement, link: link(&linked)?, outcome };
            memory.entries.insert((session.clone(), seq), entry);
            Known::Accepted(session, seq)
        }
        (None, None, None) => match outcome {
            Some(Outcome::Rejected(reason)) => Known::Rejected(movement, reason),
            Some(Outcome::Posted) | None => {
                return Err(untrue("movements.outcome", &"a movement without a session is rejected"));
            }
        },
        _ => return Err(untrue("movements", &"session, seq and link belong together")),
    };
    memory.keys.insert((scope, key), known);
    Ok(())
}

/// What stands for a movement that is not what was written.
fn altered(key: &Key) -> Movement {
    // Callers may use any account that a `Movement` can hold, so this one is drawn at random. It never leaves the process.
    static ACCOUNT: LazyLock<String> =
        LazyLock::new(|| format!("external:altered-{:x}", RandomState::new().hash_one(())));

    let leg = |account: &str, minor| Leg {
        account: Account::new(account).expect("it is made by the rules"),
        currency: Currency::new("altered").expect("it is made by the rules"),
        minor,
    };
    let legs = vec![leg(&ACCOUNT, -1), leg("external:row", 1)];
    Movement::new(key.clone(), legs).expect("it is made by the rules")
}

/// Whether one of the movements that were taken in is not what was written.
pub(super) fn has_altered_movement(memory: &LedgerState) -> bool {
    let refused = memory.keys.values().filter_map(|known| match known {
        Known::Rejected(movement, _) => Some(movement),
        Known::Accepted(..) => None,
    });
    let mut movements = memory.entries.values().map(|entry| &entry.movement).chain(refused);
    movements.any(|movement| *movement == altered(movement.key()))
}

pub(super) fn movement_row(
    memory: &LedgerState,
    (scope, key): (&Scope, &Key),
    known: &Known,
    now_ms: i64,
) -> Done<Vec<Value>> {
    let (movement, session, link, outcome) = match known {
        Known::Rejected(movement, reason) => (movement, None, None, Some(Outcome::Rejected(*reason))),
        Known::Accepted(session, seq) => {
            let entry = memory.entries.get(&(session.clone(), *seq));
            let Entry { movement, link, outcome, .. } =
                entry.ok_or_else(|| untrue("movements", &"an entry is missing"))?;
            (movement, Some((session, *seq)), Some(link.to_string()), *outcome)
        }
    };
    let seq = session.map(|(_, seq)| i64::try_from(seq)).transpose();
    Ok(vec![
        scope.as_str().into(),
        key.as_str().into(),
        text_of(movement.legs())?.into(),
        session.map(|(session, _)| session.as_str().to_owned()).into(),
        seq.map_err(|why| untrue("movements.seq", &why))?.into(),
        link.into(),
        outcome.map(|outcome| name_of(outcome).to_owned()).into(),
        Value::Int(if session.is_none() { now_ms } else { 0 }),
    ])
}

/// The account and the currency with which a row begins.
pub(super) fn place_of(row: &[Value]) -> Done<(Account, Currency)> {
    let mut columns = Columns::of(Some(row));
    Ok((columns.name("the account", Account::new)?, columns.name("the currency", Currency::new)?))
}

/// Takes in what an account has. If that is not what was written, nothing is done with it. Returns which it is, its balance, and
/// the number of its last line.
pub(super) fn take_account(
    memory: &mut LedgerState,
    (row, is_true): &(Vec<Value>, bool),
) -> Done<((Account, Currency), i64, i64)> {
    let (account, currency) = place_of(row)?;
    let mut columns = Columns::of(row.get(2..));
    let balance =
        Balance { minor: columns.int("accounts.minor")?, reserved: columns.int("accounts.reserved")? };
    let (lines, last_ms) = (columns.int("accounts.lines")?, columns.int("accounts.line_ms")?);
    // An altered row is no evidence of how many lines there were.
    let count = u64::try_from(lines).ok().filter(|_| *is_true).unwrap_or(0);
    let place = (account.clone(), currency.clone());
    memory.statements.insert(place.clone(), Statement { count, last_ms, lines: Vec::new() });
    memory.balances.entry(account).or_default().insert(currency, balance);
    if !is_true {
        memory.altered.insert(place.clone());
    }
    Ok((place, balance.minor, lines))
}

/// The number of the last line, according to the row of an account.
pub(super) fn last_line_of(row: &[Value]) -> Done<i64> {
    Columns::of(row.get(4..)).int("accounts.lines")
}

pub(super) fn account_row(
    account: &Account,
    currency: &Currency,
    has: Balance,
    to: &Statement,
) -> Vec<Value> {
    vec![
        account.as_str().into(),
        currency.as_str().into(),
        has.minor.into(),
        has.reserved.into(),
        to.count.cast_signed().into(),
        to.last_ms.into(),
    ]
}

pub(super) fn line_of(row: &[Value]) -> Done<Line> {
    let mut columns = Columns::of(row.get(2..));
    Ok(Line {
        number: columns.count("lines.number")?,
        posting: columns.text("lines.posting")?,
        minor: columns.int("lines.minor")?,
        balance: columns.int("lines.balance")?,
        at_ms: columns.int("lines.at_ms")?,
    })
}

pub(super) fn line_row(account: &Account, currency: &Currency, line: &Line) -> Vec<Value> {
    vec![
        account.as_str().into(),
        currency.as_str().into(),
        line.number.cast_signed().into(),
        line.posting.as_str().into(),
        line.minor.into(),
        line.balance.into(),
        line.at_ms.into(),
    ]
}

pub(super) fn take_posting(memory: &mut LedgerState, row: &[Value]) -> Done<()> {
    let mut columns = Columns::of(Some(row));
    let id = columns.text("postings.id")?;
    let legs = json("postings.legs", &columns.text("postings.legs")?)?;
    let refused = columns.int("postings.refused")? != 0;
    let table = if refused { &mut memory.refused } else { &mut memory.postings };
    table.insert(id, legs);
    Ok(())
}

pub(super) fn posting_row(id: &str, legs: &[Leg], refused: bool, now_ms: i64) -> Done<Vec<Value>> {
    Ok(vec![id.into(), text_of(legs)?.into(), i64::from(refused).into(), now_ms.into()])
}

/// Takes in what a session does to a wallet. If that is not what was written, nothing is done with the wallet.
pub(super) fn take_position(memory: &mut LedgerState, (row, is_true): &(Vec<Value>, bool)) -> Done<()> {
    let mut columns = Columns::of(Some(row));
    let session: SessionId = columns.name("positions.session", SessionId::new)?;
    let account: Account = columns.name("positions.account", Account::new)?;
    let currency: Currency = columns.name("positions.currency", Currency::new)?;
    let position = Position {
        net: columns.int("positions.net")?,
        need: columns.int("positions.need")?,
        posted: columns.int("positions.posted")?,
    };
    if !is_true {
        memory.altered.insert((account.clone(), currency.clone()));
    }
    memory.positions.entry(session).or_default().insert((account, currency), position);
    Ok(())
}

pub(super) fn position_row(
    session: &SessionId,
    (account, currency): &(Account, Currency),
    position: Position,
) -> Vec<Value> {
    vec![
        session.as_str().into(),
        account.as_str().into(),
        currency.as_str().into(),
        position.net.into(),
        position.need.into(),
        position.posted.into(),
    ]
}
