//! One simulation at a time in a process: so every run of a seed finds the same addresses free, and programs that depend on theirs
//! repeat. `parking_lot` for example decides by the address of a lock who gets it next.
//!
//! Campaigns play on all cores nevertheless, in processes of their own. These also end with what a program may have broken.

use std::io::{PipeReader, Read, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use firedrill::stop::SharedMemory;
use rustix::thread::futex;

const FREE: u32 = 0;
const TAKEN: u32 = 1;

/// A bare futex, because a forked copy releases the lock without having its guard.
static LOCK: AtomicU32 = AtomicU32::new(FREE);

/// Held by the only simulation of this process.
pub(crate) struct Alone;

impl Alone {
    /// Waits until nobody else has it.
    pub(crate) fn wait() -> Self {
        while LOCK.swap(TAKEN, Ordering::Acquire) == TAKEN {
            // It fails if the lock has become free meanwhile, or after a signal.
            let _ = futex::wait(&LOCK, futex::Flags::PRIVATE, TAKEN, None);
        }
        Self
    }
}

impl Drop for Alone {
    fn drop(&mut self) {
        LOCK.store(FREE, Ordering::Release);
        futex::wake(&LOCK, futex::Flags::PRIVATE, 1).expect("the address is valid");
    }
}

/// Does some work in a copy of this process, and gives back what it says; nothing if the copy ended early.
pub(crate) fn apart(work: &mut (dyn FnMut() -> Vec<u8> + Send)) -> Vec<u8> {
    // While we are alone nobody else holds what the copy needs: it has no other thread to give it back.
    let alone = Alone::wait();
    let copy = Copy::start(&mut || {
        // The copy is alone by nature.
        drop(Alone);
        // Never on a new thread: glibc would give it the stack of one that the copy lacks, from which `work` may borrow.
        Some(work())
    });
    drop(alone);
    copy.said()
}

/// The same while a simulation is under way on this thread, which is [`Alone`]. The copy has all its memory: a snapshot.
pub(crate) fn in_a_copy(work: &mut dyn FnMut() -> Vec<u8>) -> Vec<u8> {
    let copy = Copy::start(&mut || {
        let _runner = super::runner::Runner::new();
        Some(work())
    });
    copy.said()
}

/// A copy of this process that does some work.
struct Copy {
    process: libc::pid_t,
    says: PipeReader,
}

impl Copy {
    /// Starts it. Who calls this is [`Alone`].
    fn start(work: &mut dyn FnMut() -> Option<Vec<u8>>) -> Self {
        let (says, mut writer) = std::io::pipe().expect("a process can have a pipe");
        let original = std::process::id();
        // SAFETY: the copy touches nothing that another thread may have locked, and never returns from here.
        let process = unsafe { libc::fork() };
        assert_ne!(process, -1, "no process can be started: {}", std::io::Error::last_os_error());
        if process == 0 {
            // Ctrl-C reaches this copy too, which has no thread to handle it.
            // SAFETY: the default ends the copy.
            unsafe { libc::signal(libc::SIGINT, libc::SIG_DFL) };
            // It ends with the thread that waits for it, also if that is gone already.
            let is_wanted =
                rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL)).is_ok()
                    && std::os::unix::process::parent_id() == original;
            let said = is_wanted.then(|| catch_unwind(AssertUnwindSafe(work)).ok()).flatten().flatten();
            let is_written = said.is_some_and(|said| writer.write_all(&said).is_ok());
            // SAFETY: it ends the copy at once, without what the original does at its end.
            unsafe { libc::_exit(i32::from(!is_written)) };
        }
        Self { process, says }
    }

    /// Waits for its end. What it said; nothing if it ended early.
    fn said(mut self) -> Vec<u8> {
        let mut said = Vec::new();
        // What is missing is noticed by who reads it.
        let _ = self.says.read_to_end(&mut said);
        // SAFETY: it waits for the copy, and reads nothing.
        unsafe { libc::waitpid(self.process, std::ptr::null_mut(), 0) };
        said
    }
}

/// A page that copies of this process share with it. Its first byte is a flag.
#[derive(Debug)]
pub(crate) struct SharedPage(usize);

impl SharedPage {
    pub(crate) fn new() -> Option<Self> {
        let prot = libc::PROT_READ | libc::PROT_WRITE;
        // SAFETY: the kernel chooses a free address.
        let page = unsafe {
            libc::mmap(std::ptr::null_mut(), 1, prot, libc::MAP_SHARED | libc::MAP_ANONYMOUS, -1, 0)
        };
        (page != libc::MAP_FAILED).then(|| Self(page.expose_provenance()))
    }
}

impl SharedMemory for SharedPage {
    fn get(&self) -> &AtomicBool {
        // SAFETY: the page starts as zeros, is mapped until the drop, and is accessed only here.
        unsafe { AtomicBool::from_ptr(std::ptr::with_exposed_provenance_mut(self.0)) }
    }
}

impl Drop for SharedPage {
    fn drop(&mut self) {
        // SAFETY: no reference to the page outlives this value.
        unsafe { libc::munmap(std::ptr::with_exposed_provenance_mut(self.0), 1) };
    }
}
