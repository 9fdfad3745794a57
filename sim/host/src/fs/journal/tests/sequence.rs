//! Seeded sequences of file operations, and the simulated disk that plays them.

use std::collections::BTreeMap;
use std::ops::Range;

use firedrill_world::{Duration, Instant, Rng, Seed};

use crate::abi::PAGE;
use crate::fs::journal::writeback::COMMIT_INTERVAL;
use crate::fs::{Body, Data, Directory, FileSystem, Ino, Inode, Promises, Scope, Sync};

/// Few, so that operations meet.
const FILES: [&str; 6] = ["a", "a", "b", "b", "d/a", "e/a"];
const DIRECTORIES: [&str; 3] = ["d", "e", "d/e"];
pub(super) const SYNC_TIME: Duration = Duration::from_millis(10);

type Path = &'static str;
/// The contents of each file by its path, and `None` for a directory.
pub(super) type State = BTreeMap<String, Option<Vec<u8>>>;

/// Each opens its file and closes it again, except that `Truncate` leaves it open, as `O_TRUNC` would for the next write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Operation {
    Create(Path),
    Mkdir(Path),
    /// With a scope, the file is opened with `O_DSYNC` or `O_SYNC`.
    Write {
        path: Path,
        range: Range<u64>,
        byte: u8,
        sync: Option<Scope>,
    },
    Truncate(Path, u64),
    Fallocate(Path, u64),
    Rename(Path, Path),
    Link(Path, Path),
    Unlink(Path),
    Sync(Path, Scope),
    /// Starts the writeback from an offset on, as memory pressure would.
    Writeback(Path, u64),
    Wait(Duration),
}

pub(super) fn sequence(seed: u64) -> Vec<Operation> {
    let mut rng = Seed::from_u64(seed).rng();
    let mut operations = vec![Operation::Create("a")];
    let mut model = Model::after(&operations);

    let length = rng.between(6, 30) as usize;
    while operations.len() < length {
        let operation = model.draw(operations.len() as u8, &mut rng);
        operations.extend(operation.filter(|operation| model.apply(operation).is_some()));
    }

    // It takes real time, so few sequences have it.
    if rng.chance_ppm(50_000) {
        operations.insert(length - rng.between(0, 3) as usize, Operation::Wait(COMMIT_INTERVAL));
    }
    operations
}

fn one_of<T: Copy>(all: &[T], rng: &mut Rng) -> T {
    all[rng.between(0, all.len() as u64 - 1) as usize]
}

pub(super) struct Model {
    pub(super) fs: FileSystem,
    now: Instant,
}

impl Model {
    pub(super) fn after(operations: &[Operation]) -> Self {
        let mut fs = FileSystem::default();
        let root = fs.add(Inode::new(Body::Directory(Directory::default()), 0o755, (0, 0), 0));
        fs.aliased.push(root.ino());

        let mut model = Self { fs, now: Instant::ZERO };
        for operation in operations {
            model.apply(operation).expect("the operation is possible");
        }
        model
    }

    pub(super) fn lose_power(mut self, promises: Promises, seed: u64) -> Self {
        self.fs.lose_power(promises, None, &mut Seed::from_u64(seed).rng());
        self
    }

    pub(super) fn tree(&mut self) -> BTreeMap<String, Ino> {
        let tree = super::tree(&mut self.fs, FileSystem::ROOT);
        tree.into_iter().map(|(names, ino)| (String::from_utf8(names.join(&b'/')).unwrap(), ino)).collect()
    }

    pub(super) fn read(&mut self, ino: Ino) -> Vec<u8> {
        self.fs.peek(ino, 0, usize::MAX)
    }

    pub(super) fn state(&mut self) -> State {
        let tree = self.tree();
        tree.into_iter()
            .map(|(path, ino)| (path, (!self.fs[ino].is_directory()).then(|| self.read(ino))))
            .collect()
    }

    pub(super) fn find(&mut self, path: Path) -> Option<Ino> {
        path.split_terminator('/')
            .try_fold(FileSystem::ROOT, |parent, name| self.fs.lookup(parent, name.as_bytes()))
    }

    fn entry(&mut self, path: Path) -> Option<(Ino, &'static [u8])> {
        let (parent, name) = path.rsplit_once('/').unwrap_or(("", path));
        Some((self.find(parent)?, name.as_bytes()))
    }

    fn free_entry(&mut self, path: Path) -> Option<(Ino, &'static [u8])> {
        self.entry(path).filter(|_| self.find(path).is_none())
    }

