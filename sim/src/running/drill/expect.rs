//! Whether the expectations of a file hold.
//!
//! | window | is met when |
//! |---|---|
//! | `by T` | the fact is true at some moment of `from..=T` (an event: happened in it) |
//! | `within T` | the same, T after `from` |
//! | `sometimes` | the same, up to `until` or the end of the run |
//! | `always` | it is true at every moment from `from` to `until` or the time limit |
//! | `always`, `every T` | an event: in that time, none so long passes without one |
//! | `never` | it is true at no moment from `from` to `until` or the time limit |
//! | `at_end` | it is true once the cluster has recovered (an event: happened by then) |
//!
//! Where an event opens an expectation, it does not itself count, but the state after it does. Where an event, a step or a time
//! closes one, neither does.
//!
//! A fact about nodes is true when every node it names that runs agrees with it, and at least one runs: with nobody to ask it
//! is neither true nor false, so it meets no `by` and breaks no `always`.
//!
//! Absent: the facts. Whoever knows the cluster says when one became true or false.

use firedrill_world::Instant;

use crate::model::outcome::ExpectationResult;
use crate::model::record::{Expectation, ExpectationState};
use crate::model::scenario::{Expect, Moment, Window};
use crate::model::text::say::time;
use crate::running::stop::Decided;

/// What an expectation can demand.
pub trait Demand {
    /// What can happen.
    type Event;

    /// The event that is demanded; none where it is about how things are.
    fn event(&self) -> Option<&Self::Event>;

    /// Whether it is about something that happens, rather than about how things are.
    fn is_event(&self) -> bool {
        self.event().is_some()
    }
}

/// Whoever knows the cluster.
pub trait Witnesses<F> {
    /// Whether a fact is true now; `None` when there is nobody to ask.
    fn holds(&self, fact: &F) -> Option<bool>;

    /// What each of those asked has to show, in words: `a sees b, c`.
    fn testify(&self, fact: &F) -> Vec<String>;
}

#[derive(Debug, Clone, Default)]
struct Track {
    /// When it began to count.
    open_since: Option<Instant>,
    /// For events: when one was seen last.
    seen: Option<Instant>,
    /// For facts about how things are: whether it is true as far as is known.
    holds: Option<bool>,
    decided: Option<Decision>,
    /// Whether it was decided only because the run ended.
    is_abandoned: bool,
}

impl Track {
    /// The state of an expectation that is decided.
    const fn state(&self, held: bool) -> ExpectationState {
        if held {
            ExpectationState::Held
        } else if self.is_abandoned {
            ExpectationState::Undecided
        } else if self.open_since.is_none() {
            ExpectationState::NeverOpened
        } else {
            ExpectationState::Missed
        }
    }
}

/// How an expectation was decided.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decision {
    /// Whether it held.
    pub held: bool,
    /// When that was clear.
    pub at: Instant,
    /// What there was instead.
    pub seen: Option<String>,
}

/// All expectations of a run.
#[derive(Debug)]
pub struct Expectations<'s, F: Demand> {
    expects: &'s [Expect<F, F::Event>],
    tracks: Vec<Track>,
    /// Opened by an event since they were last asked for.
    opened: Vec<(usize, Instant)>,
    /// Decided since they were last asked for.
    news: Vec<usize>,
}

impl<'s, F: Demand> Expectations<'s, F> {
    /// None counts yet.
    pub fn new(expects: &'s [Expect<F, F::Event>]) -> Self {
        let tracks = vec![Track::default(); expects.len()];
        Self { expects, tracks, opened: Vec::new(), news: Vec::new() }
    }

    /// An expectation begins to count. A second call changes nothing.
    pub fn open(&mut self, ix: usize, at: Instant) {
        self.tracks[ix].open_since.get_or_insert(at);
    }

    /// Those that an event has opened since the last call, and when.
    pub fn take_opened(&mut self) -> Vec<(usize, Instant)> {
        std::mem::take(&mut self.opened)
    }

    /// Whether an event opened any since then.
    pub const fn has_opened(&self) -> bool {
        !self.opened.is_empty()
    }

    /// An expectation counts no more: it has stood its test, or not.
    pub fn close(&mut self, ix: usize, at: Instant) {
        if self.tracks[ix].decided.is_some() {
            return;
        }
        let held = self.has_stood(ix);
        let why = if self.expects[ix].fact.is_event() {
            NOT_HAPPENED
        } else if self.expects[ix].window == Window::Always {
            NOBODY
        } else {
            "it was not so at any moment before its `until`"
        };
        self.decide(ix, held, at, (!held).then(|| why.to_owned()));
    }

