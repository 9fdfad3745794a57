"""The shop: PUT /CUSTOMER/NUMBER places an order, and GET /CUSTOMER lists those of a customer."""

import functools
import json
from typing import Any
from wsgiref.types import StartResponse, WSGIEnvironment

import psycopg2


@functools.cache
def database() -> Any:
    # Without these, it would wait for ever for a database that has lost power.
    return psycopg2.connect("keepalives_idle=2 keepalives_interval=1 tcp_user_timeout=4000")


def app(request: WSGIEnvironment, respond: StartResponse) -> list[bytes]:
    path = request["PATH_INFO"].split("/")[1:]
    try:
        with database() as transaction, transaction.cursor() as sql:
            if request["REQUEST_METHOD"] == "PUT":
                sql.execute("insert into orders values (%s, %s) on conflict do nothing", path)
            sql.execute("select number from orders where customer = %s", path[:1])
            numbers = [number for (number,) in sql]
    except psycopg2.Error as error:
        database.cache_clear()
        respond("503 Service Unavailable", [])
        return [str(error).encode()]
    respond("200 OK", [])
    return [json.dumps(numbers).encode()]
