"""`submit` is the workload. `check` waits for a report that is newer than its own first attempt."""

import os
import sys
import time

from redis import RedisError
from tasks import store, submit_visit


def submit() -> None:
    while not os.path.exists("/run/drill-over"):
        try:
            submit_visit()
        except RedisError as error:
            print("not accepted:", error)
        time.sleep(0.5)


def check() -> None:
    try:
        store.setnx("reports-seen", store.llen("reports"))
        time.sleep(15)
        if store.llen("reports") > int(store["reports-seen"]):
            return
        print("there is no new report")
    except RedisError as error:
        print("cannot read the reports:", error)
    sys.exit(os.EX_TEMPFAIL)


{"submit": submit, "check": check}[sys.argv[1]]()
