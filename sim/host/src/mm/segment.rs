//! A segment: one range of addresses with one content, which one address space maps or several.
//!
//! A private segment has several users after `fork`. Its pages are then in one of three states:
//!
//! - *common*: the same for all, in place and write-protected;
//! - *hot*: somebody wrote to it, so each user has a copy. That of the owner, who ran last, is in place and accessible;
//! - *cold*: as hot, but not in use. The page is inaccessible, so a switch copies nothing, and the next access heats it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use libc::{PROT_NONE, PROT_READ, PROT_WRITE};

use super::SpaceId;
use super::diverged::Diverged;
use super::ranges::Ranges;
use crate::abi::PAGE;
use crate::fs::Pin;
use crate::platform::memory as host;

const READ_WRITE: i32 = PROT_READ | PROT_WRITE;
/// Each run of pages with one protection is a mapping to Linux, which allows 65,530 by default. So hot pages are limited, and with
/// many cold ones the common pages between them are inaccessible too.
const HOT_MAX: usize = 8192;
const COLD_RUNS_MAX: usize = 2048;

#[derive(Clone)]
pub(super) enum Kind {
    Private,
    /// Anonymous shared memory, with a number for futexes, and the address of its first byte.
    Shared(u64, u64),
    /// A shared mapping of a file: the pages that are loaded, and whether each is dirty. See [`super::view`].
    View(BTreeMap<u64, bool>),
    /// A read-only shared mapping of a file of the real machine. It becomes a view when the file changes.
    Direct,
}

/// What is mapped.
#[derive(Clone)]
pub(crate) struct MappedFile {
    pub(crate) pin: Pin,
    /// Of the segment's first byte.
    pub(crate) offset: u64,
    pub(crate) may_write: bool,
    /// For a real mapping: the file's device and inode on the real machine, and its length.
    pub(crate) real: Option<((u64, u64), u64)>,
}

/// What a segment is for, where programs or we can tell.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Role {
    #[default]
    Plain,
    Heap,
    Stack,
    Vdso,
    /// With the number of bytes in use.
    Trampolines(u64),
    /// A System V segment, with its identifier.
    SystemV(i32),
}

pub(super) struct Segment {
    pub(super) range: Range<u64>,
    pub(super) kind: Kind,
    pub(super) file: Option<MappedFile>,
    pub(super) role: Role,
    /// The protection that the real mapping is set up for: that of the user who ran last.
    pub(super) prot: i32,
    /// Whether it has never been writable.
    pub(super) is_pristine: bool,
    /// Where the trampolines of its call sites are.
    pub(super) trampolines: Option<u64>,
    /// Its place in the parking area, once it has needed one, and whether it is there.
    pub(super) parking: Option<u64>,
    pub(super) is_parked: bool,
    /// How often it has been put back in place.
    pub(super) swaps: u32,
    /// Whether its users look at it when they begin to run.
    pub(super) is_watched: bool,
    users: BTreeSet<SpaceId>,
    owner: Option<SpaceId>,
    cold: BTreeMap<u64, Diverged>,
    hot: BTreeMap<u64, Diverged>,
    is_dense: bool,
    switches: u32,
}

/// Joins neighbouring pages, to change them with one call.
fn runs(pages: impl Iterator<Item = u64>) -> Ranges {
    let mut runs = Ranges::default();
    pages.for_each(|page| runs.insert(page..page + PAGE));
    runs
}

impl Segment {
    pub(super) fn new(range: Range<u64>, kind: Kind, prot: i32, user: SpaceId) -> Self {
        Self {
            range,
            kind,
            file: None,
            role: Role::Plain,
            prot,
            is_pristine: prot & PROT_WRITE == 0,
            trampolines: None,
            parking: None,
            is_parked: false,
            swaps: 0,
            is_watched: false,
            users: BTreeSet::from([user]),
            owner: None,
            cold: BTreeMap::new(),
            hot: BTreeMap::new(),
            is_dense: false,
            switches: 0,
        }
    }

    /// Where one of its addresses really is.
    pub(super) fn host(&self, address: u64) -> u64 {
        match self.parking {
            Some(parking) if self.is_parked => parking + (address - self.range.start),
            _ => address,
        }
    }

    pub(super) fn host_range(&self, range: &Range<u64>) -> Range<u64> {
        self.host(range.start)..self.host(range.start) + (range.end - range.start)
    }

    pub(super) fn protect(&self, range: Range<u64>, prot: i32) {
        host::protect(self.host_range(&range), prot);
    }

    pub(super) fn users(&self) -> Vec<SpaceId> {
        self.users.iter().copied().collect()
    }

