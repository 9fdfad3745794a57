//! The content of a frame between nodes, as one word for the simulator's record of the traffic.

use firedrill_core::wire::message::Message;
use serde::Serialize;

/// What a frame says, in one word.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum FrameKind {
    /// A document, which is the heartbeat too.
    StatePush,
    /// A farewell.
    Leave,
    /// Asks for rows.
    Pull,
    /// Rows.
    Page,
    /// Asks about a node's state.
    Probe,
    /// A node's state.
    Standing,
    /// Asks for a promise.
    Claim,
    /// A promise, or its refusal.
    Vote,
    /// None of these.
    Other,
}

impl FrameKind {
    /// Every kind.
    pub const ALL: [Self; 9] = [
        Self::StatePush,
        Self::Leave,
        Self::Pull,
        Self::Page,
        Self::Probe,
        Self::Standing,
        Self::Claim,
        Self::Vote,
        Self::Other,
    ];

    /// The kind of a message.
    pub const fn of(message: &Message) -> Self {
        match message {
            Message::StatePush { .. } => Self::StatePush,
            Message::Leave {} => Self::Leave,
            Message::Pull(_) => Self::Pull,
            Message::Page(_) => Self::Page,
            Message::Probe(_) => Self::Probe,
            Message::Standing(_) => Self::Standing,
            Message::Claim(_) => Self::Claim,
            Message::Vote(_) => Self::Vote,
        }
    }

    /// The kind of an encoded frame, by the tag of the payload inside its envelope.
    pub fn read(frame: &[u8]) -> Self {
        const TAG: &[u8] = br#"{\"type\":\""#;
        let Some(start) = frame.windows(TAG.len()).position(|window| window == TAG) else {
            return Self::Other;
        };
        let rest = &frame[start + TAG.len()..];
        let name = rest.split(|byte| *byte == b'\\').next().unwrap_or_default();
        Self::named(std::str::from_utf8(name).unwrap_or_default())
    }

    /// The kind of this name.
    pub fn named(name: &str) -> Self {
        Self::ALL.into_iter().find(|kind| kind.name() == name).unwrap_or(Self::Other)
    }

    /// Its name on the wire.
    pub const fn name(self) -> &'static str {
        match self {
            Self::StatePush => "state_push",
            Self::Leave => "leave",
            Self::Pull => "pull",
            Self::Page => "page",
            Self::Probe => "probe",
            Self::Standing => "standing",
            Self::Claim => "claim",
            Self::Vote => "vote",
            Self::Other => "other",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kind_is_read_off_the_bytes_of_a_frame() {
        let frame = br#"{"v":1,"payload":"{\"type\":\"standing\",\"able\":true}"}"#;
        assert_eq!(FrameKind::read(frame), FrameKind::Standing);
        assert_eq!(FrameKind::read(b"noise"), FrameKind::Other);
    }
}
