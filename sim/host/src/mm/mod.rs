//! The memory of all simulated processes, in our one address space.
//!
//! Each process has an address space: a map of [segments](segment). New segments get addresses that nobody else uses, so most
//! memory is simply there. Two cases need work when another process begins to run:
//!
//! - `fork` shares segments, whose changed pages are swapped by copying;
//! - different segments at the same addresses, such as programs built for fixed ones, are swapped by `mremap`. The one that is not
//!   in use is *parked*. Two of one program that change places are merged, which makes them the first case.
//!
//! Absent: protection between processes. A stray pointer into another one's memory does not fault, though a system call refuses it.

mod access;
mod contents;
mod diverged;
mod map;
pub(crate) mod ranges;
mod segment;
mod sites;
mod view;
mod view_index;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::{Rc, Weak};
use std::sync::atomic::{AtomicBool, Ordering};

pub(crate) use self::access::{Identity, Resolved};
pub(crate) use self::contents::Contents;
pub(crate) use self::map::{Backing, Inherit, Placement, Region};
use self::ranges::Ranges;
use self::segment::{Kind, Segment};
pub(crate) use self::segment::{MappedFile, Role};
use crate::fs::{FileSystem, Pin};
use crate::platform::runner::Runner;
use crate::platform::{PARKING, memory as host};

/// After how many swaps two segments are merged, and up to what size: merging compares every page.
const SWAPS_BEFORE_MERGE: u32 = 2;
const MERGE_BYTES_MAX: u64 = 64 << 20;
/// `mremap` moves whole page tables where both addresses agree modulo this.
const PAGE_TABLE: u64 = 2 << 20;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SpaceId(usize);

type SegmentId = usize;

/// A segment as one address space maps it.
#[derive(Clone, Copy)]
struct Mapping {
    end: u64,
    segment: SegmentId,
    prot: i32,
    inherit: Inherit,
}

/// By their first addresses.
#[derive(Clone, Default)]
struct Mappings {
    all: BTreeMap<u64, Mapping>,
    /// The two that were last found: most arguments of system calls point into a stack or a heap.
    recent: [Cell<Option<(u64, Mapping)>>; 2],
    /// The segments of [`Space::watched`] with their protections, until either changes.
    watched: Option<Vec<(SegmentId, i32)>>,
}

impl Mappings {
    #[inline]
    fn at(&self, at: u64) -> Option<(u64, Mapping)> {
        let mut recent = self.recent.iter().filter_map(Cell::get);
        recent.find(|(start, mapping)| (*start..mapping.end).contains(&at)).or_else(|| self.search(at))
    }

    #[inline(never)]
    fn search(&self, at: u64) -> Option<(u64, Mapping)> {
        let (start, mapping) = self.all.range(..=at).next_back().filter(|(_, mapping)| at < mapping.end)?;
        self.recent[1].set(self.recent[0].replace(Some((*start, *mapping))));
        Some((*start, *mapping))
    }
}

impl std::ops::Deref for Mappings {
    type Target = BTreeMap<u64, Mapping>;

    fn deref(&self) -> &Self::Target {
        &self.all
    }
}

impl std::ops::DerefMut for Mappings {
    fn deref_mut(&mut self) -> &mut Self::Target {
        (self.recent, self.watched) = Default::default();
        &mut self.all
    }
}

#[derive(Clone, Default)]
struct Space {
    mappings: Mappings,
    /// Segments that may not be in place when it begins to run, by their first addresses.
    watched: BTreeSet<u64>,
    /// New mappings go below this address.
    home: u64,
    heap: Range<u64>,
    /// How many processes have it: several after `vfork`.
    processes: u32,
    /// How many signals each call site has cost.
    sites: BTreeMap<u64, u32>,
    /// Its own inodes of the real files whose code it shares. A segment has those of its first user, perhaps on another node.
    inodes: BTreeMap<(u64, u64), Pin>,
}

