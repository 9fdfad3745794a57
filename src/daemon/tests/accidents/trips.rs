//! Statements that go to the database together: how many round trips a payment takes, and that its values arrive unchanged.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{self, Sender};

use firedrill_core::id::NodeId;
use firedrill_core::netting::names::{Account, Scope, SessionId};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Accounts, Request, contract};

use super::Node;
use crate::altered::inspect;
use crate::ledger::{ask, pay, wall};
use crate::support::{Backend, eventually};

/// Passes a client's messages on, and reports the round trips of each transaction that commits, with the values that it bound.
fn relay(
    mut client: TcpStream,
    mut server: TcpStream,
    transactions: &Sender<(usize, String)>,
) -> io::Result<()> {
    let (mut trips, mut sent) = (0, String::new());

    // Only the first message has no byte for its type.
    let mut head = vec![0; 4];
    loop {
        client.read_exact(&mut head)?;
        let length = u32::from_be_bytes(*head.last_chunk().unwrap());
        let mut body = vec![0; length as usize - 4];
        client.read_exact(&mut body)?;

        let text = String::from_utf8_lossy(&body);
        if text.starts_with("BEGIN") {
            (trips, sent) = (0, String::new());
        }
        if head[0] == b'B' {
            sent.push_str(&text);
        }

        // A client waits for the server after a simple query, and after a Sync.
        trips += usize::from(matches!(head[0], b'Q' | b'S'));
        if text.ends_with("COMMIT\0") {
            let _test_has_ended = transactions.send((trips, sent.clone()));
        }

        server.write_all(&[head, body].concat())?;
        head = vec![0; 5];
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_transfer_and_a_movement_take_five_round_trips_each() {
    let node = Node::on(Backend::Postgres, "trips").await.with("NETTING__TAKEOVER_AFTER_MS", "5000");
    let mut node = node.with("NETTING__SWEEP__SETTLE_OLDER_THAN_MS", "120000");
    let server = node.url.split(['@', '/']).nth(3).unwrap().to_owned();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let separator = if node.url.contains('?') { '&' } else { '?' };
    node.url = node.url.replace(&server, &listener.local_addr().unwrap().to_string());
    node.url.push_str(&format!("{separator}sslmode=disable"));

    let (sender, transactions) = mpsc::channel();
    std::thread::spawn(move || {
        for client in listener.incoming().map(Result::unwrap) {
            let server = TcpStream::connect(&server).unwrap();
            client.set_nodelay(true).unwrap();
            server.set_nodelay(true).unwrap();
            let (mut from, mut to) = (server.try_clone().unwrap(), client.try_clone().unwrap());
            let sender = sender.clone();
            std::thread::spawn(move || io::copy(&mut from, &mut to));
            std::thread::spawn(move || relay(client, server, &sender));
        }
    });

    let daemon = node.start();
    eventually("it is ready", || (daemon.get("/health/ready").status == 200).then_some(()));
    for wallet in ["wallet:ann", "wallet:bob"] {
        assert_eq!(super::fund(&daemon, wallet), "posted");
    }

    for (name, path) in [("transfer", "/netting/transfers"), ("movement", "/netting/scopes/s/movements")] {
        for number in 0..10 {
            let payment = super::pay(&format!("counted-{name}-{number}"), "wallet:ann", "wallet:bob", 1);
            assert_eq!(daemon.post_json(path, &payment).status, 200);
        }

        // The first payments on a connection also prepare their statements.
        let own = transactions.try_iter().filter(|(_, sent)| sent.contains(&format!("counted-{name}")));
        assert_eq!(own.map(|(trips, _)| trips).min(), Some(5), "{name}");
    }
}

#[tier::each_store]
#[tokio::test]
async fn names_that_look_like_sql_or_arrays_are_stored_as_they_are_under_any_settings(backend: Backend) {
    const NAMES: [&str; 12] = [
        "'",
        "''",
        "\\",
        "\\'",
        "\"",
        "\\\"",
        "NULL",
        "{a,b}",
        " $1 ? ",
        "');COMMIT;--",
        "\\x41\\n",
        "é'¿\\𝄞",
    ];

    // Each changes how PostgreSQL reads statements, or reads or writes values.
    const SETTINGS: [&str; 12] = [
        "array_nulls = off",
        "backslash_quote = off",
        "bytea_output = escape",
        "client_encoding = SJIS",
        "DateStyle = German",
        "default_transaction_isolation = serializable",
        "exit_on_error = on",
        "extra_float_digits = -15",
        "quote_all_identifiers = on",
        "standard_conforming_strings = off",
        "TimeZone = 'Pacific/Chatham'",
        "transform_null_equals = on",
    ];

    let node = Node::on(backend, "quoting").await;
    if node.file().is_none() {
        for setting in SETTINGS {
            node.backdoor().await.write(&format!("ALTER DATABASE accidents_quoting SET {setting}")).await;
        }
    }
    let ledger = node.ledger().await;
    let mut memory = LedgerState::default();

    for name in NAMES {
        let wallet = format!("wallet:{name}");
        let scope = Scope::new(name).unwrap();
        let session = SessionId::of(&scope, 1, 1);
        let deposit = Request::Transfer(pay(name, "external:bank", &wallet, 100));
        // Few rows are listed one by one, and more go as arrays.
        let accept = |names: &[&str]| {
            let movements = names.iter().map(|key| pay(key, &wallet, &format!("wallet:to {key}"), 1));
            Request::Accept { session: session.clone(), movements: movements.collect() }
        };

        for request in [
            deposit.clone(),
            deposit,
            Request::Open { session: session.clone(), scope, node: NodeId::new("a").unwrap() },
            accept(&[name]),
            accept(&NAMES),
            accept(&NAMES),
            Request::Balances(Accounts::Named(vec![Account::new(&wallet).unwrap()])),
        ] {
            let expected = memory.handle(wall(), &request);
            let told = ask(&ledger, &request).await;
            assert!(
                contract::agree(&expected, &told),
                "{request:?}\nis answered  {told:?}\ninstead of   {expected:?}"
            );
        }
    }
    assert_eq!(inspect(&ledger).await, [""; 0]);
}
