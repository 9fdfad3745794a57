//! `inotify`: the changes that the [file system](crate::fs::Event) reports, for those who watch.
//!
//! Absent: events for opening, reading and closing a directory. A file reports to the directory where it was linked last.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};

use rustix::io::Errno;
use zerocopy::IntoBytes;

use super::{File, OpenFile, Style};
use crate::abi::{IN, require, when};
use crate::fs::{Event, Ino, Pin};
use crate::kernel::{Channel, Kernel};

/// `fs.inotify.max_queued_events`
const QUEUED_MAX: usize = 16_384;

struct Watch {
    number: i32,
    mask: u32,
    _pin: Pin,
}

pub(crate) struct Inotify {
    channel: Channel,
    watches: RefCell<BTreeMap<Ino, Watch>>,
    last_number: Cell<i32>,
    /// Each a `struct inotify_event`.
    queue: RefCell<VecDeque<Vec<u8>>>,
}

impl Inotify {
    pub(crate) fn new(channel: Channel) -> Self {
        Self { channel, watches: RefCell::default(), last_number: Cell::new(0), queue: RefCell::default() }
    }

    pub(crate) fn watch(&self, pin: Pin, mask: u32) -> Result<i32, Errno> {
        let mut watches = self.watches.borrow_mut();
        require(mask & libc::IN_MASK_CREATE == 0 || !watches.contains_key(&pin.ino()), Errno::EXIST)?;
        let watch = watches.entry(pin.ino()).or_insert_with(|| {
            self.last_number.update(|number| number + 1);
            Watch { number: self.last_number.get(), mask, _pin: pin }
        });
        watch.mask = mask | when(mask & libc::IN_MASK_ADD != 0, watch.mask);
        Ok(watch.number)
    }

    pub(crate) fn unwatch(&self, k: &mut Kernel, number: i32) -> Result<(), Errno> {
        self.watches
            .borrow_mut()
            .extract_if(.., |_, watch| watch.number == number)
            .next()
            .ok_or(Errno::INVAL)?;
        self.push(k, number, libc::IN_IGNORED, 0, &[]);
        Ok(())
    }

    pub(crate) fn hear(&self, k: &mut Kernel, event: &Event) {
        let Some((number, mask)) =
            self.watches.borrow().get(&event.ino).map(|watch| (watch.number, watch.mask))
        else {
            return;
        };
        let is_wanted = mask & event.mask & libc::IN_ALL_EVENTS != 0;
        if is_wanted {
            self.push(k, number, event.mask, event.cookie, &event.name);
        }
        if event.mask & libc::IN_DELETE_SELF != 0 || is_wanted && mask & libc::IN_ONESHOT != 0 {
            // It has just been found.
            let _ = self.unwatch(k, number);
        }
    }

    fn push(&self, k: &mut Kernel, number: i32, mask: u32, cookie: u32, name: &[u8]) {
        let mut queue = self.queue.borrow_mut();
        let length = when(!name.is_empty(), (name.len() + 1).next_multiple_of(16));
        let mut event = [[number.cast_unsigned(), mask, cookie, length as u32].as_bytes(), name].concat();
        event.resize(16 + length, 0);
        if queue.len() >= QUEUED_MAX {
            event = [u32::MAX, libc::IN_Q_OVERFLOW, 0, 0].as_bytes().to_vec();
        }
        if queue.back() != Some(&event) {
            queue.push_back(event);
        }
        drop(queue);
        k.notify(self.channel, IN);
    }
}

impl File for Inotify {
    fn style(&self) -> Style {
        Style::Messages
    }

    fn name(&self) -> String {
        "anon_inode:inotify".to_owned()
    }

    fn read(&self, _: &mut Kernel, _: &OpenFile, room: usize, _: Option<u64>) -> Result<Vec<u8>, Errno> {
        let (mut queue, mut bytes) = (self.queue.borrow_mut(), Vec::new());
        require(!queue.is_empty(), Errno::AGAIN)?;
        while let Some(event) = queue.pop_front_if(|event| bytes.len() + event.len() <= room) {
            bytes.extend(event);
        }
        require(!bytes.is_empty(), Errno::INVAL).map(|()| bytes)
    }

    fn poll(&self, _: &Kernel) -> u32 {
        when(!self.queue.borrow().is_empty(), IN)
    }

    fn channel(&self, _: &Kernel) -> Option<Channel> {
        Some(self.channel)
    }

    fn unread(&self, _: &Kernel) -> Option<usize> {
        Some(self.queue.borrow().iter().map(Vec::len).sum())
    }
}
