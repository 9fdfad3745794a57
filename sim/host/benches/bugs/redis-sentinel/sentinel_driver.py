"""A set on the primary that a sentinel names. With `--wait-for N`, a write counts once N replicas have it."""

import json
import sys
from typing import Any

import redis

REPLICAS = int(sys.argv[-1])


def perform(op: dict[str, Any]) -> dict[str, Any]:
    sentinel = redis.Sentinel([(op["node"], 26379)], socket_timeout=0.5)
    with redis.Redis(*sentinel.discover_master("main"), socket_timeout=0.5) as primary:
        if op["op"] == "read":
            return {"status": "done", "value": [int(value) for value in primary.smembers("set")]}
        # WAIT covers only the writes of its own connection, which a pipeline keeps.
        _, confirmed = primary.pipeline(transaction=False).sadd("set", op["value"]).wait(REPLICAS, 300).execute()
        return {"status": "done" if confirmed >= REPLICAS else "unknown"}


for line in sys.stdin:
    try:
        reply = perform(json.loads(line))
    except (redis.sentinel.MasterNotFoundError, redis.ReadOnlyError) as error:
        reply = {"status": "refused", "error": str(error)}
    except redis.RedisError as error:
        reply = {"status": "unknown", "error": str(error)}
    print(json.dumps(reply), flush=True)
