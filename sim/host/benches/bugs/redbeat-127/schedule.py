"""Sends a task every two seconds. The standby takes over after ten seconds."""

import sys

from celery import Celery
from celery.beat import Service
from celery.signals import beat_init
from redbeat import RedBeatScheduler

app = Celery(broker="redis://redis")
app.conf.update(
    beat_max_loop_interval=2,
    beat_schedule={"poll": {"task": "feeds.poll", "schedule": 2}},
    redbeat_lock_timeout=10,
    redbeat_redis_url="redis://redis?socket_timeout=30",
    broker_transport_options={"socket_timeout": 30},
)


def require_lock(sender: Service, **_: object) -> None:
    """RedBeat waits for its lock in an earlier handler of this signal, whose errors Celery only logs."""
    scheduler: RedBeatScheduler = sender.scheduler
    if scheduler.lock is None:
        sys.exit("the lock was not acquired")


beat_init.connect(require_lock)
