//! What a verdict rests on: the operations that were acknowledged, the checks that ran, and those that did not.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::concession::{Concession, GAVE_UP};
use super::learned::Learned;
use super::outside::OutsideFacts;
use super::property::Properties;
use crate::model::scenario::MEETS_WORK;
use crate::model::text::Secrets;
use crate::model::text::say::{Fact, count as grouped};
use crate::model::verdict::split_request;
use crate::model::verdict::{Cause, Evidence, Ruling, Waivers, judge};

pub(crate) mod brief;

/// The label of a warning.
pub(crate) const WARNING: &str = "warning";
/// The label of a check that did not run.
pub(crate) const SKIPPED: &str = "skipped";
/// The check that a random drill misses if none of its faults has an effect.
pub(crate) const FAULTS: &str = "faults";
/// More checks are counted.
const NAMED_MAX: usize = 12;

/// What the verdict of one run rests on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Basis {
    /// Operations of clients that a node acknowledged.
    pub acknowledged: u64,
    /// The checks that ran, by name.
    pub checked: Vec<Cow<'static, str>>,
    /// The checks that did not.
    pub skipped: Vec<Skipped>,
    /// What programs asked of the simulated machine in vain.
    pub refused_calls: Vec<String>,
    /// How a failed run ends with a kinder setting, such as the file system ext4, where that may matter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub with_setting: Option<String>,
    #[serde(default, skip_serializing_if = "Properties::is_empty")]
    pub(crate) properties: Properties,
    /// The failure of `known` in `[fuzz]` that ended the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) known: Option<String>,
    /// Whether that failure needed a fault for which the file has not asked. The user has then never accepted it.
    #[serde(skip)]
    pub(crate) is_optional: bool,
    /// For a failure of `[visit]` or `[jobs]` in a campaign, the part of its identity that names the request.
    #[serde(skip)]
    pub(crate) failed_request: Option<String>,
    /// The guarantees that the run did without.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) gave_up: Vec<Concession>,
    /// How the recorded visit is played and judged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) learned: Option<Box<Learned>>,
    /// What was found out about the calls to outside services.
    #[serde(default, skip_serializing_if = "OutsideFacts::is_empty")]
    pub(crate) outside: Box<OutsideFacts>,
}

/// A check that did not run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Skipped {
    /// Its name.
    pub check: String,
    /// The reason, and what to do.
    pub why: String,
    /// Whether the file asks for it. The run does not pass then.
    pub required: bool,
    /// Whether it was required before the waivers were applied.
    #[serde(skip)]
    pub(crate) is_asked_for: bool,
    /// Whether it is shown as a warning: something looked wrong, and did not fail the run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) warning: bool,
    /// What the drill did to bring it about. In a warning, the rule of this cause excuses it.
    #[serde(default, rename = "rule", skip_serializing_if = "Option::is_none")]
    pub(crate) cause: Option<Cause>,
    /// How often it happened.
    #[serde(default = "once")]
    pub(crate) times: u64,
}

const fn once() -> u64 {
    1
}

impl Skipped {
    fn new(check: &str, why: String) -> Self {
        Self {
            check: check.to_owned(),
            why,
            required: false,
            is_asked_for: false,
            warning: false,
            cause: None,
            times: 1,
        }
    }

    /// For people, without its count.
    pub fn text(&self) -> String {
        let Self { check, why, .. } = self;
        match self.cause.filter(|_| self.warning) {
            Some(cause) => format!("{check}: {why}; the rule `{}` excuses that", cause.rule().name),
            None => format!("{check}: {why}"),
        }
    }

    pub(crate) fn evidence(&self, is_random: bool) -> Evidence<'_> {
        Evidence::MissingCheck { check: &self.check, cause: self.cause, is_random }
    }
}

impl Basis {
    /// Notes a check that the file does not ask for, or turns off.
    pub fn skip(&mut self, check: &str, why: impl Into<String>) {
        self.add(Skipped::new(check, why.into()));
    }

    /// Notes something that looks wrong, and is no evidence against the system.
    pub fn warn(&mut self, check: &str, why: String) {
        self.add(Skipped { warning: true, ..Skipped::new(check, why) });
    }

    /// Notes a guarantee that the run did without, what happened instead, and what would prevent that.
    pub fn give_up(&mut self, guarantee: &str, instead: String, remedy: &str) {
        self.gave_up.push(Concession { guarantee: guarantee.to_owned(), instead, remedy: remedy.to_owned() });
    }

    /// Notes evidence that the rule of this cause has excused.
    pub(crate) fn excused(&mut self, check: &str, why: String, cause: Cause) {
        self.add(Skipped { warning: true, cause: Some(cause), ..Skipped::new(check, why) });
    }

