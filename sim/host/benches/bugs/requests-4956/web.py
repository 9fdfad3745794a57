"""Serves pages from the content server, with Requests."""

from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import requests

CONTENT = "http://content:8080"


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        try:
            page = requests.get(CONTENT + self.path, timeout=5)
            page.raise_for_status()
        except requests.RequestException as error:
            print("fetch failed:", repr(error))
            self.send_error(502)
            return

        self.send_response(200)
        self.send_header("Content-Length", str(len(page.content)))
        self.end_headers()
        self.wfile.write(page.content)


ThreadingHTTPServer(("", 8000), Handler).serve_forever()
