//! Passes what programs write in the directory of assertions on to the drill, at once and beyond the reach of any fault.

use super::{Captured, Kernel, Outlet};
use crate::fs::{ASSERTIONS, Ino, Writer};

impl Kernel {
    /// The current thread has written to a file in that directory.
    pub(crate) fn capture_assertions(&mut self, file: Ino, at: u64, data: &[u8]) {
        self.count_output(data.len());

        let writer = Writer { pid: self.current.pid, tid: self.current.tid, file };
        let is_main_file = ASSERTIONS.rsplit('/').next().map(str::as_bytes) == Some(&self.fs[file].name);
        for record in self.fs.records.write(writer, is_main_file, at, data) {
            self.emit(Outlet::Assertions, &record.bytes);
        }
    }

    /// These writers were ended from outside, perhaps in the middle of a record.
    pub(super) fn interrupt_assertions(&mut self, is_gone: impl Fn(Writer) -> bool) {
        for record in self.fs.records.take_interrupted(is_gone) {
            let text = String::from_utf8_lossy(&record.bytes).into_owned();
            self.outbox.captured.push(Captured::InterruptedAssertion(text));
        }
    }
}
