"""Sends the web server two requests a second until the drill is over."""

import os
import time
from http.client import HTTPException
from urllib.request import urlopen

while not os.path.exists("/run/drill-over"):
    try:
        urlopen("http://web:8000", data=b"", timeout=2).close()
    except (OSError, HTTPException) as error:
        print("visit failed:", error)
    time.sleep(0.5)
