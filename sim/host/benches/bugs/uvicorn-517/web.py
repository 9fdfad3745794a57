"""An ASGI application that records each visit in PostgreSQL."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import closing

import psycopg2

Message = dict[str, object]
DATABASE = "postgresql://postgres@db/postgres?connect_timeout=2&keepalives_idle=5&tcp_user_timeout=5000"


def record_visit() -> int:
    try:
        with closing(psycopg2.connect(DATABASE)) as connection, connection, connection.cursor() as cursor:
            cursor.execute("insert into visits values (now())")
    except psycopg2.Error as error:
        print("database error:", error)
        return 503
    return 204


async def app(_scope: Message, _receive: object, send: Callable[[Message], Awaitable[None]]) -> None:
    status = await asyncio.to_thread(record_visit)
    await send({"type": "http.response.start", "status": status})
    await send({"type": "http.response.body"})
