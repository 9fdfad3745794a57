//! Whether the model can produce a state: searches the choices of a power loss for those that give exactly that state.
//!
//! It knows no rule of the model, and runs the code that drills run. Files and their sectors are chosen independently of each other,
//! so it finds each by itself, and then plays all choices together.

use std::collections::BTreeMap;
use std::ops::Range;

use firedrill_world::crash::{Choices, SECTOR};

use super::sequence::{Model, Operation, State};
use crate::fs::journal::undo::Undo;
use crate::fs::journal::{Change, Moment};
use crate::fs::{Ino, Promises};

/// The choices for one file.
#[derive(Clone, Default)]
struct Plan {
    kept: usize,
    cut: Option<u64>,
    /// Each sector has the changes before its moment.
    sectors: Vec<Moment>,
}

impl Choices<Undo> for Plan {
    fn kept(&mut self, _: &[Change]) -> usize {
        self.kept
    }

    fn cut(&mut self, sectors: Range<u64>) -> Option<u64> {
        self.cut.filter(|cut| sectors.contains(cut))
    }

    fn lags(&mut self, change: &Change, sector: u64) -> bool {
        !self.leads(change, sector)
    }

    fn leads(&mut self, change: &Change, sector: u64) -> bool {
        self.sectors.get(sector as usize).is_some_and(|until| change.moment < *until)
    }
}

/// The power losses that keep the changes of names before one moment.
struct Search<'a> {
    operations: &'a [Operation],
    promises: Promises,
    names_until: Moment,
}

pub(super) fn can_produce(operations: &[Operation], promises: Promises, wanted: &State) -> bool {
    let names = Model::after(operations).fs.journal.names;
    let mut moments = names.iter().map(|change| change.moment).chain([Moment::MAX]);
    moments.any(|names_until| {
        Search { operations, promises, names_until }.closest(wanted).as_ref() == Some(wanted)
    })
}

/// A state with each file as runs of equal bytes.
pub(super) fn describe(state: &State) -> String {
    let line = |(path, bytes): (&String, &Option<Vec<u8>>)| {
        let runs = bytes.iter().flat_map(|bytes| bytes.chunk_by(u8::eq));
        let runs: Vec<_> = runs.map(|run| format!("{} × {}", run.len(), run[0])).collect();
        format!("  {path}: {}\n", runs.join(", "))
    };
    state.iter().map(line).collect()
}

impl Search<'_> {
    fn play(&self, plans: &BTreeMap<Ino, Plan>) -> Model {
        let mut model = Model::after(self.operations);
        let kept = model.fs.journal.names.iter().filter(|change| change.moment < self.names_until);
        let directories: Vec<Ino> = kept.flat_map(|change| change.directories()).collect();

        model.fs.lose_power_by(
            self.promises,
            |directory, _| directories.iter().filter(|changed| **changed == directory).count(),
            |ino, _| plans.get(&ino).cloned().unwrap_or_default(),
        );
        model
    }

    fn closest(&self, wanted: &State) -> Option<State> {
        let mut plans = BTreeMap::new();
        let tree = self.play(&plans).tree();
        if !tree.keys().eq(wanted.keys()) {
            return None;
        }

        for (path, ino) in tree {
            if let Some(bytes) = &wanted[&path] {
                plans.insert(ino, self.plan_for(ino, bytes)?);
            }
        }
        Some(self.play(&plans).state())
    }

    fn plan_for(&self, ino: Ino, wanted: &[u8]) -> Option<Plan> {
        let file = Model::after(self.operations).fs.journal.files.remove(&ino).unwrap_or_default();
        let moments: Vec<Moment> =
            file.changes.iter().map(|change| change.moment).chain([Moment::MAX]).collect();
        let sectors: Vec<&[u8]> = wanted.chunks(SECTOR as usize).collect();

        let attempt = |kept, cut| {
            let mut found = vec![None; sectors.len()];
            for &moment in &moments {
                let plan = Plan { kept, cut, sectors: vec![moment; sectors.len()] };
                let bytes = self.play(&[(ino, plan)].into()).read(ino);
                if bytes.len() != wanted.len() {
                    return None;
                }

                for (index, sector) in bytes.chunks(SECTOR as usize).enumerate() {
                    if sector == sectors[index] {
                        found[index] = Some(moment);
                    }
                }
            }
            Some(Plan { kept, cut, sectors: found.into_iter().collect::<Option<_>>()? })
        };

        // A synced part can extend the file again after a cut, so the cut need not be at its end.
        let cuts = (1..=sectors.len() as u64).rev().map(Some);
        [None].into_iter().chain(cuts).find_map(|cut| (0..moments.len()).find_map(|kept| attempt(kept, cut)))
    }
}
