//! Against the client of rustls, with the cryptography of ring and the verifier of webpki.

use proptest::prelude::*;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::{ClientConfig, ClientConnection, RootCertStore, SupportedProtocolVersion, version};

use super::*;

const NAME: &str = "api.pay.example";

fn acceptor() -> Acceptor {
    Acceptor::new(&[NAME.to_owned()]).unwrap()
}

#[expect(deprecated, reason = "ring lacks post-quantum key exchange")]
fn of_ring() -> rustls::crypto::CryptoProvider {
    rustls::crypto::ring::default_provider()
}

fn client(name: &str, version: &'static SupportedProtocolVersion) -> ClientConnection {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_slice(authority::pem().as_bytes()).unwrap()).unwrap();

    let config = ClientConfig::builder_with_provider(Arc::new(of_ring()))
        .with_protocol_versions(&[version])
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    ClientConnection::new(Arc::new(config), name.to_owned().try_into().unwrap()).unwrap()
}

/// What each side has sent, flight by flight, and the plaintext that the server has received.
#[derive(Default)]
struct Conversation {
    of_client: Vec<Vec<u8>>,
    of_server: Vec<u8>,
    plaintext: Vec<u8>,
}

fn converse(client: &mut ClientConnection, server: &mut Session) -> Result<Conversation, Failure> {
    let mut conversation = Conversation::default();
    client.writer().write_all(b"ping").unwrap();
    server.encrypt(b"pong");

    while client.wants_write() {
        let mut flight = Vec::new();
        client.write_tls(&mut flight).unwrap();
        server.decrypt(&flight, &mut conversation.plaintext)?;
        conversation.of_client.push(flight);

        let mut reply = Vec::new();
        server.take_output(&mut reply);
        conversation.of_server.extend(&reply);
        if !reply.is_empty() {
            client.read_tls(&mut &reply[..]).unwrap();
            let _alert_follows = client.process_new_packets();
        }
    }
    Ok(conversation)
}

#[test]
fn both_versions_work_and_repeat_with_their_seed() {
    for version in [&version::TLS12, &version::TLS13] {
        let mut client = client(NAME, version);
        let conversation = converse(&mut client, &mut acceptor().accept(7)).unwrap();

        let mut answer = [0; 4];
        client.reader().read_exact(&mut answer).unwrap();
        assert_eq!((&conversation.plaintext[..], &answer), (&b"ping"[..], b"pong"));

        let replay = |seed| {
            let mut server = acceptor().accept(seed);
            let mut sent = Vec::new();
            server.encrypt(b"pong");
            for flight in &conversation.of_client {
                let _fails_with_another_seed = server.decrypt(flight, &mut Vec::new());
                server.take_output(&mut sent);
            }
            sent
        };
        assert_eq!(replay(7), conversation.of_server);
        assert_ne!(replay(8), conversation.of_server);
    }
}

#[test]
fn a_client_that_expects_another_name_is_reported() {
    let conversation = converse(&mut client("other.example", &version::TLS13), &mut acceptor().accept(7));
    assert_eq!(conversation.err(), Some(Failure::Rejected));
}

proptest! {
    #[test]
    fn a_damaged_handshake_gives_no_plaintext(position in 0..150_usize, byte: u8, rest in prop::collection::vec(any::<u8>(), 0..9_000)) {
        static ACCEPTOR: std::sync::LazyLock<Acceptor> = std::sync::LazyLock::new(acceptor);

        let mut hello = Vec::new();
        client(NAME, &version::TLS13).write_tls(&mut hello).unwrap();
        hello[position] = byte;
        hello.extend(rest);

        let mut plaintext = Vec::new();
        let _may_fail = ACCEPTOR.accept(7).decrypt(&hello, &mut plaintext);
        prop_assert!(plaintext.is_empty());
    }
}
