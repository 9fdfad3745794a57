//! Looks into a run of programs that is held at a moment. Whatever is done to it from then on is thrown away.
//!
//! This serves the package that plays programs, and may change.

use std::io::Write;
use std::net::SocketAddr;
use std::path::PathBuf;

use firedrill_world::{HostIx, Instant, Machine, Sim};
use serde::Serialize;

use super::stop::Stop;
use crate::model::outcome::Entry;
use crate::model::record::Event;
use crate::model::scenario::{DrillSpec, StepIx};
use crate::model::text::Secrets;

/// Where a run is held.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moment {
    /// Before anything that happens at this time of the drill.
    At(Instant),
    /// Before this step fires for the first time.
    Step(StepIx),
    /// Where the run ends.
    End,
}

/// What is wanted of the nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Aim {
    /// The [`Evidence`], with the threads of the nodes.
    Threads,
    /// Runs a program with its arguments; a shell if there are none.
    Command(Vec<String>),
    /// Writes a core file of the process with this id or these words in its command line; of the main one without.
    Core(PathBuf, Option<String>),
    /// Writes logs, files, system calls and traffic into a directory.
    Export(PathBuf),
}

/// One look into a run.
#[derive(Debug, Clone)]
pub struct Look {
    /// When.
    pub moment: Moment,
    /// At whom. A command and a core file have one node.
    pub nodes: Vec<HostIx>,
    /// What for.
    pub aim: Aim,
    /// What to look for in the traffic.
    pub ids: Vec<String>,
    /// What to change in the run, to test a suspected cause.
    pub repair: Option<Repair>,
}

/// Takes a suspected cause out of a run, and leaves the rest as it was.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Repair {
    /// Disks lose no unsynced data. The exceptions are listed, because a file that lost its name hides what else it would lose.
    KeepData {
        /// The node and the path of each [`Loss`] that still happens.
        except: Vec<(String, String)>,
    },
    /// Connections are reset once they are half-open.
    ResetConnections {
        /// The earliest time for that.
        from_us: u64,
        /// The ends that are left, with their hosts.
        connections: Vec<(HostIx, ConnectionId)>,
    },
}

/// A run at the moment of a look.
#[non_exhaustive]
pub struct Held<'a, M: Machine> {
    /// Its drill. No further step fires, and the built-in clients ask no more.
    pub scenario: &'a DrillSpec,
    /// Its nodes.
    pub sim: &'a mut Sim<M>,
    /// What has happened so far.
    pub story: &'a [Entry],
    /// Ends a command.
    pub stop: &'a Stop,
    /// Standard output.
    pub out: &'a mut dyn Write,
    /// Standard error.
    pub err: &'a mut dyn Write,
}

/// Follows one run from its start, and changes it only for a [`Repair`].
pub trait Inspector<M: Machine> {
    /// What nodes have done since the last call happened at this time.
    fn tick(&mut self, now: Instant);

    /// Makes the repairs that are due, before the simulator goes on.
    fn repair(&mut self, now: Instant, sim: &mut Sim<M>);

    /// The set-up of a stack is over, and time counts from zero again.
    fn begin_drill(&mut self);

    /// Does what the look is for.
    ///
    /// # Errors
    /// Why that is not possible, and what to do.
    fn inspect(self: Box<Self>, held: Held<'_, M>) -> Result<Evidence, String>;
}

/// What the simulated machines know, and their programs do not say. Times are microseconds of the drill.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Evidence {
    /// What disks have lost.
    pub losses: Vec<Loss>,
    /// The processes that have crashed.
    pub crashes: Vec<Process>,
    /// Those that run.
    pub processes: Vec<Process>,
    /// The half-open connections on which processes have waited.
    #[serde(skip)]
    pub half_open: Vec<HalfOpen>,
    /// What programs were waiting for when they were killed.
    #[serde(skip)]
    pub interrupted: Vec<Event>,
    /// What nodes sent each other with one of the ids in it.
    #[serde(skip)]
    pub messages: Vec<Entry>,
    /// Every sync.
    #[serde(skip)]
    pub syncs: Vec<Sync>,
    /// How the requests of probes appear in an access log.
    #[serde(skip)]
    pub probes: Vec<String>,
    /// How a command has ended, unless with success.
    #[serde(skip)]
    pub failure: Option<String>,
    /// When the run was held.
    #[serde(skip)]
    pub at_us: u64,
    /// The digest of the run until then.
    #[serde(skip)]
    pub digest: u64,
}

