"""Registers on PySyncObj. A client sends the line `KEY` to read and `KEY VALUE` to write; both go through the log."""

import argparse
import json
import os
import socket
from contextlib import suppress
from functools import partial
from threading import Thread
from typing import Any

from pysyncobj import SyncObj, SyncObjConf, SyncObjConsumer, replicated

parser = argparse.ArgumentParser()
parser.add_argument("address")
parser.add_argument("peers")
parser.add_argument("--journal", help="the file for the log, which is otherwise in memory")
parser.add_argument("--watch-commit-index", action="store_true")
options = parser.parse_args()


class Registers(SyncObjConsumer):  # type: ignore[misc]
    def __init__(self) -> None:
        super().__init__()
        self.values: dict[str, str] = {}

    @replicated  # type: ignore[untyped-decorator]
    def access(self, key: str, value: str | None = None) -> str:
        if value is not None:
            self.values[key] = value
        return self.values.get(key, "none")


def watch_commit_index() -> None:
    global commit_index
    before, commit_index = commit_index, node.raftCommitIndex
    if commit_index < before:
        assertion = {
            "assert_type": "always",
            "must_hit": False,
            "message": "the commit index never falls",
            "condition": False,
            "details": {"from": before, "to": commit_index},
        }
        with open(os.path.join(os.environ["ANTITHESIS_OUTPUT_DIR"], "sdk.jsonl"), "a") as assertions:
            print(json.dumps({"antithesis_assert": assertion}), file=assertions)


def answer(client: socket.socket, result: Any, error: int) -> None:
    with client, suppress(OSError):
        client.sendall(b"SERVER_ERROR\n" if error else f"{result}\n".encode())


def serve(client: socket.socket) -> None:
    with suppress(OSError), client.makefile() as lines:
        # A line without its end is a request that was cut short.
        if (line := lines.readline()).endswith("\n"):
            registers.access(*line.split(), callback=partial(answer, client))


registers = Registers()
node = SyncObj(options.address, options.peers.split(","), SyncObjConf(journalFile=options.journal), [registers])
commit_index = 0
if options.watch_commit_index:
    node.addOnTickCallback(watch_commit_index)
door = socket.create_server(("", 7000))
while True:
    Thread(target=serve, args=(door.accept()[0],), daemon=True).start()