    /// Notes what could not be checked on nodes that a step has taken away.
    pub fn excuse_for_outage(&mut self, check: &str, why: String) {
        self.excused(check, why, Cause::NodeDown);
    }

    /// Notes that a host has given up after an injected error of its disk.
    #[doc(hidden)]
    pub fn excuse_for_disk_error(&mut self, check: &str, why: String) {
        self.excused(check, why, Cause::DiskError);
    }

    /// Notes a check that the file asks for, and that did not run.
    pub fn miss(&mut self, check: &str, why: String) {
        self.miss_by(check, why, None);
    }

    /// The same, with what the drill did to prevent it.
    pub(crate) fn miss_by(&mut self, check: &str, why: String, cause: Option<Cause>) {
        self.add(Skipped { required: true, cause, ..Skipped::new(check, why) });
    }

    /// Notes that a random drill has tested no fault.
    pub fn miss_faults(&mut self) {
        let why = "none had an effect on a running node or a message";
        self.miss_by(FAULTS, why.to_owned(), Some(Cause::IdleFaults));
    }

    /// Notes that the faults of a run struck only while its clients had nothing at stake.
    pub(crate) fn miss_work(&mut self, cause: Cause) {
        let why = "no fault met a client's requests, or data that is checked later; clients have to send requests before `time_limit`, and get replies";
        self.miss_by(MEETS_WORK.name, why.to_owned(), Some(cause));
    }

    /// Notes that a step was aimed at a role that no host had.
    #[doc(hidden)]
    pub fn miss_role(&mut self, role: &str) {
        self.miss_by("role", format!("no host was `{role}` when a step asked"), Some(Cause::VacantRole));
    }

    /// Notes whether an assertion held in this run, if it was reached. A campaign has to reach one that is a goal.
    #[doc(hidden)]
    pub fn note_assertion(&mut self, name: &str, holds: Option<bool>, is_goal: bool) {
        self.properties.note(name, holds, is_goal);
    }

    /// Adds the warnings of another seed of the same drill.
    pub(crate) fn take_warnings(&mut self, other: Self) {
        for warning in other.skipped.into_iter().filter(|skipped| skipped.warning) {
            self.add(Skipped { required: false, is_asked_for: false, ..warning });
        }
    }

    /// `checks` are the names that the file itself gives.
    pub(super) fn mask(&mut self, secrets: &Secrets, checks: &[&str]) {
        secrets.mask_all(&mut self.refused_calls);
        self.properties.mask(secrets, checks);
        self.learned.iter_mut().for_each(|learned| learned.mask(secrets));
        self.outside.mask(secrets);
        for mut skipped in std::mem::take(&mut self.skipped) {
            secrets.mask_all([&mut skipped.why]);
            self.add(skipped);
        }
    }

    fn add(&mut self, new: Skipped) {
        let is_same = |old: &&mut Skipped| {
            old.why == new.why
                && old.check == new.check
                && old.cause == new.cause
                && old.required == new.required
        };
        match self.skipped.iter_mut().find(is_same) {
            Some(old) => old.times += new.times,
            None => self.skipped.push(new),
        }
    }

    /// Has each missed check judged. Those that are neither waived nor excused stay required.
    pub(crate) fn judge_missed(&mut self, waivers: &Waivers<'_>) {
        for skipped in self.skipped.iter_mut().filter(|skipped| skipped.required) {
            let ruling = judge(skipped.evidence(false), waivers);
            skipped.is_asked_for = true;
            skipped.required = matches!(ruling, Ruling::Counts(_));
            skipped.warning = matches!(ruling, Ruling::Excused(_));

            if !skipped.warning {
                self.checked.retain(|checked| *checked != skipped.check);
            }
        }
    }

    /// The run is one of a campaign, in which more is excused. It is still no complete drill then.
    pub(crate) fn judge_as_random(&mut self) {
        for skipped in self.skipped.iter_mut().filter(|skipped| skipped.required) {
            skipped.warning =
                matches!(judge(skipped.evidence(true), &Waivers::default()), Ruling::Excused(_));
        }
    }

    /// Each warning, with its count.
    pub(crate) fn warnings(&self) -> impl Iterator<Item = String> {
        self.skipped.iter().filter(|skipped| skipped.warning).map(|skipped| match skipped.times {
            1 if skipped.cause.is_none() => skipped.text(),
            number => format!("{} ({})", skipped.text(), times(number)),
        })
    }

