//! What the steps show about the issuance, recorded once for all oracles: every row that any spine ever held, and what
//! each node's spine holds of them.
//!
//! This is the oracles' own record: it follows the rows themselves and folds them again, and trusts no sum, lease or
//! tip that a node reports. A step in which a node's issuance did nothing costs one comparison.
//!
//! Invariants: a row's number is its position in its stream; knowledge about a stream never shrinks, whoever loses it;
//! a boot starts with what its disk held.
//!
//! Spec: src/core/spec/issuance.md, Rows.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use firedrill_core::config::IssuanceConfig;
use firedrill_core::id::{Incarnation, NodeId, Seq};
use firedrill_core::io::{Command, Event};
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::machine::Issuance;
use firedrill_core::issuance::row::{Lease, Origin, Row};
use firedrill_core::issuance::spine::Streak;
use firedrill_core::issuance::window::{Epoch, Window};
use firedrill_core::time::{Duration, Instant, micros};

use super::world::World;
use crate::engine::Cause;
use crate::scenario::model::HostIx;
use crate::truth::look::{Look, Subject};

/// How many tips of the past are kept; older ones give way.
const TIPS_MAX: usize = 1024;

/// A stream of rows as the run has seen it.
#[derive(Debug, Clone)]
pub struct Stream {
    /// Who wrote it, in which boot.
    pub origin: Origin,
    /// Its rows, the first that any spine held under each number. Those that were sealed before the drill come joined.
    pub streaks: Vec<Streak>,
}

impl Stream {
    /// How many rows it has.
    pub fn known(&self) -> usize {
        self.streaks.last().map_or(0, |last| count(last.end()))
    }

    /// The row at a position.
    fn row(&self, position: u64) -> Option<Arc<Row>> {
        let after = self.streaks.partition_point(|streak| streak.first <= position);
        let streak = &self.streaks[after.checked_sub(1)?];
        (position < streak.end()).then(|| streak.at(position))
    }

    /// The first of its rows.
    pub fn first(&self, rows: usize) -> impl Iterator<Item = Streak> + '_ {
        let cut = move |streak: &Streak| {
            let repeats = (rows as u64).min(streak.end()).checked_sub(streak.first + 1)?;
            Some(Streak { repeats, ..streak.clone() })
        };
        self.streaks.iter().map_while(cut)
    }

    /// How many of them there are up to a window.
    pub fn up_to(&self, window: Window) -> usize {
        count(self.streaks.iter().map(|rows| rows.rows_up_to(window)).sum())
    }

    /// Adds what is new in a node's rows. Returns two rows under one number, if there are any.
    fn add(&mut self, streak: Streak) -> Option<(u64, Arc<Row>, Arc<Row>)> {
        let differs = |position: u64| {
            let (first, other) = (self.row(position)?, streak.at(position));
            (!first.agrees_with(&other)).then_some((position + 1, first, other))
        };
        let twice = differs(streak.first).or_else(|| differs(streak.end() - 1));
        let known = self.known() as u64;
        if streak.end() > known {
            let first = known.max(streak.first);
            self.streaks.push(Streak { first, row: streak.at(first), repeats: streak.end() - first - 1 });
        }
        twice
    }
}

fn count(rows: u64) -> usize {
    usize::try_from(rows).unwrap_or(usize::MAX)
}

/// One stream as one spine holds it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Held {
    /// Which of [`AllRows::streams`].
    pub stream: usize,
    /// How many of its rows are known.
    pub known: usize,
    /// How many of those are durable.
    pub durable: usize,
}

/// Rows of one stream that a step added to a spine: known from and to, durable from and to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Gain {
    /// Which of [`AllRows::streams`].
    pub stream: usize,
    /// Which of the streams of that spine.
    pub place: usize,
    /// How many were known before, and are now.
    pub known: (usize, usize),
    /// How many were durable before, and are now.
    pub durable: (usize, usize),
}

/// Two rows under one number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Twice {
    /// Which stream.
    pub origin: Origin,
    /// The number in it.
    pub seq: u64,
    /// The row that was seen first.
    pub first: Arc<Row>,
    /// The other.
    pub other: Arc<Row>,
}

/// The last goodbye that a node heard of a member.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Goodbye {
    /// The member's last stream that the node knew then.
    pub(crate) stream: Option<Incarnation>,
    /// When the member came into view again, by the node's clock.
    pub(crate) back_at: Option<Instant>,
}

