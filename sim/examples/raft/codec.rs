//! The types of `raft` have protobuf instead of serde, so this machine brings its own codec.

use firedrill_driver::{Codec, CodecError};
use protobuf::{CodedInputStream, Message as _};
use raft::prelude::Message;

use crate::peer::{Peer, Record};

/// A message is its protobuf. A record is a byte that says whether it has a vote, and then the vote and the entries, each with its length.
pub struct Protobuf;

impl Codec<Peer> for Protobuf {
    fn encode_message(&self, message: &Message) -> Result<Vec<u8>, CodecError> {
        Ok(message.write_to_bytes()?)
    }

    fn decode_message(&self, bytes: &[u8]) -> Result<Message, CodecError> {
        Ok(Message::parse_from_bytes(bytes)?)
    }

    fn encode_record(&self, record: &Record) -> Result<Vec<u8>, CodecError> {
        let mut bytes = vec![record.vote.is_some().into()];
        if let Some(vote) = &record.vote {
            bytes.extend(vote.write_length_delimited_to_bytes()?);
        }
        for entry in &record.entries {
            bytes.extend(entry.write_length_delimited_to_bytes()?);
        }
        Ok(bytes)
    }

    fn decode_record(&self, bytes: &[u8]) -> Result<Record, CodecError> {
        let mut input = CodedInputStream::from_bytes(bytes);
        let vote = if input.read_bool()? { Some(input.read_message()?) } else { None };

        let mut entries = Vec::new();
        while !input.eof()? {
            entries.push(input.read_message()?);
        }
        Ok(Record { vote, entries })
    }
}
