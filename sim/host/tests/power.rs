//! What a program finds after a power loss: everything that it synced, and of the rest what may have reached the disk.

use std::collections::BTreeSet;

use crate::calls::PYTHON;
use crate::{drill, parse, play, told};

/// The story of a program that does something, loses power, and looks what it finds.
pub(crate) fn power_loss(seed: u64, first: &str, then: &str) -> String {
    power_loss_at(2, seed, first, then)
}

fn power_loss_at(second: u32, seed: u64, first: &str, then: &str) -> String {
    let code = format!(
        "import os, time
def write(name, text):
  with open(name, 'w') as file:
    file.write(text)
    file.flush()
    os.fsync(file)
def sync(folder='.'): os.fsync(os.open(folder, os.O_RDONLY))
read = lambda name: open(name).read() if os.path.exists(name) else '-'
if os.path.exists('began'):
  {then}
else:
  write('file', 'old')
  write('began', '')
  sync()
  {first}
time.sleep(100)"
    );
    let back = second + 1;
    let steps =
        format!("[[step]]\nat = \"{second}s\"\nkill = \"a\"\n[[step]]\nat = \"{back}s\"\nrestart = \"a\"\n");
    let files = format!("files = {{ \"ask.py\" = '''{code}''' }}\n{steps}");
    let limit = second + 8;
    let text = format!(
        "time_limit = '{limit}s'\nnodes.count = 1\n[config]\nprogram = '{PYTHON} -u ask.py'\n{files}"
    );
    told(&play(&parse(&text).expect("it is valid"), seed))
}

/// What the program found, behind that word.
pub(crate) fn found(told: &str) -> String {
    told.lines().find_map(|line| line.strip_prefix("found ")).unwrap_or_else(|| panic!("{told}")).to_owned()
}

/// After a power loss, a program `looks` at something and finds one of these, and each of them with some seed.
fn finds(first: &str, looks: &str, expected: &[&str]) {
    let mut all = BTreeSet::new();
    for seed in 0..100 {
        all.insert(found(&power_loss(seed, first, &format!("print('found', {looks})"))));
        if seed >= 6 && all.len() >= expected.len() {
            break;
        }
    }
    assert!(all.iter().eq(expected), "{first}: {all:?}");
}

#[tier::nightly]
#[test]
fn a_power_loss_takes_back_names_whose_folder_was_not_synced() {
    let finds = |first: &str, expected: &[&str]| finds(first, "read('file'), read('new')", expected);
    // The order of names is kept: `new` is there before `file` is another one.
    let renames = "write('new', 'new'); write('tmp', 'newer'); os.rename('tmp', 'file')";
    finds(renames, &["newer new", "old -", "old new"]);
    finds(&format!("{renames}; sync()"), &["newer new"]);
    finds(&format!("os.mkdir('other'); {renames}; sync('other')"), &["newer new", "old -", "old new"]);
    finds(&format!("{renames}; os.sync()"), &["newer new"]);
    finds("os.unlink('file')", &["- -", "old -"]);
    finds("os.unlink('file'); sync()", &["- -"]);
    finds(
        "open('file', 'w').write('unsynced')",
        &[" -", &format!("{} -", "\\u{0}".repeat(8)), "old -", "unsynced -"],
    );
    let undone = "the power loss undid, as their directory was not synced: removed file";
    let seeds = 4;
    let told = (0..seeds).map(|seed| power_loss(seed, "os.unlink('file')", "print('found', read('file'))"));
    assert!(told.into_iter().all(|told| told.contains(undone) == (found(&told) == "old")));
}

#[tier::needs(python)]
#[test]
fn what_was_written_long_ago_is_durable_without_a_sync() {
    let first = "os.mkdir('data'); open('data/new', 'w').write('new')";
    let then = "print('found', read('data/new'))";
    let seeds = 4;
    for seed in 0..seeds {
        assert_eq!(found(&power_loss_at(41, seed, first, then)), "new", "{seed}");
    }
    assert!((0..seeds).any(|seed| found(&power_loss(seed, first, then)) != "new"));
}

#[tier::needs(python)]
#[test]
fn a_power_loss_takes_back_what_was_written_and_not_synced() {
    let opened = |how: &str, then: &str| format!("log = os.open('file', os.{how}); {then}");
    // Whoever only writes loses that, too.
    finds(&opened("O_WRONLY", "os.write(log, b'new')"), "read('file')", &["new", "old"]);
    // What a file had before it was emptied comes back, and zeros where it has grown without its data.
    let emptied = "os.write(log, b'er'); os.ftruncate(log, 0)";
    finds(
        &opened("O_WRONLY | os.O_APPEND", emptied),
        "read('file')",
        &["", "old", "old\\u{0}\\u{0}", "older"],
    );
    // A write that is durable at once says nothing of others.
    let both = "os.write(log, b'g'); os.pwrite(os.open('file', os.O_WRONLY | os.O_SYNC), b'y', 2)";
    finds(&opened("O_WRONLY", both), "read('file')", &["gly", "oly"]);
}

