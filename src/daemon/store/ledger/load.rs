//! What a request touches, read from the tables: [`LedgerState::handle`] says what that is.
//!
//! Sessions are locked before accounts, and accounts in the order of their names, so two transactions never wait for each
//! other. An account that does not exist yet cannot be locked: if two transactions create it at once, the later one starts
//! again.
//!
//! A payment lists all its locks before its lookups. On PostgreSQL, each of the two groups is one statement: a statement does not see
//! what was committed while it waited for a lock.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_core::netting::movement::{Leg, Movement};
use firedrill_core::netting::names::{Account, Currency, Key, Scope, SessionId};
use firedrill_core::netting::store::memory::{Known, LedgerState, Session};
use firedrill_core::netting::store::{
    ACCOUNTS_MAX, Accounts, LINES_MAX, Phase, Request, chunk_id, comp_id, movement_id, transfer_id,
};
use firedrill_core::netting::takeover::NodeList;

use super::archive::is_left_behind;
use super::rows::{
    ACCOUNTS, LINES, MOVEMENTS, POSITIONS, POSTINGS, SESSIONS, last_line_of, line_of, place_of, take_account,
    take_movement, take_position, take_posting, take_session,
};
use super::unlisted::Place;
use super::{missing, takeover};
use crate::store::columns::{Columns, Done, Failure, untrue};
use crate::store::sql::{Lookup, Rows, Sql, Statement, Value};
use crate::store::table::{Db, Replies};

/// Rows with whether each is what was written.
type Checked = [(Vec<Value>, bool)];

/// With `checks_owner`, this returns the node list that has to admit the request, if there is one. It is locked after the accounts, so
/// that a request that waits for one does not hold up a change of the list.
pub(super) async fn load<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    request: &Request,
    checks_owner: bool,
) -> Done<Option<NodeList>> {
    match request {
        Request::Open { session, scope, .. } => {
            load_session(db, memory, session).await?;
            if memory.sessions.is_empty() {
                let which = format!("WHERE scope = $1 AND phase = 'open'{}", S::LOCK);
                load_sessions(db, memory, &which, vec![scope.as_str().into()]).await?;
            }
            if checks_owner {
                return takeover::take_list(&mut db.fetch_each(vec![takeover::list_statement()]).await?);
            }
        }
        Request::Accept { session, movements } => {
            return load_accept(db, memory, session, movements, checks_owner).await;
        }
        Request::Close { session, .. } => load_session(db, memory, session).await?,
        Request::Journal { session } => {
            load_session(db, memory, session).await?;
            load_entries(db, memory, session, None).await?;
        }
        Request::PostChunk { session, chunk, legs, .. } => {
            load_session(db, memory, session).await?;
            let names = [chunk.saturating_sub(1), *chunk].map(|chunk| chunk_id(session, chunk));
            load_postings(db, memory, &names).await?;
            check_new(db, memory, &names[1..]).await?;
            load_accounts(db, memory, legs).await?;
            load_positions(db, memory, Some(session), legs).await?;
        }
        Request::PostComp { session, chunk } => {
            load_session(db, memory, session).await?;
            load_postings(db, memory, &of_chunks(session, *chunk..=chunk.saturating_add(1))).await?;
            check_new(db, memory, &[comp_id(session, *chunk)]).await?;
            let legs = memory.postings.get(&chunk_id(session, *chunk)).cloned().unwrap_or_default();
            load_accounts(db, memory, &legs).await?;
            load_positions(db, memory, Some(session), &legs).await?;
        }
        Request::ReplayOne { session, seq } => {
            load_session(db, memory, session).await?;
            load_entries(db, memory, session, Some(*seq)).await?;
            let names = [movement_id(session, *seq)];
            load_postings(db, memory, &names).await?;
            check_new(db, memory, &names).await?;
            let legs: Vec<Leg> =
                memory.entries.values().flat_map(|entry| entry.movement.legs().to_vec()).collect();
            if *seq > 1 {
                load_entries(db, memory, session, Some(seq - 1)).await?;
            } else {
                load_postings(db, memory, &of_chunks(session, 0..=0)).await?;
            }
            load_accounts(db, memory, &legs).await?;
            load_positions(db, memory, Some(session), &legs).await?;
        }
        Request::Finish { session, basis, chunks } => {
            load_session(db, memory, session).await?;
            match memory.sessions.get(session).filter(|one| one.is_planned_from(*basis)) {
                Some(Session { phase: Phase::Netting, .. }) => {}
                Some(Session { phase: Phase::Replaying, .. }) => {
                    load_entries(db, memory, session, None).await?;
                }
                Some(_) | None => return Ok(None),
            }
            load_postings(db, memory, &of_chunks(session, 0..*chunks)).await?;
            let of_session = vec![session.as_str().into()];
            for row in db.find_each(&POSITIONS, "WHERE session = $1", of_session).await? {
                take_position(memory, &row)?;
            }
            let positions = memory.positions.values().flatten();
            let reserved = positions.filter(|(_, position)| position.reserved() > 0);
            let reserved: Vec<_> = reserved.map(|(place, _)| place.clone()).collect();
            let names = reserved.iter().map(|(account, currency)| (account, currency));
            load_balances(db, memory, names.collect()).await?;
        }
        Request::Transfer(movement) => load_transfer(db, memory, movement).await?,
        Request::Credit { account, currency, .. } => {
            let owing = Account::issuance();
            load_balances(db, memory, BTreeSet::from([(account, currency), (&owing, currency)])).await?;
        }
        Request::Balances(accounts) => load_accounts_named(db, memory, accounts).await?,
        Request::Statement { account, currency, until_ms, before, limit } => {
            load_statement(db, memory, (account, currency), (*until_ms, *before), *limit).await?;
        }
        Request::Result { scope, key } => load_keys(db, memory, scope, &BTreeSet::from([key])).await?,
        Request::ListUnsettled { .. }
        | Request::ListOwn { .. }
        | Request::Settled { .. }
        | Request::Reconcile => {}
    }
    Ok(None)
}

