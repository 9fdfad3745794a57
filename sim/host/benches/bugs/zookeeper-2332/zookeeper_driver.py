"""Registers as znodes."""

import json
import logging
import sys
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NoNodeError
from kazoo.handlers.threading import KazooTimeoutError

logging.disable()


def perform(zookeeper: Any, op: dict[str, Any]) -> int | None:
    path = f"/{op['key']}"
    if op["op"] == "read":
        try:
            return int(zookeeper.get_async(path).get(timeout=1)[0])
        except NoNodeError:
            return None
    value = str(op["value"]).encode()
    try:
        zookeeper.set_async(path, value).get(timeout=1)
    except NoNodeError:
        zookeeper.create_async(path, value).get(timeout=1)
    return None


client = None
for line in sys.stdin:
    op = json.loads(line)
    if client is None:
        client = KazooClient(op["node"], connection_retry={"max_tries": -1, "max_delay": 0.5})
        client.start_async().wait(0.5)
    try:
        if client.connected:
            reply = {"status": "done", "value": perform(client, op)}
        else:
            reply = {"status": "refused", "error": "not connected"}
    except (KazooException, KazooTimeoutError) as error:
        reply = {"status": "unknown", "error": repr(error)}
    print(json.dumps(reply), flush=True)
