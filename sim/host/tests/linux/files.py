"""Files and their names."""

# A case is often one expression, whose files close when it ends.
# ruff: noqa: SIM115
import ctypes
import fcntl
import os
import resource
import select
import signal
import stat
import struct

from probe import attempt, call, case, checked, in_child, is_asleep, libc, spawn, tell, until, wait


def make(name, text=b""):
    fd = os.open(name, os.O_RDWR | os.O_CREAT, 0o644)
    os.write(fd, text)
    return fd


@case
def hard_links():
    fd = make("a", b"one")
    os.link("a", "b")
    os.pwrite(fd, b"two", 0)
    tell(os.stat("b").st_nlink, os.path.samefile("a", "b"), open("b").read(), attempt(os.link, "a", "b"))
    os.rename("a", "b")
    os.unlink("b")
    tell(os.listdir(), os.fstat(fd).st_nlink, attempt(os.link, ".", "c"))
    unnamed = os.open(".", os.O_TMPFILE | os.O_RDWR)
    os.write(unnamed, b"late")
    tell(checked(libc.linkat(-100, b"/proc/self/fd/%d" % unnamed, -100, b"named", 0x400)), open("named").read())
    os.unlink("a")
    tell(os.readlink(f"/proc/self/fd/{fd}").endswith(" (deleted)"), open(f"/proc/self/fd/{fd}").read())


@case
def permissions():
    os.mkdir("d")
    make("d/f")
    for mode in 0o000, 0o400, 0o200:
        os.chmod("d/f", mode)
        tell([isinstance(attempt(os.open, "d/f", how), int) for how in (os.O_RDONLY, os.O_WRONLY, os.O_PATH)])
    for mode in 0o500, 0o600, 0o700:
        os.chmod("d", mode)
        tell(attempt(os.mkdir, "d/new"), attempt(os.listdir, "d") == "EACCES", attempt(os.access, "d/f", os.F_OK))
    tell(attempt(os.chown, "d", 0, 0), attempt(os.chown, "d", os.getuid(), -1), attempt(os.execv, "d/f", ["f"]))
    tell(attempt(os.setuid, 0), attempt(os.setuid, os.getuid()), attempt(os.setgroups, []), attempt(os.chroot, "."))


@case
def holes():
    fd = make("sparse")
    os.pwrite(fd, b"x" * 8192, 1 << 20)
    os.ftruncate(fd, 1 << 30)
    tell(
        os.lseek(fd, 0, os.SEEK_DATA), os.lseek(fd, 1 << 20, os.SEEK_HOLE), attempt(os.lseek, fd, 2 << 20, os.SEEK_DATA)
    )
    tell(call(285, fd, 3, (1 << 20) + 10, 4096 * 2), os.pread(fd, 12, 1 << 20), os.fstat(fd).st_size)
    tell(call(285, fd, 2, 0, 1), call(285, fd, 0, 0, 0), call(285, fd, 1, 1 << 30, 4096), os.fstat(fd).st_size)


@case
def copies():
    source, target, (reader, writer) = make("source", b"0123456789"), make("target"), os.pipe()
    os.lseek(source, 2, 0)
    tell(os.sendfile(target, source, None, 3), os.sendfile(target, source, 8, 9), os.lseek(source, 0, 1))
    tell(os.copy_file_range(source, target, 2), os.splice(source, writer, 99), os.splice(reader, target, 2))
    tell(open("target").read(), os.read(reader, 9), attempt(os.splice, source, target, 1))
    tell(os.pwritev(target, [b"a", b"b"], 0, os.RWF_APPEND | os.RWF_DSYNC), open("target").read())
    tell(attempt(os.pread, reader, 1, 0), attempt(os.lseek, reader, 0, 0), attempt(os.fsync, reader))


@case
def record_locks():
    fd, (reader, writer) = make("locked"), os.pipe()

    def lock(kind, start, length, command=fcntl.F_SETLK):
        found = attempt(fcntl.fcntl, fd, command, struct.pack("hhqqi4x", kind, 0, start, length, 0))
        return found if isinstance(found, str) else struct.unpack("hhqqi4x", found)

    def ask():
        found = lock(fcntl.F_WRLCK, 0, 0, fcntl.F_GETLK)
        tell(found[:4], found[4] == os.getppid(), lock(fcntl.F_RDLCK, 12, 1), lock(fcntl.F_WRLCK, 20, 0))

    def hold_and_wait():
        lock(fcntl.F_WRLCK, 1, 1)
        os.write(writer, b"x")
        lock(fcntl.F_WRLCK, 0, 1, fcntl.F_SETLKW)

    lock(fcntl.F_WRLCK, 10, 5)
    lock(fcntl.F_WRLCK, 15, 5)
    in_child(ask)
    os.close(os.open("locked", os.O_RDONLY))
    in_child(ask)
    lock(fcntl.F_WRLCK, 0, 1)
    child = spawn(hold_and_wait)
    os.read(reader, 1)
    until(lambda: is_asleep(child))
    tell(lock(fcntl.F_WRLCK, 1, 1, fcntl.F_SETLKW), lock(fcntl.F_UNLCK, 0, 0), wait(child))


