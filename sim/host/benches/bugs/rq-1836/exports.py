"""Jobs that a user can cancel. `submit` is the workload, and `cancel` is the check."""

import os
import sys
import time

from redis import Redis, RedisError
from rq import Queue
from rq.command import send_stop_job_command
from rq.job import Job

redis = Redis("redis", socket_timeout=2)
queue = Queue(connection=redis)


def submit() -> None:
    while not os.path.exists("/run/drill-over"):
        try:
            queue.enqueue("time.sleep", 0.1)
        except RedisError as error:
            print("not accepted:", error)
        time.sleep(1)


def wait_for(job: Job, status: str) -> None:
    for _ in range(10):
        time.sleep(0.5)
        if job.get_status() == status:
            return

    print(f"the job was not {status}")
    sys.exit(os.EX_TEMPFAIL)


def cancel() -> None:
    job = queue.enqueue("time.sleep", 5, at_front=True, ttl=10)
    wait_for(job, "started")

    send_stop_job_command(redis, job.id)
    wait_for(job, "stopped")


{"submit": submit, "cancel": cancel}[sys.argv[1]]()
