//! What each fault does to a program, and what the story says of it. The expected answers are those of the manual pages.

use firedrill::drill::Outcome;

use crate::calls::PYTHON;
use crate::{drill, play, told};

const PRELUDE: &str = "import os, socket, threading, time
me, is_first = socket.gethostname(), not os.path.exists('booted')
os.close(os.open('booted', os.O_CREAT)); os.sync()
def attempt(action, *args):
  try: action(*args); return 'done'
  except OSError as error: return error.strerror
def until(second): time.sleep(max(0, second - (time.time() - 1767225600)))
";

/// Each of `steps` is what follows `at =`.
fn played(nodes: usize, code: &str, config: &str, steps: &[&str], seed: u64) -> Outcome {
    let steps: String =
        steps.iter().map(|step| format!("[[step]]\nat = {}\n", step.replace("; ", "\n"))).collect();
    let more = format!("files.'ask.py' = '''{PRELUDE}{code}\ntime.sleep(99)'''\n{config}\n{steps}");
    play(&drill(nodes, &format!("{PYTHON} -uS ask.py"), &more), seed)
}

fn assert_story(nodes: usize, code: &str, steps: &[&str], expected: &[&str]) {
    let outcome = played(nodes, code, "", steps, 1);
    let told = told(&outcome);
    expected.iter().for_each(|line| assert!(told.contains(line), "{line:?} is missing:\n{told}"));
    assert_eq!((outcome.failure(), &outcome.idle), (None, &Vec::new()), "{told}");
}

#[tier::needs(python)]
#[test]
fn a_crash_keeps_unsynced_data_and_peers_see_it() {
    let code = "if me == 'b':
  until(0.5); peer = socket.create_connection(('a', 9000)); print('peer reads', peer.recv(9), round(time.monotonic()))
elif is_first:
  peer = socket.create_server(('', 9000)).accept(); os.write(os.open('unsynced', os.O_CREAT | os.O_WRONLY), b'kept')
else: print('finds', open('unsynced').read())";
    let expected = ["kernel: every process gets SIGKILL", "peer reads b'' 1001", "finds kept"];
    assert_story(2, code, &["'1s'; crash = 'a'", "'2s'; restart = 'a'"], &expected);
}

#[tier::needs(python)]
#[test]
fn what_a_crash_has_kept_is_still_not_durable() {
    let code = "if is_first: os.write(os.open('booted', os.O_WRONLY), b'unsynced')\nprint('has', os.path.getsize('booted'))";
    let steps = ["'1s'; crash = 'a'", "'2s'; restart = 'a'", "'3s'; restart = 'a'"];
    // Without the sync of every boot.
    let more = format!(
        "files.'ask.py' = '''{}{code}\ntime.sleep(99)'''\n",
        PRELUDE.replace("os.sync()", "is_first and os.sync()")
    );
    let steps: String =
        steps.iter().map(|step| format!("[[step]]\nat = {}\n", step.replace("; ", "\n"))).collect();
    let drill = drill(1, &format!("{PYTHON} -uS ask.py"), &(more + &steps));
    assert!((0..10).any(|seed| told(&play(&drill, seed)).contains("has 0")));
}

#[tier::needs(python)]
#[test]
fn one_process_of_a_tree_crashes() {
    let code = "os.posix_spawn('/bin/sleep', ['sleep', '99'], {})
os.fork() or time.sleep(99)
for _ in range(2): print('status', os.wait()[1], round(time.monotonic()))";
    let steps = [
        "'1s'; crash = { target = 'a', worker = true }",
        "'2s'; crash = { target = 'a', process = 'sleep' }",
    ];
    assert_story(1, code, &steps, &["kernel: python3", "status 9 1001", "kernel: sleep[", "status 9 1002"]);
}

#[tier::needs(python)]
#[test]
fn a_full_disk_refuses_new_blocks_and_nothing_else() {
    let code = "file = os.open('log', os.O_RDWR | os.O_CREAT); os.write(file, b'x' * 4000); until(2)
print('short', os.write(file, bytes(200)), 'then', attempt(os.write, file, b'x'))
print('overwrite', attempt(os.pwrite, file, b'y', 0), 'sync', attempt(os.fsync, file))
print('fallocate', attempt(os.posix_fallocate, file, 0, 9999), 'mkdir', attempt(os.mkdir, 'new'), os.statvfs('.').f_bavail)
until(4); print('later', attempt(os.write, file, b'x'))";
    let expected = [
        "kernel: only 96 of 200 bytes fit into log",
        "short 96 then No space left on device",
        "overwrite done sync done",
        "fallocate No space left on device mkdir No space left on device 0",
        "later done",
    ];
    assert_story(1, code, &["'1s'; disk = { target = 'a', state = 'full' }; for = '2s'"], &expected);
}

