"""A web service for notes. Its argument switches on a bug: `lost`, `half` or `double`."""

import json
import secrets
import sys
import time
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

BUG = sys.argv[1] if sys.argv[1:] else ""
PAGE_SIZE = 50

Rows = list[dict[str, Any]]


def query(name: str, *statements: list[Any], is_write: bool = False) -> Rows:
    """Runs one transaction in the store, and tries once more if that fails."""
    # Without an id, the store cannot tell a retry from a new request.
    headers = {"Request-Id": secrets.token_hex(8)} if is_write and BUG != "double" else {}

    def attempt() -> Rows:
        store = HTTPConnection("store", 7000, timeout=1)
        store.request("POST", f"/{name}", json.dumps(statements), headers)
        response = store.getresponse()
        if response.status != 200:
            raise HTTPException(f"the store answers with status {response.status}")
        rows: Rows = json.load(response)
        return rows

    try:
        return attempt()
    except (OSError, HTTPException):
        if BUG in ("lost", "half"):
            raise
        return attempt()


def create_note(user: int, note: dict[str, Any]) -> dict[str, Any]:
    insert = ["INSERT INTO notes VALUES (NULL, ?, ?, 0, ?) RETURNING id", user, note["title"], time.time()]
    tags = [["INSERT INTO tags SELECT max(id), ? FROM notes", tag] for tag in note["tags"]]

    if BUG == "half":
        [created] = query("create-note", insert, is_write=True)
        query("tag-note", *tags, is_write=True)
    else:
        [created] = query("create-note", insert, *tags, is_write=True)
    return created


def like(note: int) -> None:
    try:
        query("like", ["UPDATE notes SET likes = likes + 1 WHERE id = ?", note], is_write=True)
    except (OSError, HTTPException):
        if BUG != "lost":
            raise


def route(method: str, path: list[str], session: str, body: dict[str, Any]) -> tuple[int, Any]:
    users = query("session", ["SELECT id, name FROM users WHERE session = ?", session])
    if not users:
        return 401, {"error": "sign up first"}
    user = users[0]["id"]

    match [method, *path]:
        case ["GET", "me"]:
            return 200, users[0]
        case ["GET", "recent"]:
            return 200, query("recent", ["SELECT id, title FROM notes ORDER BY id DESC LIMIT ?", PAGE_SIZE])
        case ["GET", "notes"]:
            return 200, query("notes", ["SELECT * FROM notes WHERE user_id = ?", user])
        case ["POST", "notes"]:
            return 201, create_note(user, body)
        case ["GET", "notes", note]:
            sql = "SELECT title, likes, tag FROM notes LEFT JOIN tags ON note_id = id WHERE id = ? AND user_id = ?"
            rows = query("note", [sql, int(note), user])
            # The order of a set changes with each start of Python.
            tags = list({row["tag"] for row in rows if row["tag"]})
            return (200, {"title": rows[0]["title"], "likes": rows[0]["likes"], "tags": tags}) if rows else (404, {})
        case ["POST", "notes", note, "likes"]:
            like(int(note))
            return 200, {}
        case ["DELETE", "notes", note]:
            query("delete", ["DELETE FROM notes WHERE id = ? AND user_id = ?", int(note), user], is_write=True)
            return 200, {}
    return 404, {}


class Handler(BaseHTTPRequestHandler):
    timeout = 1

    def handle_request(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        session = (self.headers["Cookie"] or "").removeprefix("session=")
        cookie = ""

        try:
            if (self.command, self.path) == ("POST", "/users"):
                session = secrets.token_hex(12)
                sql = "INSERT INTO users VALUES (NULL, ?, ?, ?) RETURNING id"
                status, answer = 201, query("sign-up", [sql, body["name"], body["password"], session], is_write=True)[0]
                cookie = f"Set-Cookie: session={session}; Path=/\r\n"
            else:
                status, answer = route(self.command, self.path.split("/")[1:], session, body)
        except (OSError, HTTPException) as error:
            print(f"error: the store does not answer: {error!r}")
            status, answer = 503, {"error": "try again"}

        text = json.dumps(answer)
        self.wfile.write(f"HTTP/1.0 {status} -\r\n{cookie}Content-Length: {len(text)}\r\n\r\n{text}".encode())

    do_GET = do_POST = do_DELETE = handle_request


HTTPServer(("", 8000), Handler).serve_forever()
