"""Publishes with confirms, and consumes with acknowledgements."""

import json
import sys
from typing import Any

import pika
from pika.adapters.utils.connection_workflow import AMQPConnectorException

channels: dict[str, Any] = {}


def channel(node: str) -> Any:
    if node not in channels or not channels[node].is_open:
        channels[node] = pika.BlockingConnection(pika.ConnectionParameters(node, stack_timeout=1)).channel()
        channels[node].confirm_delivery()
    return channels[node]


def execute(broker: Any, op: dict[str, Any]) -> int | None:
    if op["op"] == "enqueue":
        broker.basic_publish("", "drill", str(op["value"]), mandatory=True)
        return None
    delivery, _, body = broker.basic_get("drill")
    if delivery is None:
        return None
    broker.basic_ack(delivery.delivery_tag)
    return int(body)


if __name__ == "__main__":
    for line in sys.stdin:
        op = json.loads(line)
        failure = "refused"
        try:
            broker = channel(op["node"])
            failure = "unknown"
            reply = {"status": "done", "value": execute(broker, op)}
        except (OSError, pika.exceptions.AMQPError, AMQPConnectorException) as error:
            reply = {"status": failure, "error": repr(error)}
        print(json.dumps(reply), flush=True)
