//! One node: its clients, its files and its limits.

use std::collections::BTreeMap;
use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::Command;

use firedrill_core::config::Config;
use firedrill_runtime::StartError;

use super::authority::{Authority, EXPIRED, FUTURE, LOOPBACK, VALID, VALID_UNTIL_S, copy};
use super::{DEPOSIT, Node, PAYMENT, command};
use crate::support::{Daemon, PATIENCE, run, send};

/// Sends the largest batch twice on one connection.
const PYTHON: &str = r#"
import http.client, json, ssl, sys
address, token, deposit = sys.argv[1:]
connection = http.client.HTTPSConnection(address, context=ssl.create_default_context(cafile="ca.crt"))
batch = json.dumps([dict(json.loads(deposit), key=str(n)) for n in range(1000)])
for _ in range(2):
    connection.request("POST", "/netting/scopes/s/batch", batch, {"Authorization": "Bearer " + token})
    assert all("seq" in result for result in json.load(connection.getresponse())["results"])
"#;

#[tier::needs(curl, openssl, python)]
#[test]
fn curl_and_python_pay_over_tls_and_plain_http_gets_no_response() {
    let ca = Authority::new("clients");
    let node = Node::spawn(command("a", &ca.issue("a", LOOPBACK, VALID)));

    assert_eq!(node.pay().json()["seq"], 1);
    assert_eq!(node.curl(PAYMENT, "/members", &["--cacert", "ca.crt", "--tls-max", "1.2"]).status, 200);
    assert_eq!(node.curl("not-a-token", "/members", &["--cacert", "ca.crt"]).status, 401);

    let mut python = Command::new("python3");
    python.args(["-c", PYTHON, &node.daemon.admin.to_string(), PAYMENT, DEPOSIT]).current_dir(&node.folder);
    let output = run(python);
    assert!(output.status.success(), "{output:?}");

    assert!(send(node.daemon.admin, "GET", "/health", &[], b"").is_err());
    node.await_metric("tls_handshakes_failed_total", 1);
}

#[tier::needs(curl, openssl, python)]
#[test]
fn a_node_has_the_tls_metrics_that_the_alerts_and_their_page_name() {
    let ca = Authority::new("metrics");
    let node = Node::spawn(command("a", &ca.issue("a", LOOPBACK, VALID)));
    let metrics = node.inspect("/metrics").body;

    let alerts = include_str!("../../../../deploy/prometheus/alerts.yml");
    let page = include_str!("../../../../docs/cluster/metrics.md");
    for rest in [alerts, page].into_iter().flat_map(|text| text.split("firedrill_tls_").skip(1)) {
        let name = rest.split([' ', '`']).next().unwrap();
        assert!(metrics.contains(&format!("# TYPE firedrill_tls_{name} ")), "{name}");
    }
}

