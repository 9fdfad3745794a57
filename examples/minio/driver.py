"""Each key is an object in a bucket."""

import functools
import json
import sys
from typing import Any

import boto3
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError


@functools.cache
def s3(node: str) -> Any:
    config = Config(connect_timeout=0.5, read_timeout=1, retries={"total_max_attempts": 1})
    login = {"aws_access_key_id": "minioadmin", "aws_secret_access_key": "minioadmin"}
    return boto3.client("s3", endpoint_url=f"http://{node}:9000", config=config, **login)


def execute(client: Any, op: dict[str, Any]) -> int | None:
    if op["op"] == "write":
        client.put_object(Bucket="drill", Key=str(op["key"]), Body=str(op["value"]))
        return None
    try:
        return int(client.get_object(Bucket="drill", Key=str(op["key"]))["Body"].read())
    except client.exceptions.NoSuchKey:
        return None


if __name__ == "__main__":
    for line in sys.stdin:
        op = json.loads(line)
        try:
            reply = {"status": "done", "value": execute(s3(op["node"]), op)}
        except (BotoCoreError, ClientError) as error:
            reply = {"status": "unknown", "error": str(error)}
        print(json.dumps(reply), flush=True)
