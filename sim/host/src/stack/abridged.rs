//! Reads a record of the SDKs in bounded memory.
//!
//! A `Value` can take a hundred times the size of its text, and the details of an assertion may be a whole data structure. All of the
//! text is checked, but only the start of each field is kept.

use std::fmt;

use serde::de::{Deserialize, DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

/// How many values of a field are kept. That is more than a message quotes.
const VALUES_MAX: usize = 1_000;
/// The keys of a record and of its assertion, which are kept whatever comes before them.
const FIELDS: [&str; 8] =
    ["antithesis_assert", "message", "assert_type", "condition", "hit", "must_hit", "details", "location"];

/// A record without the ends of its large arrays and objects.
pub(super) struct Abridged(pub(super) Value);

impl<'de> Deserialize<'de> for Abridged {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut room = VALUES_MAX;
        Reader { depth: 0, room: &mut room }.deserialize(deserializer).map(Self)
    }
}

struct Reader<'a> {
    depth: usize,
    /// How many more values may be kept.
    room: &'a mut usize,
}

impl<'de> DeserializeSeed<'de> for Reader<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        *self.room = self.room.saturating_sub(1);
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Reader<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut kept = Vec::new();
        while *self.room > 0 {
            // No field lies within an array.
            match items.next_element_seed(Reader { depth: self.depth + 2, room: self.room })? {
                Some(item) => kept.push(item),
                None => return Ok(kept.into()),
            }
        }

        IgnoredAny.visit_seq(items).map(|_| kept.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Value, A::Error> {
        let mut kept = Map::new();
        while let Some(key) = entries.next_key::<String>()? {
            // An event is recognised by having no second key.
            let is_field =
                (self.depth < 2 && FIELDS.contains(&key.as_str())) || (self.depth == 0 && kept.len() < 2);
            let mut own_room = VALUES_MAX;
            let room = if is_field { &mut own_room } else { &mut *self.room };

            if *room > 0 {
                kept.insert(key, entries.next_value_seed(Reader { depth: self.depth + 1, room })?);
            } else {
                entries.next_value::<IgnoredAny>()?;
            }
        }
        Ok(kept.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_details_are_cut_and_the_fields_behind_them_are_kept() {
        let items = r#"{"a":[1,-1,0.5,null,"b"]},"#.repeat(10_000);
        let line = format!(
            r#"{{"antithesis_assert":{{"details":[{items}0],"more":[{items}0],"condition":false}}}}"#
        );

        let Abridged(record) = serde_json::from_str(&line).unwrap();
        assert_eq!(record["antithesis_assert"]["condition"], false);
        assert_eq!(record["antithesis_assert"]["details"].to_string()[1..=500], items[..500]);
        assert!(record.to_string().len() < 10_000);

        assert!(serde_json::from_str::<Abridged>(&line.replace(",0]", ",]")).is_err());
    }
}
