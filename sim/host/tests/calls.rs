//! What programs find when they ask the system: Python asks, as it is on most machines, at a fixed address.

use firedrill::outcome::Failure;

use crate::power::{found, power_loss};
use crate::{drill, play, told};

pub(crate) const PYTHON: &str = "/usr/bin/python3";
const ENDS: &str = "[oracles.off]\nstays_up = \"it ends when it has asked\"\n";

/// What a Python program prints on one node or several.
fn python(nodes: usize, code: &str) -> String {
    let files = format!("files = {{ \"ask.py\" = '''{code}''' }}\n{ENDS}");
    told(&play(&drill(nodes, &format!("{PYTHON} -u ask.py"), &files), 1))
}

pub(crate) fn assert_told(nodes: usize, code: &str, expected: &[&str]) {
    let told = python(nodes, code);
    for line in expected {
        assert!(told.lines().any(|told| told.contains(line)), "{line:?} is missing:\n{told}");
    }
}

#[tier::needs(python)]
#[test]
fn nodes_have_the_same_fixed_addresses_and_memory_of_their_own() {
    let code = "import socket, time\nme = socket.gethostname()\nfor _ in range(3):\n  time.sleep(1)\n  print(me, time.time())";
    let expected = ["a 1767225601.", "b 1767225601.", "c 1767225601.", "a 1767225603.", "b 1767225603."];
    assert_told(3, code, &expected);
}

#[tier::needs(python)]
#[test]
fn a_program_finds_the_interfaces_of_its_machine() {
    assert_told(2, "import socket\nprint(socket.if_nameindex())", &["[(1, 'lo'), (2, 'eth0')]"]);
    let addresses = told(&play(&drill(2, "/bin/hostname -I", ENDS), 1));
    assert!(addresses.contains("10.0.0.1") && addresses.contains("10.0.0.2"), "{addresses}");
}

#[tier::needs(python)]
#[test]
fn signals_come_when_a_timer_ends_and_can_be_read_from_a_file() {
    let code = "import signal, time
signal.signal(signal.SIGALRM, lambda *_: print('rings at', round(time.monotonic())))
signal.setitimer(signal.ITIMER_REAL, 2, 3)
time.sleep(6)
print(tuple(round(left, 4) for left in signal.getitimer(signal.ITIMER_REAL)), signal.alarm(0))
import ctypes, os, struct
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
mask = struct.pack('Q', 1 << (signal.SIGUSR1 - 1))
file = ctypes.CDLL(None).signalfd(-1, mask + bytes(120), 0)
os.kill(os.getpid(), signal.SIGUSR1)
print('reads', struct.unpack('I', os.read(file, 128)[:4])[0])";
    assert_told(1, code, &["rings at 1002", "rings at 1005", "(2.0, 3.0) 2", "reads 10"]);
}

#[tier::needs(python)]
#[test]
fn a_socket_with_a_path_is_a_file_that_a_restart_has_to_remove() {
    let code = "import os, socket, stat
def bind():
  socket.socket(socket.AF_UNIX).bind('here.sock')
bind()
print('is a file', os.path.exists('here.sock'))
try: bind()
except OSError as error: print(error.strerror)
os.unlink('here.sock')
bind()
print('bound again')";
    assert_told(1, code, &["is a file True", "Address already in use", "bound again"]);
}

