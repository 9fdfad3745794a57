//! Every state that real ext4 leaves after a power loss is one that the model can produce, apart from one bug of the kernel
//! (see [`lost_by_kernel_bug`]). `.ci/nightly ext4` runs this.
//!
//! Sequences run on an image behind a loop device. A copy of that image is what the disk has at that moment, and mounting the copy
//! replays its journal. The test touches no other device or mount, and changes no setting of the machine.
//!
//! Absent: cuts within a system call, and the expiry of dirty pages, which is a setting of the whole machine.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;

use firedrill_world::{Duration, Seed};
use rustix::fs::{Advice, FallocateFlags};

use super::search::{can_produce, describe};
use super::sequence::{Model, Operation, SYNC_TIME, State, sequence};
use crate::abi::PAGE;
use crate::fs::journal::writeback::COMMIT_INTERVAL;
use crate::fs::{Ino, Promises, Scope};

/// The kernel rounds the timer of a commit up to a whole second, and the commit takes time too.
const COMMIT_SLACK: Duration = Duration::from_secs(2);

fn run(command: &mut Command) {
    let help = "this test needs e2fsprogs, root and a free loop device; give a container `--privileged`";
    let output =
        command.output().unwrap_or_else(|error| panic!("{command:?} does not start: {error}; {help}"));
    assert!(output.status.success(), "{command:?} fails: {}{help}", String::from_utf8_lossy(&output.stderr));
}

/// A temporary directory with an image and its mount point.
struct Scratch(PathBuf);

impl Scratch {
    fn new() -> Self {
        let scratch = Self(std::env::temp_dir().join(format!("firedrill-ext4-{}", std::process::id())));
        fs::create_dir_all(scratch.0.join("mount")).unwrap();
        scratch
    }

    fn image(&self) -> PathBuf {
        self.0.join("image")
    }

    /// An empty file system, with the blocks and inodes of a large one.
    fn format(&self) -> Vec<u8> {
        let options = "-q -T default -b 4096 -E lazy_itable_init=0,lazy_journal_init=0";
        run(Command::new("mkfs.ext4").args(options.split(' ')).arg(self.image()).arg("12M"));
        self.snapshot()
    }

    fn mount(&self, image: &[u8], options: &str) -> Mount {
        // A new file, as the last loop device may still have the old one.
        fs::remove_file(self.image()).unwrap();
        fs::write(self.image(), image).unwrap();

        let point = self.0.join("mount");
        run(Command::new("mount").args(["-t", "ext4", "-o", options]).arg(self.image()).arg(&point));
        Mount(point)
    }

    /// Two equal readings show that no write came in between.
    fn snapshot(&self) -> Vec<u8> {
        loop {
            let image = fs::read(self.image()).unwrap();
            if image == fs::read(self.image()).unwrap() {
                return image;
            }
        }
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        _ = fs::remove_dir_all(&self.0);
    }
}

/// Unmounting it also frees its loop device.
struct Mount(PathBuf);

impl Drop for Mount {
    fn drop(&mut self) {
        run(Command::new("umount").arg(&self.0));
    }
}

impl Mount {
    /// Returns a file that has to stay open.
    fn apply(&self, operation: &Operation) -> io::Result<Option<File>> {
        let at = |path| self.0.join(path);
        let open = |path, flags| File::options().write(true).custom_flags(flags).open(at(path));

        match *operation {
            Operation::Create(path) => drop(File::create_new(at(path))?),
            Operation::Mkdir(path) => fs::create_dir(at(path))?,
            Operation::Write { path, ref range, byte, sync } => {
                let flags =
                    sync.map_or(0, |scope| if scope == Scope::All { libc::O_SYNC } else { libc::O_DSYNC });
                open(path, flags)?.write_all_at(&vec![byte; range.clone().count()], range.start)?;
            }
            Operation::Truncate(path, length) => {
                let file = open(path, 0)?;
                file.set_len(length)?;
                return Ok(Some(file));
            }
            Operation::Fallocate(path, length) => {
                rustix::fs::fallocate(open(path, 0)?, FallocateFlags::empty(), 0, length)?
            }
            Operation::Rename(from, to) => fs::rename(at(from), at(to))?,
            Operation::Link(from, to) => fs::hard_link(at(from), at(to))?,
            Operation::Unlink(path) => fs::remove_file(at(path))?,
            Operation::Sync(path, Scope::All) => File::open(at(path))?.sync_all()?,
            Operation::Sync(path, Scope::Data) => File::open(at(path))?.sync_data()?,
            Operation::Writeback(path, from) => {
                rustix::fs::fadvise(open(path, 0)?, from, None, Advice::DontNeed)?
            }
            Operation::Wait(time) => sleep(time + time.min(COMMIT_SLACK)),
        }

        // As long as on the simulated disk. Within one tick of the clock, a write would not change the times of its file.
        if matches!(
            operation,
            Operation::Sync(..) | Operation::Writeback(..) | Operation::Write { sync: Some(_), .. }
        ) {
            sleep(SYNC_TIME);
        }
        Ok(None)
    }

