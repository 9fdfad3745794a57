"""Seeded file operations of two processes in one folder.

`record FIRST END` forks, and prints the results. `compare FIRST END` has the host `b`, which runs `serve`, as its second process, and
requires the results in /test/expected.
"""

import errno
import fcntl
import json
import mmap
import os
import random
import socket
import stat
import sys
from pathlib import Path

PORT = 7000
OPERATIONS_PER_SEED = 300
NAMES = ["a", "a", "a", "b", "b", "d", "d/a", "d/e", "d/../b"]
FLAGS = [0, os.O_CREAT, os.O_CREAT, os.O_CREAT | os.O_APPEND, os.O_CREAT | os.O_EXCL, os.O_TRUNC]
LOCKS = [fcntl.LOCK_SH | fcntl.LOCK_NB, fcntl.LOCK_EX | fcntl.LOCK_NB, fcntl.LOCK_UN]

descriptors = {}
mappings = {}


def begin(folder):
    for slot in list(descriptors):
        close(slot)

    os.chdir(TOP)
    os.makedirs(folder, exist_ok=True)
    os.chdir(folder)


def close(slot):
    if slot in mappings:
        mappings.pop(slot).close()
    if slot in descriptors:
        os.close(descriptors.pop(slot))


def reopen(slot, name, flags):
    descriptor = os.open(name, os.O_RDWR | flags, 0o644)
    close(slot)
    descriptors[slot] = descriptor


def swap_mapped_byte(slot, value):
    if os.fstat(descriptors[slot]).st_size == 0:
        return None
    if slot not in mappings:
        mappings[slot] = mmap.mmap(descriptors[slot], 1)

    old = mappings[slot][0]
    mappings[slot][0] = value
    return old


def describe(status):
    return "directory" if stat.S_ISDIR(status.st_mode) else [status.st_mode, status.st_size, status.st_nlink]


def draw(rng):
    """A Python expression."""
    slot = rng.randrange(2)
    fd = f"descriptors[{slot}]"
    name = repr(rng.choice(NAMES))
    other = repr(rng.choice(NAMES))
    offset = rng.choice([0, 0, 3, 10, 4090, 9000])

    common = [
        f"reopen({slot}, {name}, {rng.choice(FLAGS)})",
        f"os.write({fd}, {rng.randbytes(9)!r})",
        f"os.pread({fd}, 20, {offset})",
        f"fcntl.flock({fd}, {rng.choice(LOCKS)})",
        f"fcntl.lockf({fd}, {rng.choice(LOCKS)}, {rng.choice([0, 5])}, {offset})",
        f"swap_mapped_byte({slot}, {rng.randrange(256)})",
    ]
    rare = [
        f"close({slot})",
        f"os.pwrite({fd}, {rng.randbytes(9)!r}, {offset})",
        f"os.ftruncate({fd}, {offset})",
        f"os.fchmod({fd}, {rng.choice([0o600, 0o755])})",
        f"describe(os.fstat({fd}))",
        f"describe(os.lstat({name}))",
        f"os.path.samefile({name}, {other})",
        f"os.rename({name}, {other})",
        f"os.link({name}, {other}, follow_symlinks=False)",
        f"os.symlink('a', {name})",
        f"os.unlink({name})",
        f"os.mkdir({rng.choice(['d', 'd/e'])!r})",
        f"os.rmdir({name})",
        f"sorted(os.listdir({rng.choice(['.', 'd'])!r}))",
    ]
    return rng.choice(common * 3 + rare)


def perform(expression):
    try:
        return repr(eval(expression))
    except KeyError:
        return "closed"
    except OSError as error:
        return errno.errorcode[error.errno]


def serve(connection):
    for line in connection.makefile():
        connection.sendall(f"{perform(line)}\n".encode())


def drive(connection):
    replies = connection.makefile()

    def remote(expression):
        connection.sendall(f"{expression}\n".encode())
        return replies.readline().strip()

    for seed in range(int(sys.argv[2]), int(sys.argv[3])):
        rng = random.Random(seed)
        perform(f"begin('{seed}')")
        remote(f"begin('{seed}')")

        for _ in range(OPERATIONS_PER_SEED):
            process = rng.choice([perform, remote])
            expression = draw(rng)
            yield [seed, process.__name__, expression, process(expression)]


TOP = os.getcwd()
os.umask(0o022)

if sys.argv[1] == "serve":
    serve(socket.create_server(("", PORT)).accept()[0])
elif sys.argv[1] == "compare":
    expected = json.loads(Path("/test/expected").read_text())
    for native, simulated in zip(expected, drive(socket.create_connection(("b", PORT))), strict=True):
        assert native == simulated, f"{native} != {simulated}"
    print("= agreed")
else:
    parent, child = socket.socketpair()
    if os.fork() == 0:
        parent.close()
        serve(child)
    else:
        child.close()
        print(json.dumps(list(drive(parent))))
