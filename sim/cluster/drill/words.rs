//! Steps, facts and times in words.

use std::fmt::Write as _;

pub(crate) use firedrill::say::{names as list, offset, percent, time};
use firedrill_core::id::NodeId;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::election::Decision;
use firedrill_core::time::Instant;

use crate::scenario::catalog::{ending_name, figure_name, phase_name};
use crate::scenario::model::{
    Action, AuditFigure, Bound, DiskHealth, EventPattern, Expect, Fact, HostIx, Moment, Scenario, Start,
    StepIx, StoreSpec, StoreState, Window,
};

/// A moment of the run, as the time since its start.
pub(crate) fn moment(at: Instant) -> String {
    time(at.since(Instant::ZERO))
}

/// A moment to the millisecond: what happened within one happened together.
pub(crate) fn moment_to_millisecond(at: Instant) -> String {
    moment(Instant::from_micros(at.as_micros() / 1_000 * 1_000))
}

/// Host names, comma-separated; `nobody` for none.
pub(super) fn hosts(scenario: &Scenario, hosts: &[HostIx]) -> String {
    list(hosts.iter().map(|&host| host_name(scenario, host)))
}

/// A host's name in the scenario.
pub(crate) fn host_name(scenario: &Scenario, host: HostIx) -> &str {
    scenario.hosts.get(host.0).map_or("?", |host| host.name.as_str())
}

/// What a step does, as the file has it.
pub(super) fn action(scenario: &Scenario, action: &Action) -> String {
    action.say(|host| host_name(scenario, host))
}

/// `step 3`, or `step "back"` where it has an id.
pub(super) fn step_name(scenario: &Scenario, step: StepIx) -> String {
    match scenario.steps.get(step.0).and_then(|step| step.id.as_ref()) {
        Some(id) => format!("step {id:?}"),
        None => format!("step {}", step.0 + 1),
    }
}

/// A step with its verb and when it was to fire.
pub(crate) fn step(scenario: &Scenario, ix: StepIx) -> String {
    let Some(step) = scenario.steps.get(ix.0) else { return step_name(scenario, ix) };
    let start = match &step.start {
        Start::At(at) => format!("at {}", time(*at)),
        Start::AfterStep(after, delay) => format!("{} after {}", time(*delay), step_name(scenario, *after)),
        Start::AfterEvent(wanted, delay) => {
            let each = if step.each_time { "each " } else { "" };
            let when = if delay.is_zero() { "when".to_owned() } else { format!("{} after", time(*delay)) };
            format!("{when} {each}{}", pattern(scenario, wanted))
        }
    };
    format!("{} ({} {start})", step_name(scenario, ix), action(scenario, &step.action))
}

/// An event pattern: `down = "b" on a`.
pub(super) fn pattern(scenario: &Scenario, pattern: &EventPattern) -> String {
    let mut text = pattern.event.name.to_owned();
    if let Some(reason) = pattern.rejected {
        let _ = write!(text, " ({})", reason.name());
    }
    if let Some(subject) = &pattern.subject {
        let _ = write!(text, " {subject}");
    }
    if let Some(on) = pattern.on {
        let _ = write!(text, " on {}", host_name(scenario, on));
    }
    if let Some(reason) = pattern.reason {
        let _ = write!(text, " ({})", ending_name(reason));
    }
    if let Some(epoch) = pattern.epoch {
        let _ = write!(text, " at epoch {epoch}");
    }
    if let Some(elapsed) = pattern.elapsed {
        let _ = write!(text, " over {elapsed} windows");
    }
    text
}

/// A disk in a word or two.
pub(super) fn disk(disk: DiskHealth) -> String {
    let (state, latency) = match disk {
        DiskHealth::Answers(latency) if latency.is_zero() => return "good".to_owned(),
        DiskHealth::Answers(latency) => ("slow", latency),
        DiskHealth::Full(latency) => ("full", latency),
        DiskHealth::Unsynced(latency) => ("unsynced", latency),
        DiskHealth::Dead => return "hang".to_owned(),
    };
    if latency.is_zero() { state.to_owned() } else { format!("{state}, {} a write", time(latency)) }
}

/// Says that a crash of the store undid this many movements.
pub(crate) fn lost(movements: u64) -> String {
    match movements {
        0 => "the store crashes and comes back without its latest changes".to_owned(),
        1 => "the store crashes and comes back without a movement that it had accepted".to_owned(),
        _ => format!("the store crashes and comes back without {movements} movements that it had accepted"),
    }
}

