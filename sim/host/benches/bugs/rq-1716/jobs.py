"""`submit` is the workload. `check` looks for accepted jobs that are in no queue and in no registry."""

import os
import sys
import time
from pathlib import Path

from redis import Redis, RedisError
from rq import Queue

redis = Redis("redis", socket_timeout=2)
queue = Queue(connection=redis)
accepted = Path("accepted.txt")


def submit() -> None:
    accepted.touch()
    while not os.path.exists("/run/drill-over"):
        try:
            job = queue.enqueue("time.sleep", 0.1, result_ttl=-1)
            with accepted.open("a") as file:
                print(job.id, file=file)
        except RedisError as error:
            print("not accepted:", error)
        time.sleep(1)


def listed_jobs() -> set[str]:
    """Reads all lists in one transaction, as a job may be moving between them."""
    transaction = redis.pipeline()
    # Later releases keep a job in the second list until it has started.
    for key in (queue.key, f"{queue.key}:intermediate"):
        transaction.lrange(key, 0, -1)
    for registry in (queue.started_job_registry, queue.finished_job_registry, queue.failed_job_registry):
        transaction.zrange(registry.key, 0, -1)
    return {job.decode() for jobs in transaction.execute() for job in jobs}


def check() -> None:
    jobs = set(accepted.read_text().split())
    if not jobs:
        sys.exit("no job was accepted")

    try:
        missing = jobs - listed_jobs()
        if not missing:
            return
        print(f"{len(missing)} of {len(jobs)} jobs have vanished")
    except RedisError as error:
        print("cannot reach Redis:", error)
    sys.exit(os.EX_TEMPFAIL)


{"submit": submit, "check": check}[sys.argv[1]]()
