"""A lock is a key with a lease, and its fencing token the revision that created it."""

import json
import sys
from typing import Any

import etcd3
import grpc


def perform(etcd: Any, op: dict[str, Any]) -> Any:
    key, txn = str(op["key"]), etcd.transactions
    if op["op"] == "acquire":
        won, responses = etcd.transaction([txn.create(key) == 0], [txn.put(key, "", etcd.lease(3))], [])
        return responses[0].response_put.header.revision if won else None
    held, _ = etcd.transaction([txn.create(key) == op["token"]], [txn.delete(key)], [])
    return None if held else False


for line in sys.stdin:
    op = json.loads(line)
    try:
        # A channel that has failed may go on failing long after the member is back.
        with etcd3.client(op["node"], timeout=1) as etcd:
            reply = {"status": "done", "value": perform(etcd, op)}
    except (etcd3.Etcd3Exception, grpc.RpcError) as error:
        reply = {"status": "unknown", "error": repr(error)}
    print(json.dumps(reply), flush=True)
