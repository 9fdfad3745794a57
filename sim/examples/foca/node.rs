//! The crate `foca`, membership by SWIM, as a state machine without I/O.

use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::time::Duration;

use firedrill_machine::{Effects, HostIx, Input, Instant, Machine, Now, Startup, Timers};
use foca::{Config, Foca, Identity, NoCustomBroadcast, Notification, PostcardCodec, Runtime, Timer};
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::SeedableRng as _;
use serde::{Deserialize, Serialize};

/// How often a node announces itself.
const ANNOUNCE_EVERY: Duration = Duration::from_secs(5);

/// Who a member is: its host, and which life of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Id {
    pub(crate) host: HostIx,
    life: u32,
}

impl Identity for Id {
    type Addr = HostIx;

    fn renew(&self) -> Option<Self> {
        Some(Self { life: self.life + 1, ..*self })
    }

    fn addr(&self) -> HostIx {
        self.host
    }

    fn win_addr_conflict(&self, other: &Self) -> bool {
        self.life > other.life
    }
}

/// What a node does at a moment.
#[derive(Debug, Clone)]
enum Due {
    Foca(Timer<Id>),
    Announce,
}

/// One process.
pub(crate) struct Node {
    foca: Foca<Id, PostcardCodec, ChaCha8Rng, NoCustomBroadcast>,
    timers: Timers<Due>,
    hosts: Vec<SocketAddr>,
    joins_once: bool,
}

impl Node {
    pub(crate) fn new(boot: &Startup<'_, ()>, joins_once: bool) -> Self {
        // Lives are far apart, since foca renews an id by itself.
        let id = Id { host: boot.host, life: boot.boot * 1_000 };
        let size = NonZeroU32::new(u32::try_from(boot.hosts.len()).expect("a cluster is small"))
            .expect("a cluster has nodes");
        let mut timers = Timers::default();
        timers.set(boot.now.instant, Due::Announce);
        let rng = ChaCha8Rng::from_seed(boot.seed.to_bytes());
        let foca = Foca::new(id, Config::new_lan(size), rng, PostcardCodec);
        Self { foca, timers, hosts: boot.hosts.to_vec(), joins_once }
    }

    /// The other members that it sees.
    pub(crate) fn members(&self) -> Vec<HostIx> {
        let mut members: Vec<_> = self.foca.iter_members().map(|member| member.id().host).collect();
        members.sort();
        members
    }
}

/// What a node reports.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Event {
    Sees(Id),
    Drops(Id),
}

/// Carries out what foca wants done.
struct World<'a> {
    effects: &'a mut Effects<Node>,
    timers: &'a mut Timers<Due>,
    hosts: &'a [SocketAddr],
    now: Instant,
}

impl Runtime<Id> for World<'_> {
    fn notify(&mut self, notification: Notification<'_, Id>) {
        match notification {
            Notification::MemberUp(id) => self.effects.event(Event::Sees(*id)),
            Notification::MemberDown(id) => self.effects.event(Event::Drops(*id)),
            Notification::Rename(..)
            | Notification::Active
            | Notification::Idle
            | Notification::Defunct
            | Notification::Rejoin(_) => {}
        }
    }

    fn send_to(&mut self, to: Id, data: &[u8]) {
        self.effects.send(self.hosts[to.host.0], data.to_vec());
    }

    fn submit_after(&mut self, timer: Timer<Id>, after: Duration) {
        self.timers.set(self.now.after(after), Due::Foca(timer));
    }
}

impl Machine for Node {
    type Message = Vec<u8>;
    type Request = ();
    type Response = ();
    type Record = ();
    type Event = Event;

    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        let Self { foca, timers, hosts, joins_once } = self;
        let now = now.instant;
        // What foca refuses is a peer's mistake, or one of the wire's, and changes nothing.
        if let Input::Deliver { message, .. } = input {
            let _ = foca.handle_data(&message, World { effects, timers, hosts, now });
        }
        while let Some(due) = timers.pop_due(now) {
            match due {
                Due::Foca(timer) => drop(foca.handle_timer(timer, World { effects, timers, hosts, now })),
                Due::Announce => {
                    let me = foca.identity().host;
                    for host in (0..hosts.len()).map(HostIx).filter(|host| *host != me) {
                        let _ = foca.announce(Id { host, life: 0 }, World { effects, timers, hosts, now });
                    }
                    if !*joins_once {
                        timers.set(now.after(ANNOUNCE_EVERY), Due::Announce);
                    }
                }
            }
        }
    }

    fn stop(&mut self, now: Now, effects: &mut Effects<Self>) {
        let Self { foca, timers, hosts, .. } = self;
        let _ = foca.leave_cluster(World { effects, timers, hosts, now: now.instant });
        effects.depart();
    }

    fn next_wake(&self) -> Option<Instant> {
        self.timers.next()
    }

    fn frame_bytes(message: &Vec<u8>) -> Option<usize> {
        Some(message.len())
    }
}
