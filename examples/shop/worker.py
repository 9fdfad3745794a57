"""Charges the orders that are not paid. It has a defect, which `--idempotent` fixes."""

import sys
import time
import uuid
from urllib.request import urlopen

import psycopg2
from shop import database

while True:
    try:
        with database() as transaction, transaction.cursor() as sql:
            sql.execute("select customer, number from orders where not paid limit 1")
            for customer, number in sql.fetchall():
                order = f"{customer}-{number}"
                key = order if "--idempotent" in sys.argv else uuid.uuid4()
                urlopen(f"http://bank:9000/{key}", order.encode(), timeout=1).close()
                sql.execute("update orders set paid = true where (customer, number) = (%s, %s)", (customer, number))
        time.sleep(0.02)
    except (OSError, psycopg2.Error) as error:
        print("will try again:", error)
        database.cache_clear()
        time.sleep(0.5)
