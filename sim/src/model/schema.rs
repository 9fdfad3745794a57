//! The JSON schema of scenario files, for editors: completion, descriptions under the cursor, early warnings.
//!
//! Made from the rows that the reader goes by, so it cannot know a word that the reader does not. The reader is stricter: what
//! needs more than one place of the file (hosts, ids, moments) is beyond a schema.

use serde_json::{Map, Value, json};

use super::file::{Form, Key, Kind};
use super::scenario::{BREAKPOINT, CLAIM, Dialect, EventRow, Sort, Verb, WINDOWS, top};
#[expect(deprecated, reason = "released items keep their paths")]
pub use crate::frontend::compat::functions::schema;
use crate::model::ordering::Gather;

/// The words that the files of one system can use.
#[derive(Debug, Clone, Default)]
pub struct Language<'w> {
    /// What may stand for hosts.
    pub symbols: Vec<&'w str>,
    /// What kinds of message there are.
    pub messages: Vec<&'w str>,
    /// What a step can do.
    pub verbs: &'w [&'static Verb],
    /// What an expectation can demand, each with what it looks like.
    pub facts: Map<String, Value>,
}

/// The schema of the files of a system that has these words.
pub fn schema_of(words: &Dialect) -> Value {
    let symbols = words.symbols.iter().map(|symbol| symbol.name).collect();
    let messages = words.messages.iter().map(|message| message.name).collect();
    let mut language = Language { symbols, messages, verbs: &words.verbs, facts: Map::new() };
    let facts =
        words.facts.iter().map(|fact| (fact.name.to_owned(), described(language.claim(fact.sort), fact.doc)));
    let mut facts: Map<String, Value> = facts.gather();
    facts.insert("event".to_owned(), described(shared("event"), "An event occurred."));
    language.facts = facts;
    let who = || language.value(Kind::HOST_OR_ANY);
    // Any text contains a blank one: random drills wait for the next line so.
    let about = |event: &EventRow| if event.has_text { json!({ "type": "string" }) } else { who() };
    let mut events: Map<String, Value> =
        words.events.iter().map(|event| (event.name.to_owned(), described(about(event), event.doc))).gather();
    events.insert("on".to_owned(), described(who(), "The host that observed the event [default: any]."));
    let mut event = one_of(events, 2);
    if words.capabilities.breakpoints || words.has_machine_calls() {
        event = json!({ "anyOf": [event, language.value(Kind::table(BREAKPOINT))] });
    }
    let mut schema = language.file(
        top(words),
        "A fire drill for a cluster: hosts, network, faults, and what must hold.",
        &[("event", event), ("config", json!({ "type": "object" }))],
    );
    // These also take the keys of `[config]`.
    for section in ["service/additionalProperties", "client/additionalProperties", "driver"] {
        if let Some(others) = schema.pointer_mut(&format!("/properties/{section}/additionalProperties")) {
            *others = true.into();
        }
    }
    schema
}

