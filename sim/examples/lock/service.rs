//! A lock service: a server lends a lock for a while, and clients want it.

use std::net::SocketAddr;
use std::time::Duration;

use firedrill_machine::{Effects, Input, Instant, Machine, Now, Startup};
use serde::{Deserialize, Serialize};

/// How long the server lends the lock, by its clock.
const TERM: Duration = Duration::from_millis(100);
/// How long a client uses it, by its own clock, which may be a tenth slower.
const USE: Duration = Duration::from_millis(75);
/// How long a client waits before it asks again.
const AGAIN: Duration = Duration::from_millis(30);

/// When a client asked: by its own clock, which begins anew with every boot.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Asked {
    boot: u32,
    at: Instant,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) enum Message {
    Ask(Asked),
    /// Says which question it answers.
    Lend(Asked),
}

/// The first host is the server.
pub(crate) enum Process {
    Server { free_at: Instant },
    Client { boot: u32, server: SocketAddr, from_answer: bool, ask_at: Instant, held_until: Instant },
}

impl Process {
    pub(crate) fn new(boot: &Startup<'_, ()>, from_answer: bool) -> Self {
        let now = boot.now.instant;
        if boot.host.0 == 0 {
            // It may have lent the lock right before it died, and has written nothing down.
            Self::Server { free_at: if boot.boot == 0 { now } else { now.after(TERM) } }
        } else {
            Self::Client { boot: boot.boot, server: boot.hosts[0], from_answer, ask_at: now, held_until: now }
        }
    }

    /// Whether a client holds the lock, by its own clock.
    pub(crate) fn holds(&self, now: Now) -> bool {
        matches!(self, Self::Client { held_until, .. } if *held_until > now.instant)
    }
}

impl Machine for Process {
    type Message = Message;
    type Request = ();
    type Response = ();
    type Record = ();
    type Event = ();

    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        let now = now.instant;
        match (self, input) {
            (Self::Server { free_at }, Input::Deliver { from, message: Message::Ask(asked) })
                if *free_at <= now =>
            {
                *free_at = now.after(TERM);
                effects.reply(from, Message::Lend(asked));
            }
            (
                Self::Client { boot, from_answer, held_until, .. },
                Input::Deliver { message: Message::Lend(asked), .. },
            ) if asked.boot == *boot => {
                *held_until = if *from_answer { now } else { asked.at }.after(USE);
            }
            (Self::Client { boot, server, ask_at, held_until, .. }, _) if *ask_at <= now => {
                if *held_until <= now {
                    effects.send(*server, Message::Ask(Asked { boot: *boot, at: now }));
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
}