async fn load_transfer<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    movement: &Movement,
) -> Done<()> {
    // Whether a posting or any of its lines exists. Most keys are new, and then nothing else is read.
    const TRACES: &str = "FROM (SELECT id FROM postings WHERE id = $1 UNION ALL SELECT posting FROM lines WHERE posting = $1) AS traces";

    let accounts = movement.legs().iter().map(|leg| (&leg.account, &leg.currency)).collect();
    let names = [transfer_id(movement.key())];

    // The locks come first, so that a retry waits for an attempt that is under way, and then sees its posting.
    let mut statements = Vec::from(balance_statements(db, &accounts));
    statements.push(Statement::Select {
        columns: "id".to_owned(),
        from: TRACES.to_owned(),
        values: vec![names[0].as_str().into()],
    });
    let mut replies = db.fetch_each(statements).await?;

    take_balances(db, memory, &accounts, &mut replies).await?;
    if !replies.rows().is_empty() {
        load_postings(db, memory, &names).await?;
        check_new(db, memory, &names).await?;
    }
    Ok(())
}

async fn load_accept<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    session: &SessionId,
    movements: &[Movement],
    checks_owner: bool,
) -> Done<Option<NodeList>> {
    const IN_SCOPE_OF_SESSION: &str =
        "scope = (SELECT sessions.scope FROM sessions WHERE sessions.id = column1) AND key = column2";

    let keys: BTreeSet<&Key> = movements.iter().map(Movement::key).collect();
    let in_session = keys.iter().map(|key| vec![session.as_str().into(), key.as_str().into()]).collect();
    let wallets = unread_wallets(memory, movements);
    let wallet_legs = || movements.iter().flat_map(Movement::wallet_legs);

    let mut statements =
        vec![db.selection(&SESSIONS, &format!("WHERE id = $1{}", S::LOCK), vec![session.as_str().into()])];
    statements.extend(balance_statements(db, &wallets));
    statements.push(Statement::Lookup(db.lookup(&MOVEMENTS, IN_SCOPE_OF_SESSION, in_session)));
    statements.push(positions_statement(db, None, wallet_legs()));
    if checks_owner {
        statements.push(takeover::list_statement());
    }
    let mut replies = db.fetch_each(statements).await?;

    for row in db.checked(&SESSIONS, replies.rows()) {
        take_session(memory, &SESSIONS.sound(row)?)?;
    }
    let Some(scope) = memory.sessions.get(session).map(|session| session.scope.clone()) else {
        return Ok(None);
    };
    take_balances(db, memory, &wallets, &mut replies).await?;
    take_keys(db, memory, &scope, &keys, &db.checked(&MOVEMENTS, replies.rows())).await?;
    take_positions(db, memory, replies.rows())?;

    loop {
        // A wallet without an account could not be locked. If it has one by now, its positions may be out of date.
        let locked = memory.statements.len();
        load_balances(db, memory, unread_wallets(memory, movements)).await?;
        if memory.statements.len() == locked {
            break;
        }
        memory.positions.clear();
        load_positions(db, memory, None, wallet_legs()).await?;
    }

    if checks_owner { takeover::take_list(&mut replies) } else { Ok(None) }
}