    fn draw(&mut self, byte: u8, rng: &mut Rng) -> Option<Operation> {
        let path = one_of(&FILES, rng);
        let length = self.find(path).map_or(0, |ino| self.fs.length(ino));
        let count = one_of(&[rng.between(1, 300), rng.between(1, 3 * PAGE), PAGE], rng);
        let within = rng.between(0, length);
        let scope = one_of(&[Scope::Data, Scope::Data, Scope::All], rng);
        let sync = rng.chance_ppm(200_000).then_some(scope);

        Some(match rng.between(0, 26) {
            0..=2 => Operation::Create(path),
            3..=8 => Operation::Write { path, range: length..length + count, byte, sync },
            9..=11 if within < length => {
                Operation::Write { path, range: within..length.min(within + count), byte, sync }
            }
            12 => Operation::Write { path, range: 2 * within..2 * within + count, byte, sync },
            13 | 14 => Operation::Truncate(path, one_of(&[0, within, length + count], rng)),
            15 => Operation::Fallocate(path, length + count),
            16 | 17 => Operation::Rename(path, one_of(&FILES, rng)),
            18 => Operation::Link(path, one_of(&FILES, rng)),
            19 => Operation::Unlink(path),
            20 if rng.chance_ppm(500_000) => Operation::Mkdir(one_of(&DIRECTORIES, rng)),
            20 => Operation::Rename(one_of(&DIRECTORIES, rng), one_of(&DIRECTORIES, rng)),
            21..=23 => Operation::Sync(path, scope),
            24 => Operation::Sync(one_of(&["", "d", "e"], rng), Scope::All),
            25 => Operation::Writeback(path, one_of(&[0, within], rng)),
            26 if rng.chance_ppm(300_000) => Operation::Wait(10 * SYNC_TIME),
            _ => return None,
        })
    }

    /// Does what the system calls do to the file system. `None` if they would fail, or change nothing.
    pub(super) fn apply(&mut self, operation: &Operation) -> Option<()> {
        match *operation {
            Operation::Create(path) => self.create(path, Body::File(Data::default()))?,
            Operation::Mkdir(path) => self.create(path, Body::Directory(Directory::default()))?,
            Operation::Write { path, ref range, byte, sync } => self.with_file(path, |fs, ino| {
                fs.write(ino, range.start, &vec![byte; range.clone().count()]).unwrap();
                sync.map(|scope| Sync::Parts(fs.unsynced_parts(ino, range.clone(), scope)))
            })?,
            Operation::Truncate(path, length) => {
                let ino = self.find(path).filter(|ino| self.fs.length(*ino) != length)?;
                self.fs.set_length(ino, length).unwrap();
            }
            Operation::Fallocate(path, length) => self.with_file(path, |fs, ino| {
                fs.allocate(ino, 0..length).unwrap();
                fs.set_length(ino, length).unwrap();
                None
            })?,
            Operation::Rename(from, to) => self.rename(from, to)?,
            Operation::Link(from, to) => {
                let ino = self.find(from)?;
                let (parent, name) = self.free_entry(to)?;
                self.fs.link(parent, name, ino);
            }
            Operation::Unlink(path) => {
                let ino = self.find(path)?;
                let (parent, name) = self.entry(path)?;
                self.fs.unlink(parent, name, ino);
            }
            Operation::Sync(path, scope) => self.with_file(path, |fs, ino| fs.begin_sync(ino, scope))?,
            Operation::Writeback(path, _) => self.with_file(path, |fs, ino| {
                fs.note_early_writeback(ino);
                None
            })?,
            Operation::Wait(time) => self.now = self.now.after(time),
        }

        self.fs.pass_time(self.now);
        Some(())
    }

    fn create(&mut self, path: Path, body: Body) -> Option<()> {
        let (parent, name) = self.free_entry(path)?;
        let pin = self.fs.add(Inode::new(body, 0o755, (0, 0), 0));
        self.fs.link(parent, name, pin.ino());
        Some(())
    }

    fn rename(&mut self, from: Path, to: Path) -> Option<()> {
        let moved = self.find(from)?;
        let source = self.entry(from)?;
        let target = if self.fs[moved].is_directory() { self.free_entry(to) } else { self.entry(to) }?;

        let is_possible = self.find(to) != Some(moved) && !self.fs.is_within(target.0, moved);
        is_possible.then(|| self.fs.rename(source, target, false))
    }

    /// Opens a file, waits for the sync that `action` begins, and closes it.
    fn with_file(
        &mut self,
        path: Path,
        action: impl FnOnce(&mut FileSystem, Ino) -> Option<Sync>,
    ) -> Option<()> {
        let ino = self.find(path)?;
        if let Some(sync) = action(&mut self.fs, ino) {
            self.now = self.now.after(SYNC_TIME);
            self.fs.set_uptime(self.now);
            self.fs.end_sync(sync);
        }

        self.fs.note_close(ino);
        Some(())
    }
}
