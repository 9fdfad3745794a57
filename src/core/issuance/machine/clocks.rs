//! Clocks: what confirms the present, which rows are from the future, and what people are told about both.

use super::Issuance;
use crate::id::NodeId;
use crate::issuance::event::IssuanceEvent;
use crate::issuance::present::{Clock, Reading, Vouched, agreement, apart, median};
use crate::issuance::seal;
use crate::issuance::window::{Window, Z};
use crate::time::{Duration, Instant, Now, WallTime, micros};

/// How far two right clocks may seem to be apart: each is off by a quarter of `silence_z` at most, and a reading is as
/// old as that.
fn tolerance(silence: Duration) -> Duration {
    silence / 4 * 3
}

impl Issuance {
    /// An operator confirms this node's wall clock. This holds until clocks agree on another time.
    pub(crate) fn confirm_clock(&mut self, now: Now) {
        self.stirred = true;
        self.present.set(now.instant, Vouched::by_others(now.wall));
        self.tell(IssuanceEvent::ClockConfirmed {});
    }

    /// A peer answered what its wall clock shows; `asked` is when the question was sent. An answer that took long says
    /// little: it may have waited on its way, or for this node, while time went on.
    pub(super) fn read_clock(
        &mut self,
        now: Now,
        from: &NodeId,
        asked: Option<Instant>,
        (wall, agreed): (WallTime, Option<WallTime>),
    ) {
        let fresh = asked.is_some_and(|asked| now.instant.since(asked) <= self.reading_error_max());
        if fresh && self.live.contains(from) {
            self.clocks.insert(from.clone(), Reading { at: now.instant, wall, agreed });
        }
    }