impl Space {
    fn watch(&mut self, start: u64) {
        self.watched.insert(start);
        self.mappings.watched = None;
    }
}

/// Values with small numbers, which are used again.
struct Slab<T> {
    slots: Vec<Option<T>>,
    free: Vec<usize>,
}

impl<T> Slab<T> {
    const fn new() -> Self {
        Self { slots: Vec::new(), free: Vec::new() }
    }

    fn insert(&mut self, value: T) -> usize {
        let id = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        self.slots[id] = Some(value);
        id
    }

    fn remove(&mut self, id: usize) -> T {
        self.free.push(id);
        self.slots[id].take().expect("it is removed once")
    }
}

impl<T> std::ops::Index<usize> for Slab<T> {
    type Output = T;

    fn index(&self, id: usize) -> &T {
        self.slots[id].as_ref().expect("it is not removed")
    }
}

impl<T> std::ops::IndexMut<usize> for Slab<T> {
    fn index_mut(&mut self, id: usize) -> &mut T {
        self.slots[id].as_mut().expect("it is not removed")
    }
}

pub(crate) struct Memory {
    segments: Slab<Segment>,
    spaces: Slab<Space>,
    /// The segments that are in place, by their first addresses, and the others.
    resident: BTreeMap<u64, SegmentId>,
    parked: BTreeSet<SegmentId>,
    free_parking: Ranges,
    /// The shared mappings of each file, by [`crate::fs::Pin::key`].
    views: BTreeMap<usize, view_index::ViewIndex>,
    /// The space whose segments are all in place.
    active: Option<SpaceId>,
    shared_objects: u64,
    /// Where real files have the function that [`Self::seed_random_device`] replaces.
    random_devices: BTreeMap<(u64, u64), Option<Range<u64>>>,
    _runner: Runner,
}

static IS_IN_USE: AtomicBool = AtomicBool::new(false);

thread_local!(static OF_THIS_THREAD: RefCell<Weak<RefCell<Memory>>> = const { RefCell::new(Weak::new()) });

impl Memory {
    /// The memory of the simulation on this thread. Blocks while another thread has programs.
    pub(crate) fn of_this_thread() -> Rc<RefCell<Self>> {
        if let Some(memory) = OF_THIS_THREAD.with_borrow(Weak::upgrade) {
            return memory;
        }
        while IS_IN_USE.swap(true, Ordering::Acquire) {
            std::thread::sleep(std::time::Duration::from_micros(100));
        }
        let memory = Rc::new(RefCell::new(Self {
            segments: Slab::new(),
            spaces: Slab::new(),
            resident: BTreeMap::new(),
            parked: BTreeSet::new(),
            free_parking: Ranges::of(PARKING),
            views: BTreeMap::new(),
            active: None,
            shared_objects: 0,
            random_devices: BTreeMap::new(),
            _runner: Runner::new(),
        }));
        OF_THIS_THREAD.set(Rc::downgrade(&memory));
        memory
    }

    pub(crate) fn create_space(&mut self) -> SpaceId {
        let id = self.spaces.insert(Space { processes: 1, ..Space::default() });
        let (home, heap) = map::home_and_heap(id);
        (self.spaces[id].home, self.spaces[id].heap) = (home, heap..heap);
        SpaceId(id)
    }

    /// One more process has the space.
    pub(crate) fn share_space(&mut self, space: SpaceId) {
        self.spaces[space.0].processes += 1;
    }

