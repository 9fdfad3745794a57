//! Character devices: those that keep nothing, and the console, whose lines go into the story of a drill.

use std::cell::RefCell;

use rustix::io::Errno;

use super::{File, OpenFile, Style};
use crate::abi::OUT;
use crate::fs::{Device, Pin};
use crate::kernel::{Channel, Kernel, Outlet, Place};

pub(crate) struct Special {
    pub(crate) device: Device,
    pub(crate) place: Place,
    pub(crate) _pin: Pin,
}

impl File for Special {
    fn style(&self) -> Style {
        Style::Seekable
    }

    fn read(&self, k: &mut Kernel, _: &OpenFile, room: usize, _: Option<u64>) -> Result<Vec<u8>, Errno> {
        Ok(match self.device {
            Device::Random => k.random_bytes(room),
            Device::Zero | Device::Full => vec![0; room],
            Device::Null | Device::Terminal | Device::Pseudoterminals | Device::Absent => Vec::new(),
        })
    }

    fn write(&self, _: &mut Kernel, _: &OpenFile, data: &[u8], _: Option<u64>) -> Result<usize, Errno> {
        if self.device == Device::Full { Err(Errno::NOSPC) } else { Ok(data.len()) }
    }

    fn channel(&self, _: &Kernel) -> Option<Channel> {
        (self.device == Device::Random).then_some(Channel::Never)
    }

    fn place(&self) -> Option<Place> {
        Some(self.place.clone())
    }
}

/// Standard output or standard error of a node or a job.
pub(crate) struct Console {
    pub(crate) outlet: Outlet,
    /// The unfinished line.
    line: RefCell<Vec<u8>>,
}

impl Console {
    pub(crate) fn to(outlet: Outlet) -> Self {
        Self { outlet, line: RefCell::default() }
    }

    pub(crate) fn unfinished_line(&self) -> Option<String> {
        let line = self.line.borrow();
        (!line.is_empty()).then(|| String::from_utf8_lossy(&line).into_owned())
    }
}

impl File for Console {
    fn style(&self) -> Style {
        Style::Stream
    }

    fn name(&self) -> String {
        "/dev/console".to_owned()
    }

    fn read(&self, _: &mut Kernel, _: &OpenFile, _: usize, _: Option<u64>) -> Result<Vec<u8>, Errno> {
        Ok(Vec::new())
    }

    fn write(&self, k: &mut Kernel, _: &OpenFile, data: &[u8], _: Option<u64>) -> Result<usize, Errno> {
        k.count_output(data.len());
        let mut line = self.line.borrow_mut();
        for part in data.split_inclusive(|byte| *byte == b'\n') {
            line.extend(part);
            if line.pop_if(|last| *last == b'\n').is_some() {
                k.emit(self.outlet, &std::mem::take(&mut *line));
            }
        }
        Ok(data.len())
    }

    fn poll(&self, _: &Kernel) -> u32 {
        OUT
    }

    fn channel(&self, _: &Kernel) -> Option<Channel> {
        Some(Channel::Never)
    }

    fn identity(&self) -> (u32, u64) {
        (libc::S_IFCHR, 1)
    }

    /// Last words need no end of line.
    fn release(&self, k: &mut Kernel) {
        let line = self.line.take();
        if !line.is_empty() {
            k.emit(self.outlet, &line);
        }
    }
}
