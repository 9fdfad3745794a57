//! Files and folders: a program finds them as on Linux, whatever it does, and those of this machine stay as they are.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::{Path, PathBuf};

use crate::calls::PYTHON;
use crate::{drill, play, told};

const READS: &str = "the files of the test can be read";
const WRITES: &str = "there is room for the files of the test";

/// Everything below a folder: what it is, what is in it, and who may use it.
fn tree(folder: &Path) -> BTreeMap<PathBuf, (u32, String)> {
    let entries = fs::read_dir(folder).expect(READS).map(|entry| entry.expect(READS).path());
    let below = entries.flat_map(|path| {
        let found = path.symlink_metadata().expect(READS);
        let text = match found.file_type() {
            kind if kind.is_dir() => String::new(),
            kind if kind.is_symlink() => fs::read_link(&path).expect(READS).display().to_string(),
            _ => fs::read_to_string(&path).expect(READS),
        };
        let further = if found.is_dir() { tree(&path) } else { BTreeMap::new() };
        further.into_iter().chain([(path, (found.mode(), text))])
    });
    below.collect()
}

/// What a Python program prints that runs in a folder, on this machine itself and in a simulation.
fn both(code: &str, folder: &Path, other: &Path) -> (String, String) {
    let script = folder.with_extension("py");
    fs::write(&script, code).expect(WRITES);
    let real =
        std::process::Command::new(PYTHON).arg(&script).arg(folder).output().expect("there is a Python");
    let real = String::from_utf8_lossy(&[real.stdout, real.stderr].concat()).into_owned();
    let simulated = told(&play(
        &drill(1, &format!("{PYTHON} -u {} {}", script.display(), other.display()), "ends = true"),
        1,
    ));
    fs::remove_file(script).expect(WRITES);
    (real, simulated)
}

/// A program that changes what is in a folder of this machine does that on Linux and in a simulation alike, where nothing changes.
fn assert_as_on_linux(name: &str, fill: impl Fn(&Path), code: &str) {
    let folder =
        |kind: &str| std::env::temp_dir().join(format!("firedrill-{name}-{kind}-{}", std::process::id()));
    let (real, simulated) = (folder("real"), folder("simulated"));
    for folder in [&real, &simulated] {
        fs::create_dir_all(folder).expect(WRITES);
        fill(folder);
    }
    let before = tree(&simulated);
    let (expected, found) = both(&format!("{PRELUDE}{code}"), &real, &simulated);
    assert_eq!(tree(&simulated), before, "files of this machine have changed");
    let found: Vec<&str> = found.lines().filter(|line| line.starts_with('=')).collect();
    assert_eq!(found, expected.lines().collect::<Vec<_>>());
    assert!(found.last().is_some_and(|last| *last == "= the end"), "{expected}");
    [real, simulated].iter().for_each(|folder| fs::remove_dir_all(folder).expect(WRITES));
}

const PRELUDE: &str = r#"import ctypes, fcntl, mmap, os, socket, struct, sys
libc = ctypes.CDLL(None, use_errno=True)
os.chdir(sys.argv[1])
here = os.getcwd()
def tell(*said): print('=', *said, flush=True)
def read(name):
  try: return open(name).read()
  except OSError as error: return error.strerror
def write(name, text, flags=os.O_TRUNC, **folder):
  file = os.open(name, os.O_WRONLY | os.O_CREAT | flags, 0o644, **folder)
  os.write(file, text.encode())
  os.close(file)
def attempt(action, *args, **more):
  try: return action(*args, **more) or 'done'
  except OSError as error: return error.strerror
def show(folder='.'):
  for at, folders, files in sorted(os.walk(folder)):
    names = {name: os.readlink(os.path.join(at, name)) if os.path.islink(os.path.join(at, name)) else read(os.path.join(at, name))
      for name in sorted(folders + files)}
    tell(at, {name: said.replace(here, '') for name, said in names.items()})
"#;

#[tier::needs(python)]
#[test]
fn a_program_finds_the_permissions_and_times_that_it_gave_its_files() {
    let fill = |folder: &Path| fs::write(folder.join("old"), "of this machine").unwrap();
    let code = r#"os.umask(0o077)
tell(oct(os.umask(0o027)))
mode = lambda name: oct(os.stat(name).st_mode)
os.mkdir('private')
os.mkdir('closed', 0o500)
file = os.open('new', os.O_RDWR | os.O_CREAT, 0o666)
tell(mode('private'), mode('closed'), mode('new'))
os.fchmod(file, 0o400)
os.chmod('old', 0o750)
tell(mode('new'), mode('old'), os.access('new', os.X_OK), os.access('old', os.X_OK), os.access('none', os.F_OK))
os.utime('old', (5, 7))
os.utime(file, ns=(1, 2_000_000_003))
tell(os.stat('old').st_mtime_ns, os.stat('new').st_mtime_ns)
tell('the end')
"#;
    assert_as_on_linux("modes", fill, code);
}