/// A store in a word or two.
pub(super) fn store(spec: StoreSpec) -> String {
    let state = match spec.state {
        StoreState::Works if spec.latency.is_zero() => return "good".to_owned(),
        StoreState::Works => return format!("slow, up to {} each way", time(spec.latency)),
        StoreState::Away => "away".to_owned(),
        StoreState::Ambiguous => format!("ambiguous, {}", percent(spec.share_ppm)),
        StoreState::Full => "full".to_owned(),
        StoreState::Unsynced => "unsynced".to_owned(),
    };
    if spec.latency.is_zero() { state } else { format!("{state}, up to {} each way", time(spec.latency)) }
}

/// An expectation as a sentence.
pub(crate) fn expect(scenario: &Scenario, expect: &Expect) -> String {
    let window = match expect.window {
        Window::By(by) => format!("by {}", time(by)),
        Window::Within(within) => format!("within {}", time(within)),
        Window::Always => "always".to_owned(),
        Window::Every(every) => format!("at least every {}", time(every)),
        Window::Never => "never".to_owned(),
        Window::AtEnd => "at the end".to_owned(),
        Window::Sometimes => "sometimes".to_owned(),
    };
    let moment = |moment: &Moment| match moment {
        Moment::At(at) => time(*at),
        Moment::Step(step) => step_name(scenario, *step),
        Moment::Event(event) => pattern(scenario, event),
    };
    // The earlier moment is named first.
    let from = expect.from.as_ref().map_or_else(String::new, |from| format!("from {} on, ", moment(from)));
    let until = expect.until.as_ref().map_or_else(String::new, |until| format!("until {}, ", moment(until)));
    format!("{from}{until}{window}: {}", fact(scenario, &expect.fact))
}

fn fact(scenario: &Scenario, fact: &Fact) -> String {
    let who = |on: &[HostIx]| {
        if on.is_empty() { "every node".to_owned() } else { hosts(scenario, on) }
    };
    match fact {
        Fact::View { on, members } => {
            format!("the view of {} is {}", who(on), list(members.iter().map(NodeId::as_str)))
        }
        Fact::Counter { on, name, value } => format!("counter {name} on {} is {}", who(on), bound(*value)),
        Fact::Event(wanted) => format!("event {}", pattern(scenario, wanted)),
        Fact::Metric { on, name, label, value } => {
            let label =
                label.as_ref().map_or_else(String::new, |(label, value)| format!("{{{label}={value:?}}}"));
            format!("{name}{label} on {} is {}", who(on), bound(*value))
        }
        Fact::Lease { on, holder, epoch } => {
            let mut text = format!("the lease that {} sees is", who(on));
            if let Some(holder) = holder {
                let _ = write!(text, " held by {holder}");
            }
            if let Some(epoch) = epoch {
                let _ = write!(text, " at epoch {epoch}");
            }
            text
        }
        Fact::Claim(_, claim) => claim.say(|host| host_name(scenario, host)),
        Fact::Decision { on, decision, successor } => {
            let name = Decision::NAMES.get(*decision).copied().unwrap_or_default();
            let successor = successor.as_ref().map_or_else(String::new, |id| format!("_{id}"));
            format!("the last election of {} decided {name}{successor}", who(on))
        }
        Fact::Audit { on, figure, value } => {
            let reading = |reading: u64| amount(*figure, reading);
            let value = match *value {
                Bound::Equals(value) => reading(value),
                Bound::AtLeast(value) => format!("at least {}", reading(value)),
                Bound::AtMost(value) => format!("at most {}", reading(value)),
                Bound::Truth => bound(Bound::<u64>::Truth),
            };
            format!("{} of the audit on {} is {value}", figure_name(*figure), who(on))
        }
        Fact::Balance { account, currency, reserved, value } => {
            let of = if *reserved { "what is reserved of" } else { "the balance of" };
            format!("{of} {account} in {currency} is {}", bound(*value))
        }
        Fact::Session { scope, writer, phase, value } => {
            let of = scope.as_ref().map_or_else(String::new, |scope| format!(" of scope {scope}"));
            let by = writer.as_ref().map_or_else(String::new, |writer| format!(" opened by {writer}"));
            format!("the number of {} sessions{of}{by} is {}", phase_name(*phase), bound(*value))
        }
    }
}

fn bound<T: std::fmt::Display>(bound: Bound<T>) -> String {
    match bound {
        Bound::Equals(value) => value.to_string(),
        Bound::AtLeast(value) => format!("at least {value}"),
        Bound::AtMost(value) => format!("at most {value}"),
        Bound::Truth => "what the workload added".to_owned(),
    }
}

/// A figure as people read it.
pub(super) fn amount(figure: AuditFigure, value: u64) -> String {
    if figure.is_amount() { Decimal::from_units(u128::from(value)).to_string() } else { value.to_string() }
}
