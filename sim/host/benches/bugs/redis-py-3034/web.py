"""Counts each request in Redis. When all connections of the pool are in use, a request waits for one."""

import asyncio
from contextlib import closing

from redis import RedisError
from redis.asyncio import BlockingConnectionPool, Redis

redis = Redis(connection_pool=BlockingConnectionPool(host="redis", socket_timeout=5))


async def count_visit() -> bytes:
    try:
        await redis.incr("visits")
    except (RedisError, OSError) as error:
        print("cannot count:", repr(error))
        return b"503 Service Unavailable"
    return b"200 OK"


async def handle(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with closing(writer):
        try:
            await reader.readuntil(b"\r\n\r\n")
            writer.write(b"HTTP/1.0 %b\r\nContent-Length: 0\r\n\r\n" % await count_visit())
            await writer.drain()
        except (OSError, EOFError) as error:
            print("the client has left:", error)


async def main() -> None:
    server = await asyncio.start_server(handle, "0.0.0.0", 8000)
    await server.serve_forever()


asyncio.run(main())
