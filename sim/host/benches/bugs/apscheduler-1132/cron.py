"""Increments a counter every second, and keeps its schedule in Redis."""

import asyncio

from apscheduler.jobstores.redis import RedisJobStore
from apscheduler.schedulers.asyncio import AsyncIOScheduler
from redis import Redis

store = Redis("redis", socket_timeout=2)


def tick() -> None:
    print("tick", store.incr("ticks"))


async def main() -> None:
    scheduler = AsyncIOScheduler(jobstores={"default": RedisJobStore(host="redis", socket_timeout=2)})
    scheduler.add_job(tick, "interval", seconds=1, id="tick", replace_existing=True)
    scheduler.start()
    await asyncio.Event().wait()


asyncio.run(main())