impl Language<'_> {
    /// The schema of a whole file with these keys at its top. `shared` are definitions of the system's own.
    pub fn file(&self, top: &[Key], about: &str, shared: &[(&str, Value)]) -> Value {
        let mut root = json!({
            "$schema": "https://json-schema.org/draft/2020-12/schema",
            "title": "firedrill scenario",
            "description": about,
        });
        let mut defs = Map::from_iter([("fact".to_owned(), one_of(self.facts.clone(), 1))]);
        defs.extend(shared.iter().map(|(name, value)| ((*name).to_owned(), value.clone())));
        if let (Value::Object(root), Value::Object(object)) = (&mut root, self.object(top)) {
            root.extend(object);
            root.insert("$defs".to_owned(), Value::Object(defs));
        }
        root
    }

    /// A closed object with these keys.
    pub fn object(&self, keys: &[Key]) -> Value {
        let property = |key: &Key| (key.name.to_owned(), described(self.value(key.kind), key.doc));
        let required: Vec<&str> = keys.iter().filter(|key| key.required).map(|key| key.name).collect();
        json!({
            "type": "object",
            "properties": keys.iter().map(property).gather::<Map<_, _>>(),
            "required": required,
            "additionalProperties": false,
        })
    }

    /// What is demanded of a belief of this sort: a value, or the long form.
    pub fn claim(&self, sort: Sort) -> Value {
        let mut long = self.object(CLAIM);
        long["properties"]["is"] = self.value(sort.kind());
        json!({ "anyOf": [self.value(sort.kind()), long] })
    }

    /// What a value of this kind looks like.
    pub fn value(&self, kind: Kind) -> Value {
        match kind.form {
            Form::Text | Form::Host => text("\\S"),
            Form::Id => text("^[A-Za-z][A-Za-z0-9._-]{0,63}$"),
            Form::Bool => json!({ "type": "boolean" }),
            Form::Flag => json!({ "const": true }),
            Form::Count(least, most) => json!({ "type": "integer", "minimum": least, "maximum": most }),
            Form::Duration => text("^[0-9].*[a-z]$"),
            Form::Offset => text("^[+-][0-9].*[a-z]$"),
            Form::Latency => text("^[0-9][^.]*[a-z](\\.\\.[0-9].*[a-z])?$"),
            Form::Stretch => text("^[0-9].*[a-z]\\.\\.[0-9].*[a-z]$"),
            Form::Share => text("^[0-9]+(\\.[0-9]{1,4})?\\s*%$"),
            Form::Rate => {
                let number = json!({ "type": "number", "minimum": 0.5, "maximum": 2 });
                json!({ "anyOf": [text("^[0-9]+(\\.[0-9]{1,6})?$"), number] })
            }
            Form::Bandwidth => text("^[0-9]+(\\.[0-9]+)?\\s*([kKMG]|[KM]i)?B/s$"),
            Form::Address => text("^.+:[0-9]+$"),
            Form::Hosts => json!({ "anyOf": [text("\\S"), hosts()] }),
            Form::Target => {
                json!({ "anyOf": [{ "type": "string", "examples": self.symbols }, hosts()] })
            }
            Form::Groups => {
                let group = json!({ "anyOf": [hosts(), { "enum": self.symbols.iter().filter(|word| **word != "all").collect::<Vec<_>>() }] });
                json!({ "type": "array", "minItems": 1, "items": group })
            }
            // Nothing will do where the system names none.
            Form::Messages if self.messages.is_empty() => json!({ "not": {} }),
            Form::Messages => {
                let one = json!({ "enum": self.messages });
                json!({ "anyOf": [one, { "type": "array", "minItems": 1, "items": one }] })
            }
            Form::Config => shared("config"),
            Form::When => json!({ "anyOf": [text("\\S"), shared("event")] }),
            Form::Choice(words) => json!({ "enum": words }),
            Form::Texts => json!({ "type": "array", "items": { "type": "string" } }),
            Form::Named(kind) => json!({ "type": "object", "additionalProperties": self.value(*kind) }),
            Form::Table(keys) => self.object(keys),
            Form::Tables(keys) => json!({ "type": "array", "items": self.row(keys) }),
            Form::Fact => shared("fact"),
            Form::Event => shared("event"),
            Form::Own(schema) => schema(),
        }
    }

    /// One `[[…]]` table; steps carry a verb beside their keys, expectations a fact.
    fn row(&self, keys: &[Key]) -> Value {
        let mut row = self.object(keys);
        let has = |name: &str| keys.iter().any(|key| key.name == name);
        let (more, one_of) = if has("when") {
            (self.actions(), self.verbs.iter().map(|verb| json!({ "required": [verb.name] })).collect())
        } else if has("at_end") {
            (self.facts.clone(), WINDOWS.iter().map(|window| json!({ "required": [window] })).collect())
        } else {
            return row;
        };
        if let Some(Value::Object(properties)) = row.get_mut("properties") {
            properties.extend(more);
        }
        row["oneOf"] = Value::Array(one_of);
        row
    }

    fn actions(&self) -> Map<String, Value> {
        let value = |verb: &Verb| match verb.alone() {
            Some(alone) if verb.keys.len() == 1 => self.value(alone.kind),
            Some(alone) => json!({ "anyOf": [self.value(alone.kind), self.object(verb.keys)] }),
            None => self.object(verb.keys),
        };
        let doc = |verb: &Verb| format!("{} For example: {}", verb.doc, verb.example);
        self.verbs.iter().map(|verb| (verb.name.to_owned(), described(value(verb), &doc(verb)))).gather()
    }
}

/// The same with a text that editors show.
pub fn described(mut value: Value, doc: &str) -> Value {
    if let Value::Object(object) = &mut value {
        object.insert("description".into(), json!(doc));
    }
    value
}

/// A text of this form.
pub fn text(pattern: &str) -> Value {
    json!({ "type": "string", "pattern": pattern })
}

/// Hosts by name.
pub fn hosts() -> Value {
    json!({ "type": "array", "minItems": 1, "items": { "type": "string" } })
}

/// What stands once, under `$defs`.
pub fn shared(name: &str) -> Value {
    json!({ "$ref": format!("#/$defs/{name}") })
}

/// A table with at least one of these keys and at most so many.
pub fn one_of(properties: Map<String, Value>, most: usize) -> Value {
    json!({
        "type": "object",
        "properties": properties,
        "additionalProperties": false,
        "minProperties": 1,
        "maxProperties": most,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::scenario::{EventRow, FactRow, Vocabulary};

    #[test]
    fn the_schema_knows_every_word_of_a_system() {
        let words = Vocabulary {
            events: vec![EventRow::new("elected", "A leader was elected.")],
            facts: vec![FactRow { name: "term", doc: "The term.", sort: Sort::Number }],
            ..Vocabulary::default()
        };
        let schema = schema_of(&words.clone().into());
        let step = &schema["properties"]["step"]["items"]["properties"];
        for verb in &words.verbs {
            assert!(step[verb.name]["description"].is_string(), "{}", verb.name);
        }
        assert_eq!(step["kill"]["anyOf"][0]["examples"][0], "any");
        let expect = &schema["properties"]["expect"]["items"]["properties"];
        assert_eq!(expect["term"]["anyOf"][0]["type"], "integer");
        assert_eq!(schema["$defs"]["event"]["properties"]["elected"]["description"], "A leader was elected.");
    }
}
