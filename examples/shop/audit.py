"""Holds the bank's charges against the shopper's list."""

import json
import os
import sys
from collections import Counter
from pathlib import Path
from urllib.request import urlopen

charges = Counter(json.load(urlopen("http://bank:9000/")))
for order, times in charges.items():
    if times > 1:
        sys.exit(f"order {order} was charged {times} times")
for order in Path("confirmed.txt").read_text().split():
    if order not in charges:
        print(f"order {order} is not charged yet")
        sys.exit(os.EX_TEMPFAIL)
