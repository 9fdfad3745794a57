//! The calls of one host, as its sockets, files and barriers make them.

use std::any::TypeId;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::ops::Range;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use firedrill::scenario::Operation;
use firedrill_world::crash::Moment;
use firedrill_world::{DiskHealth, HostIx, Rng};

use super::disk::{Disk, Inode};
use super::{Ailment, End, Hold, ResetSignal, RunIo, State};
use crate::logs;

/// How long after an error of its disk a host may give up. Any later failure is its own.
const GIVES_UP_WITHIN: Duration = Duration::from_secs(1);
/// These numbers are the same on Linux and macOS.
const EIO: i32 = 5;
const ENOSPC: i32 = 28;

/// One host of a run.
#[derive(Clone)]
pub(crate) struct HostIo {
    run: RunIo,
    host: HostIx,
}

impl fmt::Debug for HostIo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.host.fmt(f)
    }
}

impl HostIo {
    /// The host whose turn it is on this thread. `None` outside of a drill.
    pub(crate) fn current() -> Option<Self> {
        Some(Self { run: RunIo::current()?, host: HostIx(logs::host()?) })
    }

    /// Pending while the host is held or has ended.
    pub(crate) fn poll_ready(&self, context: &Context<'_>) -> Poll<()> {
        let mut state = self.run.state();
        let host = state.host(self.host);
        if host.hold == Hold::None && host.end.is_none() {
            return Poll::Ready(());
        }

        state.wake_in_next_tick(context.waker());
        Poll::Pending
    }

    /// The same for a call that changes the disk, which also waits while that is stalled.
    pub(crate) fn poll_disk(&self, context: &Context<'_>) -> Poll<()> {
        std::task::ready!(self.poll_ready(context));

        let mut state = self.run.state();
        let (DiskHealth::Dead, fault) = state.host(self.host).health else { return Poll::Ready(()) };
        state.mark(fault);
        state.wake_in_next_tick(context.waker());
        Poll::Pending
    }

    /// Tells the run of a call. Returns whether the host has hit a breakpoint, and is held.
    pub(crate) fn report(&self, operation: Operation, object: impl FnOnce() -> String) -> bool {
        let watch = self.run.state().host(self.host).role.as_ref().map(|role| role.watch.clone());
        let Some(watch) = watch.filter(|watch| watch.wants(operation)) else { return false };
        let object = object();

        let mut state = self.run.state();
        if !watch.report(state.now, operation, object, String::new) {
            return false;
        }

        let host = state.host(self.host);
        let power_losses = host.role.as_ref().map_or(&[][..], |role| &role.power_losses);
        let loses_power = watch.hit_steps().iter().any(|step| power_losses.contains(step));
        state.hold(self.host, if loses_power { Hold::UntilPowerLoss } else { Hold::UntilNextTick });
        true
    }

    /// Returns whether the task has to be suspended at this barrier.
    pub(crate) fn reach_barrier(&self, event_type: TypeId, name: impl FnOnce() -> String) -> bool {
        let is_hit = self.report(Operation::Barrier, name);

        let mut state = self.run.state();
        if is_hit {
            state.at_barriers.push((self.host, event_type));
        } else {
            state.past_barriers.insert(self.host);
        }
        is_hit
    }

    pub(crate) fn has(&self, ailment: Ailment) -> bool {
        self.run.state().host(self.host).fault_of(ailment).is_some()
    }

    /// Lets `draw` decide what a fault does to a call, if the host has that fault. A result counts as its effect.
    pub(crate) fn strike<T>(&self, ailment: Ailment, draw: impl FnOnce(&mut Rng) -> Option<T>) -> Option<T> {
        let mut state = self.run.state();
        let fault = state.host(self.host).fault_of(ailment)?;

        let effect = draw(&mut state.rng)?;
        state.mark(Some(fault));
        Some(effect)
    }

    /// Makes a call that cannot fail by a fault of the disk.
    pub(crate) fn on_disk<T>(&self, call: impl FnOnce(&mut Disk) -> io::Result<T>) -> io::Result<T> {
        call(self.powered_disk(&mut self.run.state())?)
    }

