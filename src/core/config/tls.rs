//! The `tls_` keys of `[server]`.
//!
//! Invariant: an incomplete set of TLS keys is an error, and never means plain HTTP.
//!
//! Absent: reading the files. The daemon does that.

use alloc::format;
use alloc::string::String;

use super::keys::{Differing, Key, Kind};
use super::read::{Reader, Slot};
use super::{Problem, value};

pub(super) const CERT_FILE: Key = Key {
    section: "server",
    name: "tls_cert_file",
    kind: Kind::FilePath,
    default: None,
    rule: "a PEM file with the node's certificate, then any intermediates; needs tls_key_file",
    doc: "Turns TLS on: firedrilld then serves and forwards only HTTPS. The TLS files are read again every 10 seconds. \
          If they are invalid, the node keeps the previous ones and reports it.",
    differing: Differing::Compared("Nodes with and without TLS do not forward to each other."),
};

pub(super) const KEY_FILE: Key = Key {
    section: "server",
    name: "tls_key_file",
    kind: Kind::FilePath,
    default: None,
    rule: "a PEM file with an unencrypted RSA, ECDSA or Ed25519 key; needs tls_cert_file",
    doc: "The private key of the certificate in `tls_cert_file`. Both may be in the same file.",
    differing: Differing::Own,
};

pub(super) const CA_FILE: Key = Key {
    section: "server",
    name: "tls_ca_file",
    kind: Kind::FilePath,
    default: None,
    rule: "a PEM file with CA certificates; required for --forward with TLS",
    doc: "The certificate authorities of all nodes, including this one. Forwarding trusts no others. For a public CA, \
          name the system's bundle, such as /etc/ssl/certs/ca-certificates.crt.",
    differing: Differing::Compared("A node does not forward to an owner whose CA it lacks."),
};

pub(super) const PEER_NAME: Key = Key {
    section: "server",
    name: "tls_peer_name",
    kind: Kind::Text,
    default: None,
    rule: "a DNS name that is in the certificate of every node",
    doc: "The name that forwarding requires in the owner's certificate. It is never resolved. Without it, the \
          certificate must have the owner's IP address, so set it where addresses change, as on Kubernetes.",
    differing: Differing::Compared("A node does not forward to an owner whose certificate lacks the name."),
};

/// The `tls_` keys of `[server]`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct TlsConfig {
    /// The PEM file with the node's certificate chain.
    pub cert_file: String,
    /// The PEM file with its private key.
    pub key_file: String,
    /// The PEM file with the certificate authorities of all nodes.
    pub ca_file: Option<String>,
    /// The name to verify in a peer's certificate, instead of its IP address.
    pub peer_name: Option<String>,
}

impl TlsConfig {
    pub(super) fn read(reader: &mut Reader<'_>) -> Slot<Self> {
        let cert_file = reader.slot(&CERT_FILE, value::file_path);
        let key_file = reader.slot(&KEY_FILE, value::file_path);
        let ca_file = reader.slot(&CA_FILE, value::file_path);
        let peer_name = reader.slot(&PEER_NAME, value::certificate_name);

        for (key, slot, needed_key, needed_slot) in [
            (CERT_FILE, &cert_file, KEY_FILE, &key_file),
            (KEY_FILE, &key_file, CERT_FILE, &cert_file),
            (CA_FILE, &ca_file, CERT_FILE, &cert_file),
            (PEER_NAME, &peer_name, CERT_FILE, &cert_file),
        ] {
            let (Slot::Set(_, place), Slot::Unset) = (slot, needed_slot) else { continue };
            reader.problems.push(Problem {
                key: key.path(),
                place: place.clone(),
                message: format!("{} is set, but TLS also needs {}", key.path(), needed_key.path()),
                help: Some(format!("set {}, or remove all tls_ keys to serve plain HTTP", needed_key.name)),
            });
        }

        match (cert_file, key_file) {
            (Slot::Set(cert_file, place), Slot::Set(key_file, _)) => Slot::Set(
                Self { cert_file, key_file, ca_file: ca_file.some(), peer_name: peer_name.some() },
                place,
            ),
            (Slot::Unset, Slot::Unset) => Slot::Unset,
            _ => Slot::Broken,
        }
    }
}
