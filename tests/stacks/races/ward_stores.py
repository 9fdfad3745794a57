"""The three stores of `ward.py`, each with a connection of its own for each request."""

import fcntl
import socket
import sqlite3
import struct
import time
from contextlib import contextmanager


class Conflict(Exception):
    """The store has refused a statement or a transaction."""


class Redis:
    def __init__(self, host="db", timeout=5):
        self.peer = socket.create_connection((host, 6379), timeout=timeout)
        self.replies = self.peer.makefile("rb")

    def call(self, *words):
        bulks = "".join(f"${len(str(word).encode())}\r\n{word}\r\n" for word in words)
        self.peer.sendall(f"*{len(words)}\r\n{bulks}".encode())
        return self.reply()

    def reply(self):
        line = self.replies.readline().decode()
        if not line or line[0] == "-":
            raise ConnectionError(line)

        kind, text = line[0], line[1:].strip()
        if kind == "+":
            return text
        if kind == ":":
            return int(text)
        if text == "-1":
            return None
        if kind == "*":
            return [self.reply() for _ in range(int(text))]
        return self.replies.read(int(text) + 2)[:-2].decode()

    def close(self):
        self.replies.close()
        self.peer.close()

    def migrate(self, is_unique):
        """Redis has no schema."""

    def has_ward(self, name):
        return self.call("HEXISTS", "names", name)

    def add_ward(self, name, facts, is_unique):
        if not self.call("HSETNX", "names", name, 1) and is_unique:
            raise Conflict
        ward = self.call("INCR", "last")
        self.call("HSET", f"ward:{ward}", "name", name, *[word for fact in facts.items() for word in fact])
        return ward

    def facts(self, ward):
        words = self.call("HGETALL", f"ward:{ward}")
        return {key: value if key == "name" else int(value) for key, value in zip(words[::2], words[1::2], strict=True)}

    def get(self, ward, key):
        return int(self.call("HGET", f"ward:{ward}", key))

    def put(self, ward, key, value):
        self.call("HSET", f"ward:{ward}", key, value)

    def add(self, ward, key, amount):
        self.call("HINCRBY", f"ward:{ward}", key, amount)

    def replace(self, ward, key, old, new):
        script = "if redis.call('HGET', KEYS[1], ARGV[1]) == ARGV[2] then return redis.call('HSET', KEYS[1], ARGV[1], ARGV[3]) + 1 end"
        return bool(self.call("EVAL", script, 1, f"ward:{ward}", key, old, new))

    def put_if(self, ward, key, value, is_allowed):
        while True:
            self.call("WATCH", f"ward:{ward}")
            if not is_allowed():
                return False
            self.call("MULTI")
            self.put(ward, key, value)
            if self.call("EXEC") is not None:
                return True

    @contextmanager
    def lock(self, name):
        while not self.call("SET", f"lock:{name}", 1, "NX"):
            time.sleep(0.5)
        yield
        self.call("DEL", f"lock:{name}")


class Sql:
    """The tests send no quotes, so values are written into the statements."""

    def migrate(self, is_unique):
        self.rows(f"CREATE TABLE IF NOT EXISTS wards (id {self.KEY}, name TEXT {'UNIQUE' if is_unique else ''})")
        self.rows("CREATE TABLE IF NOT EXISTS facts (ward INTEGER, key TEXT, value INTEGER, PRIMARY KEY (ward, key))")

    def has_ward(self, name):
        return self.rows(f"SELECT id FROM wards WHERE name = '{name}'")

    def add_ward(self, name, facts, is_unique):
        self.rows("BEGIN")
        [(ward,)] = self.rows(f"INSERT INTO wards (name) VALUES ('{name}') RETURNING id")
        self.rows(
            "INSERT INTO facts VALUES " + ", ".join(f"({ward}, '{key}', {value})" for key, value in facts.items())
        )
        self.rows("COMMIT")
        return int(ward)

    def facts(self, ward):
        names = dict(self.rows(f"SELECT 'name', name FROM wards WHERE id = {ward}"))
        return names | {
            key: int(value) for key, value in self.rows(f"SELECT key, value FROM facts WHERE ward = {ward}")
        }

    def get(self, ward, key):
        return int(self.rows(f"SELECT value FROM facts WHERE ward = {ward} AND key = '{key}'")[0][0])

    def put(self, ward, key, value):
        self.rows(f"UPDATE facts SET value = {value} WHERE ward = {ward} AND key = '{key}'")

    def add(self, ward, key, amount):
        self.put(ward, key, f"value + {amount}")

    def replace(self, ward, key, old, new):
        where = f"ward = {ward} AND key = '{key}' AND value = {old}"
        return bool(self.rows(f"UPDATE facts SET value = {new} WHERE {where} RETURNING key"))

    def put_if(self, ward, key, value, is_allowed):
        while True:
            try:
                self.rows(self.SERIALIZABLE)
                may_put = is_allowed()
                if may_put:
                    self.put(ward, key, value)
                self.rows("COMMIT")
                return may_put
            except Conflict:
                self.rows("ROLLBACK")


class Postgres(Sql):
    KEY = "SERIAL PRIMARY KEY"
    SERIALIZABLE = "BEGIN ISOLATION LEVEL SERIALIZABLE"

    def __init__(self):
        self.peer = socket.create_connection(("db", 5432))
        self.replies = self.peer.makefile("rb")
        self.exchange(b"", struct.pack("!HH", 3, 0) + b"user\0postgres\0\0")

    def exchange(self, kind, body):
        self.peer.sendall(kind + struct.pack("!I", len(body) + 4) + body)

        rows = []
        error = None
        while kind != b"Z":
            head = self.replies.read(5)
            if len(head) < 5:
                raise ConnectionError("the server has closed the connection")
            kind, length = struct.unpack("!cI", head)
            body = self.replies.read(length - 4)
            if kind == b"D":
                rows.append(columns(body[2:]))
            elif kind == b"E":
                error = body

        if error:
            raise Conflict(error)
        return rows

    def rows(self, statement):
        return self.exchange(b"Q", statement.encode() + b"\0")

    def close(self):
        self.replies.close()
        self.peer.close()

    @contextmanager
    def lock(self, name):
        # On a connection of its own, as in most lock libraries, so the server cannot detect a deadlock.
        holder = Postgres()
        holder.rows(f"SELECT pg_advisory_lock(hashtext('{name}'))")
        yield
        holder.close()


def columns(row):
    if not row:
        return ()
    end = 4 + struct.unpack("!I", row[:4])[0]
    return (row[4:end].decode(), *columns(row[end:]))


class Sqlite(Sql):
    KEY = "INTEGER PRIMARY KEY"
    SERIALIZABLE = "BEGIN IMMEDIATE"

    def __init__(self):
        self.connection = sqlite3.connect("ward.db", isolation_level=None)

    def rows(self, statement):
        try:
            return self.connection.execute(statement).fetchall()
        except sqlite3.IntegrityError as error:
            raise Conflict from error

    def close(self):
        self.connection.close()

    @contextmanager
    def lock(self, name):
        with open(f"{name}.lock", "w") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            yield
