//! The entries of directories after a power loss. Each directory keeps a prefix of its changes.

use std::collections::{BTreeMap, BTreeSet};

use super::Moment;

/// A change of names that is not durable. `D` identifies a directory.
pub struct NameChange<D> {
    /// When it was made.
    pub moment: Moment,
    /// The directories whose entries it changes atomically, each once.
    pub directories: Vec<D>,
    /// Whether it moves a directory. Such a change keeps its order with all others. Otherwise a directory could end up inside itself.
    pub moves_directory: bool,
}

/// The changes that do not reach the disk: in each directory the last ones, and what builds on those.
///
/// `kept` says how many of its changes a directory keeps.
pub fn lost_names<D: Ord + Copy>(
    changes: &[NameChange<D>],
    mut kept: impl FnMut(D, usize) -> usize,
) -> BTreeSet<Moment> {
    // For each directory, how many more of its changes survive.
    let mut left: BTreeMap<D, usize> = BTreeMap::new();
    for directory in changes.iter().flat_map(|change| &change.directories) {
        *left.entry(*directory).or_default() += 1;
    }
    left.iter_mut().for_each(|(directory, count)| *count = kept(*directory, *count));

    let mut lost = BTreeSet::new();
    for change in changes {
        let is_lost = change.directories.iter().any(|directory| left[directory] == 0)
            || change.moves_directory && !lost.is_empty();
        if is_lost {
            lost.insert(change.moment);
        }

        for (directory, left) in &mut left {
            let is_concerned = change.directories.contains(directory);
            if is_lost && (is_concerned || change.moves_directory) {
                *left = 0;
            } else if is_concerned {
                *left -= 1;
            }
        }
    }
    lost
}
