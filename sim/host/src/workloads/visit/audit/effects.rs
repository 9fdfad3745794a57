//! The checks of the effects that the visits have had on outside services.

use firedrill::record::ExchangeRole;

use super::{Audit, Audited};
use crate::workloads::effects::{Status, Unit, Verdicts, Violation, Wording};
use crate::workloads::io::CheckOrder;

impl Audit<'_> {
    pub(super) async fn audit_effects(&mut self, order: CheckOrder) -> Verdicts {
        let io = self.server.io;
        let effects = &self.lesson.effects;
        let is_alone = order.is_alone && !io.mailbox().has_overlapped && !self.server.has_replayed_race.get();

        let since = io.now();
        let tally = loop {
            let units: Vec<Unit> = self.visits.iter().map(|audited| self.unit(audited)).collect();
            let tally = effects.tally(&io.mailbox().journal, &units, is_alone);
            if !io.back_off(since, effects.patience(&tally, order)).await {
                break tally;
            }

            // The service may complete a write later, when it finds that its effect has happened.
            let mut visits = std::mem::take(&mut self.visits);
            for audited in &mut visits {
                let is_suspect = tally.violations.iter().any(|it| it.unit == audited.visit.session.unit());
                if is_suspect && self.is_unknown_write_applied(audited) == Some(false) {
                    self.read_again(audited).await;
                }
            }
            self.visits = visits;
        };

        effects.conclude(io, &tally, io.now().since(since), |violation| self.wording(violation))
    }

    fn unit(&self, audited: &Audited) -> Unit {
        let visit = &audited.visit;
        let plan = &self.lesson.plan;
        let mut writes = plan.writes().into_iter();

        let mut steps: Vec<(usize, Status)> =
            writes.by_ref().take(visit.acknowledged.len()).map(|step| (step, Status::Acknowledged)).collect();
        if visit.unknown.is_some() {
            // An object that has expired, or is beyond the first page of a list, only seems to be absent.
            let is_reliable =
                audited.expired.is_empty() && self.is_complete.values().all(|is_complete| *is_complete);
            let is_absent = is_reliable && self.is_unknown_write_applied(audited) == Some(false);
            if let Some(step) = writes.next() {
                steps.push((step, if is_absent { Status::Absent } else { Status::Possible }));
            }
        }

        let deletes = |step: &usize| plan.requests[*step].entry.request.method == "DELETE";
        Unit {
            number: visit.session.unit(),
            marks: visit.session.marks(),
            deletion: steps.iter().map(|(step, _)| *step).rfind(deletes),
            steps: steps.into_iter().collect(),
        }
    }

    fn wording(&self, Violation { unit, step, .. }: &Violation) -> Wording {
        let plan = &self.lesson.plan;
        let name = plan.name(*step);
        let label = plan.label(*step);

        let number = plan.writes().iter().position(|write| write == step).expect("a step is a write") + 1;
        let mut visits = self.visits.iter().map(|audited| &audited.visit);
        let Some(visit) =
            visits.find(|visit| visit.session.unit() == *unit && number <= visit.furthest().writes)
        else {
            return Wording { label, history: format!("{name} was sent once"), attempts: Vec::new() };
        };

        Wording {
            label,
            history: format!("{name} {}", visit.history(number)),
            attempts: visit.write(number).attempts.iter().map(|it| it.shown(ExchangeRole::Write)).collect(),
        }
    }
}
