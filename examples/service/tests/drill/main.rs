//! Three services and their database, under partitions, kills and clock steps. `FIREDRILL_SEEDS=0..1000` plays more drills.
#![cfg(target_os = "linux")]

mod http;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use firedrill_core::config::Config;
use firedrill_sim_node::SimStore;
use firedrill_turmoil::{Drill, Rng, drill_with};
use serde_json::{Value, json};
use service::Report;
use tokio::time::sleep;
use turmoil::net::TcpListener;

firedrill_turmoil::isolate!();

const NODES: [&str; 3] = ["a", "b", "c"];
const DEPOSIT: u64 = 100_000;
const SHOPPING: Duration = Duration::from_secs(15);

#[test]
fn each_order_is_charged_once_and_the_job_runs_on_one_node() {
    marketplace(Retries::WithSameKey, false).fuzz(0..14);
}

#[test]
fn the_job_moves_when_its_node_loses_power() {
    let steps = "[[step]]\nat = '8s'\nkill = { target = 'holder', power_loss = true }\nfor = '12s'";
    marketplace(Retries::WithSameKey, true)
        .scenario(&format!("{steps}\n{NET}"))
        .time_limit(Duration::from_secs(25))
        .run();
}

#[test]
fn a_customer_who_retries_with_a_new_key_is_charged_twice() {
    marketplace(Retries::WithNewKey, false)
        .scenario(&format!("[fuzz]\nfinds = 'assertion'\n{NET}"))
        .fuzz(0..14);
}

const NET: &str = "[net]\nlatency = '5ms..50ms'";

#[derive(Clone, Copy)]
enum Retries {
    WithSameKey,
    WithNewKey,
}

/// What the test knows without asking a node.
#[derive(Default)]
struct Truth {
    last_report: RefCell<Option<Report>>,
    failovers: Cell<u64>,
    visits_sent: Cell<u64>,
    cents_ordered: Cell<u64>,
}

fn marketplace(retries: Retries, needs_failover: bool) -> Drill {
    let drill = drill_with(move |sim, context| {
        let store = SimStore::new(sim, context, "db");
        let truth = Rc::new(Truth::default());

        for name in NODES {
            let store = store.clone();
            let truth = Rc::clone(&truth);
            sim.host(name, move || node(name, store.clone(), Rc::clone(&truth)));
        }
        for name in ["ann", "bob"] {
            sim.client(
                name,
                Customer { name, retries, rng: context.rng(), truth: Rc::clone(&truth) }.shops(),
            );
        }

        let known = Rc::clone(&truth);
        context.role("holder", move |host| {
            known.last_report.borrow().as_ref().is_some_and(|last| last.node == host)
        });
        let known = Rc::clone(&truth);
        context.sometimes("the job moves to another node", move || known.failovers.get() > 0);
        let known = Rc::clone(&truth);
        context.always("no order is charged twice", move || check_takings(&store, known.cents_ordered.get()));

        move || assert!(!needs_failover || truth.failovers.get() > 0, "the job has not moved")
    });
    drill.builder(|builder| builder.tick_duration(Duration::from_millis(20))).scenario(NET)
}

fn check_takings(store: &SimStore, ordered: u64) -> turmoil::Result {
    let takings: i64 = store.ledger(|ledger| {
        let shops =
            ledger.balances.iter().filter(|(account, _)| account.as_str().starts_with("wallet:shop-"));
        shops.flat_map(|(_, balances)| balances.values()).map(|balance| balance.minor).sum()
    });

    if takings > ordered.cast_signed() {
        return Err(format!("the shops have {takings} cents, for orders of {ordered}").into());
    }
    Ok(())
}

async fn node(name: &'static str, store: SimStore, truth: Rc<Truth>) -> turmoil::Result {
    let cluster = [
        ("NODE_ID", name.to_owned()),
        ("BIND_ADDR", "0.0.0.0:7946".to_owned()),
        ("ADVERTISE_ADDR", format!("{name}:7946")),
        ("SEED_PEERS", "a:7946,b:7946,c:7946".to_owned()),
        ("FACTS", format!("http={}:80", turmoil::lookup(name))),
    ];
    let environment = cluster.map(|(key, value)| (format!("FIREDRILL_CLUSTER__{key}"), value));
    let config = Config::parse(include_str!("../../firedrill.toml"), &environment.into())?;

    let node = store.open(&config).await?;
    tokio::task::spawn_local(service::report(node.handle(), move |report| truth.receive(report)));

    let app = service::routes(&node);
    let listener = http::Listener(TcpListener::bind("0.0.0.0:80").await?);
    Ok(service::serve(node, listener, app, std::future::pending()).await?)
}

impl Truth {
    fn receive(&self, report: Report) {
        assert!(report.visits <= self.visits_sent.get(), "{report:?} counts visits that nobody made");
        let Some(last) = self.last_report.replace(Some(report.clone())) else { return };

        assert!(report.epoch >= last.epoch, "{report:?} comes after {last:?}");
        if report.node != last.node {
            assert!(report.epoch > last.epoch, "two nodes have one epoch: {report:?} and {last:?}");
            self.failovers.update(|count| count + 1);
        }
    }
}

struct Customer {
    name: &'static str,
    retries: Retries,
    rng: Rng,
    truth: Rc<Truth>,
}

impl Customer {
    async fn shops(mut self) -> turmoil::Result {
        let name = self.name;
        self.insist("POST /deposits", |_| json!({ "key": name, "customer": name, "cents": DEPOSIT })).await;

        let mut spent = 0;
        for order in 0.. {
            self.truth.visits_sent.update(|count| count + 1);
            http::attempt(self.any_node(), "POST /visits", &Value::Null).await;

            spent += self.buy(order).await;
            if turmoil::elapsed() > SHOPPING {
                break;
            }
            self.pause().await;
        }

        // A payment that was lost, or is never settled, keeps this client from ending.
        let expected = json!({ "cents": DEPOSIT - spent, "reserved": 0 });
        while self.insist(&format!("GET /wallets/{name}"), |_| Value::Null).await != expected {
            self.pause().await;
        }
        Ok(())
    }

    async fn buy(&mut self, order: u64) -> u64 {
        let cents = self.rng.between(1, 500);
        self.truth.cents_ordered.update(|total| total + cents);

        let Self { name, retries, .. } = *self;
        let key = |attempt| match retries {
            Retries::WithSameKey => format!("{name}-{order}"),
            Retries::WithNewKey => format!("{name}-{order}-{attempt}"),
        };
        let request = format!("POST /shops/shop-{}/payments", self.rng.between(1, 6));
        self.insist(&request, |attempt| json!({ "key": key(attempt), "customer": name, "cents": cents }))
            .await;
        cents
    }

    /// Repeats a request until it is answered. `body` gets the number of the attempt.
    async fn insist(&mut self, request: &str, body: impl Fn(u64) -> Value) -> Value {
        let mut attempt = 0;
        loop {
            if let Some(answer) = http::attempt(self.any_node(), request, &body(attempt)).await {
                return answer;
            }
            attempt += 1;
            self.pause().await;
        }
    }

    fn any_node(&mut self) -> &'static str {
        NODES[self.rng.between(0, 2) as usize]
    }

    async fn pause(&mut self) {
        sleep(Duration::from_millis(self.rng.between(100, 900))).await;
    }
}
