"""A web server in front of another, and their client. The first argument names the function to run, and the others plant a defect."""

import http.client
import http.server
import os
import sys
import time

DEFECTS = sys.argv[2:]


def ask(host, method, path):
    connection = http.client.HTTPConnection(host, 8000, timeout=1)
    try:
        connection.request(method, path, headers={"X-Token": "open sesame"})
        return connection.getresponse().status
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def listen(answer):
    class Handler(http.server.BaseHTTPRequestHandler):
        def reply(self):
            if "picky" in DEFECTS and self.client_address[0].startswith("10.255."):
                return
            self.send_response(answer(self.command, self.path) if "X-Token" in self.headers else 500)
            self.send_header("Content-Length", "0")
            self.end_headers()

        do_GET = do_POST = reply

        def log_message(self, *_):
            pass

    http.server.HTTPServer(("", 8000), Handler).serve_forever()


def store():
    is_restarted = os.path.exists("started")
    open("started", "w").close()
    os.sync()
    began = time.monotonic()

    def answer(_method, _path):
        is_loading = "loads" in DEFECTS and time.monotonic() - began < 200
        return 503 if is_restarted and ("breaks" in DEFECTS or is_loading) else 200

    listen(answer)


def app():
    has_failed = False
    backs_off_until = 0

    def answer(method, path):
        nonlocal has_failed, backs_off_until
        if path == "/health":
            return 200
        if has_failed and "backs-off" in DEFECTS:
            backs_off_until = backs_off_until or time.monotonic() + 12
            if time.monotonic() < backs_off_until:
                return 503
        if has_failed and "hangs" in DEFECTS:
            time.sleep(10_000)
        if has_failed and ("gives-up" in DEFECTS or "rejects" in DEFECTS):
            return 500 if "gives-up" in DEFECTS else 409

        is_stored = ask("store", method, path) == 200
        has_failed |= not is_stored
        return 200 if is_stored else 502

    listen(answer)


def load():
    order = 0
    while not os.path.exists("/run/drill-over"):
        order += 1
        ask("app", "GET", "/health")
        ask("app", "POST", f"/orders/{order}")
        time.sleep(0.5)


def browse():
    for order in range(4):
        ask("app", "GET", f"/orders/{order}")
        ask("app", "GET", "/health")
        time.sleep(0.5)


globals()[sys.argv[1]]()
