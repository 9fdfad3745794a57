"""POST /NUMBER stores the lines of the request's body as one batch. GET / lists the numbers of all batches."""

from http.server import BaseHTTPRequestHandler, HTTPServer

import duckdb

# The defaults are sized for a whole analytics machine.
database = duckdb.connect(
    "data/logs.duckdb", config={"threads": 1, "memory_limit": "256MB", "checkpoint_threshold": "1MB"}
)
database.execute("create table if not exists lines (batch integer, line text)")


class Handler(BaseHTTPRequestHandler):
    timeout = 5

    def do_POST(self) -> None:
        text = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.answer("insert into lines select ?, unnest(string_split(?, chr(10)))", int(self.path[1:]), text)

    def do_GET(self) -> None:
        self.answer("select distinct batch from lines")

    def answer(self, query: str, *parameters: object) -> None:
        try:
            rows = database.execute(query, parameters).fetchall()
        except duckdb.FatalException as error:
            # DuckDB refuses all further queries until the database is opened again.
            raise SystemExit(f"fatal database error: {error}") from error
        except duckdb.Error as error:
            print("database error:", error)
            self.send_error(503)
            return

        body = "".join(f"{value}\n" for (value,) in rows).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


HTTPServer(("", 8000), Handler).serve_forever()
