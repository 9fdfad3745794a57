//! Reports the calls that steps can wait for, and holds the machine still where one does.

use firedrill::scenario::Operation;
use firedrill::system::CallWatch;

use super::Kernel;
use crate::fs::Ino;
use crate::net::{Address, SocketId};

/// How many words of a stack are searched for the caller.
const STACK_WORDS: u64 = 48;

/// What the current call has done.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Effect {
    File(Operation, Ino),
    /// With the address of a datagram.
    Sent(SocketId, Option<std::net::SocketAddr>),
}

#[derive(Default)]
pub(crate) struct Breakpoints {
    pub(crate) watch: Option<CallWatch>,
    /// The last one counts, so a write with `O_DSYNC` is a sync.
    pub(crate) effect: Option<Effect>,
    /// No thread runs until the next input.
    pub(crate) is_hit: bool,
}

/// glibc, its two files before 2.34, and musl.
const C_LIBRARIES: [&str; 4] = ["libc.so", "libc-2.", "libpthread-2.", "ld-musl-"];

impl Kernel {
    pub(crate) fn did(&mut self, operation: Operation, ino: Ino) {
        self.note_success(operation, ino);
        self.breakpoints.effect = Some(Effect::File(operation, ino));
    }

    /// After a call that had an effect.
    pub(super) fn report_call(&mut self, effect: Effect) -> Option<()> {
        let watch = self.breakpoints.watch.as_ref()?;
        let (operation, object) = match effect {
            Effect::File(operation, ino) if watch.wants(operation) && !self.fs[ino].is_volatile => {
                (operation, self.fs.shown_path(ino))
            }
            Effect::Sent(socket, to) if watch.wants(Operation::Answer) || watch.wants(Operation::Send) => {
                let inet = |address| if let Address::Inet(address) = address { Some(address) } else { None };
                let peer = to.or_else(|| inet(self.net.peer_address(socket, true)?));
                let peer = peer.filter(|peer| !self.net.hosts.is_own(peer.ip()))?;
                let own = inet(self.net.local_address(socket))?.port();
                match to.is_none() && self.net.listens_on(own) {
                    true => (Operation::Answer, own.to_string()),
                    false => (Operation::Send, peer.port().to_string()),
                }
            }
            Effect::File(..) | Effect::Sent(..) => return None,
        };
        self.breakpoints.is_hit |=
            watch.clone().report(operation, object, || self.call_site().unwrap_or_default());
        Some(())
    }

    /// The first return address on the stack outside the C library, as file and offset. Few binaries have frame pointers, so this is
    /// a guess; it only has to be the same for the same caller.
    fn call_site(&mut self) -> Option<String> {
        let stack = self.thread().context.stack();
        for at in (0..STACK_WORDS).map(|word| stack + word * 8) {
            let address: u64 = self.read(at).ok()?;
            let region =
                self.memory.borrow().regions(self.current.space, address..address.saturating_add(1)).pop();
            let Some(file) =
                region.filter(|region| region.prot & libc::PROT_EXEC != 0).and_then(|code| code.file)
            else {
                continue;
            };
            let name = String::from_utf8_lossy(&self.fs[file.pin.ino()].name);
            if !C_LIBRARIES.iter().any(|library| name.starts_with(library)) {
                return Some(format!("{name}+{:#x}", file.offset));
            }
        }
        None
    }
}
