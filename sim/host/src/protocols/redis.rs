//! Redis's protocol, RESP2 and RESP3, as in its "Redis serialization protocol specification".
//!
//! An exchange is a command with its reply. Inside `MULTI` that reply is `QUEUED`, and `EXEC` has the worst outcome of the results.
//! Commands whose replies `CLIENT REPLY` has turned off are no exchanges, and neither are published messages and other pushes.
//!
//! Absent: what follows `MONITOR`, `SYNC` and `PSYNC`, which falls back.

mod command;
mod reply;
mod resp;

use std::collections::VecDeque;

use super::codec::{Codec, Fallback, enqueue, require};
use super::exchange::{Exchanges, Outcome, Protocol, Request};
use command::{Command, CommandReader, Effect, ReplyMode};
use reply::{Confirmation, Family, Reply, ReplyReader, Shape};

#[derive(Debug, Default)]
pub(super) struct Redis {
    commands: CommandReader,
    replies: ReplyReader,
    /// The effects of the commands that await a reply, one for each open exchange.
    awaiting: VecDeque<Effect>,
    /// Whether the client has sent `MULTI`, and not yet its end.
    is_in_transaction: bool,
    /// The worst reply since that to `MULTI`. It is the reason if `EXEC` is aborted.
    worst_queued: Option<Outcome>,
    reply_mode: ReplyMode,
    subscriptions: Subscriptions,
}

/// The subscriptions that the server has confirmed.
#[derive(Debug, Default)]
struct Subscriptions {
    channels: usize,
    patterns: usize,
    shard_channels: usize,
    /// Whether messages arrive as pushes, as in RESP3. In RESP2 they are arrays like any other.
    uses_pushes: bool,
}

impl Codec for Redis {
    fn request_bytes(&mut self, mut bytes: &[u8], exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        while let Some(command) = self.commands.next(&mut bytes)? {
            self.on_command(&command, exchanges)?;
        }
        Ok(())
    }

    fn reply_bytes(&mut self, mut bytes: &[u8], exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        while let Some(reply) = self.replies.next(&mut bytes)? {
            self.on_reply(&reply, exchanges)?;
        }
        Ok(())
    }

    fn is_recognised(&self) -> bool {
        self.commands.has_read_one()
    }

    fn outcome_at_close(&self) -> Option<Outcome> {
        None
    }
}

impl Redis {
    fn on_command(&mut self, command: &Command, exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        let mode = self.reply_mode;
        if mode == ReplyMode::Skip {
            self.reply_mode = ReplyMode::On;
        }

        // A queued command does not block, even when it is executed.
        let may_block = command.may_block && !self.is_in_transaction;
        let mut is_answered = mode == ReplyMode::On;
        match command.effect {
            Effect::None => {}
            Effect::Multi => self.is_in_transaction = true,
            Effect::Exec | Effect::Discard => self.is_in_transaction = false,
            Effect::Reset => {
                self.is_in_transaction = false;
                self.reply_mode = ReplyMode::On;
                is_answered = mode != ReplyMode::Skip;
            }
            Effect::SetReplyMode(new_mode) => {
                // Inside a transaction, it would remove elements from the reply to `EXEC`.
                require(!self.is_in_transaction)?;
                let is_ignored = mode == ReplyMode::Off && new_mode == ReplyMode::Skip;
                self.reply_mode = if is_ignored { mode } else { new_mode };
                is_answered = new_mode == ReplyMode::On;
            }
            // Otherwise, the number of their replies depends on the version of Redis.
            Effect::Subscription { .. } | Effect::Monitor => require(is_answered && !self.is_in_transaction)?,
            Effect::Replicate => return Err(Fallback),
        }

        if is_answered {
            enqueue(&mut self.awaiting, command.effect)?;
            exchanges.ask(Request::new(Protocol::Redis, &command.kind, may_block));
        }
        Ok(())
    }

    fn on_reply(&mut self, reply: &Reply, exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        // Outside the subscribed state of RESP2, an array that looks like a message is just data.
        let is_subscribing = matches!(self.awaiting.front(), Some(Effect::Subscription { .. }));
        let is_pub_sub =
            reply.shape == Shape::Push || is_subscribing || self.subscriptions.arrive_as_arrays();
        if let Some(confirmation) = reply.confirmation()
            && is_pub_sub
        {
            self.subscriptions.uses_pushes = reply.shape == Shape::Push;
            self.on_confirmation(confirmation, exchanges);
            return Ok(());
        }
        if matches!(reply.shape, Shape::Push | Shape::Attribute) || (is_pub_sub && reply.is_message) {
            return Ok(());
        }

        let effect = self.awaiting.pop_front().ok_or(Fallback)?;
        let outcome = self.outcome_of(effect, reply);
        exchanges.end_oldest(outcome);
        self.worst_queued = if effect == Effect::Multi { None } else { self.worst_queued.max(Some(outcome)) };

        if effect == Effect::Reset && outcome == Outcome::Success {
            self.subscriptions = Subscriptions::default();
        }
        require(effect != Effect::Monitor || outcome != Outcome::Success)
    }

    fn outcome_of(&self, effect: Effect, reply: &Reply) -> Outcome {
        match (effect, reply.shape) {
            (Effect::Exec, Shape::Error) => {
                self.worst_queued.map_or(reply.worst, |worst| worst.max(reply.worst))
            }
            // A watched key has changed, which is Redis's serialization failure.
            (Effect::Exec, Shape::Null) => Outcome::Rejected,
            (Effect::Exec, _) | (_, Shape::Error) => reply.worst,
            _ => Outcome::Success,
        }
    }

    /// The server confirms each channel separately. It also cancels those of a shard unasked, when their slot moves.
    fn on_confirmation(&mut self, confirmation: Confirmation, exchanges: &mut Exchanges<'_>) {
        let remaining = self.subscriptions.update(confirmation);
        let Some(Effect::Subscription { change, unconfirmed }) = self.awaiting.front_mut() else { return };
        if *change != confirmation.change {
            return;
        }

        // A command without arguments cancels all subscriptions of its family.
        let is_complete = if *unconfirmed == 0 { remaining == 0 } else { *unconfirmed == 1 };
        *unconfirmed = unconfirmed.saturating_sub(1);
        if is_complete {
            self.awaiting.pop_front();
            exchanges.end_oldest(Outcome::Success);
        }
    }
}

impl Subscriptions {
    fn arrive_as_arrays(&self) -> bool {
        !self.uses_pushes && (self.channels > 0 || self.patterns > 0 || self.shard_channels > 0)
    }

    /// Returns how many subscriptions of the confirmed family there are now. The server counts channels and patterns together.
    fn update(&mut self, confirmation: Confirmation) -> usize {
        let (own, counted_with) = match confirmation.change.family {
            Family::Channels => (&mut self.channels, self.patterns),
            Family::Patterns => (&mut self.patterns, self.channels),
            Family::ShardChannels => (&mut self.shard_channels, 0),
        };
        *own = confirmation.count.saturating_sub(counted_with);
        *own
    }
}
