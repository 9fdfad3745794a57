"""Watches the queue for 20 seconds, and fails if several schedulers keep adding to it."""

import json
import os
import sys
import time

from redis import Redis, RedisError

redis = Redis("redis", socket_timeout=2)


def active_senders() -> list[str]:
    old = redis.llen("celery")
    time.sleep(20)
    origins = {json.loads(task)["headers"]["origin"] for task in redis.lrange("celery", 0, -old - 1)}
    if not old and not origins:
        print("no task was ever sent")
        sys.exit(os.EX_TEMPFAIL)
    return sorted(origins)


try:
    # A handover also shows two senders, but not twice in a row.
    if len(senders := active_senders()) > 1 and active_senders() == senders:
        sys.exit(f"several schedulers send tasks: {' '.join(senders)}")
except RedisError as error:
    print("cannot read the queue:", error)
    sys.exit(os.EX_TEMPFAIL)
