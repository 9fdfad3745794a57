"""Submits two jobs a second, and lists those that the broker accepted."""

import itertools
import os
import time

from kombu.exceptions import OperationalError
from redis import RedisError
from tasks import app, work

app.conf.broker_transport_options = {"socket_timeout": 2, "socket_connect_timeout": 2}

with open("accepted.txt", "w") as accepted:
    for number in itertools.count(1):
        if os.path.exists("/run/drill-over"):
            break

        try:
            work.delay(number)
            print(number, file=accepted)
        except (OperationalError, RedisError) as error:
            print("not accepted:", number, error)
        time.sleep(0.5)
