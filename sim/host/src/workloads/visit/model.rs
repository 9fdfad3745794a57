//! What the reads of a visit show in each of its states, as far as all fault-free samples agree.

use std::collections::{BTreeMap, BTreeSet};

use firedrill::say::shortened;

use super::plan::Plan;
use super::reading::{Reading, STATUS, TAG, describe_path};
use super::session::Session;
use super::words::looks_like_time;
use crate::workloads::http::Response;

const QUOTED_MAX: usize = 60;

/// How far a visit has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct State {
    /// The number of its writes that have taken effect.
    pub(super) writes: usize,
    /// Whether the visit lacks the answer to the last of them, and with it the ids and cookies in that answer.
    pub(super) lost_answer: bool,
}

impl State {
    pub(super) const fn after(writes: usize) -> Self {
        Self { writes, lost_answer: false }
    }
}

/// The readings of a visit, by the positions of their requests.
pub(super) type View = BTreeMap<usize, Reading>;

/// How much of a fact is compared, from most to least.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Detail {
    Values,
    /// The number of its values, and their types.
    Types,
    Presence,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Expected {
    pub(super) detail: Detail,
    pub(super) values: Vec<String>,
}

/// The facts of one answer, by their paths. A fact without values has to be absent.
pub(super) type Pattern = BTreeMap<String, Expected>;

/// The values of one answer that are compared, by their paths.
pub(super) type Facts = BTreeMap<String, Vec<String>>;

/// What is known of one read.
#[derive(Debug, Default)]
pub(super) struct Read {
    pub(super) states: BTreeMap<State, Pattern>,
    /// The paths whose values the visit has written. Any other value could also change for a reason that the samples have not shown.
    pub(super) written: BTreeSet<String>,
    /// The paths in lists that show other visits too, and may be cut at the end of a page.
    pub(super) paged: BTreeSet<String>,
    /// The paths whose values are not compared.
    pub(super) varying: BTreeSet<String>,
}

#[derive(Debug, Default)]
pub(super) struct Model {
    /// The reads that tell states apart.
    pub(super) reads: BTreeMap<usize, Read>,
    /// The answer to each request in the course of a visit.
    usual: Vec<Pattern>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Difference {
    pub(super) read: usize,
    pub(super) path: String,
    pub(super) expected: Expected,
    pub(super) seen: Vec<String>,
}

impl Detail {
    fn project(self, values: &[String]) -> Vec<String> {
        let type_of = |value: &String| match value.as_bytes().first() {
            Some(b'"') => "a string",
            Some(b't' | b'f') => "a boolean",
            Some(b'n') => "null",
            _ => "a number",
        };

        let mut projected: Vec<String> = match self {
            Self::Values => values.to_vec(),
            Self::Types => values.iter().map(|value| type_of(value).to_owned()).collect(),
            Self::Presence => values.iter().take(1).map(|_| "present".to_owned()).collect(),
        };
        projected.sort();
        projected
    }

    /// The greatest detail, up to `self`, in which the samples agree about a path.
    fn common(self, path: &str, samples: &[&Reading]) -> Option<Self> {
        let agree = |detail: &Self| {
            let first = detail.project(samples[0].values(path));
            samples[1..].iter().all(|sample| detail.project(sample.values(path)) == first)
        };
        let details: &[Self] =
            if path == STATUS { &[Self::Values] } else { &[Self::Values, Self::Types, Self::Presence] };
        details.iter().copied().filter(|detail| *detail >= self).find(agree)
    }
}

/// Whether a name of `ignore` applies to a path.
pub(super) fn has_field(path: &str, name: &str) -> bool {
    name == path || path.split(['.', '[', ']']).any(|field| field == name)
}

/// The paths of these samples that may be compared at all, each with the greatest detail for that.
fn comparable(samples: &[&Reading], plan: &Plan, ignored: &[String]) -> BTreeMap<String, Detail> {
    let is_shared = samples.iter().any(|sample| sample.is_shared);
    let is_ignored = |path: &str| ignored.iter().any(|name| has_field(path, name));
    let is_volatile = |value: &String| {
        looks_like_time(value) && !plan.requests.iter().any(|request| request.sends(value.trim_matches('"')))
    };

    let mut paths = BTreeMap::new();
    for (path, fact) in samples.iter().flat_map(|sample| &sample.facts) {
        // In an answer about all visits, a total or a link to the next page changes with their number.
        if path == STATUS || (fact.is_own || !is_shared) && !is_ignored(path) {
            let detail = if fact.values.iter().any(is_volatile) { Detail::Types } else { Detail::Values };
            paths
                .entry(path.clone())
                .and_modify(|known: &mut Detail| *known = detail.max(*known))
                .or_insert(detail);
        }
    }
    paths
}

fn pattern(paths: &BTreeMap<String, Detail>, samples: &[&Reading]) -> Pattern {
    let expected = |(path, detail): (&String, &Detail)| {
        let detail = detail.common(path, samples)?;
        Some((path.clone(), Expected { detail, values: detail.project(samples[0].values(path)) }))
    };
    paths.iter().filter_map(expected).collect()
}

/// The values that a reading has at the paths of a pattern, in the detail in which they are compared.
fn project<'a>(
    pattern: &'a Pattern,
    reading: &'a Reading,
) -> impl Iterator<Item = (String, Vec<String>)> + 'a {
    let facts =
        pattern.iter().map(|(path, expected)| (path.clone(), expected.detail.project(reading.values(path))));
    facts.filter(|(_, values)| !values.is_empty())
}

