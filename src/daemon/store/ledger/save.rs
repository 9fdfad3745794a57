//! What a request changed, written to the tables.

use firedrill_core::netting::store::memory::LedgerState;

use super::load::is_settled;
use super::rows::{
    ACCOUNTS, LINES, MOVEMENTS, POSITIONS, POSTINGS, SESSIONS, account_row, line_row, movement_row,
    position_row, posting_row, session_row,
};
use crate::store::columns::Done;
use crate::store::sql::{Sql, Statement};
use crate::store::table::Db;

/// Writes what differs between two states.
pub(super) async fn save<S: Sql>(
    db: &mut Db<'_, S>,
    now_ms: i64,
    before: &LedgerState,
    after: &LedgerState,
) -> Done<()> {
    save_sessions(db, before, after).await?;
    save_movements(db, now_ms, before, after).await?;
    // A refused transfer has its name in the same table, so it cannot be posted as well.
    let posted = after.postings.iter().filter(|(id, _)| !before.postings.contains_key(*id));
    let refused = after.refused.iter().filter(|(id, _)| !before.refused.contains_key(*id));
    let rows = posted.map(|row| (row, false)).chain(refused.map(|row| (row, true)));
    let rows =
        rows.map(|((id, legs), refused)| posting_row(id, legs, refused, now_ms)).collect::<Done<_>>()?;
    db.insert(&POSTINGS, rows).await?;
    save_positions(db, before, after).await?;
    save_accounts(db, before, after).await
}

async fn save_sessions<S: Sql>(db: &mut Db<'_, S>, before: &LedgerState, after: &LedgerState) -> Done<()> {
    // It is listed last.
    const TURN: &str = "UPDATE sessions SET turn = (SELECT COALESCE(MAX(turn), 0) + 1 FROM sessions WHERE phase <> 'settled') \
                        WHERE id = $1";
    let changed = || after.sessions.iter().filter(|(id, session)| before.sessions.get(*id) != Some(session));
    // The session that closes makes room for the one that opens.
    for (id, session) in changed().filter(|(id, _)| before.sessions.contains_key(*id)) {
        db.update(&SESSIONS, session_row(id, session)?).await?;
    }
    for (id, session) in changed().filter(|(id, _)| !before.sessions.contains_key(*id)) {
        db.insert(&SESSIONS, vec![session_row(id, session)?]).await?;
        db.sql.write(Statement::Write { text: TURN.to_owned(), values: vec![id.as_str().into()] }).await?;
    }
    Ok(())
}

async fn save_movements<S: Sql>(
    db: &mut Db<'_, S>,
    now_ms: i64,
    before: &LedgerState,
    after: &LedgerState,
) -> Done<()> {
    let new = after.keys.iter().filter(|(name, _)| !before.keys.contains_key(*name));
    let rows = new.map(|((scope, key), known)| movement_row(after, (scope, key), known, now_ms));
    db.insert(&MOVEMENTS, rows.collect::<Done<_>>()?).await?;
    for ((session, seq), entry) in &after.entries {
        let known = before.entries.get(&(session.clone(), *seq));
        // What a settled session had not decided was posted with it, and is not written one by one.
        if known.is_some_and(|known| known.outcome != entry.outcome) && !is_settled(after, session) {
            let Some(scope) = after.sessions.get(session).map(|session| &session.scope) else { continue };
            let key = entry.movement.key();
            let Some(known) = after.keys.get(&(scope.clone(), key.clone())) else { continue };
            db.update(&MOVEMENTS, movement_row(after, (scope, key), known, now_ms)?).await?;
        }
    }
    Ok(())
}

pub(super) async fn save_positions<S: Sql>(
    db: &mut Db<'_, S>,
    before: &LedgerState,
    after: &LedgerState,
) -> Done<()> {
    for session in before.positions.keys().filter(|session| !after.positions.contains_key(*session)) {
        db.execute("DELETE FROM positions WHERE session = $1", vec![session.as_str().into()]).await?;
    }
    let rows = after.positions.iter().flat_map(|(session, positions)| {
        let known = before.positions.get(session);
        let is_new = move |place| known.and_then(|known| known.get(place)) != positions.get(place);
        let is_restored = |place| before.altered.contains(place) && !after.altered.contains(place);
        let changed = positions.iter().filter(move |(place, _)| is_new(place) || is_restored(place));
        changed.map(move |(place, position)| position_row(session, place, *position))
    });
    db.put(&POSITIONS, rows.collect(), "").await
}

pub(super) async fn save_accounts<S: Sql>(
    db: &mut Db<'_, S>,
    before: &LedgerState,
    after: &LedgerState,
) -> Done<()> {
    let (mut changed, mut created, mut lines) = (Vec::new(), Vec::new(), Vec::new());
    for (account, balances) in &after.balances {
        for (currency, now) in balances {
            let place = (account.clone(), currency.clone());
            let statement = after.statements.get(&place).cloned().unwrap_or_default();
            let known = before.statements.get(&place);
            let new = statement.lines.iter().skip(known.map_or(0, |known| known.lines.len()));
            lines.extend(new.map(|line| line_row(account, currency, line)));
            let was = before.balances.get(account).and_then(|balances| balances.get(currency));
            let row = || account_row(account, currency, *now, &statement);
            if was.is_none() {
                created.push(row());
            } else if was != Some(now) || before.altered.contains(&place) && !after.altered.contains(&place) {
                changed.push(row());
            }
        }
    }
    db.put(&ACCOUNTS, changed, "").await?;
    db.insert(&ACCOUNTS, created).await?;
    db.insert(&LINES, lines).await
}
