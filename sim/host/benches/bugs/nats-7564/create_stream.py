"""Creates the stream, with a replica on each server."""

import asyncio

import nats


async def main() -> None:
    async with await nats.connect("nats") as connection:
        await connection.jetstream().add_stream(name="log", num_replicas=3)


asyncio.run(main())
