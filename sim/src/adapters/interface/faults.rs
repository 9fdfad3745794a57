//! Combines `--faults` with `[fuzz]`, and checks both against what a back end can draw.

use std::io::Write;

use super::Request;
use crate::analysis::backend::Halt;
use crate::model::file::{list, nearest};
use crate::model::scenario::stack::{FaultVerb, Faults};
use crate::model::scenario::{FuzzOptions, VerbId};

/// What the random drills of one campaign can do.
#[derive(Debug)]
pub struct Repertoire {
    /// The faults that can be drawn.
    pub faults: Vec<FaultVerb>,
    /// All faults of a back end that has more than the testbed knows. A list may except any of them.
    pub own_faults: Vec<FaultVerb>,
    /// Whether faults can be aimed at system calls.
    pub can_aim: bool,
    /// How to make more faults possible.
    pub advice: Option<&'static str>,
}

impl Request<'_> {
    /// The options of the file, with `--faults` in place of its `faults`.
    ///
    /// A file that released versions accepted has to keep working, so what it asks for in vain is a warning on `err`.
    ///
    /// # Errors
    /// If the flag names a fault that cannot be drawn, or no fault is left.
    pub fn fuzz_options(
        &self,
        mut options: FuzzOptions,
        repertoire: &Repertoire,
        err: &mut dyn Write,
    ) -> Result<FuzzOptions, Halt> {
        if options.aim == Some(true) && !repertoire.can_aim {
            writeln!(
                err,
                "warning: `aim` in [fuzz] has no effect: only campaigns of programs aim at system calls"
            )?;
        }

        let has_flag = !self.faults.is_empty();
        if has_flag {
            options.faults = Some(Faults::named(self.faults.to_vec()));
        }

        let source = if has_flag { "--faults" } else { "[fuzz]" };
        let drawn: Vec<_> =
            repertoire.faults.iter().copied().filter(|fault| options.selects(*fault)).collect();
        for name in options.faults.iter().flat_map(Faults::names) {
            match repertoire.objection(name, &drawn) {
                Some(why) if has_flag || drawn.is_empty() => return Err(format!("{source} {why}").into()),
                Some(why) => writeln!(err, "warning: {source} {why}")?,
                None => {}
            }
        }

        if drawn.is_empty() && options.is_confined() {
            return Err(
                format!("{source} leaves no fault for random drills; {}", repertoire.choices()).into()
            );
        }
        Ok(options)
    }
}

impl Repertoire {
    /// What is wrong with one name of a list that selects `drawn`.
    fn objection(&self, written: &str, drawn: &[FaultVerb]) -> Option<String> {
        let excepted = written.strip_prefix('-');
        let name = excepted.unwrap_or(written);
        let is_known =
            Faults::known().chain(self.own_faults.iter().map(|fault| fault.name)).any(|known| known == name);

        let ends_an_outage = VerbId::of(name) == VerbId::Restart
            && drawn.iter().any(|fault| VerbId::of(fault.name) == VerbId::Kill);
        let is_possible = ends_an_outage || self.faults.iter().any(|fault| fault.is_called(name));
        if is_possible || is_known && excepted.is_some() {
            return None;
        }

        let names = self.faults.iter().flat_map(|fault| fault.kind.into_iter().chain([fault.name]));
        let near = nearest(name, names).filter(|_| !is_known);
        let guess = near.map_or_else(String::new, |near| format!(" (did you mean `{near}`?)"));
        Some(format!("names `{name}`{guess}, which these drills cannot have; {}", self.choices()))
    }

    fn choices(&self) -> String {
        let faults = list(self.faults.iter().map(|fault| fault.name));
        let advice = self.advice.map_or_else(String::new, |advice| format!(". {advice}"));
        format!("their faults are {faults}{advice}")
    }
}
