"""POST /mails/ID queues a mail, a worker sends it, and GET /mails/ID says how often it was sent."""

import asyncio

import psycopg
import saq

URL = "postgresql://postgres@db/postgres?connect_timeout=5"
queue = saq.Queue.from_url(URL)


async def count_rows(statement: str, *values: str) -> int:
    async with await psycopg.AsyncConnection.connect(URL) as db:
        cursor = await db.execute(statement, values)
        return len(await cursor.fetchall())


async def send(_context: object, *, mail: str) -> None:
    await count_rows("insert into sent values (%s) returning 1", mail)


async def answer(method: str, mail: str) -> str:
    if method == "POST":
        await queue.enqueue("send", mail=mail, retries=10, retry_delay=5)
        return ""
    if mail == "health":
        return ""
    return str(await count_rows("select 1 from sent where mail = %s", mail))


async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    try:
        head = await reader.readuntil(b"\r\n\r\n")
        method, path, _ = head.decode().split(None, 2)
        status, body = 200, await answer(method, path.split("/")[-1])
    except Exception as error:  # noqa: BLE001
        print("request failed:", error)
        status, body = 500, ""

    writer.write(f"HTTP/1.1 {status} -\r\nContent-Length: {len(body)}\r\nConnection: close\r\n\r\n{body}".encode())
    writer.close()


async def main() -> None:
    await queue.connect()
    await asyncio.start_server(serve, "0.0.0.0", 8000)
    await saq.Worker(queue, [send]).start()


asyncio.run(main())
