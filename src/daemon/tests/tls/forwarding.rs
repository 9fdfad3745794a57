//! Node `b` forwards or redirects to `a`, the owner of every scope.

use std::fs;
use std::io::{ErrorKind, Read as _, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use super::authority::{Authority, EXPIRED, LOOPBACK, VALID, copy};
use super::{MOVEMENTS, Node, PAYMENT, WRITE, command};
use crate::support::{Answer, PATIENCE, eventually, scratch};

fn forwarder(folder: &Path) -> Command {
    let mut command = command("b", folder);
    command.arg("--forward");
    command
}

fn pair(a: Command, mut b: Command) -> (Node, Node) {
    let a = Node::spawn(a);
    b.env("FIREDRILL_CLUSTER__SEED_PEERS", a.daemon.cluster.to_string());
    let b = Node::spawn(b);

    b.await_metric("cluster_members", 2);
    assert_eq!(b.curl(WRITE, "/netting/nodes", &["--insecure", "-d", r#"{"nodes": ["a"]}"#]).status, 200);
    (a, b)
}

#[track_caller]
fn assert_not_sent(answer: &Answer, why: &str) {
    assert_eq!(answer.json()["code"], "OWNER.UNREACHABLE", "{answer:?}");
    assert!(answer.body.contains(why), "{answer:?}");
}

#[tier::needs(curl, openssl, python)]
#[test]
fn a_payment_reaches_an_owner_whose_certificate_has_its_address() {
    let ca = Authority::new("address");
    let folder = ca.issue("both", LOOPBACK, VALID);
    let (a, b) = pair(command("a", &folder), forwarder(&folder));

    assert_eq!(b.pay().json()["seq"], 1);
    assert!(a.has_payment() && !b.has_payment());

    // An earlier release would send plain HTTP to the fact `http`.
    let members = a.inspect("/members").json();
    assert_eq!(members["members"][0]["facts"]["firedrill.https"], a.daemon.admin.to_string());
    assert!(members["members"][0]["facts"]["http"].is_null());
}

#[tier::needs(curl, openssl, python)]
#[test]
fn nothing_reaches_an_owner_with_a_wrong_or_expired_certificate() {
    let ca = Authority::new("wrong");
    let stranger = Authority::new("stranger");
    let own = ca.issue("b", "IP:127.0.0.1,DNS:nodes.test", VALID);

    for (folder, peer_name, why) in [
        (ca.issue("expired", LOOPBACK, EXPIRED), "", "certificate expired"),
        (ca.issue("address", "IP:127.0.0.2", VALID), "", "not valid for name"),
        (ca.issue("name", "IP:127.0.0.1,DNS:other.test", VALID), "nodes.test", "not valid for name"),
        (stranger.issue("a", LOOPBACK, VALID), "", "UnknownIssuer"),
    ] {
        let mut b = forwarder(&own);
        b.env("FIREDRILL_SERVER__TLS_PEER_NAME", peer_name);
        let (a, b) = pair(command("a", &folder), b);

        assert_not_sent(&b.pay(), why);
        assert!(!a.has_payment());
        // A second attempt in plain text would count, too.
        a.await_metric("tls_handshakes_failed_total", 1);
    }
}

#[tier::needs(curl, openssl, python)]
#[test]
fn a_server_that_answers_in_plain_text_or_not_at_all_gets_only_the_handshake() {
    const HANDSHAKE_RECORD: u8 = 22;

    let ca = Authority::new("downgrade");
    let folder = ca.issue("both", LOOPBACK, VALID);
    let mock = TcpListener::bind("127.0.0.1:0").unwrap();
    mock.set_nonblocking(true).unwrap();

    let mut a = command("a", &folder);
    a.env("FIREDRILL_CLUSTER__FACTS", format!("http={}", mock.local_addr().unwrap()));
    let (_a, b) = pair(a, forwarder(&folder));

    for (reply, why) in [("HTTP/1.1 400 Bad Request\r\n\r\n", "TLS handshake"), ("", "accepts no connection")]
    {
        std::thread::scope(|threads| {
            threads.spawn(|| assert_not_sent(&b.pay(), why));

            let (mut stream, _) = eventually("b connects", || mock.accept().ok());
            stream.set_nonblocking(false).unwrap();
            stream.set_read_timeout(Some(PATIENCE)).unwrap();
            stream.write_all(reply.as_bytes()).unwrap();

            let mut received = Vec::new();
            stream.read_to_end(&mut received).unwrap();
            assert_eq!(received[0], HANDSHAKE_RECORD);
            assert!(!String::from_utf8_lossy(&received).contains(PAYMENT));
        });
    }
    assert_eq!(mock.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[tier::needs(curl, openssl, python)]
#[test]
fn nodes_with_and_without_tls_do_not_forward_to_each_other() {
    let ca = Authority::new("mixed");
    let tls = ca.issue("tls", LOOPBACK, VALID);
    let plain = scratch("tls-mixed-plain");
    copy(&["ca.crt"], &tls, &plain);

    for (of_a, of_b, why) in [(&plain, &tls, "turn it on there"), (&tls, &plain, "turn it on here")] {
        let (a, b) = pair(command("a", of_a), forwarder(of_b));
        assert_not_sent(&b.pay(), why);
        assert!(!a.has_payment());
    }
}

#[tier::needs(curl, openssl, python)]
#[test]
fn a_redirect_is_to_https_if_either_node_has_tls() {
    let ca = Authority::new("redirect");
    let tls = ca.issue("tls", LOOPBACK, VALID);
    let plain = scratch("tls-redirect-plain");
    copy(&["ca.crt"], &tls, &plain);

    for (of_a, of_b, scheme) in [(&tls, &plain, "https"), (&plain, &tls, "https"), (&plain, &plain, "http")] {
        let (a, b) = pair(command("a", of_a), command("b", of_b));
        let address = a.daemon.admin.to_string();

        let answer = b.pay();
        assert_eq!(answer.status, 421);
        assert!(answer.head.contains(&format!("location: {scheme}://{address}{MOVEMENTS}")), "{answer:?}");
        assert_eq!(b.inspect("/netting/scopes/shop/owner").json()["address"], address);
    }
}

#[tier::needs(curl, openssl, python)]
#[test]
fn with_the_kubernetes_patches_an_owner_is_verified_by_the_name_of_the_service() {
    const PATCHES: [&str; 2] = [
        include_str!("../../../../deploy/kubernetes/patches/tls.yaml"),
        include_str!("../../../../deploy/kubernetes/patches/payment-tokens.yaml"),
    ];

    let ca = Authority::new("kubernetes");
    let patched = |mut command: Command| {
        fs::write(command.get_current_dir().unwrap().join("payment.tokens"), PAYMENT).unwrap();
        command.env_remove("FIREDRILL_SERVER__PAYMENT_TOKENS");

        for patch in PATCHES {
            let mount = patch.split("mountPath: ").nth(1).unwrap().split(',').next().unwrap();
            let entries = patch.lines().filter_map(|line| line.trim().strip_prefix("- { name: "));
            for (name, value) in
                entries.filter_map(|entry| entry.strip_suffix("\" }")?.split_once(", value: \""))
            {
                command.env(name, value.replace(mount, ".").replace("$(NAMESPACE)", "shop"));
            }
        }
        command
    };

    let a = command("a", &ca.issue("a", "DNS:firedrill.shop.svc", VALID));
    let b = forwarder(&ca.issue("b", "DNS:firedrill.shop.svc,IP:127.0.0.1", VALID));
    let (a, b) = pair(patched(a), patched(b));

    assert_eq!(b.pay().status, 200);
    assert!(a.has_payment());
}

#[tier::ci]
#[test]
fn a_ca_that_is_removed_is_no_longer_trusted_even_on_a_busy_connection() {
    let ca = Authority::new("new-ca");
    let of_a = Authority::new("old-ca").issue("a", LOOPBACK, VALID);
    let of_b = ca.issue("b", LOOPBACK, VALID);
    let [old, new] = [&of_a, &of_b].map(|folder| fs::read_to_string(folder.join("ca.crt")).unwrap());

    fs::write(of_b.join("ca.crt"), old + &new).unwrap();
    let (_a, b) = pair(command("a", &of_a), forwarder(&of_b));
    assert_eq!(b.pay().status, 200);

    fs::write(of_b.join("ca.crt"), new).unwrap();
    let refusal = eventually("b refuses the old CA", || {
        std::thread::sleep(std::time::Duration::from_millis(500));
        Some(b.pay()).filter(|answer| answer.status != 200)
    });
    assert_not_sent(&refusal, "UnknownIssuer");
}
