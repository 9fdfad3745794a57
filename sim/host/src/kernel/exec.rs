//! `execve`, and the first process of a node.

use std::os::unix::ffi::OsStrExt;
use std::rc::Rc;

use rustix::io::Errno;

use super::credentials::Credentials;
use super::process::{COMM_BYTES, INIT, Inherited, Process, Thread};
use super::signal::Actions;
use super::{Kernel, Launch, Outlet, Place};
use crate::abi::{Fd, PAGE, Pid, SigStack, require};
use crate::file::device::Console;
use crate::fs::{Body, FileSystem, Ino};
use crate::loader::elf::{self, Elf, Problem};
use crate::loader::{Loader, Start};
use crate::platform::cpu::Context;

/// How many scripts may be each other's interpreters.
const SCRIPTS_MAX: usize = 5;
/// The stack of a program with no limit, or a huge one, and the least that one gets.
const STACK_BYTES_MAX: u64 = 1 << 30;
const STACK_BYTES_MIN: u64 = 128 << 10;

impl Kernel {
    /// Makes a child of init without a program, and switches to it.
    pub(super) fn add_first_process(&mut self, is_main: bool) -> Pid {
        // The parent of a container's first processes is outside of it.
        let parent =
            if self.container.as_ref().is_some_and(|container| !container.has_init) { 0 } else { INIT };
        let pid = if is_main && parent != INIT { INIT } else { self.new_pid() };

        let credentials = self.container.as_ref().map(|container| container.credentials.clone());
        // It may lie in a tmpfs, which each start replaces.
        let working_dir =
            self.container.as_ref().and_then(|container| self.fs.locate(&container.root.working_dir));
        let inherited = Inherited {
            group: pid,
            session: INIT,
            credentials: credentials.unwrap_or_else(|| Credentials::of(self.init.node.user)),
            job: None,
            root: Place::on_disk(FileSystem::ROOT),
            cwd: Place::Disk {
                ino: working_dir.map_or(self.fs.aliased[0], |position| position.ino),
                mount: working_dir.and_then(|position| position.mount),
                is_aliased: self.fs.root.is_none(),
            },
            umask: 0o022,
            limits: super::limits::initial(),
            actions: Actions::new(),
            executable: None,
            image: Default::default(),
            settings: Default::default(),
        };
        let space = self.memory.borrow_mut().create_space();
        self.processes.insert(
            pid,
            Box::new(Process::new(inherited, parent, space, Rc::default(), self.clock.uptime())),
        );
        self.add_thread(pid, Thread::new(pid, Context::new(0, 0)));
        self.switch_to(pid);
        pid
    }

    pub(super) fn start_first_process(&mut self, launch: &Launch) -> Result<(), Errno> {
        self.init.main = self.add_first_process(true);
        let null = self.resolve_path(Fd::CWD, b"/dev/null", true)?;
        let standard = [
            self.open_place(null, libc::O_RDONLY)?,
            self.open_console(Outlet::Story),
            self.open_console(Outlet::Story),
        ];
        standard.into_iter().enumerate().for_each(|(fd, file)| self.install_at(fd, file, 0));
        if self.container.is_some() {
            return self.exec_words(&launch.args, launch);
        }
        // As it was named, so that the program does not see where firedrill was called.
        let program = &launch.program;
        let is_found =
            launch.folder.join(&program.name).canonicalize().is_ok_and(|found| found == program.path());
        let name = if is_found { program.name.as_os_str() } else { program.path().as_os_str() }.as_bytes();
        let args = launch.args.iter().map(|arg| arg.clone().into_bytes()).collect();
        let place = self.resolve_program(name)?;
        // A drill may name a file that nobody has made executable.
        place.ino().into_iter().for_each(|ino| self.fs[ino].permissions |= 0o100);
        self.exec(place, name, args, &launch.variables())
    }

    /// Executes a command line with the environment of the node, in whose `PATH` a bare name is looked for.
    pub(super) fn exec_words(&mut self, words: &[String], launch: &Launch) -> Result<(), Errno> {
        let mut name = words[0].clone();
        if !name.contains('/') {
            let path = launch
                .environment
                .iter()
                .find(|(variable, _)| variable == "PATH")
                .map_or("", |(_, path)| path);
            let mut candidates = path.split(':').map(|directory| format!("{directory}/{name}"));
            let found = candidates.find(|file| {
                self.resolve_program(file.as_bytes()).and_then(|place| self.open_executable(&place)).is_ok()
            });
            name = found.ok_or(Errno::NOENT)?;
        }

        let place = self.resolve_program(name.as_bytes())?;
        let args = words.iter().map(|word| word.clone().into_bytes()).collect();
        self.exec(place, name.as_bytes(), args, &launch.variables())
    }

    fn resolve_program(&mut self, path: &[u8]) -> Result<Place, Errno> {
        self.fs.temporary.show_program(path);
        self.resolve_path(Fd::CWD, path, true)
    }

    pub(super) fn open_console(&mut self, outlet: Outlet) -> Rc<crate::file::OpenFile> {
        self.files.open(Rc::new(Console::to(outlet)), libc::O_RDWR)
    }

