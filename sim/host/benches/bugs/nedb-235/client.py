"""`report` is the workload: the devices send readings in turn. `check` looks for devices that the server has forgotten."""

import itertools
import json
import os
import sys
import time
from http.client import HTTPException
from urllib.request import Request, urlopen

DEVICES = [f"device-{number}" for number in range(1, 201)]


def report() -> None:
    for reading, device in enumerate(itertools.cycle(DEVICES)):
        if os.path.exists("/run/drill-over"):
            return
        try:
            urlopen(Request(f"http://web:8000/{device}", b"", {"X-Reading": str(reading)}), timeout=2).close()
        except (OSError, HTTPException) as error:
            print("report failed:", error)
        time.sleep(0.5)


def check() -> None:
    try:
        with urlopen("http://web:8000", timeout=5) as response:
            known = {device["_id"] for device in json.load(response)}
    except (OSError, HTTPException) as error:
        print("cannot list the devices:", error)
        sys.exit(os.EX_TEMPFAIL)

    if missing := set(DEVICES) - known:
        sys.exit(f"{len(missing)} of {len(DEVICES)} devices are gone")


{"report": report, "check": check}[sys.argv[1]]()
