"""What the scripts beside this one share. Each prints what Linux answers, and must print the same in a simulation."""

import ctypes
import errno
import os
import sys
import time

libc = ctypes.CDLL(None, use_errno=True)
libc.syscall.restype = libc.shmat.restype = ctypes.c_long


def tell(*said):
    os.write(1, " ".join(["=", *map(str, said)]).encode() + b"\n")


def attempt(action, *args, **more):
    """The result, or the name of the error."""
    try:
        return action(*args, **more)
    except OSError as error:
        return errno.errorcode.get(error.errno, type(error).__name__)


def checked(result):
    return errno.errorcode[ctypes.get_errno()] if result == -1 else result


def call(number, *args):
    """A system call without the C library's wrapper."""
    return checked(libc.syscall(number, *(ctypes.c_long(arg) if isinstance(arg, int) else arg for arg in args)))


def spawn(action, *args):
    pid = os.fork()
    if pid == 0:
        code = 99
        try:
            code = action(*args) or 0
        except BaseException as error:  # noqa: BLE001
            tell("a child raised", repr(error))
        finally:
            os._exit(code)
    return pid


def wait(pid):
    """The exit code, or the negative signal."""
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


def in_child(action, *args):
    return wait(spawn(action, *args))


def until(condition):
    for _ in range(2000):
        if condition():
            return True
        time.sleep(0.005)
    return False


def is_asleep(pid):
    with open(f"/proc/{pid}/stat") as stat:
        return stat.read().rsplit(") ")[-1][0] == "S"


def case(function):
    """Runs a function in a process and a directory of its own."""

    def alone():
        os.mkdir(function.__name__)
        os.chdir(function.__name__)
        os.umask(0o022)
        function()

    tell("case", function.__name__)
    if in_child(alone) != 0:
        sys.exit(f"{function.__name__} failed")
