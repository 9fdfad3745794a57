//! The check `new visits succeed`.
#![expect(
    clippy::result_large_err,
    reason = "each result waits for a simulated request, which costs more than a copy"
)]

use firedrill::say::time;
use firedrill_world::Duration;

use super::Audit;
use crate::workloads::io::{CheckOrder, Failure, Judgement};
use crate::workloads::visit::learn::Lesson;
use crate::workloads::visit::model::State;
use crate::workloads::visit::play::{MismatchKind, Names, play};

/// Why a new visit has not succeeded.
enum VisitError {
    Failed(Failure),
    /// The visit could not go on, through no fault of the service.
    NotJudged(String),
}

impl Audit<'_> {
    pub(super) async fn await_new_visit(&self, order: CheckOrder) -> Judgement {
        let io = self.server.io;
        let since = io.now();

        loop {
            match self.try_new_visit(order.settles_within).await {
                Ok(()) => break,
                Err(VisitError::NotJudged(why)) => {
                    io.warn(format!("new visits are not judged: {why}"));
                    return Judgement::Undecided;
                }
                Err(VisitError::Failed(_)) if io.back_off(since, order.recovers_within).await => {}
                Err(VisitError::Failed(mut failure)) => {
                    let waited = time(order.recovers_within);
                    failure.fact =
                        format!("fails after the recovery: {}; it was tried for {waited}", failure.fact);
                    return Judgement::Fails(vec![failure]);
                }
            }
        }

        let waited = io.now().since(since);
        if order.recovers_within > order.settles_within && waited > order.settles_within * 2 {
            io.warn(format!(
                "a new visit succeeded only after up to {} minutes; to fail on that, set `settle_within` in [liveness]",
                waited.as_secs().div_ceil(60)
            ));
        }
        Judgement::Holds
    }

    async fn try_new_visit(&self, settles_within: Duration) -> Result<(), VisitError> {
        let Lesson { plan, model, .. } = self.lesson;
        let state = State::after(plan.writes().len());

        let played = play(self.server, plan, state.writes, Names::Nowhere).await.map_err(|mismatch| {
            let request = plan.name(mismatch.request);
            match mismatch.kind {
                MismatchKind::OffPage => VisitError::NotJudged(format!("the list of {request} is longer than a page")),
                MismatchKind::Ambiguous => VisitError::NotJudged(format!(
                    "the answer to {request} has two ids that were equal in the set-up; say in `carry` which one later requests take"
                )),
                MismatchKind::Refused | MismatchKind::LacksValue | MismatchKind::LacksNames(_) => {
                    VisitError::Failed(mismatch.failure(plan, mismatch.describe(plan)))
                }
            }
        })?;

        let since = self.server.io.now();
        loop {
            let view = self.lesson.view(self.server, &played.session, state, &self.reads).await;
            let differences = model.differences(state, &view);

            let Some(difference) =
                differences.iter().find(|it| self.is_written(it) && !self.may_be_off_page(it))
            else {
                return Ok(());
            };
            if !self.server.io.back_off(since, settles_within).await {
                let fact = format!(
                    "its writes are acknowledged, but {}",
                    self.describe(difference, &played.session)
                );
                let write = self.last_change(difference, state.writes);
                let attempts = write.map(|write| (write, &played.writes[write - 1..write]));
                return Err(VisitError::Failed(self.failure(
                    difference,
                    &played.session,
                    &view,
                    attempts,
                    fact,
                )));
            }
        }
    }
}
