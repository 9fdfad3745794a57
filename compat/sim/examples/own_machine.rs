//! A lock service under firedrill's network, clocks and deaths: how to drill a state machine of your own.
//!
//! `cargo run -p firedrill-sim --example own_machine`
//!
//! One server lends a lock for 100 ms at a time, and two clients want it. Two holders at once are what must never be.
//! There are two kinds of client: one counts its 100 ms from the answer, one from the question. Seeds tell them apart.

#![allow(deprecated, reason = "the example of 0.1.0, which this package keeps compiling")]

use std::net::SocketAddr;
use std::time::Duration;

use firedrill_core::rng::Seed;
use firedrill_core::time::{Instant, Now, WallTime};
use firedrill_sim::engine::Flow;
use firedrill_sim::engine::event::{
    Boot, Effects, EventSim, Handled, HostSpec, Input, Machine, NoStore, Observer,
};
use firedrill_sim::scenario::model::{HostIx, LinkSpec};

const SERVER: HostIx = HostIx(0);
const CLIENTS: [HostIx; 2] = [HostIx(1), HostIx(2)];
/// How long the lock is lent.
const TERM: Duration = Duration::from_millis(100);
/// How long a client waits before it asks again.
const AGAIN: Duration = Duration::from_millis(30);

/// Both carry when the client asked, by its own clock, so that it knows which question was answered.
#[derive(Debug, Clone, Copy)]
enum Message {
    Ask(Instant),
    Lent(Instant),
}

/// From when a client counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Count {
    FromAnswer,
    FromQuestion,
}

/// One process: it takes an input at a time, and leaves what it wants done. It reads no clock and opens no socket.
enum Process {
    Server { free_at: Instant },
    Client { count: Count, ask_at: Instant, held_until: Instant },
}

impl Process {
    fn boot(boot: &Boot<'_, ()>, count: Count) -> Self {
        let now = boot.now.instant;
        if boot.host == SERVER {
            // It may have lent the lock right before it died, and has written nothing down.
            Self::Server { free_at: if boot.boot == 0 { now } else { now.after(TERM) } }
        } else {
            Self::Client { count, ask_at: now, held_until: now }
        }
    }
}

impl Machine for Process {
    type Record = ();
    type Message = Message;
    type Command = ();
    type Answer = ();
    /// A client holds the lock for so long from now.
    type Event = Duration;
    type Alarm = ();
    type Store = NoStore;
    type Reply = ();

    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        let now = now.instant;
        match (self, input) {
            (Self::Server { free_at }, Input::Deliver { from, message: Message::Ask(asked) }) => {
                if *free_at <= now {
                    *free_at = now.after(TERM);
                    effects.reply(from, Message::Lent(asked));
                }
            }
            (
                Self::Client { count, held_until, .. },
                Input::Deliver { message: Message::Lent(asked), .. },
            ) => {
                let until = match count {
                    Count::FromAnswer => now.after(TERM),
                    Count::FromQuestion => asked.after(TERM),
                };
                if until > now {
                    *held_until = until;
                    effects.event(until.since(now));
                }
            }
            (Self::Client { ask_at, held_until, .. }, _) if *ask_at <= now => {
                if *held_until <= now {
                    effects.send(addr(SERVER), Message::Ask(now));
                }
                *ask_at = now.after(AGAIN);
            }
            (Self::Server { .. } | Self::Client { .. }, _) => {}
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        match self {
            Self::Server { .. } => None,
            Self::Client { ask_at, .. } => Some(*ask_at),
        }
    }

    fn frame_bytes(_message: &Message) -> Option<usize> {
        Some(16)
    }
}

/// The invariant: whoever takes the lock finds it with nobody else. It sees every input right after it was handled.
#[derive(Default)]
struct OneHolder {
    /// Who took the lock last, and until when it holds, in true time.
    held: Option<(HostIx, Instant)>,
    taken: u32,
    broken: Option<String>,
}

