//! A certificate that expires while its node owns scopes.

use std::path::Path;

use serde_json::json;

use super::authority::{Authority, LOOPBACK, VALID, copy, expiring_in};
use super::{Node, command};
use crate::failover::patiently;
use crate::recovery::block_on;
use crate::support::{Daemon, postgres};

fn lists(node: &Node, names: &[&str]) {
    patiently(&format!("the list is {names:?}"), || {
        let health = node.inspect("/health").json();
        (health["components"]["netting:takeover"]["details"]["nodes"] == json!(names)).then_some(())
    });
}

/// Neither node forwards, and one of two is no majority, so only the node itself can notice.
#[tier::ci]
#[test]
fn a_node_whose_certificate_expires_gives_up_its_scopes_until_it_is_renewed() {
    let url = block_on(postgres("tls_takeover"));
    let with_takeover = |name: &str, folder: &Path| {
        let mut command = command(name, folder);
        command.env("FIREDRILL_STORE__URL", &url).envs([
            ("FIREDRILL_NETTING__NODES", "a,b"),
            ("FIREDRILL_NETTING__TAKEOVER_AFTER_MS", "5000"),
            ("FIREDRILL_NETTING__SWEEP__SETTLE_OLDER_THAN_MS", "120000"),
        ]);
        command
    };

    let ca = Authority::new("takeover");
    let a = Node::spawn(with_takeover("a", &ca.issue("a", LOOPBACK, VALID)));

    // On a busy machine the certificate can expire before the start, which the node then refuses.
    let start = |lifetime_s| {
        let folder = ca.issue("b", LOOPBACK, &expiring_in(lifetime_s));
        let mut command = with_takeover("b", &folder);
        command.env("FIREDRILL_CLUSTER__SEED_PEERS", a.daemon.cluster.to_string());
        Daemon::try_spawn(command).ok().map(|daemon| Node { daemon, folder })
    };
    let b = [8, 30].into_iter().find_map(start).unwrap();

    patiently("b notices", || b.inspect("/health/commit").body.contains("certificate").then_some(()));
    for probe in ["/health/ready", "/health/commit", "/health/netting"] {
        assert_eq!(b.inspect(probe).status, 503, "{probe}");
    }
    b.await_metric("netting_can_commit", 0);
    b.daemon.logs("has expired");

    lists(&a, &["a"]);
    patiently("a takes a payment", || (a.pay().status == 200).then_some(()));

    copy(&["tls.crt", "tls.key"], &ca.issue("renewed", LOOPBACK, VALID), &b.folder);
    lists(&a, &["a", "b"]);
    patiently("b is ready", || (b.inspect("/health/ready").status == 200).then_some(()));
}
