//! The expectations of a scenario that its random drills keep.

use super::report::{Report, breaks};
use crate::model::file::SourceFile;
use crate::model::ordering::Gather;
use crate::model::scenario::{Demands, Expect, InFuzz, Moment};

/// The expectations of the scenario that a campaign's drills are like, each in words and with what becomes of it.
#[derive(Debug)]
pub struct Kept<F, E> {
    expects: Vec<(Expect<F, E>, String, InFuzz)>,
    finds: Option<String>,
    /// How many seeds the file asks for.
    pub seeds: Option<u64>,
}

impl<F: Clone, E: Clone> Kept<F, E> {
    /// Of these expectations, in the order of their file.
    pub fn new(expects: impl Iterator<Item = (Expect<F, E>, String)>, demands: &Demands) -> Self {
        let expects =
            expects.zip(&demands.in_fuzz).map(|((expect, text), in_fuzz)| (expect, text, *in_fuzz)).collect();
        Self {
            expects,
            finds: demands.campaign.as_ref().and_then(|campaign| campaign.finds.clone()),
            seeds: demands.campaign.as_ref().map(|campaign| campaign.seeds),
        }
    }

    fn of(&self, wanted: InFuzz) -> impl Iterator<Item = (&Expect<F, E>, &String)> {
        self.expects
            .iter()
            .filter(move |(.., in_fuzz)| *in_fuzz == wanted)
            .map(|(expect, text, _)| (expect, text))
    }

    /// Those that every drill has.
    pub fn every(&self) -> Vec<Expect<F, E>> {
        self.of(InFuzz::Every).map(|(expect, _)| expect.clone()).collect()
    }

    /// Those of a drill, followed by the goals.
    pub fn with_goals(&self, own: &[Expect<F, E>]) -> Vec<Expect<F, E>> {
        own.iter().chain(self.of(InFuzz::Some).map(|(expect, _)| expect)).cloned().collect()
    }

    /// Takes the goals out of the results of such a drill, which need not reach them. Returns those that it did.
    pub fn take_goals<R>(&self, results: &mut Vec<R>, has_held: impl Fn(&R) -> bool) -> Vec<String> {
        let goals = results.split_off(results.len().saturating_sub(self.of(InFuzz::Some).count()));
        self.of(InFuzz::Some)
            .zip(goals)
            .filter(|(_, result)| has_held(result))
            .map(|((_, text), _)| text.clone())
            .collect()
    }

    /// Notes in a new report the file that its drills are like, its goals, and what is left out.
    pub fn begin(&self, report: &mut Report, like: &[SourceFile]) {
        report.like = like.first().map(|like| like.path.clone());
        let text: String = like.iter().map(|file| &*file.text).collect();
        report.like_digest =
            like.first().map(|_| format!("{:016x}", xxhash_rust::xxh3::xxh3_64(text.as_bytes())));
        let goals =
            self.of(InFuzz::Some).map(|(_, text)| text.clone()).chain(self.finds.as_deref().map(breaks));
        report.goals = goals.map(|goal| (goal, 0)).gather();

        for (expect, text, in_fuzz) in &self.expects {
            // No random drill has the steps of the file, so nothing could keep such an expectation.
            let names_step =
                [&expect.from, &expect.until].iter().any(|moment| matches!(moment, Some(Moment::Step(_))));
            if matches!(in_fuzz, InFuzz::LeftOut | InFuzz::LeftOutOnPurpose) {
                report.left_out.push(text.clone());
            }
            if *in_fuzz == InFuzz::LeftOutOnPurpose || names_step {
                report.left_out_on_purpose.push(text.clone());
            }
        }
    }
}
