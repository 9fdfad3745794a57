"""Processes, their groups, and the signals between them."""

# A case is often one expression, whose files close when it ends.
# ruff: noqa: SIM115
import ctypes
import os
import select
import signal
import struct
import subprocess
import sys
import threading
import time

from probe import attempt, call, case, checked, in_child, is_asleep, libc, spawn, tell, until, wait


def sleeper():
    pid = spawn(time.sleep, 60)
    until(lambda: is_asleep(pid))
    return pid


@case
def waiting():
    tell(attempt(os.wait), in_child(lambda: 300), in_child(os.abort), in_child(ctypes.string_at, 8))
    child = sleeper()
    tell(os.waitpid(child, os.WNOHANG), os.waitid(os.P_PID, child, os.WEXITED | os.WNOHANG))
    os.kill(child, signal.SIGSTOP)
    tell(os.WSTOPSIG(os.waitpid(child, os.WUNTRACED)[1]))
    os.kill(child, signal.SIGCONT)
    tell(os.WIFCONTINUED(os.waitpid(child, os.WCONTINUED)[1]))
    handle = os.pidfd_open(child)
    tell(select.select([handle], [], [], 0)[0], signal.pidfd_send_signal(handle, signal.SIGTERM))
    tell(select.select([handle], [], [])[0] == [handle], os.waitid(os.P_PIDFD, handle, os.WEXITED | os.WNOWAIT)[2:])
    tell(open(f"/proc/{child}/stat").read().split()[2], os.kill(child, 0), wait(child), attempt(os.kill, child, 0))
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    tell(attempt(os.waitpid, spawn(time.sleep, 0.01), 0))


@case
def groups_and_sessions():
    os.setsid()
    one, other = sleeper(), sleeper()
    os.setpgid(one, one)
    os.setpgid(other, one)
    tell(attempt(os.setsid), os.getsid(one) == os.getpid(), os.getpgid(other) == one, attempt(os.setpgid, 0, one))
    os.killpg(one, signal.SIGTERM)
    tell([os.waitpid(-one, 0)[1] for _ in "12"], attempt(os.killpg, one, 0))
    with subprocess.Popen(["/bin/cat"], stdin=subprocess.PIPE) as child:
        tell(attempt(os.setpgid, child.pid, child.pid))


@case
def orphans():
    libc.prctl(36, 1)
    reaper, (reader, writer) = os.getpid(), os.pipe()

    def orphan():
        until(lambda: os.getppid() == reaper)
        return 7

    def dies_with_its_parent():
        libc.prctl(1, signal.SIGKILL)
        os.write(writer, b"x")
        time.sleep(60)

    tell(in_child(lambda: spawn(orphan) and 0), os.waitstatus_to_exitcode(os.wait()[1]))
    tell(in_child(lambda: spawn(dies_with_its_parent) and os.read(reader, 1) and 0), os.wait()[1])


@case
def exec_keeps_and_resets():
    kept, closed = os.open("/dev/null", os.O_RDONLY), os.open("/dev/null", os.O_RDONLY)
    os.set_inheritable(kept, True)
    signal.signal(signal.SIGUSR1, signal.SIG_IGN)
    signal.signal(signal.SIGUSR2, print)
    signal.pthread_sigmask(signal.SIG_SETMASK, [signal.SIGHUP])
    code = f"""import os, signal, sys
print('=', [os.path.exists('/proc/self/fd/%d' % fd) for fd in ({kept}, {closed})], signal.getsignal(10), signal.getsignal(12),
  signal.pthread_sigmask(0, []), signal.alarm(0) > 0, os.environ['NAME'], os.listdir('/proc/self/task') == [str(os.getpid())])"""

    def from_a_thread():
        signal.alarm(100)
        threading.Thread(target=os.execve, args=(sys.executable, [sys.executable, "-Sc", code], {"NAME": "x"})).start()
        time.sleep(60)

    tell(in_child(from_a_thread))
    for text in "#!/bin/echo = one  two\n", "#!/none\n", "echo\n", "#!./script\n":
        with open("script", "w") as script:
            script.write(text)
        os.chmod("script", 0o755)
        in_child(lambda: tell(attempt(os.execv, "./script", ["name", "three"])))
    tell(
        attempt(os.execv, "/bin/true", ["x" * 200_000]),
        attempt(os.execv, ".", ["."]),
        attempt(os.posix_spawn, "none", ["x"], {}),
    )
    tell(in_child(os.execve, os.open("/bin/echo", os.O_RDONLY), ["echo", "= by descriptor"], {}))


