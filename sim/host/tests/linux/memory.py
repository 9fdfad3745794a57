"""Mappings, and what processes share: memory, futexes and System V objects."""

import ctypes
import mmap
import multiprocessing
import os
import resource
import struct
import threading
import time

from probe import attempt, call, case, checked, in_child, is_asleep, libc, spawn, tell, until, wait

PAGE, READ_WRITE, ANONYMOUS, FIXED = 4096, 3, 0x22, 0x10


def anonymous(length, at=0, prot=READ_WRITE, flags=ANONYMOUS):
    return call(9, at, length, prot, flags, -1, 0)


def put(at, text):
    ctypes.memmove(at, text, len(text))


@case
def addresses():
    hint = 0x2345_6789_0000
    tell(
        anonymous(PAGE, hint) == hint, anonymous(PAGE, hint) != hint, anonymous(PAGE, hint, flags=ANONYMOUS | 0x100000)
    )
    tell(anonymous(0), anonymous(PAGE, 1, flags=ANONYMOUS | FIXED), anonymous(1 << 50), anonymous(PAGE, flags=0x20))
    tell(anonymous(PAGE, flags=ANONYMOUS | 0x40) < 1 << 31, call(10, hint, 2 * PAGE, 1), call(11, hint + 1, PAGE))
    reserved = anonymous(8 << 40, prot=0, flags=ANONYMOUS | 0x4000)
    tell(
        call(10, reserved + (7 << 40), PAGE, READ_WRITE),
        in_child(put, reserved + (7 << 40), b"x"),
        in_child(put, reserved, b"x"),
    )
    resource.setrlimit(resource.RLIMIT_AS, (1 << 30, 1 << 30))
    tell(anonymous(PAGE))


@case
def advice():
    at = anonymous(3 * PAGE)
    put(at, b"x" * 3 * PAGE)
    tell(
        call(28, at, PAGE, 4), call(28, at + PAGE, PAGE, 18), call(28, at + 2 * PAGE, PAGE, 10), call(28, at, PAGE, 999)
    )
    in_child(lambda: tell(ctypes.string_at(at + PAGE - 1, 2), call(27, at + 2 * PAGE, PAGE, bytes(1))))
    moved = call(25, at + PAGE, PAGE, 1 << 20, 1, 0)
    tell(ctypes.string_at(moved + PAGE - 1, 2), call(25, at + PAGE, PAGE, 2 * PAGE, 0, 0))


@case
def mapped_files():
    fd = os.open("file", os.O_RDWR | os.O_CREAT)
    os.write(fd, b"abc")
    one, other = (call(9, 0, 2 * PAGE, READ_WRITE, 1, fd, 0) for _ in "12")
    private = call(9, 0, PAGE, READ_WRITE, 2, fd, 0)
    put(private, b"P")
    put(one, b"1")
    os.pwrite(fd, b"w", 1)
    in_child(put, other + 2, b"2")
    tell([ctypes.string_at(at, 4) for at in (one, other, private)], os.pread(fd, 9, 0), in_child(put, one + PAGE, b"x"))
    os.ftruncate(fd, 2 * PAGE)
    put(one + PAGE, b"grown")
    tell(
        os.pread(fd, 5, PAGE),
        call(26, one, 2 * PAGE, 4),
        call(26, one, PAGE, 5),
        call(1, fd, one, 3),
        os.pread(fd, 9, 0),
    )
    reader = os.open("file", os.O_RDONLY)
    tell(call(9, 0, PAGE, READ_WRITE, 1, reader, 0), call(10, call(9, 0, PAGE, 1, 1, reader, 0), PAGE, READ_WRITE))
    tell(
        call(9, 0, PAGE, READ_WRITE, 0x80003, fd, 0),
        call(9, 0, PAGE, 1, 1, os.pipe()[0], 0),
        call(9, 0, PAGE, 1, 1, fd, 1),
    )


@case
def futexes_between_processes():
    fd = os.memfd_create("words")
    os.ftruncate(fd, PAGE)
    shared = anonymous(PAGE, flags=0x21)
    for waits_at, wakes_at in (shared, shared), [call(9, 0, PAGE, READ_WRITE, 1, fd, 0) for _ in "12"]:
        child = spawn(call, 202, waits_at, 0, 0, 0)
        until(lambda child=child: is_asleep(child))
        tell(call(202, wakes_at, 129, 1), call(202, wakes_at, 1, 1), wait(child), call(202, wakes_at, 0, 1, 0))
    tell(call(202, shared, 0, 0, struct.pack("qq", 0, 1000)), call(202, shared + 1, 1, 1))