impl Observer<Process> for OneHolder {
    fn handled(&mut self, handled: &Handled<'_, Process>) -> Flow {
        for lasts in handled.effects.events() {
            self.taken += 1;
            if let Some((other, until)) = self.held.filter(|(other, _)| *other != handled.host)
                && until > handled.at
            {
                self.broken = Some(format!(
                    "at {:?} client {} takes the lock, which client {} holds for {:?} more",
                    handled.at.since(Instant::ZERO),
                    handled.host.0,
                    other.0,
                    until.since(handled.at)
                ));
                return Flow::Stop;
            }
            self.held = Some((handled.host, handled.at.after(*lasts)));
        }
        Flow::Continue
    }

    fn down(&mut self, _at: Instant, host: HostIx, _boot: u32, _graceful: bool) {
        // The dead hold nothing.
        self.held = self.held.filter(|(holder, _)| *holder != host);
    }
}

fn addr(host: HostIx) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, if host == SERVER { 1 } else { 2 }], 7000 + u16::from(host == CLIENTS[1])))
}

/// Five seconds of one seed: frames take their time, a client is held, the server dies and comes back.
fn drill(seed: u64, count: Count) -> OneHolder {
    let seed = Seed::from_u64(seed);
    let hosts = [SERVER, CLIENTS[0], CLIENTS[1]].map(|host| HostSpec {
        addr: addr(host),
        wall: WallTime::default(),
        from_start: true,
    });
    let link = LinkSpec {
        latency_min: Duration::from_millis(1),
        latency_max: Duration::from_millis(3),
        loss_ppm: 10_000,
        duplicate_ppm: 0,
        reorder_ppm: 0,
        bandwidth: None,
    };
    let mut sim = EventSim::new(&hosts, &link, &seed, move |boot| Process::boot(&boot, count));
    let mut watch = OneHolder::default();
    let mut draw = seed.fork("faults").rng();
    let mut at = Instant::ZERO;
    for _ in 0..5 {
        at = at.after(Duration::from_millis(draw.between(300, 700)));
        sim.run_until(at, &mut watch);
        let held = sim.new_fault();
        sim.pause(CLIENTS[0], held);
        at = at.after(Duration::from_millis(draw.between(50, 150)));
        sim.run_until(at, &mut watch);
        sim.resume(CLIENTS[0]);
        sim.kill(SERVER, &mut watch);
        at = at.after(Duration::from_millis(draw.between(1, 50)));
        sim.run_until(at, &mut watch);
        sim.start(SERVER, &mut watch);
        if watch.broken.is_some() {
            break;
        }
    }
    watch
}

/// The first seed that breaks the invariant, and how.
fn first_broken(seeds: std::ops::Range<u64>, count: Count) -> Option<(u64, String)> {
    seeds.into_iter().find_map(|seed| Some((seed, drill(seed, count).broken?)))
}

#[expect(clippy::print_stdout, reason = "an example shows what it does")]
fn main() {
    for count in [Count::FromAnswer, Count::FromQuestion] {
        match first_broken(0..1000, count) {
            Some((seed, how)) => println!("{count:?}: seed {seed} breaks it: {how}"),
            None => println!("{count:?}: 1,000 seeds, and never two holders"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_tell_the_right_client_from_the_wrong_one() {
        let (seed, how) = first_broken(0..1000, Count::FromAnswer).expect("it is wrong");
        assert_eq!(drill(seed, Count::FromAnswer).broken, Some(how), "the same seed breaks in the same way");
        assert_eq!(first_broken(0..1000, Count::FromQuestion), None);
        assert!(drill(seed, Count::FromQuestion).taken > 10, "nobody ever had the lock");
    }

    #[test]
    fn a_seed_gives_the_run_that_it_gave_in_the_first_release() {
        let then = "at 1.594557s client 2 takes the lock, which client 1 holds for 82µs more";
        assert_eq!(first_broken(0..1000, Count::FromAnswer), Some((8, then.to_owned())));
    }
}
