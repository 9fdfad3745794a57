"""A key-value store on host a, and a proxy to it on every other host. The argument names its one defect."""

import ctypes
import os
import socket
import sys
import threading
import zlib

DEFECT = sys.argv[1]
LOGS = ["log", "copy"] if DEFECT == "none" else ["log"]
PADDING = "x" * (8000 if DEFECT in ("torn", "no_checksum", "ignores_full", "careless") else 0)
lock = threading.Lock()
data = {}
shared = {}


def give_up(error):
    print("fatal:", error, flush=True)
    os._exit(1)


def read_log(name):
    """The records before the first one that is damaged."""
    try:
        with open(name, "rb") as log:
            lines = log.readlines()
    except FileNotFoundError:
        return []
    except OSError as error:
        return [] if DEFECT == "ignores_read_error" else give_up(error)
    for count, line in enumerate(lines):
        body, _, checksum = line.rpartition(b" ")
        if DEFECT == "torn" and not line.endswith(b"\n"):
            sys.exit("a record has no end")
        if DEFECT == "no_checksum" and line.endswith(b"\n") and 0 in line:
            sys.exit("a whole record has a hole")
        if checksum != b"%d\n" % zlib.crc32(body):
            return lines[:count]
    return lines


def recover():
    """Writes the longest log anew, and returns the file descriptors of all copies."""
    records = max(map(read_log, LOGS), key=len)
    data.update(record.decode().split()[:2] for record in records)
    logs = []
    for name in LOGS:
        logs.append(os.open("new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC))
        write_all(logs[-1], b"".join(records))
        os.fsync(logs[-1])
        os.rename("new", name)
    if DEFECT != "no_directory_sync":
        os.fsync(os.open(".", os.O_RDONLY))
    return logs


def write_all(log, record):
    while record:
        record = record[os.write(log, record) :]


def sync(log):
    if DEFECT in ("sync_file_range", "careless"):
        ctypes.CDLL(None).sync_file_range(log, ctypes.c_long(0), ctypes.c_long(0), 7)
    elif DEFECT == "impatient":
        syncing = threading.Thread(target=sync_or_give_up, args=(log,))
        syncing.start()
        syncing.join(0.1)
    else:
        sync_or_give_up(log)


def sync_or_give_up(log):
    try:
        os.fdatasync(log)
    except OSError as error:
        if DEFECT != "retries_sync":
            give_up(error)
        os.fdatasync(log)


def store(logs, key, value):
    body = f"{key} {value} {PADDING}".encode()
    with lock:
        for log in logs:
            try:
                write_all(log, body + b" %d\n" % zlib.crc32(body))
            except OSError as error:
                if DEFECT not in ("ignores_full", "careless"):
                    give_up(error)
            sync(log)
        data[key] = value
    return "done"


def load(key):
    if DEFECT != "shares_answer":
        return data.get(key, "none")
    shared["answer"] = data.get(key, "none")
    os.stat(".")
    return shared["answer"]


def forward(request):
    """Asks the store, over one connection."""
    if not lock.acquire(timeout=0.3):
        return "CLIENT_ERROR"
    try:
        if "store" not in shared:
            shared["store"] = socket.create_connection((resolve(), 9001), 0.2)
        shared["store"].sendall(request)
        if answer := read_line(shared["store"]):
            return answer.decode().strip()
        raise EOFError
    except (OSError, EOFError) as error:
        if DEFECT == "fears_reset" and isinstance(error, ConnectionResetError):
            give_up(error)
        if DEFECT != "takes_late_answer" or not isinstance(error, TimeoutError):
            shared.pop("store", None)
        return "SERVER_ERROR"
    finally:
        lock.release()


def resolve():
    if "has_failed" in shared:
        raise socket.gaierror
    try:
        return socket.gethostbyname("a")
    except socket.gaierror:
        if DEFECT == "caches_no_name":
            shared["has_failed"] = True
        raise


def read_line(connection):
    line = shared.pop("fragment", b"")
    while not line.endswith(b"\n"):
        try:
            more = connection.recv(999)
        except ConnectionResetError:
            if DEFECT == "keeps_fragment":
                shared["fragment"] = line
            raise
        if not more or DEFECT == "reads_once":
            return more
        line += more
    return line


def serve(connection, answer):
    with connection:
        try:
            while request := read_line(connection):
                connection.sendall(answer(request).encode() + b"\n")
        except OSError:
            pass


def listen(port, answer):
    listener = socket.create_server(("", port))
    while True:
        connection = listener.accept()[0]
        if DEFECT == "one_peer" and port == 9001:
            serve(connection, answer)
        else:
            threading.Thread(target=serve, args=(connection, answer)).start()


def main():
    if DEFECT == "stale_lock":
        os.open("/dev/shm/lock", os.O_CREAT | os.O_EXCL)
    if socket.gethostname() != "a":
        listen(9000, forward)
    logs = recover()

    def answer(request):
        key, *value = request.decode().split()
        return store(logs, key, value[0]) if value else load(key)

    threading.Thread(target=listen, args=(9001, answer)).start()
    listen(9000, answer)


main()