    fn state(&self) -> State {
        let mut state = State::new();
        self.collect(&self.0, &mut state);
        state.remove("lost+found");
        state
    }

    fn collect(&self, directory: &Path, state: &mut State) {
        for entry in fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            let name = path.strip_prefix(&self.0).unwrap().display().to_string();
            state.insert(name, path.is_file().then(|| fs::read(&path).unwrap()));
            if path.is_dir() {
                self.collect(&path, state);
            }
        }
    }
}

/// What a power loss leaves after each of these numbers of operations.
fn states_at(
    scratch: &Scratch,
    empty: &[u8],
    operations: &[Operation],
    cuts: &[usize],
) -> Vec<(usize, State)> {
    // A slow machine must not add a commit to a sequence that takes no time.
    let waits = operations.contains(&Operation::Wait(COMMIT_INTERVAL));
    let mount = scratch.mount(empty, if waits { "loop" } else { "loop,commit=600" });
    let mut open_files = Vec::new();
    let mut images = Vec::new();

    for (done, operation) in (1..).zip(operations) {
        open_files
            .extend(mount.apply(operation).unwrap_or_else(|error| panic!("{operation:?} fails: {error}")));
        if cuts.contains(&done) {
            images.push((done, scratch.snapshot()));
        }
    }
    assert!(
        mount.state() == Model::after(operations).state(),
        "they differ with the power on: {operations:?}"
    );
    drop(open_files);
    drop(mount);

    images.into_iter().map(|(done, image)| (done, scratch.mount(&image, "loop").state())).collect()
}

/// The lengths that a state has under the names of one file. A power loss can undo a rename, so earlier names count too.
fn lengths_on_disk(file: Ino, operations: &[Operation], state: &State) -> Vec<u64> {
    let entries = (1..=operations.len()).flat_map(|done| Model::after(&operations[..done]).tree());
    let names = entries.filter(|(_, ino)| *ino == file).map(|(name, _)| name);
    let contents = names.filter_map(|name| state.get(&name)?.as_ref());
    contents.map(|bytes| bytes.len() as u64).collect()
}

/// Whether the state is explained by a bug that makes ext4 lose the end of a synchronous write.
///
/// ext4 updates the length on disk only when a write extends the file, or when writeback allocates a block. A write with `O_SYNC`
/// or `O_DSYNC` does neither if an unsynced write has already extended the file, and it ends in the last allocated block. Its
/// bytes beyond the old length are then lost. The model keeps them, because a program that relies on `O_SYNC` is correct.
fn lost_by_kernel_bug(operations: &[Operation], promises: Promises, state: &State) -> bool {
    let mut weakened = Vec::new();

    for (index, operation) in operations.iter().enumerate() {
        let Operation::Write { path, ref range, byte, sync: sync @ Some(_) } = *operation else {
            weakened.push(operation.clone());
            continue;
        };

        let mut before = Model::after(&operations[..index]);
        let ino = before.find(path).unwrap();
        let disk_lengths = lengths_on_disk(ino, operations, state);
        let extends_file = range.end > before.fs.length(ino);
        let ends_in_last_block =
            |length: &&u64| **length < range.end && range.end <= length.next_multiple_of(PAGE);

        let synced_until = match disk_lengths.iter().find(ends_in_last_block) {
            Some(length) if !extends_file => range.start.max(*length),
            _ => range.end,
        };
        if range.start < synced_until {
            weakened.push(Operation::Write { path, range: range.start..synced_until, byte, sync });
        }
        if synced_until < range.end {
            weakened.push(Operation::Write { path, range: synced_until..range.end, byte, sync: None });
        }
    }

    weakened != operations && can_produce(&weakened, promises, state)
}

