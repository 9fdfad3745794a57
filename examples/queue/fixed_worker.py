"""Keeps each job in Redis until it is done. A job may run twice, and each worker needs a `working` list of its own."""

import time

from redis import Redis

redis = Redis("redis", socket_timeout=5)
while True:
    if job := redis.lindex("working", 0) or redis.blmove("jobs", "working", timeout=2):
        time.sleep(0.2)
        redis.sadd("done", job)
        redis.lrem("working", 1, job)
