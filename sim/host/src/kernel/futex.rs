//! Futexes: what locks and condition variables wait and wake with, within a process and through shared memory.

use rustix::io::Errno;

use super::{Channel, ClockId, Kernel, OnSignal, SysResult, Wait};
use crate::abi::{ANY, Addr, Tid, require, when};
use crate::mm::Identity;

const WAITERS: u32 = 1 << 31;
const OWNER_DIED: u32 = 1 << 30;
const OWNER: u32 = OWNER_DIED - 1;
const LOCK_PI2: i32 = 13;
/// `ROBUST_LIST_LIMIT`
const ROBUST_MAX: usize = 2048;

/// The arguments of `futex`.
pub(crate) struct Futex {
    pub(crate) word: Addr,
    pub(crate) operation: i32,
    pub(crate) value: u32,
    /// A timeout, or a second count.
    pub(crate) fourth: u64,
    pub(crate) other_word: Addr,
    pub(crate) third_value: u32,
}

impl Kernel {
    fn futex_channel(&self, word: Addr, is_private: bool) -> Result<Channel, Errno> {
        require(word.is_multiple_of(4), Errno::INVAL)?;
        let space = self.current.space;
        Ok(Channel::Futex(if is_private {
            Identity::Private(space, word)
        } else {
            self.memory.borrow().identity(space, word)?
        }))
    }

    /// A kernel wakes only its own threads, so two hosts cannot share a futex.
    fn claim_futex(&mut self, word: Addr) -> Result<(), Errno> {
        let region = self.memory.borrow().regions(self.current.space, word..word + 1).pop();
        let Some(file) = region.filter(|region| region.is_shared).and_then(|region| region.file) else {
            return Ok(());
        };

        self.claim_endpoint(file.pin.ino(), "a futex in")
    }

    fn wake_futex(&mut self, channel: Channel, most: u32, bits: u32) -> u64 {
        let woken: Vec<Tid> = self.scheduler.waiters(channel, bits).take(most as usize).collect();
        woken.iter().for_each(|tid| self.complete(*tid, Ok(0)));
        woken.len() as u64
    }

    pub(crate) fn futex(&mut self, call: &Futex) -> SysResult {
        let Futex { word, operation, value, fourth, other_word, third_value } = *call;
        let is_private = operation & libc::FUTEX_PRIVATE_FLAG != 0;
        let clock =
            if operation & libc::FUTEX_CLOCK_REALTIME == 0 { ClockId::Monotonic } else { ClockId::Wall };
        let channel = self.futex_channel(word, is_private)?;
        if !is_private && self.fs.volumes.is_some() {
            self.claim_futex(word)?;
        }

        // Linux wakes one when it is asked for none.
        let most = value.cast_signed().max(1).cast_unsigned();
        match operation & !(libc::FUTEX_PRIVATE_FLAG | libc::FUTEX_CLOCK_REALTIME) {
            libc::FUTEX_WAIT => {
                let timeout = self.read_timeout(fourth)?;
                self.wait_futex(word, value, Wait::on(channel, ANY, self.deadline(timeout)))
            }
            libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAKE_BITSET if third_value == 0 => Err(Errno::INVAL.into()),
            libc::FUTEX_WAIT_BITSET => {
                let wait = self.wait_until(channel, third_value, clock, fourth)?;
                self.wait_futex(word, value, wait)
            }
            libc::FUTEX_WAKE => Ok(self.wake_futex(channel, most, ANY)),
            libc::FUTEX_WAKE_BITSET => Ok(self.wake_futex(channel, most, third_value)),
            command @ (libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE) => {
                let other = self.futex_channel(other_word, is_private)?;
                require(
                    command == libc::FUTEX_REQUEUE || self.read::<u32>(word)? == third_value,
                    Errno::AGAIN,
                )?;
                let woken = self.wake_futex(channel, value, ANY);
                let moved: Vec<Tid> =
                    self.scheduler.waiters(channel, ANY).take(fourth as u32 as usize).collect();
                moved.iter().for_each(|tid| self.requeue(*tid, other));
                Ok(woken + moved.len() as u64)
            }
            libc::FUTEX_WAKE_OP => {
                let other = self.futex_channel(other_word, is_private)?;
                let wakes_other = self.change_futex(other_word, third_value)?;
                Ok(self.wake_futex(channel, most, ANY)
                    + self.wake_futex(other, when(wakes_other, (fourth as u32).max(1)), ANY))
            }
            command @ (libc::FUTEX_LOCK_PI | LOCK_PI2) => {
                let wait = self.wait_until(
                    channel,
                    ANY,
                    if command == LOCK_PI2 { clock } else { ClockId::Wall },
                    fourth,
                )?;
                self.lock_futex(word, channel, Some(wait))
            }
            libc::FUTEX_TRYLOCK_PI => self.lock_futex(word, channel, None),
            libc::FUTEX_UNLOCK_PI => {
                require(self.read::<u32>(word)? & OWNER == self.current.tid.cast_unsigned(), Errno::PERM)?;
                Ok(self.hand_futex_on(word, channel, 0).map(|()| 0)?)
            }
            command => Err(self.refuse(&format!("calls futex with the operation {command}"), Errno::NOSYS)),
        }
    }

