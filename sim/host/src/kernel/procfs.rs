//! `/proc` and `/sys`: what a machine says of itself and of its processes.
//!
//! The formats are those of Linux. The numbers follow from the simulation alone: nobody measures real memory or real CPU time.

use std::rc::Rc;

use rustix::io::Errno;
use zerocopy::IntoBytes;

use super::process::{COMM_BYTES, Inherited, Life, Process, State};
use super::{Current, Kernel, MEMORY, PROCESSORS, Place};
use crate::abi::{Fd, Nanos, PAGE, Pid, SECOND, Tid, require};
use crate::file::OpenFile;
use crate::kernel::capabilities::Capability;
use crate::mm::{Region, Role};
use crate::platform::cpuid::{self, BRAND, MODEL, VENDOR};

/// What a process is said to have resident at most.
pub(crate) const RESIDENT: u64 = 64 << 20;
const MOUNTS: &str = "/dev/sda1 / ext4 rw,relatime 0 0\nproc /proc proc rw 0 0\ntmpfs /dev/shm tmpfs rw 0 0\ntmpfs /run tmpfs rw 0 0\n";

const CONSTANTS: &[(&str, &str)] = &[
    ("/proc/filesystems", "\text4\nnodev\tproc\nnodev\ttmpfs\n"),
    ("/proc/swaps", "Filename\tType\tSize\tUsed\tPriority\n"),
    ("/proc/sys/fs/file-max", "9223372036854775807\n"),
    ("/proc/sys/fs/nr_open", "1048576\n"),
    ("/proc/sys/fs/pipe-max-size", "1048576\n"),
    ("/proc/sys/kernel/cap_last_cap", "40\n"),
    ("/proc/sys/kernel/ngroups_max", "65536\n"),
    ("/proc/sys/kernel/osrelease", "6.1.0\n"),
    ("/proc/sys/kernel/ostype", "Linux\n"),
    ("/proc/sys/kernel/pid_max", "4194304\n"),
    ("/proc/sys/kernel/threads-max", "4096\n"),
    ("/proc/sys/net/core/somaxconn", "4096\n"),
    ("/proc/sys/net/ipv4/ip_local_port_range", "32768\t60999\n"),
    ("/proc/sys/vm/max_map_count", "262144\n"),
    ("/proc/sys/vm/overcommit_memory", "0\n"),
    ("/proc/version", "Linux version 6.1.0\n"),
    ("/proc/vmstat", "pswpin 0\npswpout 0\n"),
    ("/sys/devices/system/cpu/online", "0-1\n"),
    ("/sys/devices/system/cpu/possible", "0-1\n"),
    ("/sys/devices/system/cpu/present", "0-1\n"),
];
const OF_MACHINE: [&str; 11] = [
    "/proc/cpuinfo",
    "/proc/loadavg",
    "/proc/meminfo",
    "/proc/mounts",
    "/proc/net/tcp",
    "/proc/net/tcp6",
    "/proc/stat",
    "/proc/sys/kernel/hostname",
    "/proc/sys/kernel/random/boot_id",
    "/proc/sys/kernel/random/uuid",
    "/proc/uptime",
];
const OF_PROCESS: [&str; 16] = [
    "auxv",
    "cgroup",
    "children",
    "cmdline",
    "comm",
    "environ",
    "io",
    "limits",
    "maps",
    "mountinfo",
    "mounts",
    "oom_score_adj",
    "smaps",
    "stat",
    "statm",
    "status",
];
/// In the order of their numbers.
const LIMITS: [(&str, &str); 16] = [
    ("cpu time", "seconds"),
    ("file size", "bytes"),
    ("data size", "bytes"),
    ("stack size", "bytes"),
    ("core file size", "bytes"),
    ("resident set", "bytes"),
    ("processes", "processes"),
    ("open files", "files"),
    ("locked memory", "bytes"),
    ("address space", "bytes"),
    ("file locks", "locks"),
    ("pending signals", "signals"),
    ("msgqueue size", "bytes"),
    ("nice priority", ""),
    ("realtime priority", ""),
    ("realtime timeout", "us"),
];

pub(super) enum Node {
    /// With what lists it, given its path.
    Directory(fn(&Kernel, &str) -> Vec<String>),
    File,
    Link(String),
    /// A link to a place, whatever that is called.
    Jump(Place),
    /// A link to an open file.
    Descriptor(Rc<OpenFile>),
    /// Where such a link leads, if the file has no place.
    Object(Rc<OpenFile>),
}

