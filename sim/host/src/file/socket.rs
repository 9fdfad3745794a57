//! A [socket](crate::net) as a file.

use rustix::io::Errno;

use super::{File, OpenFile, Style};
use crate::abi::SigInfo;
use crate::kernel::{Channel, Effect, Kernel};
use crate::net::{Address, Control, Received, SocketId, Target};
use crate::observe::connections::{note_receive, note_send};
use crate::observe::recording::record;

#[derive(Clone, Copy)]
pub(crate) struct SocketFile {
    pub(crate) id: SocketId,
    pub(crate) is_stream: bool,
}

impl SocketFile {
    pub(crate) fn send(
        self,
        k: &mut Kernel,
        data: &[u8],
        target: Option<&Target>,
        control: &Control,
        flags: i32,
    ) -> Result<usize, Errno> {
        let sent = k.net.send(self.id, data, target, control);
        if sent.is_ok() {
            let to = if let Some(Target::Inet(to)) = target { Some(*to) } else { None };
            k.breakpoints.effect = Some(Effect::Sent(self.id, to));
            record(|recording| {
                note_send(recording, &k.net, self.id, data);
                let peer = to.map(Address::Inet).or_else(|| k.net.peer_address(self.id, true));
                if let (Address::Inet(own), Some(Address::Inet(peer))) = (k.net.local_address(self.id), peer)
                {
                    recording.sent.push((recording.now(), own.port(), peer));
                }
            });
        }
        if sent == Err(Errno::PIPE) && self.is_stream && flags & libc::MSG_NOSIGNAL == 0 {
            k.raise(SigInfo::of_kernel(libc::SIGPIPE));
        }
        sent
    }
}

impl Kernel {
    /// The current thread reads from a socket.
    pub(crate) fn receive(&mut self, id: SocketId, room: usize, peeks: bool) -> Result<Received, Errno> {
        let result = self.net.receive(id, room, peeks);
        note_receive(self, id, &result);
        result
    }
}

impl File for SocketFile {
    fn style(&self) -> Style {
        if self.is_stream { Style::Stream } else { Style::Messages }
    }

    fn name(&self) -> String {
        format!("socket:[{}]", self.id.0)
    }

    fn read(&self, k: &mut Kernel, _: &OpenFile, room: usize, _: Option<u64>) -> Result<Vec<u8>, Errno> {
        k.receive(self.id, room, false).map(|received| received.data)
    }

    fn write(&self, k: &mut Kernel, _: &OpenFile, data: &[u8], _: Option<u64>) -> Result<usize, Errno> {
        let control = Control::of(k.ucred());
        self.send(k, data, None, &control, 0)
    }

    fn poll(&self, k: &Kernel) -> u32 {
        k.net.poll(self.id)
    }

    fn channel(&self, _: &Kernel) -> Option<Channel> {
        Some(Channel::Socket(self.id))
    }

    fn unread(&self, k: &Kernel) -> Option<usize> {
        Some(k.net.unread(self.id))
    }

    fn identity(&self) -> (u32, u64) {
        (libc::S_IFSOCK, self.id.0)
    }

    fn release(&self, k: &mut Kernel) {
        k.net.close(self.id);
    }
}
