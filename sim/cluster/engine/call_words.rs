//! Calls and their responses in words, for timelines and findings.

use firedrill_core::netting::machine::{self as netting, Call};
use firedrill_core::netting::movement::Movement;
use firedrill_core::netting::store::{Entry, Line, Mode, Outcome, Report, Unsettled, Verdict};

use crate::engine::api::{Operation, Reply, Response, Status};

/// The name of an operation in the verb `call`.
pub(crate) const fn name(operation: &Operation) -> &'static str {
    match operation {
        Operation::Core(Call::Record(..)) => "record",
        Operation::Core(Call::OpenSession(_)) => "open_session",
        Operation::Core(Call::Settle(_)) => "settle",
        Operation::Core(Call::Recover(_)) => "recover",
        Operation::Core(Call::ListOrphans) => "orphans",
        Operation::Core(Call::Sweep) => "sweep",
        Operation::Core(Call::Reconcile) => "reconcile",
        Operation::Core(Call::Balances(_)) => "balances",
        Operation::Core(Call::Result(..)) => "find_movement",
        Operation::Core(Call::SetNodes(_)) => "set_nodes",
        Operation::Transfer(_) => "transfer",
        Operation::FindTransfer(_) => "find_transfer",
        Operation::Statement(_) => "statement",
        Operation::Journal(_) => "journal",
        Operation::Settlements(_) => "settlements",
        Operation::Owner(_) => "owner",
        Operation::ConfirmStoreClock => "confirm_store_clock",
    }
}

/// An operation with its arguments: `settle(s0)`.
pub(crate) fn operation(operation: &Operation) -> String {
    let arguments = match operation {
        Operation::Core(Call::Record(scope, payment)) => format!("{scope}, {}", movement(payment)),
        Operation::Core(Call::OpenSession(scope) | Call::Settle(scope)) | Operation::Owner(scope) => {
            scope.to_string()
        }
        Operation::Core(Call::Recover(session)) | Operation::Journal(session) => session.to_string(),
        Operation::Core(Call::Result(scope, key)) => format!("{scope}, {key}"),
        Operation::Transfer(transfer) => movement(transfer),
        Operation::FindTransfer(key) => key.to_string(),
        Operation::Statement(query) => query.account.to_string(),
        Operation::Settlements(cursor) => format!("after {}", cursor.number()),
        Operation::Core(_) | Operation::ConfirmStoreClock => String::new(),
    };
    format!("{}({arguments})", name(operation))
}

/// `ok`, `not_found`, or the code of the error.
pub(crate) fn code(response: &Response) -> &'static str {
    match response {
        Ok(Reply::Transfer(None) | Reply::Core(netting::Reply::Result(None))) => "not_found",
        Ok(_) => "ok",
        Err(error) => error.code(),
    }
}

/// A response in one line. Of a long one, it shows the first item that differs from `other`.
pub(crate) fn response(response: &Response, other: Option<&Response>) -> String {
    let (summary, items) = describe(response);
    let other_items = other.map(|other| describe(other).1).unwrap_or_default();

    let differing = items.iter().enumerate().find(|(index, item)| other_items.get(*index) != Some(item));
    match differing {
        Some((_, item)) if items.len() == 1 => format!("{summary} ({item})"),
        Some((_, item)) => format!("{summary} (including {item})"),
        None => summary,
    }
}

/// The readiness and the health of a node.
pub(crate) fn status(status: &Status) -> String {
    let readiness = if status.is_ready { "ready" } else { "not ready" };
    let summary = format!("answers status(): {readiness}, {}", counted(status.members.len(), "member"));

    match status.netting_problem {
        _ if status.core.netting().is_none() => summary,
        Some(problem) => format!("{summary}; {problem}"),
        None => format!("{summary}, netting works"),
    }
}