#[tier::needs(python)]
#[test]
fn what_a_machine_says_of_itself_has_the_formats_of_linux_and_repeats() {
    let code = "import os, time
time.sleep(2)
text = lambda name: open('/proc/' + name).read()
words = lambda name: text(name).split()
print('up', words('uptime'), 'load', words('loadavg')[:4])
memory = {line.split(':')[0]: int(line.split()[1]) for line in text('meminfo').splitlines()}
print('kB', memory['MemTotal'], memory['MemAvailable'], memory['SwapFree'])
cpus = {line.split()[0]: line.split()[1:] for line in text('stat').splitlines()}
print('idle', cpus['cpu'][3], cpus['cpu1'][3], 'booted', cpus['btime'])
stat = words('self/stat')
print('is', stat[:4], len(stat), 'began', stat[21], stat == words('%d/stat' % os.getpid()))
status = dict(line.split(':') for line in text('self/status').splitlines())
print('threads', status['Threads'].strip(), status['Uid'].split()[0], status['VmRSS'].split()[1])
print('stack', [line.split()[1] for line in text('self/maps').splitlines() if line.endswith('[stack]')])
print(os.cpu_count(), 'processors', text('cpuinfo').count('model name'))";
    let expected = [
        "up ['1002.00', '2004.00'] load ['0.00', '0.00', '0.00', '1/1']",
        "kB 8388608 4194304 0",
        "idle 200400 100200 booted ['1767224600']",
        "52 began 100000 True",
        "threads 1 1000 kB",
        "stack ['rw-p']",
        "2 processors 2",
    ];
    assert_told(1, code, &expected);
    assert_eq!(python(1, code), python(1, code));
}

#[tier::needs(python)]
#[test]
fn a_program_handles_its_own_faults_as_runtimes_do() {
    let code = "import ctypes, mmap
libc, page = ctypes.CDLL(None), mmap.mmap(-1, 4096)
address = ctypes.c_void_p(ctypes.addressof(ctypes.c_char.from_buffer(page)))
libc.mprotect(address, 4096, 0)
def handle(signal, info, context):
  at = ctypes.cast(info + 16, ctypes.POINTER(ctypes.c_void_p))[0]
  print('signal', signal, 'is about the page:', at == address.value)
  libc.mprotect(address, 4096, 3)
handler = ctypes.CFUNCTYPE(None, ctypes.c_int, ctypes.c_void_p, ctypes.c_void_p)(handle)
libc.signal(11, handler)
page[0] = 7
print('goes on with', page[0])";
    assert_told(1, code, &["signal 11 is about the page: True", "goes on with 7"]);
}

#[tier::needs(python)]
#[test]
fn links_and_scripts_are_started_as_linux_does() {
    let folder = std::env::temp_dir().join(format!("firedrill-links-{}", std::process::id()));
    std::fs::create_dir_all(&folder).unwrap();
    let (link, script) = (folder.join("linked"), folder.join("script"));
    std::os::unix::fs::symlink(PYTHON, &link).unwrap();
    // Libraries that lie beside a program are found from where it really is.
    let ask = "import ctypes, os, sys
name = ctypes.CDLL(None).getauxval
name.restype = ctypes.c_char_p
print(os.readlink('/proc/self/exe') == os.path.realpath(sys.argv[1]), name(31), sys.argv[2:], sys.flags.optimize)";
    std::fs::write(&script, format!("#!{} -O\n{ask}", link.display())).unwrap();
    let by_env = folder.join("by-env");
    std::fs::write(&by_env, format!("#!/usr/bin/env {}\n{ask}", link.display())).unwrap();
    for (script, optimizes) in [(&script, 1), (&by_env, 0)] {
        let command = format!("{} {PYTHON} {{node}}", script.display());
        let told = told(&play(&drill(1, &command, "ends = true"), 1));
        assert!(told.contains(&format!("True b'{}' ['a'] {optimizes}", link.display())), "{told}");
    }
    std::fs::remove_dir_all(folder).unwrap();
}

#[tier::needs(python)]
#[test]
fn every_file_keeps_its_number_and_no_other_one_gets_it() {
    let code = "import os, shutil
number = lambda path: os.stat(path).st_ino
numbers, open_files = set(), []
for nth in range(200):
  file = open('log', 'w')
  numbers.add(number('log'))
  assert os.fstat(file.fileno()).st_ino == number('log')
  os.unlink('log')
  numbers.add(os.fstat(file.fileno()).st_ino)
  if nth % 2: file.close()
print(len(numbers), 'files')
before, here = number('/etc/passwd'), number('ask.py')
os.chmod('/etc/passwd', 0o600)
os.rename('ask.py', 'asked.py')
print('stays', before == number('/etc/passwd'), here == number('asked.py'))";
    assert_told(1, code, &["200 files", "stays True True"]);
}