    /// A copy of a space.
    pub(crate) fn fork_space(&mut self, parent: SpaceId, fs: &mut FileSystem) -> SpaceId {
        self.activate(parent);
        let child = SpaceId(self.spaces.insert(Space { processes: 1, ..self.spaces[parent.0].clone() }));
        self.spaces[child.0].home = map::home_and_heap(child.0).0;
        let mut wiped = Vec::new();
        let segments = &mut self.segments;
        self.spaces[child.0].mappings.retain(|start, mapping| {
            match mapping.inherit {
                Inherit::Copy => segments[mapping.segment].add_user(child, parent),
                Inherit::Zeros => wiped.push((*start, *mapping)),
                Inherit::Nothing => {}
            }
            mapping.inherit == Inherit::Copy
        });
        for (start, Mapping { end, prot, inherit, .. }) in wiped {
            // Where that fails, the child faults as it would without memory.
            if self.map(child, Placement::Replace(start), end - start, prot, Backing::Zeros, fs).is_ok() {
                let _ = self.set_inherit(child, start..end, inherit);
            }
        }
        child
    }

    /// A process gives the space up. It ends with the last one.
    pub(crate) fn release_space(&mut self, space: SpaceId, fs: &mut FileSystem) {
        self.spaces[space.0].processes -= 1;
        if self.spaces[space.0].processes > 0 {
            return;
        }
        let mut unused = Ranges::default();
        for mapping in self.spaces.remove(space.0).mappings.all.into_values() {
            unused.insert(self.leave(mapping.segment, space, fs));
        }
        unused.iter().for_each(host::unmap);
        self.active = self.active.filter(|active| *active != space);
    }

    /// Puts all memory of a space in place.
    #[inline]
    pub(crate) fn activate(&mut self, space: SpaceId) {
        if self.active != Some(space) {
            self.switch_to(space);
        }
    }

    #[inline(never)]
    fn switch_to(&mut self, space: SpaceId) {
        self.active = Some(space);
        let is_in_place = |(id, prot): &(SegmentId, i32)| {
            let segment = &mut self.segments[*id];
            let is_in_place = !segment.is_parked && segment.prot == *prot;
            if is_in_place {
                segment.switch_to(space);
            }
            is_in_place
        };
        if !self.spaces[space.0].mappings.watched.as_ref().is_some_and(|known| known.iter().all(is_in_place))
        {
            self.put_in_place(space);
        }
    }

    fn put_in_place(&mut self, space: SpaceId) {
        let (mut watched, mut known) = (std::mem::take(&mut self.spaces[space.0].watched), Vec::new());
        watched.retain(|start| {
            let Some(&Mapping { mut segment, prot, .. }) = self.spaces[space.0].mappings.get(start) else {
                return false;
            };
            if self.segments[segment].is_parked {
                segment = self.unpark(segment);
            }
            let (id, segment) = (segment, &mut self.segments[segment]);
            segment.set_prot(prot);
            segment.switch_to(space);
            segment.is_watched = !segment.is_exclusive();
            known.extend(segment.is_watched.then_some((id, prot)));
            segment.is_watched
        });
        let space = &mut self.spaces[space.0];
        (space.watched, space.mappings.watched) = (watched, Some(known));
    }

    /// From now on its users put the segment in place before they run.
    fn watch(&mut self, id: SegmentId) {
        let segment = &mut self.segments[id];
        if !std::mem::replace(&mut segment.is_watched, true) {
            for user in segment.users() {
                self.spaces[user.0].watch(segment.range.start);
            }
        }
    }

    fn residents(&self, range: &Range<u64>) -> Vec<SegmentId> {
        let below_end = self.resident.range(..range.end).rev().map(|(_, id)| *id);
        below_end.take_while(|id| self.segments[*id].range.end > range.start).collect()
    }

    /// Parks whatever is at these addresses.
    fn vacate(&mut self, range: &Range<u64>) {
        for id in self.residents(range) {
            let Range { start, end } = self.segments[id].range;
            let parking = self.segments[id].parking.unwrap_or_else(|| self.find_parking(start..end));
            host::relocate(start..end, parking);
            let segment = &mut self.segments[id];
            (segment.parking, segment.is_parked) = (Some(parking), true);

            self.resident.remove(&start);
            self.parked.insert(id);
            self.watch(id);
        }
    }

