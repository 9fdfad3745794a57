"""A database server in a few lines: runs each posted list of SQL statements as one transaction of SQLite."""

import json
import sqlite3
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

SCHEMA = """
CREATE TABLE IF NOT EXISTS users (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE, password TEXT, session TEXT);
CREATE TABLE IF NOT EXISTS notes (id INTEGER PRIMARY KEY AUTOINCREMENT, user_id INTEGER, title TEXT, likes INTEGER, created REAL);
CREATE TABLE IF NOT EXISTS tags (note_id INTEGER, tag TEXT);
CREATE TABLE IF NOT EXISTS results (request_id TEXT PRIMARY KEY, rows TEXT);
"""

database = sqlite3.connect("notes.db")
database.row_factory = sqlite3.Row
database.executescript("PRAGMA synchronous = EXTRA;" + SCHEMA)


def transact(statements: list[list[Any]], request_id: str | None) -> str:
    """Returns the rows of the first statement. A request with a known id only gets its earlier result."""
    with database:
        known = database.execute("SELECT rows FROM results WHERE request_id = ?", [request_id]).fetchone()
        if known:
            return str(known["rows"])

        results = [database.execute(sql, values).fetchall() for sql, *values in statements]
        rows = json.dumps([dict(row) for row in results[0]])
        if request_id:
            database.execute("INSERT INTO results VALUES (?, ?)", [request_id, rows])
        return rows


class Handler(BaseHTTPRequestHandler):
    timeout = 1

    def do_POST(self) -> None:
        statements = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        body = transact(statements, self.headers["Request-Id"]).encode()
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))


HTTPServer(("", 7000), Handler).serve_forever()
