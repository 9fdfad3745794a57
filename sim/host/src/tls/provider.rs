//! The cryptography that needs random numbers, with those from a seed. The ciphers and hashes are those of rustls.
//!
//! ring takes keys and nonces only from the operating system, so the curve comes from the crate `p256`. Every TLS client has to
//! support that curve (RFC 8446, section 9.1), and its signatures are deterministic (RFC 6979).

use std::cell::RefCell;

use firedrill_world::{Rng, Seed};
use p256::ecdsa::signature::Signer as _;
use p256::ecdsa::{Signature, SigningKey};
use p256::{PublicKey, SecretKey};
use rustls::crypto::{
    ActiveKeyExchange, CryptoProvider, GetRandomFailed, SecureRandom, SharedSecret, SupportedKxGroup,
};
use rustls::{NamedGroup, PeerMisbehaved, SignatureAlgorithm, SignatureScheme};

thread_local! {
    /// The generator of the session whose handshake runs. A provider has only `'static` parts, so it cannot refer to a session.
    static RNG: RefCell<Rng> = RefCell::new(Seed::from_u64(0).rng());
}

#[expect(deprecated, reason = "ring lacks post-quantum key exchange, which a drill has no use for")]
pub(super) fn seeded() -> CryptoProvider {
    CryptoProvider {
        kx_groups: vec![&Seeded],
        secure_random: &Seeded,
        ..rustls::crypto::ring::default_provider()
    }
}

/// Lends a generator to the provider during `work`.
pub(super) fn with_rng<T>(rng: &mut Rng, work: impl FnOnce() -> T) -> T {
    RNG.with_borrow_mut(|lent| std::mem::swap(lent, rng));
    let result = work();
    RNG.with_borrow_mut(|lent| std::mem::swap(lent, rng));
    result
}

fn fill(rng: &mut Rng, bytes: &mut [u8]) {
    for chunk in bytes.chunks_mut(size_of::<u64>()) {
        chunk.copy_from_slice(&rng.u64().to_le_bytes()[..chunk.len()]);
    }
}

/// A private key, with its public key in the uncompressed form of SEC 1.
#[derive(Debug, Clone)]
pub(super) struct KeyPair {
    private: SigningKey,
    pub(super) public: Vec<u8>,
}

impl KeyPair {
    pub(super) fn draw(rng: &mut Rng) -> Self {
        // One number in four billion is beyond the order of the curve.
        let secret = loop {
            let mut bytes = [0; 32];
            fill(rng, &mut bytes);
            if let Ok(secret) = SecretKey::from_slice(&bytes) {
                break secret;
            }
        };

        let private = SigningKey::from(secret);
        let public = private.verifying_key().to_sec1_bytes().into_vec();
        Self { private, public }
    }

    /// In DER, which both certificates and TLS use.
    pub(super) fn signature_of(&self, message: &[u8]) -> Vec<u8> {
        let signature: Signature = self.private.sign(message);
        signature.to_der().as_bytes().to_vec()
    }
}

#[derive(Debug)]
struct Seeded;

impl SecureRandom for Seeded {
    fn fill(&self, bytes: &mut [u8]) -> Result<(), GetRandomFailed> {
        RNG.with_borrow_mut(|rng| fill(rng, bytes));
        Ok(())
    }
}

impl SupportedKxGroup for Seeded {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, rustls::Error> {
        Ok(Box::new(RNG.with_borrow_mut(KeyPair::draw)))
    }

    fn name(&self) -> NamedGroup {
        NamedGroup::secp256r1
    }
}

impl ActiveKeyExchange for KeyPair {
    fn complete(self: Box<Self>, peer: &[u8]) -> Result<SharedSecret, rustls::Error> {
        let peer = PublicKey::from_sec1_bytes(peer).map_err(|_| PeerMisbehaved::InvalidKeyShare)?;
        let shared = p256::ecdh::diffie_hellman(self.private.as_nonzero_scalar(), peer.as_affine());

        Ok(SharedSecret::from(&shared.raw_secret_bytes()[..]))
    }

    fn pub_key(&self) -> &[u8] {
        &self.public
    }

    fn group(&self) -> NamedGroup {
        NamedGroup::secp256r1
    }
}

impl rustls::sign::SigningKey for KeyPair {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn rustls::sign::Signer>> {
        if offered.contains(&SignatureScheme::ECDSA_NISTP256_SHA256) {
            Some(Box::new(self.clone()))
        } else {
            None
        }
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::ECDSA
    }
}

impl rustls::sign::Signer for KeyPair {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rustls::Error> {
        Ok(self.signature_of(message))
    }

    fn scheme(&self) -> SignatureScheme {
        SignatureScheme::ECDSA_NISTP256_SHA256
    }
}
