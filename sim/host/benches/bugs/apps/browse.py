"""Compares the web server's pages with a file of `KEY TEXT` lines.

`browse FILE` is the workload, and `check FILE` is the check.
"""

import itertools
import os
import sys
import time
from http.client import HTTPException
from pathlib import Path
from urllib.request import urlopen

pages = dict(line.split(" ", 1) for line in Path(sys.argv[2]).read_text("utf-8").splitlines())
mistakes = Path("mistakes.txt")


def fetch(key: str) -> bool:
    """Records a wrong page, and returns whether the server sent a complete one."""
    try:
        with urlopen(f"http://web:8000/{key}", timeout=2) as response:
            if response.length is None:
                raise HTTPException("the headers are incomplete")
            text = response.read().decode()
    except (OSError, HTTPException) as error:
        print("request failed:", error)
        return False

    if text != pages[key]:
        with mistakes.open("a", encoding="utf-8") as file:
            print(f"wrong page for {key}: {text}", file=file)
    return True


def browse() -> None:
    keys = itertools.cycle(pages)
    while not os.path.exists("/run/drill-over"):
        fetch(next(keys))
        time.sleep(0.5)


def check() -> None:
    answered = all(fetch(key) for key in pages)
    if mistakes.exists():
        sys.exit(mistakes.read_text("utf-8").splitlines()[0])
    if not answered:
        sys.exit(os.EX_TEMPFAIL)


{"browse": browse, "check": check}[sys.argv[1]]()
