"""A JetStream stream as a log."""

import asyncio
import json
import sys
from typing import Any

import nats


async def perform(op: dict[str, Any]) -> list[int] | None:
    async with await nats.connect(op["node"], allow_reconnect=False) as connection:
        stream = connection.jetstream()
        if op["op"] == "append":
            # During a partition, a server routes a message to the old leader too, which may append it again later.
            await stream.publish("log", str(op["value"]).encode(), headers={"Nats-Msg-Id": str(op["value"])})
            return None
        # A deposed leader answers reads too. An empty message needs a quorum, and so finds the true end.
        end = await stream.publish("log", b"")
        messages = await asyncio.gather(*(stream.get_msg("log", number + 1) for number in range(end.seq)))
        return [int(message.data) for message in messages if message.data]


for line in sys.stdin:
    try:
        reply = {"status": "done", "value": asyncio.run(asyncio.wait_for(perform(json.loads(line)), 1))}
    except (OSError, nats.errors.Error) as error:
        reply = {"status": "unknown", "error": repr(error)}
    print(json.dumps(reply), flush=True)