    /// Whether what has to hold all the time did so far.
    fn has_stood(&self, ix: usize) -> bool {
        let track = &self.tracks[ix];
        track.open_since.is_some()
            && match self.expects[ix].window {
                Window::Always => track.holds.is_some(),
                Window::Never | Window::Every(_) => true,
                Window::By(_) | Window::Within(_) | Window::AtEnd | Window::Sometimes => false,
            }
    }

    /// Whether it counts and is not decided yet.
    pub fn is_open(&self, ix: usize) -> bool {
        self.tracks[ix].open_since.is_some() && self.tracks[ix].decided.is_none()
    }

    /// Those that count and are not decided yet, with what they demand.
    pub fn open_ones(&self) -> impl Iterator<Item = (usize, &'s F)> {
        let expects = self.expects;
        (0..expects.len()).filter(|ix| self.is_open(*ix)).map(move |ix| (ix, &expects[ix].fact))
    }

    /// Whether a fact about how things are is true now. `testify` says what there is instead, where that decides it.
    pub fn weigh(
        &mut self,
        ix: usize,
        at: Instant,
        holds: Option<bool>,
        testify: impl FnOnce() -> Vec<String>,
    ) {
        self.tracks[ix].holds = holds;
        match (self.expects[ix].window, holds) {
            (Window::By(_) | Window::Within(_) | Window::Sometimes, Some(true)) => {
                self.decide(ix, true, at, None);
            }
            (Window::Always, Some(false)) | (Window::Never, Some(true)) => {
                let seen = spoken(testify(), "it became so when a node went down");
                self.decide(ix, false, at, Some(seen));
            }
            (
                Window::By(_)
                | Window::Within(_)
                | Window::Always
                | Window::Every(_)
                | Window::Never
                | Window::AtEnd
                | Window::Sometimes,
                _,
            ) => {}
        }
    }

