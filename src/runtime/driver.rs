//! The driver: carries out what the core requests, reports to it what happened, and sleeps until the next wake-up.
//!
//! All parts are passed in, so a simulation runs this same code on its own network, clock and seed. With the same
//! arrivals in the same order, a run is the same bit for bit: selects are biased, tables are ordered, nothing uses
//! randomness. The one exception is a runtime that is dropped with its tasks: tokio drops them in an order that
//! depends on numbers shared by the whole process, so a simulated crash must cut the node's links first. A graceful
//! stop closes everything in order.
//!
//! Invariants: effects are carried out in the order in which the core pushed them, before the next input; `next_wake`
//! is read again after every input; a sleep is never shorter than the timer's resolution, so the loop cannot spin.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::{ClusterConfig, Config, Secret};
use firedrill_core::endpoint::Endpoint;
use firedrill_core::io::{Command, EndpointInput, EndpointOutput};
use firedrill_core::issuance::writer::{Batch, Token, Written};
use firedrill_core::limits::SECRET_BYTES_MIN;
use firedrill_core::netting::machine::AskId;
use firedrill_core::netting::store::{Answer, Request, Unavailable};
use firedrill_core::node::Recovered;
use firedrill_core::rng::Seed;
use firedrill_core::time::Now;
use firedrill_io::{Listener as _, Net};
use tokio::task::JoinSet;
use tracing::warn;

use crate::advertise::resolve_advertised;
use crate::clock::Clock;
use crate::files::LinesError;
use crate::handle::{ClusterHandle, Departure};
use crate::names::Names;
use crate::pipes::{Pipes, Reports};
use crate::refusal;
use crate::secrets::{self, load_secrets};
use crate::shared::{Effect, Shared};
use crate::store::{Ledger, Store, StoreError};
use crate::task::inherit;
use crate::unused::{UnusedKey, unused_keys};

/// Observes every step of a node: an oracle, a digest, a flight recorder. `()` observes nothing.
pub trait Observer: Send + 'static {
    /// Called synchronously after every step, under the node's lock: return soon, and do not call the node's handle.
    /// `outputs` have not been carried out yet.
    fn handled(&mut self, endpoint: &Endpoint, now: Now, input: &EndpointInput, outputs: &[EndpointOutput]);
}

impl Observer for () {
    fn handled(&mut self, _: &Endpoint, _: Now, _: &EndpointInput, _: &[EndpointOutput]) {}
}

/// The parts of a node that is about to start.
pub struct Driver<N, C, O = ()> {
    /// The network on which it listens and dials.
    pub net: N,
    /// The source of its time.
    pub clock: C,
    /// The seed of all its randomness.
    pub seed: Seed,
    /// The observer.
    pub observer: O,
    /// Where rows survive; a node with `[issuance]` needs one.
    pub store: Option<Box<dyn Store>>,
    /// Where movements of money are kept; a node with `[netting]` needs one.
    pub ledger: Option<Arc<dyn Ledger>>,
}

impl<N: Net, C: Clock, O: Observer> Driver<N, C, O> {
    /// Listens, then boots the node: port 0 is resolved before anybody learns the address.
    ///
    /// # Errors
    /// [`StartError`]; nothing was started.
    pub async fn bind(self, config: &Config) -> Result<Bound<N>, StartError> {
        self.bind_with(config, Endpoint::new).await
    }

