//! Finds a piece of text in the compact JSON of a document, whatever the order of its keys.
//!
//! Users copy the text of `shows` from a real node, from a tool that sorts keys, or from an error message. All three mean the same.
//!
//! Each function matches the beginning of `text`, and returns what is left of it. Nothing is left once the whole text has been found.

use std::ops::RangeInclusive;

use serde_json::Value;

type Member<'a> = (&'a String, &'a Value);

/// Whether some order of keys makes `text` a substring of the document.
pub(super) fn occurs_in(document: &Value, text: &str) -> bool {
    starts_inside(document, text).contains(&"")
}

fn literal<'t>(piece: &str, text: &'t str) -> Option<&'t str> {
    if piece.starts_with(text) { Some("") } else { text.strip_prefix(piece) }
}

/// Matches each suffix of a piece.
fn suffixes<'t>(piece: &str, text: &'t str) -> Vec<&'t str> {
    piece.char_indices().filter_map(|(start, _)| literal(&piece[start..], text)).collect()
}

fn key_and_colon(key: &str) -> String {
    format!("{}:", Value::from(key))
}

fn member<'t>((key, value): Member<'_>, text: &'t str) -> Option<&'t str> {
    whole(value, literal(&key_and_colon(key), text)?)
}

/// Matches a value from its first character.
fn whole<'t>(value: &Value, text: &'t str) -> Option<&'t str> {
    match value {
        Value::Object(object) if !object.is_empty() => {
            let text = literal("{", text)?;
            let mut unused: Vec<Member<'_>> = object.iter().collect();
            let text = take_member(&mut unused, text)?;
            rest_of_object(unused, text, 0..=0)
        }
        Value::Array(items) if !items.is_empty() => {
            let text = whole(&items[0], literal("[", text)?)?;
            rest_of_array(&items[1..], text)
        }
        Value::Null
        | Value::Bool(_)
        | Value::Number(_)
        | Value::String(_)
        | Value::Array(_)
        | Value::Object(_) => literal(&value.to_string(), text),
    }
}

/// Keys are unique, so at most one member matches, unless the text ends inside it.
fn take_member<'t>(unused: &mut Vec<Member<'_>>, text: &'t str) -> Option<&'t str> {
    let (index, rest) =
        unused.iter().enumerate().find_map(|(index, it)| Some((index, member(*it, text)?)))?;
    unused.remove(index);
    Some(rest)
}

/// Matches what follows a member. `earlier` is how many of the `unused` members may come before the place where the text begins.
fn rest_of_object<'t>(
    mut unused: Vec<Member<'_>>,
    mut text: &'t str,
    earlier: RangeInclusive<usize>,
) -> Option<&'t str> {
    while let Some(rest) = text.strip_prefix(',') {
        text = take_member(&mut unused, rest)?;
    }

    if text.is_empty() {
        (unused.len() >= *earlier.start()).then_some(text)
    } else if earlier.contains(&unused.len()) {
        text.strip_prefix('}')
    } else {
        None
    }
}

fn rest_of_array<'t>(items: &[Value], mut text: &'t str) -> Option<&'t str> {
    for item in items {
        text = whole(item, literal(",", text)?)?;
    }
    literal("]", text)
}

/// Matches a value from each of its characters.
fn starts_inside<'t>(value: &Value, text: &'t str) -> Vec<&'t str> {
    let mut rests = Vec::from_iter(whole(value, text));

    match value {
        Value::Object(object) if !object.is_empty() => {
            rests.extend(literal("}", text));
            if text.starts_with(',') {
                rests.extend(rest_of_object(object.iter().collect(), text, 1..=usize::MAX));
            }

            for (key, item) in object {
                let in_key =
                    suffixes(&key_and_colon(key), text).into_iter().filter_map(|rest| whole(item, rest));
                for rest in in_key.chain(starts_inside(item, text)) {
                    let others = object.iter().filter(|(other, _)| *other != key).collect();
                    rests.extend(rest_of_object(others, rest, 0..=usize::MAX));
                }
            }
        }
        Value::Array(items) if !items.is_empty() => {
            for (index, item) in items.iter().enumerate() {
                // The text may also begin right after the item.
                for rest in starts_inside(item, text).into_iter().chain([text]) {
                    rests.extend(rest_of_array(&items[index + 1..], rest));
                }
            }
        }
        Value::Null
        | Value::Bool(_)
        | Value::Number(_)
        | Value::String(_)
        | Value::Array(_)
        | Value::Object(_) => {
            rests.extend(suffixes(&value.to_string(), text));
        }
    }
    rests
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    /// Every compact text of a value.
    fn spellings(value: &Value) -> Vec<String> {
        fn joined(parts: &[Vec<String>], may_reorder: bool) -> Vec<String> {
            let mut texts = Vec::new();
            for first in 0..if may_reorder { parts.len() } else { 1 } {
                let mut others = parts.to_vec();
                for head in others.remove(first) {
                    if others.is_empty() {
                        texts.push(head);
                    } else {
                        texts
                            .extend(joined(&others, may_reorder).iter().map(|tail| format!("{head},{tail}")));
                    }
                }
            }
            texts
        }

        if let Some(object) = value.as_object().filter(|object| !object.is_empty()) {
            let member = |(key, value): Member<'_>| {
                spellings(value).iter().map(|it| key_and_colon(key) + it).collect()
            };
            joined(&object.iter().map(member).collect::<Vec<_>>(), true)
                .iter()
                .map(|it| format!("{{{it}}}"))
                .collect()
        } else if let Some(items) = value.as_array().filter(|items| !items.is_empty()) {
            joined(&items.iter().map(spellings).collect::<Vec<_>>(), false)
                .iter()
                .map(|it| format!("[{it}]"))
                .collect()
        } else {
            vec![value.to_string()]
        }
    }

    fn documents() -> impl Strategy<Value = Value> {
        let leaf = prop::sample::select(vec![json!(1), json!(11), json!("a"), json!("é,}")]);
        let key = prop::sample::select(vec!["a", "b", "ab"]).prop_map(str::to_owned);
        leaf.prop_recursive(2, 6, 3, move |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
                prop::collection::btree_map(key.clone(), inner, 0..4).prop_map(Value::from_iter),
            ]
        })
    }

    proptest! {
        #[test]
        fn it_agrees_with_a_search_of_every_order(document in documents(), other in documents(), order: prop::sample::Index) {
            let all = spellings(&document);

            for source in [order.get(&all).clone(), other.to_string()] {
                let chars: Vec<char> = source.chars().collect();
                for start in 0..chars.len() {
                    for end in start + 1..=chars.len().min(start + 16) {
                        let text = String::from_iter(&chars[start..end]);
                        let is_there = all.iter().any(|spelling| spelling.contains(&text));
                        prop_assert_eq!(occurs_in(&document, &text), is_there, "{} in {}", text, document);
                    }
                }
            }
        }
    }

    #[test]
    fn a_key_stays_in_its_own_object() {
        let health = json!({ "store": { "details": {}, "status": "DOWN" }, "status": "UP" });

        assert!(occurs_in(&health, r#""store":{"status":"DOWN""#));
        assert!(!occurs_in(&health, r#""store":{"status":"UP""#));
        assert!(!occurs_in(&health, r#""store":{"status":"DOWN"}"#));
    }
}