@case
def fifos_and_pipes():
    os.mkfifo("fifo")
    tell(stat.S_ISFIFO(os.stat("fifo").st_mode), attempt(os.open, "fifo", os.O_WRONLY | os.O_NONBLOCK))
    child = spawn(lambda: os.write(os.open("fifo", os.O_WRONLY), b"x" * 200_000) // 1000)
    tell(len(open("fifo", "rb").read()), wait(child))
    reader, writer = os.pipe2(os.O_NONBLOCK)
    tell(os.write(writer, bytes(70_000)), attempt(os.write, writer, b"x"), select.select([reader], [writer], [], 0)[1])
    tell(attempt(fcntl.fcntl, writer, fcntl.F_SETPIPE_SZ, 4096), fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 100_000))
    os.close(reader)
    tell(attempt(os.write, writer, b"x"))
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    tell(in_child(os.write, writer, b"x"))


@case
def files_in_memory():
    fd = os.memfd_create("name", os.MFD_ALLOW_SEALING)
    os.write(fd, b"sealed")
    fcntl.fcntl(fd, fcntl.F_ADD_SEALS, fcntl.F_SEAL_GROW | fcntl.F_SEAL_SHRINK)
    tell(
        os.readlink(f"/proc/self/fd/{fd}"),
        attempt(os.write, fd, b"x"),
        os.pwrite(fd, b"S", 0),
        attempt(os.ftruncate, fd, 1),
    )
    fcntl.fcntl(fd, fcntl.F_ADD_SEALS, fcntl.F_SEAL_WRITE | fcntl.F_SEAL_SEAL)
    tell(attempt(os.pwrite, fd, b"x", 0), attempt(fcntl.fcntl, fd, fcntl.F_ADD_SEALS, 0), os.pread(fd, 9, 0))


@case
def inotify():
    watcher = libc.inotify_init1(os.O_NONBLOCK)
    libc.inotify_add_watch(watcher, b".", 0x3CE)
    os.close(make("a", b"x"))
    libc.inotify_add_watch(watcher, b"a", 0xC00)
    os.chmod("a", 0o600)
    os.rename("a", "b")
    os.mkdir("d")
    tell(libc.inotify_rm_watch(watcher, 2), checked(libc.inotify_rm_watch(watcher, 2)))
    os.unlink("b")
    events = os.read(watcher, 4096)
    while events:
        watch, mask, cookie, length = struct.unpack_from("iIII", events)
        tell(watch, hex(mask), bool(cookie), events[16 : 16 + length].rstrip(b"\0"))
        events = events[16 + length :]


@case
def descriptors_and_limits():
    fd = make("file")
    tell(attempt(os.dup2, fd, 1 << 30), call(292, fd, fd, 0), fcntl.fcntl(fd, fcntl.F_DUPFD, 50), call(436, 50, 60, 4))
    tell(os.get_inheritable(50), call(436, 50, 60, 0), attempt(os.fstat, 50), call(0, fd, 0, 0), call(1, fd, 1, 1))
    resource.setrlimit(resource.RLIMIT_FSIZE, (10, 10))
    tell(os.write(fd, bytes(20)), attempt(os.write, fd, b"x"), attempt(os.ftruncate, fd, 11))
    resource.setrlimit(resource.RLIMIT_NOFILE, (fd + 2, fd + 2))
    tell(
        os.dup(fd) - fd,
        attempt(os.dup, fd),
        attempt(os.pipe),
        attempt(os.open, "new", os.O_CREAT),
        os.path.exists("new"),
    )
    tell(call(160, resource.RLIMIT_NOFILE, struct.pack("QQ", 99, 99)), call(79, ctypes.create_string_buffer(2), 2))


@case
def odd_names():
    tell(
        attempt(os.mkdir, "x" * 256),
        attempt(os.stat, "x/" * 3000),
        attempt(os.stat, ""),
        os.mkdir(b"\xff\n"),
        os.listdir(b"."),
    )
    os.mkdir("gone")
    os.chdir("gone")
    os.rmdir("../gone")
    tell(attempt(os.getcwd), attempt(os.mkdir, "below"), os.stat(".").st_nlink, os.path.isdir(".."))
