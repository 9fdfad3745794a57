//! `[finding]`: how `run` plays a file that `fuzz` has written.
//!
//! Any change of a system moves its timing, so one seed with fixed times would soon miss its bug. A finding is played with several
//! seeds, and each of them delays the steps by another amount.

use std::ops::Range;
use std::time::Duration;

use super::resumes::RESUMES;
use super::stack::CHECK;
use crate::model::file::{Fields, Key, Kind, Page, Problems, Span, Table, Value, Written, key, texts};
use crate::model::verdict;

pub(super) const FINDING: Key = key(
    "finding",
    Kind::table(KEYS),
    "Written by `fuzz`. Controls how `run` uses this file as a regression test.",
);

const KEYS: &[Key] = &[
    key(
        "seeds",
        Kind::count(1, 100_000),
        "The number of seeds that `run` tries, starting at the file's own. The drill fails if any of them \
         fails [default: 20].",
    ),
    key(
        "jitter",
        Kind::DURATION,
        "The maximum delay added to the steps, for seeds other than the file's own.",
    ),
    key(
        "all_steps",
        Kind::BOOL,
        "Whether a seed counts only if every step fires. Otherwise, one step that has an effect is enough.",
    ),
    key(
        "meets_work",
        Kind::BOOL,
        "Whether a seed counts only if a fault meets the clients' requests, or data that is checked later.",
    ),
    key("check", Kind::TEXT, "The check that failed. A seed counts only if the stack still has it."),
    key(
        "resumes",
        Kind::TEXT,
        "The service that did not resume. A seed counts only if it answers a request after the faults.",
    ),
    key(
        "known",
        Kind::TEXTS,
        "Unrelated failures, written as in `fails`. A seed that ends in one of them does not count.",
    ),
    key("renew", Kind::TEXTS, "The arguments for `fuzz` to search for this failure again."),
    key(
        "backend",
        Kind::TEXT,
        "The kind of system that failed. The built-in cluster refuses the findings of other systems.",
    ),
];

/// The seeds of a finding whose failure rate is unknown.
pub(crate) const SEEDS_UNMEASURED: u64 = 20;
/// The jitter of the findings that `fuzz` writes.
pub(crate) const JITTER: Duration = Duration::from_millis(500);

/// The values of `[finding]`.
#[derive(Debug, Clone)]
pub(crate) struct FindingOptions {
    pub(crate) seeds: u64,
    pub(crate) jitter: Duration,
    pub(crate) all_steps: bool,
    pub(crate) meets_work: bool,
    pub(crate) check: Option<String>,
    pub(crate) resumes: Option<String>,
    pub(crate) known: Vec<String>,
    pub(crate) renew: Vec<String>,
    pub(crate) backend: Option<String>,
}

impl FindingOptions {
    pub(crate) const fn unmeasured(seeds: u64, known: Vec<String>, renew: Vec<String>) -> Self {
        Self {
            seeds,
            jitter: JITTER,
            all_steps: false,
            meets_work: false,
            check: None,
            resumes: None,
            known,
            renew,
            backend: None,
        }
    }

    /// Makes the finding depend on what has noticed its failure. `invariant` is the name of a check, if one has failed.
    pub(crate) fn witnessed_by(self, identity: &str, invariant: &str) -> Self {
        let (rule, service, _) = verdict::parts(identity);
        let check = (rule == CHECK.name).then(|| invariant.to_owned());
        let resumes = (rule == RESUMES.name && !service.is_empty()).then(|| service.to_owned());
        Self { check, resumes, ..self }
    }

    /// Reads `backend` alone, before any back end has parsed the file.
    pub(crate) fn backend_in(file: &Table) -> Option<&str> {
        let in_finding = || {
            if let Value::Table(finding) = &file.get("finding")?.node.value {
                finding.get("backend")
            } else {
                None
            }
        };
        let Value::Text(name) = &file.get("backend").or_else(in_finding)?.node.value else { return None };
        Some(name)
    }

