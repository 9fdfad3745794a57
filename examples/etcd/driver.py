"""Registers with compare-and-set, over etcd's gRPC API."""

import json
import sys
from typing import Any

import etcd3
import grpc


def perform(etcd: Any, op: dict[str, Any]) -> Any:
    key = str(op["key"])
    if op["op"] == "read":
        value, _ = etcd.get(key, serializable="--serializable" in sys.argv)
        return None if value is None else int(value)
    if op["op"] == "cas":
        return etcd.replace(key, str(op["from"]), str(op["to"]))
    etcd.put(key, str(op["value"]))
    return None


for line in sys.stdin:
    op = json.loads(line)
    try:
        # A channel that has failed may go on failing long after the member is back.
        with etcd3.client(op["node"], timeout=1) as etcd:
            reply = {"status": "done", "value": perform(etcd, op)}
    except (etcd3.Etcd3Exception, grpc.RpcError) as error:
        reply = {"status": "unknown", "error": repr(error)}
    print(json.dumps(reply), flush=True)