    pub(super) fn is_exclusive(&self) -> bool {
        self.users.len() == 1
    }

    pub(super) fn has_diverged(&self) -> bool {
        !self.cold.is_empty() || !self.hot.is_empty()
    }

    /// Whether writes have to be noticed.
    pub(super) fn is_guarded(&self) -> bool {
        matches!(self.kind, Kind::Private) && self.users.len() > 1
    }

    /// Where the real file that is mapped ends. Touching a page behind that raises `SIGBUS`.
    pub(super) fn backed_end(&self) -> u64 {
        let Some(MappedFile { offset, real: Some((_, length)), .. }) = &self.file else {
            return self.range.end;
        };
        self.range.end.min(self.range.start + length.saturating_sub(*offset).next_multiple_of(PAGE))
    }

    /// The pages that the running user may have written lately. All of them can be read without a fault.
    pub(super) fn written_pages(&self) -> Vec<u64> {
        if let Kind::View(loaded) = &self.kind {
            loaded.iter().filter(|(_, is_dirty)| **is_dirty).map(|(page, _)| *page).collect()
        } else if self.is_guarded() {
            self.hot.keys().copied().collect()
        } else {
            host::resident_pages(self.range.start..self.backed_end())
        }
    }

    /// Sets the real protection of every page from its state. No page is hot.
    pub(super) fn apply(&self) {
        let read_only = self.prot & !PROT_WRITE;
        if let Kind::View(loaded) = &self.kind {
            self.protect(self.range.clone(), PROT_NONE);
            for (is_dirty, prot) in [(false, read_only), (true, self.prot)] {
                let pages = loaded.iter().filter(|(_, dirty)| **dirty == is_dirty).map(|(page, _)| *page);
                runs(pages).iter().for_each(|run| self.protect(run, prot));
            }
        } else if !self.is_guarded() {
            self.protect(self.range.clone(), self.prot);
        } else if self.is_dense || self.prot == PROT_NONE {
            self.protect(self.range.clone(), PROT_NONE);
        } else {
            self.protect(self.range.clone(), read_only);
            runs(self.cold.keys().copied()).iter().for_each(|run| self.protect(run, PROT_NONE));
        }
    }

    pub(super) fn set_prot(&mut self, prot: i32) {
        if prot != self.prot {
            self.cool_all();
            self.prot = prot;
            self.is_pristine &= prot & PROT_WRITE == 0;
            self.apply();
        }
    }

    /// `child` sees what `parent` sees now.
    pub(super) fn add_user(&mut self, child: SpaceId, parent: SpaceId) {
        if self.owner == Some(parent) {
            self.save_hot();
        }
        self.cold.values_mut().chain(self.hot.values_mut()).for_each(|page| page.inherit(child, parent));
        self.users.insert(child);
        if self.users.len() == 2 && self.is_guarded() && self.prot & PROT_WRITE != 0 {
            self.apply();
        }
    }

    /// Returns how many users are left. A last one gets its own content in place.
    pub(super) fn remove_user(&mut self, user: SpaceId) -> usize {
        let was_guarded = self.is_guarded();
        self.users.remove(&user);
        self.cold.values_mut().chain(self.hot.values_mut()).for_each(|page| page.forget(user));
        self.owner = self.owner.filter(|owner| *owner != user);
        if let Some(&last) = self.users.first().filter(|_| was_guarded && self.is_exclusive())
            && (self.has_diverged() || self.prot & PROT_WRITE != 0)
        {
            self.protect(self.range.clone(), READ_WRITE);
            for (page, diverged) in self.cold.iter().chain(self.hot.iter().filter(|_| self.owner.is_none())) {
                diverged.restore(self.host(*page), last);
            }
            (self.cold, self.hot, self.owner, self.is_dense) = Default::default();
            if self.prot != READ_WRITE {
                self.apply();
            }
        }
        self.users.len()
    }

    /// Makes a page of a guarded segment accessible to `user`, who runs. Returns whether it was not.
    pub(super) fn heat(&mut self, page: u64, user: SpaceId, is_write: bool) -> bool {
        if self.hot.contains_key(&page) || !(is_write || self.is_dense || self.cold.contains_key(&page)) {
            return false;
        }
        if self.hot.len() >= HOT_MAX {
            self.cool_all();
        }
        self.owner = Some(user);
        self.protect(page..page + PAGE, self.prot | READ_WRITE);
        let address = self.host(page);
        let known = self.cold.remove(&page).map(|mut known| {
            known.warm(self.switches);
            known.restore(address, user);
            known
        });
        self.hot.insert(page, known.unwrap_or_else(|| Diverged::from(address)));
        if self.prot & PROT_WRITE == 0 {
            self.protect(page..page + PAGE, self.prot);
        }
        true
    }

