//! Every workload in a drill, against one server with a defect on demand.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::Path;

use serde::Deserialize;

use super::model::{Model, WORKLOADS};
use crate::model::clients::{Clients, Op, Reply};
use crate::model::record::Record;
use crate::model::scenario::{DrillSpec, Workload};
use crate::running::drill::{Driver as _, Options};
use crate::running::stop::Stop;
use crate::running::system::{Boot, System, Words};
use firedrill_world::{Duration, Effects, Input, Instant, Machine, Now, RequestId, WriteId, Written};

thread_local! {
    /// `System::clients` takes no argument, and a type for each workload would compile the simulator eight times.
    static WORKLOAD: Cell<Workload> = const { Cell::new(Workload::Register) };
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
enum Defect {
    #[default]
    None,
    /// It recovers only the first half of its disk.
    Forgets,
    /// It carries out everything twice, except for dequeues.
    Repeats,
    /// Every compare-and-set succeeds.
    NeverCompares,
    /// None does.
    NeverSets,
    /// It says "done" to everything.
    Nods,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
struct Config {
    defect: Defect,
}

struct Server {
    defect: Defect,
    model: Model,
    unwritten: BTreeMap<u64, Op>,
}

impl Server {
    fn apply(&mut self, op: &Op) -> Reply {
        match (self.defect, op) {
            (Defect::NeverCompares, &Op::Cas { key, to, .. }) => {
                self.model.apply(&Op::Write { key, value: to })
            }
            (Defect::NeverSets, Op::Cas { .. }) => Reply::Rejected,
            (Defect::Nods, _) => Reply::Done,
            (Defect::Repeats, _) if *op != Op::Dequeue => {
                self.model.apply(op);
                self.model.apply(op)
            }
            _ => self.model.apply(op),
        }
    }
}

impl Machine for Server {
    type Message = ();
    type Request = Op;
    type Response = Reply;
    type Record = Op;
    type Event = ();

    fn handle(&mut self, _: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        if let Input::Request { id, request } = input {
            effects.persist(WriteId(id.0), request.clone());
            self.unwritten.insert(id.0, request);
        } else if let Input::Persisted(WriteId(id), Written::Durable) = input {
            let op = self.unwritten.remove(&id).unwrap();
            let reply = self.apply(&op);
            let is_lost = self.defect == Defect::None && id % 7 == 0;
            effects.respond(RequestId(id), if is_lost { Reply::Unknown } else { reply });
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        None
    }
}

#[derive(Clone)]
struct Store;

impl System for Store {
    type Node = Server;
    type Config = Config;

    fn boot(&self, boot: Boot<'_, Self>) -> Server {
        let defect = boot.config.defect;
        let mut server = Server { defect, model: Model::new(WORKLOAD.get()), unwritten: BTreeMap::new() };
        let kept = boot.recovered.len() / if defect == Defect::Forgets { 2 } else { 1 };
        boot.recovered.iter().take(kept).for_each(|op| drop(server.apply(op)));
        server
    }

    fn clients() -> Option<Clients<Server>> {
        Some(Clients::of_workload(WORKLOAD.get(), |op| op, Reply::clone))
    }

    fn settles_within() -> Duration {
        Duration::from_secs(4)
    }
}

fn drill(workload: Workload, defect: Defect, clients: &str, seed: u64) -> Record {
    WORKLOAD.set(workload);
    let text = format!(
        r#"name = "store"
        about = "-"
        seed = {seed}
        time_limit = "6s"
        nodes = {{ names = ["a"] }}
        config = {{ defect = "{defect:?}" }}
        clients = {{ patience = "300ms", {clients} }}
        step = [{{ at = "1s", pause = "a", for = "400ms" }}, {{ at = "5s", kill = "a" }}, {{ at = "5500ms", restart = "a" }}]"#
    );
    let (words, none) = (Words::<Store>::of_system(), |_: &Path| Err(std::io::ErrorKind::NotFound.into()));
    let scenario = DrillSpec::parse(&text, Path::new("store.toml"), &none, words.dialect()).unwrap();
    Store.judge(&scenario, Options::default(), &Stop::default()).unwrap()
}

#[test]
fn a_correct_server_passes_every_workload_under_faults() {
    for (workload, seed) in
        WORKLOADS.into_iter().flat_map(|workload| (0..8).map(move |seed| (workload, seed)))
    {
        let is_eventual = seed % 2 == 1 && !matches!(workload, Workload::CasRegister | Workload::Lock);
        let record = drill(workload, Defect::None, &format!("eventual = {is_eventual}"), seed);
        let Record { basis, history, .. } = record.clone();
        let outcome = crate::frontend::library::Outcome::from(record);
        assert!(outcome.failure().is_none(), "{workload:?}, seed {seed}: {:?}", outcome.violation);
        for check in [
            "read_back",
            "answers_clients",
            if is_eventual { "converges" } else { workload.invariant().name },
        ] {
            assert!(basis.checked.contains(&check.into()), "{workload:?}: {basis:?}");
        }
        assert_eq!(basis.skipped.iter().any(|it| it.check == "isolation"), workload == Workload::ListAppend);
        assert_eq!(outcome.history.len() == history.entries.len(), workload.is_register_or_set());
    }
}

#[test]
fn a_broken_server_fails_with_the_operations_that_contradict_each_other() {
    let repeats = [Workload::Log, Workload::Queue, Workload::Bank, Workload::ListAppend]
        .map(|it| (it, Defect::Repeats));
    let others = [
        (Workload::CasRegister, Defect::NeverCompares),
        (Workload::CasRegister, Defect::NeverSets),
        (Workload::Log, Defect::Nods),
    ];
    let mut text = String::new();
    for (workload, defect) in [&WORKLOADS.map(|it| (it, Defect::Forgets))[..], &repeats, &others].concat() {
        let [strict, eventual] =
            [false, true].map(|it| drill(workload, defect, &format!("eventual = {it}, reads = \"30%\""), 1));
        let broken =
            strict.reported_violation().unwrap_or_else(|| panic!("{workload:?} passes with {defect:?}"));
        let [strict, eventual] =
            [strict.identity.clone(), eventual.identity].map(|it| it.unwrap_or("passes".to_owned()));
        text += &format!(
            "{workload:?}, {defect:?}: {strict}\n  fact: {}\n  but: {}\n  eventual: {eventual}\n",
            broken.fact, broken.contradiction
        );
    }
    insta::assert_snapshot!(text);
}

#[test]
fn a_queue_that_is_too_long_to_drain_is_incomplete() {
    for is_eventual in [false, true] {
        let clients = format!("count = 1, every = \"1ms\", reads = \"0%\", eventual = {is_eventual}");
        let identity = drill(Workload::Queue, Defect::None, &clients, 1).identity.unwrap();
        assert!(identity.starts_with("checked: ") && identity.contains("not drained"), "{identity}");
    }
}

#[test]
fn a_run_without_a_compare_and_set_says_so() {
    for (reads, is_skipped) in [("100%", true), ("50%", false)] {
        let basis = drill(Workload::CasRegister, Defect::None, &format!("reads = {reads:?}"), 1).basis;
        assert_eq!(basis.skipped.iter().any(|it| it.check == "compare_and_set"), is_skipped);
    }
}