#[tier::needs(python)]
#[test]
fn a_peer_that_lost_power_is_noticed_by_keepalive() {
    let code = "import socket, time
if socket.gethostname() == 'b':
  server = socket.create_server(('', 9000))
  peer = server.accept()
  time.sleep(100)
time.sleep(1)
peer = socket.create_connection(('b', 9000))
peer.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
for option, value in (socket.TCP_KEEPIDLE, 3), (socket.TCP_KEEPINTVL, 1), (socket.TCP_KEEPCNT, 2):
  peer.setsockopt(socket.IPPROTO_TCP, option, value)
try: peer.recv(1)
except OSError as error: print(error.strerror, 'after', round(time.monotonic() - 1000), 's')";
    let dies = format!("{ENDS}[[step]]\nat = \"2s\"\nkill = \"b\"\n");
    let files = format!("files = {{ \"ask.py\" = '''{code}''' }}\n{dies}");
    let told = told(&play(&drill(2, &format!("{PYTHON} -u ask.py"), &files), 1));
    assert!(told.contains("Connection timed out after 6 s"), "{told}");
}

#[tier::needs(python)]
#[test]
fn a_program_has_the_same_addresses_however_many_simulations_there_are() {
    let code = "thing = object()\nprint('at', id(thing))";
    let told: Vec<_> = std::thread::scope(|scope| {
        let runs: Vec<_> = (0..4).map(|_| scope.spawn(|| python(2, code))).collect();
        runs.into_iter().map(|run| run.join().unwrap()).collect()
    });
    assert!(told.iter().all(|other| *other == told[0]), "{told:#?}");
}

#[tier::needs(python)]
#[test]
fn a_thread_that_has_simulated_can_start_processes() {
    let _ = python(1, "print(1)");
    // It reads the processor's clock, which programs in a simulation do not get.
    let date = std::process::Command::new("/bin/date").output().expect("it is on every machine");
    assert!(date.status.success(), "{date:?}");
}

#[tier::needs(python)]
#[test]
fn a_server_may_give_up_on_a_full_disk_and_may_not_crash() {
    let code = |ends: &str| {
        format!(
            "import os, time
file = open('log', 'w')
while True:
  time.sleep(0.1)
  try: print('-', file=file, flush=True)
  except OSError: {ends}"
        )
    };
    let full = "[[step]]\nat = \"2s\"\ndisk = { target = \"a\", state = \"full\" }\n";
    let failure = |ends: &str| {
        let files = format!("files = {{ \"ask.py\" = '''{}''' }}\n{full}", code(ends));
        play(&drill(1, &format!("{PYTHON} -u ask.py"), &files), 1).failure()
    };
    // It is not blamed, but no node is left to show that it recovers.
    assert_eq!(failure("os._exit(1)"), Some(Failure::Invariant("checked".to_owned())));
    assert_eq!(failure("os.kill(os.getpid(), 11)"), Some(Failure::Invariant("stays_up".to_owned())));
}

#[tier::needs(python)]
#[test]
fn a_call_that_a_signal_interrupts_goes_on_where_the_handler_asks_for_that() {
    let code = "import ctypes, os, signal, threading, time
signal.signal(signal.SIGALRM, lambda *_: None)
signal.siginterrupt(signal.SIGALRM, False)
reader, writer = os.pipe()
threading.Thread(target=lambda: (time.sleep(1), os.write(writer, b'x'))).start()
signal.setitimer(signal.ITIMER_REAL, .1, .3)
read = ctypes.CDLL(None).read
print('read', read(reader, ctypes.create_string_buffer(1), 1), 'at', round(time.monotonic(), 1))";
    assert_told(1, code, &["read 1 at 1001.0"]);
}

