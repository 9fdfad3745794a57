//! Files that can have faults inside their calls. Use them in place of `turmoil::fs`:
//!
//! ```
//! use firedrill_turmoil::fs::shim::tokio::fs; // instead of turmoil::fs::shim::tokio::fs
//! use tokio::io::AsyncWriteExt;
//!
//! async fn append(record: &[u8]) -> std::io::Result<()> {
//!     let mut journal = fs::OpenOptions::new().create(true).append(true).open("/journal").await?;
//!     journal.write_all(record).await?;
//!     // Only this reports a full disk. As in tokio, the sync would succeed without the record.
//!     journal.flush().await?;
//!     // A drill can cut the power here, and leave half of the record.
//!     journal.sync_data().await
//! }
//! # firedrill_turmoil::drill(|sim| sim.client("client", async { Ok(append(b"a").await?) })).run();
//! ```
//!
//! Each host has an empty disk of its own, which is not that of `turmoil::fs`. It needs no feature of turmoil, and ignores the options of
//! `builder.fs()`. It has no symbolic links, permissions or timestamps.

mod blocking;
mod file;
mod nonblocking;

use std::cell::RefCell;

use crate::io::HostIo;

/// The same paths as in turmoil.
pub mod shim {
    /// Stands in for `std`.
    pub mod std {
        /// Stands in for `std::fs`. A blocking call cannot wait, so a stalled or slow disk has no effect on it.
        pub mod fs {
            pub use crate::fs::blocking::*;
            pub use crate::fs::file::{File, OpenOptions};
        }
    }

    /// Stands in for `tokio`.
    pub mod tokio {
        /// Stands in for `tokio::fs`.
        pub mod fs {
            pub use crate::fs::blocking::{DirEntry, FileType, Metadata, ReadDir};
            pub use crate::fs::nonblocking::*;
        }
    }
}

thread_local! {
    /// The disk of a worker thread.
    static ENTERED: RefCell<Option<HostIo>> = const { RefCell::new(None) };
}

/// Gives another thread, such as that of `spawn_blocking`, the disk of a host. A file that is already open needs none.
#[derive(Debug, Clone)]
pub struct FsHandle(HostIo);

/// The thread has its host's disk until this is dropped.
#[derive(Debug)]
#[must_use = "the thread loses the disk when the guard is dropped"]
pub struct FsHandleGuard(Option<HostIo>);

impl FsHandle {
    /// The disk of the running host.
    ///
    /// # Panics
    /// Outside of a host or a client of a drill.
    pub fn current() -> Self {
        Self(host())
    }

    /// Makes it the disk of this thread.
    pub fn enter(&self) -> FsHandleGuard {
        FsHandleGuard(ENTERED.replace(Some(self.0.clone())))
    }
}

impl Drop for FsHandleGuard {
    fn drop(&mut self) {
        ENTERED.set(self.0.take());
    }
}

fn host() -> HostIo {
    ENTERED.with_borrow(Clone::clone).or_else(HostIo::current).expect(
        "`firedrill_turmoil::fs` has a disk only for the tasks of a drill's hosts and clients; on another thread, enter an `FsHandle`, \
         and do not replace the `tracing` subscriber in the setup",
    )
}
