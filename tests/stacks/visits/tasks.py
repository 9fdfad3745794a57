"""A correct list of tasks in SQLite, which gives the id of a deleted row to the next one. Its requests are a little GraphQL."""

import json
import re
import sqlite3
from http.server import BaseHTTPRequestHandler, HTTPServer

db = sqlite3.connect("tasks.db", isolation_level=None)
db.execute("CREATE TABLE IF NOT EXISTS tasks (id INTEGER PRIMARY KEY, title TEXT, done INTEGER DEFAULT 0)")
STATEMENTS = {
    "add": "INSERT INTO tasks (title) VALUES (?) RETURNING *",
    "finish": "UPDATE tasks SET done = 1 WHERE id = ? RETURNING *",
    "remove": "DELETE FROM tasks WHERE id = ? RETURNING *",
    "tasks": "SELECT * FROM tasks WHERE id > ?",
}


class Handler(BaseHTTPRequestHandler):
    timeout = 1

    def do_POST(self):
        query = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["query"]
        field, argument = re.search(r'(\w+)\(\w+: "?([^")]+)', query).groups()
        rows = db.execute(STATEMENTS[field], [argument]).fetchall()
        tasks = [dict(zip(["id", "title", "done"], row, strict=True)) for row in rows]

        is_missing = not tasks and field != "tasks"
        text = json.dumps({"errors": [{"message": "no such task"}]} if is_missing else {"data": {field: tasks}})
        self.wfile.write(f"HTTP/1.0 200 OK\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())


HTTPServer(("", 8000), Handler).serve_forever()