#[test]
fn only_the_known_kernel_bug_excuses_a_lost_synchronous_write() {
    let write = |range, byte, sync| Operation::Write { path: "a", range, byte, sync };
    let synced =
        [Operation::Create("a"), write(0..100, 1, Some(Scope::All)), Operation::Sync("", Scope::All)];
    let unsynced_tail = write(3 * PAGE..4 * PAGE, 2, None);
    let in_last_block = write(100..200, 3, Some(Scope::Data));
    let in_new_block = write(100..PAGE + 1, 3, Some(Scope::Data));
    let old_contents = State::from([("a".to_owned(), Some(vec![1; 100]))]);

    let cases = [
        (vec![unsynced_tail.clone(), in_last_block.clone()], true),
        (vec![unsynced_tail, in_new_block], false),
        (vec![in_last_block], false),
    ];
    for (writes, is_excused) in cases {
        let operations = [&synced[..], &writes].concat();
        for promises in [Promises::Ext4, Promises::Posix] {
            assert!(!can_produce(&operations, promises, &old_contents), "{writes:?}");
            assert_eq!(lost_by_kernel_bug(&operations, promises, &old_contents), is_excused, "{writes:?}");
        }
    }
}

#[test]
fn the_length_of_another_file_does_not_excuse_a_lost_overwrite() {
    let write = |path, range, byte| Operation::Write { path, range, byte, sync: Some(Scope::All) };
    let operations = [
        Operation::Create("a"),
        Operation::Create("b"),
        write("a", 0..300, 1),
        write("b", 0..100, 2),
        Operation::Sync("", Scope::All),
        write("a", 100..200, 3),
    ];
    let state = State::from([("a".to_owned(), Some(vec![1; 300])), ("b".to_owned(), Some(vec![2; 100]))]);

    for promises in [Promises::Ext4, Promises::Posix] {
        assert!(!lost_by_kernel_bug(&operations, promises, &state));
    }
}

#[test]
#[ignore = "needs root and a loop device"]
#[expect(clippy::print_stderr, reason = "it says what was compared")]
fn the_model_can_produce_every_state_that_real_ext4_leaves() {
    let first: u64 = std::env::var("FIREDRILL_TEST_FIRST_SEED").map_or(0, |seed| seed.parse().unwrap());
    let scratch = Scratch::new();
    let empty = scratch.format();

    let mut compared = 0;
    let mut with_loss = 0;
    let mut disagreements = 0;
    for seed in first..first + 300 {
        let operations = sequence(seed);
        let mut rng = Seed::from_u64(seed).fork("cuts").rng();
        let mut cut = || rng.between(3, operations.len() as u64) as usize;

        for (done, state) in states_at(&scratch, &empty, &operations, &[cut(), cut(), operations.len()]) {
            let done = &operations[..done];
            compared += 1;
            with_loss += u32::from(state != Model::after(done).state());

            for promises in [Promises::Ext4, Promises::Posix] {
                if can_produce(done, promises, &state) {
                    continue;
                }
                if lost_by_kernel_bug(done, promises, &state) {
                    eprintln!(
                        "seed {seed}: real ext4 lost a synchronous write, which the model {promises:?} keeps"
                    );
                    continue;
                }

                disagreements += 1;
                eprintln!("seed {seed}: the model {promises:?} cannot produce\n{}after", describe(&state));
                done.iter().for_each(|operation| eprintln!("  {operation:?}"));
            }
        }
    }

    eprintln!("from seed {first}: {compared} states, {with_loss} with a loss, {disagreements} disagreements");
    assert_eq!(disagreements, 0);
    assert!(with_loss > 0, "no cut has lost anything, so nothing was tested");
}