#[tier::needs(curl, openssl, python)]
#[test]
fn check_explains_each_mistake_and_quotes_no_key() {
    let ca = Authority::new("check");
    let good = ca.issue("good", LOOPBACK, VALID);
    let expired = ca.issue("expired", LOOPBACK, EXPIRED);
    let future = ca.issue("future", LOOPBACK, FUTURE);
    let elsewhere = ca.issue("elsewhere", "DNS:localhost", VALID);
    let foreign = Authority::new("foreign").issue("a", LOOPBACK, VALID);
    copy(&["ca.crt"], &good, &foreign);

    let key = fs::read_to_string(good.join("tls.key")).unwrap();
    let certificate = fs::read_to_string(good.join("tls.crt")).unwrap();
    fs::write(good.join("both.pem"), format!("{key}{certificate}")).unwrap();
    fs::write(good.join("cut.pem"), format!("{certificate}{}", &certificate[..200])).unwrap();
    fs::write(good.join("junk.pem"), key.replace("PRIVATE KEY", "CERTIFICATE")).unwrap();
    fs::copy(expired.join("tls.key"), good.join("other.key")).unwrap();

    for (folder, setting, value, code, expected) in [
        (&good, "CERT_FILE", "both.pem", 0, "is valid"),
        (&good, "KEY_FILE", "both.pem", 0, "is valid"),
        (&good, "CERT_FILE", "", 2, "also needs server.tls_cert_file"),
        (&good, "CERT_FILE", "missing", 2, "tls_cert_file: missing does not exist"),
        (&good, "CERT_FILE", "tls.key", 2, "has no certificate"),
        (&good, "CERT_FILE", "cut.pem", 2, "truncated"),
        (&good, "CERT_FILE", "junk.pem", 2, "X.509"),
        (&good, "KEY_FILE", "", 2, "also needs server.tls_key_file"),
        (&good, "KEY_FILE", "tls.crt", 2, "no usable private key"),
        (&good, "KEY_FILE", "other.key", 2, "is not the key of"),
        (&good, "CA_FILE", "", 2, "cannot verify any peer"),
        (&good, "CA_FILE", "junk.pem", 2, "certificate 1 in junk.pem"),
        (&good, "PEER_NAME", "nodes.test:3000", 2, "not a DNS name"),
        (&good, "PEER_NAME", "nodes.test", 2, "not valid for nodes.test"),
        (&elsewhere, "CERT_FILE", "tls.crt", 2, "not valid for 127.0.0.1"),
        (&expired, "CERT_FILE", "tls.crt", 2, "has expired"),
        (&future, "CERT_FILE", "tls.crt", 2, "not valid yet"),
        (&foreign, "CERT_FILE", "tls.crt", 2, "cannot be verified with ca.crt"),
    ] {
        let mut check = command("a", folder);
        check.args(["--check", "--forward"]).env(format!("FIREDRILL_SERVER__TLS_{setting}"), value);
        let output = run(check);

        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.code() == Some(code) && text.contains(expected), "{expected}: {text}");
        assert!(!text.contains(key.lines().nth(1).unwrap()), "{text}");
    }
}

#[tier::needs(curl, openssl, python)]
#[test]
fn a_node_reports_an_expired_certificate_and_does_not_start_without_its_key() {
    let ca = Authority::new("start");
    let folder = ca.issue("a", LOOPBACK, EXPIRED);

    let node = Node::spawn(command("a", &folder));
    node.daemon.logs("has expired");
    node.await_metric("tls_files_invalid", 1);

    let mut with_takeover = command("a", &folder);
    with_takeover.env("FIREDRILL_NETTING__TAKEOVER_AFTER_MS", "5000");
    let refusal = Daemon::try_spawn(with_takeover).err().unwrap();
    assert!(refusal.contains("has expired") && !refusal.contains("WARN"), "{refusal}");

    fs::remove_file(folder.join("tls.key")).unwrap();
    let refusal = Daemon::try_spawn(command("a", &folder)).err().unwrap();
    assert!(refusal.contains("tls.key does not exist"), "{refusal}");
}

#[tier::needs(curl, openssl, python)]
#[test]
fn an_expired_ca_is_reported_as_curl_would_and_does_not_keep_the_node_down() {
    let ca = Authority::new("ended");
    let [renewed, expired, future] =
        [("renewed", VALID), ("expired", EXPIRED), ("future", FUTURE)].map(|(name, dates)| {
            ca.redate(dates);
            ca.issue(name, LOOPBACK, VALID)
        });

    let read = |folder: &std::path::Path, file| fs::read_to_string(folder.join(file)).unwrap();
    fs::write(expired.join("both.crt"), read(&expired, "ca.crt") + &read(&renewed, "ca.crt")).unwrap();
    fs::write(expired.join("chain.crt"), read(&expired, "tls.crt") + &read(&expired, "ca.crt")).unwrap();
    for (folder, cert_file, ca_file, code, expected) in [
        (&renewed, "tls.crt", "ca.crt", 0, "is valid"),
        (&expired, "tls.crt", "both.crt", 0, "is valid"),
        (&expired, "tls.crt", "ca.crt", 2, "the CA of the certificate in tls.crt has expired"),
        (&expired, "chain.crt", "", 2, "the CA of the certificate in chain.crt has expired"),
        (&future, "tls.crt", "ca.crt", 2, "the CA of the certificate in tls.crt is not valid yet"),
    ] {
        let mut check = command("a", folder);
        check
            .arg("--check")
            .env("FIREDRILL_SERVER__TLS_CERT_FILE", cert_file)
            .env("FIREDRILL_SERVER__TLS_CA_FILE", ca_file);
        crate::recovery::exits(crate::recovery::outcome(check), code, &[expected]);
    }

    let node = Node::spawn(command("a", &expired));
    node.await_metric("tls_files_invalid", 1);
    node.await_metric("tls_ca_expiry_timestamp_seconds", 1_609_459_200);

    let mut curl = Command::new("curl");
    curl.args(["-q", "-sS", "--noproxy", "*", "--cacert", "ca.crt", &node.url("/health")])
        .current_dir(&expired);
    crate::recovery::exits(crate::recovery::outcome(curl), 60, &["expired"]);
}

