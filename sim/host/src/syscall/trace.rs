//! The types of arguments, and a trace of every call in the style of `strace`.

use std::fs::File;
use std::io::Write as _;

use firedrill_world::Instant;
use rustix::io::Errno;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{compare, find};
use crate::abi::{SigInfo, Tid};
use crate::kernel::process::Death;
use crate::kernel::{Error, Kernel, SysResult};
use crate::observe::recording::record;

/// Names the file that the trace is appended to.
const VARIABLE: &str = "FIREDRILL_STRACE";
/// Bytes of a buffer that are shown.
const SHOWN: usize = 64;

/// How the trace shows an argument.
#[derive(Debug, Clone, Copy)]
pub(super) enum Show {
    Fd,
    Signed,
    Long,
    Unsigned,
    Hex,
    Flags,
    Octal,
    Text,
    /// Bytes whose count is the next argument.
    Input,
    /// Bytes whose count is the result.
    Output,
    Words,
}

/// The type of an argument in the table.
pub(super) trait Arg {
    type Value;
    const SHOW: Show;

    fn of(register: u64) -> Self::Value;
}

macro_rules! args {
    ($($name:ident: $value:ty, $show:ident, $convert:expr;)*) => {$(
        pub(in crate::syscall) struct $name;

        impl super::Arg for $name {
            type Value = $value;
            const SHOW: super::Show = super::Show::$show;

            fn of(register: u64) -> $value {
                $convert(register)
            }
        }
    )*};
}

pub(super) mod arg {
    use std::convert::identity;

    args! {
        Fd: crate::abi::Fd, Fd, |register| crate::abi::Fd(register as i32);
        Int: i32, Signed, |register| register as i32;
        Uint: u32, Signed, |register| register as u32;
        Flags: i32, Flags, |register| register as i32;
        Mode: u32, Octal, |register| register as u32;
        Long: i64, Long, u64::cast_signed;
        Size: u64, Unsigned, identity;
        Ptr: u64, Hex, identity;
        Text: u64, Text, identity;
        Input: u64, Input, identity;
        Output: u64, Output, identity;
        Words: u64, Words, identity;
    }
}

pub(crate) struct Trace {
    /// That of [`VARIABLE`].
    file: Option<File>,
    node: String,
    host: usize,
    data_hash: Option<u64>,
}

impl Trace {
    /// # Panics
    /// When the file cannot be written: whoever asks for a trace would miss it.
    pub(crate) fn if_wanted(node: &str, host: usize) -> Option<Self> {
        let file = std::env::var_os(VARIABLE).filter(|path| !path.is_empty()).map(|path| {
            File::options().append(true).create(true).open(&path).unwrap_or_else(|error| {
                panic!("{VARIABLE} names {}, which cannot be written: {error}", path.display())
            })
        });
        let is_wanted =
            file.is_some() || compare::is_on() || record(|recording| recording.exports) == Some(true);
        is_wanted.then(|| Self { file, node: node.to_owned(), host, data_hash: None })
    }

    fn write(&mut self, now: Instant, tid: Tid, text: &str) {
        record(|recording| {
            recording.calls.extend(recording.exports.then(|| (self.host, format!("[{tid}] {text}"))))
        });
        let (seconds, micros) = (now.as_micros() / 1_000_000, now.as_micros() % 1_000_000);
        let line = format!("{seconds}.{micros:06} {} [{tid}] {text}", self.node);
        if let Some(file) = &mut self.file {
            // A full disk need not end the drill.
            let _ = file.write_all(format!("{line}\n").as_bytes());
        }

        compare::note(match self.data_hash.take() {
            Some(hash) => format!("{line}, data hash {:08x}", hash as u32),
            None => line,
        });
    }

    /// The current call writes or sends these bytes. A line shows at most their start.
    pub(crate) fn note_data(&mut self, bytes: &[u8]) {
        self.data_hash = Some(xxh3_64_with_seed(bytes, self.data_hash.unwrap_or(0)));
    }