@case
def a_robust_mutex_outlives_its_owner():
    for protocol in 0, 1:
        mutex, attributes = ctypes.c_void_p(anonymous(PAGE, flags=0x21)), ctypes.create_string_buffer(8)
        libc.pthread_mutexattr_setpshared(attributes, 1)
        libc.pthread_mutexattr_setrobust(attributes, 1)
        libc.pthread_mutexattr_setprotocol(attributes, protocol)
        libc.pthread_mutex_init(mutex, attributes)
        child = spawn(lambda mutex=mutex: libc.pthread_mutex_lock(mutex) or time.sleep(0.05))
        until(lambda child=child: is_asleep(child))
        tell(
            libc.pthread_mutex_lock(mutex),
            libc.pthread_mutex_consistent(mutex),
            libc.pthread_mutex_unlock(mutex),
            wait(child),
        )


@case
def posix_semaphores():
    lock, counter = multiprocessing.Lock(), mmap.mmap(-1, 1)

    def count():
        for _ in range(20):
            with lock:
                seen = counter[0]
                time.sleep(0.0001)
                counter[0] = seen + 1

    tell([wait(child) for child in [spawn(count) for _ in range(4)]], counter[0])


@case
def system_v():
    segment, state = libc.shmget(0, 100, 0o600), ctypes.create_string_buffer(128)
    one, other = libc.shmat(segment, None, 0), libc.shmat(segment, None, 0o10000)
    in_child(put, one, b"shared")
    tell(libc.shmctl(segment, 0, None), libc.shmctl(segment, 2, state), struct.unpack_from("Q32xQ", state, 48))
    tell(ctypes.string_at(other, 6), in_child(put, other, b"x"), call(67, one), call(67, one), call(67, other))
    tell(checked(libc.shmctl(segment, 2, state)), checked(libc.shmget(0, 0, 0o600)))

    semaphores = libc.semget(0, 2, 0o600)

    def change(*operations):
        return call(65, semaphores, b"".join(struct.pack("Hhh", *one) for one in operations), len(operations))

    tell(
        change((0, 2, 0)),
        change((0, -1, 0), (1, -1, 0o4000)),
        in_child(change, (0, -2, 0x1000)),
        call(66, semaphores, 0, 12, 0),
    )
    child = spawn(lambda: tell(change((1, -1, 0)), change((1, -1, 0))))
    until(lambda: call(66, semaphores, 1, 14, 0) == 1)
    change((1, 1, 0))
    until(lambda: call(66, semaphores, 1, 12, 0) == 0 and call(66, semaphores, 1, 14, 0) == 1)
    tell(change((2, 1, 0)), call(66, semaphores, 0, 0, 0), wait(child))

    queue = libc.msgget(0, 0o600)
    for kind in 3, 1, 2:
        call(69, queue, struct.pack("q", kind) + b"text", 4, 0)
    for room, kind in (1, 0), (9, -2), (9, 2), (9, 2), (9, 0):
        tell(call(70, queue, state, room, kind, 0o4000), state[0])
    tell(call(71, queue, 0, 0), attempt(os.getsid, 1 << 30))


# Loads registers from rdi, yields a hundred times, and stores them at rdi + 48. With esi, AVX and x87 are among them.
KEEPS_REGISTERS = (
    "85f6 7409 c5fe6f3f dd4728 eb04"  # if esi: vmovdqu ymm7, [rdi]; fld [rdi + 40]
    "f30f6f3f"  # else: movdqu xmm7, [rdi]
    "0fae5c24f8 0fae5720"  # stmxcsr [rsp - 8]; ldmxcsr [rdi + 32]
    "41b864000000 b818000000 0f05 41ffc8 75f4"  # sched_yield, counted in r8d
    "85f6 740d c5fe7f7f30 dd5f58 c5f877 eb05"  # if esi: vmovdqu [rdi + 48], ymm7; fstp [rdi + 88]; vzeroupper
    "f30f7f7f30"  # else: movdqu [rdi + 48], xmm7
    "0fae5f50 0fae5424f8 c3"  # stmxcsr [rdi + 80]; ldmxcsr [rsp - 8]; ret
)


@case
def threads_keep_their_vector_registers():
    code = anonymous(PAGE, prot=7)
    put(code, bytes.fromhex(KEEPS_REGISTERS))
    function = ctypes.CFUNCTYPE(None, ctypes.c_char_p, ctypes.c_int)(code)
    rounding = [0x1F80 | mode << 13 for mode in range(4)]
    areas = [struct.pack("32sI4xd", bytes([1 + n]) * 32, mxcsr, n + 0.5) for n, mxcsr in enumerate(rounding)]
    areas = [ctypes.create_string_buffer(area, 96) for area in areas]
    together = threading.Barrier(len(areas))
    threads = [
        threading.Thread(target=lambda *args: (together.wait(), function(*args)), args=(area, n % 2))
        for n, area in enumerate(areas)
    ]
    for step in threading.Thread.start, threading.Thread.join:
        for thread in threads:
            step(thread)
    for area in areas:
        tell(area.raw[48:].hex())
