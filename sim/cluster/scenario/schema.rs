//! The JSON schema of scenario files, for editors: completion, descriptions under the cursor, early warnings.
//!
//! Made from the [`catalog`] and from the key table of the production configuration, so it cannot know a word that the
//! reader does not. The reader is stricter: a schema cannot check rules that involve several places in the file
//! (hosts, ids, times, engines).

use firedrill::schema::{Language, described, one_of};
use firedrill_core::config::{KEYS, Kind as ConfigKind, SECTIONS, keys_of};
use firedrill_core::wire::Reject;
use serde_json::{Map, Value, json};

use super::catalog::{self, About, FactName, Kind};

/// The schema of a scenario file.
pub fn schema() -> Value {
    let symbols = catalog::SYMBOLS.iter().map(|(word, _)| *word).collect();
    let messages = catalog::MESSAGES.iter().map(|(kind, _)| *kind).collect();
    let mut language = Language { symbols, messages, verbs: catalog::verbs(), facts: Map::new() };
    language.facts = facts(&language);
    language.file(
        catalog::TOP,
        "A fire drill for a small cluster: hosts, network, workload, faults, and what must hold.",
        &[("event", event(&language)), ("config", config())],
    )
}

fn facts(language: &Language<'_>) -> Map<String, Value> {
    let doc = |fact: &catalog::Fact| format!("{} For example: {}", fact.doc, fact.example);
    let value = |fact: &catalog::Fact| {
        if let FactName::Belief(sort, _) = fact.fact {
            language.claim(sort)
        } else {
            language.value(fact.kind)
        }
    };
    catalog::FACTS.iter().map(|fact| (fact.name.to_owned(), described(value(fact), &doc(fact)))).collect()
}

fn event(language: &Language<'_>) -> Value {
    let value = |event: &catalog::Event| match event.about {
        About::Member | About::Host => language.value(Kind::HOST_OR_ANY),
        About::Reason => json!({ "enum": Reject::ALL.map(Reject::name) }),
    };
    let doc = |event: &catalog::Event| format!("{} For example: {}", event.doc, event.example);
    let mut properties: Map<String, Value> = catalog::events()
        .map(|event| (event.name.to_owned(), described(value(event), &doc(event))))
        .collect();
    properties.insert(
        "on".into(),
        described(language.value(Kind::HOST), "The host that observed the event [default: any]."),
    );
    let reasons: Vec<&str> =
        catalog::events().flat_map(|event| event.reasons()).map(|(name, _)| *name).collect();
    let why = "Why the connection ended, with inbound_closed and link_reset [default: any reason].";
    properties.insert("reason".into(), described(json!({ "enum": reasons }), why));
    let number = || language.value(Kind::count(0, i64::MAX.unsigned_abs()));
    properties.insert("epoch".into(), described(number(), "At this epoch [default: any]."));
    let elapsed = "With `sealed`: the number of windows that the row covers [default: any].";
    properties.insert("elapsed".into(), described(number(), elapsed));
    one_of(properties, 4)
}

/// The production configuration, from its own table of keys.
fn config() -> Value {
    let drilled = |section: &str| !catalog::LATER_CONFIG.contains(&section);
    let described_section = |(section, doc): &(&str, &str)| {
        let is_simulated = |name| super::layers::UNSIMULATED_KEYS.iter().all(|(key, _)| *key != name);
        let keys = keys_of(section).filter(|key| is_simulated(key.name));
        let keys = keys.map(|key| (key.name.to_owned(), described(config_value(key.kind), key.doc)));
        let table = json!({
            "type": "object",
            "properties": keys.collect::<Map<String, Value>>(),
            "additionalProperties": false,
        });
        ((*section).to_owned(), described(table, doc))
    };
    let mut sections: Map<String, Value> =
        SECTIONS.iter().filter(|(section, _)| drilled(section)).map(described_section).collect();
    debug_assert!(KEYS.iter().all(|key| sections.contains_key(key.section) || !drilled(key.section)));
    // A section within a section is a key of it.
    for (section, _) in SECTIONS {
        if let Some((outer, inner)) = section.split_once('.')
            && let Some(table) = sections.remove(section)
            && let Some(properties) = sections.get_mut(outer).and_then(|outer| outer.get_mut("properties"))
        {
            properties[inner] = table;
        }
    }
    json!({ "type": "object", "properties": sections, "additionalProperties": false })
}

fn config_value(kind: ConfigKind) -> Value {
    match kind {
        ConfigKind::Bool => json!({ "type": "boolean" }),
        ConfigKind::U64 { min, max: u64::MAX } => json!({ "type": "integer", "minimum": min }),
        ConfigKind::U64 { min, max } => json!({ "type": "integer", "minimum": min, "maximum": max }),
        ConfigKind::Secret
        | ConfigKind::Name
        | ConfigKind::ListenAddr
        | ConfigKind::DialAddr
        | ConfigKind::Text
        | ConfigKind::FilePath
        | ConfigKind::StoreUrl
        | ConfigKind::Decimal => json!({ "type": "string" }),
        ConfigKind::Choice(words) => json!({ "enum": words }),
        ConfigKind::DialAddrs
        | ConfigKind::Names
        | ConfigKind::NodeAddrs
        | ConfigKind::Facts
        | ConfigKind::HostNames
        | ConfigKind::Secrets
        | ConfigKind::Tokens => {
            json!({ "type": "array", "items": { "type": "string" } })
        }
    }
}
