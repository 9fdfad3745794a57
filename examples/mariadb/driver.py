"""Transfers between accounts, each in one transaction."""

import json
import sys
from typing import Any

import pymysql


def execute(sql: Any, op: dict[str, Any]) -> bool | list[int]:
    if op["op"] == "read":
        sql.execute("select balance from accounts order by id")
        return [balance for (balance,) in sql]
    debit = "update accounts set balance = balance - %(amount)s where id = %(from)s and balance >= %(amount)s"
    if not sql.execute(debit, op):
        return False
    sql.execute("update accounts set balance = balance + %(amount)s where id = %(to)s", op)
    return True


for line in sys.stdin:
    op = json.loads(line)
    # Until the commit is sent, an error means that the transaction is rolled back.
    failure = "refused"
    try:
        with pymysql.connect(host=op["node"], user="app", database="bank", connect_timeout=1, read_timeout=1) as db:
            reply = {"status": "done", "value": execute(db.cursor(), op)}
            failure = "unknown"
            db.commit()
    except pymysql.Error as error:
        reply = {"status": failure, "error": str(error)}
    print(json.dumps(reply), flush=True)
