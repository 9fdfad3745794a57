"""An idempotent task that is acknowledged only after it has run."""

from celery import Celery
from redis import Redis, RedisError

app = Celery("tasks", broker="redis://redis")
app.conf.update(task_acks_late=True, task_reject_on_worker_lost=True, broker_connection_retry_on_startup=True)
store = Redis("redis", socket_timeout=2)


def record(number: int) -> None:
    store.sadd("done", number)


work = app.task(record, autoretry_for=(RedisError,), max_retries=None, default_retry_delay=1)
