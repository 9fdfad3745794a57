//! Whether transfers keep the total, overdraw no account, and explain the final balances.
//!
//! Every transfer moves the same amount. Which unknown transfers took effect is then a flow problem instead of a subset sum:
//! some choice of them explains the balances unless a group of accounts holds more than all of them could have brought into it.
//!
//! Absent: the age of earlier reads, since a snapshot may be stale, and whether a rejected transfer did lack funds.

use super::history::{Checked, Entry, Names, Op, Reply, found};
use crate::model::ordering::OrderByKey;

/// How many accounts the bank workload has. They are numbered from 0, and the system creates them.
pub const BANK_ACCOUNTS: u64 = 5;
/// The balance that each account is created with.
pub const BANK_OPENING_BALANCE: i64 = 100;
/// What a transfer moves: enough that accounts often run empty.
pub(super) const AMOUNT: i64 = 20;
const TOTAL: i64 = BANK_ACCOUNTS.cast_signed() * BANK_OPENING_BALANCE;

pub(super) fn check(history: &[Entry], last: &[Entry], name: Names<'_>) -> Checked {
    reads(history).try_for_each(|(read, balances)| balanced(read, balances, name))?;
    reads(last).try_for_each(|(read, balances)| explained(history, read, balances, name))
}

/// The same of the final reads alone, which also have to be equal.
pub(super) fn converged(history: &[Entry], last: &[Entry], name: Names<'_>) -> Checked {
    for (read, balances) in reads(last) {
        balanced(read, balances, name)?;
        explained(history, read, balances, name)?;
    }
    let differing = reads(last).zip(reads(last).skip(1)).find(|(one, other)| one.1 != other.1);
    let Some(((one, here), (other, there))) = differing else { return Ok(()) };
    let fact = format!("the final balances differ; {}", said(one, here, name));
    Err(found(&[one, other], fact, said(other, there, name)))
}

fn reads(entries: &[Entry]) -> impl Iterator<Item = (&Entry, &[i64])> {
    entries.iter().filter_map(|read| {
        if let Reply::Balances(all) = read.served()? { Some((read, &all[..])) } else { None }
    })
}

fn said(read: &Entry, balances: &[i64], name: Names<'_>) -> String {
    format!("a client reads {balances:?} {}", read.place(name))
}

fn balanced(read: &Entry, balances: &[i64], name: Names<'_>) -> Checked {
    let total: i128 = balances.iter().copied().map(i128::from).sum();
    let opening = || format!("the bank opens with {BANK_ACCOUNTS} accounts of {BANK_OPENING_BALANCE} each");
    let (fact, but) = if balances.len() as u64 != BANK_ACCOUNTS {
        (format!("the number of accounts is {}", balances.len()), opening())
    } else if total != TOTAL.into() {
        (format!("the balances add up to {total}"), opening() + ", and transfers keep the total")
    } else if let Some(account) = balances.iter().position(|balance| *balance < 0) {
        (format!("account {account} is overdrawn"), "a transfer without funds has to be rejected".to_owned())
    } else if balances.iter().any(|balance| (balance - BANK_OPENING_BALANCE) % AMOUNT != 0) {
        ("a balance shows a part of a transfer".to_owned(), format!("every transfer moves {AMOUNT}"))
    } else {
        return Ok(());
    };
    Err(found(&[read], format!("{fact}; {}", said(read, balances, name)), but))
}

fn explained(history: &[Entry], read: &Entry, balances: &[i64], name: Names<'_>) -> Checked {
    // Each bit is an account. The smallest group makes the clearest message.
    let mut groups: Vec<u32> = (1..1 << BANK_ACCOUNTS).collect();
    groups.order_by_key(|group| group.count_ones());
    for group in groups {
        let has = |account: u64| group >> account & 1 == 1;
        let (mut certain, mut possible) = (i64::from(group.count_ones()) * BANK_OPENING_BALANCE, 0);
        for entry in history.iter().filter(|entry| entry.has_written() || entry.reply.is_none()) {
            let Op::Transfer { from, to, amount } = entry.op else { continue };
            let gain = amount * (i64::from(has(to)) - i64::from(has(from)));
            if entry.ended() < read.asked {
                certain += gain;
            } else {
                possible += gain.max(0);
            }
        }
        let held: i64 = (0..).zip(balances).filter(|(account, _)| has(*account)).map(|(_, it)| it).sum();
        if held > certain + possible {
            let accounts: Vec<u64> = (0..BANK_ACCOUNTS).filter(|account| has(*account)).collect();
            return Err(found(
                &[read],
                format!("the transfers do not explain the final balances; {}", said(read, balances, name)),
                format!(
                    "acknowledged transfers leave {certain} in accounts {accounts:?}, not {held}, and unknown ones add at most {possible}"
                ),
            ));
        }
    }
    Ok(())
}
