"""Each key is a document. Members are asked directly, so a deposed primary gets requests too."""

import functools
import json
import sys
from typing import Any

from pymongo import MongoClient
from pymongo.errors import PyMongoError, ServerSelectionTimeoutError


@functools.cache
def registers(node: str) -> Any:
    safety = {"w": "majority", "readConcernLevel": "linearizable", "retryWrites": False, "retryReads": False}
    timeouts = {"serverSelectionTimeoutMS": 300, "connectTimeoutMS": 300, "socketTimeoutMS": 1000}
    return MongoClient(node, directConnection=True, **safety, **timeouts).drill.registers


def execute(collection: Any, op: dict[str, Any]) -> Any:
    key = {"_id": op["key"]}
    if op["op"] == "read":
        return (collection.find_one(key) or {}).get("value")
    if op["op"] == "write":
        collection.replace_one(key, {"value": op["value"]}, upsert=True)
        return None
    # A mismatch has to write too: a deposed primary may answer an update that changes nothing from stale data.
    value = {"$cond": [{"$eq": ["$value", op["from"]]}, op["to"], "$value"]}
    before = collection.find_one_and_update(key, [{"$set": {"value": value, "tried": op["to"]}}], upsert=True)
    return (before or {}).get("value") == op["from"]


for line in sys.stdin:
    op = json.loads(line)
    try:
        collection = registers(op["node"])
        if collection.database.command("hello")["isWritablePrimary"]:
            reply = {"status": "done", "value": execute(collection, op)}
        else:
            reply = {"status": "refused", "error": "not the primary"}
    except PyMongoError as error:
        unsent = isinstance(error, ServerSelectionTimeoutError)
        reply = {"status": "refused" if unsent else "unknown", "error": str(error)}
    print(json.dumps(reply), flush=True)