/// What one boot of a host holds, according to its steps.
#[derive(Debug, Clone, Default)]
pub struct Holdings {
    seen: Option<(u32, u64, u64)>,
    /// How it is configured.
    pub config: Option<IssuanceConfig>,
    /// Its boot, by its own clock.
    pub booted_at: Instant,
    /// In the order in which the node came to know them.
    pub held: Vec<Held>,
    /// How many rows of each stream any boot of this host ever had durable.
    pub ever_durable: BTreeMap<usize, usize>,
    /// What the hosts had durable when this boot began, by stream.
    pub at_boot: Vec<BTreeMap<usize, usize>>,
    /// The highest window of its rows, those aside that it says are from the future.
    pub tip: Option<Window>,
    /// How many those are.
    ahead: u64,
    /// When that rose, by its own clock; its boot at the earliest.
    pub tip_rose_at: Instant,
    /// The highest epoch of its rows, and the lowest issuer in it.
    pub lease: Option<Lease>,
    /// The tip and the lease before the last step.
    pub before: (Option<Window>, Option<Lease>),
    /// When the tip had risen then.
    rose_before: Instant,
    /// Members that came into view in this boot.
    pub heard: BTreeSet<NodeId>,
    /// Those of them that said goodbye.
    pub(crate) goodbyes: BTreeMap<NodeId, Goodbye>,
    /// For each goodbye that any boot of this host heard, the last stream of that member which it knew then.
    pub(crate) ended_streams: BTreeSet<Origin>,
    /// Whether any boot of this host has said goodbye, also one that was killed before it had ended.
    pub(crate) ever_departed: bool,
    /// The last stream of this host when one of its boots retired, which the model allows only after a stop.
    pub(crate) retired_stream: Option<Incarnation>,
    /// Whether an operator paused it.
    pub paused: bool,
    /// When an operator last resumed it.
    pub(crate) resumed_at: Option<Instant>,
    /// Ends of streams of which it says that it lacks rows.
    pub says_missing: Vec<(Origin, Seq)>,
    /// Whether it says that its role is issuer.
    pub issues: bool,
    /// The lease that it reports.
    pub told_lease: Option<Lease>,
    /// The last row of its own that became durable, and when that was, in true time.
    pub sealed: Option<(Instant, Window)>,
    /// When its highest durable window rose to what, in true time.
    tips: VecDeque<(Instant, Window)>,
    /// What the last step added.
    pub gained: Vec<Gain>,
}

impl Holdings {
    /// How much of a stream this host holds: known and durable rows.
    pub fn of(&self, stream: usize) -> (usize, usize) {
        self.held.iter().find(|held| held.stream == stream).map_or((0, 0), |held| (held.known, held.durable))
    }

    /// The highest window that it had durable at a moment of true time, in this boot.
    pub fn tip_at(&self, at: Instant) -> Option<Window> {
        let later = self.tips.partition_point(|(rose, _)| *rose <= at);
        later.checked_sub(1).map(|last| self.tips[last].1)
    }

    /// Takes rows that the node has set aside out of the tip. Whether they are from the future,
    /// [`crate::oracles::issuance::only_future_aside`] asks.
    fn set_aside(&mut self, issuance: &Issuance, now: Instant) {
        let ahead = issuance.spine().ahead_rows();
        if ahead == self.ahead {
            return;
        }
        (self.ahead, self.tip) = (ahead, tip_of(issuance, |_| true));
        self.tip_rose_at = if self.tip > self.before.0 { now } else { self.rose_before };
    }

    fn add(&mut self, rows: &Streak, now: Instant) {
        if Some(rows.last_window()) > self.tip {
            self.tip = Some(rows.last_window());
            self.tip_rose_at = now;
        }
        let Some(lease) = &rows.row.lease else { return };
        let outranks = |held: &Lease| {
            lease.epoch > held.epoch || (lease.epoch == held.epoch && lease.holder < held.holder)
        };
        if self.lease.as_ref().is_none_or(outranks) {
            self.lease = Some(lease.clone());
        }
    }
}

/// All rows, and what every host holds of them.
#[derive(Debug, Clone, Default)]
pub struct AllRows {
    streams: Vec<Stream>,
    index: BTreeMap<Origin, usize>,
    holdings: Vec<Holdings>,
    twice: Option<Twice>,
    ever_twice: bool,
}

