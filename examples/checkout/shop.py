"""A shop that charges each order at a payment provider, and confirms it through a mail API.

It stores an order and its two calls in one transaction. A worker then makes those calls, each with an idempotency key, until they succeed.
The first argument switches a bug on:

double    each attempt at a call gets a new idempotency key
lost      the mail is sent once after the transaction, and not from the outbox
orphan    the card is charged before the transaction
ignored   any reply counts as a success
"""

import json
import sqlite3
import ssl
import sys
import threading
import time
import uuid
from contextlib import closing, suppress
from http.client import HTTPException, HTTPSConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

BUG = sys.argv[1] if len(sys.argv) > 1 else None
TLS = ssl.create_default_context()
PAYMENTS = ("api.payments.example", "/v1/charges")
MAIL = ("api.mail.example", "/v3/send")

has_work = threading.Event()


def connect() -> sqlite3.Connection:
    database = sqlite3.connect("shop.db", timeout=10)
    database.row_factory = sqlite3.Row
    database.execute("PRAGMA synchronous = EXTRA")
    return database


def call(host: str, path: str, body: str, key: str) -> None:
    headers = {"Content-Type": "application/json", "Idempotency-Key": key}
    with closing(HTTPSConnection(host, timeout=2, context=TLS)) as connection:
        connection.request("POST", path, body, headers)
        response = connection.getresponse()
        response.read()

    if response.status >= 300 and BUG != "ignored":
        raise HTTPException(f"{host} answers {response.status}")


def drain_outbox() -> None:
    with closing(connect()) as database:
        for row in database.execute("SELECT * FROM outbox ORDER BY rowid").fetchall():
            call(row["host"], row["path"], row["body"], str(uuid.uuid4()) if BUG == "double" else row["key"])
            with database:
                database.execute("DELETE FROM outbox WHERE key = ?", [row["key"]])


def work() -> None:
    while True:
        has_work.clear()
        try:
            drain_outbox()
        except (OSError, HTTPException, sqlite3.Error) as error:
            print("the outbox waits:", error)
            time.sleep(1)
        else:
            has_work.wait()


def place_order(order: dict[str, Any]) -> int:
    charge = json.dumps({"amount": order["amount"], "currency": "eur", "receipt_email": order["email"]})
    mail = json.dumps({"to": order["email"], "subject": "Thank you for your order"})

    calls = [(*PAYMENTS, charge), (*MAIL, mail)]
    if BUG == "orphan":
        call(*calls.pop(0), str(uuid.uuid4()))
    if BUG == "lost":
        calls.pop()

    with closing(connect()) as database, database:
        inserted = database.execute("INSERT INTO orders (email, amount) VALUES (:email, :amount)", order)
        database.executemany("INSERT INTO outbox VALUES (?, ?, ?, ?)", [(*it, str(uuid.uuid4())) for it in calls])
    has_work.set()

    if BUG == "lost":
        with suppress(OSError, HTTPException):
            call(*MAIL, mail, str(uuid.uuid4()))

    assert inserted.lastrowid is not None
    return inserted.lastrowid


def select(query: str, *values: str) -> list[dict[str, Any]]:
    with closing(connect()) as database:
        return [dict(row) for row in database.execute(query, values)]


class Handler(BaseHTTPRequestHandler):
    timeout = 5

    def do_POST(self) -> None:
        try:
            order = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            self.reply(201, {"id": place_order(order)})
        except (OSError, HTTPException, sqlite3.Error, TypeError, ValueError) as error:
            self.reply(503, {"error": str(error)})

    def do_GET(self) -> None:
        match self.path.split("/")[1:]:
            case ["orders"]:
                self.reply(200, select("SELECT * FROM orders"))
            case ["orders", number] if found := select("SELECT * FROM orders WHERE id = ?", number):
                self.reply(200, found[0])
            case _:
                self.reply(404, {"error": "no such order"})

    def reply(self, status: int, answer: object) -> None:
        text = json.dumps(answer)
        self.wfile.write(f"HTTP/1.0 {status} -\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())


with closing(connect()) as schema:
    schema.executescript("""
        CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY AUTOINCREMENT, email TEXT, amount INTEGER);
        CREATE TABLE IF NOT EXISTS outbox (host TEXT, path TEXT, body TEXT, key TEXT);
    """)

threading.Thread(target=work, daemon=True).start()
ThreadingHTTPServer(("", 8000), Handler).serve_forever()
