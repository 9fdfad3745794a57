//! What runs on a host: the production node with injected clock, seed, stores and observer.

use std::sync::Arc;
use std::task::{Context, Poll};

use firedrill_core::endpoint::Endpoint;
use firedrill_core::io::{Alarm, EndpointInput, EndpointOutput, Event};
use firedrill_core::issuance::machine::Recovered as Rows;
use firedrill_core::issuance::writer::{Batch, Written};
use firedrill_core::limits::FRAME_PREFIX_BYTES;
use firedrill_core::time::Now;
use firedrill_runtime::node::backend::Stores;
use firedrill_runtime::task::{Scheduler, scheduled, spawn};
use firedrill_runtime::{Clock, Departure, Node, Observer, StartError, Store, StoreError, StoreFuture};
use firedrill_sim_node::ledger::SimLedger;
use firedrill_world::{Duration, HostIx, WriteId};
use tokio::sync::mpsc;

use super::clients::Service;
use super::database::HostConnection;
use super::fabric::{Fabric, State};
use super::net::HostNet;
use super::probes::Probes;
use super::record::{Handled, Record, What, Why};
use super::timers::GRAIN;
use crate::engine::api::Observation;
use crate::engine::clocks;
use crate::engine::event::machine::{recovered, written};
use crate::sabotage::{Sabotage, rules_of};

/// How often a departed process's kernel looks whether it has sent everything.
const DRAIN_STEP: Duration = Duration::from_millis(1);

/// One boot of a host, from its start until the engine ends it.
pub(super) async fn run(
    fabric: Fabric,
    host: HostIx,
    sabotage: Option<&'static Sabotage>,
) -> turmoil::Result {
    let process = Arc::new(Process { fabric: fabric.clone(), host });
    let how = scheduled(process, run_process(&fabric, host, sabotage)).await?;
    if how == Departure::Cut {
        // The core has panicked: the panic is on its way through the engine.
        return std::future::pending().await;
    }
    fabric.lock().departed(host);
    // At least once, for what the kernel's tasks take over last.
    loop {
        fabric.sleep(DRAIN_STEP).await;
        if fabric.lock().drained(host) {
            break;
        }
    }
    fabric.lock().hosts[host.0].finished = true;
    std::future::pending().await
}

/// Starts a node, serves clients, and shuts the node down when the drill asks for it.
async fn run_process(
    fabric: &Fabric,
    host: HostIx,
    sabotage: Option<&'static Sabotage>,
) -> Result<Departure, StartError> {
    let node = start_node(fabric, host, sabotage).await?;

    let (clients, actions) = mpsc::unbounded_channel();
    spawn(Service { fabric: fabric.clone(), host, node: node.handle() }.serve(actions));

    let probes = Probes::new(node.handle());
    let stop = {
        let place = &mut fabric.lock().hosts[host.0];
        place.probes = probes;
        place.handle = Some(node.handle());
        place.clients = Some(clients);
        Arc::clone(&place.stop)
    };
    if fabric.lock().reports_readiness {
        fabric.observe_readiness(host);
    }

    // Lets the driver take its first step, which has to be the boot even if a stop is already due.
    tokio::task::yield_now().await;

    tokio::select! {
        biased;
        how = node.cluster().ended() => return Ok(how),
        () = stop.notified() => {}
    }

    fabric.lock().hosts[host.0].is_stopping = true;
    node.begin_shutdown();

    let is_ready = node.is_ready();
    let can_commit = node.commit_problem().is_none();
    fabric.lock().observe(host, Observation::Draining { is_ready, can_commit });

    Ok(node.shutdown().await)
}

