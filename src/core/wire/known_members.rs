//! Reads a push without parsing its member table again. While counters change with every push, that table stays the same.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;

use super::message::{Members, Message, encode_members};

/// A push, up to its first member.
const PUSH_START: &str = r#"{"type":"state_push","state":{"members":{"#;

/// A member table that was parsed before.
#[derive(Debug, Clone)]
pub(crate) struct KnownMembers {
    members: Members,
    /// A push with these members, up to and including the closing brace of their table.
    prefix: Arc<str>,
}

impl KnownMembers {
    pub(crate) fn new(members: &Members) -> Self {
        let mut prefix = String::from(PUSH_START);
        encode_members(members, &mut prefix);
        prefix.push('}');

        Self { members: members.clone(), prefix: prefix.into() }
    }

    /// The result of [`Message::parse`], if `text` is a valid push that starts with these members.
    pub(crate) fn parse(&self, text: &str) -> Option<Message> {
        let rest = text.strip_prefix(&*self.prefix)?;
        let mut message = Message::parse(&format!("{PUSH_START}}}{rest}")).ok()?;

        let Message::StatePush { state, .. } = &mut message else { return None };
        Arc::make_mut(state).members = self.members.clone();
        Some(message)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The second member is named like the key that follows the table.
    const PUSH: &str = concat!(
        r#"{"type":"state_push","state":{"members":{"a":{"addr":"10.0.0.1:1","incarnation":1,"status":"alive"},"#,
        r#""counters":{"addr":"","incarnation":2,"status":"left"}},"counters":{"c":{"a#1":5}},"folds":{}}}"#,
    );

    fn known() -> KnownMembers {
        let Ok(Message::StatePush { state, .. }) = Message::parse(PUSH) else { panic!("this is a push") };
        KnownMembers::new(&state.members)
    }

    #[test]
    fn a_push_with_other_counters_is_read() {
        let text = PUSH.replace(":5", ":6");
        assert_eq!(known().parse(&text), Some(Message::parse(&text).unwrap()));
    }

    proptest! {
        #[test]
        fn an_edited_push_is_declined_or_read_as_by_the_full_parser(
            at in 0..PUSH.len(),
            removed in 0..3_usize,
            inserted in r#"[0-9a {}",:]?|,"members":\{\}|,"type":"leave""#,
        ) {
            let mut text = String::from(PUSH);
            text.replace_range(at..PUSH.len().min(at + removed), &inserted);

            if let Some(message) = known().parse(&text) {
                prop_assert_eq!(Some(message), Message::parse(&text).ok());
            }
        }
    }
}
