//! Folding: one short frame replaces all cells of a node. Cells have no bound, so the time for each has to stay the same.

#![allow(clippy::unwrap_used, reason = "a bench may panic")]

use criterion::{BatchSize, BenchmarkId, Criterion, Throughput};
use firedrill_core::config::Config;
use firedrill_core::id::{Cell, CounterName, Incarnation, NodeId, Seq};
use firedrill_core::io::{NodeInput, Outbox};
use firedrill_core::node::{Node, Recovered};
use firedrill_core::rng::Seed;
use firedrill_core::time::{Instant, Now, WallTime};
use firedrill_core::wire::Header;
use firedrill_core::wire::message::{Document, Message, Payload};

const CONFIG: &str =
    r#"cluster = { enabled = true, secret = "0123456789abcdef", bind_addr = "10.0.0.1:7946" }"#;
const NOW: Now = Now { instant: Instant::ZERO, wall: WallTime::from_unix_ms(0) };

fn main() {
    let mut criterion = Criterion::default().without_plots().configure_from_args();
    let config = Config::parse(CONFIG, &[].into()).unwrap();
    let (peer, counter) = (NodeId::new("b").unwrap(), CounterName::new("c").unwrap());
    let push = |node: &mut Node, seq, document: Document| {
        let header = Header { sender: peer.clone(), incarnation: Incarnation(0), seq: Seq(seq) };
        let payload = Payload::Value(Message::push(document));
        node.handle(NOW, NodeInput::Frame { header, payload }, &mut Outbox::new());
    };
    let mut group = criterion.benchmark_group("cells folded");
    for boots in [1_000, 100_000] {
        let mut node = Node::new(&config, Seed::from_u64(1), Recovered::default(), NOW);
        let cells = (0..boots).map(|boot| (Cell { node: peer.clone(), incarnation: Incarnation(boot) }, 1));
        push(
            &mut node,
            0,
            Document { counters: [(counter.clone(), cells.collect())].into(), ..Document::default() },
        );
        let fold = |node: &mut Node| {
            push(
                node,
                1,
                Document { folds: Some([(peer.clone(), Incarnation(boots))].into()), ..Document::default() },
            );
            assert_eq!((node.document().counters[&counter].len(), node.counter(&counter)), (1, boots));
        };
        group.throughput(Throughput::Elements(boots));
        group.bench_function(BenchmarkId::from_parameter(boots), |bench| {
            bench.iter_batched_ref(|| node.clone(), fold, BatchSize::LargeInput);
        });
    }
    group.finish();
    criterion.final_summary();
}
