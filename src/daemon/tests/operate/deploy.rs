//! The files in `deploy` name only settings, routes and metrics that a node has. `deploy/check` checks their syntax.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpStream};
use std::process::Command;

use super::{ISSUANCE, NETTING, ended, node};
use crate::support::{Daemon, SECRET, eventually, firedrilld, free_addr, postgres, scratch, send};

const STATEFUL_SET: &str = include_str!("../../../../deploy/kubernetes/firedrilld.yaml");
const IMAGE: &str = include_str!("../../../../deploy/firedrilld.Containerfile");
const ALERTS: &str = include_str!("../../../../deploy/prometheus/alerts.yml");
const HANDBOOK: &str = include_str!("../../../../docs/cluster/operate.md");

/// The word behind each `before` in a text.
fn behind<'a>(text: &'a str, before: &'a str) -> impl Iterator<Item = &'a str> {
    let is_end = |sign: char| !sign.is_ascii_alphanumeric() && !"/._-".contains(sign);
    text.split(before).skip(1).map(move |rest| rest.split(is_end).next().unwrap().trim_end_matches('.'))
}

/// What the kubelet would start for a pod, with the keys that the page puts into the Secret.
fn pod(test: &str, number: usize, ip: &str, store_url: &str) -> Command {
    let name = format!("firedrill-{number}");
    let mounted = scratch(&format!("{test}-{name}-secret"));
    let secret = |key: &str| {
        assert!(
            behind(HANDBOOK, "--from-literal=").any(|created| created == key),
            "the page does not create {key}"
        );
        if key == "store-url" { store_url.to_owned() } else { format!("{SECRET}-{key}") }
    };
    for item in STATEFUL_SET.lines().filter_map(|line| line.trim().strip_prefix("- { key: ")) {
        let (key, path) = item.trim_end_matches(" }").split_once(", path: ").unwrap();
        std::fs::write(mounted.join(path), secret(key)).unwrap();
    }
    let mount = behind(STATEFUL_SET, "name: secrets, mountPath: ").next().unwrap();
    let list = STATEFUL_SET.split(" env:\n").nth(1).unwrap().lines();
    let mut env = BTreeMap::<&str, String>::new();
    for entry in list.take_while(|line| line.trim().starts_with('-')) {
        let (variable, source) = entry.trim().strip_prefix("- { name: ").unwrap().split_once(", ").unwrap();
        let value = match (source.split('"').nth(1), behind(source, "fieldPath: ").next()) {
            (Some(value), _) if behind(STATEFUL_SET, "name: state, mountPath: ").eq([value]) => {
                ".".to_owned()
            }
            // The page adds this key after the first start.
            (None, None) if source.contains("optional: true") => {
                assert!(HANDBOOK.contains(&format!("\"{}\"", behind(source, "key: ").next().unwrap())));
                continue;
            }
            (Some(value), _) => env
                .iter()
                .fold(value.replace(mount, &mounted.display().to_string()), |text, (earlier, is)| {
                    text.replace(&format!("$({earlier})"), is)
                }),
            (None, Some("metadata.name")) => name.clone(),
            (None, Some("metadata.namespace")) => "default".to_owned(),
            (None, Some("status.podIP")) => ip.to_owned(),
            (None, _) => secret(behind(source, "key: ").next().unwrap()),
        };
        env.insert(variable, value);
    }
    let mut command = firedrilld(&format!("{test}-{name}"));
    command.envs(env);
    command
}

#[test]
fn the_settings_of_the_stateful_set_are_valid_and_fit_the_image() {
    let mut command = pod("operate-pod-check", 2, "10.0.0.1", "postgres://ann@db/ledger");
    let args = STATEFUL_SET.split("args: [").nth(1).unwrap().split(']').next().unwrap();
    command.args(args.split(", ")).arg("--check");
    let (code, said) = ended(command);
    assert!(code == 0 && !said.contains("note"), "{said}");
    for port in behind(STATEFUL_SET, "containerPort: ") {
        let is_bound = |line: &str| line.contains("BIND_ADDR") && line.contains(&format!(":{port}\""));
        assert!(STATEFUL_SET.lines().any(is_bound), "{port}");
        assert!(IMAGE.lines().any(|line| line.starts_with("EXPOSE") && line.contains(port)), "{port}");
    }
    let image = format!("/firedrilld:{}", env!("CARGO_PKG_VERSION"));
    assert!(STATEFUL_SET.contains(&image) && HANDBOOK.contains(&image), "name {image}");
    assert!(IMAGE.contains(&format!("rust:{}-", env!("CARGO_PKG_RUST_VERSION"))));
    assert_eq!(behind(IMAGE, "USER ").next(), behind(STATEFUL_SET, "runAsUser: ").next());
}

#[test]
fn the_supervisors_wait_for_the_longest_shutdown() {
    const UNIT: &str = include_str!("../../../../deploy/systemd/firedrilld.service");
    let seconds = |text, key| behind(text, key).next().unwrap().parse::<u64>().unwrap();

    let shutdown_s = firedrill_core::config::NettingConfig::SHUTDOWN_SETTLE_MAX_MS / 1_000 + 20;
    assert!(seconds(UNIT, "TimeoutStopSec=") >= shutdown_s);
    assert!(
        seconds(STATEFUL_SET, "terminationGracePeriodSeconds: ")
            >= seconds(STATEFUL_SET, "[sleep, \"") + shutdown_s
    );
}

