"""Takes jobs from a list in Redis. It exits on any error, and its supervisor starts it again."""

import time

from redis import Redis

redis = Redis("redis", socket_timeout=5)
while True:
    # The defect: from here until it is done, the job exists only in this process.
    if taken := redis.blpop(["jobs"], timeout=2):
        time.sleep(0.2)
        redis.sadd("done", taken[1])
