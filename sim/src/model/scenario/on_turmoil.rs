//! What the turmoil engine of state machines can play.

use super::engine::EngineKind;
use super::spec::DrillSpec;
use super::verb_table::VerbId;
use crate::model::file::Problems;

/// A step of turmoil visits every link of every host, so its cost grows with the square of their number.
const TURMOIL_HOSTS_MAX: usize = 32;

impl DrillSpec {
    pub(crate) fn is_on_turmoil(&self) -> bool {
        self.engine == Some(EngineKind::Turmoil)
    }

    pub(crate) fn fits_turmoil(&self) -> bool {
        let mut problems = Problems::default();
        self.check_for_turmoil(&mut problems);
        problems.is_empty()
    }

    /// The positions of the steps that turmoil cannot play, each with the reason.
    pub(crate) fn steps_beyond_turmoil(&self) -> impl Iterator<Item = (usize, &'static str)> {
        self.steps.iter().enumerate().filter_map(|(position, step)| {
            if step.action.does(VerbId::ReplayFrames) {
                Some((position, "the driver accepts a frame only at its place on its own connection"))
            } else if step.action.does(VerbId::Restart) && step.action.args.0.contains_key("addr") {
                Some((position, "the driver knows its peers by a fixed list of addresses"))
            } else {
                None
            }
        })
    }

    pub(crate) fn check_for_turmoil(&self, problems: &mut Problems) {
        const ADVICE: &str = "play it on the event engine; `engine = \"event\"` at the top of the file says so for every command";

        if self.hosts.len() > TURMOIL_HOSTS_MAX {
            let message = format!(
                "the turmoil engine runs at most {TURMOIL_HOSTS_MAX} hosts, and this drill has {}",
                self.hosts.len()
            );
            problems.add(self.config.span, message, "too many hosts").help(ADVICE);
        }
        for (position, why) in self.steps_beyond_turmoil() {
            let message = format!("the turmoil engine cannot play this step: {why}");
            problems.add(self.steps[position].span, message, "not on turmoil").help(ADVICE);
        }
    }
}