fn differences(read: usize, pattern: &Pattern, reading: &Reading) -> Vec<Difference> {
    let differs = |(path, expected): (&String, &Expected)| {
        let seen = expected.detail.project(reading.values(path));
        (seen != expected.values).then(|| Difference {
            read,
            path: path.clone(),
            expected: expected.clone(),
            seen,
        })
    };

    // With another status, all other facts differ too.
    match pattern.get_key_value(STATUS).and_then(differs) {
        Some(status) => vec![status],
        None => pattern.iter().filter_map(differs).collect(),
    }
}

impl Read {
    /// `samples` has only the states in which every sample could send the read.
    fn learn(samples: &BTreeMap<State, Vec<&Reading>>, plan: &Plan, ignored: &[String]) -> Self {
        let all: Vec<&Reading> = samples.values().flatten().copied().collect();
        let mut paths = comparable(&all, plan, ignored);
        let mut read = Self::default();

        // Two samples may agree by chance. So what varies in any state is not compared in the others either.
        let complete = || samples.iter().filter(|(state, _)| !state.lost_answer);
        paths.retain(|path, detail| {
            let common = complete().try_fold(*detail, |detail, (_, samples)| detail.common(path, samples));
            *detail = common.unwrap_or(*detail);
            if common != Some(Detail::Values) {
                read.varying.insert(path.clone());
            }
            common.is_some()
        });
        if !paths.contains_key(STATUS) {
            return read;
        }

        read.states = samples.iter().map(|(state, samples)| (*state, pattern(&paths, samples))).collect();
        read.states.retain(|_, pattern| pattern.contains_key(STATUS));

        let is_shared = all.iter().any(|sample| sample.is_shared);
        for path in paths.into_keys() {
            let expected = read
                .states
                .iter()
                .filter(|(state, _)| !state.lost_answer)
                .filter_map(|(_, it)| it.get(&path));
            let values: BTreeSet<&Vec<String>> =
                expected.map(|it| &it.values).filter(|it| !it.is_empty()).collect();
            let has_name = values.iter().copied().flatten().any(|value| value.contains('{'));

            if is_shared
                && all.iter().any(|sample| sample.facts.get(&path).is_some_and(|fact| fact.is_listed))
            {
                read.paged.insert(path.clone());
            }
            if path == STATUS || values.len() > 1 || has_name || path.contains('{') {
                read.written.insert(path);
            }
        }
        read
    }

    /// Whether it would notice that this write has had no effect. The first write is number 1.
    pub(super) fn shows(&self, write: usize) -> bool {
        let [before, after] = [write - 1, write].map(|writes| self.states.get(&State::after(writes)));
        let is_success = |pattern: &Pattern| pattern[STATUS].values[0].starts_with('2');

        match (before, after) {
            (_, None) => false,
            (None, Some(after)) => is_success(after),
            (Some(before), Some(after)) => before != after,
        }
    }

    /// The facts that a write changes, each with what is expected before and after it.
    pub(super) fn changes(&self, write: usize) -> Vec<(&String, &Expected, &Expected)> {
        let [before, after] = [write - 1, write].map(|writes| self.states.get(&State::after(writes)));
        let Some((before, after)) = before.zip(after) else { return Vec::new() };

        let facts = after.iter().filter_map(|(path, after)| Some((path, before.get(path)?, after)));
        facts.filter(|(_, before, after)| before != after).collect()
    }
}

