"""Creates the stream, with as many replicas as the argument says."""

import asyncio
import sys

import nats


async def main() -> None:
    async with await nats.connect("nats") as connection:
        await connection.jetstream().add_stream(name="log", num_replicas=int(sys.argv[1]))


asyncio.run(main())
