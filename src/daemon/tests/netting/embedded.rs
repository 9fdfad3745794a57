//! A node inside the test's own process, with its routers in the test's own server.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;

use axum::Router;
use firedrill_core::config::{Config, Token};
use firedrill_daemon::open;
use firedrill_daemon::routers::{self, Authentication, Misrouted};
use firedrill_runtime::node::{Key, Outcome, Scope};
use serde_json::json;

use super::pay;
use crate::support::{request, scratch, send};

const TOKEN: &str = "a-write-token-of-the-service";

fn config(folder: &Path, changes: &[(&str, &str)]) -> Config {
    let text = format!(
        "[cluster]\nenabled = true\nsecret = 'a secret of the tests'\nnode_id = 'a'\n\
         [issuance]\nenabled = true\nissuer = 'a'\n[netting]\nenabled = true\nnodes = ['a']\n\
         [netting.credit]\naccount = 'wallet:mint'\ncurrency = 'ZEQ'\n\
         [store]\nsecret = 'a secret of the store'\nurl = 'sqlite:{0}/node.db'\nstate_folder = '{0}'",
        folder.display()
    );
    let changes = changes.iter().map(|(key, value)| (format!("FIREDRILL_{key}"), (*value).to_owned()));
    Config::parse(&text, &BTreeMap::from_iter(changes)).unwrap()
}

async fn serve(app: Router) -> SocketAddr {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(axum::serve(listener, app).into_future());
    address
}

#[tokio::test]
async fn it_has_the_guards_of_the_daemon_and_settles_when_it_shuts_down() {
    let folder = scratch("embedded-guards");
    let scope = Scope::new("shop").unwrap();
    let movement = serde_json::from_value(pay("k", "external:bank", "wallet:ann", 5)).unwrap();

    // Services open their node in a task.
    let first = config(&folder, &[]);
    let node = tokio::spawn(async move { open(&first).await }).await.unwrap().unwrap();
    let forgotten = node.handle();
    node.record(&scope, movement).await.unwrap();
    tokio::spawn(node.shutdown()).await.unwrap();

    for (key, value, refusal) in [
        ("STORE__SECRET", "another secret of the store", "another [store] secret"),
        ("NETTING__CREDIT__PLACES", "3", "off by a power of ten"),
        ("NETTING__NODES", "a,b", "only one process can use"),
    ] {
        let why = open(&config(&folder, &[(key, value)])).await.unwrap_err().to_string();
        assert!(why.contains(refusal), "{key}: {why}");
    }

    let node = open(&config(&folder, &[])).await.unwrap();
    let found = node.find_movement(&scope, &Key::new("k").unwrap()).await.unwrap().unwrap();
    assert_eq!(found.outcome, Some(Outcome::Posted));
    assert_eq!(forgotten.orphans().await.unwrap_err().code(), "NODE.DEPARTED");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn its_routers_mount_beside_those_of_a_service() {
    let folder = scratch("embedded-routers");
    assert!(Authentication::tokens(&config(&folder, &[]).server).is_err());

    let config = config(&folder, &[("SERVER__WRITE_TOKENS", TOKEN)]);
    let node = open(&config).await.unwrap();
    let admin = routers::admin(&node, Authentication::tokens(&config.server).unwrap(), Misrouted::Refuse);
    let app = routers::health(&node).merge(routers::metrics(&node)).nest("/admin", admin);
    let address = serve(app.fallback(async || "the service's own")).await;

    assert_eq!(request(address, "GET", "/other").body, "the service's own");
    assert_eq!(request(address, "GET", "/health/netting").status, 200);
    assert!(request(address, "GET", "/metrics").body.contains("firedrill_netting_store_up 1"));
    for path in ["/admin/netting/transfers", "/admin/netting/scopes/s/movements", "/admin/issuance/pause"] {
        assert_eq!(request(address, "POST", path).status, 401, "{path}");
    }

    let bearer = format!("Bearer {TOKEN}");
    let call = |method, path: &str, body: String| {
        let path = format!("/admin/netting/transfers{path}");
        send(address, method, &path, &[("Authorization", bearer.as_bytes())], body.as_bytes()).unwrap().json()
    };
    let deposit = pay("in/1", "external:bank", "wallet:ann", 5);
    call("POST", "", deposit.to_string());
    call("POST", "", pay("out", "wallet:ann", "external:bank", 6).to_string());

    let found = |key| call("GET", key, String::new());
    assert_eq!(found("/in%2F1"), json!({"key": "in/1", "outcome": "posted", "legs": deposit["legs"]}));
    assert_eq!(found("/out")["reason"], "insufficient_funds");
    assert_eq!(found("/never")["code"], "TRANSFER.UNKNOWN");

    node.begin_shutdown();
    assert_eq!(request(address, "GET", "/health/netting").status, 503);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_payment_token_keeps_its_limits_under_a_prefix() {
    let mut config = config(&scratch("embedded-payments"), &[]);
    config.server.payment_tokens.push(Token::new(TOKEN).unwrap());

    let node = open(&config).await.unwrap();
    let tokens = Authentication::tokens(&config.server).unwrap();
    let address = serve(Router::new().nest("/admin", routers::admin(&node, tokens, Misrouted::Refuse))).await;

    let bearer = format!("Bearer {TOKEN}");
    let post = |path| send(address, "POST", path, &[("Authorization", bearer.as_bytes())], b"").unwrap();
    assert_eq!(post("/admin/netting/scopes/a%2Fshop/session").status, 200);
    assert_eq!(post("/admin/issuance/pause").status, 403);
}