    /// If an expectation has just been met: notes the hosts that it names, and that could not be asked.
    #[doc(hidden)]
    pub fn note_unasked<'n>(&mut self, ix: usize, hosts: impl FnOnce() -> Vec<&'n str>) {
        if let Some(decision) = self.tracks[ix].decided.as_mut().filter(|decision| decision.held) {
            let hosts = hosts();
            decision.seen = (!hosts.is_empty()).then(|| format!("{} could not be asked", hosts.join(", ")));
        }
    }

    /// An event happened: some expectations begin or end with it, others are about it. `is` tells whether it is the one that is
    /// meant, and `seen` what happened, where that breaks one.
    pub fn event(&mut self, at: Instant, is: impl Fn(&F::Event) -> bool, seen: impl Fn() -> String) {
        let expects = self.expects;
        for (ix, Expect { from, until, fact, .. }) in expects.iter().enumerate() {
            let means = |moment: &Option<_>| matches!(moment, Some(Moment::Event(event)) if is(event));
            if self.is_open(ix) {
                if means(until) {
                    self.close(ix, at);
                } else if fact.event().is_some_and(&is) {
                    self.happened(ix, at, &seen);
                }
            } else if self.tracks[ix].decided.is_none() && means(from) {
                self.open(ix, at);
                self.opened.push((ix, at));
            }
        }
    }

    /// An event happened that this one is about.
    fn happened(&mut self, ix: usize, at: Instant, seen: impl Fn() -> String) {
        self.tracks[ix].seen = Some(at);
        match self.expects[ix].window {
            Window::By(_) | Window::Within(_) | Window::Sometimes => self.decide(ix, true, at, None),
            Window::Never => self.decide(ix, false, at, Some(seen())),
            Window::Always | Window::Every(_) | Window::AtEnd => {}
        }
    }

    /// The last moment has passed at which an expectation could be met; the next such moment, if it goes on.
    pub fn deadline(&mut self, ix: usize, at: Instant, witnesses: &dyn Witnesses<F>) -> Option<Instant> {
        let track = &self.tracks[ix];
        if track.decided.is_some() {
            return None;
        }
        if let (Window::Every(every), Some(seen)) = (self.expects[ix].window, track.seen)
            && seen.after(every) > at
        {
            return Some(seen.after(every));
        }
        let seen = match track.seen {
            Some(seen) => {
                format!("it happened at {}, and not again in time", time(seen.since(Instant::ZERO)))
            }
            None => self.unmet(ix, witnesses),
        };
        self.decide(ix, false, at, Some(seen));
        None
    }

    /// The time limit: what had to hold all the time has stood its test.
    pub fn end_drill(&mut self, at: Instant, witnesses: &dyn Witnesses<F>) {
        for ix in 0..self.tracks.len() {
            let lasts = matches!(self.expects[ix].window, Window::Always | Window::Every(_) | Window::Never);
            if lasts && self.tracks[ix].decided.is_none() {
                let held = self.has_stood(ix);
                let seen = (!held).then(|| self.unmet(ix, witnesses));
                self.decide(ix, held, at, seen);
            }
        }
    }

    /// The cluster has recovered: everything else is decided.
    pub fn end_run(&mut self, at: Instant, witnesses: &dyn Witnesses<F>) {
        for ix in 0..self.tracks.len() {
            let (track, expect) = (&self.tracks[ix], &self.expects[ix]);
            if track.decided.is_some() {
                continue;
            }
            let is_true = || {
                if expect.fact.is_event() {
                    track.seen.is_some()
                } else {
                    track.open_since.is_some() && witnesses.holds(&expect.fact) == Some(true)
                }
            };
            let held = expect.window == Window::AtEnd && is_true();
            let seen = (!held).then(|| self.unmet(ix, witnesses));
            self.decide(ix, held, at, seen);
        }
    }

    /// The run ended early: what was not decided by then did not hold.
    pub fn abandon(&mut self, at: Instant) {
        for ix in 0..self.tracks.len() {
            if self.tracks[ix].decided.is_none() {
                self.tracks[ix].is_abandoned = true;
                self.decide(ix, false, at, None);
            }
        }
    }

    /// Whether everything decided so far held.
    pub fn all_held(&self) -> bool {
        self.tracks.iter().all(|track| track.decided.as_ref().is_none_or(|decision| decision.held))
    }

    /// Whether a search has its answer.
    pub(super) fn are(&self, decided: Decided, now: Instant) -> bool {
        let held = |track: &Track| track.open_since.and(track.decided.as_ref()).map(|decision| decision.held);
        match decided {
            Decided::AllHeld => self.tracks.iter().all(|track| held(track) == Some(true)),
            Decided::Missed { place, after_us } => {
                now.as_micros() > after_us && held(&self.tracks[place]) == Some(false)
            }
        }
    }

    /// Whether something was decided since the last call of [`Expectations::take_news`].
    pub const fn has_news(&self) -> bool {
        !self.news.is_empty()
    }

    /// Which were decided since the last call, and how.
    pub fn take_news(&mut self) -> Vec<(usize, Decision)> {
        let news = std::mem::take(&mut self.news);
        news.into_iter().filter_map(|ix| Some((ix, self.tracks[ix].decided.clone()?))).collect()
    }

    /// The verdicts, in the order of the file.
    pub fn results(&self, say: impl Fn(&Expect<F, F::Event>) -> String) -> Vec<ExpectationResult> {
        crate::model::record::results(&self.recorded(say))
    }

    /// The same for a record.
    #[doc(hidden)]
    pub fn recorded(&self, say: impl Fn(&Expect<F, F::Event>) -> String) -> Vec<Expectation> {
        let result = |(track, expect): (&Track, &Expect<F, F::Event>)| {
            let decided = track.decided.as_ref();
            let state = decided.map_or(ExpectationState::Undecided, |decided| track.state(decided.held));
            Expectation {
                text: say(expect),
                state,
                at_us: decided.map_or(0, |decided| decided.at.as_micros()),
                seen: decided
                    .map_or_else(|| state.reason().map(str::to_owned), |decided| decided.seen.clone()),
                span: expect.span,
            }
        };
        self.tracks.iter().zip(self.expects).map(result).collect()
    }

    fn decide(&mut self, ix: usize, held: bool, at: Instant, seen: Option<String>) {
        let track = &mut self.tracks[ix];
        let seen = track.state(held).reason().map(str::to_owned).or(seen);
        track.decided = Some(Decision { held, at, seen });
        self.news.push(ix);
    }

    /// What there was instead of a fact that did not come true.
    fn unmet(&self, ix: usize, witnesses: &dyn Witnesses<F>) -> String {
        let fact = &self.expects[ix].fact;
        if fact.is_event() { NOT_HAPPENED.to_owned() } else { spoken(witnesses.testify(fact), NOBODY) }
    }
}

