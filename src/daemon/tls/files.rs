//! Reads the PEM files of `[server]` into configurations of rustls, and explains what is wrong with them.
//!
//! Invariant: no message quotes a file, since any of them may contain the private key.

use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::TlsConfig;
use firedrill_runtime::refusal;
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, Error, RootCertStore, ServerConfig};
use tokio_rustls::TlsAcceptor;

use crate::forward::{Client, Misrouted};

const CERT_FILE: &str = "tls_cert_file";
const KEY_FILE: &str = "tls_key_file";
const CA_FILE: &str = "tls_ca_file";
const PEER_NAME: &str = "tls_peer_name";

/// Why a TLS setting or its file cannot be used.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("[server] {key}: {problem}; {help}")]
pub struct TlsError {
    key: &'static str,
    problem: String,
    help: &'static str,
}

/// One reading of the files. The key belongs to the certificate.
pub(super) struct Loaded {
    pub(super) acceptor: TlsAcceptor,
    pub(super) client: Client,
    /// When the node's certificate is valid, in Unix time.
    pub(super) validity_s: RangeInclusive<u64>,
    /// The node's certificate, then its intermediates.
    chain: Vec<CertificateDer<'static>>,
    /// Empty without `tls_ca_file`.
    authorities: Arc<RootCertStore>,
    /// When the CAs that vouch for the certificate are valid. Empty if no file has one.
    issuer_validities_s: Vec<RangeInclusive<u64>>,
    peer_name: Option<ServerName<'static>>,
}

impl Loaded {
    pub(super) fn read(options: &TlsConfig, misrouted: Misrouted) -> Result<Self, TlsError> {
        let chain = certificates(CERT_FILE, &options.cert_file)?;
        let validity_s = validity_s(&chain[0]).ok_or_else(|| TlsError {
            key: CERT_FILE,
            problem: format!("{} does not begin with a valid X.509 version 3 certificate", options.cert_file),
            help: "issue one that has a subjectAltName",
        })?;
        let acceptor = acceptor(options, chain.clone())?;

        let trusted = trusted_certificates(options, misrouted)?;
        let authorities = Arc::new(authorities(options, &trusted)?);
        let issuer_validities_s = issuer_validities_s(&chain, &trusted, &validity_s);
        let peer_name = options.peer_name.as_deref().map(peer_name).transpose()?;
        let client = Client::tls(client_config(&authorities), peer_name.clone());

        Ok(Self { acceptor, client, validity_s, chain, authorities, issuer_validities_s, peer_name })
    }

    /// Checks the certificate as a peer with the same settings would, if it forwards to this node at `address`.
    pub(super) fn verify(&self, options: &TlsConfig, address: Option<IpAddr>) -> Result<(), TlsError> {
        let refuse = |problem: &str, help| {
            let problem = format!("the certificate in {} {problem}", options.cert_file);
            Err(TlsError { key: CERT_FILE, problem, help })
        };

        let now = UnixTime::now();
        if now.as_secs() < *self.validity_s.start() {
            return refuse("is not valid yet", "wait, or correct this machine's clock");
        }
        if now.as_secs() > *self.validity_s.end() {
            return refuse("has expired", "renew it, or correct this machine's clock");
        }

        let own = ParsedCertificate::try_from(&self.chain[0]).expect("`read` has parsed it");
        if let Some(name) = &self.peer_name.clone().or(address.map(ServerName::from))
            && verify_server_name(&own, name).is_err()
        {
            let problem = format!("is not valid for {}", name.to_str());
            return refuse(
                &problem,
                "add that name to its subjectAltName, or set tls_peer_name to one that it has",
            );
        }

        if let Some(ca_file) = &options.ca_file
            && let Err(why) = verify_chain(&own, &self.chain[1..], &self.authorities, now)
        {
            return refuse(
                &format!("cannot be verified with {ca_file} ({why})"),
                "use a server certificate that is not itself a CA, append its intermediates, and add its CA to tls_ca_file",
            );
        }
        Ok(())
    }

