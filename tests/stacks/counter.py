"""A counter and its users, each with a defect that needs one situation. The first argument names the function to run."""

import os
import select
import signal
import socket
import sys
import time


def serve():
    listener = socket.create_server(("", 9000))
    connections = []
    while True:
        for ready in select.select([listener, *connections], [], [])[0]:
            if ready is listener:
                connections.append(listener.accept()[0])
                continue
            try:
                request = ready.recv(1)
                if not request:
                    raise ConnectionError
                with open("count", "ab") as count:
                    count.write(request)
                ready.send(b"k")
            except OSError:
                connections.remove(ready)


def add(connection):
    connection.send(b"+")
    if not connection.recv(1):
        raise ConnectionError


def try_once(host="db"):
    try:
        with socket.create_connection((host, 9000), 1) as connection:
            add(connection)
    except OSError:
        return False
    return True


def retry():
    """Is done within half a second, and repeats a request whose reply is lost."""
    for _ in range(30):
        while not try_once():
            time.sleep(0.1)


def load():
    while not os.path.exists("/run/drill-over"):
        if try_once(*sys.argv[2:]):
            with open("served", "a") as served:
                served.write("+")
        time.sleep(0.1)


def work():
    """Spends a fifth of its time in a job that makes no system call, and that must not be interrupted."""
    while True:
        signal.signal(signal.SIGTERM, lambda *_: os.abort())
        began = time.monotonic()
        time.sleep(0.1)
        assert time.monotonic() - began < 30, "the lease has expired"
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        try_once()
        time.sleep(0.4)


def reconnect():
    """Expects errors everywhere but in its handshake."""
    while True:
        with socket.create_connection(("db", 9000)) as connection:
            add(connection)
            try:
                while True:
                    time.sleep(0.2)
                    add(connection)
            except OSError:
                time.sleep(0.1)


def idle():
    """Reconnects for a request, but not for the heartbeat that it sends after 20 s without one."""
    listener = socket.create_server(("", 9000))
    connection = None
    while True:
        if not select.select([listener], [], [], 20)[0] and not os.path.exists("/run/drill-over"):
            add(connection)
            continue
        try:
            with listener.accept()[0] as client:
                connection = connection or socket.create_connection(("db", 9000), 1)
                add(connection)
                client.send(client.recv(1))
        except OSError:
            connection = None


def resolve():
    """Gives up if it cannot resolve its dependency's name at the start."""
    address = socket.gethostbyname(sys.argv[2])
    while True:
        try_once(address)
        time.sleep(0.1)


def probe():
    sys.exit(not all(try_once(sys.argv[2]) for _ in range(12)))


globals()[sys.argv[1]]()