@case
def what_a_signal_says():
    wanted = [signal.SIGUSR1, signal.SIGCHLD, signal.SIGRTMIN]
    signal.pthread_sigmask(signal.SIG_BLOCK, wanted)

    def send():
        for number in wanted[0], wanted[0], wanted[2], wanted[2]:
            os.kill(os.getppid(), number)
        libc.sigqueue(os.getppid(), wanted[2], ctypes.c_void_p(5))
        return 3

    child = spawn(send)
    os.waitid(os.P_PID, child, os.WEXITED | os.WNOWAIT)
    tell(sorted(signal.sigpending()), in_child(lambda: len(signal.sigpending())))
    while info := signal.sigtimedwait(wanted, 0):
        tell(info.si_signo, info.si_code, info.si_pid == child, info.si_uid == os.getuid(), info.si_status)
    tell(attempt(os.kill, os.getpid(), 65), attempt(signal.signal, signal.SIGKILL, print), attempt(os.kill, 1, 0))


@case
def interrupted_calls():
    reader, writer = os.pipe()
    buffer = ctypes.create_string_buffer(16)
    signal.signal(signal.SIGUSR1, lambda *_: None)

    def disturb(then):
        until(lambda: is_asleep(os.getppid()))
        os.kill(os.getppid(), signal.SIGUSR1)
        time.sleep(0.05)
        os.write(writer, then)

    for restarts in False, True:
        signal.siginterrupt(signal.SIGUSR1, not restarts)
        child = spawn(disturb, b"x" * restarts)
        tell(call(0, reader, buffer, 1), wait(child))
    child = spawn(disturb, b"")
    tell(call(7, struct.pack("ihh", -1, 0, 0), 0, 9000), wait(child))
    child = spawn(disturb, b"")
    tell(call(35, struct.pack("qq", 90, 0), buffer), 80 < struct.unpack("qq", buffer)[0] <= 90, wait(child))
    child = spawn(disturb, b"")
    tell(call(1, writer, bytes(100_000), 100_000), wait(child))
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    os.kill(os.getpid(), signal.SIGUSR1)
    tell(call(271, 0, 0, 0, bytes(8), 8), signal.pthread_sigmask(signal.SIG_BLOCK, []))


@case
def timers():
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
    timer, left = ctypes.c_int(), ctypes.create_string_buffer(32)
    tell(call(222, 1, 0, ctypes.byref(timer)), call(223, timer.value, 0, struct.pack("4q", 0, 10**6, 0, 10**6), 0))
    time.sleep(0.05)
    tell(
        signal.sigwaitinfo([signal.SIGALRM]).si_code,
        call(225, timer.value) > 20,
        call(226, timer.value),
        call(226, timer.value),
    )
    fd = call(283, 0, os.O_NONBLOCK)
    tell(
        attempt(os.read, fd, 8),
        call(286, fd, 1, struct.pack("4q", 100, 0, int(time.time()) - 250, 0), 0),
        os.read(fd, 8),
    )
    tell(
        call(287, fd, left),
        struct.unpack("4q", left)[0],
        40 < struct.unpack("4q", left)[2] <= 50,
        attempt(os.read, fd, 4),
    )


@case
def loops_let_time_pass():
    for look in time.time, time.monotonic, time.process_time, lambda: call(201, 0) + time.time() % 1:
        end = look() + 0.05
        while look() < end:
            pass
    child = spawn(time.sleep, 0.05)
    while os.waitpid(child, os.WNOHANG) == (0, 0):
        os.sched_yield()
    tell("ended")


@case
def proc():
    with subprocess.Popen(["cat", "-"], executable="/bin/cat", stdin=subprocess.PIPE, env={"A": "b"}, cwd="/") as child:
        until(lambda: is_asleep(child.pid))
        at = f"/proc/{child.pid}/"
        tell([open(at + name).read() for name in ("cmdline", "environ", "comm")], os.readlink(at + "cwd"))
        tell(
            os.path.samefile(at + "exe", "/bin/cat"),
            os.readlink(at + "fd/0")[:6],
            str(child.pid) in os.listdir("/proc"),
        )
        status = dict(line.split(":\t") for line in open(at + "status"))
        tell(status["State"], int(status["PPid"]) == os.getpid(), len(open(at + "stat").read().split()))
    tell(checked(libc.prctl(15, b"a very long name of a thread")), open("/proc/self/comm").read(), os.path.exists(at))


@case
def versions_of_capabilities():
    for version in (0x19980330, 0x20071026, 0x20080522, 7):
        header = (ctypes.c_uint32 * 2)(version, 0)
        sets = (ctypes.c_uint32 * 7)(*[0xDEAD] * 7)
        tell(call(125, header, sets), hex(header[0]), list(sets).count(0xDEAD))


@case
def rare_arguments_are_no_errors():
    file = os.open("file", os.O_RDWR | os.O_CREAT)
    page = call(9, 0, 4096, 3, 0x22, -1, 0)
    tell("PROT_SEM", call(10, page, 4096, 11), "SCHED_DEADLINE", call(146, 6), "ARCH_GET_GS", call(158, 0x1004, page))
    tell("AT_STATX_DONT_SYNC", call(262, -100, b".", page, 0x4000))
    tell("F_SET_RW_HINT", [call(72, file, 1036, struct.pack("Q", hint)) for hint in (2, 9)])