impl Evidence {
    /// Masks all that programs have chosen, as [`Record::close`](crate::model::record::Record::close) does for a record.
    pub(crate) fn mask(&mut self, secrets: &Secrets) {
        let Self {
            losses,
            crashes,
            processes,
            half_open,
            interrupted,
            messages,
            syncs,
            probes,
            failure,
            at_us: _,
            digest: _,
        } = self;

        for loss in losses {
            secrets.mask_all(loss.story.iter_mut().map(|entry| &mut entry.text).chain([&mut loss.path]));
        }
        for process in crashes.iter_mut().chain(processes) {
            secrets.mask_all([&mut process.command]);
            secrets.mask_all(
                process.threads.iter_mut().flat_map(|thread| [&mut thread.name, &mut thread.state]),
            );
        }
        for connection in half_open {
            secrets.mask_all(connection.last_sent.iter_mut().chain([&mut connection.command]));
        }

        secrets.mask_all(interrupted.iter_mut().map(|event| &mut event.text));
        secrets.mask_all(messages.iter_mut().map(|entry| &mut entry.text));
        secrets.mask_all(syncs.iter_mut().map(|sync| &mut sync.path));
        secrets.mask_all(probes.iter_mut().chain(failure));
    }
}

/// Bytes of one file, or a change of a directory, that a program had made and a disk has lost.
#[derive(Debug, Clone, Serialize)]
pub struct Loss {
    /// Whose disk.
    pub node: String,
    /// The file, or the directory.
    pub path: String,
    /// The same path without masks, for a [`Repair`].
    #[serde(skip)]
    pub real_path: String,
    /// Whether the node sent a request to another service after the write, before it began any sync of it.
    #[serde(skip)]
    pub has_told_others: bool,
    /// The first and the last write that is lost.
    pub written_us: (u64, u64),
    /// When it was lost.
    pub lost_us: u64,
    /// How many answers left the node in between.
    pub answers: usize,
    /// Whether older data may be gone with it, as with a truncation or a rename.
    pub affects_older: bool,
    /// Whether the disk kept a truncation, and not the data that was to follow it.
    pub is_truncation: bool,
    /// The write, its sync, the first answer and the loss.
    pub story: Vec<Entry>,
}

/// One end of a TCP connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConnectionId {
    /// The address of this end.
    pub local: SocketAddr,
    /// The address of the other end.
    pub peer: SocketAddr,
    /// Tells it from earlier connections between the same ports.
    pub stream: u32,
}

/// A TCP connection on which a process waited for data after the peer had forgotten it.
#[derive(Debug, Clone, Serialize)]
pub struct HalfOpen {
    /// The end that is left.
    #[serde(skip)]
    pub id: ConnectionId,
    /// The host that has this end.
    #[serde(skip)]
    pub host: HostIx,
    /// The name of that host.
    pub node: String,
    /// The process that waited.
    pub pid: i32,
    /// Its command line, or its name if it has ended.
    pub command: String,
    /// The system call in which it waited last.
    pub call: &'static str,
    /// The local port.
    pub port: u16,
    /// The host that forgot the connection.
    pub peer: String,
    /// The port on that host.
    pub peer_port: u16,
    /// Whether the peer had opened the connection.
    pub is_server: bool,
    /// The start of the last data that the process sent, if that is readable.
    pub last_sent: Option<String>,
    /// When the wait began.
    pub since_us: u64,
    /// When the connection was closed or reset, if it was.
    pub until_us: Option<u64>,
    /// When the peer forgot it.
    pub forgotten_us: u64,
    /// What made the peer forget it.
    pub forgotten_by: ForgottenBy,
    /// `TCP_KEEPIDLE`, or `None` if keepalive is off.
    pub keepalive_us: Option<u64>,
}

/// Why a machine no longer knows a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ForgottenBy {
    /// The machine lost power.
    PowerLoss,
    /// The fault `half_open` struck it.
    Fault,
    /// The connection was closed or timed out.
    Close,
}

/// A sync of a file or a directory.
#[derive(Debug, Clone, Serialize)]
pub struct Sync {
    /// On which host.
    pub host: usize,
    /// Of what.
    pub path: String,
    /// When it began.
    pub from_us: u64,
    /// When it ended, or was cut short.
    pub until_us: u64,
    /// What went wrong, in words that follow `the sync`.
    pub flaw: Option<&'static str>,
}

/// A process of a node.
#[derive(Debug, Clone, Serialize)]
pub struct Process {
    /// Where it runs.
    pub node: String,
    /// Its id there.
    pub pid: i32,
    /// Its command line.
    pub command: String,
    /// When it crashed.
    pub crashed_us: Option<u64>,
    /// All of them; of a crash, the one that it happened in.
    pub threads: Vec<Thread>,
}

/// A thread that does not run.
#[derive(Debug, Clone, Serialize)]
pub struct Thread {
    /// Its id.
    pub tid: i32,
    /// Its name.
    pub name: String,
    /// What it waits for, or how it crashed.
    pub state: String,
    /// How long it has waited.
    pub waited_us: Option<u64>,
    /// Whether it has waited for seconds, without a timeout, for a lock, a sync or a server. An idle thread waits for none of those.
    pub is_stuck: bool,
    /// Its frames, the innermost first.
    pub stack: Vec<String>,
}
