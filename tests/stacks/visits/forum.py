"""A correct forum whose replies name their post in a field that does not look like an id."""

import json
from http.server import BaseHTTPRequestHandler, HTTPServer

posts = []


def thread(answers):
    return [{**post, "replies": thread(post["id"])} for post in posts if post.get("answers") == answers]


class Handler(BaseHTTPRequestHandler):
    def answer(self, value):
        text = json.dumps(value)
        self.wfile.write(f"HTTP/1.0 200 OK\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())

    def do_GET(self):
        self.answer(thread(None))

    def do_POST(self):
        post = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        posts.append({**post, "id": len(posts) + 1})
        self.answer(posts[-1])


HTTPServer(("", 8000), Handler).serve_forever()