    /// Checks the dates of the CA. Peers ignore those of a CA that they trust, but OpenSSL and most other clients do not.
    pub(super) fn verify_issuer(&self, options: &TlsConfig) -> Result<(), TlsError> {
        let now_s = UnixTime::now().as_secs();
        let Some(expiry_s) = self.issuer_expiry_s() else { return Ok(()) };
        if self.issuer_validities_s.iter().any(|validity_s| validity_s.contains(&now_s)) {
            return Ok(());
        }

        let state = if now_s > expiry_s { "has expired" } else { "is not valid yet" };
        Err(TlsError {
            key: if options.ca_file.is_some() { CA_FILE } else { CERT_FILE },
            problem: format!(
                "the CA of the certificate in {} {state}, so clients refuse this node",
                options.cert_file
            ),
            help: "renew or replace the CA, or correct this machine's clock",
        })
    }

    /// When the last CA that vouches for the certificate expires.
    pub(super) fn issuer_expiry_s(&self) -> Option<u64> {
        self.issuer_validities_s.iter().map(|validity_s| *validity_s.end()).max()
    }

    /// Equal certificates imply equal keys.
    pub(super) fn has_certificates_of(&self, other: &Self) -> bool {
        // A CA that was renewed with its old key is the same trust anchor.
        self.chain == other.chain
            && self.authorities.roots == other.authorities.roots
            && self.issuer_validities_s == other.issuer_validities_s
    }
}

fn acceptor(options: &TlsConfig, chain: Vec<CertificateDer<'static>>) -> Result<TlsAcceptor, TlsError> {
    let TlsConfig { cert_file, key_file, .. } = options;
    let unusable = || TlsError {
        key: KEY_FILE,
        problem: format!("{key_file} has no usable private key"),
        help: "use an unencrypted key in PEM format: RSA with 2048 to 4096 bits, ECDSA P-256 or P-384, or Ed25519",
    };
    let key = PrivateKeyDer::from_pem_slice(&read(KEY_FILE, key_file)?).map_err(|_| unusable())?;

    let builder = ServerConfig::builder_with_provider(Arc::new(provider()))
        .with_safe_default_protocol_versions()
        .expect("ring supports TLS 1.2 and 1.3")
        .with_no_client_auth();
    match builder.with_single_cert(chain, key) {
        Ok(config) => Ok(TlsAcceptor::from(Arc::new(config))),
        Err(Error::InconsistentKeys(_)) => Err(TlsError {
            key: KEY_FILE,
            problem: format!("{key_file} is not the key of the first certificate in {cert_file}"),
            help: "replace both files, and put the node's certificate before any intermediates",
        }),
        Err(_) => Err(unusable()),
    }
}

fn client_config(authorities: &Arc<RootCertStore>) -> ClientConfig {
    let mut config = ClientConfig::builder_with_provider(Arc::new(provider()))
        .with_safe_default_protocol_versions()
        .expect("ring supports TLS 1.2 and 1.3")
        .with_root_certificates(Arc::clone(authorities))
        .with_no_client_auth();

    // A resumed session skips verification, and so would accept a certificate that has expired since.
    config.resumption = Resumption::disabled();
    config
}

/// The content of `tls_ca_file`; empty without that setting.
fn trusted_certificates(
    options: &TlsConfig,
    misrouted: Misrouted,
) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    match (&options.ca_file, misrouted) {
        (Some(path), _) => certificates(CA_FILE, path),
        (None, Misrouted::Refuse) => Ok(Vec::new()),
        (None, Misrouted::Forward) => {
            Err(invalid_ca_file("it is not set, so --forward cannot verify any peer".to_owned()))
        }
    }
}

