"""A key-value store on SQL, a line for each request: `sql.py postgresql HOST`, or `sql.py sqlite MODE SYNCHRONOUS`."""

import os
import socket
import socketserver
import sqlite3
import struct
import sys
import threading

SCHEMA = "create table if not exists kv (k int primary key, v int)"
lock = threading.Lock()
idle = []


class Postgresql:
    """Simple queries, for a user whom the server trusts."""

    def __init__(self, host):
        self.socket = socket.create_connection((host, 5432), 2)
        self.file = self.socket.makefile("rb")
        self.exchange(b"", struct.pack("!I", 3 << 16) + b"user\0postgres\0\0")

    def exchange(self, kind, body):
        self.socket.sendall(kind + struct.pack("!I", 4 + len(body)) + body)
        rows = []
        while kind != b"Z":
            kind, length = struct.unpack("!cI", self.file.read(5))
            body = self.file.read(length - 4)
            if kind == b"E":
                raise OSError(body)
            if kind == b"D":
                rows.append([body[6:].decode()])
        return rows

    def execute(self, query):
        return self.exchange(b"Q", query.encode() + b"\0")

    def close(self):
        self.socket.close()


def drop_cached_pages() -> None:
    """After a failed sync, SQLite would recover from pages that are in the cache and not on the disk."""
    for name in filter(os.path.exists, ["kv.db", "kv.db-wal"]):
        with open(name, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def connect():
    if sys.argv[1] == "postgresql":
        return Postgresql(sys.argv[2])
    drop_cached_pages()
    database = sqlite3.connect("kv.db", isolation_level=None, check_same_thread=False)
    for statement in f"pragma synchronous = {sys.argv[3]}", f"pragma journal_mode = {sys.argv[2]}", SCHEMA:
        database.execute(statement)
    return database


def answer(key, value=None):
    write = f"insert into kv values ({key}, {value}) on conflict (k) do update set v = {value}"
    with lock:
        database = idle.pop() if idle else connect()
        try:
            rows = list(database.execute(write if value else f"select v from kv where k = {key}"))
        except Exception:
            database.close()
            raise
        idle.append(database)
    return rows[0][0] if rows else "done"


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        try:
            said = answer(*self.rfile.readline().decode().split())
        except (OSError, TypeError, struct.error, sqlite3.Error) as error:
            print(error, flush=True)
            said = "SERVER_ERROR"
        self.wfile.write(f"{said}\n".encode())


# After a crash, SQLite would answer from a commit that is not synced yet.
os.sync()
socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer(("", 9000), Handler).serve_forever()
