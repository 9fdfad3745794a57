//! Three nodes of the production core on madsim: `cluster-on-madsim MILLISECONDS SEEDS SECONDS`.
//!
//! The nodes increment a counter in turns, as in `cluster-on-firedrill`. The driver handles only what happens without faults.
#![expect(clippy::disallowed_methods, reason = "madsim simulates this clock")]

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use firedrill_core::config::Config;
use firedrill_core::endpoint::Endpoint;
use firedrill_core::id::CounterName;
use firedrill_core::io::{Command, EndpointInput, EndpointOutput, InboundId, LinkId, Outbox};
use firedrill_core::node::Recovered;
use firedrill_core::rng::Seed;
use firedrill_core::time::{Instant, Now, WallTime};
use madsim::net::{TcpListener, TcpStream};
use madsim::runtime::Runtime;
use madsim::task::spawn;
use madsim::time::sleep_until;
use madsim_tokio::io::{AsyncReadExt, AsyncWriteExt};
use madsim_tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

const NODES: [(&str, &str); 3] = [("a", "192.168.0.1"), ("b", "192.168.0.2"), ("c", "192.168.0.3")];
const EPOCH: WallTime = WallTime::from_unix_ms(1_767_225_600_000);
/// Time for the last increment to reach every node.
const SETTLING: Duration = Duration::from_secs(1);

type Inputs = UnboundedSender<EndpointInput>;

fn main() {
    let args: Vec<u64> = std::env::args().skip(1).map(|arg| arg.parse().expect("a number")).collect();
    let every = Duration::from_millis(args[0]);
    let length = Duration::from_secs(args[2]);
    let increments = u32::try_from(length.as_millis() / every.as_millis()).expect("a shorter run");

    for seed in 0..args[1] {
        let mut config = madsim::Config::default();
        config.net.send_latency = Duration::from_millis(1)..Duration::from_millis(5);
        let runtime = Runtime::with_seed_and_config(seed, config);

        let nodes = NODES.map(|(name, ip)| {
            let (inputs, received) = unbounded_channel();
            let host = runtime.create_node().ip(ip.parse().expect("an address")).build();
            host.spawn(accept(inputs.clone()));

            let seed = Seed::from_u64(seed).fork(name);
            let task = host.spawn(drive(configure(name, ip), seed, length, inputs.clone(), received));
            (inputs, task)
        });

        runtime.block_on(async {
            let counter = CounterName::new("sightings").expect("a name");
            let start = madsim::time::Instant::now();
            for (turn, (inputs, _)) in (1..=increments).zip(nodes.iter().cycle()) {
                sleep_until(start + every * turn).await;
                let increment = Command::Increment { counter: counter.clone(), by: 1 };
                inputs.send(EndpointInput::Command(increment)).expect("the node runs");
            }

            for (_, task) in nodes {
                let endpoint = task.await.expect("the node ends");
                assert_eq!(endpoint.node().counter(&counter), u64::from(increments));
            }
        });
    }
}

fn configure(name: &str, ip: &str) -> Config {
    let text = format!(
        "[cluster]
         enabled = true
         secret = 'at least 16 bytes'
         node_id = '{name}'
         bind_addr = '{ip}:7946'
         seed_peers = ['192.168.0.1:7946']"
    );
    Config::parse(&text, &[].into()).expect("valid settings")
}

async fn drive(
    config: Config,
    seed: Seed,
    length: Duration,
    inputs: Inputs,
    mut received: UnboundedReceiver<EndpointInput>,
) -> Endpoint {
    let start = madsim::time::Instant::now();
    let clocks = |elapsed| Now { instant: Instant::ZERO.after(elapsed), wall: EPOCH.after(elapsed) };

    let mut now = clocks(Duration::ZERO);
    let mut endpoint = Endpoint::new(&config, seed, Recovered::default(), now);
    let mut outbox = Outbox::new();
    let mut links = BTreeMap::new();
    let mut alarms: Vec<Instant> = Vec::new();

    while now.instant < Instant::ZERO.after(length + SETTLING) {
        let (wake, _) = endpoint.next_wake().expect("a next round");

        // madsim adds a timer whenever a sleep is polled, so a timeout on each input would slow it down.
        alarms.retain(|alarm| *alarm > now.instant);
        if alarms.iter().all(|alarm| wake < *alarm) {
            alarms.push(wake);
            let inputs = inputs.clone();
            spawn(async move {
                sleep_until(start + wake.since(Instant::ZERO)).await;
                let _ = inputs.send(EndpointInput::Wake);
            });
        }

        let input = received.recv().await.expect("this task holds a sender");
        now = clocks(start.elapsed());
        endpoint.handle(now, input, &mut outbox);

        for output in outbox.drain() {
            match output {
                EndpointOutput::Dial { link, addr } => {
                    let (frames, queued) = unbounded_channel();
                    links.insert(link, frames);
                    spawn(write(link, addr, queued, inputs.clone()));
                }
                EndpointOutput::Write { link, frame } => links[&link].send(frame).expect("the link is open"),
                EndpointOutput::Event(_) | EndpointOutput::Reply(_) => {}
                other => panic!("{other:?} is not expected without faults"),
            }
        }
    }
    endpoint
}

async fn accept(inputs: Inputs) -> Option<()> {
    let listener = TcpListener::bind("0.0.0.0:7946").await.ok()?;
    for inbound in (0..).map(InboundId) {
        let (stream, _) = listener.accept().await.ok()?;
        inputs.send(EndpointInput::Accepted { inbound }).ok()?;
        spawn(read(inbound, stream, inputs.clone()));
    }
    None
}

/// Keeps reading after its node has ended, so that peers which end later can still write.
async fn read(inbound: InboundId, mut stream: TcpStream, inputs: Inputs) {
    let mut buffer = [0; 4096];
    while let Ok(length @ 1..) = stream.read(&mut buffer).await {
        let bytes = Bytes::copy_from_slice(&buffer[..length]);
        let _ = inputs.send(EndpointInput::Received { inbound, bytes });
    }
}

async fn write(
    link: LinkId,
    addr: SocketAddr,
    mut queued: UnboundedReceiver<Bytes>,
    inputs: Inputs,
) -> Option<()> {
    let mut stream = TcpStream::connect(addr).await.ok()?;
    inputs.send(EndpointInput::Connected { link }).ok()?;

    loop {
        stream.write_all(&queued.recv().await?).await.ok()?;
        stream.flush().await.ok()?;
        inputs.send(EndpointInput::Written { link }).ok()?;
    }
}