fn authorities(options: &TlsConfig, trusted: &[CertificateDer<'static>]) -> Result<RootCertStore, TlsError> {
    let path = options.ca_file.as_deref().unwrap_or_default();

    let mut store = RootCertStore::empty();
    for (number, certificate) in (1..).zip(trusted) {
        let damaged = |_| invalid_ca_file(format!("certificate {number} in {path} is damaged"));
        store.add(certificate.clone()).map_err(damaged)?;
    }
    Ok(store)
}

fn invalid_ca_file(problem: String) -> TlsError {
    TlsError { key: CA_FILE, problem, help: "name a PEM file with the CAs of all nodes" }
}

/// The dates of each trusted CA to which the chain leads. Without trusted CAs, those of the certificate's issuer in the chain.
fn issuer_validities_s(
    chain: &[CertificateDer<'static>],
    trusted: &[CertificateDer<'static>],
    own_validity_s: &RangeInclusive<u64>,
) -> Vec<RangeInclusive<u64>> {
    let own = ParsedCertificate::try_from(&chain[0]).expect("its dates have been read");
    let (candidates, intermediates) =
        if trusted.is_empty() { (&chain[1..], &[][..]) } else { (trusted, &chain[1..]) };

    // `verify` reports the certificate's own dates, so they must not hide its CA here.
    let time_s = UnixTime::now().as_secs().min(*own_validity_s.end()).max(*own_validity_s.start());
    let time = UnixTime::since_unix_epoch(Duration::from_secs(time_s));

    let vouches = |candidate: &&CertificateDer<'static>| {
        let mut anchor = RootCertStore::empty();
        anchor.add((*candidate).clone()).is_ok() && verify_chain(&own, intermediates, &anchor, time).is_ok()
    };
    candidates.iter().filter(vouches).filter_map(validity_s).collect()
}

fn peer_name(name: &str) -> Result<ServerName<'static>, TlsError> {
    ServerName::try_from(name.to_owned()).map_err(|_| TlsError {
        key: PEER_NAME,
        problem: format!("{name:?} is not a DNS name"),
        help: "write a name such as firedrill.internal, without scheme, port or wildcard",
    })
}

/// The certificates of a file: at least one.
fn certificates(key: &'static str, path: &str) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let bytes = read(key, path)?;

    let problem = match CertificateDer::pem_slice_iter(&bytes).collect::<Result<Vec<_>, _>>() {
        Ok(certificates) if !certificates.is_empty() => return Ok(certificates),
        Ok(_) => format!("{path} has no certificate"),
        Err(_) => format!("{path} is truncated or damaged"),
    };
    Err(TlsError {
        key,
        problem,
        help: "use PEM format, with the lines BEGIN CERTIFICATE and END CERTIFICATE",
    })
}

fn read(key: &'static str, path: &str) -> Result<Vec<u8>, TlsError> {
    std::fs::read(path).map_err(|why| TlsError {
        key,
        problem: refusal::reading(Path::new(path), &why),
        help: "name a file that the node's user can read",
    })
}

/// None if the certificate is malformed.
fn validity_s(certificate: &CertificateDer<'_>) -> Option<RangeInclusive<u64>> {
    let parsed = ParsedCertificate::try_from(certificate).ok()?;

    // rustls shows the dates only in its errors, and checks them before the issuer. That saves a second X.509 parser.
    let error_at = |seconds| {
        let time = UnixTime::since_unix_epoch(Duration::from_secs(seconds));
        let verified = verify_chain(&parsed, &[], &RootCertStore::empty(), time);
        if let Err(Error::InvalidCertificate(why)) = verified { Some(why) } else { None }
    };

    let first = match error_at(0) {
        Some(CertificateError::NotValidYetContext { not_before, .. }) => not_before.as_secs(),
        Some(_) | None => 0,
    };
    let CertificateError::ExpiredContext { not_after, .. } = error_at(u64::MAX)? else { return None };
    Some(first..=not_after.as_secs())
}

fn verify_chain(
    own: &ParsedCertificate<'_>,
    intermediates: &[CertificateDer<'_>],
    authorities: &RootCertStore,
    time: UnixTime,
) -> Result<(), Error> {
    let algorithms = provider().signature_verification_algorithms.all;
    verify_server_cert_signed_by_trust_anchor(own, authorities, intermediates, time, algorithms)
}

/// Explicit, because rustls has no default in a program that links a second provider.
#[expect(
    deprecated,
    reason = "ring lacks post-quantum key exchange, but sqlx links it, and aws-lc would slow the build"
)]
fn provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}
