//! What a corpus says of its campaign, in numbers and in words.

use serde::{Deserialize, Serialize};

use crate::model::text::say::{count, counted};

/// How much a campaign reached, and how long ago it last reached more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Summary {
    /// Whether drills of the corpus were varied.
    pub steered: bool,
    /// Files that it began with. They took the place of its first seeds.
    pub files: usize,
    /// Those of them that were played, passed, and reached nothing beyond the files before them.
    pub redundant: usize,
    /// Drills that reached something first.
    pub kept: usize,
    /// Those of them that were no files yet.
    pub new: usize,
    /// Different events, states, faults and pairs of faults that they reached.
    pub reached: usize,
    /// Drills since the last one that reached something new.
    pub quiet_for: u64,
    /// Whether the campaign ended because of that.
    pub is_quiet: bool,
}

impl Summary {
    /// Whether every seed stood for its own random drill, so that it can be played alone.
    pub const fn follows_seeds(&self) -> bool {
        !self.steered && self.files == 0
    }

    /// What is in the corpus.
    pub fn corpus(&self) -> String {
        let (drills, reached) = (counted(self.kept, "drill"), count(self.reached as u64));
        let text = format!("{drills} for {reached} events, states, faults and pairs of faults");
        if self.files == 0 {
            return text;
        }
        let removed = if self.redundant > 0 { ", and those that a campaign wrote are removed" } else { "" };
        format!(
            "{text}: {} new, and {} of the {} that came first, in place of seeds; {} added nothing{removed}",
            self.new,
            self.kept - self.new,
            counted(self.files, "file"),
            self.redundant
        )
    }

    /// What the silence means, by the rule of three: what never happened in n tries has a chance below 3/n, with 95% confidence.
    pub fn quiet(&self) -> String {
        let drills = format!("{} drill{}", count(self.quiet_for), if self.quiet_for == 1 { "" } else { "s" });
        if !self.is_quiet {
            return format!("not yet: something new came {drills} before the end");
        }
        let unless = if self.files > 0 { ", unless these seeds filled the corpus" } else { "" };
        format!(
            "nothing new in the last {drills}: with 95% confidence, fewer than 1 in {} further ones would reach something \
             new{unless}. They may still fail",
            count(self.quiet_for / 3)
        )
    }
}
