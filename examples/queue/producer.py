"""Submits jobs until the faults are over, and records those that Redis has accepted."""

import os
import time

from redis import Redis, RedisError

redis = Redis("redis", socket_timeout=1)
job = 1
with open("accepted.txt", "w") as accepted:
    while job == 1 or not os.path.exists("/run/drill-over"):
        try:
            redis.rpush("jobs", job)
            print(job, file=accepted)
            job += 1
        except RedisError as error:
            print(f"job {job}: {error}")
        time.sleep(0.5)
