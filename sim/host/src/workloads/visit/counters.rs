//! Numbers that all visits share, and that each write moves by a constant, such as a stock.
//!
//! One visit of the set-up, the *witness*, reads them. Its own data no longer changes, so whatever moves in its view is moved by others.
//!
//! Absent: sequences. A correct database skips ids after a crash.

use std::collections::BTreeMap;

use firedrill::record::ExchangeRole;
use firedrill::scenario::stack::BuiltInCheck;
use firedrill_world::Duration;

use super::learn::Lesson;
use super::model::{State, View, has_field};
use super::play::{Names, play};
use super::reading::{STATUS, field_name};
use super::session::{Server, Tally};
use super::words::{name_words, names_id};
use crate::workloads::io::Failure;

/// How long a worker may take to move a counter.
const LAG: Duration = Duration::from_secs(5);
/// Amounts of money may be floating-point numbers.
const EPSILON: f64 = 1e-4;
/// Words in the names of numbers that count attempts or positions, and so may move further than the writes that have taken effect.
const SEQUENCE_WORDS: [&str; 12] = [
    "cursor",
    "next",
    "last",
    "latest",
    "max",
    "seq",
    "sequence",
    "version",
    "revision",
    "rev",
    "offset",
    "generation",
];

#[derive(Debug, Clone)]
pub(super) struct Counter {
    pub(super) read: usize,
    pub(super) path: String,
    /// What a complete visit adds.
    per_visit: f64,
    /// What each write adds, by the position of its request.
    steps: BTreeMap<usize, f64>,
    /// Its value when the drill began.
    start: f64,
}

/// What the audit has found out about the writes with an unknown outcome, by the position of their request.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Resolved {
    pub(super) applied: u64,
    pub(super) absent: u64,
}

/// A counter that has none of the values that the writes explain.
pub(super) struct Deviation {
    pub(super) check: BuiltInCheck,
    /// Whether it has moved less than it should, which an expiry could explain too.
    pub(super) is_short: bool,
    pub(super) failure: Failure,
}

pub(super) fn names_sequence(path: &str) -> bool {
    name_words(&field_name(path)).iter().any(|word| SEQUENCE_WORDS.contains(&word.as_str()))
}

fn is_near(one: f64, other: f64) -> bool {
    (one - other).abs() < EPSILON
}

/// The values of a list count together, since their order is no fact.
fn value(view: &View, read: usize, path: &str) -> Option<f64> {
    let values = view.get(&read)?.values(path);
    let numbers =
        values.iter().map(|value| value.trim_matches('"').parse().ok().filter(|it: &f64| it.is_finite()));
    if values.is_empty() { None } else { numbers.sum() }
}

impl Counter {
    pub(super) fn name(&self) -> String {
        field_name(&self.path)
    }

    pub(super) fn is_moved_by(&self, write: usize) -> bool {
        self.steps.contains_key(&write)
    }

    /// Whether so many complete visits move it by this much.
    pub(super) fn is_moved_by_visits(&self, moved: f64, visits: u32) -> bool {
        is_near(moved, self.per_visit * f64::from(visits))
    }

    pub(super) fn value(&self, view: &View) -> Option<f64> {
        value(view, self.read, &self.path)
    }

    /// The least and the greatest value that these numbers of writes explain.
    fn bounds(&self, tally: impl Fn(usize) -> Tally) -> (f64, f64) {
        let mut least = self.start;
        let mut greatest = self.start;

        for (write, step) in &self.steps {
            let Tally { sent, acknowledged } = tally(*write);
            assert!(acknowledged <= sent, "a write is sent before it is acknowledged");

            let [one, other] = [acknowledged, sent].map(|count| step * count as f64);
            least += one.min(other);
            greatest += one.max(other);
        }
        (least, greatest)
    }

    /// Compares the counter in the witness's view with the writes of all visits since the drill began.
    pub(super) fn deviation(
        &self,
        server: &Server<'_>,
        lesson: &Lesson,
        view: &View,
        resolved: &BTreeMap<usize, Resolved>,
    ) -> Option<Deviation> {
        let seen = self.value(view)?;

        let (least, greatest) = self.bounds(|write| {
            let Tally { sent, acknowledged } = *server.tally(write);
            let Resolved { applied, absent } = resolved.get(&write).copied().unwrap_or_default();
            Tally { sent: sent - absent, acknowledged: acknowledged + applied }
        });
        if (least - EPSILON..=greatest + EPSILON).contains(&seen) {
            return None;
        }

        let is_short = (seen < least) == (self.per_visit > 0.0);
        // Half a write looks the same, and one bug has to have one identity.
        let (check, what) = if is_short {
            (BuiltInCheck::WritesLast, "a lost write, or half a write")
        } else {
            (BuiltInCheck::WritesAppearOnce, "a write twice, or half a write")
        };

        let plan = &lesson.plan;
        let expected =
            if is_near(least, greatest) { least.to_string() } else { format!("{least} to {greatest}") };
        let steps: Vec<String> = self
            .steps
            .iter()
            .map(|(write, step)| format!("{} moves it by {step}", plan.name(*write)))
            .collect();
        let fact = format!(
            "finds {what}: {} has {seen} instead of {expected} in {}; it was {} before the drill, and {}",
            plan.name(self.read),
            self.path,
            self.start,
            steps.join(", and ")
        );

        let (first_write, _) = self.steps.first_key_value().expect("a visit moves it");
        let mut failure = Failure::new(&plan.label(*first_write), &self.name(), fact);
        if let Some(read) = &view[&self.read].transcript {
            failure.request.exchanges.push(read.shown(ExchangeRole::Read));
        }
        Some(Deviation { check, is_short, failure })
    }
}