pub(super) fn is_writable(path: &str) -> bool {
    path.ends_with("/comm") || path.ends_with("/oom_score_adj")
}

fn machine_paths() -> impl Iterator<Item = &'static str> {
    CONSTANTS.iter().map(|(path, _)| *path).chain(OF_MACHINE)
}

fn list_machine(k: &Kernel, directory: &str) -> Vec<String> {
    let below =
        machine_paths().filter_map(|path| path.strip_prefix(directory)?.strip_prefix('/')?.split('/').next());
    let mut names: Vec<String> =
        below.collect::<std::collections::BTreeSet<_>>().into_iter().map(str::to_owned).collect();
    if directory == "/proc" {
        names.extend(
            ["self", "thread-self"]
                .map(str::to_owned)
                .into_iter()
                .chain(k.processes.keys().map(Pid::to_string)),
        );
    }
    names
}

/// Ticks of 10 ms, in which `/proc` counts.
const fn ticks(time: Nanos) -> Nanos {
    time / (SECOND / 100)
}

impl Kernel {
    /// The process and the thread that a path is about, and the rest of the path.
    fn subject<'p>(&self, path: &'p str) -> Option<(Pid, Tid, &'p str)> {
        let split = |path: &'p str| path.split_once('/').unwrap_or((path, ""));
        let (id, mut rest) = split(path.strip_prefix("/proc/")?);
        let mut tid: Tid = id.parse().ok()?;
        let pid = self.threads.get(&tid).map_or(tid, |thread| thread.pid);
        let process = self.processes.get(&pid)?;
        if let Some((id, below)) = rest.strip_prefix("task/").map(split) {
            (tid, rest) = (id.parse().ok().filter(|tid| process.threads.contains(tid))?, below);
        }
        Some((pid, tid, rest))
    }

    pub(super) fn node(&self, path: &str) -> Option<Node> {
        let Some((pid, _, rest)) = self.subject(path) else {
            let is_below = |known: &str| known.strip_prefix(path).is_some_and(|rest| rest.starts_with('/'));
            return match path {
                "/proc/mounts" => Some(Node::Link("self/mounts".to_owned())),
                "/proc/self" => Some(Node::Link(self.current.pid.to_string())),
                "/proc/thread-self" => {
                    Some(Node::Link(format!("{}/task/{}", self.current.pid, self.current.tid)))
                }
                _ if machine_paths().any(|known| known == path) => Some(Node::File),
                _ => machine_paths().any(is_below).then_some(Node::Directory(list_machine)),
            };
        };
        let process = &self.processes[&pid];
        let file = |fd: &str| {
            process.fds.borrow_mut().get(Fd(fd.parse().ok()?)).map(|descriptor| Rc::clone(&descriptor.file))
        };
        fn of<'k>(k: &'k Kernel, path: &str) -> Option<&'k Process> {
            k.subject(path).map(|(pid, ..)| &k.processes[&pid])
        }
        Some(match rest.split('/').collect::<Vec<_>>()[..] {
            [""] => Node::Directory(|_, _| {
                OF_PROCESS
                    .into_iter()
                    .chain(["cwd", "exe", "fd", "root", "task"])
                    .map(str::to_owned)
                    .collect()
            }),
            ["task"] => Node::Directory(|k, path| {
                of(k, path).iter().flat_map(|it| &it.threads).map(Tid::to_string).collect()
            }),
            ["fd"] => Node::Directory(|k, path| {
                of(k, path).map_or_else(Vec::new, |it| {
                    it.fds.borrow().iter().map(|(fd, _)| fd.0.to_string()).collect()
                })
            }),
            ["fd", fd] => Node::Descriptor(file(fd)?),
            ["fd", fd, "file"] => Node::Object(file(fd)?),
            ["cwd"] => Node::Jump(process.cwd.clone()),
            ["root"] => Node::Jump(process.root.clone()),
            ["exe"] => Node::Jump(process.executable.as_ref()?.0.clone()),
            [name] if OF_PROCESS.contains(&name) => Node::File,
            _ => return None,
        })
    }

    pub(super) fn owner_of_generated(&self, path: &str) -> (u32, u32) {
        let credentials = self.subject(path).map(|(pid, ..)| &self.processes[&pid].credentials);
        credentials.map_or((0, 0), |credentials| (credentials.user.effective, credentials.group.effective))
    }

    /// `None` if its process is gone.
    pub(crate) fn read_generated(&mut self, path: &str) -> Option<Vec<u8>> {
        let Some((pid, tid, name)) = self.subject(path) else {
            return self.about_machine(path).map(String::into_bytes);
        };
        let process = &self.processes[&pid];
        let strings = match name {
            "auxv" => return Some(process.image.auxv.as_bytes().to_vec()),
            "cmdline" => process.image.args.clone(),
            "environ" => process.image.environment.clone(),
            _ => return Some(self.about_process(pid, tid, name).into_bytes()),
        };
        let (strings, space) = (if process.is_zombie() { 0..0 } else { strings }, process.space);
        let caller = self.current;
        self.current = Current { space, ..caller };
        let bytes =
            if strings.is_empty() { Ok(Vec::new()) } else { self.read_array(strings.start, strings.count()) };
        self.current = caller;
        bytes.ok()
    }

    pub(crate) fn write_generated(&mut self, path: &str, data: &[u8]) -> Result<(), Errno> {
        let (pid, tid, name) = self.subject(path).ok_or(Errno::SRCH)?;
        if name == "comm" {
            self.rename_thread(tid, data);
            return Ok(());
        }
        let number: i64 =
            std::str::from_utf8(data).ok().and_then(|text| text.trim().parse().ok()).ok_or(Errno::INVAL)?;
        require(number.abs() <= 1000, Errno::INVAL)?;
        require(number >= 0 || self.credentials().can(Capability::SYS_RESOURCE), Errno::ACCESS)?;
        self.find_process(pid)?.1.settings.insert(Inherited::OOM_SCORE_ADJ, number.cast_unsigned());
        Ok(())
    }

    pub(crate) fn rename_thread(&mut self, tid: Tid, name: &[u8]) {
        let name = name[..name.len().min(COMM_BYTES)].to_vec();
        self.processes.get_mut(&tid).into_iter().for_each(|process| process.name.clone_from(&name));
        self.threads.get_mut(&tid).into_iter().for_each(|thread| thread.name.clone_from(&name));
    }

    fn about_machine(&mut self, path: &str) -> Option<String> {
        let uptime = self.clock.uptime();
        let uuid = |bytes: &[u8]| {
            let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            format!("{}-{}-4{}-8{}-{}\n", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..])
        };
        Some(match path {
            "/proc/net/tcp" => self.net.list_tcp(libc::AF_INET),
            "/proc/net/tcp6" => self.net.list_tcp(libc::AF_INET6),
            "/proc/sys/kernel/hostname" => format!("{}\n", String::from_utf8_lossy(&self.hostname)),
            "/proc/sys/kernel/random/uuid" => uuid(&self.random_bytes(16)),
            "/proc/sys/kernel/random/boot_id" => uuid(&self.boot_id),
            "/proc/uptime" => {
                let [up, idle] = [uptime, uptime * Nanos::from(PROCESSORS)].map(ticks);
                format!("{}.{:02} {}.{:02}\n", up / 100, up % 100, idle / 100, idle % 100)
            }
            "/proc/loadavg" => format!("0.00 0.00 0.00 1/{} {}\n", self.threads.len(), self.fs.last_pid),
            "/proc/stat" => {
                let (idle, booted) = (ticks(uptime), (self.clock.wall() - uptime) / SECOND);
                let each: String = (0..PROCESSORS).map(|processor| format!("cpu{processor} 0 0 0 {idle} 0 0 0 0 0 0\n")).collect();
                format!(
                    "cpu  0 0 0 {} 0 0 0 0 0 0\n{each}intr 0\nctxt 0\nbtime {booted}\nprocesses {}\nprocs_running 1\nprocs_blocked 0\nsoftirq 0\n",
                    idle * Nanos::from(PROCESSORS),
                    self.processes.len()
                )
            }
            "/proc/meminfo" => {
                let none = "Buffers Cached SwapCached Active Inactive SwapTotal SwapFree Dirty Writeback AnonPages Mapped Shmem Slab \
                            SReclaimable SUnreclaim";
                let some = [("MemTotal", MEMORY), ("MemFree", MEMORY / 2), ("MemAvailable", MEMORY / 2)];
                let all = some.into_iter().chain(none.split(' ').map(|name| (name, 0)));
                all.map(|(name, bytes)| format!("{:<15}{:>9} kB\n", format!("{name}:"), bytes / 1024)).collect()
            }
            "/proc/cpuinfo" => (0..PROCESSORS)
                .map(|processor| {
                    format!(
                        "processor\t: {processor}\nvendor_id\t: {VENDOR}\ncpu family\t: 6\nmodel\t\t: {MODEL}\n\
                         model name\t: {BRAND}\nstepping\t: 2\ncpu MHz\t\t: 1000.000\ncache size\t: 8192 KB\n\
                         physical id\t: 0\nsiblings\t: {PROCESSORS}\ncore id\t\t: {processor}\n\
                         cpu cores\t: {PROCESSORS}\nflags\t\t: {}\n\n",
 cpuid::flags()
                    )
                })
                .collect(),
            _ => CONSTANTS.iter().find(|(known, _)| *known == path)?.1.to_owned(),
        })
    }

    fn regions_of(&self, process: &Process) -> Vec<Region> {
        if process.is_zombie() {
            Vec::new()
        } else {
            self.memory.borrow().regions(process.space, 0..u64::MAX)
        }
    }

    /// The bytes that a process has mapped, and those that it is said to have resident.
    fn memory_of(&self, process: &Process) -> (u64, u64) {
        let mapped = if process.is_zombie() { 0 } else { self.memory.borrow().mapped_bytes(process.space) };
        (mapped, RESIDENT.min(mapped))
    }

    fn about_process(&self, pid: Pid, tid: Tid, name: &str) -> String {
        let (process, thread) = (&self.processes[&pid], self.threads.get(&tid));
        let comm = String::from_utf8_lossy(thread.map_or(&process.name, |thread| &thread.name));
        let ((mapped, resident), (ignored, caught)) = (self.memory_of(process), process.actions.sets());
        let state = match (process.life, thread.map(|thread| &thread.state)) {
            (Life::Zombie, _) | (_, None) => "Z (zombie)",
            (Life::Stopped, _) => "T (stopped)",
            (_, Some(State::Waiting { is_interruptible: true, .. })) => "S (sleeping)",
            _ => "R (running)",
        };
        let (Process { parent, .. }, Inherited { group, session, image, credentials, umask, .. }) =
            (process, &**process);
        let (threads, pages) = (process.threads.len().max(1), resident / PAGE);
        let (own_pending, mask, nice) =
            thread.map_or((0, 0, 0), |thread| (thread.pending.set, thread.mask, thread.scheduling.nice));
        match name {
            "comm" => format!("{comm}\n"),
            "cgroup" => "0::/\n".to_owned(),
            "children" => self.children_of(pid).iter().map(|child| format!("{child} ")).collect(),
            "io" => "rchar wchar syscr syscw read_bytes write_bytes cancelled_write_bytes".split(' ').map(|name| format!("{name}: 0\n")).collect(),
            "mounts" => MOUNTS.to_owned() + &self.fs.shared_mount_lines(),
            "mountinfo" => "1 0 8:1 / / rw,relatime - ext4 /dev/sda1 rw\n2 1 0:22 / /proc rw - proc proc rw\n3 1 0:23 / /dev/shm rw - tmpfs tmpfs rw\n4 1 0:23 / /run rw - tmpfs tmpfs rw\n".to_owned(),
            "oom_score_adj" => format!("{}\n", process.settings.get(&Inherited::OOM_SCORE_ADJ).map_or(0, |score| score.cast_signed())),
            "limits" => {
                let shown = |limit: u64| if limit == u64::MAX { "unlimited".to_owned() } else { limit.to_string() };
                let rows = LIMITS.iter().zip(process.limits).map(|((name, unit), limit)| [format!("Max {name}"), shown(limit.soft), shown(limit.hard), (*unit).to_owned()]);
                let rows = [["Limit", "Soft Limit", "Hard Limit", "Units"].map(str::to_owned)].into_iter().chain(rows);
                rows.map(|[name, soft, hard, unit]| format!("{name:<25} {soft:<20} {hard:<20} {unit:<10}\n")).collect()
            }
            "statm" => format!("{} {pages} 0 0 0 {pages} 0\n", mapped / PAGE),
            "stat" => format!(
                "{tid} ({comm}) {} {parent} {group} {session} 0 -1 0 0 0 0 0 {} 0 {} 0 {} {nice} {threads} 0 {} {mapped} {pages} {} 0 0 {} 0 0 \
                 {own_pending} {mask} {ignored} {caught} 0 0 0 {} 0 0 0 0 0 0 0 0 0 {} {} {} {} {}\n",
                &state[..1],
                ticks(process.cpu_time),
                ticks(process.children_cpu_time),
                20 + nice,
                ticks(process.began),
                u64::MAX,
                image.stack_pointer,
                process.exit_signal,
                image.args.start,
                image.args.end,
                image.environment.start,
                image.environment.end,
                process.report.filter(|_| process.is_zombie()).unwrap_or(0),
            ),
            "status" => {
                let [uids, gids] = [credentials.user, credentials.group].map(|ids| format!("{}\t{}\t{}\t{1}", ids.real, ids.effective, ids.saved));
                let groups: String = credentials.groups.iter().map(|group| format!("{group} ")).collect();
                let (size, resident) = (mapped / 1024, resident / 1024);
                let super::capabilities::Capabilities { effective, permitted, inheritable, ambient, bounding, .. } = credentials.capabilities;
                format!(
                    "Name:\t{comm}\nUmask:\t{umask:04o}\nState:\t{state}\nTgid:\t{pid}\nNgid:\t0\nPid:\t{tid}\nPPid:\t{parent}\n\
                     TracerPid:\t0\nUid:\t{uids}\nGid:\t{gids}\nFDSize:\t64\nGroups:\t{groups}\n\
                     VmPeak:\t{size:>8} kB\nVmSize:\t{size:>8} kB\nVmLck:\t       0 kB\nVmHWM:\t{resident:>8} kB\n\
                     VmRSS:\t{resident:>8} kB\nVmData:\t{resident:>8} kB\nVmSwap:\t       0 kB\nThreads:\t{threads}\n\
                     SigPnd:\t{own_pending:016x}\nShdPnd:\t{:016x}\nSigBlk:\t{mask:016x}\nSigIgn:\t{ignored:016x}\nSigCgt:\t{caught:016x}\n\
                     CapInh:\t{inheritable:016x}\nCapPrm:\t{permitted:016x}\nCapEff:\t{effective:016x}\nCapBnd:\t{bounding:016x}\n\
                     CapAmb:\t{ambient:016x}\nCpus_allowed:\t3\nCpus_allowed_list:\t0-1\n\
                     voluntary_ctxt_switches:\t0\nnonvoluntary_ctxt_switches:\t0\n",
                    process.pending.set,
                )
            }
            _ => self.regions_of(process).iter().map(|region| self.describe_region(region, name == "smaps")).collect(),
        }
    }

    fn describe_region(
        &self,
        Region { range, prot, is_shared, role, file }: &Region,
        has_sizes: bool,
    ) -> String {
        let bit = |bit, letter| if prot & bit == 0 { '-' } else { letter };
        let rights: String = [
            bit(libc::PROT_READ, 'r'),
            bit(libc::PROT_WRITE, 'w'),
            bit(libc::PROT_EXEC, 'x'),
            if *is_shared { 's' } else { 'p' },
        ]
        .iter()
        .collect();
        let name = match (file, role) {
            (Some(file), _) => {
                String::from_utf8_lossy(&self.path_of(&self.usual_place(file.pin.ino()))).into_owned()
            }
            (None, Role::Heap) => "[heap]".to_owned(),
            (None, Role::Stack) => "[stack]".to_owned(),
            (None, Role::Vdso) => "[vdso]".to_owned(),
            (None, Role::Plain | Role::Trampolines(_) | Role::SystemV(_)) => String::new(),
        };
        let (offset, device) = file.as_ref().map_or((0, "00:00 0"), |file| (file.offset, "08:01 1"));
        let line = format!("{:08x}-{:08x} {rights} {offset:08x} {device} {name}\n", range.start, range.end);
        if !has_sizes {
            return line;
        }
        let zeros =
            "Rss Pss Shared_Clean Shared_Dirty Private_Clean Private_Dirty AnonHugePages Swap".split(' ');
        let sizes =
            [("Size", (range.end - range.start) / 1024)].into_iter().chain(zeros.map(|name| (name, 0)));
        sizes.fold(line, |text, (name, size)| format!("{text}{:<16}{size:>8} kB\n", format!("{name}:")))
    }
}
