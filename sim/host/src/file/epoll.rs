//! `epoll`: a list of the files that something has happened to, which are polled when a program asks.

use std::any::Any;
use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::{Rc, Weak};

use rustix::io::Errno;

use super::{File, OpenFile, Style};
use crate::abi::{ERR, EpollEvent, Fd, HUP, IN, require, when};
use crate::kernel::{Channel, Kernel};

const EDGE_TRIGGERED: u32 = libc::EPOLLET as u32;
const ONE_SHOT: u32 = libc::EPOLLONESHOT as u32;

/// A file descriptor, and the open file description that it had when it was added.
type Key = (Fd, u64);

struct Interest {
    file: Weak<OpenFile>,
    channel: Channel,
    events: u32,
    data: u64,
    is_queued: bool,
}

pub(crate) struct Epoll {
    channel: Channel,
    interests: RefCell<BTreeMap<Key, Interest>>,
    queue: RefCell<VecDeque<Key>>,
}

/// Who watches each channel.
#[derive(Default)]
pub(crate) struct Watchers(BTreeMap<Channel, Vec<(Weak<Epoll>, Key)>>);

impl Watchers {
    /// Queues the files of a channel where these events are wanted. Returns the channels of those instances.
    pub(crate) fn notify(&self, channel: Channel, events: u32) -> Vec<Channel> {
        let watchers = self.0.get(&channel).into_iter().flatten();
        let queued =
            watchers.filter_map(|(epoll, key)| epoll.upgrade().filter(|epoll| epoll.enqueue(*key, events)));
        queued.map(|epoll| epoll.channel).collect()
    }

    fn remove(&mut self, channel: Channel, is_gone: impl Fn(&Weak<Epoll>, Key) -> bool) {
        let Some(watchers) = self.0.get_mut(&channel) else { return };
        for (epoll, key) in watchers.extract_if(.., |(epoll, key)| is_gone(epoll, *key)) {
            if let Some(epoll) = epoll.upgrade() {
                epoll.interests.borrow_mut().remove(&key);
                epoll.queue.borrow_mut().retain(|queued| *queued != key);
            }
        }
        if watchers.is_empty() {
            self.0.remove(&channel);
        }
    }

    /// An open file description is gone.
    pub(crate) fn forget(&mut self, channel: Channel, file: u64) {
        self.remove(channel, |_, key| key.1 == file);
    }
}

impl Epoll {
    pub(crate) fn new(channel: Channel) -> Self {
        Self { channel, interests: RefCell::default(), queue: RefCell::default() }
    }

    pub(crate) fn of(file: &OpenFile) -> Result<Rc<Self>, Errno> {
        (Rc::clone(&file.object) as Rc<dyn Any>).downcast().map_err(|_| Errno::INVAL)
    }

    fn enqueue(&self, key: Key, events: u32) -> bool {
        let mut interests = self.interests.borrow_mut();
        let Some(interest) = interests.get_mut(&key).filter(|interest| interest.events & events != 0) else {
            return false;
        };
        if !std::mem::replace(&mut interest.is_queued, true) {
            self.queue.borrow_mut().push_back(key);
        }
        true
    }

    /// Whether it is `other`, or watches that by any detour.
    fn reaches(&self, other: &Self) -> bool {
        let interests = self.interests.borrow();
        let mut files = interests.values().filter_map(|interest| interest.file.upgrade());
        self.channel == other.channel
            || files.any(|file| file.as_kind::<Self>().is_some_and(|inner| inner.reaches(other)))
    }

    /// The channels that it watches, each with the events that are wanted.
    pub(crate) fn watched(&self) -> Vec<(Channel, u32)> {
        self.interests.borrow().values().map(|interest| (interest.channel, interest.events)).collect()
    }

    /// `epoll_ctl`
    pub(crate) fn control(
        self: &Rc<Self>,
        k: &mut Kernel,
        operation: i32,
        fd: Fd,
        file: &Rc<OpenFile>,
        event: EpollEvent,
    ) -> Result<(), Errno> {
        let (key, channel) = ((fd, file.id), file.object.channel(k).ok_or(Errno::PERM)?);
        require(channel != self.channel, Errno::INVAL)?;
        let known = self.interests.borrow().get(&key).map(|interest| (interest.channel, interest.is_queued));
        let (channel, is_queued) = match (operation, known) {
            (libc::EPOLL_CTL_ADD, None) => {
                require(!file.as_kind::<Self>().is_some_and(|inner| inner.reaches(self)), Errno::LOOP)?;
                k.files.watchers.0.entry(channel).or_default().push((Rc::downgrade(self), key));
                (channel, false)
            }
            (libc::EPOLL_CTL_MOD, Some(known)) => known,
            (libc::EPOLL_CTL_DEL, Some((channel, _))) => {
                k.files
                    .watchers
                    .remove(channel, |epoll, theirs| epoll.as_ptr() == Rc::as_ptr(self) && theirs == key);
                return Ok(());
            }
            (libc::EPOLL_CTL_ADD, Some(_)) => return Err(Errno::EXIST),
            (libc::EPOLL_CTL_MOD | libc::EPOLL_CTL_DEL, None) => return Err(Errno::NOENT),
            _ => return Err(Errno::INVAL),
        };
        let interest = Interest {
            file: Rc::downgrade(file),
            channel,
            events: event.events | ERR | HUP,
            data: event.data,
            is_queued,
        };
        self.interests.borrow_mut().insert(key, interest);
        if self.enqueue(key, file.object.poll(k)) {
            k.notify(self.channel, IN);
        }
        Ok(())
    }

    fn ready(&self, k: &Kernel, key: Key) -> u32 {
        let interests = self.interests.borrow();
        let Some(Interest { file, events, .. }) = interests.get(&key) else { return 0 };
        file.upgrade().map_or(0, |file| file.object.poll(k) & events)
    }

    /// Takes at most so many events.
    pub(crate) fn collect(&self, k: &Kernel, most: usize) -> Vec<EpollEvent> {
        let mut found = Vec::new();
        let queued = self.queue.borrow().len();
        for _ in 0..queued {
            let Some(key) = self.queue.borrow_mut().pop_front_if(|_| found.len() < most) else { break };
            let events = self.ready(k, key);
            let mut interests = self.interests.borrow_mut();
            let Some(interest) = interests.get_mut(&key) else { continue };
            // What is level-triggered is looked at again next time.
            interest.is_queued = events != 0 && interest.events & (EDGE_TRIGGERED | ONE_SHOT) == 0;
            self.queue.borrow_mut().extend(interest.is_queued.then_some(key));
            if events != 0 {
                found.push(EpollEvent { events, data: interest.data });
                interest.events = when(interest.events & ONE_SHOT == 0, interest.events);
            }
        }
        found
    }
}

impl File for Epoll {
    fn style(&self) -> Style {
        Style::Messages
    }

    fn name(&self) -> String {
        "anon_inode:[eventpoll]".to_owned()
    }

    fn poll(&self, k: &Kernel) -> u32 {
        when(self.queue.borrow().iter().any(|key| self.ready(k, *key) != 0), IN)
    }

    fn channel(&self, _: &Kernel) -> Option<Channel> {
        Some(self.channel)
    }

    fn release(&self, k: &mut Kernel) {
        for interest in self.interests.take().into_values() {
            k.files.watchers.remove(interest.channel, |epoll, _| std::ptr::eq(epoll.as_ptr(), self));
        }
    }
}
