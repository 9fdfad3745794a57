"""POST /NUMBER stores an order with the request's body as its text. GET / lists the numbers of all orders."""

from http.server import BaseHTTPRequestHandler, HTTPServer

import kuzu

# The defaults are sized for a whole analytics machine.
database = kuzu.Database("orders.kuzu", buffer_pool_size=64 << 20, max_db_size=1 << 30, max_num_threads=2)
connection = kuzu.Connection(database)
connection.execute("create node table if not exists Purchase (number int64 primary key, text string)")


class Handler(BaseHTTPRequestHandler):
    timeout = 5

    def do_POST(self) -> None:
        text = self.rfile.read(int(self.headers["Content-Length"])).decode()
        # A failed commit leaves the log in an unknown state, so the server exits and recovers at its next start.
        try:
            connection.execute(
                "create (:Purchase {number: $number, text: $text})", {"number": int(self.path[1:]), "text": text}
            )
        except RuntimeError as error:
            raise SystemExit(f"database error: {error}") from error
        self.send_response(204)
        self.end_headers()

    def do_GET(self) -> None:
        rows = connection.execute("match (p:Purchase) return p.number")
        body = "".join(f"{number}\n" for (number,) in rows).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


HTTPServer(("", 8000), Handler).serve_forever()
