"""The rota of a hospital ward: `ward.py STORE [BUG...]`. Each bug is a race, and without one the service is correct."""

import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer, ThreadingHTTPServer

from ward_stores import Conflict, Postgres, Redis, Sqlite

Store = {"postgresql": Postgres, "redis": Redis, "sqlite": Sqlite}[sys.argv[1]]
OPTIONS = set(sys.argv[2:])
FACTS = {"thanks": 0, "passes": 1, "guests": 0, "ann": 1, "bob": 1, "beds": 10, "east": 5, "west": 5}
thanks_lock = threading.Lock()


def create(store, name):
    if store.has_ward(name):
        return 409, {}
    return 201, {"id": store.add_ward(name, FACTS, "check-then-insert" not in OPTIONS)}


def add_impatiently(ward):
    """Has no race, but repeats its increment if the reply takes 50 ms."""
    try:
        Redis(timeout=0.05).add(ward, "thanks", 1)
    except TimeoutError:
        Redis().add(ward, "thanks", 1)


def thank(store, ward):
    if "process-lock" in OPTIONS:
        with thanks_lock:
            store.put(ward, "thanks", store.get(ward, "thanks") + 1)
    elif "impatient" in OPTIONS:
        with thanks_lock:
            add_impatiently(ward)
    elif "lost-update" in OPTIONS:
        store.put(ward, "thanks", store.get(ward, "thanks") + 1)
    else:
        store.add(ward, "thanks", 1)
    return 200, {"thanks": store.get(ward, "thanks")}


def admit_guest(store, ward):
    passes = store.get(ward, "passes")
    if passes < 1:
        return 409, {}

    if "limit" in OPTIONS:
        store.add(ward, "passes", -1)
    elif not store.replace(ward, "passes", passes, passes - 1):
        return 409, {}
    store.add(ward, "guests", 1)
    return 200, {}


def leave(store, ward, doctor):
    """One of the two doctors has to stay."""

    def is_allowed():
        return store.get(ward, "bob" if doctor == "ann" else "ann") == 1

    if "write-skew" not in OPTIONS:
        return (200 if store.put_if(ward, doctor, 0, is_allowed) else 409), {}
    if not is_allowed():
        return 409, {}
    store.put(ward, doctor, 0)
    return 200, {}


def move(store, ward, source, target):
    first, second = (source, target) if "deadlock" in OPTIONS else sorted([source, target])
    with store.lock(f"{first}-{ward}"), store.lock(f"{second}-{ward}"):
        store.put(ward, source, store.get(ward, source) - 1)
        store.put(ward, target, store.get(ward, target) + 1)
    return 200, {}


def beds(store, ward, count=None):
    """A new version in the key keeps a late reader from filling the cache with an old value."""
    cache = Redis("cache")
    key = f"beds:{ward}:{cache.call('GET', f'version:{ward}')}"

    if count is not None:
        store.put(ward, "beds", count)
        cache.call(*(["DEL", key] if "stale-fill" in OPTIONS else ["INCR", f"version:{ward}"]))
    elif (count := cache.call("GET", key)) is None:
        count = store.get(ward, "beds")
        cache.call("SET", key, count)

    cache.close()
    return 200, {"beds": int(count)}


def route(store, method, path, body):
    match [method, *path]:
        case ["POST", "wards"]:
            return create(store, body["name"])
        case ["POST", "wards", ward, "thanks"]:
            return thank(store, int(ward))
        case ["POST", "wards", ward, "guests"]:
            return admit_guest(store, int(ward))
        case ["POST", "wards", ward, "leaves"]:
            return leave(store, int(ward), body["doctor"])
        case ["POST", "wards", ward, "returns"]:
            store.put(int(ward), body["doctor"], 1)
            return 200, {}
        case ["POST", "wards", ward, "moves"]:
            return move(store, int(ward), body["source"], body["target"])
        case ["PUT", "wards", ward, "beds"]:
            return beds(store, int(ward), body["count"])
        case ["GET", "wards", ward, "beds"]:
            return beds(store, int(ward))
        case ["GET", "wards", ward]:
            return 200, store.facts(int(ward))
    return 404, {}


class Handler(BaseHTTPRequestHandler):
    def handle_request(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        store = Store()
        try:
            status, answer = route(store, self.command, self.path.split("/")[1:], body)
        except Conflict:
            status, answer = 409, {}
        finally:
            store.close()

        text = json.dumps(answer)
        self.wfile.write(f"HTTP/1.0 {status} -\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())

    do_GET = do_POST = do_PUT = handle_request


Store().migrate("check-then-insert" not in OPTIONS)
(HTTPServer if "one-worker" in OPTIONS else ThreadingHTTPServer)(("", 8000), Handler).serve_forever()
