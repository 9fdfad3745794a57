//! A node is its whole tree of processes, on a machine of its own. What reaches beyond one machine cannot run natively, so the
//! expected values here are those of the manual pages.

use firedrill::drill::Outcome;

use crate::calls::{PYTHON, assert_told};
use crate::{drill, play, told};

fn shell(script: &str, more: &str) -> Outcome {
    play(&drill(1, "/bin/sh run.sh", &format!("files.'run.sh' = '''{script}'''\n{more}")), 1)
}

/// The story of two nodes that run one Python program.
fn pair(code: &str, more: &str) -> String {
    let code = format!("import os, socket, struct, time\nme = socket.gethostname()\n{code}");
    let files = format!("files.'ask.py' = '''{code}'''\n{more}");
    told(&play(&drill(2, &format!("{PYTHON} -uS ask.py"), &files), 1))
}

/// When the story has each line, in whole seconds.
fn seconds_of(outcome: &Outcome, line: &str) -> Vec<u64> {
    outcome.story.iter().filter(|entry| entry.text == line).map(|entry| entry.at_us / 1_000_000).collect()
}

#[test]
fn a_node_lives_as_long_as_its_daemon_and_ends_as_that_does() {
    let outcome = shell("(sleep 3; exit 7) &", "");
    assert_eq!(seconds_of(&outcome, "exits with code 7"), [3], "{}", told(&outcome));
    // A failure is no way to start a daemon, and a test does not wait for its jobs.
    assert_eq!(seconds_of(&shell("sleep 9 & exit 1", ""), "exits with code 1"), [0]);
    assert_eq!(seconds_of(&shell("sleep 9 & sleep 1", "ends = true"), "exits with code 0"), [1]);
}

#[test]
fn stop_asks_the_main_process_and_then_its_orphans() {
    let server = "sh -c 'trap \"sleep 2; echo clean; exit\" TERM; while :; do sleep 0.5; done'";
    for script in [format!("exec {server}"), format!("{server}; true"), format!("{server} &")] {
        let outcome = shell(&script, "[[step]]\nat = '2200ms'\nstop = 'a'");
        assert_eq!(
            (seconds_of(&outcome, "clean"), outcome.failure()),
            (vec![4], None),
            "{script}: {}",
            told(&outcome)
        );
    }
}

#[test]
fn pause_and_kill_reach_every_process() {
    let steps = "[[step]]\nat = '1500ms'\npause = 'a'\nfor = '3s'\n[[step]]\nat = '6s'\nkill = 'a'";
    let outcome = shell("(while sleep 1; do echo tick; done) & wait", steps);
    assert_eq!(seconds_of(&outcome, "tick"), [1, 4, 5], "{}", told(&outcome));
}

#[test]
fn no_boot_finds_its_own_number_in_a_stale_pid_file() {
    let script =
        "if [ -e pid ] && kill -0 $(cat pid); then exit 1; fi; echo $$ >pid; sync; echo up; sleep 99";
    let outcome = shell(script, "[[step]]\nat = '2s'\nrestart = 'a'");
    assert_eq!((seconds_of(&outcome, "up").len(), outcome.failure()), (2, None), "{}", told(&outcome));
}

#[test]
fn a_power_loss_empties_shared_memory() {
    let script = "cat /dev/shm/state || echo kept >/dev/shm/state; sync; sleep 99";
    let steps = "[[step]]\nat = '1s'\nstop = 'a'\n[[step]]\nat = '2s'\nrestart = 'a'\n[[step]]\nat = '4s'\nkill = 'a'\n[[step]]\nat = '5s'\nrestart = 'a'";
    assert_eq!(seconds_of(&shell(script, steps), "kept"), [2]);
}

#[tier::needs(python)]
#[test]
fn root_gives_up_its_rights_for_good() {
    let code = "import threading
def attempt(action, *args):
  try: return action(*args) or 'done'
  except OSError as error: return error.strerror
threading.Thread(target=time.sleep, args=(1,)).start()
os.mkdir('private', 0o700)
os.mkdir('given')
os.chown('given', 33, 33)
root = os.fork() or time.sleep(1) or os._exit(0)
os.seteuid(33)
print(me, 'for now', attempt(os.listdir, 'private'), attempt(os.seteuid, 0))
os.setgroups([])
os.setgid(33)
os.setuid(33)
os.mkdir('given/own')
print(me, os.getresuid(), os.stat('given/own').st_uid, attempt(os.setuid, 0), attempt(os.kill, root, 15), attempt(os.mkdir, 'new'))";
    let told = pair(code, "root = true\nends = true");
    assert!(told.contains("a for now Permission denied done\n"), "{told}");
    assert!(
        told.contains(
            "a (33, 33, 33) 33 Operation not permitted Operation not permitted Permission denied\n"
        ),
        "{told}"
    );
}

#[tier::needs(python)]
#[test]
fn a_node_connects_again_from_the_port_that_it_had_before_a_power_loss() {
    let code = "if me == 'a':
  door, kept = socket.create_server(('', 7000)), []
  while True: kept.append(door.accept())
time.sleep(0.1)
line = socket.create_connection(('a', 7000), source_address=('', 40000))
print('connected')
time.sleep(99)";
    let told = pair(code, "[[step]]\nat = '2s'\nrestart = 'b'");
    assert_eq!(told.matches("connected").count(), 2, "{told}");
}