    pub(super) fn read(
        fields: &Fields<'_>,
        check_rule: impl Fn(&str, Span, &mut Problems),
        problems: &mut Problems,
    ) -> Self {
        let [known, renew] = ["known", "renew"].map(|name| {
            fields
                .entry(name)
                .and_then(|entry| texts(entry, Kind::TEXTS, false, problems))
                .unwrap_or_default()
        });
        for (text, span) in &known {
            check_rule(verdict::parts(text).0, *span, problems);
        }

        Self {
            known: known.into_iter().map(|(text, _)| text.to_owned()).collect(),
            renew: renew.into_iter().map(|(text, _)| text.to_owned()).collect(),
            backend: fields.text("backend", problems).map(str::to_owned),
            seeds: fields.count("seeds", problems).unwrap_or(SEEDS_UNMEASURED),
            jitter: fields.duration("jitter", problems).unwrap_or_default(),
            meets_work: fields.bool("meets_work", problems).unwrap_or_default(),
            check: fields.text("check", problems).map(str::to_owned),
            resumes: fields.text("resumes", problems).map(str::to_owned),
            all_steps: fields.bool("all_steps", problems).unwrap_or_default(),
        }
    }

    /// The table, to be appended to a scenario file.
    pub(crate) fn to_toml(&self, comment: &str) -> String {
        let mut page = Page::default();
        page.section("[finding]");
        page.comment(comment);
        page.entry("seeds", &Written::number(self.seeds));
        page.entry("jitter", &Written::duration(self.jitter));

        if self.all_steps {
            page.entry("all_steps", &Written::Atom(true.to_string()));
        }
        if self.meets_work {
            page.entry("meets_work", &Written::Atom(true.to_string()));
        }
        for (name, text) in [("check", &self.check), ("resumes", &self.resumes)] {
            text.iter().for_each(|text| page.entry(name, &Written::text(text)));
        }
        for (name, items) in [("known", &self.known), ("renew", &self.renew)] {
            if !items.is_empty() {
                page.entry(name, &Written::texts(items.iter().map(String::as_str)));
            }
        }
        if let Some(backend) = &self.backend {
            page.entry("backend", &Written::text(backend));
        }
        page.finish()
    }
}

/// How the steps of a drill with `[visit]` or `[jobs]` find their moments.
#[derive(Debug, Clone)]
pub(crate) struct Anchors {
    /// The positions of the steps that wait at a breakpoint.
    pub(crate) breakpoints: Vec<usize>,
    /// The greatest `nth` among them.
    pub(crate) nth_max: u64,
    /// Whether it has breakpoints, and each names a request with `during`.
    pub(crate) is_tied: bool,
    /// Whether it interrupts a first start, which no delay moves.
    pub(crate) is_in_setup: bool,
}

/// A seed of a drill, and how much later its steps come.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Variant {
    /// The seed.
    pub seed: u64,
    /// The delay of every step, and of the time limit.
    pub delay: Duration,
    pub(crate) shift: Shift,
}

/// Makes breakpoints stop at a neighbour of their call.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Shift {
    /// How many calls later than their `nth` they stop.
    calls: i64,
    /// The same in eighths of their `nth`.
    eighths: i64,
    /// The position of the only breakpoint that moves. `None` moves all.
    only: Option<usize>,
}

impl Shift {
    /// An edit of a program can add calls to a request, or remove some.
    const CALLS: [i64; 8] = [0, 1, 2, 3, 4, -1, -2, -3];
    /// Where a request has many calls, so has one statement: a commit of SQLite makes twenty writes. These reach from half to twice `nth`.
    const EIGHTHS: [i64; 12] = [1, 2, 3, 4, 5, 6, 7, 8, -1, -2, -3, -4];
    /// An edit of one request moves only its own breakpoint.
    const ONLY: [Option<usize>; 4] = [None, Some(0), Some(1), Some(2)];
    const BY_CALLS: usize = Self::CALLS.len() * Self::ONLY.len();
    const NEAR: usize = Self::BY_CALLS + Self::EIGHTHS.len() * Self::ONLY.len();
    /// A walk continues where `CALLS` ends, one call at a time. These are the first distance and the direction of each.
    const WALKS: [(i64, i64); 2] = [(5, 1), (-4, -1)];
    /// A walk usually ends with the request. This bounds its cost in a request with hundreds of calls.
    const WALK_LENGTH: usize = 20;
    const COUNT: usize = Self::NEAR + Self::WALK_LENGTH * Self::WALKS.len() * Self::ONLY.len();

