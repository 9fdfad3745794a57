//! Writes a run into a directory: its traffic and system calls as they happen, its logs and files at the moment of the look.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write as _};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use firedrill::inspect::Held;
use firedrill::say::exact_seconds;
use firedrill::scenario::DrillSpec;
use firedrill_world::{Fault, HostIx, Instant};

use super::{Unjudged, pcap, power_on};
use crate::fs::{Body, FileSystem};
use crate::observe::recording::Recording;
use crate::platform::alone::in_a_copy;
use crate::stack::host::Host;

/// Where files go that lie outside of the working directory.
const ROOT: &str = "_root";

pub(super) struct Export {
    directory: PathBuf,
    /// The names of the hosts that are exported.
    nodes: BTreeMap<usize, String>,
    /// Begins the names of files while a stack is set up, which has a time of its own.
    prefix: &'static str,
    /// The system calls of each host, and the capture.
    open: BTreeMap<Option<usize>, BufWriter<File>>,
    finished: pcap::Finished,
    /// The first one.
    error: Option<io::Error>,
}

impl Export {
    pub(super) fn new(directory: &Path, scenario: &DrillSpec, nodes: &[HostIx]) -> Result<Self, String> {
        if fs::read_dir(directory).is_ok_and(|mut entries| entries.next().is_some()) {
            return Err(format!(
                "{} is not empty; name a new directory, so that nothing is overwritten",
                directory.display()
            ));
        }
        let nodes: BTreeMap<_, _> =
            nodes.iter().map(|host| (host.0, scenario.name_of(*host).to_owned())).collect();
        fs::create_dir_all(directory)
            .map_err(|error| format!("{} cannot be made: {error}", directory.display()))?;
        let prefix = if scenario.has_setup() { "setup-" } else { "" };
        Ok(Self {
            directory: directory.to_owned(),
            nodes,
            prefix,
            open: BTreeMap::new(),
            finished: pcap::Finished::new(),
            error: None,
        })
    }

    fn note(&mut self, result: io::Result<()>) {
        self.error = self.error.take().or(result.err());
    }

    fn append(&mut self, host: Option<usize>, bytes: &[u8]) -> io::Result<()> {
        let file = match (self.open.entry(host), host) {
            (Entry::Occupied(open), _) => open.into_mut(),
            (Entry::Vacant(new), Some(host)) => {
                let Some(directory) = self.nodes.get(&host).map(|node| self.directory.join(node)) else {
                    return Ok(());
                };
                fs::create_dir_all(&directory)?;
                new.insert(BufWriter::new(File::create(directory.join(format!("{}calls.txt", self.prefix)))?))
            }
            (Entry::Vacant(new), None) => new.insert(BufWriter::new(File::create(
                self.directory.join(format!("{}traffic.pcapng", self.prefix)),
            )?)),
        };
        file.write_all(bytes)
    }

    /// Writes what has happened since the last tick.
    pub(super) fn take(&mut self, recording: &mut Recording, now: Instant) {
        for (host, line) in recording.calls.drain(..) {
            let written =
                self.append(Some(host), format!("{} {line}\n", exact_seconds(now.as_micros())).as_bytes());
            self.note(written);
        }
        if !self.open.contains_key(&None) {
            let written = self.append(None, &pcap::header(recording.hosts.as_ref()));
            self.note(written);
        }
        for packet in recording.packets.drain(..) {
            let blocks = pcap::blocks(&packet, now, &mut self.finished);
            let written = self.append(None, &blocks);
            self.note(written);
        }
    }

    fn close(&mut self) {
        for mut file in std::mem::take(&mut self.open).into_values() {
            self.note(file.flush());
        }
    }

    pub(super) fn begin_drill(&mut self) {
        self.close();
        self.prefix = "";
    }

    pub(super) fn finish(mut self, held: &mut Held<'_, Host>) -> Result<(), String> {
        self.close();
        let written = self.error.take().map_or_else(|| self.write_nodes(held), Err);
        written.map_err(|error| format!("{} cannot be written: {error}", self.directory.display()))
    }

    fn write_nodes(&self, held: &mut Held<'_, Host>) -> io::Result<()> {
        for (host, node) in &self.nodes {
            let (host, directory) = (HostIx(*host), self.directory.join(node));
            fs::create_dir_all(&directory)?;
            let own = held.story.iter().filter(|entry| entry.node.as_ref().is_none_or(|own| own == node));
            let log: String = own
                .map(|entry| {
                    format!(
                        "{} {}{}\n",
                        exact_seconds(entry.at_us),
                        if entry.node.is_some() { "" } else { "drill: " },
                        entry.text
                    )
                })
                .collect();
            fs::write(directory.join("log.txt"), log)?;
            power_on(held.sim, host);
            // Reading mapped files writes them back, and the power loss would then draw otherwise than in the run.
            let failure = in_a_copy(&mut || {
                let written = write_files(held, host, &directory.join("files"));
                written.err().map(|error| error.to_string().into_bytes()).unwrap_or_default()
            });
            if !failure.is_empty() {
                return Err(io::Error::other(String::from_utf8_lossy(&failure)));
            }
            held.sim.apply(&Fault::Kill(host), &mut Unjudged);
            power_on(held.sim, host);
            write_files(held, host, &directory.join("after-power-loss"))?;
        }
        Ok(())
    }
}

/// The files, directories and symbolic links that programs have made or changed.
fn write_files(held: &mut Held<'_, Host>, host: HostIx, directory: &Path) -> io::Result<()> {
    fs::create_dir(directory)?;
    let Some(kernel) = &mut held.sim.machine_mut(host).map(Host::kernel) else { return Ok(()) };
    kernel.write_back_all_views();
    let disk: &mut FileSystem = &mut kernel.fs;
    let changed = disk.changed();

    // The working directory may have an entry of that name itself.
    let mut root = ROOT.as_bytes().to_vec();
    while changed.iter().any(|(names, is_outside, _)| !is_outside && names.first() == Some(&root)) {
        root.push(b'_');
    }

    let mut links = Vec::new();
    for (names, is_outside, ino) in changed {
        let mut path =
            if is_outside { directory.join(OsStr::from_bytes(&root)) } else { directory.to_owned() };
        path.extend(names.iter().map(|name| OsStr::from_bytes(name)));
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        match &disk[ino].body {
            Body::Directory(_) => fs::create_dir_all(&path)?,
            Body::Symlink(target) => links.push((target.clone(), path)),
            Body::File(_) => {
                let (file, length, mut written) = (File::create_new(&path)?, disk.length(ino), Ok(()));
                file.set_len(length)?;
                disk.for_each_page(ino, 0..length, |offset, page| {
                    written = std::mem::replace(&mut written, Ok(())).and(file.write_all_at(page, offset))
                });
                written?;
            }
            Body::Device(_) | Body::Fifo | Body::Socket | Body::Generated => {}
        }
    }

    // Links come last, so that nothing is written through one, even where the real file system takes two names for the same.
    links.iter().try_for_each(|(target, path)| std::os::unix::fs::symlink(OsStr::from_bytes(target), path))
}