async fn start_node(
    fabric: &Fabric,
    host: HostIx,
    sabotage: Option<&'static Sabotage>,
) -> Result<Node, StartError> {
    let seed = clocks::seed(&fabric.lock().seed(host));
    let boot = fabric.lock().hosts[host.0].boot;
    let mut config = fabric.lock().hosts[host.0].config.clone();
    // A drill has its secrets in the scenario, on every engine: a file of the real machine must not decide a run.
    config.cluster.secrets_file = None;

    let disk = HostDisk { fabric: fabric.clone(), host, sabotage };
    let mut stores = Stores { rows: Some(Box::new(disk)), ..Stores::default() };
    if config.netting.is_some() {
        stores.takeover = fabric.lock().takeover_setup(host);
        stores.ledger = Some(Arc::new(SimLedger::new(HostConnection::open(fabric.clone(), host))));
    }

    let net = HostNet { fabric: fabric.clone(), host };
    let clock = HostTime { fabric: fabric.clone(), host };
    let observer = Recorder { fabric: fabric.clone(), host, boot, handled: 0 };

    Node::start_with(&config, net, clock, seed, stores, observer, |config, seed, recovered, now| {
        let mut endpoint = Endpoint::with_rules(config, seed, recovered, now, rules_of(sabotage));
        crate::engine::prepare(endpoint.node_mut(), config, boot, sabotage);
        endpoint.enable_cheap_snapshots();
        endpoint
    })
    .await
}

/// The tasks of a node and of its clients.
struct Process {
    fabric: Fabric,
    host: HostIx,
}

impl Scheduler for Process {
    fn poll_running(&self, context: &Context<'_>) -> Poll<()> {
        self.fabric.poll_running(self.host, context)
    }

    fn timer_set(&self, delay: Duration) {
        self.fabric.announce(delay);
    }
}

impl State {
    fn departed(&mut self, host: HostIx) {
        let boot = self.hosts[host.0].boot;
        let at = self.now();
        self.ended(host);
        self.records.push(Record { at, host, boot, what: What::Departed });
    }
}

/// The disk of a host: the same model as in the event engine, answered on turmoil's time.
struct HostDisk {
    fabric: Fabric,
    host: HostIx,
    sabotage: Option<&'static Sabotage>,
}

impl Store for HostDisk {
    fn load(&mut self) -> StoreFuture<'_, Result<Rows, StoreError>> {
        let rows = {
            let state = self.fabric.lock();
            let place = &state.hosts[self.host.0];
            let uptime = place.clock.uptime(state.now());
            let written_ago = place.disk.written().and_then(|then| uptime.since(then));
            recovered(place.disk.durable(), written_ago, self.sabotage).issuance
        };
        Box::pin(async move { Ok(rows) })
    }

    fn persist(&mut self, batch: Batch) -> StoreFuture<'_, Written> {
        let Self { fabric, host, .. } = self;
        Box::pin(async move {
            let changed = {
                let state = &mut *fabric.lock();
                let now = state.now();
                let place = &mut state.hosts[host.0];
                let uptime = place.clock.uptime(now);
                let (due, fault) = place.disk.write((now, uptime), WriteId(0), batch);
                place.disk_due = due;
                if let Some(fault) = fault {
                    state.faults.mark(fault);
                }
                Arc::clone(&state.hosts[host.0].disk_changed)
            };
            loop {
                let wait = {
                    let state = &mut *fabric.lock();
                    let now = state.now();
                    let place = &mut state.hosts[host.0];
                    match place.disk_due {
                        Some(due) if due <= now => {
                            place.disk_due = None;
                            if let Some((_, outcome)) = place.disk.complete() {
                                return written(outcome);
                            }
                            None
                        }
                        due => due.map(|due| due.since(now)),
                    }
                };
                match wait {
                    // Woken early by a disk that was mended or broke meanwhile.
                    Some(wait) => tokio::select! {
                        biased;
                        () = changed.notified() => {}
                        () = fabric.sleep(wait) => {}
                    },
                    None => changed.notified().await,
                }
            }
        })
    }
}

/// Both clocks of a host.
struct HostTime {
    fabric: Fabric,
    host: HostIx,
}

