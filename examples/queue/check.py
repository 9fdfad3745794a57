"""Succeeds once every accepted job is done."""

import sys
from pathlib import Path

from redis import Redis

redis = Redis("redis", socket_timeout=5)
accepted = Path("accepted.txt").read_text().split()
assert accepted, "no job was accepted"
for job in accepted:
    if not redis.sismember("done", job):
        print(f"job {job} is not done")
        sys.exit(75)
