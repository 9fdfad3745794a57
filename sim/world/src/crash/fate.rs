//! Draws one of the states that a power loss can leave.

use std::ops::Range;

use serde::Deserialize;

use super::{Change, Choices, Moment, index};
use crate::Rng;

/// What a power loss does with all that is not synced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Fate {
    /// No change survives, unless the file system promises it.
    Lost,
    /// Every change survives.
    Kept,
    /// Names survive, and every second sector of data does.
    Torn,
    /// Data that replaced other data survives. Changes of lengths and names do not.
    Overwrites,
    /// Names survive, and so does the data up to one append, which is cut short.
    Cut,
    /// Everything survives except for one write, which a later write has overtaken.
    Reordered,
    /// Each file and each directory draws its own outcome, and the draws differ after each change of the disk.
    Mixed,
}

impl Fate {
    /// Draws a fate for a file that gets few power losses. The states that a careless program does not expect are the most likely.
    pub fn draw<U>(changes: &[Change<U>], append_unit: u64, rng: &mut Rng) -> Self {
        let can_be_cut = changes.iter().any(|change| !change.boundaries(append_unit).is_empty());
        let has_overwrite =
            changes.iter().any(|change| !change.is_resize() && change.written.start < change.length);
        let weights = [
            (Self::Lost, 3),
            (Self::Kept, 1),
            (Self::Torn, 1),
            (Self::Mixed, 1),
            (Self::Overwrites, usize::from(has_overwrite)),
            (Self::Cut, if can_be_cut { 6 } else { 0 }),
            (Self::Reordered, if overtaken(changes).is_empty() { 0 } else { 8 }),
        ];

        let lots: Vec<Self> = weights.into_iter().flat_map(|(fate, weight)| [fate].repeat(weight)).collect();
        pick(&lots, rng).expect("some fates always apply")
    }

    /// How many of the unsynced changes have reached the disk. Every fate draws a number, although only `Mixed` uses it.
    pub fn reached(self, changes: usize, rng: &mut Rng) -> usize {
        match (self, rng.between(0, 2)) {
            (Self::Lost | Self::Overwrites, _) | (Self::Mixed, 0) => 0,
            (Self::Mixed, 1) => index(rng.between(0, changes as u64)),
            (Self::Kept | Self::Torn | Self::Cut | Self::Reordered | Self::Mixed, _) => changes,
        }
    }
}

/// The moments of the writes that have a sector which the last write does not touch.
fn overtaken<U>(changes: &[Change<U>]) -> Vec<Moment> {
    let Some(last) = changes.iter().rfind(|change| !change.is_resize()) else { return Vec::new() };
    let is_apart = |change: &&Change<U>| change.sectors().any(|sector| !last.sectors().contains(&sector));
    changes.iter().filter(is_apart).map(|change| change.moment).collect()
}

fn pick<T: Copy>(all: &[T], rng: &mut Rng) -> Option<T> {
    let last = all.len().checked_sub(1)?;
    Some(all[index(rng.between(0, last as u64))])
}

/// The choices for one file, by its fate and the seed. With [`Fate::Mixed`] every combination can come up.
pub struct Draws {
    fate: Fate,
    rng: Rng,
    /// For [`Fate::Mixed`], the chance that a sector of a kept change has not reached the disk, in parts per million.
    lag_ppm: u32,
    /// Likewise, the chance that a sector of a lost change has reached the disk.
    lead_ppm: u32,
    /// Whether the previous sector of a torn write was lost.
    was_lost: bool,
    /// The write that [`Fate::Reordered`] loses.
    overtaken: Option<Moment>,
}

impl Draws {
    /// The choices of this fate.
    pub const fn new(fate: Fate, rng: Rng) -> Self {
        Self { fate, rng, lag_ppm: 0, lead_ppm: 0, was_lost: false, overtaken: None }
    }
}

impl<U> Choices<U> for Draws {
    fn kept(&mut self, changes: &[Change<U>]) -> usize {
        // A length without any of its data is what a commit of the journal usually leaves.
        const LAG_PPM: [u32; 8] = [0, 0, 100_000, 100_000, 500_000, 500_000, 500_000, 1_000_000];
        const LEAD_PPM: [u32; 4] = [0, 0, 0, 500_000];

        let kept = self.fate.reached(changes.len(), &mut self.rng);
        match self.fate {
            Fate::Mixed => {
                self.lag_ppm = LAG_PPM[index(self.rng.between(0, 7))];
                self.lead_ppm = LEAD_PPM[index(self.rng.between(0, 3))];
            }
            // A torn write loses its odd or its even sectors. If it has only one, it loses that.
            Fate::Torn => {
                let has_sectors = changes.last().is_some_and(|last| last.sectors().nth(1).is_some());
                self.was_lost = has_sectors && self.rng.chance_ppm(500_000);
            }
            Fate::Cut => {
                let ends: Vec<usize> = (1..=kept).filter(|count| changes[count - 1].appends()).collect();
                return pick(&ends, &mut self.rng).unwrap_or(kept);
            }
            Fate::Reordered => self.overtaken = pick(&overtaken(changes), &mut self.rng),
            Fate::Lost | Fate::Kept | Fate::Overwrites => {}
        }
        kept
    }

    fn cut(&mut self, boundaries: Range<u64>) -> Option<u64> {
        let is_cut = match self.fate {
            Fate::Torn | Fate::Cut => true,
            Fate::Mixed => self.rng.chance_ppm(333_333),
            Fate::Lost | Fate::Kept | Fate::Overwrites | Fate::Reordered => false,
        };
        is_cut.then(|| self.rng.between(boundaries.start, boundaries.end - 1))
    }

    fn lags(&mut self, change: &Change<U>, _: u64) -> bool {
        match self.fate {
            Fate::Lost => true,
            Fate::Kept | Fate::Overwrites | Fate::Cut => false,
            Fate::Reordered => self.overtaken == Some(change.moment),
            Fate::Mixed => self.rng.chance_ppm(self.lag_ppm),
            Fate::Torn => {
                self.was_lost = !self.was_lost;
                self.was_lost
            }
        }
    }

    fn leads(&mut self, _: &Change<U>, _: u64) -> bool {
        self.fate == Fate::Overwrites || self.lead_ppm > 0 && self.rng.chance_ppm(self.lead_ppm)
    }
}
