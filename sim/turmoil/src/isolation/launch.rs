//! Starts a fork server, and tells why one has died.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::Once;

use firedrill::in_test::{INPUT_SEED_VAR, show_note};

use super::protocol::{Channel, SERVER_VAR};
use super::sys;

/// How much of a dead server's standard error is shown.
const SHOWN_BYTES_MAX: u64 = 8_000;

pub(super) struct Server {
    process: Child,
    /// Its standard error, unless that goes to the test's.
    errors: Option<File>,
    pub(super) channel: Channel,
    pub(super) input_seed: Option<u64>,
    pub(super) drills_finished: usize,
}

impl Server {
    pub(super) fn start(test: Option<&str>, input_seed: Option<u64>) -> io::Result<Self> {
        // This path still works when cargo has replaced the binary.
        let mut command = Command::new("/proc/self/exe");
        match test {
            Some(test) => {
                command.args(["--exact", test, "--include-ignored", "--nocapture", "--test-threads=1"])
            }
            None => command.args(std::env::args_os().skip(1)),
        };

        let shows_output =
            test.is_none() || std::env::args().any(|it| it == "--nocapture" || it == "--no-capture");
        let errors = if shows_output { None } else { Some(sys::memory_file()?) };
        match &errors {
            Some(errors) => command.stdout(Stdio::null()).stderr(errors.try_clone()?),
            // Standard output may hold a report for another program.
            None => command.stdout(io::stderr()),
        };

        let (ours, theirs) = UnixStream::pair()?;
        let channel = Channel::new(ours)?;
        command.stdin(OwnedFd::from(theirs));
        command.env(SERVER_VAR, std::process::id().to_string());
        command.env(INPUT_SEED_VAR, input_seed.map(|seed| seed.to_string()).unwrap_or_default());
        // In our process group, Ctrl-C would look like the crash of a host.
        command.process_group(0);

        let (process, permission) = sys::without_address_randomisation(|| command.spawn());
        if let Err(refusal) = permission {
            warn_of_random_addresses(&refusal);
        }
        Ok(Self { process: process?, errors, channel, input_seed, drills_finished: 0 })
    }

    pub(super) fn id(&self) -> u32 {
        self.process.id()
    }

    /// The hosts of a long campaign could otherwise fill the memory.
    pub(super) fn discard_errors(&self) -> io::Result<()> {
        self.errors.iter().try_for_each(|errors| errors.set_len(0))
    }

    /// The end of its standard error, to follow a message.
    pub(super) fn last_errors(&self) -> String {
        let Some(mut errors) = self.errors.as_ref() else {
            return "; its standard error is above".to_owned();
        };

        let mut bytes = Vec::new();
        let start = errors.metadata().map_or(0, |file| file.len().saturating_sub(SHOWN_BYTES_MAX));
        match errors.seek(SeekFrom::Start(start)).and_then(|_| errors.read_to_end(&mut bytes)) {
            Ok(0) => "; it wrote nothing to standard error".to_owned(),
            Ok(_) => format!("; its standard error was:\n{}\n", String::from_utf8_lossy(&bytes).trim()),
            Err(error) => format!("; its standard error cannot be read: {error}"),
        }
    }

    /// Kills it, unless it is exiting already, and describes its exit status. A run that is under way dies with it.
    pub(super) fn end(&mut self) -> String {
        let status = self.process.kill().and_then(|()| self.process.wait());
        status.map_or_else(|error| error.to_string(), |status| status.to_string())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.end();
    }
}

fn warn_of_random_addresses(refusal: &io::Error) {
    static WARNED: Once = Once::new();

    WARNED.call_once(|| {
show_note(&format!(
"warning: `isolate!` cannot turn off address randomisation here: {refusal}. The order of hashbrown's and ahash's maps will \
             not repeat, and a drill that depends on it fails as not deterministic. In Docker, allow personality(0x40000) in the \
             seccomp profile, or pass --security-opt seccomp=unconfined."
));
});
}
