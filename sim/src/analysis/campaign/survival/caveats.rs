//! The notes below a table of situations.

use std::time::Duration;

use super::{Cell, ControlResult, Counts, Doubt, Standing, Survival};
use crate::model::scenario::FaultSet;
use crate::model::text::say::{counted, time};
use crate::running::fuzz::{Age, main_verb_of_situation};

/// Fewer drills than this may all fail because of their faults, which says nothing about a run without faults.
const FAILURES_MIN: u64 = 5;

impl Survival {
    /// The drills of all cells. Those that are partly tried count as survived.
    fn sum(&self) -> Counts {
        let mut all = self.mixed;
        self.cells.iter().for_each(|cell| all.merge(cell.counts));
        all.survived += all.partly_tried;
        all
    }

    /// How far the search has come, and how to read the table.
    pub(crate) fn statistics(&self) -> Vec<String> {
        let mut notes = Vec::from_iter(self.describe_controls());

        if self.partly_tried_cells().next().is_some() {
            notes.push(format!(
                "Cells that are partly tried go on with their next points in each further round of {} seeds. \
                 The page of --report and the JSON report name the points.",
                self.round
            ));
        }

        let cells_of_races = self.partly_tried_cells().filter(|cell| cell.has_races);
        let untried_points = |cell: &Cell| cell.points.unwrap_or_default() - cell.tried_points.len();
        let remaining: usize = cells_of_races.map(untried_points).sum();
        if remaining > 0 {
            notes.push(format!("Pairs of requests that remain to be raced: {remaining}."));
        }

        notes.extend(self.describe_pairs());
        notes.extend(self.age.iter().filter(|age| !is_cut_short(age)).map(describe_age));

        if self.cells.iter().any(has_asterisk) {
            let note = "In cells with an asterisk, a service exited by itself, and had to be started again.";
            notes.push(note.to_owned());
        }
        notes
    }

    fn partly_tried_cells(&self) -> impl Iterator<Item = &Cell> {
        self.cells.iter().filter(|cell| cell.counts.standing() == Standing::PartlyTried)
    }

    fn describe_controls(&self) -> Option<String> {
        let noticed = self.controls.iter().filter(|result| result.noticed);
        let noticed: Vec<String> = noticed.map(ControlResult::describe).collect();

        // A check that always fails has noticed nothing.
        if noticed.is_empty() || self.sum().survived == 0 {
            return None;
        }
        Some(format!("Controls: {}. They do not show that duplicates would be noticed.", noticed.join("; ")))
    }

    fn describe_pairs(&self) -> Option<String> {
        if self.pairs == 0 {
            return None;
        }

        let tried = self.tried_pairs.len();
        let mut text = format!("Pairs of faults: {tried} of {} were tried.", self.pairs);
        if tried < self.pairs {
            text += " Likely pairs come most often, and further seeds try others.";
        }
        Some(text)
    }

    /// What limits the meaning of the whole table, and can be changed in the file.
    pub(crate) fn limits(&self) -> Vec<String> {
        let all = self.sum();
        let mut caveats = Vec::from_iter(self.age.iter().filter(|age| is_cut_short(age)).map(describe_age));
        if !self.disposable.is_empty() {
            caveats.push(format!(
                "Lost data was not looked for in what is `disposable`: {}.",
                self.disposable.join(", ")
            ));
        }
        if let Some(limit_us) = self.shortened_to_us {
            let limit = time(Duration::from_micros(limit_us));
            caveats.push(format!("Long faults were shortened to fit the `time_limit` of {limit}; without one, they last over a minute."));
        }
        for service in &self.unused {
            caveats.push(format!("No host sent steady requests to {service} in a run without faults, so its faults may have tested little."));
        }

        let has_only_failures = |cell: &Cell| cell.doubts.iter().all(|doubt| *doubt == Doubt::OtherFailure);
        let are_all_failures = self.mixed.inconclusive == 0 && self.cells.iter().all(has_only_failures);
        if all.failed + all.inconclusive >= FAILURES_MIN && all.survived == 0 && are_all_failures {
            caveats.push(
                "Every drill failed. Use `run` to see whether the file also fails without faults.".to_owned(),
            );
        }
        caveats
    }

    /// A drill that mixes faults can be shrunk to one fault, which every situation with that fault has survived.
    pub(crate) fn contradiction(&self, needs: &FaultSet) -> Option<String> {
        let has_that_fault = |cell: &&Cell| {
            let verb = main_verb_of_situation(&cell.situation);
            verb.is_some_and(|verb| needs.is_only(verb, &cell.service))
        };
        let cells: Vec<&Cell> = self.cells.iter().filter(has_that_fault).collect();
        if cells.iter().any(|cell| cell.counts.standing() == Standing::Failed) {
            return None;
        }

        // The table lists the plainest situation of a fault first.
        let Cell { situation, service, .. } = cells.into_iter().find(|cell| has_passed(cell))?;
        Some(format!(
            "Do not rely on \"survived\" for {situation} ({service}): its own drills passed, but a finding needs only {needs}."
        ))
    }
}

const fn has_passed(cell: &Cell) -> bool {
    matches!(cell.counts.standing(), Standing::Survived | Standing::PartlyTried)
}

fn has_asterisk(cell: &Cell) -> bool {
    has_passed(cell) && cell.counts.with_exit > 0
}

const fn is_cut_short(age: &Age) -> bool {
    age.failure.is_some() || age.ran_us == 0
}

fn describe_age(age: &Age) -> String {
    let ran = time(Duration::from_secs(age.ran_us / 1_000_000));
    let found =
        if age.points == 0 { "no rare file operation".to_owned() } else { counted(age.points, "rare point") };

    match &age.failure {
        Some(rule) => format!(
            "Without any fault, the load broke `{rule}` after {ran}, so the system aged no further. Use `run` with a longer `time_limit` to see why."
        ),
        None if age.ran_us == 0 => {
            "The system did not age, because its load is expensive. Set `age` in [fuzz] to crash it in compactions and the like.".to_owned()
        }
        None if age.is_limited_by_cost => format!("The system aged for {ran}, which used up its budget, and showed {found}. `age` in [fuzz] extends that."),
        None => format!("The system aged for {ran}, and showed {found}. `age` in [fuzz] extends that."),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A table with a power loss of `db` and of `web`. That of `web` has these many failed drills.
    fn table(failed: u64) -> Survival {
        let cell = |service: &str, failed: u64| {
            let mut cell = json!(Counts { survived: 1, failed, ..Counts::default() });
            cell["service"] = service.into();
            cell["situation"] = "power loss".into();
            serde_json::from_value(cell).unwrap()
        };
        Survival { cells: vec![cell("db", 0), cell("web", failed)], ..Survival::default() }
    }

    fn needs(classes: &[(&str, &str)]) -> FaultSet {
        let classes = classes.iter().map(|(verb, target)| json!({ "verb": verb, "target": target }));
        serde_json::from_value(classes.collect()).unwrap()
    }

    #[test]
    fn a_finding_that_needs_one_fault_contradicts_the_survival_of_that_fault() {
        let note = table(0).contradiction(&needs(&[("kill", "web")])).unwrap();
        assert!(note.contains("power loss (web)") && note.contains("only kill web"), "{note}");

        assert_eq!(table(1).contradiction(&needs(&[("kill", "web")])), None, "the table shows the failure");
        assert_eq!(table(0).contradiction(&needs(&[("stop", "web")])), None);
        assert_eq!(table(0).contradiction(&needs(&[("kill", "web"), ("kill", "db")])), None);
    }
}