#[tier::needs(python)]
#[test]
fn a_lock_belongs_to_whoever_opened_the_file_and_goes_with_it() {
    let code = "import fcntl, os, threading, time
def lock(file, how=fcntl.LOCK_EX):
  try: return fcntl.flock(file, how | fcntl.LOCK_NB) or 'has it'
  except BlockingIOError: return 'would block'
one, other, folder = open('ask.py'), open('ask.py'), os.open('.', os.O_RDONLY)
print(1, lock(one), lock(one), lock(other), lock(folder), lock(os.open('.', os.O_RDONLY)))
print(2, lock(one, fcntl.LOCK_SH), lock(other, fcntl.LOCK_SH), lock(other), lock(one))
copy = os.dup(one.fileno())
one.close()
print(3, lock(other), lock(copy, fcntl.LOCK_SH))
threading.Thread(target=lambda: (time.sleep(2), os.close(copy))).start()
fcntl.flock(other, fcntl.LOCK_EX)
print(4, 'has it after', round(time.monotonic() - 1000), 's')";
    let expected = [
        "1 has it has it would block has it would block",
        "2 has it has it would block has it",
        "3 would block has it",
        "4 has it after 2 s",
    ];
    assert_told(1, code, &expected);
    let takes = "import fcntl; held = open('file'); fcntl.flock(held, fcntl.LOCK_EX | fcntl.LOCK_NB)";
    assert_eq!(found(&power_loss(1, takes, &format!("{takes}; print('found it free')"))), "it free");
}

#[tier::needs(python)]
#[test]
fn who_sends_datagrams_to_a_closed_port_of_its_own_machine_is_told() {
    let code = "import select, socket
def told(action):
  try: return action() and 'nothing'
  except OSError as error: return error.strerror
client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
client.connect(('127.0.0.1', 7000))
client.send(b'x')
poll = select.poll()
poll.register(client, select.POLLIN)
print(1, poll.poll(9000)[0][1] == select.POLLERR, len(select.select([client], [], [], 0)[0]), told(lambda: client.recv(9)))
client.send(b'x')
poll.poll(9000)
print(2, client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR), told(lambda: client.send(b'x')))
server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
poll.poll(9000)
server.bind(('127.0.0.1', 7000))
print(3, told(lambda: client.send(b'x')), told(lambda: client.send(b'yes')), server.recv(9))";
    assert_told(
        1,
        code,
        &["1 True 1 Connection refused", "2 111 nothing", "3 Connection refused nothing b'yes'"],
    );
}

#[tier::needs(python)]
#[test]
fn who_waits_for_data_or_sleeps_learns_how_long_it_took() {
    let code = "import ctypes, signal, socket, struct, time
libc = ctypes.CDLL(None, use_errno=True)
server = socket.create_server(('127.0.0.1', 7000))
client = socket.create_connection(('127.0.0.1', 7000))
client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack('ll', 2, 0))
began = time.monotonic()
print('read', libc.read(client.fileno(), ctypes.create_string_buffer(9), 9), 'after', round(time.monotonic() - began), 's')
signal.signal(signal.SIGALRM, lambda *_: None)
signal.alarm(3)
print('left', libc.sleep(10), 's')";
    assert_told(1, code, &["read -1 after 2 s", "left 7 s"]);
}

#[tier::needs(python)]
#[test]
fn a_timer_that_is_set_to_the_past_fires_and_does_not_stop_time() {
    let code = "import ctypes, os, struct, time
libc = ctypes.CDLL(None)
timer = libc.timerfd_create(1, 0)
time.sleep(1)
libc.timerfd_settime(timer, 1, struct.pack('4q', 0, 0, 1, 0), None)
print('fired', os.read(timer, 8)[0])
import socket
server = socket.create_server(('', 9000))
client = socket.create_connection(('localhost', 9000))
time.sleep(2)
client.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
client.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
time.sleep(1)";
    let files = format!("files.'ask.py' = '''{code}'''\nends = true");
    let outcome = play(&drill(1, &format!("{PYTHON} ask.py"), &files), 1);
    assert!(outcome.failure().is_none() && told(&outcome).contains("fired 1"), "{:?}", outcome.violation);
}

#[tier::needs(python)]
#[test]
fn the_random_device_of_cpp_follows_the_seed() {
    let code = "import ctypes
library, device = ctypes.CDLL('libstdc++.so.6'), ctypes.create_string_buffer(5000)
token = ctypes.create_string_buffer(b'default')
string = (ctypes.c_size_t * 4)(ctypes.addressof(token), 7)
library._ZNSt13random_device7_M_initERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEE(device, string)
drawn = [library._ZNSt13random_device9_M_getvalEv(device) for _ in range(20)]
print(len(set(drawn)), 'numbers', drawn)";
    let first = python(1, code);
    assert!(first.contains("20 numbers"), "{first}");
    assert_eq!(python(1, code), first);
}