    /// Like [`Driver::bind`], with a node that the caller creates. `boot` receives the configuration with the
    /// advertised address and the secrets of `secrets_file` filled in, and the content of the store.
    ///
    /// # Errors
    /// [`StartError`]; nothing was started.
    pub async fn bind_with(
        self,
        config: &Config,
        boot: impl FnOnce(&Config, Seed, Recovered, Now) -> Endpoint,
    ) -> Result<Bound<N>, StartError> {
        let Self { net, clock, seed, observer, mut store, ledger } = self;
        let Config { cluster, issuance, netting, .. } = config;
        if !cluster.enabled {
            return Err(StartError::Disabled);
        }
        if issuance.is_some() && store.is_none() {
            return Err(StartError::NoStore);
        }
        if netting.is_some() && ledger.is_none() {
            return Err(StartError::NoLedger);
        }
        for UnusedKey { key, reason } in unused_keys(config) {
            warn!("the setting {key} has no effect: {reason}");
        }

        let mut config = config.clone();
        load_secrets(&mut config.cluster).map_err(StartError::SecretsFile)?;
        check_secrets(&config.cluster)?;

        resolve_advertised(&net, &mut config.cluster).await?;
        let recovered = match &mut store {
            Some(store) => Recovered { issuance: store.load().await.map_err(StartError::Store)? },
            None => Recovered::default(),
        };
        let addr = cluster.bind_addr;
        let listen = |source| StartError::Listen { addr, source };
        let listener = net.bind(addr).await.map_err(listen)?;
        let local_addr = listener.local_addr().map_err(listen)?;
        let advertised = config.cluster.advertise_addr.unwrap_or(local_addr);
        if advertised.ip().is_unspecified() || advertised.port() == 0 {
            return Err(StartError::NotDialable { addr: advertised });
        }
        config.cluster.advertise(advertised);
        let endpoint = boot(&config, seed, recovered, clock.now());
        let shared = Arc::new(Shared::new(endpoint, Box::new(clock), Box::new(observer), local_addr));
        let stores = Stores { disk: Disk::new(store), asks: Asks { ledger, under_way: JoinSet::new() } };
        let names = Names::new(net.clone(), &config.cluster.seed_names);
        let end = End { shared, how: Departure::Cut };
        Ok(Bound { net, listener, stores, names, cluster: config.cluster, end })
    }
}

/// A configuration that was built in code has not been through the checks of [`Config::parse`].
fn check_secrets(cluster: &ClusterConfig) -> Result<(), StartError> {
    let secrets = || std::iter::once(&cluster.secret).chain(&cluster.accepted_secrets);

    if secrets().any(Secret::is_empty) {
        return Err(StartError::EmptySecret);
    }
    if secrets().any(|secret| secret.as_bytes().len() < SECRET_BYTES_MIN) {
        warn!(
            "a secret of [cluster] is shorter than {SECRET_BYTES_MIN} bytes and can be guessed: replace it"
        );
    }
    Ok(())
}

/// A node that listens and waits to be run. Dropping it, or the future that runs it, looks like a crash to its peers.
pub struct Bound<N: Net> {
    net: N,
    listener: N::Listener,
    stores: Stores,
    names: Names<N>,
    cluster: ClusterConfig,
    end: End,
}

impl<N: Net> Bound<N> {
    /// A handle, usable from now on.
    pub fn handle(&self) -> ClusterHandle {
        ClusterHandle::new(Arc::clone(&self.end.shared))
    }

    /// Runs until [`ClusterHandle::leave`] is done.
    pub async fn run(self) -> Departure {
        let handle = self.handle();
        let Self { net, listener, mut stores, mut names, cluster, mut end } = self;
        let shared = Arc::clone(&end.shared);
        let (mut pipes, mut reports) = Pipes::open(net, listener);
        end.how = tokio::select! {
            biased;
            how = drive(&shared, &mut pipes, &mut reports, &mut stores, &mut names) => how,
            never = secrets::follow(cluster, handle) => match never {},
        };
        pipes.close().await;
        stores.disk.close().await;
        end.how
    }

    /// Runs until `shutdown` completes, then leaves gracefully. Also ends like [`Bound::run`].
    pub async fn run_until(self, shutdown: impl Future<Output = ()>) -> Departure {
        let handle = self.handle();
        let mut run = pin!(self.run());
        tokio::select! {
            biased;
            how = &mut run => return how,
            () = shutdown => handle.begin_leave(),
        }
        run.await
    }
}

