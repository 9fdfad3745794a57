"""Sends two batches of log lines a second until the drill is over, and lists those that the server accepted."""

import os
import time
from http.client import HTTPException
from urllib.request import urlopen

number = 0
while not os.path.exists("/run/drill-over"):
    number += 1
    lines = [f"customer-{(number + line) % 50} GET /articles/{number * 100 + line} 200" for line in range(100)]
    try:
        with urlopen(f"http://web:8000/{number}", "\n".join(lines).encode(), timeout=2) as response:
            response.read()
    except (OSError, HTTPException) as error:
        print("not accepted:", number, error)
    else:
        with open("accepted.txt", "a", encoding="utf-8") as file:
            print(number, file=file)
    time.sleep(0.5)
