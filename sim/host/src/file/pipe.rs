//! Pipes and FIFOs.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::rc::Rc;

use rustix::io::Errno;

use super::{File, OpenFile, Style};
use crate::abi::{ANY, ERR, HUP, IN, OUT, SigInfo, require, when};
use crate::fs::Pin;
use crate::kernel::{Channel, Kernel, Place};

/// `PIPE_BUF`: so much is written whole or not at all.
const ATOMIC: usize = 4096;

/// One side of a pipe.
#[derive(Default)]
pub(crate) struct Side {
    pub(crate) open: Cell<u32>,
    /// How often it has been opened.
    pub(crate) openings: Cell<u64>,
}

pub(crate) struct Pipe {
    id: u64,
    bytes: RefCell<VecDeque<u8>>,
    pub(crate) capacity: Cell<usize>,
    pub(crate) readers: Side,
    pub(crate) writers: Side,
}

impl Pipe {
    pub(crate) fn new(k: &mut Kernel) -> Rc<Self> {
        let (readers, writers) = Default::default();
        Rc::new(Self {
            id: k.files.new_id(),
            bytes: RefCell::default(),
            capacity: Cell::new(65_536),
            readers,
            writers,
        })
    }

    pub(crate) const fn channel(&self) -> Channel {
        Channel::Object(self.id)
    }

    pub(crate) fn length(&self) -> usize {
        self.bytes.borrow().len()
    }

    pub(crate) fn room(&self) -> usize {
        self.capacity.get() - self.length()
    }

    pub(crate) fn peek(&self, room: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = self.bytes.borrow_mut();
        require(!bytes.is_empty() || self.writers.open.get() == 0, Errno::AGAIN)?;
        let count = room.min(bytes.len());
        Ok(bytes.make_contiguous()[..count].to_vec())
    }

    pub(crate) fn consume(&self, k: &mut Kernel, count: usize) {
        let was_full = self.room() < ATOMIC;
        self.bytes.borrow_mut().drain(..count);
        if was_full {
            k.notify(self.channel(), OUT);
        }
    }
}

pub(crate) struct PipeEnd {
    pub(crate) pipe: Rc<Pipe>,
    reads: bool,
    writes: bool,
    /// Of a FIFO.
    place: Option<(Place, Pin)>,
    /// A FIFO that was opened without a writer hangs up only after one has come.
    writers_before: Option<u64>,
}

impl PipeEnd {
    pub(crate) fn open(
        k: &mut Kernel,
        pipe: &Rc<Pipe>,
        flags: i32,
        place: Option<(Place, Pin)>,
    ) -> Rc<OpenFile> {
        let (reads, writes) =
            (flags & libc::O_ACCMODE != libc::O_WRONLY, flags & libc::O_ACCMODE != libc::O_RDONLY);
        let writers_before = (pipe.writers.open.get() == 0).then(|| pipe.writers.openings.get());
        let end = Self { pipe: Rc::clone(pipe), reads, writes, place, writers_before };
        for side in end.sides() {
            side.open.update(|open| open + 1);
            side.openings.update(|openings| openings + 1);
        }
        k.notify(pipe.channel(), ANY);
        k.files.open(Rc::new(end), flags)
    }

    fn sides(&self) -> impl Iterator<Item = &Side> {
        [self.reads.then_some(&self.pipe.readers), self.writes.then_some(&self.pipe.writers)]
            .into_iter()
            .flatten()
    }
}

impl File for PipeEnd {
    fn style(&self) -> Style {
        Style::Stream
    }

    fn name(&self) -> String {
        format!("pipe:[{}]", self.pipe.id)
    }

    fn read(&self, k: &mut Kernel, _: &OpenFile, room: usize, _: Option<u64>) -> Result<Vec<u8>, Errno> {
        let bytes = self.pipe.peek(room)?;
        self.pipe.consume(k, bytes.len());
        Ok(bytes)
    }

    fn write(&self, k: &mut Kernel, _: &OpenFile, data: &[u8], _: Option<u64>) -> Result<usize, Errno> {
        if self.pipe.readers.open.get() == 0 {
            k.raise(SigInfo::of_kernel(libc::SIGPIPE));
            return Err(Errno::PIPE);
        }
        let room = self.pipe.room();
        require(room >= data.len().min(ATOMIC), Errno::AGAIN)?;
        let count = data.len().min(room);
        self.pipe.bytes.borrow_mut().extend(&data[..count]);
        k.notify(self.pipe.channel(), IN);
        Ok(count)
    }

    fn poll(&self, _: &Kernel) -> u32 {
        let Pipe { readers, writers, .. } = &*self.pipe;
        let has_hung_up = writers.open.get() == 0 && self.writers_before != Some(writers.openings.get());
        when(self.reads, when(self.pipe.length() > 0, IN) | when(has_hung_up, HUP))
            | when(self.writes, when(self.pipe.room() >= ATOMIC, OUT) | when(readers.open.get() == 0, ERR))
    }

    fn channel(&self, _: &Kernel) -> Option<Channel> {
        Some(self.pipe.channel())
    }

    fn unread(&self, _: &Kernel) -> Option<usize> {
        Some(self.pipe.length())
    }

    fn place(&self) -> Option<Place> {
        self.place.as_ref().map(|(place, _)| place.clone())
    }

    fn identity(&self) -> (u32, u64) {
        (libc::S_IFIFO, self.pipe.id)
    }

    fn release(&self, k: &mut Kernel) {
        self.sides().for_each(|side| side.open.update(|open| open - 1));
        if self.sides().any(|side| side.open.get() == 0) {
            k.notify(self.pipe.channel(), ANY);
        }
    }
}
