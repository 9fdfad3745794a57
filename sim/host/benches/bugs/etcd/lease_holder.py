"""Keeps a lease alive on the members that the arguments name, and ends with an error if it is revoked early."""

import json
import os
import socket
import sys
import time
from collections import deque
from typing import Any

TTL = 5
# A member's clock may run twice as fast as ours.
PROMISED = TTL / 2

members = deque(sys.argv[1:])


def post(path: str, **fields: Any) -> Any:
    """Like etcd's own client, stays with one member until that fails to answer."""
    body = json.dumps(fields)
    try:
        with socket.create_connection((members[0], 2379), timeout=0.5) as link:
            link.sendall(f"POST /v3/lease/{path} HTTP/1.0\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
            answer = json.loads(link.makefile().read().split("\n\n", 1)[1].splitlines()[0])
    except (OSError, ValueError, IndexError):
        answer = {"error": "no answer"}
    if "error" in answer:
        members.rotate()
        return None
    return answer


lease = None
renewed = None
while not os.path.exists("/run/drill-over"):
    asked = time.monotonic()
    if lease is None:
        if answer := post("grant", TTL=TTL):
            lease, renewed = answer["ID"], None
    elif answer := post("keepalive", ID=lease):
        if "TTL" in answer["result"]:
            renewed = asked
        elif renewed is not None and (age := time.monotonic() - renewed) < PROMISED:
            sys.exit(f"the lease is gone {age:.1f} s after it was renewed for {TTL} s")
        else:
            lease = None
    time.sleep(0.5)
