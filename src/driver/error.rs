//! Why a driver does not start, or ends.

use std::io;
use std::path::PathBuf;

use crate::codec::CodecError;

/// Why a driver does not start, or ends. No error loses a record that was reported as durable.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The configuration is invalid.
    #[error("{0}")]
    Config(String),

    /// The node cannot listen for its peers.
    #[error(
        "cannot listen on {address}: {error}; check that this machine has the address, and that no other process uses the port"
    )]
    #[non_exhaustive]
    Listen {
        /// The address, as configured.
        address: String,
        /// The error of the network.
        error: io::Error,
    },

    /// Another process has the directory open.
    #[error("another process uses {}; stop it, or give each node a directory of its own", .0.display())]
    Locked(PathBuf),

    /// A file operation has failed.
    #[error("cannot {operation} {}: {error}; check the disk's free space and permissions, then start again", path.display())]
    #[non_exhaustive]
    Disk {
        /// The operation, as a verb.
        operation: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the disk.
        error: io::Error,
    },

    /// An `fsync` has failed, so the disk may lack the last records. The machine was not told that they are durable.
    #[error("cannot sync {}: {error}; check the disk, then start again, which recovers the log", path.display())]
    #[non_exhaustive]
    Sync {
        /// The file or directory.
        path: PathBuf,
        /// The error of the disk.
        error: io::Error,
    },

    /// The log has damage that no crash explains. The driver has not changed it.
    ///
    /// A crash can only leave the last write short, or with sectors of zeros. Damage of that same form at the end of the log, such as
    /// a truncation, cannot be told from a crash.
    #[error(
        "{} is damaged at byte {offset}: {reason}. No crash explains that, and records would be lost; restore the file, or \
         replace this node in a way that your protocol allows",
        path.display()
    )]
    #[non_exhaustive]
    Damaged {
        /// The log.
        path: PathBuf,
        /// Where the damaged part begins.
        offset: usize,
        /// What is wrong there.
        reason: &'static str,
    },

    /// The log has a format that this version does not know.
    #[error("{} has format version {version}, which this firedrill-driver cannot read; run the newer program that wrote it", path.display())]
    #[non_exhaustive]
    Version {
        /// The log.
        path: PathBuf,
        /// The version in its header.
        version: u32,
    },

    /// The log belongs to another node, or to this one at another position among the peers.
    #[error(
        "{} belongs to the node `{name}` at position {position} of the peers, counted from 0; start that node with it, and keep \
         the order of the peers",
        path.display()
    )]
    #[non_exhaustive]
    OtherNode {
        /// The log.
        path: PathBuf,
        /// The name in its header.
        name: String,
        /// The position in its header.
        position: u32,
    },

    /// A record in the log cannot be decoded. The driver has not changed the log.
    #[error(
        "cannot decode record {index} of {}: {error}; its checksum is right, so keep the type `Record` compatible with the program \
         that wrote it",
        path.display()
    )]
    #[non_exhaustive]
    Decode {
        /// The log.
        path: PathBuf,
        /// The position of the record, from 0.
        index: usize,
        /// The error of the codec.
        error: CodecError,
    },

    /// A record of the machine cannot be encoded.
    #[error("cannot encode a record: {0}; use a codec that supports the type `Record`")]
    Encode(CodecError),

    /// The operating system gives no random numbers.
    #[error("cannot get a seed from the operating system: {0}")]
    Seed(io::Error),
}