pub(super) async fn load_session<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    id: &SessionId,
) -> Done<()> {
    load_sessions(db, memory, &format!("WHERE id = $1{}", S::LOCK), vec![id.as_str().into()]).await
}

async fn load_sessions<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    which: &str,
    values: Vec<Value>,
) -> Done<()> {
    db.find(&SESSIONS, which, values).await?.iter().try_for_each(|row| take_session(memory, row))
}

async fn load_keys<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    scope: &Scope,
    keys: &BTreeSet<&Key>,
) -> Done<()> {
    let rows = find_keys(db, scope, keys).await?;
    take_keys(db, memory, scope, keys, &rows).await
}

async fn find_keys<S: Sql>(
    db: &mut Db<'_, S>,
    scope: &Scope,
    keys: &BTreeSet<&Key>,
) -> Done<Vec<(Vec<Value>, bool)>> {
    let keys = keys.iter().map(|key| vec![scope.as_str().into(), key.as_str().into()]).collect();
    db.look_up(&MOVEMENTS, "scope = column1 AND key = column2", keys).await
}

/// Takes in the `rows` that were found for these keys.
async fn take_keys<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    scope: &Scope,
    keys: &BTreeSet<&Key>,
    rows: &Checked,
) -> Done<()> {
    rows.iter().try_for_each(|row| take_movement(memory, row))?;
    // What became of them also depends on how far their sessions have come.
    let sessions = memory.keys.values().filter_map(|known| match known {
        Known::Accepted(session, _) if !memory.sessions.contains_key(session) => Some(session.clone()),
        Known::Accepted(..) | Known::Rejected(..) => None,
    });
    let sessions: BTreeSet<SessionId> = sessions.collect();
    if sessions.is_empty() {
        return Ok(());
    }
    let names = sessions.iter().map(|id| vec![id.as_str().into()]).collect();
    for row in db.look_up(&SESSIONS, "id = column1", names).await? {
        take_session(memory, &SESSIONS.sound(row)?)?;
    }

    // These sessions are not locked. A movement that was rejected since the first read would pass for posted with its session.
    memory.keys.clear();
    memory.entries.clear();
    let rows = find_keys(db, scope, keys).await?;
    rows.iter().try_for_each(|row| take_movement(memory, row))
}

/// Reads what a session accepted, or one entry of it.
pub(super) async fn load_entries<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    session: &SessionId,
    seq: Option<u64>,
) -> Done<()> {
    let (which, values) = match seq.map(i64::try_from) {
        None => ("WHERE session = $1", vec![session.as_str().into()]),
        Some(Ok(seq)) => ("WHERE session = $1 AND seq = $2", vec![session.as_str().into(), seq.into()]),
        Some(Err(_)) => return Ok(()),
    };
    let rows = db.find_each(&MOVEMENTS, which, values).await?;
    rows.iter().try_for_each(|row| take_movement(memory, row))
}

/// Reads the last line of the statement of every altered account.
pub(super) async fn load_last_lines<S: Sql>(db: &mut Db<'_, S>, memory: &mut LedgerState) -> Done<()> {
    for (account, currency) in memory.altered.clone() {
        let which = "WHERE account = $1 AND currency = $2 ORDER BY number DESC LIMIT 1";
        let names = vec![account.as_str().into(), currency.as_str().into()];
        let last = db.find_each(&LINES, which, names).await?.pop();
        let place = (account, currency);
        // Otherwise the account was made up, and has nothing.
        let had_lines = last.is_some() || stated_lines(db, &place).await? > 0;
        let statement = memory.statements.entry(place).or_default();
        match last {
            Some((row, true)) => {
                let line = line_of(&row)?;
                // Otherwise later ones were removed.
                if line.number >= statement.count {
                    (statement.count, statement.last_ms) = (line.number, line.at_ms);
                    statement.lines.push(line);
                }
            }
            Some((_, false)) | None => statement.count = statement.count.max(had_lines.into()),
        }
    }
    Ok(())
}