impl Clock for HostTime {
    fn now(&self) -> Now {
        clocks::now(self.fabric.lock().clocks(self.host))
    }

    fn timer(&self, span: Duration) -> Duration {
        let mut state = self.fabric.lock();
        let now = state.now();
        let clock = &state.hosts[self.host.0].clock;
        let deadline = clock.read(now).instant.after(span);

        let span = clock.when(deadline).since(now);
        // The driver sleeps at least a grain, also for a timer that is due.
        state.idle.announce(now, span.max(GRAIN));
        span
    }
}

/// Keeps every step for the watch.
struct Recorder {
    fabric: Fabric,
    host: HostIx,
    boot: u32,
    handled: u64,
}

impl Observer for Recorder {
    fn handled(&mut self, endpoint: &Endpoint, now: Now, input: &EndpointInput, outputs: &[EndpointOutput]) {
        let first = self.handled == 0;
        self.handled += 1;
        let mut step = Handled {
            now,
            why: if first { Why::Boot } else { why(input) },
            node: endpoint.snapshot(),
            metrics: endpoint.metrics(),
            events: Vec::new(),
            asks: Vec::new(),
            replies: Vec::new(),
            frames_sent: 0,
            bytes_sent: 0,
            links: endpoint.sizes(),
            alarms: Vec::<Alarm>::new(),
        };
        if first {
            step.events.push(Event::Started { incarnation: endpoint.node().boot_incarnation() });
        }
        let mut reply = None;
        for output in outputs {
            match output {
                EndpointOutput::Event(event) => step.events.push(event.clone()),
                EndpointOutput::Alarm(alarm) => step.alarms.push(alarm.clone()),
                EndpointOutput::Ask { ask, request } => step.asks.push((ask.0, request.clone())),
                EndpointOutput::Called { id, reply } => step.replies.push((*id, reply.clone())),
                EndpointOutput::Reply(answer) => reply = Some(answer.clone()),
                EndpointOutput::Write { frame, .. } => {
                    step.frames_sent += 1;
                    step.bytes_sent += frame.len().saturating_sub(FRAME_PREFIX_BYTES) as u64;
                }
                EndpointOutput::Dial { .. }
                | EndpointOutput::CloseLink { .. }
                | EndpointOutput::CloseInbound { .. }
                | EndpointOutput::PauseAccept
                | EndpointOutput::ResumeAccept
                | EndpointOutput::Persist { .. }
                | EndpointOutput::Departed { .. } => {}
            }
        }
        let mut state = self.fabric.lock();
        #[cfg(test)]
        assert!(state.bomb.take_if(|host| *host == self.host).is_none(), "a bug on purpose");
        let at = state.now();
        state.stats.events += 1;
        state.stats.bytes_sent += step.bytes_sent;
        state.feel_clock_faults(self.host, at);
        state.hosts[self.host.0].has_stepped = true;
        if reply.is_some() {
            state.reply = reply;
        }
        let what = What::Handled(Box::new(step));
        state.records.push(Record { at, host: self.host, boot: self.boot, what });
    }
}

fn why(input: &EndpointInput) -> Why {
    match input {
        EndpointInput::Wake => Why::Wake,
        EndpointInput::Persisted { written, .. } => Why::Disk(*written),
        EndpointInput::Command(command) => Why::Command(command.clone()),
        EndpointInput::Accepted { .. }
        | EndpointInput::AcceptFailed
        | EndpointInput::Received { .. }
        | EndpointInput::InboundClosed { .. }
        | EndpointInput::Connected { .. }
        | EndpointInput::DialFailed { .. }
        | EndpointInput::Written { .. }
        | EndpointInput::LinkClosed { .. } => Why::Wire,
        EndpointInput::Call { id, call } => Why::Call(*id, Box::new(call.clone())),
        EndpointInput::Answered { ask, .. } => Why::Answered(*ask),
    }
}
