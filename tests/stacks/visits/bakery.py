"""A bakery on the store of `examples/notes`. Each argument switches on a bug, and without one the service is correct."""

import json
import secrets
import sys
import time
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, HTTPServer

BUGS = set(sys.argv[1:])
STORE_ERRORS = (OSError, HTTPException)
TABLES = [
    "customers (id INTEGER PRIMARY KEY, name TEXT UNIQUE, token TEXT, credit INTEGER DEFAULT 0)",
    "orders (id INTEGER PRIMARY KEY AUTOINCREMENT, customer INTEGER, label TEXT, loaves INTEGER)",
    "shelf (id INTEGER PRIMARY KEY, loaves INTEGER)",
    "locks (name TEXT PRIMARY KEY, until REAL)",
    "seen (key TEXT PRIMARY KEY)",
]
free_connections = 2


def attempt(statements, request_id=None):
    """Runs one transaction, and returns the rows of its first statement."""
    global free_connections
    if free_connections == 0:
        raise TimeoutError("no connection is free")

    store = HTTPConnection("store", 7000, timeout=1)
    try:
        path = "/read" if statements[0][0].startswith("SELECT") else "/write"
        store.request("POST", path, json.dumps(statements), {"Request-Id": request_id} if request_id else {})
        response = store.getresponse()
        if response.status != 200:
            raise HTTPException(f"status {response.status}")
        return json.load(response)
    except STORE_ERRORS:
        free_connections -= "leak" in BUGS
        raise


def run(*statements, name="", key=None):
    """Tries once more after an error. The bugs `lost-NAME` and `double-NAME` concern the transaction of that name."""
    is_read = statements[0][0].startswith("SELECT")
    request_id = None if is_read or f"double-{name}" in BUGS else key or secrets.token_hex(8)
    try:
        return attempt(statements, request_id)
    except STORE_ERRORS:
        if f"lost-{name}" in BUGS:
            return []
        return attempt(statements, request_id)


def migrate():
    run(
        *[[f"CREATE TABLE IF NOT EXISTS {table}"] for table in TABLES],
        ["INSERT OR IGNORE INTO shelf VALUES (1, 900000)"],
    )
    if run(["SELECT key FROM seen WHERE key = 'tips'"]):
        return

    note = ["INSERT INTO seen VALUES ('tips')"]
    alter = ["ALTER TABLE orders ADD COLUMN tip INTEGER DEFAULT 0"]
    if "migration" in BUGS:
        run(note)
        run(alter)
    else:
        run(note, alter)


def add_credit(customer, amount, key):
    update = ["UPDATE customers SET credit = credit + ? WHERE id = ?", amount, customer]
    if "key-first" not in BUGS:
        run(update, name="credit", key=key)
    elif attempt([["INSERT OR IGNORE INTO seen VALUES (?) RETURNING key", key]]):
        run(update)


def order(customer, label, loaves):
    lock = "all" if "lock-all" in BUGS else str(customer)
    until = time.time() + (1e9 if BUGS & {"lock-all", "lock-customer"} else 3)
    # A lock that would outlast a new one was taken while the clock was ahead.
    is_stale = "until NOT BETWEEN ?3 AND ?2"
    take = f"INSERT INTO locks VALUES (?1, ?2) ON CONFLICT DO UPDATE SET until = ?2 WHERE {is_stale} RETURNING name"
    if not run([take, lock, until, time.time()]):
        return 409, {"error": "another order is in progress"}

    insert = ["INSERT INTO orders (customer, label, loaves) VALUES (?, ?, ?) RETURNING id", customer, label, loaves]
    pay = ["UPDATE customers SET credit = credit - ? WHERE id = ?", loaves * 4, customer]
    sell = ["UPDATE shelf SET loaves = loaves - ?", loaves]
    if "half-order" in BUGS:
        [created] = run(insert, sell)
        run(pay)
    elif "double-shelf" in BUGS:
        [created] = run(insert, pay)
        run(sell, name="shelf")
    else:
        [created] = run(insert, pay, sell, name="order")

    run(["DELETE FROM locks WHERE name = ?", lock])
    return 201, created


def route(method, path, headers, body):
    if (method, path) == ("POST", ["customers"]):
        token = secrets.token_hex(12)
        created = run(["INSERT OR IGNORE INTO customers (name, token) VALUES (?, ?) RETURNING id", body["name"], token])
        return (201, {"token": token}) if created else (409, {"error": "the name is taken"})

    token = headers.get("Authorization", "").removeprefix("Bearer ")
    customers = run(["SELECT id, name, credit FROM customers WHERE token = ?", token])
    if not customers:
        return 401, {"error": "sign up first"}
    customer = customers[0]["id"]

    match [method, *path]:
        case ["POST", "credits"]:
            add_credit(customer, body["amount"], headers["Idempotency-Key"])
            return 200, {}
        case ["POST", "orders"]:
            return order(customer, body["label"], body["loaves"])
        case ["POST", "orders", number, "tips"]:
            run(["UPDATE orders SET tip = tip + ? WHERE id = ?", body["amount"], int(number)], name="tip")
            return 200, {}
        case ["GET", "me"]:
            return 200, customers[0]
        case ["GET", "orders"]:
            return 200, run(["SELECT id, label, loaves, tip FROM orders WHERE customer = ?", customer])
        case ["GET", "shelf"]:
            return 200, run(["SELECT loaves FROM shelf"])[0]
    return 404, {}


class Handler(BaseHTTPRequestHandler):
    timeout = 1

    def handle_request(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        try:
            status, answer = route(self.command, self.path.split("/")[1:], self.headers, body)
        except STORE_ERRORS as error:
            print(f"error: the store does not answer: {error!r}")
            status, answer = 503, {"error": "try again"}

        text = json.dumps(answer)
        self.wfile.write(f"HTTP/1.0 {status} -\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())

    do_GET = do_POST = handle_request


migrate()
HTTPServer(("", 8000), Handler).serve_forever()
