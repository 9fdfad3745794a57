//! Steps and facts in words, for stories and messages.

use super::{Action, DrillSpec, Expect, Fact, Moment, Pattern, Start, Step, Subject, Trigger, Window};
use crate::model::text::say::time;

/// What a step does, its hosts by name: `partition [a] [b, c]`.
pub(crate) fn action(scenario: &DrillSpec, action: &Action) -> String {
    action.say(|host| scenario.name_of(host))
}

/// A step as its file has it, with its moment.
pub(crate) fn step(scenario: &DrillSpec, step: &Step<Trigger>) -> String {
    let action = action(scenario, &step.action);
    match &step.start {
        Start::At(at) => format!("{action} at {}", time(*at)),
        Start::AfterStep(_, after) => format!("{action}, {} after another step", time(*after)),
        Start::AfterEvent(event, after) => {
            let each = if step.each_time { "each " } else { "" };
            format!("{action}, {} after {each}{}", time(*after), trigger(scenario, event))
        }
    }
}

fn trigger(scenario: &DrillSpec, trigger: &Trigger) -> String {
    match trigger {
        Trigger::Event(event) => pattern(scenario, event),
        Trigger::Breakpoint(breakpoint) => breakpoint.say(|host| scenario.name_of(host)),
    }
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
