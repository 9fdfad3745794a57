//! System calls: [one table](table) of their arguments, handlers and support, from which the reference page and the [trace] follow.
//!
//! No call, flag or option succeeds without its effect, unless its row says why no program can tell.

mod attributes;
mod capabilities;
pub(crate) mod compare;
mod descriptors;
mod io;
mod ipc;
mod memory;
mod messages;
mod names;
mod poll;
mod process;
mod settings;
mod signals;
mod sockets;
mod table;
mod time;
pub(crate) mod trace;

use std::sync::OnceLock;

use rustix::io::Errno;

use self::trace::Show;
use crate::kernel::capabilities::Capability;
use crate::kernel::{Kernel, SysResult};

/// How far a call is simulated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Support {
    /// As on Linux.
    Full,
    /// With what differs from Linux, or is refused.
    Partial(&'static str),
    /// It succeeds and does nothing; with why no program can tell.
    Inert(&'static str),
    /// `EPERM`, as for any ordinary user. Root is refused.
    Privileged,
    /// `ENOSYS`, as on an older Linux. Every library that tries it knows another way.
    Absent,
    /// `ENOSYS`. Programs probe for it and most do without, so the story names it only if one gives up.
    Optional,
    /// `ENOSYS`, and the story says so.
    Refused,
}

/// A row of the table.
pub struct Syscall {
    /// Its number on x86-64.
    pub number: i64,
    /// With `SYS_` in front.
    constant: &'static str,
    args: &'static [Show],
    /// How far it is simulated.
    pub support: Support,
    handler: Option<fn(&mut Kernel, [u64; 6]) -> SysResult>,
}

impl Syscall {
    /// The name of its manual page.
    pub fn name(&self) -> &'static str {
        &self.constant["SYS_".len()..]
    }
}

/// All rows of the table.
pub fn all() -> impl Iterator<Item = &'static Syscall> {
    table::PARTS.iter().copied().flatten()
}

fn find(number: u64) -> Option<&'static Syscall> {
    static BY_NUMBER: OnceLock<Vec<Option<&'static Syscall>>> = OnceLock::new();
    let by_number =
        BY_NUMBER.get_or_init(|| (0..512).map(|number| all().find(|call| call.number == number)).collect());
    *by_number.get(number as usize)?
}

pub(crate) fn name(number: u64) -> &'static str {
    find(number).map_or("an unknown call", Syscall::name)
}

/// Whether a call does nothing but look at a clock or let others run.
pub(crate) const fn only_looks(number: u64) -> bool {
    use libc::{SYS_clock_gettime, SYS_getrusage, SYS_gettimeofday, SYS_sched_yield, SYS_time, SYS_times};
    #[expect(non_upper_case_globals, reason = "Linux's names")]
    {
        matches!(
            number.cast_signed(),
            SYS_clock_gettime | SYS_gettimeofday | SYS_time | SYS_times | SYS_getrusage | SYS_sched_yield
        )
    }
}

/// Whether a call shows that a program has got over what it was refused: nobody does this only to give up.
pub(crate) fn is_work(number: u64) -> bool {
    use libc::{SYS_fallocate, SYS_fdatasync, SYS_fsync, SYS_listen, SYS_pwrite64};
    [SYS_listen, SYS_pwrite64, SYS_fallocate, SYS_fsync, SYS_fdatasync].contains(&number.cast_signed())
}

/// Carries out the call of the current thread.
pub(crate) fn dispatch(k: &mut Kernel) -> SysResult {
    if k.trace.is_some() { trace::traced(k, carry_out) } else { carry_out(k) }
}

fn carry_out(k: &mut Kernel) -> SysResult {
    let request = k.call.request;
    let Some(call) = find(request.number) else {
        return Err(k.refuse(&format!("calls system call {}", request.number.cast_signed()), Errno::NOSYS));
    };
    match (call.handler, call.support) {
        (Some(handler), _) => handler(k, request.args),
        (None, Support::Privileged) if !k.credentials().can(Capability::SYS_ADMIN) => Err(Errno::PERM.into()),
        (None, Support::Privileged) => Err(k.refuse(&format!("calls {}", call.name()), Errno::PERM)),
        (None, Support::Absent) => Err(Errno::NOSYS.into()),
        (None, Support::Optional) => {
            k.note_refusal(format!("calls {}, which is not simulated", call.name()), false);
            if let Some(refusal) = &mut k.process_mut().refused {
                refusal.falls_back_to_epoll = request.number.cast_signed() == libc::SYS_io_uring_setup;
            }
            Err(Errno::NOSYS.into())
        }
        (None, _) => Err(k.refuse(&format!("calls {}", call.name()), Errno::NOSYS)),
    }
}

/// The value of a call that has none.
fn done(result: Result<(), Errno>) -> SysResult {
    result.map(|()| 0).map_err(Into::into)
}
