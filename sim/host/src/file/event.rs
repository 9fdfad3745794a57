//! Files that exist to be waited for: `eventfd`, `timerfd`, `signalfd` and `pidfd`.

use std::cell::Cell;

use rustix::io::Errno;
use zerocopy::IntoBytes;

use super::{File, OpenFile, Style};
use crate::abi::{IN, OUT, Pid, SigInfo, require, when};
use crate::kernel::{Channel, Kernel, TimerId};

pub(crate) struct EventFd {
    pub(crate) channel: Channel,
    pub(crate) count: Cell<u64>,
    pub(crate) is_semaphore: bool,
}

impl File for EventFd {
    fn style(&self) -> Style {
        Style::Messages
    }

    fn name(&self) -> String {
        "anon_inode:[eventfd]".to_owned()
    }

    fn read(&self, k: &mut Kernel, _: &OpenFile, room: usize, _: Option<u64>) -> Result<Vec<u8>, Errno> {
        require(room >= 8, Errno::INVAL)?;
        require(self.count.get() > 0, Errno::AGAIN)?;
        let taken = if self.is_semaphore { 1 } else { self.count.get() };
        self.count.update(|count| count - taken);
        k.notify(self.channel, OUT);
        Ok(taken.to_le_bytes().to_vec())
    }

    fn write(&self, k: &mut Kernel, _: &OpenFile, data: &[u8], _: Option<u64>) -> Result<usize, Errno> {
        let added = u64::from_le_bytes(*data.first_chunk().ok_or(Errno::INVAL)?);
        require(added != u64::MAX, Errno::INVAL)?;
        self.count
            .set(self.count.get().checked_add(added).filter(|sum| *sum < u64::MAX).ok_or(Errno::AGAIN)?);
        k.notify(self.channel, IN);
        Ok(8)
    }

    fn poll(&self, _: &Kernel) -> u32 {
        when(self.count.get() > 0, IN) | when(self.count.get() < u64::MAX - 1, OUT)
    }

    fn channel(&self, _: &Kernel) -> Option<Channel> {
        Some(self.channel)
    }
}

pub(crate) struct TimerFd(pub(crate) TimerId);

impl File for TimerFd {
    fn style(&self) -> Style {
        Style::Messages
    }

    fn name(&self) -> String {
        "anon_inode:[timerfd]".to_owned()
    }

    fn read(&self, k: &mut Kernel, _: &OpenFile, room: usize, _: Option<u64>) -> Result<Vec<u8>, Errno> {
        require(room >= 8, Errno::INVAL)?;
        Ok(k.take_expirations(self.0)?.to_le_bytes().to_vec())
    }

    fn poll(&self, k: &Kernel) -> u32 {
        when(k.timers.has_expired(self.0), IN)
    }

    fn channel(&self, _: &Kernel) -> Option<Channel> {
        Some(Channel::Timer(self.0))
    }

    fn release(&self, k: &mut Kernel) {
        k.timers.delete(self.0);
    }
}

/// Reads the signals of whoever calls, not of whoever made it.
pub(crate) struct SignalFd(pub(crate) Cell<u64>);

/// `struct signalfd_siginfo`
fn signalfd_siginfo(info: &SigInfo) -> [u32; 32] {
    let ([sender, value], mut words) =
        ([info.fields[0], info.fields[1]].map(|field| [field as u32, (field >> 32) as u32]), [0; 32]);
    words[..3].copy_from_slice(&[info.signal, info.errno, info.code].map(i32::cast_unsigned));
    // A timer has its identifier and its overruns where others have a process and a user.
    (
        words[if info.code == libc::SI_TIMER { 6 } else { 3 }],
        words[if info.code == libc::SI_TIMER { 8 } else { 4 }],
    ) = sender.into();
    if info.signal == libc::SIGCHLD && info.code > 0 {
        words[10] = value[0];
    } else {
        words[11..14].copy_from_slice(&[value[0], value[0], value[1]]);
    }
    words
}

impl File for SignalFd {
    fn style(&self) -> Style {
        Style::Messages
    }

    fn name(&self) -> String {
        "anon_inode:[signalfd]".to_owned()
    }

    fn read(&self, k: &mut Kernel, _: &OpenFile, room: usize, _: Option<u64>) -> Result<Vec<u8>, Errno> {
        let most = room / size_of::<SigInfo>();
        require(most > 0, Errno::INVAL)?;
        let infos: Vec<_> = std::iter::from_fn(|| k.take_signal(self.0.get()))
            .take(most)
            .map(|info| signalfd_siginfo(&info))
            .collect();
        require(!infos.is_empty(), Errno::AGAIN).map(|()| infos.as_bytes().to_vec())
    }

    fn poll(&self, k: &Kernel) -> u32 {
        when(k.pending_signals() & self.0.get() != 0, IN)
    }

    fn channel(&self, k: &Kernel) -> Option<Channel> {
        Some(Channel::Signals(k.current.pid))
    }
}

pub(crate) struct PidFd(pub(crate) Pid);

impl File for PidFd {
    fn style(&self) -> Style {
        Style::Messages
    }

    fn name(&self) -> String {
        "anon_inode:[pidfd]".to_owned()
    }

    fn poll(&self, k: &Kernel) -> u32 {
        when(k.processes.get(&self.0).is_none_or(|process| process.is_zombie()), IN)
    }

    fn channel(&self, _: &Kernel) -> Option<Channel> {
        Some(Channel::Exit(self.0))
    }
}