/// The witness sends every read, since one of them may move a number that another shows.
pub(super) async fn view_of_witness(server: &Server<'_>, lesson: &Lesson) -> View {
    let state = State::after(lesson.plan.writes().len());
    lesson.view(server, &lesson.witnesses[&state], state, &lesson.plan.distinct_reads()).await
}

/// The present value of each counter.
pub(super) async fn read(server: &Server<'_>, lesson: &Lesson) -> Vec<Option<f64>> {
    if lesson.counters.is_empty() {
        return Vec::new();
    }
    let view = view_of_witness(server, lesson).await;
    lesson.counters.iter().map(|counter| counter.value(&view)).collect()
}

/// Like [`read`], but sends only the reads that show a counter.
pub(super) async fn read_directly(server: &Server<'_>, lesson: &Lesson) -> Vec<Option<f64>> {
    let state = State::after(lesson.plan.writes().len());
    let reads: Vec<usize> = lesson.counters.iter().map(|counter| counter.read).collect();

    let view = lesson.view(server, &lesson.witnesses[&state], state, &reads).await;
    lesson.counters.iter().map(|counter| counter.value(&view)).collect()
}

/// The numbers that differ between two views of the witness.
fn candidates([before, after]: [&View; 2], ignored: &[String]) -> Vec<Counter> {
    let is_sequence = |path: &str| names_id(&field_name(path)) || names_sequence(path);

    let mut counters = Vec::new();
    for (read, reading) in after {
        for path in reading.facts.keys() {
            let is_excluded =
                path == STATUS || is_sequence(path) || ignored.iter().any(|name| has_field(path, name));
            if let Some((before, after)) = value(before, *read, path).zip(value(after, *read, path))
                && !is_near(before, after)
                && !is_excluded
            {
                let per_visit = after - before;
                counters.push(Counter {
                    read: *read,
                    path: path.clone(),
                    per_visit,
                    steps: BTreeMap::new(),
                    start: after,
                });
            }
        }
    }
    counters
}

/// Measures what each write adds. Between the two `views` of the witness lie some minutes, a restart and one complete visit.
pub(super) async fn learn(
    server: &Server<'_>,
    lesson: &Lesson,
    views: [&View; 2],
    ignored: &[String],
) -> Vec<Counter> {
    let writes = lesson.plan.writes();
    let mut counters = candidates(views, ignored);

    // A visit without writes has to move nothing, and the complete ones as much as the one between the views.
    let lengths = (0..=writes.len()).chain([writes.len()]);
    for length in lengths {
        if counters.is_empty() || play(server, &lesson.plan, length, Names::Nowhere).await.is_err() {
            return Vec::new();
        }
        server.io.sleep(LAG).await;
        let view = view_of_witness(server, lesson).await;

        // A measurement, such as the duration of a query, takes few values in simulated time, and so may seem to move by constants.
        let second_view = view_of_witness(server, lesson).await;
        counters.retain(|counter| counter.value(&view) == counter.value(&second_view));

        counters.retain_mut(|counter| {
            let Some(now) = counter.value(&view) else { return false };
            let moved = now - std::mem::replace(&mut counter.start, now);

            // What the steps of the earlier writes do not explain is the step of this visit's last write.
            let step = moved - counter.steps.values().sum::<f64>();

            if length > 0 && !is_near(step, 0.0) {
                counter.steps.insert(writes[length - 1], step);
            }
            match length {
                0 => is_near(moved, 0.0),
                _ if length == writes.len() => is_near(moved, counter.per_visit),
                _ => true,
            }
        });
    }
    counters
}

/// Ends the learning: notes the value of each counter, and counts the writes from now on.
pub(super) async fn begin(server: &Server<'_>, lesson: &mut Lesson) {
    let values = read(server, lesson).await;
    let counters = std::mem::take(&mut lesson.counters).into_iter().zip(values);
    lesson.counters =
        counters.filter_map(|(counter, value)| Some(Counter { start: value?, ..counter })).collect();

    server.reset_tallies();
}
