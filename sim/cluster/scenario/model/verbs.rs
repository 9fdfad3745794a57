//! How stores and strangers behave under the verbs of a drill, and which hosts its symbols mean.

use std::borrow::Cow;
use std::time::Duration;

use firedrill::scenario::{Args, Target};
use firedrill_core::netting::names::Scope;
use serde::{Deserialize, Serialize};

/// The holder of the lease, as most of the running nodes see it.
pub const HOLDER: Target = Target::Symbol(Cow::Borrowed("holder"));
/// The first in line after the holder.
pub const SUCCESSOR: Target = Target::Symbol(Cow::Borrowed("successor"));

/// The writer of this scope, according to the list of nodes.
pub fn owner(scope: &Scope) -> Target {
    Target::Symbol(format!("owner(\"{scope}\")").into())
}

/// The scope whose owner a symbol means: `owner("s0")`.
pub fn owned(symbol: &str) -> Option<&str> {
    let scope = symbol.strip_prefix("owner(")?.strip_suffix(')')?;
    Some(scope.trim_matches(['"', '\'']))
}

/// How a host reaches the store of the netting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoreSpec {
    /// How much longer a request takes at most, and its answer again.
    pub latency: Duration,
    /// What happens to requests.
    pub state: StoreState,
    /// Of how many of a million, where that is not all.
    pub share_ppm: u32,
}

impl StoreSpec {
    /// The store of a scenario that says nothing about it.
    pub const GOOD: Self = Self { latency: Duration::ZERO, state: StoreState::Works, share_ppm: 0 };

    /// By the values of the verb `store`.
    pub fn of(args: &Args) -> Self {
        let latency = args.duration("latency").unwrap_or_default();
        let state = match args.text("state") {
            Some("away") => StoreState::Away,
            Some("ambiguous") => StoreState::Ambiguous,
            Some("full" | "read_only") => StoreState::Full,
            Some("unsynced") => StoreState::Unsynced,
            _ => StoreState::Works,
        };
        let share_ppm =
            if state == StoreState::Ambiguous { args.ppm("share").unwrap_or(1_000_000) } else { 0 };
        Self { latency, state, share_ppm }
    }
}

/// What happens to requests to the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StoreState {
    /// They are carried out and answered.
    Works,
    /// They do not arrive.
    Away,
    /// A share of them is lost, or carried out without an answer, or long after everybody gave up waiting.
    Ambiguous,
    /// Those that write are refused.
    Full,
    /// They are answered before they are durable: a crash of the store takes back all since the last that was.
    Unsynced,
}

/// What the strangers of a flood send.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FloodKind {
    /// Nothing: they only hold the connection.
    Silent,
    /// Well-framed garbage, again and again.
    Garbage,
    /// A length prefix above the cap.
    Oversize,
    /// Half a frame, then nothing.
    HalfFrame,
    /// The frame that a peer sent last, again and again.
    Captured,
}

impl FloodKind {
    /// By its word in a file.
    pub fn of(word: &str) -> Self {
        match word {
            "garbage" => Self::Garbage,
            "oversize" => Self::Oversize,
            "half_frame" => Self::HalfFrame,
            "captured" => Self::Captured,
            _ => Self::Silent,
        }
    }

    /// Its word in a file.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Silent => "silent",
            Self::Garbage => "garbage",
            Self::Oversize => "oversize",
            Self::HalfFrame => "half_frame",
            Self::Captured => "captured",
        }
    }
}