/// How many lines the row of an account says that it has, whether or not that row is what was written.
pub(super) async fn stated_lines<S: Sql>(
    db: &mut Db<'_, S>,
    (account, currency): &(Account, Currency),
) -> Done<u64> {
    let names = vec![account.as_str().into(), currency.as_str().into()];
    let found = db.fetch("SELECT lines FROM accounts WHERE account = $1 AND currency = $2", names).await?;
    let lines = found.first().map_or(Ok(0), |row| Columns::of(Some(row)).int("accounts.lines"))?;
    Ok(u64::try_from(lines).unwrap_or(0))
}

/// The names under which chunks are posted and undone.
pub(super) fn of_chunks(session: &SessionId, chunks: impl Iterator<Item = u32>) -> Vec<String> {
    chunks.flat_map(|chunk| [chunk_id(session, chunk), comp_id(session, chunk)]).collect()
}

pub(super) async fn load_postings<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    names: &[String],
) -> Done<()> {
    let names = names.iter().map(|name| vec![name.as_str().into()]).collect();
    for row in db.look_up(&POSTINGS, "id = column1", names).await? {
        take_posting(memory, &POSTINGS.sound(row)?)?;
    }
    Ok(())
}

/// Makes sure that a posting that is not there never was: its lines would still say so, unless it is old enough to have left the
/// database.
pub(super) async fn check_new<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &LedgerState,
    names: &[String],
) -> Done<()> {
    // One statement sees one moment. A posting that was committed since the caller looked is no finding: this transaction then
    // violates its primary key, and starts again.
    const LINES: &str = "SELECT posting FROM lines WHERE posting = $1 AND at_ms > COALESCE((SELECT until_ms FROM archived), -1) \
                         AND NOT EXISTS (SELECT 1 FROM postings WHERE id = $1)";
    for name in names {
        let is_known = memory.postings.contains_key(name) || memory.refused.contains_key(name);
        if is_known || db.fetch(LINES, vec![name.as_str().into()]).await?.is_empty() {
            continue;
        }

        // A statement of its own, so that ordinary postings do not pay for planning it.
        let unexplained = format!("{LINES} AND NOT {}", is_left_behind());
        if !db.fetch(&unexplained, vec![name.as_str().into()]).await?.is_empty() {
            return Err(Failure::Untrue(format!("posting {name} is missing, but not its lines")));
        }
    }
    Ok(())
}

/// Reads what a session does to the wallets among these legs, or every session.
async fn load_positions<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    session: Option<&SessionId>,
    legs: impl IntoIterator<Item = &Leg>,
) -> Done<()> {
    let rows = db.fetch_each(vec![positions_statement(db, session, legs)]).await?.rows();
    take_positions(db, memory, rows)
}

fn positions_statement<'a, S: Sql>(
    db: &Db<'_, S>,
    session: Option<&SessionId>,
    legs: impl IntoIterator<Item = &'a Leg>,
) -> Statement {
    let wallets = legs.into_iter().filter(|leg| leg.account.is_wallet());
    let wallets: BTreeSet<&Account> = wallets.map(|leg| &leg.account).collect();
    let names = wallets.into_iter().map(|account| Value::from(account.as_str()));
    Statement::Lookup(match session {
        Some(session) => {
            let places = names.map(|account| vec![session.as_str().into(), account]).collect();
            db.lookup(&POSITIONS, "session = column1 AND account = column2", places)
        }
        None => db.lookup(&POSITIONS, "account = column1", names.map(|account| vec![account]).collect()),
    })
}

fn take_positions<S: Sql>(db: &Db<'_, S>, memory: &mut LedgerState, rows: Rows) -> Done<()> {
    db.checked(&POSITIONS, rows).iter().try_for_each(|row| take_position(memory, row))
}

/// What all sessions reserve of the accounts in `memory`.
pub(super) async fn reserved_by_positions<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &LedgerState,
) -> Done<BTreeMap<Place, i64>> {
    let accounts = memory.balances.keys().map(|account| vec![account.as_str().into()]).collect();
    let mut found = LedgerState::default();
    for row in db.find_among(&POSITIONS, "account", accounts, "").await? {
        take_position(&mut found, &(POSITIONS.sound(row)?, true))?;
    }

    let mut sums = BTreeMap::<Place, i64>::new();
    for (place, position) in found.positions.into_values().flatten() {
        let sum = sums.entry(place).or_default();
        *sum = sum
            .checked_add(position.reserved())
            .ok_or_else(|| untrue("positions", &"reserve more than an amount holds"))?;
    }
    Ok(sums)
}

