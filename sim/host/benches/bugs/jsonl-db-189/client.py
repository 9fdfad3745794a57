"""`count` is the workload: it updates the stock of each article in turn. `check` looks for articles that are no longer listed."""

import json
import os
import sys
import time
from http.client import HTTPException
from urllib.request import urlopen

ARTICLES = [f"article-{number}" for number in range(1, 101)]


def count() -> None:
    number = 0
    while not os.path.exists("/run/drill-over"):
        number += 1
        try:
            urlopen(f"http://web:8000/{ARTICLES[number % len(ARTICLES)]}?stock={number}", b"", timeout=2).close()
        except (OSError, HTTPException) as error:
            print("update failed:", error)
        time.sleep(0.5)


def check() -> None:
    try:
        with urlopen("http://web:8000", timeout=5) as response:
            listed = json.loads(response.read())
    except (OSError, HTTPException) as error:
        print("cannot list the articles:", error)
        sys.exit(os.EX_TEMPFAIL)

    if missing := set(ARTICLES) - set(listed):
        sys.exit(f"{len(missing)} of {len(ARTICLES)} articles are gone")


{"count": count, "check": check}[sys.argv[1]]()
