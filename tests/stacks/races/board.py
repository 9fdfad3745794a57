"""A pin board that keeps its data in memory, and has too few locks. Each change first writes a line to a file."""

import json
import os
import secrets
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

OPTIONS = set(sys.argv[1:])
board = {"pins": {}, "votes": 0, "jobs": [], "draft": None}
wallets = []
links = {}
successors = {}
users = {}
locks = {"create": threading.Lock(), "pay": threading.Lock(), "refund": threading.Lock()}


def note(line):
    with open("board.log", "a") as log:
        print(line, file=log)


def patch(name, fields):
    before = board["pins"][name]
    note(name)

    is_contested = board["pins"][name] is not before
    if not OPTIONS:
        board["pins"][name] = before | fields
    elif not (is_contested and "error-before" in OPTIONS):
        board["pins"][name] = board["pins"][name] | fields
    return (500 if is_contested and OPTIONS else 200), {}


def add_slowly(key, amount):
    before = board[key]
    time.sleep(0.02)
    board[key] = before + amount
    return 200, {}


def use_wallet(path):
    """Each kind of write excludes only its own kind."""
    match path:
        case []:
            with locks["create"]:
                wallets.append({"balance": 100, "payments": []})
                return 200, {"id": 999 + len(wallets)}
        case [wallet, "payments"]:
            wallet = wallets[int(wallet) - 1000]
            with locks["pay"]:
                add_to_balance(wallet, -10)
                wallet["payments"].append("paid")
                return 200, {"id": 4999 + len(wallet["payments"])}
        case [wallet, "payments", payment, "refund"]:
            wallet = wallets[int(wallet) - 1000]
            with locks["refund"]:
                if wallet["payments"][int(payment) - 5000] != "paid":
                    return 409, {}
                add_to_balance(wallet, 10)
                wallet["payments"][int(payment) - 5000] = "refunded"
                return 200, {}
    return 404, {}


def add_to_balance(wallet, amount):
    if "only-newest" in OPTIONS and wallet is not wallets[-1]:
        os._exit(1)

    before = wallet["balance"]
    note(amount)
    wallet["balance"] = before + amount


def sign_in(token):
    if links[token]["sessions"]:
        return 403, {}
    note(token)
    links[token]["sessions"] += 1
    return 302, {}


def renew(token):
    """Exchanges a link for a new one, once. A request that has lost the race may get the result of the winner."""
    if links[token]["sessions"]:
        return 403, {}
    note(token)

    if not links[token]["sessions"] or "deduplicates" not in OPTIONS:
        successors[token] = f"{int(token, 16) + 1:032x}" if "counts" in OPTIONS else secrets.token_hex(16)
        links[successors[token]] = {"sessions": 0}
    links[token]["sessions"] = 1
    return 200, {"token": successors[token]}


def check_password(name, password):
    """Only a user who has signed in sees the number of failed attempts."""
    user = users[name]
    if password == user["password"]:
        user["is_signed_in"] = True
        return 200, {}

    failures = user["failures"]
    note(name)
    user["failures"] = (user["failures"] if "atomic" in OPTIONS else failures) + 1
    return 401, {}


def route(method, path, body):
    pins = board["pins"]
    match [method, *path]:
        case ["PUT", "pins", name]:
            note(name)
            pins[name] = body
            return 200, {}
        case ["PATCH", "pins", name] if name in pins:
            return patch(name, body)
        case ["DELETE", "pins", name] if name in pins:
            note(name)
            pins.pop(name, None)
            return 200, {}
        case ["GET", "pins", name] if name in pins:
            return 200, pins[name]
        case ["POST", "votes"]:
            return add_slowly("votes", 1)
        case ["POST", "jobs", job]:
            return add_slowly("jobs", [job])
        case ["POST", "draft"]:
            board["draft"] = body["title"]
            return 200, {}
        case ["POST", "draft", "pin"]:
            pins[board["draft"]] = {"x": 0}
            return 200, {}
        case ["POST", "wallets", *rest]:
            return use_wallet(rest)
        case ["GET", "wallets", wallet]:
            return 200, {"balance": wallets[int(wallet) - 1000]["balance"]}
        case ["POST", "links"]:
            token = secrets.token_hex(16)
            links[token] = {"sessions": 0}
            return 200, {"token": token}
        case ["POST", "links", token, "renew"]:
            return renew(token)
        case ["GET", "links", token] if token in links:
            return 200, links[token]
        case ["GET", link] if link.startswith("enter?token="):
            return sign_in(link.removeprefix("enter?token="))
        case ["PUT", "users", name]:
            users[name] = body | {"failures": 0, "is_signed_in": False}
            return 200, {}
        case ["POST", "users", name, "login"]:
            return check_password(name, body["password"])
        case ["GET", "users", name] if name in users and users[name]["is_signed_in"]:
            return 200, {"failures": users[name]["failures"]}
        case ["GET", "pins"]:
            return 200, pins
        case ["GET", "votes" | "jobs" as key]:
            return 200, {key: board[key]}
    return 404, {}


class Handler(BaseHTTPRequestHandler):
    def handle_request(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        status, answer = route(self.command, self.path.split("/")[1:], body)

        text = json.dumps(answer)
        cookie = "Location: /pins\r\nSet-Cookie: user=1\r\n" if status == 302 else ""
        self.wfile.write(f"HTTP/1.0 {status} -\r\n{cookie}Content-Length: {len(text)}\r\n\r\n{text}".encode())

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = handle_request


ThreadingHTTPServer(("", 8000), Handler).serve_forever()