impl Model {
    /// `answers` has the samples of each request in the course of a visit.
    pub(super) fn learn(
        plan: &Plan,
        views: &[(State, View)],
        answers: &[Vec<Reading>],
        ignored: &[String],
    ) -> (Self, BTreeMap<usize, Read>) {
        let usual = |samples: &Vec<Reading>| {
            let samples: Vec<&Reading> = samples.iter().collect();
            pattern(&comparable(&samples, plan, ignored), &samples)
        };
        let mut model = Self { reads: BTreeMap::new(), usual: answers.iter().map(usual).collect() };
        let mut useless = BTreeMap::new();

        for index in plan.distinct_reads() {
            let mut samples: BTreeMap<State, Option<Vec<&Reading>>> = BTreeMap::new();
            for (state, view) in views {
                let known = samples.entry(*state).or_insert(Some(Vec::new()));
                match (known.as_mut(), view.get(&index)) {
                    (Some(known), Some(reading)) => known.push(reading),
                    _ => *known = None,
                }
            }

            let samples =
                samples.into_iter().filter_map(|(state, samples)| Some((state, samples?))).collect();
            let read = Read::learn(&samples, plan, ignored);
            let is_useful = (1..=plan.writes().len()).any(|write| read.shows(write));
            if is_useful { &mut model.reads } else { &mut useless }.insert(index, read);
        }
        (model, useless)
    }

    /// The facts of a read that are judged in some state. `None` if the read is not judged.
    pub(super) fn judged_facts(&self, read: usize, reading: &Reading) -> Option<Facts> {
        let complete = self.reads.get(&read)?.states.iter().filter(|(state, _)| !state.lost_answer);
        Some(complete.flat_map(|(_, pattern)| project(pattern, reading)).collect())
    }

    /// The facts of an answer in the course of a visit, as far as those were the same in all samples.
    pub(super) fn usual_facts(&self, index: usize, reading: &Reading) -> Facts {
        project(&self.usual[index], reading).collect()
    }

    /// How a view differs from a state.
    pub(super) fn differences(&self, state: State, view: &View) -> Vec<Difference> {
        let of_read = |(index, reading): (&usize, &Reading)| {
            Some(differences(*index, self.reads.get(index)?.states.get(&state)?, reading))
        };
        view.iter().filter_map(of_read).flatten().collect()
    }

    /// How the answer to a request in the course of a visit differs from those without faults. The text has no values, so that a
    /// campaign can count it.
    pub(super) fn differs_from_usual(
        &self,
        plan: &Plan,
        index: usize,
        session: &Session,
        response: &Response,
        lacks: Option<&str>,
    ) -> Option<String> {
        let reading = Reading::of(response, plan, session);
        let pattern = &self.usual[index];

        if !pattern.contains_key(STATUS) && response.status >= 300 {
            return Some(format!("its status is {}", response.status));
        }

        // A list of all visits may have no room for this one.
        let is_left_off = |it: &Difference| reading.is_shared && it.seen.len() < it.expected.values.len();
        let has_new_error = response.reports_error() && !plan.requests[index].entry.response.reports_error();

        match differences(index, pattern, &reading).iter().find(|it| !is_left_off(it)) {
            Some(difference) if difference.path == STATUS => {
                Some(format!("its status is {}", response.status))
            }
            Some(difference) => Some(format!("{} differs", describe_path(&difference.path))),
            None if has_new_error => Some("it reports an error".to_owned()),
            None => lacks.map(|name| format!("it lacks {name}")),
        }
    }
}

impl Difference {
    /// What a read shows, in words that follow its name. `tag` is that of the visit.
    pub(super) fn describe(&self, tag: &str) -> String {
        let Self { path, expected: Expected { values: expected, .. }, seen, .. } = self;
        let quoted = |values: &[String]| shortened(&values.join(", "), QUOTED_MAX).to_string();
        let field = describe_path(path);

        let text = if path == STATUS {
            format!("gets {} instead of {}", quoted(seen), quoted(expected))
        } else if seen.is_empty() {
            format!("lacks {field}")
        } else if expected.is_empty() {
            format!("has {field}")
        } else if seen.len() != expected.len() {
            format!(
                "has {} instead of {} values for {field} ({} instead of {})",
                seen.len(),
                expected.len(),
                quoted(seen),
                quoted(expected)
            )
        } else {
            format!("has {} instead of {} in {field}", quoted(seen), quoted(expected))
        };
        text.replace(TAG, tag)
    }
}
