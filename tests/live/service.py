"""Starts the service example as its guide does, on SQLite and on PostgreSQL, and uses it with curl.

.ci/postgres python3 tests/live/service.py COPY_OF_THE_EXAMPLE
"""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

from nodes import eventually, legs, new_database, require


def answers(port: int, path: str, expected: str, body: object = None) -> None:
    command = ["curl", "-sSL", "-m", "15", "--oauth2-bearer", "a-token-for-this-example", f"127.0.0.1:{port}{path}"]
    if body is not None:
        command += ["--json", json.dumps(body)]

    def problem() -> str | None:
        answer = subprocess.run(command, capture_output=True, text=True, check=False)
        return None if expected in answer.stdout else f"{answer} lacks {expected}"

    eventually(problem)


def use(log: Path, paying_port: int) -> None:
    answers(8082, "/visits", '"visits":1', {})
    answers(8083, "/admin/counters/visits", '"value":1')

    answers(8081, "/deposits", "repeated", {"key": "in", "customer": "ann", "cents": 500})
    for shop in range(6):
        answers(paying_port, f"/shops/s{shop}/payments", '"session"', {"key": "1", "customer": "ann", "cents": 10})
        movement = {"key": "2", "legs": legs("wallet:ann", "wallet:bob", 1)}
        answers(paying_port, f"/admin/netting/scopes/s{shop}/movements", '"seq"', movement)
    answers(paying_port, "/wallets/ann", '{"cents":434,"reserved":0}')

    eventually(lambda: None if 'Report { node: "a"' in log.read_text() else "a does not report")
    # A new cluster elects nobody until the first row has reached the other nodes.
    for port in [8082, 8083]:
        answers(port, "/admin/lease", '"holder":"a"')
    os.kill(int(re.findall(r"a: process (\d+)", log.read_text())[0]), signal.SIGKILL)
    eventually(lambda: None if re.search(r'Report \{ node: "[bc]"', log.read_text()) else "the job has not moved")


def main() -> None:
    folder = Path(sys.argv[1]).resolve()
    log = folder / "start.log"
    shutil.rmtree(folder / "data", ignore_errors=True)
    # Each run begins new ledgers, so its nodes must not remember those of the last.
    environment = os.environ | {"XDG_STATE_HOME": str(folder / "data" / "state")}

    for store, paying_port in [([], 8081), ([new_database("service")], 8082)]:
        with (
            log.open("w") as output,
            subprocess.Popen([folder / "start", *store], stdout=output, env=environment) as services,
        ):
            try:
                use(log, paying_port)
            finally:
                services.terminate()
        require(len(re.findall("departed|left the cluster", log.read_text())) >= 2, "b and c have not shut down")


if __name__ == "__main__":
    main()
