"""An order service with its client and its checks. The first argument names the function to run, and the others are options.

Servers take `PUT n` and `GET n`, as lines or with `http` as HTTP. A store keeps the orders in a file. An app passes requests on to a store.
A worker copies them from a store that serves as its queue to another one.
The options `no-sync`, `twice`, `hangs`, `gives-up` and `buffers` plant a bug.
"""

import os
import signal
import socket
import sys
import time

OPTIONS = dict(option.partition("=")[::2] for option in sys.argv[2:])
IS_HTTP = "http" in OPTIONS


def ask(host, verb, order):
    """The count of an order, or None if there is no valid reply."""
    request = f"{verb} /orders/{order} HTTP/1.0\r\n\r\n" if IS_HTTP else f"{verb} {order}\n"
    try:
        with socket.create_connection((host, 8000), timeout=1) as connection:
            connection.sendall(request.encode())
            reply = connection.makefile().read()
        return int(reply.rpartition("=")[2]) if reply.endswith("\n") else None
    except (OSError, ValueError):
        return None


def listen(answer):
    server = socket.create_server(("", 8000))
    while True:
        try:
            with server.accept()[0] as connection, connection.makefile() as stream:
                connection.settimeout(1)
                words = stream.readline().replace("/orders/", "").split()
                if len(words) < 2 or IS_HTTP and not stream.readline():
                    continue

                count = answer(words[0], int(words[1]))
                status = "200 OK" if count is not None else "502 Bad Gateway"
                body = f"count={count}\n"
                head = f"HTTP/1.0 {status}\r\nContent-Length: {len(body)}\r\n\r\n" if IS_HTTP else ""
                connection.sendall((head + body).encode())
        except OSError:
            pass


def store():
    folder = OPTIONS.get("in", ".")
    file = os.open(f"{folder}/orders", os.O_RDWR | os.O_CREAT)
    os.fsync(os.open(folder, os.O_RDONLY))

    def answer(verb, order):
        count = int.from_bytes(os.pread(file, 1, order), "big")
        if verb == "PUT":
            count = count + 1 if "twice" in OPTIONS else 1
            os.pwrite(file, bytes([count]), order)
            if "no-sync" not in OPTIONS:
                os.fsync(file)
        return count

    listen(answer)


def app():
    buffered = []

    def answer(verb, order):
        if "buffers" in OPTIONS:
            if verb == "PUT" and len(buffered) < 5:
                buffered.append(order)
                return 1
            while buffered and ask(OPTIONS["to"], "PUT", buffered[-1]):
                buffered.pop()

        count = None if "has-given-up" in OPTIONS else ask(OPTIONS["to"], verb, order)
        if count is None and "hangs" in OPTIONS:
            signal.pause()
        if count is None and "gives-up" in OPTIONS:
            OPTIONS["has-given-up"] = ""
        return count

    listen(answer)


def worker():
    order = 1
    while True:
        count = ask(OPTIONS["from"], "GET", order)
        if count is None and "hangs" in OPTIONS:
            signal.pause()

        if count and ask(OPTIONS["to"], "PUT", order):
            order += 1
        else:
            time.sleep(0.2)


def load():
    """With `count`, it ends after so many orders."""
    order = 1
    with open(f"accepted-{OPTIONS['to']}", "w") as accepted:
        while not os.path.exists("/run/drill-over") and order <= int(OPTIONS.get("count", 10**6)):
            if ask(OPTIONS["to"], "PUT", order):
                print(order, file=accepted)
                order += 1
            time.sleep(0.001 if "count" in OPTIONS else 0.2)


def sign_up_and_load():
    """Order 0 stands for the account that the others need."""
    while not ask(OPTIONS["to"], "PUT", 0):
        time.sleep(0.2)
    load()


def new_order():
    """A check that reads no order back."""
    if not (ask(OPTIONS["to"], "GET", 0) and ask(OPTIONS["to"], "PUT", 9000)):
        sys.exit(75)


def write_once():
    while not ask(OPTIONS["to"], "PUT", 1):
        time.sleep(0.2)
    with open(f"accepted-{OPTIONS['to']}", "w") as accepted:
        print(1, file=accepted)

    while not os.path.exists("/run/drill-over"):
        ask(OPTIONS["to"], "GET", 1)
        time.sleep(0.2)


def audit():
    """Each order that `of` has accepted counts once in `to`. With `later`, one that is missing may still be on its way."""
    with open(f"accepted-{OPTIONS.get('of', OPTIONS['to'])}") as accepted:
        for order in accepted:
            count = ask(OPTIONS["to"], "GET", int(order))
            if count is None or count == 0 and "later" in OPTIONS:
                sys.exit(75)
            if count != 1:
                sys.exit(f"order {int(order)} counts {count} times")


globals()[sys.argv[1]]()