/// The wallets that movements take from, unless they were read, or are refused anyway.
fn unread_wallets<'a>(
    memory: &LedgerState,
    movements: &'a [Movement],
) -> BTreeSet<(&'a Account, &'a Currency)> {
    let wallets =
        movements.iter().flat_map(Movement::wallet_debits).map(|(account, currency, _)| (account, currency));
    let is_new = |(account, currency): &(&Account, &Currency)| {
        let is_refused =
            memory.altered.iter().any(|refused| (&refused.0, &refused.1) == (*account, *currency));
        !is_refused && memory.balances.get(*account).is_none_or(|balances| !balances.contains_key(*currency))
    };
    wallets.filter(is_new).collect()
}

async fn load_accounts<S: Sql>(db: &mut Db<'_, S>, memory: &mut LedgerState, legs: &[Leg]) -> Done<()> {
    load_balances(db, memory, legs.iter().map(|leg| (&leg.account, &leg.currency)).collect()).await
}

/// Locks accounts, in the order of their names, and reads what they have.
pub(super) async fn load_balances<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    accounts: BTreeSet<(&Account, &Currency)>,
) -> Done<()> {
    let mut replies = db.fetch_each(balance_statements(db, &accounts).into()).await?;
    take_balances(db, memory, &accounts, &mut replies).await
}

/// The statements that lock accounts, and read the ends of their statements.
fn balance_statements<S: Sql>(db: &Db<'_, S>, accounts: &BTreeSet<(&Account, &Currency)>) -> [Statement; 2] {
    // An altered row may have any count of lines, and the sum must not overflow.
    const AFTER_LAST_LINE: &str = "account = column1 AND currency = column2 AND number = column3 + \
        (SELECT accounts.lines FROM accounts WHERE accounts.account = column1 AND accounts.currency = column2 \
        AND accounts.lines < 9223372036854775807)";

    let mut places = Vec::new();
    let mut ends = Vec::new();
    for (account, currency) in accounts {
        places.push(vec![account.as_str().into(), currency.as_str().into()]);
        // The last line, and the one after it, which is not there.
        ends.extend(
            [0, 1].map(|step| vec![account.as_str().into(), currency.as_str().into(), Value::Int(step)]),
        );
    }

    let lock =
        Lookup { locks: true, ..db.lookup(&ACCOUNTS, "account = column1 AND currency = column2", places) };
    [lock, db.lookup(&LINES, AFTER_LAST_LINE, ends)].map(Statement::Lookup)
}

/// Takes the replies to [`balance_statements`].
async fn take_balances<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    accounts: &BTreeSet<(&Account, &Currency)>,
    replies: &mut Replies,
) -> Done<()> {
    let rows = db.checked(&ACCOUNTS, replies.rows());
    let lines = db.checked(&LINES, replies.rows());
    take_accounts_with_lines(memory, &rows, &lines)?;
    missing::freeze_balances(db, memory, accounts).await
}

/// Takes in the rows of accounts that were read without a lock, and reads the ends of their statements.
pub(super) async fn take_accounts<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    rows: &Checked,
) -> Done<()> {
    let mut ends = Vec::new();
    for (row, _) in rows {
        let (account, currency) = place_of(row)?;
        let last = last_line_of(row)?;
        // The last line, and the one after it, which is not there.
        for number in [last, last.saturating_add(1)] {
            ends.push(vec![account.as_str().into(), currency.as_str().into(), number.into()]);
        }
    }

    let lines =
        db.look_up(&LINES, "account = column1 AND currency = column2 AND number = column3", ends).await?;
    take_accounts_with_lines(memory, rows, &lines)
}