    fn find_parking(&mut self, range: Range<u64>) -> u64 {
        let length = range.end - range.start;
        let fit = |free: Range<u64>| {
            let at = free.start.next_multiple_of(PAGE_TABLE) + range.start % PAGE_TABLE;
            (at + length <= free.end).then_some(at)
        };
        let at = self.free_parking.iter().find_map(fit).expect("programs overlap by less than 5 TB");
        self.free_parking.remove(at..at + length);
        at
    }

    /// Before a resident segment changes its range, or any segment ends.
    fn free_parking(&mut self, id: SegmentId) {
        let Segment { parking, range, .. } = &mut self.segments[id];
        if let Some(at) = parking.take() {
            self.free_parking.insert(at..at + (range.end - range.start));
        }
    }

    /// Puts a parked segment in place. Returns the segment that its users have from now on.
    fn unpark(&mut self, id: SegmentId) -> SegmentId {
        let range = self.segments[id].range.clone();
        let is_mergeable = |segment: &Segment| {
            matches!(segment.kind, Kind::Private)
                && segment.range == range
                && segment.swaps >= SWAPS_BEFORE_MERGE
                && segment.backed_end() == range.end
                && segment.prot & libc::PROT_EXEC == 0
                && segment.file.as_ref().map(|file| file.real)
                    == self.segments[id].file.as_ref().map(|file| file.real)
        };
        let twin =
            self.resident.get(&range.start).copied().filter(|twin| is_mergeable(&self.segments[*twin]));
        let is_worth = range.end - range.start <= MERGE_BYTES_MAX;
        if let Some(twin) = twin.filter(|_| is_worth && is_mergeable(&self.segments[id]))
            && !self.is_contested(&range)
        {
            self.merge(id, twin);
            return twin;
        }
        self.vacate(&range);
        let segment = &mut self.segments[id];
        host::relocate(segment.host_range(&range), range.start);
        segment.is_parked = false;
        segment.swaps = segment.swaps.saturating_add(1);
        self.parked.remove(&id);
        self.resident.insert(range.start, id);
        id
    }

    /// Whether another program also needs these addresses. A merged segment has a real mapping for each run of pages with one protection,
    /// which makes it dozens of times slower to move.
    fn is_contested(&self, range: &Range<u64>) -> bool {
        let mut others = self.parked.iter().map(|id| &self.segments[*id].range);
        others.any(|other| other != range && other.start < range.end && range.start < other.end)
    }

    fn merge(&mut self, parked: SegmentId, resident: SegmentId) {
        let mut gone = self.segments.remove(parked);
        for user in gone.users() {
            let mapping = self.spaces[user.0].mappings.get_mut(&gone.range.start);
            mapping.expect("a user maps its segment").segment = resident;
        }
        self.watch(resident);
        self.segments[resident].absorb(&mut gone);
        let parking = gone.host_range(&gone.range);
        host::unmap(parking.clone());
        self.free_parking.insert(parking);
        self.parked.remove(&parked);
    }

    /// A space stops using a segment. Returns the real addresses to unmap, which are none unless it was the last.
    fn leave(&mut self, id: SegmentId, space: SpaceId, fs: &mut FileSystem) -> Range<u64> {
        if self.segments[id].remove_user(space) > 0 {
            return 0..0;
        }
        self.close_view(id, fs);
        let segment = &self.segments[id];
        let unused = segment.host_range(&segment.range);
        if !self.parked.remove(&id) {
            self.resident.remove(&segment.range.start);
        }
        self.free_parking(id);
        self.segments.remove(id);
        unused
    }
}

impl Drop for Memory {
    fn drop(&mut self) {
        // Something is left only after a panic.
        for segment in self.segments.slots.iter().flatten() {
            host::unmap(segment.host_range(&segment.range));
        }
        IS_IN_USE.store(false, Ordering::Release);
    }
}
