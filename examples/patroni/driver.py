"""Transactions on lists, each of which is a row in PostgreSQL."""

import functools
import json
import sys
from typing import Any

import psycopg2

# A read appends nothing, so that it waits for the standby too. A `select` may see what a failover then takes back.
APPEND = "insert into lists values (%s, %s) on conflict (key) do update set items = lists.items || excluded.items"
connect = functools.cache(psycopg2.connect)

for line in sys.stdin:
    op = json.loads(line)
    reply: dict[str, Any] = {"status": "refused"}
    try:
        with connect(host=op["node"]) as transaction, transaction.cursor() as sql:
            lists = []
            for step in op["steps"]:
                if step["op"] == "append":
                    sql.execute(APPEND, (step["key"], [step["value"]]))
                else:
                    sql.execute(APPEND + " returning items", (step["key"], []))
                    lists.append(sql.fetchone()[0])
            # Only an error of the commit leaves the outcome open.
            reply = {"status": "unknown"}
        reply = {"status": "done", "value": lists}
    except psycopg2.Error as error:
        reply["error"] = str(error)
        if not isinstance(error, psycopg2.errors.ReadOnlySqlTransaction):
            connect.cache_clear()
    print(json.dumps(reply), flush=True)
