"""Seeded sequences of calls on files, sockets, memory and processes: `random_calls.py KIND FIRST_SEED END`."""

import ctypes
import os
import random
import select
import signal
import socket
import stat
import sys
import time
import zlib

from probe import attempt, call, in_child, spawn, tell, wait

PAGE = 4096
STEPS = 120


def brief(result):
    return (len(result), zlib.crc32(result)) if isinstance(result, bytes) else result


def files(rng):
    fds = [-1]

    def path():
        return "/".join(rng.choices("abc", k=rng.choice([1, 1, 1, 2, 2, 3]))) + rng.choice([""] * 12 + ["/", "/."])

    def opened(name, flags):
        fds.append(os.open(name, flags, 0o644))

    def status(name, follows):
        found = os.stat(name, follow_symlinks=follows)
        return oct(found.st_mode), stat.S_ISDIR(found.st_mode) or (found.st_size, found.st_nlink)

    def seek(fd, offset, whence):
        return stat.S_ISDIR(os.fstat(fd).st_mode) or os.lseek(fd, offset, whence)

    def rename(old, new, flags):
        result = call(316, -100, old.encode(), -100, new.encode(), flags)
        # Versions of Linux differ in which they refuse first: a slash behind a file, or one path within the other.
        has_slash = old.endswith("/") or new.endswith("/")
        return "slash or ancestor" if has_slash and result in ("ENOTDIR", "ENOTEMPTY", "EINVAL") else result

    def listed(name):
        return sorted(os.listdir(name))

    for _ in range(STEPS):
        fd, size, data = rng.choice(fds), rng.choice([0, 1, 100, 4096, 9000]), rng.randbytes(rng.choice([1, 50, 5000]))
        extra = [os.O_CREAT, os.O_CREAT, os.O_EXCL, os.O_TRUNC, os.O_APPEND, os.O_NOFOLLOW]
        flags = rng.choice([0, 1, 2, 2]) | sum(set(rng.sample(extra, rng.randrange(4))))
        yield rng.choice(
            [(opened, path(), flags)] * 4
            + [
                (os.mkdir, path()),
                (os.mkdir, path()),
                (os.rmdir, path()),
                (os.unlink, path()),
                (os.symlink, path(), path()),
                (os.readlink, path()),
                (os.link, path(), path()),
                (rename, path(), path(), rng.randrange(3)),
                (status, path(), rng.random() < 0.5),
                (listed, rng.choice([".", path()])),
                (os.truncate, path(), size),
                (os.ftruncate, fd, size),
                (os.write, fd, data),
                (os.pwrite, fd, data, size),
                (os.read, fd, size),
                (os.pread, fd, 9000, size),
                (seek, fd, size - 50, rng.randrange(3)),
            ]
        )


