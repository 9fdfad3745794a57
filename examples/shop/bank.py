"""A mock bank: POST /KEY charges the order in its body, once for each key. GET lists the charges."""

import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

charges: dict[str, str] = {}


class Bank(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        length = int(self.headers["Content-Length"])
        if len(order := self.rfile.read(length)) == length:
            charges[self.path] = order.decode()
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n")

    def do_GET(self) -> None:
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps(list(charges.values())).encode())


ThreadingHTTPServer(("", 9000), Bank).serve_forever()