    /// Fails if the disk is full. Call it before a change that needs space.
    pub(crate) fn allocate(&self) -> io::Result<()> {
        let mut state = self.run.state();
        let (DiskHealth::Full(_), fault) = state.host(self.host).health else { return Ok(()) };

        state.mark(fault);
        Err(self.disk_error(&mut state, ENOSPC))
    }

    /// Returns the offset up to which a write may extend a file. On a full disk, the first such write can still fill the file's last block.
    pub(crate) fn allocate_until(&self, inode: Inode, growth: Range<u64>) -> io::Result<u64> {
        let mut state = self.run.state();
        let (DiskHealth::Full(_), fault) = state.host(self.host).health else { return Ok(growth.end) };
        state.mark(fault);

        let unit = state.medium.append_unit;
        let boundaries = growth.start / unit + 1..growth.end.div_ceil(unit);
        if boundaries.is_empty() || !state.host(self.host).filled.insert(inode) {
            return Err(self.disk_error(&mut state, ENOSPC));
        }
        Ok(state.rng.between(boundaries.start, boundaries.end - 1) * unit)
    }

    /// The program learns only now of an error that its disk had earlier, and may give up as if it were new.
    pub(crate) fn deliver_late(&self, error: io::Error) -> io::Error {
        if error.kind() == io::ErrorKind::StorageFull {
            self.disk_error(&mut self.run.state(), ENOSPC);
        }
        error
    }

    /// Makes one end of a connection known to the verb `reset`.
    pub(crate) fn add_connection(&self, local: SocketAddr, peer: SocketAddr) -> Arc<ResetSignal> {
        self.run.state().connections.add(self.host, local, peer)
    }

    /// How long a sync takes.
    pub(crate) fn sync_latency(&self) -> Duration {
        let mut state = self.run.state();
        let (health, fault) = state.host(self.host).health;

        let latency = match health {
            DiskHealth::Answers(latency) | DiskHealth::Full(latency) | DiskHealth::Unsynced(latency) => {
                latency
            }
            DiskHealth::Dead => Duration::ZERO,
        };
        state.mark(fault.filter(|_| !latency.is_zero()));
        latency
    }

    pub(crate) fn sync(&self, inode: Inode, began: Moment) -> io::Result<()> {
        let mut state = self.run.state();
        self.powered_disk(&mut state)?;
        let host = state.host(self.host);

        if let Some(fault) = host.fault_of(Ailment::FailsSyncs) {
            host.disk.fail_sync(inode, began);
            state.mark(Some(fault));
            return Err(self.disk_error(&mut state, EIO));
        }

        host.disk_error_at = None;
        if let (DiskHealth::Unsynced(_), fault) = host.health {
            state.mark(fault);
        } else {
            host.disk.sync(inode, began);
        }
        Ok(())
    }

    /// Whether a fault excuses a panic or an error of the host. Its process then counts as dead, as if it had aborted.
    pub(crate) fn gives_up(&self, how: impl FnOnce() -> String) -> bool {
        let mut state = self.run.state();
        let now = state.now;
        let host = state.host(self.host);

        let is_prompt = host.disk_error_at.is_some_and(|at| now.since(at) <= GIVES_UP_WITHIN);
        let may_restart = host.role.as_ref().is_some_and(|role| !role.is_client);
        if host.hold == Hold::UntilPowerLoss {
            host.end.get_or_insert(End::Crash);
        } else if is_prompt && may_restart && host.end.is_none() {
            drop(state);
            let end = End::GaveUp(how());
            self.run.state().end(self.host, end);
            return true;
        }
        host.end.is_some()
    }

    fn powered_disk<'s>(&self, state: &'s mut State) -> io::Result<&'s mut Disk> {
        let host = state.host(self.host);
        if host.hold == Hold::UntilPowerLoss || host.end.is_some() {
            return Err(io::Error::from_raw_os_error(EIO));
        }
        Ok(&mut host.disk)
    }

    fn disk_error(&self, state: &mut State, code: i32) -> io::Error {
        state.host(self.host).disk_error_at = Some(state.now);
        io::Error::from_raw_os_error(code)
    }
}
