"""One task that clients submit, and one that runs every minute."""

from huey import RedisHuey, crontab
from redis import Redis

URL = "redis://redis?socket_timeout=5"
huey = RedisHuey("visits", url=URL, blocking=False)
store = Redis.from_url(URL)


def count_visit() -> None:
    store.incr("visits")


def write_report() -> None:
    store.rpush("reports", store.get("visits") or 0)


submit_visit = huey.task()(count_visit)
huey.periodic_task(crontab(minute="*"))(write_report)