impl AllRows {
    /// Before anything happened.
    pub fn new(world: &World) -> Self {
        Self { holdings: vec![Holdings::default(); world.hosts().len()], ..Self::default() }
    }

    /// Every stream.
    pub fn streams(&self) -> &[Stream] {
        &self.streams
    }

    /// Which of them is `origin`'s.
    pub fn stream_of(&self, origin: &Origin) -> Option<usize> {
        self.index.get(origin).copied()
    }

    /// What a host holds, as of its last step.
    pub fn holdings(&self, host: HostIx) -> &Holdings {
        &self.holdings[host.0]
    }

    /// A number under which two rows were seen in the last step.
    pub const fn twice(&self) -> Option<&Twice> {
        self.twice.as_ref()
    }

    /// Whether two rows were ever seen under one number: the spines that hold them differ for good.
    pub const fn ever_twice(&self) -> bool {
        self.ever_twice
    }

    /// Every row that was ever seen.
    pub fn rows(&self) -> impl Iterator<Item = &Streak> {
        self.streams.iter().flat_map(|stream| &stream.streaks)
    }

    /// Takes a step in; whether the node's issuance did anything in it.
    pub fn take_in<S: Subject>(&mut self, look: &Look<'_, S>, boot: bool) -> bool {
        let Some(issuance) = look.node.issuance() else { return false };
        let holdings = &mut self.holdings[look.host.0];
        for event in look.events {
            if let Event::MemberUp { id, .. } = event {
                holdings.heard.insert(id.clone());
                if let Some(goodbye) = holdings.goodbyes.get_mut(id) {
                    goodbye.back_at.get_or_insert(look.now.instant);
                }
            } else if let Event::MemberLeft { id } = event {
                let stream = issuance.spine().last_boot(id);
                holdings.goodbyes.insert(id.clone(), Goodbye { stream, back_at: None });
                holdings.ended_streams.extend(stream.map(|boot| Origin { node: id.clone(), boot }));
            }
        }
        holdings.ever_departed |= look.node.has_departed();
        if issuance.has_retired() {
            holdings.retired_stream = issuance.spine().last_boot(issuance.id());
        }
        if let Cause::Command(Command::PauseIssuance { paused }) = look.cause {
            if holdings.paused && !paused {
                holdings.resumed_at = Some(look.at);
            }
            holdings.paused = *paused;
        }
        let seen = Some((look.boot, issuance.turn(), issuance.spine().version()));
        // A message that is early is dropped before it reaches the issuance.
        let is_told = |event: &Event| matches!(event, Event::Issuance(it) if !matches!(it, IssuanceEvent::Early { .. }));
        let told = look.events.iter().any(is_told);
        if seen == holdings.seen && !told {
            holdings.gained.clear();
            return false;
        }
        let boot = boot || holdings.seen.is_none_or(|(boot, ..)| boot != look.boot);
        if boot {
            self.open(look);
        }
        let holdings = &mut self.holdings[look.host.0];
        holdings.seen = seen;
        holdings.before = (holdings.tip, holdings.lease.clone());
        holdings.rose_before = holdings.tip_rose_at;
        holdings.gained.clear();
        self.twice = None;
        self.read_rows(look, issuance, boot);
        self.ever_twice |= self.twice.is_some();
        let holdings = &mut self.holdings[look.host.0];
        holdings.set_aside(issuance, look.now.instant);
        holdings.says_missing.clear();
        holdings.says_missing.extend(issuance.missing_heads().map(|(origin, seq)| (origin.clone(), seq)));
        holdings.issues = issuance.role_at_last().is_issuer();
        if holdings.told_lease != issuance.spine().fold().lease {
            holdings.told_lease.clone_from(&issuance.spine().fold().lease);
        }
        // It falls when rows turn out to be from the future.
        while holdings.tips.back().is_some_and(|(_, tip)| Some(*tip) > issuance.spine().durable_tip()) {
            holdings.tips.pop_back();
        }
        if issuance.spine().durable_tip() > holdings.tips.back().map(|(_, tip)| *tip) {
            holdings.tips.extend(issuance.spine().durable_tip().map(|tip| (look.at, tip)));
            while holdings.tips.len() > TIPS_MAX {
                holdings.tips.pop_front();
            }
        }
        true
    }