    /// Reads what `user` has in one page, whoever ran last. Returns whether that was possible without changing a protection.
    pub(super) fn peek(&self, user: SpaceId, at: u64, into: &mut [u8]) -> bool {
        let page = at & !(PAGE - 1);
        if !matches!(self.kind, Kind::Private) || self.prot & PROT_READ == 0 || page >= self.backed_end() {
            return false;
        }

        match (self.hot.get(&page), self.cold.get(&page)) {
            (Some(_), _) if self.owner == Some(user) => host::read(self.host(at), into),
            (Some(diverged), _) | (None, Some(diverged)) => diverged.read(user, (at - page) as usize, into),
            (None, None) if self.is_dense => return false,
            (None, None) => host::read(self.host(at), into),
        }
        true
    }

    /// Puts the hot pages of `user` in place.
    #[inline]
    pub(super) fn switch_to(&mut self, user: SpaceId) {
        if !self.hot.is_empty() && self.owner != Some(user) {
            self.switch_hot_pages(user);
        }
    }

    fn switch_hot_pages(&mut self, user: SpaceId) {
        self.switches = self.switches.wrapping_add(1);
        // Replacing a read-only page costs two system calls, which is about what its next fault does.
        if self.prot & PROT_WRITE == 0 {
            return self.cool_all();
        }
        let shift = self.host(self.range.start).wrapping_sub(self.range.start);
        let (owner, mut cooled) = (self.owner.replace(user), Vec::new());
        for (page, hot) in &mut self.hot {
            if hot.switch(page.wrapping_add(shift), owner, user) {
                hot.cooled = self.switches;
                cooled.push(*page);
            }
        }
        self.freeze(&cooled);
    }

    /// Brings the owner's copies up to date.
    fn save_hot(&mut self) {
        let shift = self.host(self.range.start).wrapping_sub(self.range.start);
        let Some(owner) = self.owner else { return };
        self.hot.iter_mut().for_each(|(page, hot)| _ = hot.save(page.wrapping_add(shift), owner));
    }

    fn cool_all(&mut self) {
        self.save_hot();
        self.freeze(&Vec::from_iter(self.hot.keys().copied()));
    }

    /// Takes access away from hot pages. All hot pages are saved.
    fn freeze(&mut self, pages: &[u64]) {
        if pages.is_empty() {
            return;
        }
        self.cold.extend(pages.iter().filter_map(|page| self.hot.remove_entry(page)));
        if self.is_dense || self.cold.len() + self.hot.len() <= COLD_RUNS_MAX {
            return runs(pages.iter().copied()).iter().for_each(|run| self.protect(run, PROT_NONE));
        }
        self.is_dense = true;
        self.cold.append(&mut self.hot);
        self.apply();
    }

    /// Cuts off what lies from `at` on.
    pub(super) fn split_off(&mut self, at: u64) -> Self {
        let mut file = self.file.clone();
        file.iter_mut().for_each(|file| file.offset += at - self.range.start);
        let kind = match &mut self.kind {
            Kind::View(loaded) => Kind::View(loaded.split_off(&at)),
            kind @ (Kind::Private | Kind::Shared(..) | Kind::Direct) => kind.clone(),
        };
        let range = at..std::mem::replace(&mut self.range.end, at);
        Self {
            range,
            kind,
            file,
            parking: None,
            users: self.users.clone(),
            cold: self.cold.split_off(&at),
            hot: self.hot.split_off(&at),
            ..*self
        }
    }

    /// Takes over the users of a private segment with the same range, each with its own content.
    pub(super) fn absorb(&mut self, other: &mut Self) {
        for segment in [&mut *self, &mut *other] {
            segment.cool_all();
            segment.protect(segment.range.clone(), PROT_READ);
        }
        for page in self.range.clone().step_by(PAGE as usize) {
            let (ours, known) = (self.host(page), other.cold.remove(&page));
            let is_common = known.is_none() && !self.cold.contains_key(&page);
            let theirs = known.unwrap_or_else(|| Diverged::from(other.host(page)));
            if !is_common || !theirs.is_at(ours) {
                let diverged = self.cold.entry(page).or_insert_with(|| Diverged::from(ours));
                diverged.absorb(&theirs, other.users.iter().copied());
            }
        }
        self.users.append(&mut other.users);
        self.is_pristine = false;
        self.is_dense |= self.cold.len() > COLD_RUNS_MAX;
        self.apply();
    }
}
