//! The basis of a verdict for the default output. What held is counted, and what was not checked is named.

use super::{Basis, FAULTS, SKIPPED, Tally, WARNING};
use crate::model::record::property::Properties;
use crate::model::scenario::{MEETS_WORK, STAYS_UP};
use crate::model::text::say::{Fact, count, counted};

/// The label of what no drill of a file can notice.
pub(crate) const NOT_CHECKED: &str = "not checked";
/// The label of a guarantee that the settings do not give.
pub(crate) const ALLOWED: &str = "allowed";

/// More checks than this are only counted.
const CHECKS_NAMED_MAX: usize = 10;

impl Basis {
    /// For a run that has passed.
    pub(crate) fn brief_facts(&self) -> Vec<Fact> {
        let mut facts = Vec::from_iter(held(self.checked.len(), &self.properties, self.acknowledged));
        facts.extend(self.learned.iter().map(|learned| ("visit", learned.summary())));
        facts.extend(self.outside.facts());
        facts.extend(unreached(&self.properties, &[]));

        let of_visit = self.learned.iter().flat_map(|learned| learned.blind_spots());
        facts.extend(of_visit.map(|line| (NOT_CHECKED, line)));

        facts.extend(self.irregularities());
        facts
    }

    /// For a run that has failed. What it would have checked afterwards does not matter, but these may explain the failure.
    pub(crate) fn caveats(&self) -> Vec<Fact> {
        self.outside.facts().chain(self.irregularities()).collect()
    }

    /// The checks that were skipped, the warnings, and the system calls that were refused.
    fn irregularities(&self) -> Vec<Fact> {
        // The last line of a run already names the command for the table `[fuzz]`.
        let skipped = self.skipped.iter().filter(|it| !it.warning && it.check != "fuzz");
        let mut facts: Vec<Fact> = skipped.map(|it| (SKIPPED, it.text())).collect();

        facts.extend(self.warnings().map(|warning| (WARNING, warning)));
        facts.extend(self.refused_calls.iter().map(|call| ("refused", call.clone())));
        facts
    }
}

impl Tally {
    /// For a campaign of so many runs. With `shows_exits`, the caller lists the exits that a `restart` policy has accepted.
    /// It also lists the `missed_goals`.
    pub(crate) fn brief_facts(&self, runs: u64, shows_exits: bool, missed_goals: &[String]) -> Vec<Fact> {
        let in_drills = |drills: u64| format!("in {} of {} drills", count(drills), count(runs));

        let mut facts = Vec::from_iter(held(self.checked.len(), &self.properties, self.acknowledged));
        facts.extend(unreached(&self.properties, missed_goals));

        let known = self.known.iter().filter(|(failure, _)| !self.optional.contains(*failure));
        facts.extend(known.map(|(failure, drills)| ("known", format!("{failure} ({})", in_drills(*drills)))));

        if !self.gave_up.is_empty() {
            // A remedy follows the name of each guarantee.
            let names =
                self.gave_up.keys().map(|text| text.split_once("; ").map_or(&**text, |(name, _)| name));
            let mut names: Vec<&str> = names.collect();
            names.dedup();

            let text = format!(
                "some drills chose settings that give up a guarantee of the cluster, and so did not require it: {}",
                names.join(", ")
            );
            facts.push((ALLOWED, text));
        }
        facts.extend(self.blind_spots.iter().map(|line| (NOT_CHECKED, line.clone())));

        let skipped = self.skipped.iter().filter(|(text, _)| !self.warnings.contains_key(*text));
        facts.extend(skipped.map(|(text, drills)| (SKIPPED, format!("{text} ({})", in_drills(*drills)))));

        // Almost every campaign has a random fault that meets nothing, so the caller only counts those.
        let is_news = |text: &String| {
            let is_listed = shows_exits && is_of(STAYS_UP.name, text) && text.contains(SUPERVISED);
            !is_of_idle_faults(text) && !is_listed
        };
        facts.extend(self.warnings(runs).filter(is_news).map(|warning| (WARNING, warning)));

        let refused = self.refused_calls.iter();
        facts.extend(refused.map(|(call, drills)| ("refused", format!("{call} ({})", in_drills(*drills)))));
        facts
    }

    /// How many runs had only faults that met nothing.
    pub(crate) fn idle_runs(&self) -> u64 {
        let texts = self.warnings.keys().filter(|text| is_of_idle_faults(text));
        texts.filter_map(|text| self.skipped.get(text)).sum()
    }
}

/// Whether the text of a [`Skipped`](super::Skipped) is about this check.
fn is_of(check: &str, text: &str) -> bool {
    text.strip_prefix(check).is_some_and(|why| why.starts_with(": "))
}

fn is_of_idle_faults(text: &str) -> bool {
    is_of(FAULTS, text) || is_of(MEETS_WORK.name, text)
}

/// The words by which a warning of `stays_up` reports an exit that a `restart` policy has accepted.
pub(crate) const SUPERVISED: &str = "its supervisor started it again";

fn held(invariants: usize, properties: &Properties, acknowledged: u64) -> Option<Fact> {
    if invariants == 0 {
        return None;
    }

    let mut text = counted(invariants, "invariant");
    let checks: Vec<&str> = properties.reached().collect();
    match checks.len() {
        0 => {}
        1..=CHECKS_NAMED_MAX => text += &format!(", and these checks: {}", checks.join("; ")),
        many => text += &format!(" and {}", counted(many, "check")),
    }
    if acknowledged > 0 {
        let plural = if acknowledged == 1 { "" } else { "s" };
        text += &format!("; {} operation{plural} acknowledged", count(acknowledged));
    }
    Some(("checked", text))
}

fn unreached(properties: &Properties, listed: &[String]) -> impl Iterator<Item = Fact> {
    let reached: Vec<&str> = properties.reached().collect();
    let names =
        properties.0.keys().filter(move |name| !reached.contains(&name.as_str()) && !listed.contains(name));
    names.map(|name| (NOT_CHECKED, format!("\"{name}\", because nothing triggered that check")))
}
