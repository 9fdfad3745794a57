//! The loop that hands a machine its inputs, and carries out its effects.
//!
//! Invariants: only this loop touches the machine. It never waits for a peer or for the disk, and no kind of input can starve another.

use std::fmt;
use std::future::poll_fn;
use std::io;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use firedrill_io::Net;
use firedrill_machine::{
    Effects, HostIx, Input, Instant, Machine, Now, Source, Startup, Write, WriteId, Written,
};
use tracing::info;

use crate::clock::{Clock, Sleep};
use crate::codec::Codec;
use crate::config::Config;
use crate::disk::Disk;
use crate::environment::Environment;
use crate::error::Error;
use crate::handle::{Callers, Handle, Submitted};
use crate::inbound::Frame;
use crate::log::{Change, Log, Owner, Writer};
use crate::peers::Peers;

/// A machine with its connections, its log and its timer. Nothing reaches the machine until [`run`](Self::run) is awaited.
pub struct Driver<M: Machine> {
    machine: M,
    effects: Effects<M>,
    codec: Box<dyn Codec<M>>,
    clock: Arc<dyn Clock>,
    peers: Peers,
    log: Writer,
    callers: Callers<M>,
    /// The timer that is set, with its deadline. The machine may have moved its own deadline further since.
    timer: Option<(Instant, Sleep)>,
    /// The position in [`ORIGINS`] at which the search for the next input begins.
    first_origin: usize,
}

/// Where inputs come from.
#[derive(Clone, Copy)]
enum Origin {
    Operator,
    Disk,
    Peers,
    OwnMessages,
    Timer,
    Clients,
}

const ORIGINS: [Origin; 6] =
    [Origin::Operator, Origin::Disk, Origin::Peers, Origin::OwnMessages, Origin::Timer, Origin::Clients];

/// Something that the machine has to handle.
enum Work<M: Machine> {
    Boot,
    Stop,
    Wake,
    Persisted(WriteId, Written),
    Frame(Frame),
    Request(Submitted<M>),
}

