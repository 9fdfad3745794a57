"""One task, which takes a second and records that it has run."""

import time

import dramatiq
from dramatiq.brokers.redis import RedisBroker
from redis import Redis

URL = "redis://redis?socket_timeout=5"
dramatiq.set_broker(RedisBroker(url=URL))
store = Redis.from_url(URL)


def render_invoice(name: str) -> None:
    # This stands for the rendering, without its cost in CPU.
    time.sleep(1)
    store.sadd("invoices", name)


invoice_job = dramatiq.actor(render_invoice)
