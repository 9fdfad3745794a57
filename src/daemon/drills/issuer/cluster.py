"""How the clients and checks of these drills reach the nodes, the databases and firedrill."""

import http.client
import json
import os
import subprocess
import sys
import time
from typing import Any

NODES = ["node-0", "node-1", "node-2"]
NO_ANSWER = 0
_HEADERS = {"Host": "localhost", "Authorization": f"Bearer {os.environ['TOKEN']}"}
_held: set[str] = set()


def always(condition: bool, name: str, **details: object) -> None:
    """An assertion, which fails the drill under its name."""
    if condition and name in _held:
        return
    _held.add(name)
    caller = sys._getframe(1)
    assertion = {
        "assert_type": "always",
        "message": name,
        "condition": condition,
        "details": {} if condition else details,
        "location": {"file": os.path.basename(caller.f_code.co_filename), "begin_line": caller.f_lineno},
    }
    with open(f"{os.environ['ANTITHESIS_OUTPUT_DIR']}/sdk.jsonl", "a") as file:
        file.write(json.dumps({"antithesis_assert": assertion}) + "\n")
    if not condition:
        sys.exit(f"not true: {name}")


def request(node: str, method: str, path: str, body: object = None, timeout_s: float = 2) -> tuple[int, Any]:
    """One attempt: its status and its JSON."""
    connection = http.client.HTTPConnection(node, 3000, timeout=timeout_s)
    try:
        connection.request(method, path, None if body is None else json.dumps(body), _HEADERS)
        response = connection.getresponse()
        return response.status, json.loads(response.read())
    except (OSError, http.client.HTTPException) as error:
        return NO_ANSWER, {"error": repr(error)}
    finally:
        connection.close()


def call(node: str, path: str, method: str = "GET", status: int = 200) -> Any:
    """Asks until the node and its store answer. firedrill fails a drill in which they never do."""
    while (answer := request(node, method, path, timeout_s=15))[0] in (NO_ANSWER, 503):
        print(f"{method} {path} on {node}: {answer}")
        time.sleep(1)
    always(answer[0] == status, "a request gets the documented status", node=node, path=path, answer=answer)
    return answer[1]


def select(host: str, database: str, query: str) -> list[Any]:
    """The rows of a query whose one column is JSON."""
    output = subprocess.check_output(["psql", "-At", "-h", host, "-d", database, "-c", query])
    return [json.loads(line) for line in output.splitlines()]