    /// A wait until the absolute time at `timeout`, if that is not null.
    fn wait_until(
        &mut self,
        channel: Channel,
        bits: u32,
        clock: ClockId,
        timeout: Addr,
    ) -> Result<Wait, Errno> {
        let until = self.read_timeout(timeout)?.map(|time| self.clock.when(clock, time));
        let mut wait = Wait::on(channel, bits, until);
        wait.channels
            .extend((clock == ClockId::Wall && until.is_some()).then_some((Channel::WallClock, ANY)));
        Ok(wait)
    }

    /// A wake completes the call, so it is made again only for a timeout, a signal or a step of the clock.
    fn wait_futex(&mut self, word: Addr, expected: u32, wait: Wait) -> SysResult {
        let has_passed = self.has_passed(wait.until);
        require(self.call.is_retry && has_passed || self.read::<u32>(word)? == expected, Errno::AGAIN)?;
        require(!has_passed, Errno::TIMEDOUT)?;
        Err(wait.into())
    }

    /// Takes a lock with priority inheritance. There are no priorities, so only the protocol of its word matters.
    fn lock_futex(&mut self, word: Addr, channel: Channel, wait: Option<Wait>) -> SysResult {
        let (value, own) = (self.read::<u32>(word)?, self.current.tid.cast_unsigned());
        if value & OWNER == 0 {
            let has_waiters = self.scheduler.waiters(channel, ANY).next().is_some();
            self.write(word, &(own | value & OWNER_DIED | when(has_waiters, WAITERS)))?;
            return Ok(0);
        }
        require(value & OWNER != own, Errno::DEADLK)?;
        require(self.threads.contains_key(&(value & OWNER).cast_signed()), Errno::SRCH)?;
        let wait = wait.ok_or(Errno::AGAIN)?;
        require(!self.has_passed(wait.until), Errno::TIMEDOUT)?;
        self.write(word, &(value | WAITERS))?;
        // Such a lock never fails with `EINTR`, so handlers wait for it.
        Err(Wait { on_signal: OnSignal::Wait, ..wait }.into())
    }

    fn hand_futex_on(&mut self, word: Addr, channel: Channel, flags: u32) -> Result<(), Errno> {
        let next = self.scheduler.waiters(channel, ANY).next();
        self.write(word, &(flags | next.map_or(0, |tid| tid.cast_unsigned() | WAITERS)))?;
        next.into_iter().for_each(|tid| self.complete(tid, Ok(0)));
        Ok(())
    }

    /// The second half of `FUTEX_WAKE_OP`: changes a word, and says whether what it was meets a condition.
    fn change_futex(&mut self, word: Addr, encoded: u32) -> Result<bool, Errno> {
        let signed = |bits: u32| (bits << 20).cast_signed() >> 20;
        let (argument, limit) = (signed(encoded >> 12), signed(encoded));
        let argument = if encoded >> 31 == 1 { 1 << (argument & 31) } else { argument };
        let old: i32 = self.read(word)?;
        let results = [argument, old.wrapping_add(argument), old | argument, old & !argument, old ^ argument];
        self.write(word, results.get((encoded >> 28 & 7) as usize).ok_or(Errno::NOSYS)?)?;
        let conditions = [old == limit, old != limit, old < limit, old <= limit, old > limit, old >= limit];
        conditions.get((encoded >> 24 & 15) as usize).copied().ok_or(Errno::NOSYS)
    }

    /// A thread of the current process ends: its robust locks are marked, and who joins it is woken.
    pub(super) fn release_futexes(&mut self, tid: Tid) {
        let Some(thread) = self.threads.get_mut(&tid) else { return };
        let (list, cleared) =
            (std::mem::take(&mut thread.robust_list), std::mem::take(&mut thread.clear_child_tid));
        // As on Linux, what cannot be read or written is skipped.
        if let Ok(Some([mut entry, offset, pending])) = self.read_optional::<[u64; 3]>(list) {
            for _ in 0..ROBUST_MAX {
                let Some(next) = self.read::<u64>(entry & !1).ok().filter(|_| entry & !1 != list) else {
                    break;
                };
                let _ = self.abandon_futex(tid, entry, offset);
                entry = next;
            }
            if pending != 0 {
                let _ = self.abandon_futex(tid, pending, offset);
            }
        }
        if cleared != 0
            && self.write(cleared, &0_u32).is_ok()
            && let Ok(channel) = self.futex_channel(cleared, false)
        {
            self.wake_futex(channel, 1, ANY);
        }
    }

    /// The lowest bit of an entry marks a lock with priority inheritance.
    fn abandon_futex(&mut self, tid: Tid, entry: Addr, offset: u64) -> Result<(), Errno> {
        let word = (entry & !1).wrapping_add(offset);
        let (value, channel) = (self.read::<u32>(word)?, self.futex_channel(word, false)?);
        if value & OWNER != tid.cast_unsigned() {
            return Ok(());
        }
        if entry & 1 == 1 {
            return self.hand_futex_on(word, channel, OWNER_DIED);
        }
        self.write(word, &(value & WAITERS | OWNER_DIED))?;
        self.wake_futex(channel, 1, ANY);
        Ok(())
    }
}