#[tier::needs(python)]
#[test]
fn a_folder_that_is_a_link_by_now_leads_a_program_nowhere() {
    let fill = |folder: &Path| {
        fs::create_dir(folder.join("data")).unwrap();
        fs::write(folder.join("data/file"), "of this machine").unwrap();
    };
    let code = r#"os.mkdir('gone')
gone = os.open('gone', os.O_RDONLY)
os.chdir('gone')
os.rmdir(here + '/gone')
os.symlink(here + '/data', here + '/gone')
for at in [{}, {'dir_fd': gone}]:
  tell(attempt(write, 'file', 'changed', **at), attempt(write, 'new', 'made', **at), attempt(os.mkdir, 'folder', **at))
  tell(attempt(os.unlink, 'file', **at), attempt(os.chmod, 'file', 0o600, **at))
tell(attempt(os.rename, 'file', 'other'))
os.chdir(here)
show()
tell('the end')
"#;
    assert_as_on_linux("replaced", fill, code);
}

#[tier::needs(python)]
#[test]
fn no_path_leads_a_program_to_change_files_of_this_machine() {
    let fill = |folder: &Path| {
        for name in ["data/deep", "data/away", "server"] {
            fs::create_dir_all(folder.join(name)).unwrap();
        }
        for name in ["one", "two", "three", "four", "five", "six", "seven", "eight", "deep/file", "away/file"]
        {
            fs::write(folder.join("data").join(name), "of this machine").unwrap();
        }
        symlink(folder.join("data/one"), folder.join("server/absolute")).unwrap();
        symlink("../data/two", folder.join("server/relative")).unwrap();
        symlink("relative", folder.join("server/chain")).unwrap();
        symlink(folder.join("data"), folder.join("server/folder")).unwrap();
        symlink("folder/deep", folder.join("server/deep")).unwrap();
        symlink(folder.join("data/none"), folder.join("server/nothing")).unwrap();
        symlink("loop", folder.join("server/loop")).unwrap();
    };
    let code = r#"os.chdir('server')
write('absolute', 'changed')
write('chain', 'changed', os.O_APPEND)
write('nothing', 'made')
write('folder/three', 'changed')
write('deep/../four', 'changed')
write('deep/new', 'made')
write('file', 'changed', dir_fd=os.open('deep', os.O_RDONLY))
write('/proc/self/cwd/folder/five', 'changed')
write('/proc/self/root' + here + '/server/folder/five', ' twice', os.O_APPEND)
os.truncate('folder/six', 7)
os.chmod('folder/six', 0o600)
os.symlink(here + '/data', 'own')
write('own/seven', 'changed')
os.unlink('own/eight')
os.mkdir('own/made')
os.rename('own/away', 'away')
os.rename('absolute', 'own/made/link')
write('own/made/link', ' twice', os.O_APPEND)
socket.socket(socket.AF_UNIX).bind('own/socket')
os.unlink('own/socket')
file = os.open('relative', os.O_RDWR)
memory = mmap.mmap(file, 0)
memory[:2] = b'by'
memory.flush()
file = os.open('deep/file', os.O_RDONLY)
tell(attempt(os.write, file, b'no'), attempt(os.ftruncate, file, 0), attempt(mmap.mmap, file, 0))
tell(attempt(write, 'loop', ''), attempt(write, 'relative', '', os.O_NOFOLLOW), attempt(write, 'nothing', '', os.O_EXCL))
tell(read('deep/file/'), attempt(write, 'deep/file/more', ''), attempt(write, 'none/../file', ''))
tell(attempt(os.rmdir, 'own'), attempt(os.mkdir, 'nothing'))
os.chdir('deep')
tell(os.getcwd().replace(here, ''), read('../two'), oct(os.stat('../six').st_mode))
os.chdir(here)
show()
tell('the end')"#;
    assert_as_on_linux("links", fill, code);
}

#[tier::needs(python)]
#[test]
fn files_in_shared_memory_and_devices_of_this_machine_are_not_changed() {
    let shared = PathBuf::from(format!("/dev/shm/firedrill-{}", std::process::id()));
    fs::write(&shared, "of this machine").unwrap();
    let code = format!(
        "import os
def attempt(name, flags):
  try: return os.write(os.open(name, flags), b'changed')
  except OSError as error: return error.strerror
print(attempt('{}', os.O_RDWR), attempt('/dev/null', os.O_WRONLY), attempt('/dev/full', os.O_WRONLY))
print(attempt('/dev/ptmx', os.O_RDWR), open('{}').read(), flush=True)",
        shared.display(),
        shared.display()
    );
    let files = format!("ends = true\nfiles = {{ \"ask.py\" = '''{code}''' }}");
    let told = told(&play(&drill(1, &format!("{PYTHON} -u ask.py"), &files), 1));
    assert_eq!(fs::read_to_string(&shared).unwrap(), "of this machine");
    fs::remove_file(shared).unwrap();
    assert!(told.contains("7 7 No space left on device\n"), "{told}");
    assert!(told.contains("No such device or address changed machine\n"), "{told}");
}

