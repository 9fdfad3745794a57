"""Sends two orders a second until the drill is over, and lists those that the server accepted."""

import json
import os
import time
from http.client import HTTPException
from urllib.request import urlopen

number = 0
while not os.path.exists("/run/drill-over"):
    number += 1
    order = {
        "customer": f"customer-{number % 50}",
        "items": [f"article-{number + line}" for line in range(1 + number % 5)],
    }
    try:
        urlopen(f"http://web:8000/{number}", json.dumps(order).encode(), timeout=2).close()
    except (OSError, HTTPException) as error:
        print("not accepted:", number, error)
    else:
        with open("accepted.txt", "a", encoding="utf-8") as file:
            print(number, file=file)
    time.sleep(0.5)
