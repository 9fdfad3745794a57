//! The values of the verb `race`.

use super::action::Action;
use super::args::Value;
use super::verb::Verb;
use crate::model::file::{Key, Kind, key, need};

const FIRST: &str = "first";
const FIRST_NTH: &str = "first_nth";
const SECOND: &str = "second";
const SECOND_NTH: &str = "second_nth";
const TWO_VISITS: &str = "two_visits";

/// A recorded visit has at most this many requests.
const NTH_MAX: u64 = 200;

/// The key of the verb `overlap`.
#[doc(hidden)]
pub const USERS: &str = "users";

/// A request of the recorded visit.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedRequest {
    /// The request without its ids, such as `POST /orders/*/pay`.
    pub label: String,
    /// Which of the requests with that label it is, counted from 1.
    pub nth: u64,
}

/// Two requests that are sent at the same time.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Race {
    /// The two requests, which are equal if one request is sent twice.
    pub requests: [NamedRequest; 2],
    /// Whether each request belongs to a visit of its own.
    pub has_two_visits: bool,
}

impl NamedRequest {
    fn describe(&self) -> String {
        match self.nth {
            1 => format!("`{}`", self.label),
            nth => format!("`{}` number {nth}", self.label),
        }
    }
}

impl Race {
    /// The keys of the verb.
    pub const KEYS: &[Key] = &[
        need(FIRST, Kind::TEXT, "A request of `[visit]` without its ids, such as \"POST /orders/*/pay\"."),
        key(
            FIRST_NTH,
            Kind::count(1, NTH_MAX),
            "Which of the visit's requests with that name is meant [default: 1].",
        ),
        key(SECOND, Kind::TEXT, "The other request [default: the first one again]."),
        key(SECOND_NTH, Kind::count(1, NTH_MAX), "The same as `first_nth`, for `second` [default: 1]."),
        key(TWO_VISITS, Kind::BOOL, "Whether two users send the requests, each in a visit of its own."),
    ];

    /// Reads the values of a step.
    pub fn of(Action { args, .. }: &Action) -> Self {
        let label = args.text(FIRST).expect("the key is required");
        let first = NamedRequest { label: label.to_owned(), nth: args.count(FIRST_NTH).unwrap_or(1) };

        let second = match (args.text(SECOND), args.count(SECOND_NTH)) {
            (None, None) => first.clone(),
            (other, nth) => NamedRequest { label: other.unwrap_or(label).to_owned(), nth: nth.unwrap_or(1) },
        };
        Self { requests: [first, second], has_two_visits: args.truth(TWO_VISITS) }
    }

    pub(crate) fn to_action(&self, verb: &'static Verb) -> Action {
        let [first, second] = &self.requests;
        let nth = |request: &NamedRequest| (request.nth > 1).then_some(Value::Count(request.nth));

        let mut action = Action::new(verb).with(FIRST, &*first.label).with_some(FIRST_NTH, nth(first));
        if first != second {
            action = action.with(SECOND, &*second.label).with_some(SECOND_NTH, nth(second));
        }
        action.with_some(TWO_VISITS, self.has_two_visits.then_some(Value::Truth(true)))
    }

    /// The pair in words, such as "`POST /orders` twice".
    pub fn describe(&self) -> String {
        let [first, second] = self.requests.each_ref().map(NamedRequest::describe);
        match (first == second, self.has_two_visits) {
            (true, false) => format!("{first} twice"),
            (true, true) => format!("{first} of two visits"),
            (false, false) => format!("{first} and {second}"),
            (false, true) => format!("{first} and {second} of two visits"),
        }
    }
}
