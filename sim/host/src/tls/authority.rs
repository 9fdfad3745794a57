//! The certificate authority of all drills, and the certificates that it issues to outside services.
//!
//! Certificates are valid from 1975 to 4096, so no date of a drill and no step of a clock invalidates them.

use std::sync::{Arc, LazyLock};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use firedrill_world::Seed;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyIdMethod,
    KeyUsagePurpose,
};
use rustls::sign::CertifiedKey;

use super::provider::KeyPair;

/// Where each host has the certificate of the authority, if its stack has an outside service.
pub(crate) const PATH: &str = "/run/drill-ca.pem";

const NAME: &str = "firedrill test authority";
/// RFC 7468, section 2.
const PEM_LINE_CHARS: usize = 64;

fn key_of(name: &str) -> KeyPair {
    KeyPair::draw(&mut Seed::from_u64(0).fork(name).rng())
}

/// Strict clients, such as Python 3.13, demand key identifiers and key usages.
fn complete(mut params: CertificateParams, name: &str, key: &KeyPair) -> CertificateParams {
    let identifier = xxhash_rust::xxh3::xxh3_64(&key.public);

    params.distinguished_name.push(DnType::CommonName, name);
    params.serial_number = Some(identifier.into());
    params.key_identifier_method = KeyIdMethod::PreSpecified(identifier.to_be_bytes().into());
    params.key_usages.push(KeyUsagePurpose::DigitalSignature);
    params
}

fn authority() -> (CertificateParams, KeyPair) {
    let key = key_of(NAME);

    let mut params = complete(CertificateParams::default(), NAME, &key);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages.push(KeyUsagePurpose::KeyCertSign);
    (params, key)
}

/// The certificate of the authority. It begins with a line break, so it can be appended to any bundle.
pub(crate) fn pem() -> &'static str {
    static PEM: LazyLock<String> = LazyLock::new(|| {
        let (params, key) = authority();
        let certificate = params.self_signed(&key).expect("its parameters are fixed");
        let encoded = BASE64_STANDARD.encode(certificate.der());

        let lines: Vec<_> = encoded.as_bytes().chunks(PEM_LINE_CHARS).map(String::from_utf8_lossy).collect();
        format!("\n-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n", lines.join("\n"))
    });
    &PEM
}

pub(super) fn certify(names: &[String]) -> Result<CertifiedKey, String> {
    let key = key_of(&names.join(" "));
    let for_names = CertificateParams::new(names).map_err(|error| error.to_string())?;

    let mut params = complete(for_names, "firedrill outside service", &key);
    params.is_ca = IsCa::ExplicitNoCa;
    params.use_authority_key_identifier_extension = true;
    params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);

    let (of_authority, signer) = authority();
    let certificate =
        params.signed_by(&key, &Issuer::new(of_authority, signer)).map_err(|error| error.to_string())?;
    Ok(CertifiedKey::new(vec![certificate.der().clone()], Arc::new(key)))
}

impl rcgen::PublicKeyData for KeyPair {
    fn der_bytes(&self) -> &[u8] {
        &self.public
    }

    fn algorithm(&self) -> &'static rcgen::SignatureAlgorithm {
        &rcgen::PKCS_ECDSA_P256_SHA256
    }
}

impl rcgen::SigningKey for KeyPair {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
        Ok(self.signature_of(message))
    }
}
