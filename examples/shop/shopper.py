"""Places orders until the drill is over, and keeps a list of those that the shop has confirmed."""

import os
import time
from http.client import HTTPException
from urllib.request import Request, urlopen

number = 1
with open("confirmed.txt", "w") as confirmed:
    while number == 1 or not os.path.exists("/run/drill-over"):
        try:
            urlopen(Request(f"http://web:8000/ann/{number}", method="PUT"), timeout=1).close()
            print(f"ann-{number}", file=confirmed)
            number += 1
        except (OSError, HTTPException) as error:
            print(f"order {number}: {error}")
        time.sleep(0.2)