    /// Whether it moves the breakpoint at this position among those of the drill.
    pub(crate) fn moves(self, position: usize) -> bool {
        self.only.is_none_or(|only| only == position)
    }

    /// Number 0 moves nothing.
    fn numbered(number: usize) -> Self {
        if let Some(number) = number.checked_sub(Self::NEAR) {
            let walk = number / Self::WALK_LENGTH;
            let position = i64::try_from(number % Self::WALK_LENGTH).expect("a walk is short");
            let (first, direction) = Self::WALKS[walk % Self::WALKS.len()];

            let only = Self::ONLY[walk / Self::WALKS.len()];
            return Self { calls: first + direction * position, eighths: 0, only };
        }

        match number.checked_sub(Self::BY_CALLS) {
            None => {
                let only = Self::ONLY[number / Self::CALLS.len()];
                Self { calls: Self::CALLS[number % Self::CALLS.len()], eighths: 0, only }
            }
            Some(number) => {
                let only = Self::ONLY[number / Self::EIGHTHS.len()];
                Self { calls: 0, eighths: Self::EIGHTHS[number % Self::EIGHTHS.len()], only }
            }
        }
    }

    /// How many calls later a breakpoint with this `nth` stops.
    pub(crate) fn distance(self, nth: u64) -> i64 {
        let nth = i64::try_from(nth).unwrap_or(i64::MAX);
        self.calls + nth.saturating_mul(self.eighths) / 8
    }
}

impl Anchors {
    /// The numbers of the shifts to nearby calls.
    pub(crate) fn shifts(&self) -> impl Iterator<Item = usize> {
        (0..Shift::NEAR).filter(move |number| self.gives_other_drill(*number))
    }

    /// Sequences of shifts that lead ever further through a request. Without `during`, a walk would have no natural end.
    pub(crate) fn walks(&self) -> impl Iterator<Item = Vec<usize>> {
        let starts = (Shift::NEAR..Shift::COUNT).step_by(Shift::WALK_LENGTH).filter(move |_| self.is_tied);
        let walk = move |start: usize| -> Vec<usize> {
            (start..start + Shift::WALK_LENGTH).filter(|number| self.gives_other_drill(*number)).collect()
        };

        starts.map(walk).filter(|walk| !walk.is_empty())
    }

    /// Whether a run with these unfired steps has reached none of the breakpoints that its variant moved. They are then beyond the last
    /// call of their request, and so is the rest of the walk.
    pub(crate) fn is_beyond_request(&self, variant: &Variant, unfired: &[usize]) -> bool {
        let mut moved =
            self.breakpoints.iter().enumerate().filter(|(position, _)| variant.shift.moves(*position));
        moved.all(|(_, step)| unfired.contains(step))
    }

    fn gives_other_drill(&self, number: usize) -> bool {
        let shift = Shift::numbered(number);
        let distance = shift.distance(self.nth_max);

        let count = self.breakpoints.len();
        let has_target = shift.only.map_or(count > 0, |only| count > only.max(1));
        let is_new = if shift.eighths == 0 { distance != 0 } else { !Shift::CALLS.contains(&distance) };
        has_target && is_new && self.nth_max.saturating_add_signed(distance) > 0
    }
}

/// The variants that sweep a finding across a visit have these offsets from its seed, so that `--seed` can play each again.
const SWEEP_OFFSETS: Range<u64> = 1_000_000..1_000_000 + SWEEP_DELAYS * Shift::COUNT as u64;
const SWEEP_DELAYS: u64 = 100_000;
const SWEEP_DELAY_UNIT_MS: u64 = 10;

