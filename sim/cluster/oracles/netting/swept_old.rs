//! Only its writer settles a session that is not older than the bound, by the store's clock.

use firedrill_core::netting::store::{Answer, Phase, Request};

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict, asker};
use crate::engine::Transaction;
use crate::oracles::rule::Rule;
use crate::truth::broken::Broken;

#[derive(Debug, Default)]
pub(super) struct SweptOld;

impl Auditor for SweptOld {
    const RULE: Rule = Rule {
        name: "swept_old",
        invariant: "a sweep closes only sessions that are older than settle_older_than_ms by the store's clock",
        why: "If a sweep closes what its writer still fills, the two compete for every session.",
        source: "src/core/spec/netting.md, Orphans",
        liveness: false,
    };

    fn transacted(&mut self, tracker: &MoneyTracker, transaction: &Transaction<'_>) -> Verdict {
        let (Request::Close { session, older_than_ms: Some(bound), .. }, Answer::Closed { .. }) =
            (transaction.request, transaction.answer)
        else {
            return Ok(());
        };
        let Some(held) = tracker.session(session).filter(|held| held.phase == Phase::Open) else {
            return Ok(());
        };
        let age_ms = transaction.wall.unix_ms().saturating_sub(held.stamp.unix_ms());
        if u64::try_from(age_ms).is_ok_and(|age_ms| age_ms > *bound) {
            return Ok(());
        }
        Err(Broken::new(
            asker(tracker, transaction),
            format!("a sweep closes {session}, whose newest movement is {age_ms} ms old"),
            format!("only what is older than {bound} ms is swept"),
        ))
    }
}
