//! Facts about one host: what the scenario says about it, its boots, its clock.
//!
//! Absent: relations between hosts, and what was done to several of them. [`super::world`] has that.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::{IssuanceConfig, NettingConfig};
use firedrill_core::id::{Incarnation, NodeId};
use firedrill_core::limits::Timing;
use firedrill_core::time::Instant;

use crate::truth::peer::PeerIx;

/// Millionths of true time at which a clock is right.
pub const RATE_RIGHT_PPM: u32 = 1_000_000;

/// A host as the scenario describes it.
#[derive(Debug, Clone)]
pub struct HostFacts {
    /// Its name in the scenario.
    pub name: Arc<str>,
    /// Its node id; several hosts may share one.
    pub id: NodeId,
    /// P and S.
    pub timing: Timing,
    /// Where it listens now, or will when it boots next.
    pub addr: SocketAddr,
    /// The seeds it dials.
    pub seeds: Vec<SocketAddr>,
    /// How its issuance is configured in any of its boots; nothing if it takes part in none.
    pub issuance: Vec<IssuanceConfig>,
    /// Its netting, if it has one.
    pub netting: Option<NettingConfig>,
}

/// One boot of a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Boot {
    /// Which one, from 0.
    pub boot: u32,
    /// When it began, in true time.
    pub at: Instant,
    /// With which incarnation.
    pub incarnation: Incarnation,
    /// When it ended and whether gracefully, once it has.
    pub ended: Option<(Instant, bool)>,
}

/// What is true of a host now.
#[derive(Debug, Clone)]
pub struct Host {
    /// What the scenario says of it.
    pub facts: HostFacts,
    /// Its id's index.
    pub peer: PeerIx,
    /// Its boots, oldest first.
    pub boots: Vec<Boot>,
    /// Since when it is held, if it is.
    pub paused_since: Option<Instant>,
    /// When it last went on after a pause.
    pub resumed_at: Option<Instant>,
    /// How long that pause was.
    pub held_for: Duration,
    /// Asked to leave: it goes down once its last words are out.
    pub departs: bool,
    /// The slowest rate its clock ever ran at, in millionths.
    pub slowest_rate_ppm: u32,
    /// The fastest.
    pub fastest_rate_ppm: u32,
    /// Its wall clock was wrong at some time.
    pub clock_wrong: bool,
    /// It has changed its address, or shares its id with a host at another.
    pub(crate) moved: bool,
    /// A boot of it may have a wall clock that an earlier one had.
    pub(crate) turned_back: bool,
    /// When its wall clock was last stepped.
    pub(crate) stepped_at: Option<Instant>,
    /// Boots that said goodbye, and were killed before their departure was over.
    pub(crate) killed_departing: Vec<u32>,
    /// The incarnations that its boots took by refutations.
    pub(crate) refutations: Vec<(u32, Incarnation)>,
}

impl Host {
    /// A host before its first boot.
    pub(crate) const fn new(facts: HostFacts, peer: PeerIx) -> Self {
        Self {
            facts,
            peer,
            boots: Vec::new(),
            paused_since: None,
            resumed_at: None,
            held_for: Duration::ZERO,
            departs: false,
            slowest_rate_ppm: RATE_RIGHT_PPM,
            fastest_rate_ppm: RATE_RIGHT_PPM,
            clock_wrong: false,
            moved: false,
            turned_back: false,
            stepped_at: None,
            killed_departing: Vec::new(),
            refutations: Vec::new(),
        }
    }

    /// How long its latest boot was held before its first step, at the most, by the host's own clock.
    pub(crate) fn held_at_birth(&self) -> Duration {
        let ended_before = self.boots.iter().rev().nth(1).and_then(|boot| boot.ended);
        let is_of_this_boot = |resumed: Instant| ended_before.is_none_or(|(ended, _)| resumed > ended);
        let held = if self.resumed_at.is_some_and(is_of_this_boot) { self.held_for } else { Duration::ZERO };
        held.saturating_mul(self.fastest_rate_ppm) / RATE_RIGHT_PPM
    }

    /// The boot that runs, if one does.
    pub fn running(&self) -> Option<&Boot> {
        self.boots.last().filter(|boot| boot.ended.is_none())
    }

    /// Whether the boot said goodbye that had this incarnation, from its start or since a refutation.
    pub fn said_goodbye(&self, incarnation: Incarnation) -> bool {
        let said = |boot: &Boot| {
            boot.ended.map_or(self.departs, |(_, graceful)| graceful)
                || self.killed_departing.contains(&boot.boot)
        };
        self.boots_with(incarnation).any(said)
    }

    /// The boots that had an incarnation, from their start or since a refutation.
    pub(crate) fn boots_with(&self, incarnation: Incarnation) -> impl Iterator<Item = &Boot> {
        let had = move |boot: &&Boot| {
            boot.incarnation == incarnation || self.refutations.contains(&(boot.boot, incarnation))
        };
        self.boots.iter().filter(had)
    }

    /// The boot that runs ends.
    pub(crate) fn end_boot(&mut self, at: Instant, graceful: bool) {
        let departed = std::mem::take(&mut self.departs);
        let Some(boot) = self.boots.last_mut() else { return };
        boot.ended = Some((at, graceful));
        if departed && !graceful {
            self.killed_departing.push(boot.boot);
        }
    }

    /// When its latest boot began, if that was below an earlier one.
    pub(crate) fn came_back_lower(&self) -> Option<Instant> {
        let (latest, earlier) = self.boots.split_last()?;
        earlier.iter().any(|boot| boot.incarnation >= latest.incarnation).then_some(latest.at)
    }

    /// Since when it is down: `None` while it runs and before its first boot.
    pub fn down_since(&self) -> Option<Instant> {
        self.boots.last().and_then(|boot| boot.ended).map(|(at, _)| at)
    }

    /// How long in true time `span` of this host's own clock lasts at the least.
    pub fn true_time_min(&self, span: Duration) -> Duration {
        at_rate(span, self.fastest_rate_ppm)
    }

    /// How long in true time `span` of this host's own clock lasts at the most.
    pub fn true_time(&self, span: Duration) -> Duration {
        at_rate(span, self.slowest_rate_ppm)
    }
}

/// How long in true time `span` lasts on a clock of that rate.
pub(crate) fn at_rate(span: Duration, rate_ppm: u32) -> Duration {
    let scaled = span.as_micros() * u128::from(RATE_RIGHT_PPM) / u128::from(rate_ppm.max(1));
    Duration::from_micros(u64::try_from(scaled).unwrap_or(u64::MAX))
}
