"""The orders of one customer as a set: firedrill checks that none is lost, and that each is listed at once."""

import json
import sys
from http.client import HTTPException
from urllib.request import Request, urlopen

for line in sys.stdin:
    op = json.loads(line)
    orders = f"http://{op['node']}:8000/bob"
    try:
        if op["op"] == "add":
            urlopen(Request(f"{orders}/{op['value']}", method="PUT"), timeout=1).close()
            reply = {"status": "done"}
        else:
            reply = {"status": "done", "value": json.load(urlopen(orders, timeout=1))}
    except (OSError, HTTPException) as error:
        reply = {"status": "unknown", "error": str(error)}
    print(json.dumps(reply), flush=True)