/// Reports how the node ended, even if its future is dropped.
struct End {
    shared: Arc<Shared>,
    how: Departure,
}

impl Drop for End {
    fn drop(&mut self) {
        self.shared.end(self.how);
    }
}

/// The loop.
async fn drive<N: Net>(
    shared: &Shared,
    pipes: &mut Pipes<N>,
    reports: &mut Reports<N::Stream>,
    stores: &mut Stores,
    names: &mut Names<N>,
) -> Departure {
    let mut input = Some(EndpointInput::Wake);
    loop {
        names.add(shared.take_joined());
        let sleep = match step(shared, pipes, stores, input.take()) {
            Next::Sleep(sleep) => sleep,
            Next::End(how) => return how,
        };
        tokio::select! {
            biased;
            Some(report) = reports.recv() => input = Some(pipes.take(report)),
            (token, written) = stores.disk.answered() => input = Some(EndpointInput::Persisted { token, written }),
            (ask, answer) = stores.asks.answered() => input = Some(EndpointInput::Answered { ask, answer }),
            addrs = names.found() => input = Some(EndpointInput::Command(Command::Seeds(addrs))),
            // Not first: a service that counts in a tight loop must not starve the network.
            () = shared.changed.notified() => {}
            () = sleep_for(sleep) => input = Some(EndpointInput::Wake),
        }
    }
}

/// What follows from a step.
enum Next {
    /// Wait for a report or a command, but no longer than this; `None` for ever.
    Sleep(Option<Duration>),
    /// The node has ended.
    End(Departure),
}

/// Passes an input to the core and carries out everything that it requests.
fn step<N: Net>(
    shared: &Shared,
    pipes: &mut Pipes<N>,
    stores: &mut Stores,
    input: Option<EndpointInput>,
) -> Next {
    // The core has panicked; its peers see a crash.
    let Some(mut state) = shared.drive() else { return Next::End(Departure::Cut) };
    if let Some(input) = input {
        state.handle(input);
    }
    while let Some(effect) = state.next_effect() {
        match effect {
            Effect::Dial { link, addr } => pipes.dial(link, addr),
            Effect::Write { link, frame } => pipes.write(link, frame),
            Effect::CloseLink { link } => pipes.close_link(link),
            Effect::CloseInbound { inbound } => pipes.close_inbound(inbound),
            Effect::Accept(accepting) => pipes.set_accepting(accepting),
            Effect::Persist { token, batch } => stores.disk.persist(token, batch),
            Effect::Ask { ask, request } => stores.asks.ask(ask, request),
            Effect::Departed { flushed: true } => return Next::End(Departure::Flushed),
            Effect::Departed { flushed: false } => return Next::End(Departure::OutOfTime),
        }
    }
    Next::Sleep(state.sleep())
}

/// Both stores.
struct Stores {
    disk: Disk,
    asks: Asks,
}

/// The store of the netting, and its requests: any number at the same time.
struct Asks {
    ledger: Option<Arc<dyn Ledger>>,
    under_way: JoinSet<(AskId, Result<Answer, Unavailable>)>,
}

impl Asks {
    fn ask(&mut self, ask: AskId, request: Request) {
        // Without a ledger there is no netting, and there are no requests.
        let Some(ledger) = self.ledger.clone() else { return };
        self.under_way.spawn(inherit(async move { (ask, ledger.handle(request).await) }));
    }

    /// Waits for the next answer, for ever while there are no requests. May be dropped and called again.
    async fn answered(&mut self) -> (AskId, Result<Answer, Unavailable>) {
        loop {
            match self.under_way.join_next().await {
                Some(Ok(answered)) => return answered,
                // The store panicked: no answer comes, and the netting stops waiting for it.
                Some(Err(_)) => {}
                None => std::future::pending().await,
            }
        }
    }
}

/// The store of rows, and the write under way: the core starts one at a time.
struct Disk {
    idle: Option<Box<dyn Store>>,
    writing: Option<Pin<Box<dyn Future<Output = AfterWrite> + Send>>>,
}

