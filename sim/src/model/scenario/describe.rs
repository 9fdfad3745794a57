//! Steps and facts in words, for stories and messages.

use firedrill_world::HostIx;

use super::breakpoint::{Breakpoint, Operation, RequestKind};
use super::{Action, DrillSpec, Expect, Fact, Moment, Pattern, Start, Step, Subject, Trigger, Window};
use crate::model::text::say::{phrase, time};

/// What a step does, its hosts by name: `partition [a] [b, c]`.
pub(crate) fn action(scenario: &DrillSpec, action: &Action) -> String {
    action.say(|host| scenario.name_of(host))
}

/// A step with its moment: `kill that host, 5 ms after db syncs wal`.
pub(crate) fn step(scenario: &DrillSpec, step: &Step<Trigger>) -> String {
    let action = step.action.say_with(|host| scenario.name_of(host), symbol_in_words);
    let (trigger, delay) = match &step.start {
        Start::At(at) => return format!("{action} at {}", time(*at)),
        Start::AfterStep(_, delay) => return format!("{action}, {} after an earlier step", time(*delay)),
        Start::AfterEvent(trigger, delay) => (trigger, *delay),
    };

    match trigger {
        Trigger::Event(event) => {
            let each = if step.each_time { "each " } else { "" };
            let when = if delay.is_zero() { "right".to_owned() } else { time(delay) };
            format!("{action}, {when} after {each}{}", pattern(scenario, event))
        }
        Trigger::Breakpoint(breakpoint) => {
            let when = match (delay.is_zero(), step.each_time) {
                (true, false) => "when".to_owned(),
                (true, true) => "whenever".to_owned(),
                (false, false) => format!("{} after", time(delay)),
                (false, true) => format!("{} after each time that", time(delay)),
            };
            format!("{action}, {when} {}", breakpoint_clause(scenario, breakpoint))
        }
    }
}

/// The symbols that do not read as English after a verb.
fn symbol_in_words(symbol: &str) -> &str {
    match symbol {
        "there" => "that host",
        "down" => "the hosts that are down",
        "next" => "the next host",
        "any" => "any host",
        other => other,
    }
}

/// What a breakpoint waits for: `db answers on port 5432 during `POST /lots` (counted from 1 s)`.
fn breakpoint_clause(scenario: &DrillSpec, breakpoint: &Breakpoint) -> String {
    let Breakpoint { operation, object, filter, nth, from, on } = breakpoint;

    let hosts: Vec<&str> = on.iter().map(|host| scenario.name_of(HostIx(*host))).collect();
    let subject = if hosts.is_empty() { "a host".to_owned() } else { hosts.join(" or ") };

    let deed = match operation {
        Operation::Any => "writes or sends anything",
        Operation::Write => "writes[ to {object}]",
        Operation::Sync => "syncs {object|a file}",
        Operation::Create => "creates {object|a file}",
        Operation::Rename => "renames a file[ to {object}]",
        Operation::Remove => "removes {object|a file}",
        Operation::Truncate => "sets the length of {object|a file}",
        Operation::Answer => "answers[ on port {object}]",
        Operation::Send => "sends data[ to port {object}]",
        Operation::Log => "prints[ \"{object}\"]",
        Operation::Request => "sends {request|a request}[ to port {object}]",
        Operation::Reply => "replies to {request|a request}[ on port {object}]",
        Operation::Clock => "is in the middle of a computation[ after the system call {object}]",
        Operation::Barrier => "reaches the barrier[ {object}]",
        Operation::Connect => "connects[ to port {object}]",
        Operation::Message => "sends a message[ `{object}`]",
        Operation::Timer => "handles its timer",
    };
    let conditions = "[ after {follows}][ during `{during}`][ in {first_start}]\
                      [, at least {gap_min} after the last time][, at most {gap_max} after the last time]";

    let value = |key: &str| match key {
        "object" => filter.file_kind.clone().or_else(|| (!object.is_empty()).then(|| object.clone())),
        "request" => filter.request.as_ref().map(|request| match request {
            RequestKind::Decoded(kind) => format!("`{kind}`"),
            RequestKind::Place(place) => format!("the request in place {place}"),
        }),
        "follows" => filter.follows.as_ref().map(|previous| format!("`{previous}`")),
        "during" => filter.during.clone(),
        "first_start" => filter.first_start.then(|| "its first start".to_owned()),
        "gap_min" => filter.gap_min.map(time),
        "gap_max" => filter.gap_max.map(time),
        _ => unreachable!("no phrase has the key {key}"),
    };

    let counting = match (*nth, from) {
        (..=1, None) => String::new(),
        (..=1, Some(from)) => format!(" (counting from {})", time(*from)),
        (nth, None) => format!(" (occurrence {nth})"),
        (nth, Some(from)) => format!(" (occurrence {nth}, counting from {})", time(*from)),
    };
    format!("{subject} {}{}{counting}", phrase(deed, value), phrase(conditions, value))
}

fn pattern(scenario: &DrillSpec, Pattern { event, about, on }: &Pattern) -> String {
    let about = match about {
        Subject::Any => "any".to_owned(),
        Subject::Host(host) => scenario.name_of(*host).to_owned(),
        Subject::Text(text) => format!("{text:?}"),
    };
    let on = on.map_or_else(String::new, |host| format!(" on {}", scenario.name_of(host)));
    format!("{event} {about}{on}")
}

/// An expectation.
pub(crate) fn expect(scenario: &DrillSpec, Expect { window, from, until, fact, .. }: &Expect) -> String {
    let fact = match fact {
        Fact::Event(event) => pattern(scenario, event),
        Fact::Claim(claim) => claim.say(|host| scenario.name_of(host)),
    };
    let moment = |moment: &Moment| match moment {
        Moment::At(at) => time(*at),
        Moment::Step(step) => format!("step {}", step.0 + 1),
        Moment::Event(event) => pattern(scenario, event),
    };
    let from = from.as_ref().map_or_else(String::new, |from| format!("from {} on, ", moment(from)));
    let until = until.as_ref().map_or_else(String::new, |until| format!("until {}, ", moment(until)));
    let window = match window {
        Window::By(by) => format!("by {}", time(*by)),
        Window::Within(within) => format!("within {}", time(*within)),
        Window::Always => "always".to_owned(),
        Window::Every(every) => format!("at least every {}", time(*every)),
        Window::Never => "never".to_owned(),
        Window::AtEnd => "in the end".to_owned(),
        Window::Sometimes => "sometimes".to_owned(),
    };
    format!("{from}{until}{window}: {fact}")
}