#[tier::needs(python)]
#[test]
fn a_stalled_disk_holds_a_synchronous_write() {
    let code = "until(2); os.write(os.open('plain', os.O_RDWR | os.O_CREAT), b'x'); print('plain', round(time.monotonic()))
os.write(os.open('log', os.O_RDWR | os.O_CREAT | os.O_DSYNC), b'x'); print('synchronous', round(time.monotonic()))";
    let step = "'1s'; disk = { target = 'a', state = 'stalled' }; for = '7s'";
    assert_story(1, code, &[step], &["plain 1002", "synchronous 1008"]);
}

#[tier::needs(python)]
#[test]
fn a_failed_sync_leaves_its_pages_unwritten_and_tells_each_open_file_once() {
    let code = "one, other = (os.open('log', os.O_RDWR | os.O_CREAT) for _ in range(2))
os.write(one, b'old'); os.fsync(one); until(2); os.pwrite(one, b'newer', 0)
print('first', attempt(os.fsync, one), os.pread(one, 9, 0)); until(4); os.posix_fadvise(one, 0, 0, os.POSIX_FADV_DONTNEED)
print('again', attempt(os.fsync, one), 'other', attempt(os.fsync, other), attempt(os.fsync, other), os.pread(one, 9, 0))";
    let expected = [
        "kernel: a sync of log fails with EIO, and leaves 1 sector unwritten",
        "first Input/output error b'newer'",
        "again done other Input/output error done b'old\\x00\\x00'",
    ];
    assert_story(1, code, &["'1s'; fail_sync = 'a'; for = '2s'"], &expected);
}

#[tier::needs(python)]
#[test]
fn a_disk_error_outlasts_a_restart_and_spares_the_files_of_the_real_machine() {
    let code = "if is_first: open('log', 'w').write('x'); os.sync()
else: print([attempt(action) for action in (lambda: open('log').read(), lambda: os.remove('log'), lambda: open(os.__file__).read())])";
    let steps = ["'1s'; disk_error = 'a'", "'2s'; restart = 'a'"];
    assert_story(1, code, &steps, &["['Input/output error', 'Input/output error', 'done']"]);
}

#[tier::needs(python)]
#[test]
fn files_are_damaged_also_while_their_host_is_down() {
    let code = "if is_first: [open(name, 'wb').write(b'1' * 100) for name in ('wal', 'index')]; os.sync()
else: print('flipped', sum(bin(byte ^ 49).count('1') for byte in open('wal', 'rb').read()), 'left', os.path.getsize('index'))";
    let steps = [
        "'1s'; corrupt_file = { target = 'a', file = 'wal' }",
        "'2s'; kill = 'a'",
        "'3s'; truncate_file = { target = 'a', file = 'index', bytes = 10 }",
        "'4s'; restart = 'a'",
    ];
    assert_story(
        1,
        code,
        &steps,
        &[
            "kernel: a bit flips in byte",
            "kernel: index is truncated from 100 bytes to 90",
            "flipped 1 left 90",
        ],
    );
}

const CONNECTED: &str = "if me == 'a': peer = socket.create_server(('', 9000)).accept()[0]
else: until(0.5); peer = socket.create_connection(('a', 9000))
";

#[tier::needs(python)]
#[test]
fn a_reset_reaches_both_ends_and_a_half_open_connection_one() {
    let code =
        format!("{CONNECTED}peer.settimeout(3); print(me, attempt(peer.recv, 9), round(time.monotonic()))");
    let reset =
        ["kernel: resets 1 connection", "a Connection reset by peer 1001", "b Connection reset by peer 1001"];
    assert_story(2, &code, &["'1s'; reset = 'a'"], &reset);
    let code = format!("{code}\npeer.send(b'x'); print(me, 'sends', attempt(peer.recv, 9))")
        .replace("peer.send(b'x')", "attempt(peer.send, b'x')");
    let half_open = ["a Connection reset by peer 1001", "b None 1004", "b sends Connection reset by peer"];
    assert_story(2, &code, &["'1s'; half_open = { target = 'a', port = 9000 }"], &half_open);
}

#[tier::needs(python)]
#[test]
fn a_reset_in_a_message_delivers_its_start() {
    let code = format!(
        "{CONNECTED}if me == 'b': until(2); peer.sendall(b'xy')
else: print('reads', peer.recv(9))
print(me, attempt(peer.recv, 9))"
    );
    let expected =
        ["after 1 of 2 bytes", "reads b'x'", "a Connection reset by peer", "b Connection reset by peer"];
    assert_story(2, &code, &["'1s'; reset_mid_message = 'a'"], &expected);
}

