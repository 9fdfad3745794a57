//! Decides by the `delivery` of each service which violations fail a check, and puts them into words.

use std::collections::BTreeMap;

use firedrill::record::{ExchangeRole, ShownExchange};
use firedrill::say::{moment, time};
use firedrill::scenario::stack::{BuiltInCheck, Delivery};
use firedrill_world::{Duration, Instant};

use super::calls::{Call, CallOutcome};
use super::tally::{Tally, Violation};
use super::{Effect, Effects};
use crate::protocols::http_route;
use crate::workloads::http::Request;
use crate::workloads::io::{CheckOrder, Failure, Io, Judgement, Notice};
use crate::workloads::visit::show_request;

/// A retry loop would otherwise fill the screen.
const SHOWN_CALLS_MAX: usize = 3;

/// How a client names the write of a violation.
pub(in crate::workloads) struct Wording {
    /// For the identity of the failure.
    pub(in crate::workloads) label: String,
    /// What became of the write, as a sentence.
    pub(in crate::workloads) history: String,
    pub(in crate::workloads) attempts: Vec<ShownExchange>,
}

/// The judgement of each check of effects.
#[derive(Debug, Default)]
pub(in crate::workloads) struct Verdicts(BTreeMap<BuiltInCheck, Judgement>);

impl Verdicts {
    /// No check could run, for this reason.
    pub(in crate::workloads) fn unread(why: &str) -> Self {
        Self(BuiltInCheck::OF_EFFECTS.map(|check| (check, Judgement::Unread(why.to_owned()))).into())
    }

    pub(in crate::workloads) fn of(&self, check: BuiltInCheck) -> Judgement {
        self.0.get(&check).cloned().unwrap_or(Judgement::Undecided)
    }
}

impl Effects {
    fn delivery(&self, effect: &Effect) -> Option<Delivery> {
        self.callees[effect.callee].delivery
    }

    /// How long after the recovery a tally may still change. A retry or a repair may come late, and so may a repetition.
    pub(in crate::workloads) fn patience(&self, tally: &Tally, order: CheckOrder) -> Duration {
        let of_violation = |violation: &Violation| match self.delivery(&self.all[violation.effect]) {
            Some(delivery) if !delivery.demands(violation.check) => Duration::ZERO,
            Some(_) if violation.check != BuiltInCheck::NoRepeatedEffect => order.recovers_within,
            Some(_) | None => order.settles_within,
        };
        let may_repeat_late = |effect: &Effect| {
            effect.is_in_background
                && self.delivery(effect).is_some_and(|it| it.demands(BuiltInCheck::NoRepeatedEffect))
        };

        let least = if self.all.iter().any(may_repeat_late) { order.settles_within } else { Duration::ZERO };
        tally.violations.iter().map(of_violation).fold(least, Duration::max)
    }

    /// Reports the violations of services without a `delivery`, and returns those of the others.
    pub(in crate::workloads) fn conclude(
        &self,
        io: &Io,
        tally: &Tally,
        waited: Duration,
        wording: impl Fn(&Violation) -> Wording,
    ) -> Verdicts {
        for (effect, why) in &tally.doubts {
            io.notify(Notice::OutsideWarning(format!(
                "{} is not always judged: {why}",
                self.name(&self.all[*effect])
            )));
        }

        let mut failures: BTreeMap<BuiltInCheck, Vec<Failure>> = BTreeMap::new();
        let mut reported = Vec::new();
        for violation in &tally.violations {
            let failure = || self.failure(io, violation, waited, wording(violation));
            match self.delivery(&self.all[violation.effect]) {
                Some(delivery) if delivery.demands(violation.check) => {
                    failure().add_to(failures.entry(violation.check).or_default())
                }
                Some(_) => {}
                None => failure().add_to(&mut reported),
            }
        }
        reported.into_iter().for_each(|failure| io.notify(Notice::ReportedEffect(failure)));

        let mut verdicts = Verdicts::default();
        for check in BuiltInCheck::OF_EFFECTS {
            let is_checked = |(position, effect): (usize, &Effect)| {
                !tally.unjudged.contains(&position)
                    && self.delivery(effect).is_some_and(|it| it.demands(check))
            };

            if let Some(failures) = failures.remove(&check) {
                verdicts.0.insert(check, Judgement::Fails(failures));
            } else if self.all.iter().enumerate().any(is_checked) {
                verdicts.0.insert(check, Judgement::Holds);
            }
        }
        verdicts
    }

    fn name(&self, effect: &Effect) -> String {
        format!("`{}` of {}", effect.kind, self.callees[effect.callee].name)
    }

    fn failure(&self, io: &Io, violation: &Violation, waited: Duration, wording: Wording) -> Failure {
        let effect = &self.all[violation.effect];
        let service = &self.callees[effect.callee].name;
        let name = self.name(effect);

        let time_of = |call: &Call| moment(io.drill_time_of(call.at).as_micros());
        let times: Vec<String> = violation.calls.iter().map(time_of).collect();
        let times = times.join(" and at ");

        let (what, fact) = if violation.check == BuiltInCheck::NoLostEffect {
            let waited = time(Duration::from_secs(waited.as_secs()));
            // A call that was done counts as lost only if its body was truncated.
            let is_truncated = violation.calls.iter().any(|call| call.outcome == CallOutcome::Done);
            let how = if is_truncated { " with its whole body" } else { "" };
            let fact = format!(
                "finds an outside effect lost: {name} has not taken effect{how} {waited} after the recovery"
            );
            ("lost", fact)
        } else if violation.check == BuiltInCheck::NoOrphanedEffect {
            let fact = format!(
                "finds an outside effect without its write: {name} took effect at {times}, and no read shows the write"
            );
            ("without its write", fact)
        } else {
            ("twice", format!("finds an outside effect twice: {name} took effect at {times}"))
        };

        let symptom = format!("{service} {} {what}", effect.kind);
        let mut failure = Failure::new(&wording.label, &symptom, format!("{fact}; {}", wording.history));
        failure.request.exchanges = wording.attempts;

        let last_calls = &violation.calls[violation.calls.len().saturating_sub(SHOWN_CALLS_MAX)..];
        failure.request.exchanges.extend(last_calls.iter().map(|call| show(call, io.drill_time_of(call.at))));
        failure
    }
}

/// The path of a webhook is its credential, so only its kind is shown.
fn show(call: &Call, at: Instant) -> ShownExchange {
    let Request { method, target, .. } = &*call.request;
    let kind = http_route(method, target);

    let mut path = kind[method.len()..].trim_start().to_owned();
    if let Some(start) = target.find('?') {
        path += &target[start..];
    }
    let request = show_request(&Request { target: path, ..(*call.request).clone() });

    let outcome = match call.outcome {
        CallOutcome::NotDelivered => "a fault has kept it from the service",
        CallOutcome::Refused => "the service has refused it",
        CallOutcome::Unknown => "the service has not replied",
        CallOutcome::Done => "it has taken effect",
    };
    ShownExchange {
        role: ExchangeRole::Call,
        request: format!("{}: {request}", call.service),
        answer: format!("{outcome}, at {}", moment(at.as_micros())),
        focus: String::new(),
    }
}
