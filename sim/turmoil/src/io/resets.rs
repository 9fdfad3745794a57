//! The open connections of a run, so that a step can reset them while both hosts stay up.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::Waker;

use firedrill_world::HostIx;

/// Tells one end of a connection that it has been reset.
#[derive(Default)]
pub(crate) struct ResetSignal(Mutex<Signal>);

#[derive(Default)]
struct Signal {
    is_raised: bool,
    /// The tasks that have last tried to read and to write.
    reader: Option<Waker>,
    writer: Option<Waker>,
}

impl ResetSignal {
    fn lock(&self) -> MutexGuard<'_, Signal> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn is_raised(&self) -> bool {
        self.lock().is_raised
    }

    pub(crate) fn register_reader(&self, waker: &Waker) {
        self.lock().reader = Some(waker.clone());
    }

    pub(crate) fn register_writer(&self, waker: &Waker) {
        self.lock().writer = Some(waker.clone());
    }

    pub(super) fn raise(&self) {
        let Signal { reader, writer, .. } =
            std::mem::replace(&mut *self.lock(), Signal { is_raised: true, ..Signal::default() });
        reader.into_iter().chain(writer).for_each(Waker::wake);
    }
}

struct End {
    host: HostIx,
    local: SocketAddr,
    peer: SocketAddr,
    signal: Weak<ResetSignal>,
}

#[derive(Default)]
pub(super) struct Connections(Vec<End>);

impl Connections {
    pub(super) fn add(&mut self, host: HostIx, local: SocketAddr, peer: SocketAddr) -> Arc<ResetSignal> {
        // Closed ends are pruned only when the list would grow, so that not every connection pays for a scan.
        if self.0.len() == self.0.capacity() {
            self.0.retain(|end| end.signal.strong_count() > 0);
        }

        let signal = Arc::default();
        self.0.push(End { host, local, peer, signal: Arc::downgrade(&signal) });
        signal
    }

    /// Removes both ends of each open connection between this host and another.
    pub(super) fn take(&mut self, host: HostIx) -> Vec<Arc<ResetSignal>> {
        let is_open = |end: &End| end.signal.strong_count() > 0;
        let own =
            self.0.iter().filter(|end| end.host == host && is_open(end) && end.local.ip() != end.peer.ip());
        let routes: Vec<_> = own.flat_map(|end| [(end.local, end.peer), (end.peer, end.local)]).collect();

        let taken = self.0.extract_if(.., |end| routes.contains(&(end.local, end.peer)));
        taken.filter_map(|end| end.signal.upgrade()).collect()
    }
}
