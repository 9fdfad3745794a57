"""The worker's settings. By default it never notices a half-open connection, and redelivers a job after an hour."""

import socket

from tasks import app

app.conf.broker_transport_options = {
    "socket_keepalive": True,
    "socket_keepalive_options": {socket.TCP_KEEPIDLE: 3, socket.TCP_KEEPINTVL: 1, socket.TCP_KEEPCNT: 3},
    "visibility_timeout": 5,
}