impl Variant {
    /// The variant that is `offset` seeds after the drill's own.
    pub(crate) fn new(own_seed: u64, offset: u64, jitter: Duration) -> Self {
        let seed = own_seed.wrapping_add(offset);
        if SWEEP_OFFSETS.contains(&offset) && !jitter.is_zero() {
            let position = offset - SWEEP_OFFSETS.start;
            let delay = Duration::from_millis(position % SWEEP_DELAYS * SWEEP_DELAY_UNIT_MS);
            let shift = usize::try_from(position / SWEEP_DELAYS).expect("it is the number of a shift");
            return Self { seed, delay, shift: Shift::numbered(shift) };
        }

        // Multiples of the golden ratio leave no large gap, however many are played. The cube favours short delays, since a test may
        // be over in milliseconds.
        const GOLDEN_RATIO: u64 = 0x9e37_79b9_7f4a_7c15;
        let fraction = u128::from(offset.wrapping_mul(GOLDEN_RATIO) >> 48);
        let delay_ms = (jitter.as_millis() * fraction.pow(3)) >> 48;

        let delay = Duration::from_millis(u64::try_from(delay_ms).unwrap_or_default());
        Self { seed, delay, shift: Shift::default() }
    }

    /// The offset of the variant that has about this delay, and the shift with this number.
    pub(crate) fn sweep_offset(delay: Duration, shift: usize) -> u64 {
        let units = u64::try_from(delay.as_millis()).unwrap_or(u64::MAX) / SWEEP_DELAY_UNIT_MS;
        SWEEP_OFFSETS.start + shift as u64 * SWEEP_DELAYS + units.min(SWEEP_DELAYS - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_breakpoint_is_shifted_further_only_if_it_counts_many_calls() {
        let distances = |nth_max| {
            let anchors = Anchors { breakpoints: vec![0], nth_max, is_tied: true, is_in_setup: false };
            Vec::from_iter(anchors.shifts().map(|number| Shift::numbered(number).distance(nth_max)))
        };

        assert_eq!(distances(2), [1, 2, 3, 4, -1]);
        assert_eq!(distances(48)[7..], [6, 12, 18, 24, 30, 36, 42, 48, -6, -12, -18, -24]);
    }

    #[test]
    fn a_tied_breakpoint_walks_on_in_both_directions() {
        let walks = |is_tied| {
            let anchors = Anchors { breakpoints: vec![0], nth_max: 6, is_tied, is_in_setup: false };
            let distance = |number| Shift::numbered(number).distance(6);
            Vec::from_iter(anchors.walks().map(|walk| Vec::from_iter(walk.into_iter().map(distance))))
        };

        assert_eq!(walks(true), [Vec::from_iter(5..=24), vec![-4, -5]]);
        assert!(walks(false).is_empty());
    }

    #[test]
    fn a_walk_ends_only_if_none_of_the_breakpoints_that_it_moves_has_fired() {
        let anchors = Anchors { breakpoints: vec![1, 3], nth_max: 1, is_tied: true, is_in_setup: false };
        let ends = |only, unfired: &[usize]| {
            let shift = Shift { calls: 5, eighths: 0, only };
            anchors.is_beyond_request(&Variant { seed: 0, delay: Duration::ZERO, shift }, unfired)
        };

        assert!(ends(Some(0), &[1]));
        assert!(ends(Some(1), &[3]));
        assert!(ends(None, &[1, 3]));

        assert!(!ends(Some(0), &[0, 3]));
        assert!(!ends(None, &[3]));
        assert!(!ends(None, &[]));
    }

    #[test]
    fn stored_findings_keep_their_delays() {
        let delay_ms = |offset| Variant::new(u64::MAX, offset, JITTER).delay.as_millis();
        assert_eq!([0, 1, 2, 3, 4, 5].map(delay_ms), [0, 118, 6, 311, 52, 0]);
    }
}
