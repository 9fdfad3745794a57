"""A store in memory, over HTTP: `store.py ADDRESS PORT`."""

import asyncio
import sys

values: dict[bytes, bytes] = {}


async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    head = await reader.readuntil(b"\r\n\r\n")
    key, _, value = head.split()[1].partition(b"=")
    body = values[key] = value or values.get(key, b"")
    writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
    writer.close()


async def main() -> None:
    server = await asyncio.start_server(answer, sys.argv[1], int(sys.argv[2]))
    await server.serve_forever()


asyncio.run(main())