/// A store after a write, and the result of that write.
type AfterWrite = (Box<dyn Store>, Token, Written);

impl Disk {
    const fn new(store: Option<Box<dyn Store>>) -> Self {
        Self { idle: store, writing: None }
    }

    fn persist(&mut self, token: Token, batch: Batch) {
        // Without a store there is no issuance, and nothing to write.
        let Some(mut store) = self.idle.take() else { return };
        self.writing = Some(Box::pin(async move {
            let written = store.persist(batch).await;
            (store, token, written)
        }));
    }

    /// Waits for the answer to the write under way, for ever if there is none. May be dropped and called again.
    async fn answered(&mut self) -> (Token, Written) {
        let Some(writing) = &mut self.writing else { return std::future::pending().await };
        let (store, token, written) = writing.await;
        self.writing = None;
        self.idle = Some(store);
        (token, written)
    }

    /// Closes the store, unless a write is under way: that write is interrupted, as by a crash, because it may wait
    /// for ever.
    async fn close(&mut self) {
        if let Some(store) = &mut self.idle {
            store.close().await;
        }
    }
}

async fn sleep_for(span: Option<Duration>) {
    match span {
        Some(span) => tokio::time::sleep(span).await,
        None => std::future::pending().await,
    }
}

/// Why a node did not start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// `enabled` is not set.
    #[error(
        "[cluster] enabled is false: to run a node, set it to true, and set a secret of at least 16 bytes"
    )]
    Disabled,
    /// `secrets_file` cannot be used.
    #[error(transparent)]
    SecretsFile(LinesError),
    /// A key for signing or verifying frames is empty.
    #[error(
        "[cluster] secret or an entry of accepted_secrets is empty, so anybody could join the cluster: set a secret of at least \
         16 bytes, or name a secrets_file"
    )]
    EmptySecret,
    /// The listener could not be opened.
    #[error("cannot listen on [cluster] bind_addr {addr}: {}", refusal::listening(source))]
    Listen {
        /// Where.
        addr: SocketAddr,
        /// What the operating system said.
        source: io::Error,
    },
    /// The node is bound to an address that no peer could dial.
    #[error(
        "peers cannot dial {addr}: set [cluster] advertise_addr to the address and port that reach this node"
    )]
    NotDialable {
        /// What would have been advertised.
        addr: SocketAddr,
    },
    /// The host name that the node is to advertise has no address.
    #[error(
        "cannot look up [cluster] advertise_addr {name}: {}; correct the name, start the node once the name exists, or \
         write the IP address",
        refusal::connecting(source)
    )]
    Unresolved {
        /// The host name and port.
        name: String,
        /// What the resolver said.
        source: io::Error,
    },
    /// A node with issuance has nowhere to keep its rows.
    #[error("[issuance] is enabled, but the node was given no store for its rows")]
    NoStore,
    /// A node with netting has nowhere to keep its movements.
    #[error("[netting] is enabled, but the node was given no ledger for its movements")]
    NoLedger,
    /// Several nodes are to net on a store that only one process can use.
    #[error(
        "netting.nodes names several nodes, but only one process can use the store of [store] url: name a PostgreSQL there, \
         the same on every node, or only this node in netting.nodes"
    )]
    LedgerNotShared,
    /// The store could not be read.
    #[error(transparent)]
    Store(StoreError),
    /// The operating system returned no randomness for the first seed.
    #[error(
        "the operating system returned no randomness ({0}): check that /dev/urandom or getrandom is allowed here"
    )]
    Randomness(getrandom::Error),
    /// The options ask for TLS, and the caller runs its own HTTP server.
    #[error(
        "[server] tls_cert_file is set, but an embedded node neither serves nor forwards over TLS: remove the tls_ keys and \
         set up TLS in the service's own server, or run firedrilld"
    )]
    TlsNotServed,
}