#[tier::nightly]
#[test]
fn time_wait_lets_a_client_have_more_connections_than_there_are_ports() {
    let code = "server = socket.create_server(('127.0.0.1', 9000))
for _ in range(30000):
  with socket.socket() as client: client.connect(('127.0.0.1', 9000))
  server.accept()[0].close()
print('has connected')";
    assert_story(1, code, &[], &["has connected"]);
}

#[tier::needs(python)]
#[test]
fn one_connection_is_delayed_and_the_other_is_not() {
    let code = "if me == 'a':
  listener = socket.create_server(('', 9000))
  def read(peer): print('reads', peer.recv(9), round(time.monotonic()))
  for _ in range(2): threading.Thread(target=read, args=listener.accept()[:1]).start()
else:
  until(0.5); peers = [socket.create_connection(('a', 9000)) for _ in range(2)]; until(2)
  for peer in peers: peer.send(b'x')";
    let step = "'1s'; delay_connection = { target = 'a', by = '3s' }";
    assert_story(2, code, &[step], &["to port 9000 is delayed", "reads b'x' 1002", "reads b'x' 1005"]);
}

#[tier::needs(python)]
#[test]
fn reads_come_in_pieces_and_nothing_is_lost() {
    let code = format!(
        "{CONNECTED}if me == 'b': until(2); peer.sendall(bytes(range(200))); peer.close()
else: pieces = list(iter(lambda: peer.recv(999), b'')); print('pieces', len(pieces) > 1, b''.join(pieces) == bytes(range(200)))"
    );
    assert_story(2, &code, &["'1s'; short_reads = 'a'"], &["pieces True True"]);
}

#[tier::needs(python)]
#[test]
fn names_resolve_again_when_their_failure_is_over() {
    let code = "for second in (2, 4): until(second); print(me, second, [attempt(socket.gethostbyname, name) for name in 'ab'])";
    let expected = [
        "a 2 ['done', 'Temporary failure in name resolution']",
        "b 2 ['done', 'done']",
        "a 4 ['done', 'done']",
    ];
    assert_story(2, code, &["'1s'; dns_failure = 'a'; for = '2s'"], &expected);
}

#[tier::needs(python)]
#[test]
fn names_that_a_program_has_added_outlast_a_dns_failure() {
    let code = "with open('/etc/hosts', 'a') as file: file.write('10.9.9.9 added\\n')
for second in (2, 4): until(second); print(me, second, [attempt(socket.gethostbyname, name) for name in ('added', 'b')])";
    let told = told(&played(2, code, "root = true", &["'1s'; dns_failure = 'a'; for = '2s'"], 1));

    for line in ["a 2 ['done', 'Temporary failure in name resolution']", "a 4 ['done', 'done']"] {
        assert!(told.contains(line), "{line:?} is missing:\n{told}");
    }
}

#[tier::needs(python)]
#[test]
fn threads_switch_at_system_calls_unless_the_drill_says_no() {
    let code = "import ctypes
libc, file, number = ctypes.CDLL(None), os.open('counter', os.O_RDWR | os.O_CREAT), lambda: int(os.pread(file, 9, 0) or 0)
child = os.fork()
until(1)
for _ in range(100): os.pwrite(file, b'%d' % (number() + 1), 0)
if child: until(2); print('whole', number() == 200)";
    assert!(told(&played(1, code, "", &[], 1)).contains("whole False"));
    assert!(told(&played(1, code, "preempt = false", &[], 1)).contains("whole True"));
}

#[tier::needs(python)]
#[test]
fn a_starved_thread_falls_behind() {
    let code = "until(1)\nfor _ in range(5000): os.getppid()\nprint('is late', time.monotonic() > 1001.2)";
    assert_story(1, code, &["'500ms'; starve = 'a'; for = '3500ms'"], &["ms after getppid", "is late True"]);
}

#[tier::needs(python)]
#[test]
fn ext4_keeps_the_name_of_a_synced_file_and_posix_does_not() {
    let code = "if is_first: os.mkdir('data'); os.sync(); file = os.open('data/log', os.O_CREAT | os.O_RDWR); os.write(file, b'x'); os.fsync(file)
if is_first: os.mkdir('other'); os.fsync(os.open('.', 0))
else: print('there', os.path.exists('data/log'))";
    let is_ever_lost = |config: &str| {
        (0..8).any(|seed| {
            told(&played(1, code, config, &["'1s'; restart = 'a'"], seed)).contains("there False")
        })
    };
    assert!(is_ever_lost("") && !is_ever_lost("file_system = 'ext4'"));
}
