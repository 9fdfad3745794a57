//! What was issued is credited once, and all of it after a while.
//!
//! The rows are those that the oracles recorded: of every node, including superseded ones. Windows count once, whoever sealed
//! them.

use firedrill_core::config::{CreditConfig, IssuanceConfig};
use firedrill_core::issuance::decimal::PLACES;
use firedrill_core::issuance::window::{Window, Z};
use firedrill_core::netting::machine::{ANSWER_PATIENCE, CREDIT_PAUSE};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Request};
use firedrill_core::time::{Instant, micros};

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict, asker};
use super::tracker::credited;
use crate::engine::{Transaction, true_window};
use crate::oracles::rule::Rule;
use crate::scenario::model::HostIx;
use crate::truth::all_rows::AllRows;
use crate::truth::broken::Broken;
use crate::truth::recount::{Recount, up_to};
use crate::truth::world::World;

#[derive(Debug, Default)]
pub(super) struct IssuedOnce;

impl Auditor for IssuedOnce {
    const RULE: Rule = Rule {
        name: "issued_once",
        invariant: "the ledger is never credited with more currency than was issued",
        why: "Every node reports what was issued, and issuers change. If each credited it, there would be more money than \
         was issued.",
        source: "src/core/spec/netting.md, What is issued",
        liveness: false,
    };

    fn transacted(&mut self, tracker: &MoneyTracker, transaction: &Transaction<'_>) -> Verdict {
        let (Request::Credit { currency, .. }, Answer::Credited { minor }) =
            (transaction.request, transaction.answer)
        else {
            return Ok(());
        };
        let (credited, issued) = (credited(transaction.store, currency), tracker.issued());
        if *minor == 0 || credited <= issued {
            return Ok(());
        }
        Err(Broken::new(
            asker(tracker, transaction),
            format!("{credited} minor units of {currency} are credited"),
            format!("all rows ever sealed come to {issued}"),
        ))
    }
}

/// The most that may have been credited, in minor units.
pub(super) fn issued(world: &World, rows: &AllRows) -> i128 {
    // A request may reach the store when no host runs any more.
    let mut credits = world.hosts().iter().filter_map(|host| host.facts.netting.as_ref()?.credit.as_ref());
    let Some(credit) = credits.next() else { return 0 };
    supply(rows, Window::MAX, credit).0
}

/// Whether everything is credited that is old enough.
pub(super) fn is_complete(world: &World, rows: &AllRows, at: Instant, store: &LedgerState) -> Verdict {
    let Some((credit, issuance)) = creditors(world).next() else { return Ok(()) };

    // A node reports only the rows that it has, and the others may be on hosts that stay down.
    let has_rows = |host: HostIx| {
        let holdings = rows.holdings(host);
        world.host(host).running().is_some()
            && holdings.says_missing.is_empty()
            && holdings.tip_at(at).is_some()
    };
    if !(0..world.hosts().len()).map(HostIx).any(has_rows) {
        return Ok(());
    }

    let late =
        CREDIT_PAUSE * 2 + ANSWER_PATIENCE + (issuance.silence_z.duration() + issuance.pull_z.duration()) * 2;
    let last = Z::within(late).0 / issuance.width;
    let now = true_window(issuance, at);
    let mut old = Window(now.0.saturating_sub(last));

    // If the clocks of all nodes are behind, their newest rows have old windows.
    let then = Instant::from_micros(at.as_micros().saturating_sub(micros(late)));
    let tips = (0..world.hosts().len()).filter_map(|host| rows.holdings(HostIx(host)).tip_at(then));
    if let Some(tip) = tips.max().filter(|_| then > Instant::ZERO) {
        old = old.min(tip);
    }

    let (least, is_sure) = supply(rows, old, credit);
    let credited = credited(store, &credit.currency);

    // Credits stop before the currency's total supply would overflow, and deposits are part of that supply.
    let may_overflow = supply(rows, Window::MAX, credit).0 > i128::from(i64::MAX / 2);
    if !is_sure || may_overflow || credited >= least {
        return Ok(());
    }
    Err(Broken::new(
        Vec::new(),
        format!("{credited} minor units of {} are credited", credit.currency),
        format!("{least} were issued more than {} s ago", late.as_secs()),
    ))
}

/// How running hosts credit what is issued.
fn creditors(world: &World) -> impl Iterator<Item = (&CreditConfig, &IssuanceConfig)> {
    let running = world.hosts().iter().filter(|host| host.running().is_some());
    running.filter_map(|host| {
        let credit = host.facts.netting.as_ref()?.credit.as_ref()?;
        Some((credit, host.facts.issuance.first()?))
    })
}

/// What rows up to a window come to, in minor units; and whether that is sure, since nobody sealed a window twice.
fn supply(rows: &AllRows, last: Window, credit: &CreditConfig) -> (i128, bool) {
    let rate = rows.rows().map(|rows| rows.row.rate.units()).max().unwrap_or_default();
    let count = Recount::of(rows.rows().cloned().filter_map(|rows| up_to(rows, last)));
    let issued = rate * u128::from(count.covered);
    let minor = (usize::from(credit.places)..PLACES).fold(issued, |amount, _| amount / 10);
    (i128::try_from(minor).unwrap_or(i128::MAX), count.superseded == 0 && count.rate.is_some())
}
