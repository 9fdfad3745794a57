//! The server's side of TLS for outside services, on rustls. Equal seeds and inputs give equal bytes.
//!
//! Invariant: anybody can compute these keys. They stay in memory, and only the programs of a drill trust their [authority].
//!
//! Absent: ALPN, so that clients speak HTTP/1.1; session resumption, which would be state; client certificates.

pub(crate) mod authority;
mod provider;

use std::io::{Read as _, Write as _};
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;

use firedrill_world::{Rng, Seed};
use rustls::server::NoServerSessionStorage;
use rustls::sign::SingleCertAndKey;
use rustls::{ServerConfig, ServerConnection};

use self::provider::with_rng;

/// The first byte that a client sends: the type of a handshake record.
pub(crate) const FIRST_BYTE: u8 = 0x16;

/// Accepts connections with a certificate for some host names.
#[derive(Debug, Clone)]
pub(crate) struct Acceptor(Arc<ServerConfig>);

// The released `Config` is unwind safe and contains an acceptor. The trait objects in a `ServerConfig` hide
// that ours are immutable.
impl UnwindSafe for Acceptor {}
impl RefUnwindSafe for Acceptor {}

/// One connection, without I/O.
pub(crate) struct Session {
    connection: ServerConnection,
    rng: Rng,
    has_ended: bool,
}

/// Why a connection cannot go on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Failure {
    /// The client has sent an alert during the handshake, as it does if it does not trust the certificate.
    Rejected,
    /// What rustls says of anything else.
    Protocol(String),
}

impl Acceptor {
    /// # Errors
    /// If a name cannot be in a certificate.
    pub(crate) fn new(names: &[String]) -> Result<Self, String> {
        let certified = authority::certify(names)?;

        let mut config = ServerConfig::builder_with_provider(Arc::new(provider::seeded()))
            .with_safe_default_protocol_versions()
            .expect("the provider has cipher suites for both versions")
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(SingleCertAndKey::from(certified)));
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;

        Ok(Self(Arc::new(config)))
    }

    pub(crate) fn accept(&self, seed: u64) -> Session {
        let mut connection = ServerConnection::new(Arc::clone(&self.0)).expect("the configuration is fixed");
        // The caller limits how much it sends at once.
        connection.set_buffer_limit(None);

        Session { connection, rng: Seed::from_u64(seed).rng(), has_ended: false }
    }
}

impl Session {
    /// Takes bytes from the client, and appends their plaintext.
    ///
    /// # Errors
    /// The connection is of no further use, and [`Self::take_output`] may have an alert.
    pub(crate) fn decrypt(&mut self, mut bytes: &[u8], plaintext: &mut Vec<u8>) -> Result<(), Failure> {
        while !bytes.is_empty() && !self.has_ended {
            self.connection.read_tls(&mut bytes).map_err(|error| Failure::Protocol(error.to_string()))?;

            let processed = with_rng(&mut self.rng, || self.connection.process_new_packets());
            let state = processed.map_err(|error| self.failure(&error))?;
            self.has_ended = state.peer_has_closed();

            let start = plaintext.len();
            plaintext.resize(start + state.plaintext_bytes_to_read(), 0);
            self.connection
                .reader()
                .read_exact(&mut plaintext[start..])
                .expect("rustls has counted these bytes");
        }
        Ok(())
    }

    fn failure(&self, error: &rustls::Error) -> Failure {
        // OpenSSL does not encrypt the alert for a certificate that it rejects, although TLS 1.3 has keys by then.
        let is_alert = matches!(error, rustls::Error::AlertReceived(_) | rustls::Error::DecryptError);

        if is_alert && self.connection.is_handshaking() {
            Failure::Rejected
        } else {
            Failure::Protocol(error.to_string())
        }
    }

    /// Whether the client has sent `close_notify`.
    pub(crate) const fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// What is written during the handshake is sent after it.
    pub(crate) fn encrypt(&mut self, plaintext: &[u8]) {
        self.connection.writer().write_all(plaintext).expect("the buffer has no limit");
    }

    pub(crate) fn send_close_notify(&mut self) {
        self.connection.send_close_notify();
    }

    /// Appends the bytes for the client.
    pub(crate) fn take_output(&mut self, bytes: &mut Vec<u8>) {
        while self.connection.wants_write() {
            self.connection.write_tls(bytes).expect("a vector takes all bytes");
        }
    }
}

#[cfg(test)]
mod tests;