#[tier::nightly]
#[test]
fn a_sync_makes_durable_what_was_there_when_it_began() {
    let meanwhile = |action: &str, sync: &str| {
        format!(
            "import threading
  log = os.open('file', os.O_WRONLY | os.O_APPEND)
  os.write(log, b'er')
  other = threading.Thread(target=lambda: (time.sleep(.005), {action}))
  other.start()
  {sync}
  other.join()"
        )
    };
    finds(
        &meanwhile("os.write(log, b' one')", "os.fsync(log)"),
        "read('file')",
        &["older", "older one", "older\\u{0}\\u{0}\\u{0}\\u{0}"],
    );
    finds(
        &meanwhile("os.write(log, b' one')", "os.sync()"),
        "read('file')",
        &["older", "older one", "older\\u{0}\\u{0}\\u{0}\\u{0}"],
    );
    finds(&meanwhile("os.mkdir('made')", "sync()"), "os.path.exists('made')", &["False", "True"]);
}

#[tier::ci]
#[test]
fn a_power_loss_takes_back_what_was_mapped_and_not_synced() {
    let code = "import mmap, os, time
names = ['mapped', 'msynced', 'osync']
if os.path.exists('osync'):
  print('found', *[open(name).read(1) for name in names], flush=True)
else:
  for name in names:
    file = os.open(name, os.O_RDWR | os.O_CREAT | (os.O_SYNC if name == 'osync' else 0))
    os.write(file, b'a')
    os.fsync(file)
    if name == 'osync':
      os.pwrite(file, b'b', 0)
    else:
      memory = mmap.mmap(file, 1)
      memory[0:1] = b'b'
      name == 'msynced' and memory.flush()
  os.fsync(os.open('.', os.O_RDONLY))
time.sleep(100)";
    let steps = "[[step]]\nat = \"2s\"\nkill = \"a\"\n[[step]]\nat = \"3s\"\nrestart = \"a\"\n";
    let files = format!("files = {{ \"ask.py\" = '''{code}''' }}\n{steps}");
    let scenario = drill(1, &format!("{PYTHON} -u ask.py"), &files);
    let found =
        |seed| told(&play(&scenario, seed)).lines().find(|line| line.contains("found")).map(str::to_owned);
    let found: BTreeSet<_> = (0..24).map(found).collect();
    let found: Vec<_> = found.iter().flatten().map(String::as_str).collect();
    assert_eq!(found, ["found a b b", "found b b b"]);
}

#[tier::nightly]
#[test]
fn a_sync_of_memory_reaches_the_file_that_is_there_now_and_no_more_of_it() {
    let begin = "import mmap
  def make(name, pages):
    file = os.open(name, os.O_RDWR | os.O_CREAT)
    os.ftruncate(file, pages * 4096)
    os.fsync(file)
    sync()
    return file
  file = make('mapped', 1)";
    let looks = "*[chr(byte) if byte else '-' for byte in open('mapped', 'rb').read()[::4096]]";
    let run = |then: &str, expected: &[&str]| finds(&format!("{begin}{then}"), looks, expected);
    // It moves when it grows, as something is behind it.
    let grows = "
  memory, behind = mmap.mmap(file, 0), mmap.mmap(-1, 4096)
  os.ftruncate(file, 3 * 4096)
  memory.resize(3 * 4096)
  memory[0], memory[8192] = b'ab'
  memory.flush()";
    run(grows, &["a - b"]);
    run(&format!("{grows}\n  memory[4096] = 99"), &["a - b", "a c b"]);
    // Another file was there before.
    let replaced = "
  before, memory = mmap.mmap(-1, 4096), mmap.mmap(make('other', 1), 0)
  before.close()
  memory.close()
  os.ftruncate(file, 2 * 4096)
  os.fsync(file)
  memory = mmap.mmap(file, 0)
  memory[0], memory[4096] = b'ab'
  memory.flush(4096, 4096)";
    run(replaced, &["- b", "a b"]);
}

#[tier::needs(python)]
#[test]
fn a_database_that_removes_its_journal_to_commit_survives_a_power_loss() {
    // Without `extra`, it does not sync the folder then, and says so: the last commit may be lost.
    for (mode, syncs) in [("delete", "extra"), ("wal", "full")] {
        let first = format!(
            "import sqlite3
  data = sqlite3.connect('data', isolation_level=None)
  data.execute('pragma journal_mode = {mode}')
  data.execute('pragma synchronous = {syncs}')
  data.execute('create table two (one, other)')
  for number in range(200):
    data.execute('insert into two values (?, ?)', (number, 'x' * 3000))
    write('file', str(number))"
        );
        let then = "import sqlite3
  data = sqlite3.connect('data')
  rows = data.execute('select count(*) from two').fetchone()[0]
  print('found', data.execute('pragma integrity_check').fetchone()[0], rows > int('0' + read('file')))";
        for seed in 0..6 {
            assert_eq!(found(&power_loss(seed, &first, then)), "ok True", "{mode}, seed {seed}");
        }
    }
}
