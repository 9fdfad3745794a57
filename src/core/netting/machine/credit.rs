//! What the cluster issues is credited to an account.
//!
//! Every node that keeps the rows of the issuance reports their sum, and the store posts what is new of it. So it makes no
//! difference who reports, how often, or who issued.
//!
//! Spec: src/core/spec/netting.md, What is issued.

use super::{Asked, Netting, NettingEvent, NettingOutput};
use crate::config::CreditConfig;
use crate::io::Outbox;
use crate::issuance::decimal::{Decimal, PLACES};
use crate::netting::store::{Answer, Request, Unavailable};
use crate::time::{Duration, Instant};

/// How long a node waits after a report before the next.
pub const CREDIT_PAUSE: Duration = Duration::from_secs(30);

/// Whom to credit, and when to report next.
#[derive(Debug, Clone)]
pub(super) struct Credit {
    to: CreditConfig,
    due_at: Instant,
}

impl Credit {
    /// The first report is due at once: something may have been issued before this node started.
    pub(super) const fn new(to: CreditConfig, now: Instant) -> Self {
        Self { to, due_at: now }
    }

    /// When the next report is due.
    pub(super) const fn next(&self) -> Instant {
        self.due_at
    }
}

impl Netting {
    /// Whether it waits for [`NettingInput::Issued`](super::NettingInput::Issued).
    pub fn wants_issued(&self, now: Instant) -> bool {
        self.credit.as_ref().is_some_and(|credit| credit.due_at <= now)
    }

    /// Reports to the store what was ever issued, if this node can tell.
    pub(super) fn report_issued(
        &mut self,
        now: Instant,
        issued: Option<Decimal>,
        out: &mut Outbox<NettingOutput>,
    ) {
        let Some(credit) = &mut self.credit else { return };
        credit.due_at = now.after(CREDIT_PAUSE);
        let CreditConfig { account, currency, places } = credit.to.clone();
        let Some(issued) = issued else { return };
        match minor_of(issued, places) {
            Some(0) => {}
            Some(issued) => {
                self.ask(now, Asked::Crediting, Request::Credit { account, currency, issued }, out);
            }
            None => out.push(NettingOutput::Event(NettingEvent::NotCredited)),
        }
    }

    /// Without an answer, the next report finds out.
    pub(super) fn credited(answer: &Result<Answer, Unavailable>, out: &mut Outbox<NettingOutput>) {
        match answer {
            Ok(Answer::Credited { minor }) if *minor > 0 => {
                out.push(NettingOutput::Event(NettingEvent::Credited { minor: *minor }));
            }
            Ok(Answer::Overflow) => out.push(NettingOutput::Event(NettingEvent::NotCredited)),
            Ok(_) | Err(Unavailable) => {}
        }
    }
}

/// An amount in whole minor units of so many decimal places, unless that is beyond an amount. What is less than one waits
/// for the rest of it.
fn minor_of(amount: Decimal, places: u8) -> Option<i64> {
    let cut = PLACES.saturating_sub(places.into());
    let minor = (0..cut).fold(amount.units(), |units, _| units / 10);
    i64::try_from(minor).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_amount_is_credited_in_whole_minor_units() {
        for (amount, places, minor) in
            [("1.239", 2, 123), ("1.239", 0, 1), ("0.999999999999", 2, 99), ("0.000000000001", 12, 1)]
        {
            assert_eq!(
                minor_of(amount.parse().unwrap(), places),
                Some(minor),
                "{amount} with {places} places"
            );
        }
        assert_eq!(minor_of(Decimal::MAX, 2), None);
    }
}
