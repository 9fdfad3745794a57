"""Serves user profiles from Redis, with a deadline of one second for each lookup."""

import asyncio
from contextlib import closing

from redis import RedisError
from redis.asyncio import Redis

redis = Redis(host="redis", socket_timeout=5)


async def look_up(user: bytes) -> tuple[bytes, bytes]:
    try:
        profile = await asyncio.wait_for(redis.get(user), 1)
    except (RedisError, OSError) as error:
        print("lookup failed:", repr(error))
        return b"503 Service Unavailable", b""
    return (b"200 OK", profile) if profile else (b"404 Not Found", b"")


async def handle(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with closing(writer):
        try:
            request = await reader.readuntil(b"\r\n\r\n")
            status, body = await look_up(request.split()[1].removeprefix(b"/"))
            writer.write(b"HTTP/1.0 %b\r\nContent-Length: %d\r\n\r\n%b" % (status, len(body), body))
            await writer.drain()
        except (OSError, EOFError) as error:
            print("the client has left:", error)


async def main() -> None:
    server = await asyncio.start_server(handle, "0.0.0.0", 8000)
    await server.serve_forever()


asyncio.run(main())