    /// What peers reported about the time, as far as it is still valid: after a while, an advanced reading only
    /// repeats this node's own clock.
    fn readings(&self, now: Instant) -> impl Iterator<Item = Reading> + '_ {
        let known_for = self.spans.silence;
        self.clocks.values().copied().filter(move |reading| now.since(reading.at) <= known_for)
    }

    /// The time on which this node's clock and those of its peers agree.
    fn agreement(&self, now: Now) -> Option<WallTime> {
        agreement(now, self.readings(now.instant), self.tolerance())
    }

    /// The same for a peer with this `silence_z`, which must not be told a time that is wrong by its own measure.
    pub(super) fn agreement_for(&self, now: Now, silence: Z) -> Option<WallTime> {
        agreement(now, self.readings(now.instant), tolerance(self.spans.silence.min(silence.duration())))
    }

    /// The time according to clocks: those that this node hears agree on it, or else those that a peer hears. A jump
    /// counts only after all clocks were read again: a clock that was just corrected would otherwise still vote with
    /// its old reading.
    fn told_time(&mut self, now: Now) -> Option<WallTime> {
        let time = self.agreement(now).or_else(|| {
            let agreed = |reading: Reading| Some(reading.agreed?.after(now.instant.since(reading.at)));
            median(self.readings(now.instant).filter_map(agreed).collect())
        });
        let leaps = |time: &WallTime| {
            let present = self.present.at(now.instant).filter(|present| present.latest.is_some());
            present.is_some_and(|present| apart(*time, present.wall) > self.spans.silence)
        };
        if !time.as_ref().is_some_and(leaps) {
            self.leaps_since = None;
            return time;
        }
        let since = *self.leaps_since.get_or_insert(now.instant);
        time.filter(|_| self.readings(now.instant).all(|reading| reading.at > since))
    }

    /// How old the reading of a clock may be when it comes.
    fn reading_error_max(&self) -> Duration {
        self.spans.silence / 4
    }

    fn tolerance(&self) -> Duration {
        tolerance(self.spans.silence)
    }

    /// Updates the present, and judges the rows by it.
    pub(super) fn keep_time(&mut self, now: Now) {
        self.company_since.get_or_insert(now.instant);
        if apart(self.steady_since.wall_at(now.instant), now.wall) > self.reading_error_max() {
            self.steady_since = now;
        }
        if self.present.at(now.instant).is_some_and(|present| self.is_shown(now.instant, present.wall)) {
            self.supported_at = now.instant;
        }
        if let Some(wall) = self.told_time(now) {
            self.agreed_at = now.instant;
            self.present.set(now.instant, Vouched::by_others(wall));
        } else if self.is_past_start(now.instant)
            && self.wants_present(now)
            && let Some(gap) = self.trusted_gap(now)
        {
            self.present.set(now.instant, Vouched::by_itself(now.wall));
            if gap > self.spans.silence {
                self.tell(IssuanceEvent::ClockTrusted { gap_z: Z::within(gap) });
            }
        }
        self.present.follow(now, self.spans.silence);
        self.judge_rows(now);
        let oldest = self.reading_error_max();
        while self.asked.first_entry().is_some_and(|asked| now.instant.since(*asked.get()) > oldest) {
            self.asked.pop_first();
        }
    }

    /// The latest time that is not in the future, where this node can tell.
    fn horizon(&self, now: Instant) -> Option<WallTime> {
        (self.rules.horizon)(self.present.at(now)?, self.spans.silence)
    }

    /// Sets rows from the future aside.
    pub(super) fn judge_rows(&mut self, now: Now) {
        let horizon = self.horizon(now.instant).and_then(|horizon| self.calendar.window(horizon).ok());
        self.spine.set_horizon(horizon);
        let rows = self.spine.ahead_rows();
        if rows > self.told.ahead {
            let latest = self.spine.ahead().map(|entry| entry.row.window).max().unwrap_or_default();
            self.tell(IssuanceEvent::SetAside { rows, latest });
        }
        self.told.ahead = rows;
    }

    /// How this node's wall clock compares with the present.
    pub(super) fn clock(&self, now: Now) -> Clock {
        match self.present.ahead(now) {
            Some(by) if by > self.spans.silence => Clock::Ahead { by },
            Some(_) => match self.present.behind(now) {
                by if by > self.spans.silence => Clock::Behind { by },
                _ => Clock::Right,
            },
            None if self.trusted_gap(now).is_some() => Clock::Right,
            None => Clock::Unconfirmed,
        }
    }

    /// Whether rows with such a wall clock are from the future here. The node that seals them does not know, and says
    /// that it is fit; it would keep the lease, and nobody would seal the present.
    pub(super) fn seals_the_future(&self, clock: Now) -> bool {
        self.horizon(clock.instant).is_some_and(|horizon| clock.wall > horizon)
    }

    /// Whether there is no present, or one that the wall clock contradicts and that no node has confirmed for a long
    /// time: for example, a virtual machine was suspended, and its clock corrected.
    fn wants_present(&self, now: Now) -> bool {
        let Some(present) = self.present.at(now.instant) else { return true };
        apart(now.wall, present.wall) > self.spans.silence && self.is_patience_over(now)
    }

    /// Whether the clock of a peer in view shows this time.
    fn is_shown(&self, now: Instant, time: WallTime) -> bool {
        self.readings(now)
            .any(|reading| apart(reading.wall.after(now.since(reading.at)), time) <= self.tolerance())
    }

    /// Whether no node has reported a time other than the wall clock's for so long that this node may rely on it.
    ///
    /// If clocks are split, each side may have taken its present from the other, and would wait for it for ever. So a peer's clock
    /// speaks for the present only while somebody seals, unless this clock stands alone against a time that others confirmed.
    fn is_patience_over(&self, now: Now) -> bool {
        let is_confirmed = self.present.at(now.instant).is_some_and(|present| present.latest.is_some());
        let stands_alone = is_confirmed && !self.is_shown(now.instant, now.wall);
        let supported_at =
            if stands_alone { self.supported_at } else { self.supported_at.min(self.tip_at.instant) };
        let since = self.steady_since.instant.max(self.awake_since).max(self.agreed_at).max(supported_at);
        now.instant.since(since) >= self.spans.trust
    }

    /// How far the wall clock is above the tip, if this node may accept it as the present by itself: within
    /// `silence_z` of the tip and the time that passed since the tip rose; or any distance, if there never was a peer
    /// to ask, or none has reported another time for long enough.
    fn trusted_gap(&self, now: Now) -> Option<Duration> {
        // Every node that takes part has answered a pull by then.
        let is_settled = self.company_since.is_some_and(|since| now.instant.since(since) >= self.spans.pull);
        let is_alone =
            (!self.had_peers && (is_settled || self.live.is_empty())) || self.is_patience_over(now);
        let Some(tip) = self.spine.fold().tip else { return is_alone.then_some(Duration::ZERO) };
        let gap = self.above(now.wall, tip);
        if is_alone && self.window(now) > Some(tip) {
            return Some(gap);
        }
        let passed = now.instant.since(self.tip_at.instant);
        let off = gap.max(passed) - gap.min(passed);
        (off <= self.spans.silence && self.window(now) >= Some(tip)).then_some(gap)
    }

    /// How long after the beginning of a window a wall clock reads; zero before it.
    fn above(&self, wall: WallTime, window: Window) -> Duration {
        let by = wall.unix_micros().saturating_sub(self.calendar.starts_at(window).unix_micros());
        Duration::from_micros(u64::try_from(by).unwrap_or(0))
    }

    /// Reports clocks that make sealing impossible.
    pub(super) fn watch_clocks(&mut self, now: Now) {
        let z = self.calendar.z(now.wall);
        let ahead =
            z.as_ref().ok().zip(self.tip).and_then(|(z, tip)| {
                seal::tip_ahead_of_clock(tip, *z, self.config.width, self.config.silence_z)
            });
        if let Some(wait) = ahead.filter(|_| !self.told.tip_ahead) {
            self.tell(IssuanceEvent::TipAheadOfClock { wait_z: wait });
        }
        self.told.tip_ahead = ahead.is_some();
        if z.is_err() && !self.told.before_genesis {
            self.tell(IssuanceEvent::ClockBeforeGenesis {});
        }
        self.told.before_genesis = z.is_err();
        let clock = self.clock(now);
        if let Clock::Ahead { by } = clock
            && !self.told.clock_ahead
        {
            self.tell(IssuanceEvent::ClockAhead { by_us: micros(by) });
        }
        self.told.clock_ahead = matches!(clock, Clock::Ahead { .. });
        if let Clock::Behind { by } = clock
            && !self.told.clock_behind
        {
            self.tell(IssuanceEvent::ClockBehind { by_us: micros(by) });
        }
        self.told.clock_behind = matches!(clock, Clock::Behind { .. });
        // Right after the start, peers have had no time to report theirs, and a clock below the tip was already
        // reported above.
        let gap = self.tip.map_or(Duration::ZERO, |tip| self.above(now.wall, tip));
        let unconfirmed =
            clock == Clock::Unconfirmed && self.is_past_start(now.instant) && self.window(now) > self.tip;
        if unconfirmed && !self.told.unconfirmed {
            self.tell(IssuanceEvent::ClockUnconfirmed { gap_z: Z::within(gap) });
        }
        self.told.unconfirmed = unconfirmed;
    }
}