    /// The inode of a file that the current process may run, and its first bytes.
    fn open_executable(&mut self, place: &Place) -> Result<(Ino, Vec<u8>), Errno> {
        let ino = place.ino().ok_or(Errno::ACCESS)?;
        require(!matches!(self.fs[ino].body, Body::Symlink(_)), Errno::LOOP)?;
        require(matches!(self.fs[ino].body, Body::File(_)), Errno::ACCESS)?;
        self.credentials().check(&self.fs[ino], libc::X_OK)?;
        self.fs.real_file(ino)?;
        Ok((ino, self.fs.peek(ino, 0, elf::HEAD_BYTES)))
    }

    fn parse_executable(&mut self, head: &[u8], name: &[u8]) -> Result<Elf, Errno> {
        Elf::parse(head).map_err(|problem| {
            if problem == Problem::OtherArchitecture {
                self.note_refusal(format!("runs {}, which {problem}", String::from_utf8_lossy(name)), true);
            }
            Errno::NOEXEC
        })
    }

    /// Replaces the program of the current process by the one at `place`, which was called `name`.
    pub(crate) fn exec(
        &mut self,
        mut place: Place,
        name: &[u8],
        mut args: Vec<Vec<u8>>,
        environment: &[Vec<u8>],
    ) -> Result<(), Errno> {
        args.resize(args.len().max(1), Vec::new());
        let (mut ino, mut head) = self.open_executable(&place)?;
        let (mut script, mut depth) = (name.to_vec(), 0);
        while let Some(words) = elf::shebang(&head) {
            depth += 1;
            require(depth <= SCRIPTS_MAX, Errno::LOOP)?;
            let interpreter = words.first().ok_or(Errno::NOEXEC)?.clone();
            place = self.resolve_program(&interpreter)?;
            (ino, head) = self.open_executable(&place)?;
            args.splice(..1, words.into_iter().chain([std::mem::replace(&mut script, interpreter)]));
        }
        let program = self.parse_executable(&head, &script)?;
        let mut linker = None;
        if let Some(at) = &program.linker {
            let path = self.fs.peek(ino, at.start, (at.end - at.start) as usize);
            let found = self.resolve_program(path.split(|byte| *byte == 0).next().unwrap_or_default())?;
            let (ino, head) = self.open_executable(&found)?;
            linker = Some((ino, Elf::parse(&head).map_err(|_| Errno::LIBBAD)?));
        }

        let mut credentials = self.credentials().clone();
        let (inode, gains) =
            (&self.fs[ino], !self.process().settings.contains_key(&libc::PR_SET_NO_NEW_PRIVS));
        for (ids, bit, owner) in [
            (&mut credentials.user, libc::S_ISUID, inode.uid),
            (&mut credentials.group, libc::S_ISGID, inode.gid),
        ] {
            ids.effective = if inode.permissions & bit != 0 && gains { owner } else { ids.effective };
            ids.saved = ids.effective;
        }
        let has_changed_ids =
            [credentials.user, credentials.group].iter().any(|ids| ids.effective != ids.real);
        credentials.capabilities.follow_exec(
            credentials.user,
            if gains { inode.capabilities } else { 0 },
            has_changed_ids,
        );

        let start = Start {
            program: (ino, &program),
            linker: linker.as_ref().map(|(ino, elf)| (*ino, elf)),
            name,
            args: &args,
            environment,
            random: self.random_bytes(16),
            ids: [
                credentials.user.real,
                credentials.user.effective,
                credentials.group.real,
                credentials.group.effective,
            ],
            stack_bytes: self
                .limit(libc::RLIMIT_STACK)
                .clamp(STACK_BYTES_MIN, STACK_BYTES_MAX)
                .next_multiple_of(PAGE),
        };
        let mut memory = self.memory.borrow_mut();
        let space = memory.create_space();
        let image = Loader { memory: &mut memory, fs: &mut self.fs, space }.load(&start);
        let image = image.inspect_err(|_| memory.release_space(space, &mut self.fs))?;
        drop(memory);

        self.note_exit(false);
        self.leave_program();
        self.current.space = space;
        let name: Vec<u8> = name
            .rsplit(|byte| *byte == b'/')
            .next()
            .unwrap_or_default()
            .iter()
            .copied()
            .take(COMM_BYTES)
            .collect();
        let thread = self.thread_mut();
        (thread.context, thread.signal_stack, thread.name) =
            (Context::new(image.entry, image.stack_pointer), SigStack::default(), name.clone());
        thread.interrupted.clear();
        let pin = self.fs[ino].pin();
        let process = self.process_mut();
        (process.space, process.image, process.executable, process.name) =
            (space, image, Some((place, pin)), name);
        self.count_start();
        let process = self.process_mut();
        (process.credentials, process.has_execed, process.exit_signal) = (credentials, true, libc::SIGCHLD);
        process.actions.reset_handlers();
        self.unshare_fds();
        for fd in self.fds_where(|_, descriptor| descriptor.closes_on_exec) {
            self.close(fd)?;
        }
        Ok(())
    }
}
