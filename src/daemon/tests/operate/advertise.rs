//! A host name in `advertise_addr`.

use crate::support::{Daemon, cluster_env, eventually, firedrilld, free_addr};

#[test]
fn peers_and_callers_get_the_address_of_the_name() {
    let a = Daemon::start("operate-advertise", "a", &[]);
    let addr = free_addr();
    let mut command = firedrilld("operate-advertise-b");
    command.envs(cluster_env("b", &[a.cluster])).envs([
        ("FIREDRILL_CLUSTER__BIND_ADDR", format!("0.0.0.0:{}", addr.port())),
        ("FIREDRILL_CLUSTER__ADVERTISE_ADDR", format!("localhost:{}", addr.port())),
        ("FIREDRILL_SERVER__BIND_ADDR", "0.0.0.0:0".to_owned()),
        ("FIREDRILL_SERVER__ALLOW_PLAIN_HTTP", "true".to_owned()),
        ("FIREDRILL_SERVER__READ_TOKENS", "a-token-that-is-long-enough-to-be-one".to_owned()),
    ]);
    let b = Daemon::spawn(command);
    eventually("a sees b", || (a.ids() == ["a", "b"]).then_some(()));
    let member = a.get("/members").json()["members"][1].clone();
    assert_eq!(member["addr"], addr.to_string());
    assert_eq!(member["facts"]["http"], format!("127.0.0.1:{}", b.admin.port()));
    eventually("b warns of loopback", || b.log().contains("leads to loopback").then_some(()));
    assert!(!b.log().contains("cannot look up a seed"), "{}", b.log());
}
