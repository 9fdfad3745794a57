"""Has one report rendered after another, and serves the number of the latest.

A report that takes too long is skipped. Any other error ends the program, as Celery asks for a restart after some.
"""

import itertools
from wsgiref.types import StartResponse, WSGIEnvironment

from celery.exceptions import TimeoutError as ResultTimeout
from gevent.pywsgi import WSGIServer
from tasks import render_job

latest = 0


def status(environ: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
    start_response("200 OK", [])
    return [b"%d" % latest]


WSGIServer(("0.0.0.0", 8000), status, log=None).start()
for number in itertools.count(1):
    try:
        latest = render_job.delay(number).get(timeout=60)
    except ResultTimeout:
        print("no result for report", number)