#[tier::needs(python)]
#[test]
fn a_thread_that_spins_lets_the_one_run_that_it_waits_for_and_the_run_repeats() {
    let code = "import ctypes, threading, time
libc, lock = ctypes.CDLL(None), ctypes.c_int()
libc.pthread_spin_init(ctypes.byref(lock), 0)
libc.pthread_spin_lock(ctypes.byref(lock))
threading.Timer(0.1, libc.pthread_spin_unlock, [ctypes.byref(lock)]).start()
libc.pthread_spin_lock(ctypes.byref(lock))
print('locked at', time.monotonic())";
    let first = python(1, code);
    assert!(first.contains("locked at 1000.1"), "{first}");
    assert_eq!(python(1, code), first);
}

#[tier::needs(python)]
#[test]
fn a_loop_that_counts_on_the_heap_is_no_spin() {
    // After the fork, its counters are in pages that the two processes take turns at.
    let code = "import os, threading, time
threading.Thread(target=time.sleep, args=[9], daemon=True).start()
def scan():
    began = time.monotonic()
    for _ in range(8):
        os.getppid()
        for byte in bytes(2_000_000):
            if byte: return
    return time.monotonic() - began
alone = scan()
if os.fork() == 0:
    time.sleep(1)
    os._exit(0)
print('paused:', alone + scan() > 0.001)";
    let printed = python(1, code);
    assert!(printed.contains("paused: False"), "{printed}");
}

#[tier::needs(python)]
#[test]
fn proc_lists_tcp_sockets() {
    let code = "import socket
server = socket.create_server(('127.0.0.1', 0x1234))
client = socket.create_connection(('127.0.0.1', 0x1234))
for row in open('/proc/net/tcp'): print(*row.split()[1:4:2])";
    assert_told(1, code, &["0100007F:1234 0A", "0100007F:1234 01"]);
}

#[test]
fn a_power_loss_empties_run_and_root_can_keep_its_capabilities() {
    let script = "ls /run/left /var/left; touch /run/left /var/left; sync
setpriv --reuid 7 --regid 8 --clear-groups id; exec sleep 100";
    let config = format!("root = true\nfiles.'s.sh' = '''{script}'''\n[[step]]\nat = '1s'\nrestart = 'a'\n");
    let told = told(&play(&drill(1, "sh s.sh", &config), 1));
    let count = |text: &str| told.lines().filter(|line| line.contains(text)).count();
    let (run, var) = (count("cannot access '/run/left'"), count("cannot access '/var/left'"));
    assert_eq!((run, var, count("uid=7(lp) gid=8(mail)")), (2, 1, 2), "{told}");
}

#[tier::needs(python)]
#[test]
fn a_thread_that_only_dozes_oversleeps_by_less_than_a_tick() {
    let code = "import os, time
def longest(between, seconds):
  spans = []
  for _ in range(50):
    began = time.monotonic(); between(); time.sleep(seconds); spans.append(time.monotonic() - began)
  return round(max(spans) * 1e6)
time.sleep(1)
time.sleep(2e-5)  # ends at a multiple of the slack, as all later sleeps do
print('busy', longest(os.getppid, 2e-5), 'dozing', longest(int, 1e-4), 'yielding', longest(int, 2e-5))";
    // Each span but the very first lacks the reading of the clock that has ended the one before.
    assert_told(1, code, &["busy 50 dozing 799 yielding 3199"]);
}

#[tier::needs(python)]
#[test]
fn an_address_that_a_program_cannot_have_is_taken_if_it_only_tries() {
    let code = "import ctypes
libc = ctypes.CDLL(None, use_errno=True)
libc.mmap(ctypes.c_void_p(0x71bf40000000), ctypes.c_size_t(4096), 3, 0x100022, -1, ctypes.c_long(0))
print('errno', ctypes.get_errno())";
    assert_told(1, code, &["errno 17"]);
}
