//! Registers on the crate `raft`, as a library that depends on nothing of the testbed.

mod codec;
mod peer;

pub use codec::Protobuf;
pub use peer::{Ask, Peer, Told};
