"""Fetches the page twice a second until the drill is over."""

import os
import ssl
import time
from http.client import HTTPException
from urllib.request import HTTPSHandler, build_opener

# The server signs its own certificate during the set-up.
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.check_hostname = False
context.verify_mode = ssl.CERT_NONE
browser = build_opener(HTTPSHandler(context=context))

while not os.path.exists("/run/drill-over"):
    try:
        with browser.open("https://web:8443", timeout=2) as response:
            response.read()
    except (OSError, HTTPException) as error:
        print("visit failed:", error)
    time.sleep(0.5)
