//! Kinds of values that only the drills of this cluster have.

use firedrill::file::{Form, Key, Kind, key, need};
use firedrill::schema::{Language, hosts, shared, text};
use firedrill_core::issuance::election::Decision;
use serde_json::{Value, json};

use crate::scenario::folding::Folding;

/// The name of a counter.
pub const COUNTER_NAME: Kind =
    Kind::new(Form::Text, "a counter", "the name of a counter in quotes, such as \"sightings\"");
/// A whole number or `"truth"`.
pub const NUMBER_OR_TRUTH: Kind =
    Kind::new(Form::Own(number_or_truth), "a number", "a whole number or \"truth\"");
/// A whole number, or an amount.
pub const NUMBER_OR_AMOUNT: Kind = Kind::new(
    Form::Own(number_or_amount),
    "a number",
    "a whole number, or an amount in quotes such as \"7.999999999992\"",
);
/// A whole number of minor units, which may be below 0.
pub const MINOR: Kind =
    Kind::new(Form::Own(minor), "a number", "a whole number of minor units, such as 250 or -250");
/// What an election decided.
pub const DECISION_NAME: Kind = Kind::new(
    Form::Own(decision),
    "a decision",
    "a decision in quotes, such as \"tip_advancing\" or \"successor_is_b\"",
);
/// Oracle names and reasons.
pub const REASONS: Kind = Kind::new(
    Form::Named(&Kind::TEXT),
    "a table",
    "oracles and reasons, such as { views_agree = \"the secrets differ\" }",
);
/// When one host folds.
pub(crate) const FOLDING: Kind = Kind::choice(Folding::NAMES);
/// Host names, and when each folds.
pub(super) const FOLDS: Kind = Kind::new(
    Form::Named(&FOLDING),
    "a table",
    "hosts and when they fold, such as { all = \"always\", old = \"never\" }",
);
/// The production configuration.
pub const CONFIG: Kind = Kind::new(
    Form::Own(config_ref),
    "a table",
    "a table with the sections of the configuration, such as [config.cluster]",
);
/// Host names and configurations.
pub const CONFIG_FOR: Kind = Kind::new(
    Form::Named(&CONFIG),
    "a table",
    "a table with a host's configuration, such as [config_for.b.cluster]",
);
/// `["a", "b"]` or `{ on, members }`.
pub const MEMBERS: Kind = Kind::new(
    Form::Own(view),
    "a list of members",
    "a list of members or { on = \"a\", members = [\"a\", \"b\"] }",
);

pub(super) const ON: Key = key("on", Kind::HOSTS, "Only on these hosts [default: every running host].");
/// The keys of `view` in its long form.
pub const VIEW: &[Key] =
    &[ON, need("members", Kind::TEXTS, "The hosts whose ids are in the view, including the viewer.")];

fn number_or_truth() -> Value {
    json!({ "anyOf": [{ "type": "integer", "minimum": 0 }, { "const": "truth" }] })
}

fn number_or_amount() -> Value {
    json!({ "anyOf": [{ "type": "integer", "minimum": 0 }, text("^[0-9]+(\\.[0-9]{1,12})?$")] })
}

fn minor() -> Value {
    json!({ "type": "integer" })
}

fn decision() -> Value {
    let words = Decision::NAMES.join("|");
    text(&format!("^({words}|successor_is_.+)$"))
}

fn config_ref() -> Value {
    shared("config")
}

fn view() -> Value {
    json!({ "anyOf": [hosts(), Language::default().object(VIEW)] })
}
