//! The event queue: what is due when, for which host, in the order it was scheduled.
//!
//! An entry is 32 bytes whatever it carries: payloads wait in a [`Slab`] and are named by their slot, so a
//! sift moves little memory and nothing is allocated once the buffers have grown.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use firedrill_machine::Instant;

/// What an entry asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum What {
    /// The first input of a boot; void when the host has booted again since.
    Boot(u32),
    /// The wake-up of this generation; void when another has replaced it.
    Wake(u32),
    /// Hand over the parcel in this slot.
    Deliver(u32),
    /// Hand over the parcel in this slot, which arrived while the process was held.
    Kept(u32),
    /// Ask the process to end; void when the host has booted again since.
    Stop(u32),
    /// The oldest pending write of this boot is on disk.
    Persisted(u32),
    /// The request in this slot reaches the service.
    Asked(u32),
    /// The response in this slot reaches the one who asked.
    Answered(u32),
    /// Hand over the oldest client's request that came while the process was held.
    Requested,
}

/// One due thing.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Entry {
    /// Time in the upper half, the scheduling number in the lower: one comparison orders entries.
    key: u128,
    /// For which host.
    pub(crate) host: u32,
    /// What is due.
    pub(crate) what: What,
}

impl Entry {
    /// When it is due.
    pub(crate) fn at(&self) -> Instant {
        Instant::from_micros((self.key >> 64) as u64)
    }
}

impl PartialEq for Entry {
    fn eq(&self, other: &Self) -> bool {
        self.key == other.key
    }
}

impl Eq for Entry {}

impl PartialOrd for Entry {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Entry {
    #[inline]
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.key.cmp(&other.key)
    }
}

/// Up to so many entries, a sorted list is faster than a heap.
const FEW: usize = 16;

/// Entries by time, then by the order they were scheduled in.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    /// The latest first. A small cluster seldom needs more room.
    few: Vec<Entry>,
    /// What found no room there, whenever it is due.
    heap: BinaryHeap<Reverse<Entry>>,
    scheduled: u64,
}

impl Queue {
    /// Schedules one thing.
    #[inline]
    pub(crate) fn push(&mut self, at: Instant, host: u32, what: What) {
        let key = (u128::from(at.as_micros()) << 64) | u128::from(self.scheduled);
        self.scheduled += 1;
        let entry = Entry { key, host, what };
        let mut place = self.few.len();
        if place == FEW {
            return self.heap.push(Reverse(entry));
        }
        self.few.push(entry);
        while place > 0 && self.few[place - 1] < entry {
            self.few[place] = self.few[place - 1];
            place -= 1;
        }
        self.few[place] = entry;
    }

    /// Takes the next thing due strictly before `until`.
    #[inline(always)]
    pub(crate) fn pop_before(&mut self, until: Instant) -> Option<Entry> {
        match self.heap.peek() {
            Some(Reverse(next)) if self.few.last().is_none_or(|last| next < last) => {
                if next.at() < until {
                    self.pop_heap()
                } else {
                    None
                }
            }
            Some(_) | None => self.few.pop_if(|next| next.at() < until),
        }
    }

    #[inline(never)]
    fn pop_heap(&mut self) -> Option<Entry> {
        self.heap.pop().map(|Reverse(entry)| entry)
    }
}

/// Values under small numbers, slots reused.
#[derive(Debug)]
pub(crate) struct Slab<T> {
    slots: Vec<Option<T>>,
    free: Vec<u32>,
}

impl<T> Default for Slab<T> {
    fn default() -> Self {
        Self { slots: Vec::new(), free: Vec::new() }
    }
}

impl<T> Slab<T> {
    /// Keeps a value until [`Slab::take`].
    pub(crate) fn insert(&mut self, value: T) -> u32 {
        if let Some(slot) = self.free.pop() {
            self.slots[slot as usize] = Some(value);
            return slot;
        }
        let slot = u32::try_from(self.slots.len()).expect("memory ends before 2^32 parcels are in flight");
        self.slots.push(Some(value));
        slot
    }

    /// Gives the value back and frees its slot.
    pub(crate) fn take(&mut self, slot: u32) -> Option<T> {
        let value = self.slots.get_mut(slot as usize)?.take()?;
        self.free.push(slot);
        Some(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_times_keep_the_order_of_scheduling_and_the_end_is_exclusive() {
        let mut queue = Queue::default();
        for (at, host) in [(7, 0), (5, 1), (7, 2), (5, 3)] {
            queue.push(Instant::from_micros(at), host, What::Wake(0));
        }
        let before = |queue: &mut Queue, until| {
            std::iter::from_fn(|| queue.pop_before(Instant::from_micros(until)))
                .map(|entry| entry.host)
                .collect::<Vec<_>>()
        };
        assert_eq!(before(&mut queue, 7), [1, 3]);
        assert_eq!(before(&mut queue, 8), [0, 2]);
    }

    #[test]
    fn the_order_holds_while_the_queue_grows_and_shrinks() {
        let mut rng = crate::Seed::from_u64(1).rng();
        let (mut queue, mut model) = (Queue::default(), std::collections::BTreeSet::new());
        for host in 0..5_000 {
            let at = Instant::from_micros(rng.between(0, 20));
            if rng.chance_ppm(if host % 500 < 100 { 800_000 } else { 100_000 }) {
                queue.push(at, host, What::Wake(0));
                model.insert((at, host));
            } else {
                let is_due = model.first().is_some_and(|(due, _)| *due < at);
                let popped = queue.pop_before(at).map(|entry| (entry.at(), entry.host));
                assert_eq!(popped, if is_due { model.pop_first() } else { None });
            }
        }
    }

    #[test]
    fn a_freed_slot_is_used_again_and_gives_nothing_twice() {
        let mut slab = Slab::default();
        let (a, b) = (slab.insert('a'), slab.insert('b'));
        assert_eq!(slab.take(a), Some('a'));
        assert_eq!(slab.take(a), None);
        assert_eq!(slab.insert('c'), a);
        assert_eq!((slab.take(b), slab.take(a)), (Some('b'), Some('c')));
    }

    #[test]
    fn what_found_no_room_in_the_list_comes_out_when_that_is_empty() {
        let mut queue = Queue::default();
        (0..=FEW).for_each(|_| queue.push(Instant::ZERO, 0, What::Wake(0)));
        assert_eq!(std::iter::from_fn(|| queue.pop_before(Instant::from_micros(1))).count(), FEW + 1);
    }
}