    pub(crate) fn resumed(&mut self, now: Instant, tid: Tid, number: u64, result: Result<u64, Errno>) {
        self.write(
            now,
            tid,
            &format!("<... {} resumed> = {}", name(number), outcome(&result.map_err(Error::from))),
        );
    }

    pub(crate) fn signal(&mut self, now: Instant, tid: Tid, info: &SigInfo) {
        self.write(now, tid, &format!("--- signal {}, code {} ---", info.signal, info.code));
    }

    pub(crate) fn exit(&mut self, now: Instant, tid: Tid, death: &Death) {
        let how = match death {
            Death::Exit(code) => format!("exited with {code}"),
            Death::Signal(signal, _) => format!("killed by signal {signal}"),
        };
        self.write(now, tid, &format!("+++ {how} +++"));
    }
}

fn name(number: u64) -> String {
    find(number).map_or_else(|| format!("syscall_{number}"), |call| call.name().to_owned())
}

fn outcome(result: &SysResult) -> String {
    match result {
        Ok(value) if *value >= 1 << 32 => format!("{value:#x}"),
        Ok(value) => value.to_string(),
        Err(Error::Errno(error)) => format!("-1 {error}"),
        Err(Error::Wait(_)) => "<unfinished ...>".to_owned(),
        Err(Error::Gone) => "?".to_owned(),
    }
}

fn quoted(bytes: Result<Vec<u8>, Errno>, at: u64, whole: u64) -> String {
    bytes.map_or_else(
        |_| format!("{at:#x}"),
        |bytes| {
            format!("\"{}\"{}", bytes.escape_ascii(), if whole > bytes.len() as u64 { "..." } else { "" })
        },
    )
}

fn show(k: &mut Kernel, show: Show, value: u64, count: u64) -> String {
    match show {
        Show::Fd if value as i32 == libc::AT_FDCWD => "AT_FDCWD".to_owned(),
        Show::Fd | Show::Signed => (value as i32).to_string(),
        Show::Long => value.cast_signed().to_string(),
        Show::Unsigned => value.to_string(),
        Show::Flags => format!("{:#x}", value as u32),
        Show::Octal => format!("0{:o}", value as u32),
        _ if value == 0 => "NULL".to_owned(),
        Show::Hex => format!("{value:#x}"),
        Show::Text => quoted(k.read_path(value), value, 0),
        Show::Input | Show::Output => quoted(k.read_array(value, SHOWN.min(count as usize)), value, count),
        Show::Words => {
            let words = super::process::read_strings(k, value, &mut usize::MAX.clone()).unwrap_or_default();
            format!(
                "[{}]",
                words.into_iter().map(|word| quoted(Ok(word), 0, 0)).collect::<Vec<_>>().join(", ")
            )
        }
    }
}

/// Carries out the current call, and writes a line for it.
pub(super) fn traced(k: &mut Kernel, carry_out: fn(&mut Kernel) -> SysResult) -> SysResult {
    let (request, tid, is_retry) = (k.call.request, k.current.tid, k.call.is_retry);
    let kinds = find(request.number).map_or(&[][..], |call| call.args);
    let next = |ix: usize| request.args.get(ix + 1).copied().unwrap_or(0);
    let before = |(ix, kind): (usize, &Show)| {
        show(k, if let Show::Output = kind { Show::Hex } else { *kind }, request.args[ix], next(ix))
    };
    let mut args: Vec<String> = kinds.iter().enumerate().map(before).collect();
    let result = carry_out(k);
    if let (Ok(count), Some(ix)) = (&result, kinds.iter().position(|kind| matches!(kind, Show::Output))) {
        args[ix] = show(k, Show::Output, request.args[ix], *count);
    }
    if let Some(trace) = k.trace.as_mut().filter(|_| !is_retry || !matches!(result, Err(Error::Wait(_)))) {
        trace.write(
            k.clock.now(),
            tid,
            &k.secrets.mask(&format!("{}({}) = {}", name(request.number), args.join(", "), outcome(&result))),
        );
    }
    result
}