#[tier::needs(python)]
#[test]
fn names_change_as_on_linux() {
    let fill = |folder: &Path| {
        for name in ["seeded", "other"] {
            fs::create_dir(folder.join(name)).unwrap();
        }
        for name in ["seeded/one", "seeded/two", "seeded/three", "other/file"] {
            fs::write(folder.join(name), name).unwrap();
        }
    };
    let code = r#"rename = lambda one, other, flags: libc.renameat2(-100, one, -100, other, flags) and os.strerror(ctypes.get_errno())
folder, reads = os.open('seeded', os.O_RDONLY), os.open('seeded/two', os.O_RDONLY)
write('seeded/new', 'new')
write('seeded/two', 'TWO', 0)
os.unlink('seeded/one')
os.rename('seeded', 'moved')
tell(os.read(os.open('new', os.O_RDONLY, dir_fd=folder), 9), os.read(reads, 99), os.path.exists('seeded'))
show()
write('a', 'A')
tell(rename(b'a', b'other/file', 1), rename(b'a', b'b', 1), rename(b'b', b'none', 2), rename(b'b', b'other', 2), rename(b'b', b'b/c', 2))
show()
tell(attempt(os.rmdir, 'other'), attempt(os.unlink, 'moved'), attempt(os.rmdir, 'moved'))
file = os.open('log', os.O_RDWR | os.O_CREAT)
os.write(file, b'12345')
os.lseek(file, 0, 0)
fcntl.fcntl(file, fcntl.F_SETFL, os.O_APPEND)
os.write(file, b'6')
os.pwrite(file, b'7', 0)
tell(read('log'), fcntl.fcntl(file, fcntl.F_GETFL) & (os.O_APPEND | os.O_ACCMODE))
os.unlink('log')
tell(os.fstat(file).st_nlink, os.pread(file, 9, 0), os.fstat(reads).st_nlink)
write('log', 'new')
writes = os.open('log', os.O_WRONLY)
tell(attempt(os.read, writes, 1), os.pread(file, 9, 0), read('log'))
folder = os.open('.', os.O_RDONLY)
os.listdir(folder)
write('later', '')
tell(sorted(os.listdir(folder)))
tell('the end')"#;
    assert_as_on_linux("names", fill, code);
}

#[tier::needs(python)]
#[test]
fn a_lock_on_a_range_belongs_to_whoever_opened_the_file() {
    let code = r#"def lock(file, kind, start=0, length=0, command=37):
  asked = struct.pack('hhqqi4x', kind, 0, start, length, 0)
  try: return struct.unpack('hhqqi4x', fcntl.fcntl(file, command, asked))[::2] if command == 36 else fcntl.fcntl(file, command, asked) and 'has it'
  except OSError as error: return error.strerror
READ, WRITE, NONE = fcntl.F_RDLCK, fcntl.F_WRLCK, fcntl.F_UNLCK
one, other = os.open('file', os.O_RDWR | os.O_CREAT), os.open('file', os.O_RDWR)
tell(lock(one, WRITE), lock(other, WRITE), lock(other, READ), lock(one, READ), lock(other, READ), lock(one, WRITE))
tell(lock(one, NONE), lock(other, NONE), lock(one, WRITE, 10, 10), lock(other, WRITE, 0, 10), lock(other, WRITE, 19, 1))
tell(lock(one, NONE, 12, 3), lock(other, WRITE, 12, 3), lock(other, WRITE, 11, 2), lock(other, WRITE, 15, 1))
tell(lock(other, WRITE, 0, 0, 36), lock(one, WRITE, 30, 1, 36), fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB))
tell(lock(os.open('file', os.O_RDONLY), WRITE, 50, 1))
import threading, time
began = time.monotonic()
threading.Thread(target=lambda: (time.sleep(.5), os.close(one))).start()
lock(other, WRITE, 0, 0, 38)
tell(round(time.monotonic() - began, 1))
tell('the end')"#;
    assert_as_on_linux("ranges", |_| (), code);
}

#[tier::needs(python)]
#[test]
fn a_file_was_changed_when_it_was_written_last() {
    let code = r#"import time
time.sleep(1)
write('file', 'new')
first = os.stat('file').st_mtime_ns
time.sleep(.1)
later = os.stat('file').st_mtime_ns
write('file', 'newer')
tell(first == later, 0 < os.stat('file').st_mtime - first / 1e9 < 1, abs(time.time() - first / 1e9) < 1)
tell(os.stat('old').st_mtime_ns == os.stat('old').st_mtime_ns < first)
tell('the end')"#;
    assert_as_on_linux("times", |folder| fs::write(folder.join("old"), "").unwrap(), code);
}
