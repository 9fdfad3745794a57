//! How messages and records become bytes.

use firedrill_machine::Machine;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Why a value cannot be encoded or decoded.
pub type CodecError = Box<dyn std::error::Error + Send + Sync>;

/// Encodes the messages and records of a machine. The driver adds lengths and checksums.
///
/// Decoding must not panic: without a secret, anyone who reaches the port can choose the bytes of a message.
pub trait Codec<M: Machine>: Send + Sync + 'static {
    /// Encodes a message. After an error, the message is dropped.
    fn encode_message(&self, message: &M::Message) -> Result<Vec<u8>, CodecError>;

    /// Decodes a message. An error closes the connection that carried it.
    fn decode_message(&self, bytes: &[u8]) -> Result<M::Message, CodecError>;

    /// Encodes a record. An error ends the driver.
    fn encode_record(&self, record: &M::Record) -> Result<Vec<u8>, CodecError>;

    /// Decodes a record, which an earlier version of the program may have written. After an error, the driver does not start.
    fn decode_record(&self, bytes: &[u8]) -> Result<M::Record, CodecError>;
}

/// Encodes with serde, in the compact [postcard](https://postcard.jamesmunns.com) format.
///
/// The format has no field names. A type stays compatible with old logs and peers only if you add variants at the end of an enum, and
/// change nothing else. Some changes, such as from `u64` to `i64`, give wrong values without any error. serde's attributes
/// `flatten`, `untagged`, `tag` and `skip_serializing_if` do not work.
#[derive(Debug, Clone, Copy)]
pub struct Postcard;

impl<M> Codec<M> for Postcard
where
    M: Machine<Message: Serialize + DeserializeOwned, Record: Serialize + DeserializeOwned>,
{
    fn encode_message(&self, message: &M::Message) -> Result<Vec<u8>, CodecError> {
        Ok(postcard::to_vec(message)?)
    }

    fn decode_message(&self, bytes: &[u8]) -> Result<M::Message, CodecError> {
        decode_all(bytes)
    }

    fn encode_record(&self, record: &M::Record) -> Result<Vec<u8>, CodecError> {
        Ok(postcard::to_vec(record)?)
    }

    fn decode_record(&self, bytes: &[u8]) -> Result<M::Record, CodecError> {
        decode_all(bytes)
    }
}

/// Unused bytes mean that the writer had another type, so the decoded fields cannot be trusted.
fn decode_all<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    let (value, rest) = postcard::take_from_bytes(bytes)?;
    if !rest.is_empty() {
        return Err(format!("{} of {} bytes are left over", rest.len(), bytes.len()).into());
    }
    Ok(value)
}