#[tier::needs(python)]
#[test]
fn what_a_process_wrote_before_it_exited_arrives_after_a_partition() {
    let code = "if me == 'a':
  print('read', len(socket.create_server(('', 7000)).accept()[0].makefile('rb').read()))
else:
  time.sleep(1)
  line = socket.create_connection(('a', 7000))
  time.sleep(2)
  line.sendall(bytes(100_000))
  os._exit(0)";
    let told = pair(code, "ends = true\n[[step]]\nat = '2s'\nisolate = 'b'\nfor = '4s'");
    assert!(told.contains("read 100000\n"), "{told}");
}

#[tier::needs(python)]
#[test]
fn lingering_and_the_user_timeout_count_while_a_link_is_cut() {
    let code = "if me == 'a':
  door = socket.create_server(('', 7000))
  time.sleep(9)
else:
  time.sleep(1)
  one, other = (socket.create_connection(('a', 7000)) for _ in '12')
  one.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 2))
  other.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 1000)
  time.sleep(1)
  one.send(b'x')
  one.close()
  print('closed at', round(time.monotonic()) - 1000)
  other.send(b'x')
  try: other.recv(1)
  except OSError as error: print(error.strerror, 'at', round(time.monotonic()) - 1000)";
    let told = pair(code, "ends = true\n[[step]]\nat = '1500ms'\nisolate = 'b'\nfor = '6s'");
    assert!(told.contains("closed at 4\nConnection timed out at 5\n"), "{told}");
}

#[tier::needs(python)]
#[test]
fn multicast_reaches_the_members_of_a_group_and_broadcast_everybody() {
    let code = "import socket, time
me, one = socket.gethostname(), socket.socket(type=socket.SOCK_DGRAM)
one.bind(('', 7000))
if me != 'c': one.setsockopt(0, socket.IP_ADD_MEMBERSHIP, socket.inet_aton('239.1.2.3') + bytes(4))
if me == 'a':
  time.sleep(1)
  one.sendto(b'group', ('239.1.2.3', 7000))
  try: one.sendto(b'forbidden', ('255.255.255.255', 7000))
  except OSError as error: print(error.strerror)
  one.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
  one.sendto(b'all', ('255.255.255.255', 7000))
time.sleep(2)
print(me, sorted(one.recv(9) for _ in range(1 if me == 'c' else 2)))";
    assert_told(
        3,
        code,
        &["Permission denied", "a [b'all', b'group']", "b [b'all', b'group']", "c [b'all']"],
    );
}

#[tier::needs(python)]
#[test]
fn only_timers_for_a_time_on_the_wall_clock_follow_its_steps() {
    let code = "import ctypes, threading
libc, due = ctypes.CDLL(None), struct.pack('qq', int(time.time()) + 8, 0)
def timer():
  file = libc.timerfd_create(0, 0)
  libc.timerfd_settime(file, 1, bytes(16) + due, None)
  os.read(file, 8)
waits = {
  'absolute': lambda: libc.clock_nanosleep(0, 1, due, None),
  'semaphore': lambda: libc.sem_timedwait(ctypes.create_string_buffer(32), due),
  'timer': timer,
  'relative': lambda: libc.clock_nanosleep(0, 0, struct.pack('qq', 8, 0), None),
}
for name in waits: threading.Thread(target=lambda name=name: [waits[name](), os.write(1, f'{me} {name} {round(time.monotonic()) - 1000}\\n'.encode())]).start()";
    let told = pair(code, "ends = true\n[[step]]\nat = '1s'\nclock_step = { target = 'a', by = '+5s' }");
    for line in ["a absolute 3", "a semaphore 3", "a timer 3", "a relative 8", "b absolute 8"] {
        assert!(told.lines().any(|told| told == line), "{line}: {told}");
    }
}

#[tier::needs(python)]
#[test]
fn a_signal_at_the_moment_at_which_a_wait_ends_leaves_the_result_as_it_is() {
    let code = "import ctypes, signal
libc = ctypes.CDLL(None)
signal.signal(signal.SIGALRM, lambda *_: None)
wait, epoll, events = libc.epoll_wait, libc.epoll_create1(0), ctypes.create_string_buffer(12)
signal.alarm(1)
print('returns', wait(epoll, events, 1, 1000))";
    assert_told(1, code, &["returns 0"]);
}

#[tier::needs(python)]
#[test]
fn arguments_and_environment_follow_each_other_so_that_a_program_can_set_its_title() {
    let code = "import ctypes
first, end, environment, _ = map(int, open('/proc/self/stat').read().split()[47:51])
print('in order', ctypes.string_at(first, end - first).split(bytes(1))[1:], end == environment)
ctypes.memmove(first, b'title', 6)
print('is', open('/proc/self/cmdline').read().split(chr(0))[0])";
    assert_told(1, code, &["in order [b'-u', b'ask.py', b''] True", "is title"]);
}

#[tier::needs(python)]
#[test]
fn programs_for_the_same_fixed_addresses_keep_their_own_memory_through_many_turns() {
    let code = "import os, subprocess, sys
if len(sys.argv) == 1:
  for child in [subprocess.Popen([sys.executable, '-S', 'ask.py', str(nth)]) for nth in range(3)]: child.wait()
else:
  import time
  own, is_child = int(sys.argv[1]), os.fork() == 0
  # Small numbers are objects in the data of the program, so their counts of references are at fixed addresses.
  before, kept = sys.getrefcount(200), []
  for turn in range(100):
    kept += [200] * (own + is_child)
    time.sleep(0.001)
  os.write(1, b'%d %d has %d\\n' % (own, is_child, sys.getrefcount(200) - before))
  is_child or os.wait()";
    assert_told(
        1,
        code,
        &["0 0 has 0", "0 1 has 100", "1 0 has 100", "1 1 has 200", "2 0 has 200", "2 1 has 300"],
    );
}