#[tokio::test]
async fn an_embedded_node_refuses_tls_settings() {
    let text = "[cluster]\nenabled = true\nsecret = 'a secret of the tests'\n\
                [server]\ntls_cert_file = 'tls.crt'\ntls_key_file = 'tls.key'";
    let config = Config::parse(text, &BTreeMap::new()).unwrap();
    let opened = firedrill_daemon::open(&config).await;
    assert!(matches!(opened, Err(StartError::TlsNotServed)));
}

#[tier::ci]
#[test]
fn bad_files_keep_the_old_certificate_and_good_ones_replace_it() {
    let ca = Authority::new("reload");
    let expired = ca.issue("expired", LOOPBACK, EXPIRED);
    let dates = "-startdate 20200101000000Z -enddate 21000101000007Z";
    let renewed = Authority::new("renewed").issue("a", LOOPBACK, dates);
    let [a, b] = ["a", "b"].map(|name| Node::spawn(command(name, &ca.issue(name, LOOPBACK, VALID))));

    copy(&["tls.crt"], &renewed, &a.folder);
    copy(&["tls.crt", "tls.key"], &expired, &b.folder);
    for (node, why) in [(&a, "is not the key of"), (&b, "has expired")] {
        node.daemon.logs(why);
        node.await_metric("tls_files_invalid", 1);
        node.await_metric("tls_expiry_timestamp_seconds", VALID_UNTIL_S);
        assert_eq!(node.pay().status, 200);
    }

    // From here on, curl trusts only the new CA.
    copy(&["tls.key", "ca.crt"], &renewed, &a.folder);
    a.daemon.logs("the TLS files have changed");
    a.await_metric("tls_files_invalid", 0);
    a.await_metric("tls_expiry_timestamp_seconds", VALID_UNTIL_S + 7);
    assert_eq!(a.pay().status, 200);
}

/// A connection that stops in the first record of its handshake.
fn stalled(node: &Node) -> TcpStream {
    let mut stream = TcpStream::connect(node.daemon.admin).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    stream.write_all(&[22, 3, 1, 2, 0]).unwrap();
    stream
}

#[tier::ci]
#[test]
fn stalled_handshakes_make_room_time_out_and_do_not_delay_a_shutdown() {
    let ca = Authority::new("stalled");
    let mut node = Node::spawn(command("a", &ca.issue("a", LOOPBACK, VALID)));

    // More than the 256 that may wait. The oldest has to be closed before curl gets a place.
    let mut streams: Vec<_> = (0..300).map(|_| stalled(&node)).collect();
    assert_eq!(node.pay().status, 200);
    streams[0].set_nonblocking(true).unwrap();
    assert_eq!(streams[0].read(&mut [0]).unwrap(), 0, "the oldest has made room");
    assert_eq!(streams[299].read(&mut [0]).unwrap(), 0, "the newest times out");

    let _stalled = stalled(&node);
    assert_eq!(node.pay().status, 200);
    node.daemon.signal("TERM");
    assert!(node.daemon.wait().success());
    assert!(!node.daemon.log().contains("still running"), "{}", node.daemon.log());
}
