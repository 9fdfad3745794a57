"""Programs whose defects show at one point of their work. The first argument names the function to run, and `broken` plants its defect."""

import itertools
import os
import socket
import socketserver
import sys
import time

IS_BROKEN = "broken" in sys.argv
TABLES = ["users", "items", "stock", "prices", "taxes", "baskets", "coupons"]


def mark(name):
    open(name, "w").close()
    os.sync()


def listen(answer):
    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            for line in self.rfile:
                if line == b"QUIT\n":
                    return
                self.wfile.write(answer(line.decode().strip()).encode() + b"\n")

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = True

        def handle_error(self, *_):
            pass

    Server(("", 7000), Handler).serve_forever()


class Connection:
    def __init__(self, host, timeout=1):
        self.address, self.timeout, self.socket = (host, 7000), timeout, None

    def ask(self, line):
        try:
            self.socket = self.socket or socket.create_connection(self.address, self.timeout)
            self.socket.sendall(line.encode() + b"\n")
            reply = self.socket.recv(1 << 16).decode().strip()
        except OSError:
            reply = ""
        if not reply:
            self.socket = None
        return reply


def is_over():
    return os.path.exists("/run/drill-over")


def store():
    rows = []

    def answer(line):
        if line.startswith("INSERT"):
            rows.extend(line.split()[1:])
        return " ".join(["rows", *rows]) if line == "DUMP" else "ok"

    listen(answer)


def visits():
    """A visit has 16 requests. Without a transaction, the loss of one of them leaves an order without its line."""
    db = Connection("db")
    reads = [f"SELECT {column} FROM {table}" for table in TABLES for column in ("name", "count")]
    for number in itertools.count():
        rows = [f"order{number}", f"line{number}"]
        writes = [f"INSERT {row}" for row in rows] if IS_BROKEN else [f"INSERT {' '.join(rows)}", "COMMIT"]
        for line in reads[:9] + writes + reads[9:]:
            if not db.ask(line):
                break
            time.sleep(0.05)
        if is_over():
            return
        time.sleep(0.5)


def pings():
    while not is_over():
        db = Connection("db")
        if db.ask("PING"):
            db.ask("QUIT")
        time.sleep(0.5)


def audit():
    rows = Connection("db").ask("DUMP").split()
    orders = [row for row in rows if row.startswith("order")]
    sys.exit(not orders or any(order.replace("order", "line") not in rows for order in orders))


def job():
    """Holds a lease for the second that its job takes, and then rests for longer."""
    db = Connection("db")
    while True:
        if db.ask("LEASE"):
            began = time.monotonic()
            time.sleep(1)
            if time.monotonic() - began > 30:
                mark("broken")
            db.ask("LEASE")
        time.sleep(4)


def early_job():
    """The same, but only the first 84 % of the job need the lease."""
    db = Connection("db")
    while True:
        if db.ask("LEASE"):
            began = time.monotonic()
            time.sleep(0.84)
            if time.monotonic() - began > 30:
                mark("broken")
            time.sleep(0.16)
            db.ask("LEASE")
        time.sleep(4)


def transactions():
    """Runs three Redis transactions in a cycle. Only the one that charges must not be repeated."""
    db = None
    for command in itertools.cycle(["HSET", "INCRBY", "LPUSH"]):
        for word in command, "EXEC":
            try:
                db = db or socket.create_connection(("db", 6379), 1)
                db.sendall(b"*1\r\n$%d\r\n%s\r\n" % (len(word), word.encode()))
                has_reply = bool(db.recv(99))
            except OSError:
                has_reply = False
            if not has_reply:
                db = None
                if (command, word) == ("INCRBY", "EXEC"):
                    mark("broken")
        time.sleep(0.3)


def resp_store():
    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            for line in self.rfile:
                if line[:1].isalpha():
                    self.wfile.write(b"+OK\r\n")

    class Server(socketserver.ThreadingTCPServer):
        def handle_error(self, *_):
            pass

    Server(("", 6379), Handler).serve_forever()


def checkpoints():
    """Syncs each request, and writes a checkpoint after 200 of them. It ignores a full disk in that rare write."""
    log = os.open("journal", os.O_CREAT | os.O_WRONLY)
    requests = itertools.count(1)

    def answer(_line):
        os.pwrite(log, b"x", 0)
        os.fsync(log)
        if next(requests) == 200:
            checkpoint = os.open("checkpoint", os.O_CREAT | os.O_WRONLY)
            try:
                os.write(checkpoint, bytes(1 << 16))
                os.fsync(checkpoint)
            except OSError:
                print("the checkpoint is lost", flush=True)
        return "ok"

    listen(answer)


def timer():
    while True:
        time.sleep(0.2)
        if abs(time.monotonic() - time.monotonic()) > 0.5:
            mark("broken")


def journal():
    """Syncs each request, and compacts its journal after 200 of them. If broken, it does so in place."""
    if os.path.exists("compacting") and IS_BROKEN:
        mark("broken")
    log = os.open("journal", os.O_CREAT | os.O_WRONLY | os.O_APPEND)

    def answer(_line):
        os.write(log, b"x")
        os.fsync(log)
        if os.fstat(log).st_size == 200:
            mark("compacting")
            os.remove("compacting")
            os.sync()
        return "ok"

    listen(answer)


def snapshots():
    """Syncs each request, and replaces its snapshot after 200 of them. It syncs the new snapshot only after the rename."""
    if os.path.exists("snapshot") and not os.path.getsize("snapshot"):
        mark("broken")
    log = os.open("journal", os.O_CREAT | os.O_WRONLY | os.O_APPEND)

    def answer(_line):
        os.write(log, b"x")
        os.fsync(log)
        if os.fstat(log).st_size == 200:
            with open("new", "w") as new:
                new.write("state")
            os.rename("new", "snapshot")
            os.fsync(os.open(".", os.O_RDONLY))
            os.sync()
        return "ok"

    listen(answer)


def grows():
    """Syncs a header with the length of its file for each request, and doubles the file after 200. If broken, one sync covers both."""
    store = os.open("store", os.O_CREAT | os.O_RDWR)
    if not os.fstat(store).st_size:
        os.ftruncate(store, 4096)
        os.sync()
    if int.from_bytes(os.pread(store, 8, 0), "big") > os.fstat(store).st_size:
        mark("broken")
    requests = itertools.count(1)

    def answer(_line):
        if next(requests) == 200:
            os.ftruncate(store, os.fstat(store).st_size * 2)
            if not IS_BROKEN:
                os.fsync(store)
        os.pwrite(store, os.fstat(store).st_size.to_bytes(8, "big"), 0)
        os.fsync(store)
        return "ok"

    listen(answer)


def relay():
    """Gives up its database after five silent minutes: for ever if broken, and otherwise by an exit."""
    db = Connection("db")
    heard = time.monotonic()
    has_given_up = False

    def answer(line):
        nonlocal heard, has_given_up
        if has_given_up:
            time.sleep(10_000)
        if db.ask(line):
            heard = time.monotonic()
        elif time.monotonic() - heard > 300:
            has_given_up = IS_BROKEN or os._exit(1)
        return "ok"

    listen(answer)


def load():
    app = Connection("app", timeout=2)
    while not is_over():
        app.ask("PING")
        time.sleep(0.5)


globals()[sys.argv[1]]()
