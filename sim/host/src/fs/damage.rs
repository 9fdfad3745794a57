//! Damage to what is durable: flipped bits, and files that lose their ends.

use firedrill_world::Rng;

use super::base::age;
use super::{FileSystem, Ino};
use crate::abi::PAGE;

impl FileSystem {
    /// The path of an inode for people: from the working directory, if it lies there.
    pub(crate) fn shown_path(&self, mut ino: Ino) -> String {
        let mut names = Vec::new();
        while ino != Self::ROOT && ino != self.aliased[0] {
            let (parent, name) = self.location(ino);
            names.push(super::shown(name));
            ino = parent;
        }
        names.extend((ino != self.aliased[0]).then(Default::default));
        names.reverse();
        if names.is_empty() { ".".to_owned() } else { names.join("/") }
    }

    /// Whether programs have written to this file on the disk.
    pub(crate) fn is_written(&self, ino: Ino) -> bool {
        self.data(ino).is_some_and(|data| data.is_changed)
            && !self[ino].is_volatile
            && self[ino].ctime != age()
    }

    /// One such file that holds more than zeros, and has `part` in its path.
    pub(crate) fn draw_file(&self, part: &str, rng: &mut Rng) -> Option<Ino> {
        // Paths are shown from the working directory.
        let part = part.rsplit_once("/_cwd/").map_or(part, |(_, within)| within).trim_start_matches("./");
        let all = (0..self.inodes.len()).filter(|ix| self.inodes[*ix].is_some()).map(Ino);
        let is_filled = |ino: Ino| self.data(ino).is_some_and(|data| !data.filled(0..data.length).is_empty());
        let files: Vec<Ino> = all
            .filter(|ino| self[*ino].links > 0 && self.is_written(*ino) && is_filled(*ino))
            .filter(|ino| self.shown_path(*ino).contains(part))
            .collect();
        files.get(rng.between(0, files.len().saturating_sub(1) as u64) as usize).copied()
    }

    /// Flips a bit, though not in the zeros that a log has ahead of its end. Returns the offset of its byte.
    pub(crate) fn flip_bit(&mut self, ino: Ino, rng: &mut Rng) -> u64 {
        self.make_durable(ino);
        self.edit(ino, |data, base| {
            let pages = data.filled(0..data.length);
            let page = pages[rng.between(0, pages.len() as u64 - 1) as usize];
            let bytes = data.read(page, PAGE as usize, base);
            let at = rng.between(0, bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0) as u64);
            data.write(page + at, &[bytes[at as usize] ^ 1 << rng.between(0, 7)], base);
            page + at
        })
    }

    pub(crate) fn cut_off(&mut self, ino: Ino, length: u64) {
        self.make_durable(ino);
        self.edit(ino, |data, _| data.set_length(length));
    }
}