    /// The boot whose first step was just taken in began so much earlier: the process was held before that step.
    pub(crate) fn backdate_boot(&mut self, host: HostIx, by: Duration) {
        let holdings = &mut self.holdings[host.0];
        holdings.booted_at = Instant::from_micros(holdings.booted_at.as_micros().saturating_sub(micros(by)));
        holdings.tip_rose_at = holdings.booted_at;
    }

    /// Begins a boot.
    fn open<S: Subject>(&mut self, look: &Look<'_, S>) {
        let durable = |holdings: &Holdings| {
            holdings.held.iter().map(|held| (held.stream, held.durable)).collect::<BTreeMap<_, _>>()
        };
        let at_boot = self.holdings.iter().map(durable).collect();
        let holdings = &mut self.holdings[look.host.0];
        let heard = look
            .events
            .iter()
            .filter_map(|event| if let Event::MemberUp { id, .. } = event { Some(id.clone()) } else { None });
        *holdings = Holdings {
            config: look.node.issuance().map(|issuance| issuance.config().clone()),
            booted_at: look.now.instant,
            tip_rose_at: look.now.instant,
            ever_durable: std::mem::take(&mut holdings.ever_durable),
            ended_streams: std::mem::take(&mut holdings.ended_streams),
            ever_departed: holdings.ever_departed,
            retired_stream: holdings.retired_stream,
            at_boot,
            heard: heard.collect(),
            ..Holdings::default()
        };
    }

    fn read_rows<S: Subject>(&mut self, look: &Look<'_, S>, issuance: &Issuance, boot: bool) {
        let Self { streams, index, holdings, twice, .. } = self;
        let holdings = &mut holdings[look.host.0];
        for (place, rows) in issuance.spine().streams().iter().enumerate() {
            let (origin, now_known, durable) = (rows.origin(), count(rows.known()), count(rows.durable()));
            if place == holdings.held.len() {
                let stream = *index.entry(origin.clone()).or_insert_with(|| {
                    streams.push(Stream { origin: origin.clone(), streaks: Vec::new() });
                    streams.len() - 1
                });
                holdings.held.push(Held { stream, known: 0, durable: 0 });
            }
            let Held { stream, known, durable: before } = holdings.held[place];
            if known == now_known && before == durable {
                continue;
            }
            for new in rows.streaks(known as u64..rows.known()) {
                holdings.add(&new, look.now.instant);
                if let Some((seq, first, other)) = streams[stream].add(new) {
                    *twice = Some(Twice { origin: origin.clone(), seq, first, other });
                }
            }
            holdings.held[place] = Held { stream, known: now_known, durable };
            // What a boot finds on its disk was sealed long ago.
            if durable > before && !boot && origin.node == *look.node.id() {
                holdings.sealed = rows.row(durable as u64 - 1).map(|row| (look.at, row.window));
            }
            let most = holdings.ever_durable.entry(stream).or_default();
            *most = durable.max(*most);
            let (known, durable) = ((known, now_known), (before, durable));
            holdings.gained.push(Gain { stream, place, known, durable });
        }
    }
}

/// The highest window of the known rows of some origins, those aside that the node says are from the future.
pub fn tip_of(issuance: &Issuance, of: impl Fn(&Origin) -> bool) -> Option<Window> {
    let ahead: BTreeSet<(&Origin, u64)> =
        issuance.spine().ahead().map(|entry| (entry.origin, entry.seq.0)).collect();
    let streams = issuance.spine().streams().iter().filter(|rows| of(rows.origin()));
    let counted = streams.flat_map(|rows| {
        let ahead = &ahead;
        let last = move |streak: Streak| {
            let counts = |position: &u64| !ahead.contains(&(rows.origin(), position + 1));
            let last = (streak.first..streak.end()).rev().find(counts)?;
            Some(streak.row.window_after(last - streak.first))
        };
        rows.streaks(0..rows.known()).filter_map(last)
    });
    counted.max()
}

/// A row in few words.
pub fn told(row: &Row) -> String {
    let by = match &row.lease {
        Some(Lease { epoch, holder }) => format!(" by {holder} at epoch {epoch}"),
        None => String::new(),
    };
    format!(
        "the row of window {} ({} of {} windows){by}",
        row.window,
        row.elapsed,
        row.window.since(row.from_window)
    )
}

/// An epoch in words; a legacy row has none.
pub fn epoch_told(epoch: Option<Epoch>) -> String {
    epoch.map_or_else(|| String::from("no epoch"), |epoch| format!("epoch {epoch}"))
}