    /// All of it for people, each line with its label.
    pub(crate) fn facts(&self) -> Vec<Fact> {
        let checked = checked(self.acknowledged, self.checked.iter().map(|check| &**check).collect());
        let skipped = self.skipped.iter().filter(|it| !it.warning).map(|it| (SKIPPED, it.text()));
        let skipped = skipped.chain(self.warnings().map(|warning| (WARNING, warning)));
        let refused = self.refused_calls.iter().map(|call| ("refused", call.clone()));
        let gave_up = self.gave_up.iter().map(|concession| (GAVE_UP, concession.text()));
        let with = self.with_setting.clone().map(|with| ("with", with));
        let learned = self.learned.iter().flat_map(|learned| learned.facts());
        learned
            .chain(self.outside.facts())
            .chain(checked)
            .chain(self.properties.facts(1))
            .chain(gave_up)
            .chain(skipped)
            .chain(refused)
            .chain(with)
            .collect()
    }

    pub(crate) fn has_warned(&self, check: &str) -> bool {
        self.skipped.iter().any(|skipped| skipped.warning && skipped.check == check)
    }

    pub(crate) fn has_excused(&self, cause: Cause) -> bool {
        self.skipped.iter().any(|skipped| skipped.warning && skipped.cause == Some(cause))
    }

    /// Whether this check did not run, even if a waiver or an excuse accepts that.
    pub(crate) fn has_missed(&self, check: &str) -> bool {
        self.skipped
            .iter()
            .any(|skipped| skipped.check == check && (skipped.required || skipped.is_asked_for))
    }

    /// The first check that the file asks for, and that did not run.
    pub fn missed(&self) -> Option<&Skipped> {
        self.skipped.iter().find(|skipped| skipped.required)
    }
}

/// The same for many runs: each check, reason and call with the number of runs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Tally {
    pub(crate) acknowledged: u64,
    pub(crate) checked: BTreeMap<String, u64>,
    pub(crate) skipped: BTreeMap<String, u64>,
    pub(crate) refused_calls: BTreeMap<String, u64>,
    /// Runs that missed a check that their file asks for.
    pub(crate) incomplete: u64,
    /// Those of them for which a rule excuses that.
    #[serde(default)]
    pub(crate) excused: u64,
    /// Whether a run has left out a check that its file waives.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_waived: bool,
    /// The keys of `skipped` that are warnings, each with its count in all runs.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    warnings: BTreeMap<String, u64>,
    #[serde(default, skip_serializing_if = "Properties::is_empty")]
    pub(crate) properties: Properties,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) known: BTreeMap<String, u64>,
    /// The keys of `known` that are optional failures.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    optional: BTreeSet<String>,
    /// The entries of `known` that name no request, with the requests of the failures that they have matched.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) broad: BTreeMap<String, BTreeSet<String>>,
    /// The runs that did without each guarantee.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    gave_up: BTreeMap<String, u64>,
    /// The writes and fields of the recorded visit that are not judged.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    blind_spots: BTreeSet<String>,
}

impl Tally {
    pub(crate) fn add(&mut self, basis: &Basis) {
        self.acknowledged += basis.acknowledged;
        self.properties.merge(&basis.properties);
        self.incomplete += u64::from(basis.missed().is_some() || basis.known.is_some());
        basis.known.iter().for_each(|failure| count(&mut self.known, failure, 1));
        self.optional.extend(basis.known.iter().filter(|_| basis.is_optional).cloned());
        if let Some((entry, request)) = basis.known.as_ref().zip(basis.failed_request.as_ref())
            && split_request(entry).1.is_none()
        {
            self.broad.entry(entry.clone()).or_default().insert(request.clone());
        }
        basis.checked.iter().for_each(|check| count(&mut self.checked, check, 1));
        basis.gave_up.iter().for_each(|concession| count(&mut self.gave_up, &concession.general_text(), 1));
        self.blind_spots.extend(basis.learned.iter().flat_map(|learned| learned.blind_spots()));
        self.blind_spots.extend(basis.outside.blind_spots());
        let is_excused = basis.skipped.iter().all(|skipped| skipped.warning || !skipped.required);
        self.excused += u64::from(basis.missed().is_some() && basis.known.is_none() && is_excused);
        for skipped in &basis.skipped {
            self.has_waived |= skipped.is_asked_for && !skipped.required && !skipped.warning;
            count(&mut self.skipped, &skipped.text(), 1);
            if skipped.warning {
                count(&mut self.warnings, &skipped.text(), skipped.times);
            }
        }
        basis.refused_calls.iter().for_each(|call| count(&mut self.refused_calls, call, 1));
    }