fn describe(response: &Response) -> (String, Vec<String>) {
    let summary = match response {
        Err(error) => return (error.code().to_owned(), vec![error.to_string()]),
        Ok(Reply::Core(reply)) => return describe_core(reply),
        Ok(Reply::Statement { lines, next }) => {
            let more = next.map(|next| format!(", more before line {next}")).unwrap_or_default();
            return (format!("{}{more}", counted(lines.len(), "line")), lines.iter().map(line).collect());
        }
        Ok(Reply::Journal(journal)) => {
            let summary = format!("{}, {}", journal.phase, counted(journal.entries.len(), "movement"));
            return (summary, journal.entries.iter().map(entry).collect());
        }
        Ok(Reply::Settlements { sessions, skipped, next }) => {
            let summary = format!(
                "{} up to number {}, {skipped} skipped",
                counted(sessions.len(), "settlement"),
                next.number()
            );
            return (
                summary,
                sessions.iter().map(|one| format!("{}: {}", one.session, report(&one.report))).collect(),
            );
        }
        Ok(Reply::Transferred { is_repeat: false } | Reply::Transfer(Some((_, true)))) => "posted".to_owned(),
        Ok(Reply::Transferred { is_repeat: true }) => "already posted".to_owned(),
        Ok(Reply::Transfer(Some((_, false)))) => "refused".to_owned(),
        Ok(Reply::Transfer(None)) => "not found".to_owned(),
        Ok(Reply::Owner { node, .. }) => node.to_string(),
        Ok(Reply::StoreClock(unix_ms)) => format!("Unix time {unix_ms} ms"),
    };
    (summary, Vec::new())
}

fn describe_core(reply: &netting::Reply) -> (String, Vec<String>) {
    let summary = match reply {
        netting::Reply::Orphans(orphans) => {
            return (counted(orphans.len(), "unsettled session"), orphans.iter().map(orphan).collect());
        }
        netting::Reply::Swept(swept) => {
            let found = counted(swept.orphans.len(), "orphan");
            let summary = format!(
                "{found} among {}, {} settled, {} failed",
                swept.scanned,
                swept.settled,
                swept.failed.len()
            );
            return (summary, swept.orphans.iter().map(orphan).collect());
        }
        netting::Reply::Balances(accounts) => {
            let balances = accounts.iter().flat_map(|(account, currencies)| {
                currencies.iter().map(move |(currency, has)| {
                    format!("{account}: {} {currency}, {} reserved", has.minor, has.reserved)
                })
            });
            return (counted(accounts.len(), "account"), balances.collect());
        }
        netting::Reply::Recorded { session, seq, outcome }
        | netting::Reply::Result(Some(Verdict::Accepted { session, seq, outcome })) => {
            format!("movement {seq} of {session}, {}", result(*outcome))
        }
        netting::Reply::Result(Some(_)) => "refused".to_owned(),
        netting::Reply::Result(None) => "not found".to_owned(),
        netting::Reply::Opened(session) => session.to_string(),
        netting::Reply::Settled(session, settled) => format!("{session}: {}", report(settled)),
        netting::Reply::Nothing => "no session".to_owned(),
        netting::Reply::Reconciled { accounts, adjusted, open } => {
            format!("{adjusted} of {accounts} balances adjusted, {open} sessions open")
        }
        netting::Reply::NodesSet => "ok".to_owned(),
    };
    (summary, Vec::new())
}

fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

fn movement(movement: &Movement) -> String {
    let legs: Vec<String> = movement
        .legs()
        .iter()
        .map(|leg| format!("{} {:+} {}", leg.account, leg.minor, leg.currency))
        .collect();
    format!("{}: {}", movement.key(), legs.join(", "))
}

const fn result(outcome: Option<Outcome>) -> &'static str {
    match outcome {
        None => "accepted",
        Some(Outcome::Posted) => "posted",
        Some(Outcome::Rejected(_)) => "rejected",
    }
}

fn entry(entry: &Entry) -> String {
    format!("{}, {}, link {:.8}", movement(&entry.movement), result(entry.outcome), entry.link.to_string())
}

fn line(Line { number, posting, minor, balance, at_ms }: &Line) -> String {
    format!("line {number}: {posting} {minor:+}, balance {balance}, at {at_ms}")
}

fn orphan(Unsettled { session, phase, age_ms }: &Unsettled) -> String {
    format!("{session}, {phase}, {age_ms} ms old")
}

fn report(Report { mode, postings, rejected, journal_head, netted }: &Report) -> String {
    let mode = if *mode == Mode::Netted { "netted" } else { "replayed" };
    format!(
        "{netted} {mode} in {postings} postings, {} rejected, head {:.8}",
        rejected.len(),
        journal_head.to_string()
    )
}