/// Takes in what accounts have. One that has not what the last line of its statement says is altered: its row may come from a
/// backup.
fn take_accounts_with_lines(memory: &mut LedgerState, rows: &Checked, lines: &Checked) -> Done<()> {
    let mut ends = BTreeMap::new();
    for row in rows {
        let (place, minor, last) = take_account(memory, row)?;
        let end = if last == 0 { Vec::new() } else { vec![(last, minor)] };
        ends.insert(place, (end, minor == 0 || last > 0));
    }
    let mut found = BTreeMap::<_, Vec<(i64, i64)>>::new();
    for (row, is_true) in lines {
        let line = line_of(row)?;
        if *is_true {
            found.entry(place_of(row)?).or_default().push((line.number.cast_signed(), line.balance));
        }
    }
    for (place, (end, has_begun)) in ends {
        if !has_begun || found.remove(&place).unwrap_or_default() != end {
            memory.altered.insert(place);
        }
    }
    Ok(())
}

async fn load_accounts_named<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    accounts: &Accounts,
) -> Done<()> {
    let rows = match accounts {
        Accounts::Named(named) => {
            let names = named.iter().map(|account| vec![account.as_str().into()]).collect();
            db.find_among(&ACCOUNTS, "account", names, "").await?
        }
        Accounts::After(last) => {
            // An account has one row per currency, and is always read completely.
            let next = next_accounts::<S>();
            let last = last.as_ref().map_or("", Account::as_str);
            db.find_each(&ACCOUNTS, &format!("WHERE account IN ({next})"), vec![last.into()]).await?
        }
    };
    take_accounts(db, memory, &rows).await?;

    if let Accounts::Named(named) = accounts {
        missing::freeze_accounts(db, memory, named).await?;
    }
    Ok(())
}

/// The query for the page of account names after `$1`, in the order of their UTF-8, which is that of [`Account`].
fn next_accounts<S: Sql>() -> String {
    // The index is ordered by the bytes of the database's encoding. In most encodings, that is another order.
    const HAS_ORDER: &str = "getdatabaseencoding() IN ('UTF8', 'SQL_ASCII', 'LATIN1')";

    let page = |name: &str, condition: &str| {
        format!(
            "SELECT account FROM accounts WHERE {condition} GROUP BY account ORDER BY {name} LIMIT {ACCOUNTS_MAX}"
        )
    };
    if !S::IS_SHARED {
        return page("account", "account > $1");
    }

    let utf8 = "convert_to(account, 'UTF8')";
    let by_index = page("account", &format!("{HAS_ORDER} AND account > $1"));
    let by_sorting = page(utf8, &format!("NOT {HAS_ORDER} AND {utf8} > convert_to($1, 'UTF8')"));
    format!("({by_index}) UNION ALL ({by_sorting})")
}

/// Reads the lines of a statement that are asked for.
async fn load_statement<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    (account, currency): (&Account, &Currency),
    (until_ms, before): (Option<i64>, Option<u64>),
    limit: u32,
) -> Done<()> {
    let names = || vec![Value::from(account.as_str()), currency.as_str().into()];
    let mut end = before.map_or(i64::MAX, |before| i64::try_from(before).unwrap_or(i64::MAX));
    if let Some(until_ms) = until_ms {
        // Times only rise, so halving finds the first line that is later.
        let lines = stated_lines(db, &(account.clone(), currency.clone())).await?.cast_signed();
        let (mut first, mut last) = (1, lines.saturating_add(1).min(end));
        while first < last {
            let middle = first + (last - first) / 2;
            let mut which = names();
            which.push(middle.into());
            let line = "SELECT at_ms FROM lines WHERE account = $1 AND currency = $2 AND number = $3";
            let found = db.fetch(line, which).await?;
            let at_ms =
                found.first().map_or(Ok(i64::MIN), |row| Columns::of(Some(row)).int("lines.at_ms"))?;
            if at_ms > until_ms { last = middle } else { first = middle + 1 }
        }
        end = first;
    }
    let mut values = names();
    values.extend([end.into(), i64::from(limit.min(LINES_MAX)).into()]);
    let which = "WHERE account = $1 AND currency = $2 AND number < $3 ORDER BY number DESC LIMIT $4";
    let found = db.find(&LINES, which, values).await?;
    let lines = found.iter().rev().map(|row| line_of(row)).collect::<Done<Vec<_>>>()?;
    memory.statements.entry((account.clone(), currency.clone())).or_default().lines = lines;
    Ok(())
}

/// Whether a session has come to its end.
pub(super) fn is_settled(memory: &LedgerState, id: &SessionId) -> bool {
    memory.sessions.get(id).is_some_and(|session| session.phase == Phase::Settled)
}