def sockets(rng):
    def pair():
        if rng.random() < 0.6:
            return socket.socketpair(type=rng.choice([socket.SOCK_STREAM, socket.SOCK_DGRAM, socket.SOCK_SEQPACKET]))
        with socket.create_server(("127.0.0.1", 0)) as server:
            ends = socket.create_connection(server.getsockname()), server.accept()[0]
        for end in ends:
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return ends

    def events(end):
        poll = select.poll()
        poll.register(end, select.POLLIN | select.POLLOUT | select.POLLRDHUP)
        return sum(events for _, events in poll.poll(0))

    for _ in range(STEPS // 12):
        ends = list(pair())
        tell(ends[0].family.name, ends[0].type.name)
        for _ in range(12):
            side = rng.randrange(len(ends))
            end, flags = ends[side], int(socket.MSG_DONTWAIT)
            action, *args = rng.choice(
                [
                    (end.send, rng.randbytes(rng.choice([1, 9])), flags),
                    (end.recv, rng.choice([2, 99]), flags),
                    (events, end),
                ]
                * 3
                + [(end.recv, 9, flags | socket.MSG_PEEK), (end.shutdown, rng.randrange(3)), (end.close,)]
                + [(end.getsockopt, socket.SOL_SOCKET, socket.SO_ERROR)]
            )
            tell("side", side)
            yield action, *args
            if end.family == socket.AF_INET:
                # Under load, Linux delivers on loopback a moment after the call.
                time.sleep(0.001)
            if end.fileno() < 0:
                ends.remove(end)
            if not ends:
                break


def memory(rng):
    """Up to five processes of one family take turns, and change and read the same 16 pages."""
    base = call(9, 0, 16 * PAGE, 3, 0x22, -1, 0)
    file = os.open("file", os.O_RDWR | os.O_CREAT)
    os.ftruncate(file, 8 * PAGE)
    turns, (reader, writer) = [os.pipe() for _ in range(5)], os.pipe2(os.O_NONBLOCK)
    own, count, child = 0, 1, []
    prots = [[3] * 16]

    def place(at, length, prot, flags, fd, offset):
        return call(9, at, length, prot, flags | 0x10, fd, offset) == at

    def store(at, byte):
        ctypes.memset(at, byte, 1)

    def load(at):
        return ctypes.string_at(at, 1)[0]

    def by_kernel(at, byte):
        os.write(writer, bytes([byte]))
        return call(0, reader, at, 1), attempt(os.read, reader, 1), call(1, writer, at, 1), attempt(os.read, reader, 1)

    def in_copy(at):
        return in_child(store, at, 1)

    holder = 0
    for _ in range(STEPS * 3):
        actor = rng.randrange(count) if rng.random() < 0.5 else holder
        if actor != holder:
            if own == holder:
                os.write(turns[actor][1], b".")
            elif own == actor:
                os.read(turns[own][0], 1)
            holder = actor
        first, byte, kind, prot = rng.randrange(16), rng.randrange(1, 256), rng.random(), rng.choice([0, 1, 3, 3, 3])
        pages = range(first, min(16, first + rng.randint(1, 4)))
        at, length = base + first * PAGE, len(pages) * PAGE
        if kind < 0.02 and count < 5:
            prots.append(prots[actor][:])
            if own == actor:
                pid = os.fork()
                own, child = (own, [*child, pid]) if pid else (count, [])
            count += 1
            continue
        if kind < 0.09:
            step = (
                place,
                at,
                length,
                prot,
                *rng.choice([(0x22, -1, 0), (0x21, -1, 0), (1, file, rng.randrange(4) * PAGE)]),
            )
        elif kind < 0.15:
            step = (call, 10, at, length, prot)
        elif kind < 0.18:
            step = (call, 28, at, length, 4)
        elif kind < 0.22:
            step = rng.choice([(os.pwrite, file, bytes([byte]), first // 2 * PAGE), (os.pread, file, 8 * PAGE, 0)])
        elif kind < 0.3:
            step = (by_kernel, at, byte)
        elif kind < 0.31:
            step = (in_copy, at)
        elif kind < 0.55 and prots[actor][first] == 3:
            step = (store, at, byte)
        else:
            step = (load, at) if prots[actor][first] else None
        if kind < 0.15:
            prots[actor][pages.start : pages.stop] = [prot] * len(pages)
        if own == actor and step:
            tell(own, first, step[0].__name__, brief(attempt(*step)))
    for pid in child:
        wait(pid)
    yield from ()


def processes(rng):
    os.setsid()
    pids, states = [], []

    def start():
        reader, writer = os.pipe()
        pids.append(spawn(lambda: os.close(writer) or time.sleep(600)))
        os.close(writer)
        os.read(reader, 1)
        os.close(reader)
        states.append("runs")

    def send(ix, number):
        os.kill(pids[ix], number)
        change = {(signal.SIGSTOP, "runs"): os.WSTOPPED, (signal.SIGCONT, "stopped"): os.WCONTINUED}.get(
            (number, states[ix])
        )
        if number == signal.SIGKILL and states[ix] != "dead":
            change = os.WEXITED
        if change:
            states[ix] = {os.WSTOPPED: "stopped", os.WCONTINUED: "runs", os.WEXITED: "dead"}[change]
            return os.waitid(os.P_PID, pids[ix], change | os.WNOWAIT)[2:]
        return None

    def reap(ix, options):
        pid, status = os.waitpid(pids[ix], options | os.WNOHANG)
        return pid == pids[ix], status

    def regroup(ix, leader):
        os.setpgid(pids[ix], pids[leader])

    def group(ix):
        return [os.getpid(), *pids].index(os.getpgid(pids[ix]))

    start()
    for _ in range(STEPS // 2):
        ix, other = rng.randrange(len(pids)), rng.randrange(len(pids))
        number = rng.choice(
            [0, signal.SIGSTOP, signal.SIGSTOP, signal.SIGCONT, signal.SIGCONT, signal.SIGKILL, signal.SIGURG]
        )
        options = rng.choice([0, os.WUNTRACED, os.WCONTINUED, os.WUNTRACED | os.WCONTINUED])
        yield rng.choice([(send, ix, number), (reap, ix, options)] * 3 + [(start,), (regroup, ix, other), (group, ix)])
    for ix, state in enumerate(states):
        if state != "dead":
            send(ix, signal.SIGKILL)


def play(kind, seed):
    os.closerange(3, 256)
    os.mkdir(str(seed))
    os.chdir(str(seed))
    os.umask(0o022)
    for action, *args in kind(random.Random(seed)):
        shown = [brief(arg) for arg in args if isinstance(arg, (str, bytes, int))]
        tell(seed, action.__name__, shown, brief(attempt(action, *args)))


for seed in range(int(sys.argv[2]), int(sys.argv[3])):
    tell("seed", seed, "ends with", in_child(play, globals()[sys.argv[1]], seed))