    /// All of it for people, of so many runs.
    pub(crate) fn facts(&self, runs: u64) -> Vec<Fact> {
        let line = |label| {
            move |(what, some): (&String, &u64)| match *some < runs {
                true => (label, format!("{what} (in {} of {} drills)", grouped(*some), grouped(runs))),
                false => (label, what.clone()),
            }
        };
        let checked = checked(self.acknowledged, self.checked.keys().map(String::as_str).collect());
        let skipped = self.skipped.iter().filter(|(text, _)| !self.warnings.contains_key(*text));
        let warnings = self.warnings(runs).map(|warning| (WARNING, warning));
        let rest =
            skipped.map(line(SKIPPED)).chain(warnings).chain(self.refused_calls.iter().map(line("refused")));
        let label_of = |failure| if self.optional.contains(failure) { "reported" } else { "known" };
        let known = self.known.iter().map(|entry| line(label_of(entry.0))(entry));
        let gave_up = self.gave_up.iter().map(line(GAVE_UP));
        checked
            .into_iter()
            .chain(self.properties.facts(runs))
            .chain(known)
            .chain(gave_up)
            .chain(self.blind_spots.iter().map(|line| ("unjudged", line.clone())))
            .chain(rest)
            .collect()
    }

    /// Each warning of so many runs, with its counts.
    pub(crate) fn warnings(&self, runs: u64) -> impl Iterator<Item = String> {
        let broad = self.broad.iter().map(|(entry, requests)| {
            let requests = Vec::from_iter(requests.iter().cloned()).join("; ");
            format!(
                "known: `{entry}` is broad, and would hide a failure of any other request; `fuzz --accept` narrows it to {requests}"
            )
        });

        let of_drills = self.warnings.iter().map(move |(text, number)| {
            let drills = self.skipped.get(text).copied().unwrap_or_default();
            format!("{text} ({}, in {} of {} drills)", times(*number), grouped(drills), grouped(runs))
        });
        broad.chain(of_drills)
    }

    /// How many runs missed a check without an excuse or a known failure.
    pub(crate) fn unchecked(&self) -> u64 {
        self.incomplete.saturating_sub(self.excused).saturating_sub(self.known.values().sum())
    }

    /// What a campaign without findings has shown.
    pub(crate) fn held(&self) -> String {
        let optional: u64 = self.optional.iter().filter_map(|failure| self.known.get(failure)).sum();
        let known = self.known.values().sum::<u64>() - optional;

        let mut text = match known {
            0 if optional > 0 => "no failure that the file forbids".to_owned(),
            0 if self.has_waived => "every invariant that was checked held".to_owned(),
            0 => "every invariant held".to_owned(),
            known => format!("no new failure; {} failed in a known way", grouped(known)),
        };
        if optional > 0 {
            text += &format!("; {} failed after an optional fault", grouped(optional));
        }
        text
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        self.acknowledged += other.acknowledged;
        self.incomplete += other.incomplete;
        self.excused += other.excused;
        self.has_waived |= other.has_waived;
        merge(&mut self.warnings, &other.warnings);
        self.properties.merge(&other.properties);
        merge(&mut self.known, &other.known);
        self.optional.extend(other.optional.iter().cloned());
        for (entry, requests) in &other.broad {
            self.broad.entry(entry.clone()).or_default().extend(requests.iter().cloned());
        }
        merge(&mut self.gave_up, &other.gave_up);
        self.blind_spots.extend(other.blind_spots.iter().cloned());
        merge(&mut self.checked, &other.checked);
        merge(&mut self.skipped, &other.skipped);
        merge(&mut self.refused_calls, &other.refused_calls);
    }
}

fn times(number: u64) -> String {
    if number == 1 { "once".to_owned() } else { format!("{} times", grouped(number)) }
}

/// The checks by name if they are few, and the operations that they were made on.
fn checked(acknowledged: u64, names: Vec<&str>) -> Option<Fact> {
    let checks = match names.len() {
        0 => return None,
        1..=NAMED_MAX => names.join(", "),
        many => format!("{many} invariants"),
    };
    // A workload without any is reported as a missed check.
    if acknowledged == 0 {
        return Some(("checked", checks));
    }
    let s = if acknowledged == 1 { "" } else { "s" };
    Some(("checked", format!("{checks}; {} operation{s} acknowledged", grouped(acknowledged))))
}

/// Counts a name without copying one that is known: a campaign does this a hundred times a drill.
pub(crate) fn count(counts: &mut BTreeMap<String, u64>, name: &str, more: u64) {
    match counts.get_mut(name) {
        Some(count) => *count += more,
        None => drop(counts.insert(name.to_owned(), more)),
    }
}

/// Adds counts to others.
pub(crate) fn merge(counts: &mut BTreeMap<String, u64>, others: &BTreeMap<String, u64>) {
    others.iter().for_each(|(name, more)| count(counts, name, *more));
}
