"""`submit` is the workload. `check` submits one more job, and waits for its result."""

import os
import sys
import time

from redis import RedisError
from tasks import invoice_job, store


def submit() -> None:
    number = 0
    while not os.path.exists("/run/drill-over"):
        number += 1
        try:
            invoice_job.send(f"invoice-{number}")
        except RedisError as error:
            print("not accepted:", number, error)
        time.sleep(0.5)


def check() -> None:
    try:
        invoice_job.send("last-invoice")
        time.sleep(5)
        if store.sismember("invoices", "last-invoice"):
            return
        print("the new job has not run")
    except RedisError as error:
        print("cannot reach Redis:", error)
    sys.exit(os.EX_TEMPFAIL)


{"submit": submit, "check": check}[sys.argv[1]]()
