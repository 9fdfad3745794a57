"""One task, which takes two seconds and returns a result."""

import socket
import time

from celery import Celery

app = Celery("tasks", broker="redis://redis", backend="redis://redis")
app.conf.update(broker_connection_retry_on_startup=True, redis_socket_keepalive=True)
# By default, a worker never notices a half-open connection.
app.conf.broker_transport_options = {
    "socket_keepalive": True,
    "socket_keepalive_options": {socket.TCP_KEEPIDLE: 10, socket.TCP_KEEPINTVL: 1, socket.TCP_KEEPCNT: 3},
}


def render(number: int) -> int:
    # This stands for the rendering, without its cost in CPU.
    time.sleep(2)
    return number


render_job = app.task(render)