#[test]
fn only_evictions_replace_the_pods_of_the_stateful_set_and_their_budget_keeps_a_majority() {
    let number = |key| behind(STATEFUL_SET, key).next().unwrap().parse::<u32>().unwrap();
    assert!(2 * number("maxUnavailable: ") < number("replicas: "));

    // A rolling update of parallel pods does not wait for those with a lower number.
    assert_eq!(behind(STATEFUL_SET, "updateStrategy:\n    type: ").next(), Some("OnDelete"));
}

#[tier::needs(postgres)]
#[tokio::test]
async fn the_pods_of_the_stateful_set_form_a_cluster_and_pass_their_probes_without_a_token() {
    let url = postgres("operate_pods").await;
    let addrs = [(); 3].map(|()| free_addr().to_string());
    let pods = [0, 1, 2].map(|number| {
        // One machine has each port once, and no Service.
        let mut command = pod("operate-pod", number, "127.0.0.1", &url);
        command.envs([
            ("FIREDRILL_CLUSTER__BIND_ADDR", &*addrs[number]),
            ("FIREDRILL_CLUSTER__SEED_PEERS", &addrs.join(",")),
            ("FIREDRILL_SERVER__BIND_ADDR", "127.0.0.1:0"),
        ]);
        Daemon::spawn(command)
    });
    let routes: Vec<_> = behind(STATEFUL_SET, "path: ").filter(|path| path.starts_with('/')).collect();
    assert_eq!(routes.len(), 4, "{routes:?}");
    for pod in &pods {
        eventually("a pod sees all", || {
            pod.get("/metrics").body.contains("\nfiredrill_cluster_members 3\n").then_some(())
        });
        for route in &routes {
            eventually(route, || (pod.get(route).status == 200).then_some(()));
        }
        assert_eq!(pod.get("/members").status, 401);
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_pod_listens_at_its_address_and_publishes_it_whether_that_is_ipv4_or_ipv6() {
    for (family, ip) in [("ipv4", "127.0.0.1"), ("ipv6", "::1")] {
        let test = format!("operate_{family}");
        let mut command = pod(&test, 0, ip, &postgres(&test).await);
        let [gossip, http] = [(); 2].map(|()| SocketAddr::new(ip.parse().unwrap(), free_addr().port()));

        // Only the ports differ from those of the manifest, and there is no Service.
        let mut changed = Vec::new();
        for (name, value) in command.get_envs() {
            let value = value.unwrap().to_str().unwrap();
            for (port, own) in [(":7946", gossip), (":3000", http)] {
                changed.extend(
                    value.strip_suffix(port).map(|host| (name.to_owned(), format!("{host}:{}", own.port()))),
                );
            }
        }
        command.envs(changed).env("FIREDRILL_CLUSTER__SEED_PEERS", gossip.to_string());
        let _running = Daemon::spawn(command);

        TcpStream::connect(gossip).unwrap();
        let token = format!("Bearer {SECRET}-read.tokens");
        let members =
            send(http, "GET", "/members", &[("Authorization", token.as_bytes())], &[]).unwrap().json();
        assert_eq!(members["members"][0]["addr"], gossip.to_string());
        assert_eq!(members["members"][0]["facts"]["http"], http.to_string());
    }
}

#[test]
fn a_node_has_every_metric_label_and_route_that_the_alerts_and_their_page_name() {
    let running = Daemon::spawn(node("alerts", &[ISSUANCE, NETTING], "sqlite:firedrill.db"));
    let (metrics, routes) =
        (running.get("/metrics").body, running.get("/openapi.json").json()["paths"].clone());
    let page = include_str!("../../../../docs/cluster/metrics.md");
    let named: Vec<_> = [ALERTS, page].into_iter().flat_map(|text| behind(text, "firedrill_")).collect();
    assert!(named.len() > 20, "{named:?}");
    // Only a node with TLS has those metrics, and its own tests check them.
    for name in named.into_iter().filter(|name| !name.ends_with('_') && !name.starts_with("tls_")) {
        assert!(metrics.contains(&format!("# TYPE firedrill_{name} ")), "there is no firedrill_{name}");
    }
    for (before, rest) in ALERTS.lines().filter_map(|line| line.split_once("=~\"")) {
        let selector = before.rsplit(['(', ' ']).next().unwrap();
        let (name, label) = selector.split_once('{').unwrap();
        for value in rest.split('"').next().unwrap().split('|') {
            let is_match = |line: &str| {
                line.starts_with(&format!("{name}{{")) && line.contains(&format!("{label}=\"{value}\""))
            };
            assert!(metrics.lines().any(is_match), "there is no {selector}={value}");
        }
    }
    for route in behind(ALERTS, " /").chain(behind(ALERTS, "\"/")) {
        assert!(routes.get(format!("/{route}")).is_some(), "there is no /{route}");
    }
    let tests = include_str!("../../../../deploy/prometheus/alerts.test.yml");
    for alert in behind(ALERTS, "- alert: ") {
        assert!(tests.contains(&format!("alertname=\"{alert}\"")), "no test makes {alert} fire");
    }
}
