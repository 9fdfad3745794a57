"""`work` is the consumer, and `submit` is the workload. `check` submits one more order, and waits for an empty queue."""

import asyncio
import logging
import os
import sys

import aio_pika
from aio_pika.abc import AbstractChannel, AbstractIncomingMessage

URL = "amqp://guest:guest@broker"
QUEUE = "orders"
ERRORS = (aio_pika.AMQPException, aio_pika.exceptions.ChannelInvalidStateError, OSError)


async def ship(message: AbstractIncomingMessage) -> None:
    async with message.process():
        print("shipped", message.body.decode())


async def work() -> None:
    logging.basicConfig(level=logging.INFO)
    while True:
        try:
            connection = await aio_pika.connect_robust(URL, timeout=10)
            break
        except ERRORS as error:
            print("cannot connect:", repr(error))
            await asyncio.sleep(1)

    channel = await connection.channel()
    await channel.set_qos(prefetch_count=10)
    queue = await channel.declare_queue(QUEUE, durable=True)
    await queue.consume(ship)
    await asyncio.Future()


async def publish(channel: AbstractChannel, name: str) -> None:
    message = aio_pika.Message(name.encode(), delivery_mode=aio_pika.DeliveryMode.PERSISTENT)
    await channel.default_exchange.publish(message, QUEUE, timeout=5)


async def submit() -> None:
    number = 0
    while not os.path.exists("/run/drill-over"):
        try:
            async with await aio_pika.connect(URL, timeout=5) as connection:
                channel = await connection.channel()
                while not os.path.exists("/run/drill-over"):
                    number += 1
                    await publish(channel, f"order-{number}")
                    await asyncio.sleep(1)
        except ERRORS as error:
            print("not accepted:", number, repr(error))
            await asyncio.sleep(1)


async def check() -> None:
    try:
        async with await aio_pika.connect(URL, timeout=5) as connection:
            channel = await connection.channel()
            await publish(channel, "last-order")
            await asyncio.sleep(3)
            state = (await channel.declare_queue(QUEUE, durable=True)).declaration_result
        if state.message_count == 0:
            return
        print(f"{state.message_count} orders wait for {state.consumer_count} consumers")
    except ERRORS as error:
        print("cannot reach RabbitMQ:", repr(error))
    sys.exit(os.EX_TEMPFAIL)


asyncio.run({"work": work, "submit": submit, "check": check}[sys.argv[1]]())
