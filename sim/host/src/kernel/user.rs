//! Copies from and to the memory of the current process. A bad address is `EFAULT`.

use rustix::io::Errno;
use zerocopy::{FromBytes, Immutable, IntoBytes};

use super::Kernel;
use crate::abi::{Addr, Iovec, Nanos, PAGE, PATH_MAX, Timespec, require};

/// `UIO_MAXIOV`
const IOVECS_MAX: u64 = 1024;

impl Kernel {
    pub(crate) fn read_into(&mut self, at: Addr, into: &mut [u8]) -> Result<(), Errno> {
        self.memory.borrow_mut().read(self.current.space, at, into, &mut self.fs)
    }

    pub(crate) fn read<T: FromBytes + IntoBytes>(&mut self, at: Addr) -> Result<T, Errno> {
        let mut value = T::new_zeroed();
        self.read_into(at, value.as_mut_bytes()).map(|()| value)
    }

    /// `None` for a null pointer.
    pub(crate) fn read_optional<T: FromBytes + IntoBytes>(&mut self, at: Addr) -> Result<Option<T>, Errno> {
        (at != 0).then(|| self.read(at)).transpose()
    }

    /// The caller limits `count`.
    pub(crate) fn read_array<T: FromBytes + IntoBytes + Immutable + Clone>(
        &mut self,
        at: Addr,
        count: usize,
    ) -> Result<Vec<T>, Errno> {
        let mut values = vec![T::new_zeroed(); count];
        self.read_into(at, values.as_mut_bytes()).map(|()| values)
    }

    pub(crate) fn write<T: IntoBytes + Immutable + ?Sized>(
        &mut self,
        at: Addr,
        value: &T,
    ) -> Result<(), Errno> {
        self.memory.borrow_mut().write(self.current.space, at, value.as_bytes(), &mut self.fs)
    }

    /// Does nothing for a null pointer.
    pub(crate) fn write_optional<T: IntoBytes + Immutable + ?Sized>(
        &mut self,
        at: Addr,
        value: &T,
    ) -> Result<(), Errno> {
        if at == 0 { Ok(()) } else { self.write(at, value) }
    }

    /// Bytes up to a zero, or the first `most`.
    pub(crate) fn read_string(&mut self, mut at: Addr, most: usize) -> Result<Vec<u8>, Errno> {
        let mut string = Vec::new();
        while string.len() < most {
            let mut chunk = [0; 128];
            // Never across a page, as the next one may not be there.
            let chunk = &mut chunk[..128.min((PAGE - at % PAGE) as usize).min(most - string.len())];
            self.read_into(at, chunk)?;
            let end = chunk.iter().position(|byte| *byte == 0);
            string.extend(&chunk[..end.unwrap_or(chunk.len())]);
            if end.is_some() {
                break;
            }
            at += chunk.len() as u64;
        }
        Ok(string)
    }

    pub(crate) fn read_path(&mut self, at: Addr) -> Result<Vec<u8>, Errno> {
        self.read_string(at, PATH_MAX)
            .and_then(|path| require(path.len() < PATH_MAX, Errno::NAMETOOLONG).map(|()| path))
    }

    /// A `timespec`; `None` for a null pointer.
    pub(crate) fn read_timeout(&mut self, at: Addr) -> Result<Option<Nanos>, Errno> {
        self.read_optional::<Timespec>(at)?.map(Timespec::to_nanos).transpose()
    }

    pub(crate) fn read_iovecs(&mut self, at: Addr, count: u64) -> Result<Vec<Iovec>, Errno> {
        require(count <= IOVECS_MAX, Errno::INVAL)?;
        let iovecs: Vec<Iovec> = self.read_array(at, count as usize)?;
        require(iovecs.iter().all(|iovec| iovec.length.cast_signed() >= 0), Errno::INVAL).map(|()| iovecs)
    }

    /// Joins at most `most` bytes of buffers, after the first `skipped`.
    pub(crate) fn gather(&mut self, iovecs: &[Iovec], skipped: u64, most: u64) -> Result<Vec<u8>, Errno> {
        let mut bytes = Vec::new();
        for Iovec { base, length } in window(iovecs, skipped, most) {
            let known = bytes.len();
            bytes.resize(known + length as usize, 0);
            self.read_into(base, &mut bytes[known..])?;
        }
        if let Some(trace) = &mut self.trace {
            trace.note_data(&bytes);
        }
        Ok(bytes)
    }

    /// Spreads bytes over buffers, after the first `skipped`.
    pub(crate) fn scatter(&mut self, iovecs: &[Iovec], skipped: u64, mut bytes: &[u8]) -> Result<(), Errno> {
        for Iovec { base, length } in window(iovecs, skipped, bytes.len() as u64) {
            let (now, later) = bytes.split_at(length as usize);
            self.write(base, now)?;
            bytes = later;
        }
        Ok(())
    }

    /// How many bytes fit into buffers after the first `skipped`, up to `most` and to the first bad address. Asked before reading,
    /// so that a bad buffer loses no data.
    pub(crate) fn room(&self, iovecs: &[Iovec], skipped: u64, most: u64) -> Result<usize, Errno> {
        let mut room = 0;
        for Iovec { base, length } in window(iovecs, skipped, most) {
            let writable = self.memory.borrow().writable(self.current.space, base, length);
            room += writable as usize;
            if writable < length {
                return require(room > 0, Errno::FAULT).map(|()| room);
            }
        }
        Ok(room)
    }
}

/// The parts of buffers that hold `most` bytes after the first `skipped`.
fn window(iovecs: &[Iovec], mut skipped: u64, mut most: u64) -> impl Iterator<Item = Iovec> {
    iovecs.iter().map(
        #[inline(always)]
        move |Iovec { base, length }| {
            let passed = skipped.min(*length);
            let length = (length - passed).min(most);
            (skipped, most) = (skipped - passed, most - length);
            Iovec { base: base.wrapping_add(passed), length }
        },
    )
}