const NOT_HAPPENED: &str = "it did not happen";
const NOBODY: &str = "none of the nodes it asks runs";

/// What was testified, or this where nobody said anything.
fn spoken(testimony: Vec<String>, nobody: &str) -> String {
    if testimony.is_empty() { nobody.to_owned() } else { testimony.join("; ") }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::model::file::Span;

    /// A fact about one value, or an event.
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    enum Fact {
        State,
        Event,
    }

    impl Demand for Fact {
        type Event = char;

        fn event(&self) -> Option<&char> {
            (*self == Self::Event).then_some(&'x')
        }
    }

    struct Says(Option<bool>);

    impl Witnesses<Fact> for Says {
        fn holds(&self, _: &Fact) -> Option<bool> {
            self.0
        }

        fn testify(&self, _: &Fact) -> Vec<String> {
            self.0.map(|holds| format!("it is {holds}")).into_iter().collect()
        }
    }

    const AT: Instant = Instant::from_micros(7);

    fn expect(window: Window, fact: Fact) -> [Expect<Fact, char>; 1] {
        [Expect { window, from: None, until: None, fact, span: Span::default() }]
    }

    /// What comes of an expectation about a state that was so during the drill and is so at the end.
    fn of_state(window: Window, during: Option<bool>, end: Option<bool>) -> (bool, Option<String>) {
        let expects = expect(window, Fact::State);
        let mut all = Expectations::new(&expects);
        all.open(0, Instant::ZERO);
        all.weigh(0, AT, during, || Says(during).testify(&Fact::State));
        all.end_drill(AT, &Says(during));
        all.end_run(AT, &Says(end));
        let result = all.results(|_| String::new()).remove(0);
        (result.held, result.seen)
    }

    #[test]
    fn a_state_is_held_against_its_window() {
        let (yes, no, nobody) = (Some(true), Some(false), None);
        assert!(of_state(Window::Sometimes, yes, no).0 && !of_state(Window::Sometimes, no, yes).0);
        assert!(of_state(Window::Always, yes, no).0 && !of_state(Window::Always, no, yes).0);
        assert!(of_state(Window::Never, no, yes).0 && !of_state(Window::Never, yes, no).0);
        assert!(of_state(Window::AtEnd, no, yes).0 && !of_state(Window::AtEnd, yes, no).0);
        assert!(of_state(Window::Never, nobody, no).0, "what nobody holds never came true");
    }

    #[test]
    fn what_nobody_could_be_asked_about_has_not_held_all_the_time() {
        let seen = "none of the nodes it asks runs".to_owned();
        assert_eq!(of_state(Window::Always, None, Some(true)), (false, Some(seen)));
    }

    #[test]
    fn an_event_meets_a_deadline_or_breaks_a_ban() {
        let by = expect(Window::By(Duration::from_secs(1)), Fact::Event);
        let mut all = Expectations::new(&by);
        all.open(0, Instant::ZERO);
        all.deadline(0, AT, &Says(None));
        let late = all.take_news();
        assert_eq!(late.first().and_then(|(_, late)| late.seen.as_deref()), Some("it did not happen"));

        let never = expect(Window::Never, Fact::Event);
        let mut all = Expectations::new(&never);
        all.open(0, Instant::ZERO);
        all.event(AT, |event| *event == 'x', || "it happened on a".to_owned());
        assert!(!all.all_held() && !all.is_open(0));
    }

    #[test]
    fn a_search_has_its_answer_only_from_an_expectation_that_is_decided() {
        let missed = |after_us| Decided::Missed { place: 0, after_us };
        for (window, answers) in [
            (Window::Never, [false, true, false]),
            (Window::Sometimes, [true, false, false]),
            (Window::AtEnd, [false; 3]),
        ] {
            let expects = expect(window, Fact::Event);
            let mut all = Expectations::new(&expects);
            all.open(0, Instant::ZERO);
            all.event(AT, |_| true, String::new);
            assert_eq!([Decided::AllHeld, missed(6), missed(7)].map(|decided| all.are(decided, AT)), answers);
        }
    }

    #[test]
    fn what_never_began_to_count_did_not_hold() {
        let never = expect(Window::Never, Fact::State);
        let mut all = Expectations::new(&never);
        all.end_drill(AT, &Says(Some(false)));
        let seen = all.results(|_| String::new()).remove(0).seen;
        assert_eq!(seen.as_deref(), Some("its `from` never came, so it was not checked"));
    }
}