impl<M: Machine + 'static> Driver<M> {
    /// Listens for peers, recovers the log, and creates the machine with `boot`. Call this within a tokio runtime.
    ///
    /// # Errors
    ///
    /// If the configuration is invalid, the address is taken, or the log cannot be read or written. A start needs free space on the
    /// disk, since it records its [number](Startup::boot).
    pub async fn start<N: Net, D: Disk>(
        config: Config,
        environment: Environment<N, D>,
        codec: impl Codec<M>,
        boot: impl FnOnce(&Startup<'_, M::Record>) -> M,
    ) -> Result<(Self, Handle<M>), Error> {
        config.validate()?;
        let Environment { net, disk, clock, seed } = environment;
        let host = HostIx(config.own);
        let name = config.own_peer().name.clone();

        // First, so that peers which start at the same time wait in the backlog instead of being refused.
        let listener = listen(&net, &config).await?;

        let owner = Owner { position: Source::of(host).0, name: name.clone() };
        let (log, records) =
            Log::open(disk, owner, seed.fork("log").rng(), |bytes| codec.decode_record(bytes)).await?;
        info!(name, boot = log.boot(), records = records.len(), "recovered the log");

        let hosts = config.hosts();
        let mut startup = Startup::new(host, &hosts);
        startup.boot = log.boot();
        startup.now = clock.now();
        startup.seed = seed.fork("machine");
        startup.recovered = &records;
        let machine = boot(&startup);

        let (callers, handle) = Callers::new(&seed.fork("requests"));
        let driver = Self {
            machine,
            effects: Effects::default(),
            codec: Box::new(codec),
            peers: Peers::start(Arc::new(config), &net, listener, &clock, &seed.fork("nonces")),
            clock,
            log: Writer::spawn(log),
            callers,
            timer: None,
            first_origin: 0,
        };
        Ok((driver, handle))
    }

    /// Runs the machine until it departs, by itself or after [`Handle::stop`], and returns it. Its events are discarded.
    ///
    /// Before it returns, the driver syncs the remaining records, and tries for a second to send the remaining messages. Dropping the
    /// future ends the node as a crash would. A panic of the machine is a panic of this future.
    ///
    /// # Errors
    ///
    /// If a sync fails, a failed write cannot be undone, or a record cannot be encoded. End the process then, and start it again.
    pub async fn run(self) -> Result<M, Error> {
        self.run_with(drop).await
    }

    /// As [`run`](Self::run), and passes each event of the machine to `on_event`, which must not block.
    ///
    /// # Errors
    ///
    /// Those of [`run`](Self::run).
    pub async fn run_with(mut self, mut on_event: impl FnMut(M::Event)) -> Result<M, Error> {
        let mut work = Work::Boot;
        loop {
            poll_fn(|context| self.clock.poll_turn(context)).await;
            let now = self.clock.now();
            self.handle(now, work);

            self.carry_out(now.instant)?;
            self.effects.events.drain(..).for_each(&mut on_event);
            if self.effects.departed {
                break;
            }

            // A machine that is always due would otherwise keep the thread from all other tasks.
            tokio::task::coop::consume_budget().await;
            work = poll_fn(|context| self.poll_work(context)).await?;
        }

        let Self { machine, peers, log, callers, clock, .. } = self;
        drop(callers);
        let (synced, ()) = tokio::join!(biased; log.close(), peers.close(&clock));
        synced?;

        info!("stopped");
        Ok(machine)
    }

    fn handle(&mut self, now: Now, work: Work<M>) {
        let input = match work {
            Work::Stop => return self.machine.stop(now, &mut self.effects),
            Work::Boot => Input::Boot,
            Work::Wake => Input::Wake,
            Work::Persisted(write, written) => Input::Persisted(write, written),
            Work::Request(Submitted { request, caller }) => {
                Input::Request { id: self.callers.register(caller), request }
            }
            Work::Frame(frame) => {
                let Some(message) = self.peers.decode(now.instant, &*self.codec, &frame) else { return };
                Input::Deliver { from: Source::of(frame.from), message }
            }
        };
        self.machine.handle(now, input, &mut self.effects);
    }

    fn carry_out(&mut self, now: Instant) -> Result<(), Error> {
        let encode = |record: &M::Record| self.codec.encode_record(record).map_err(Error::Encode);
        for (write, content) in self.effects.writes.drain(..) {
            let change = match content {
                Write::Append(record) => Change::Append(encode(&record)?),
                Write::Replace(records) => {
                    Change::Replace(records.iter().map(encode).collect::<Result<_, _>>()?)
                }
            };
            self.log.submit(write, change);
        }

        for (to, message) in self.effects.sends.drain(..) {
            self.peers.send(now, &*self.codec, &to, &message);
        }

        for (id, response) in self.effects.responses.drain(..) {
            self.callers.respond(id, response);
        }
        Ok(())
    }

    /// Takes the origins in turn. A fixed rule instead of `select!`'s random one lets a simulation repeat.
    fn poll_work(&mut self, context: &mut Context<'_>) -> Poll<Result<Work<M>, Error>> {
        for offset in 0..ORIGINS.len() {
            let position = (self.first_origin + offset) % ORIGINS.len();
            if let Poll::Ready(work) = self.poll_origin(ORIGINS[position], context) {
                self.first_origin = position + 1;
                return Poll::Ready(work);
            }
        }

        self.peers.watch_tasks(context);
        Poll::Pending
    }

    fn poll_origin(&mut self, origin: Origin, context: &mut Context<'_>) -> Poll<Result<Work<M>, Error>> {
        let work = match origin {
            // New work would add to the records that the disk cannot keep up with.
            Origin::Peers | Origin::OwnMessages | Origin::Clients if self.log.is_backlogged() => None,

            Origin::Operator => ready!(self.callers.stop.poll_recv(context)).map(|()| Work::Stop),
            Origin::Disk => {
                let (write, written) = ready!(self.log.poll_completion(context))?;
                Some(Work::Persisted(write, written))
            }
            Origin::Peers => Some(Work::Frame(ready!(self.peers.poll_frame(context)))),
            Origin::OwnMessages => self.peers.pop_own().map(Work::Frame),
            Origin::Timer => {
                ready!(self.poll_timer(context));
                Some(Work::Wake)
            }
            Origin::Clients => ready!(self.callers.requests.poll_recv(context)).map(Work::Request),
        };
        work.map_or(Poll::Pending, |work| Poll::Ready(Ok(work)))
    }

    /// Machines move a deadline further with most inputs, so an early timer is kept, and set again when it fires.
    fn poll_timer(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let Some(deadline) = self.machine.next_wake() else { return Poll::Pending };

        while deadline > self.clock.now().instant {
            self.timer.take_if(|(set_for, _)| *set_for > deadline);
            let (_, sleep) = self.timer.get_or_insert_with(|| (deadline, self.clock.sleep_until(deadline)));

            ready!(sleep.as_mut().poll(context));
            self.timer = None;
        }
        Poll::Ready(())
    }
}

impl<M: Machine> fmt::Debug for Driver<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Driver").finish_non_exhaustive()
    }
}

async fn listen<N: Net>(net: &N, config: &Config) -> Result<N::Listener, Error> {
    let configured =
        config.listen.map_or_else(|| config.own_peer().address.clone(), |address| address.to_string());

    let bound = async {
        let addresses = net.look_up(&configured).await?;
        let address = addresses.first().ok_or(io::ErrorKind::NotFound)?;
        net.bind(*address).await
    };
    bound.await.map_err(|error| Error::Listen { address: configured.clone(), error })
}
