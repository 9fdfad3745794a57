"""Moves a large SQLite store to PostgreSQL, kills the command on the way, and checks its peak memory. Linux only.

A backup before the move and a verification after it have the same limit.

.ci/postgres python3 tests/live/large_move.py FIREDRILLD --folder target/large-move
"""

import argparse
import os
import shutil
import subprocess
import time
from pathlib import Path

from large_ledger import MEMORY_MB_MAX, sql
from nodes import Node, killed_at_exit, legs, new_database, require

BATCH = 1_000


def record(node: Node, first: int) -> list[tuple[str, int]]:
    """The session and the number of each movement of a batch."""
    numbers = range(first, first + BATCH)
    batch = [{"key": f"order-{n}", "legs": legs("external:bank", f"wallet:{n % 500}", 1)} for n in numbers]
    results = node.call("POST", "/netting/scopes/shop/batch", batch)["results"]
    return [(result["session"], result["seq"]) for result in results]


def move(binary: Path, node: Node) -> None:
    command = [str(binary), "--move-from", "firedrill.db"]
    with subprocess.Popen(command, cwd=node.folder, env=node.environment(), stderr=subprocess.PIPE) as interrupted:
        assert interrupted.stderr is not None
        require(any(b"movements" in line for line in interrupted.stderr), "the log does not name the movements")
        interrupted.kill()

    measure(binary, node, *command[1:])


def measure(binary: Path, node: Node, flag: str, *values: str) -> None:
    """Runs a command, which has to succeed within the memory limit."""
    began = time.monotonic()
    with subprocess.Popen([binary, flag, *values], cwd=node.folder, env=node.environment()) as process:
        _, status, usage = os.wait4(process.pid, 0)

    peak_mb = usage.ru_maxrss * 1024 / 1e6
    print(f"{flag}: {time.monotonic() - began:.0f} s, at most {peak_mb:.0f} MB", flush=True)
    require(status == 0, f"{flag} has failed")
    require(peak_mb < MEMORY_MB_MAX, f"{flag} needs more than {MEMORY_MB_MAX} MB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("firedrilld", type=Path)
    parser.add_argument("--folder", type=Path, required=True, help="for the node's log and files")
    parser.add_argument("--batches", type=int, default=1_000, help=f"of {BATCH} movements each; at least 10")
    args = parser.parse_args()

    binary = args.firedrilld.resolve()
    folder = args.folder.resolve() / "move"
    shutil.rmtree(folder, ignore_errors=True)
    node = Node("a", folder)
    node.settings |= {"store.url": "sqlite:firedrill.db", "netting.enabled": "true", "netting.nodes": "a"}

    with killed_at_exit([node]):
        node.start(binary)
        first = record(node, 0)
        for batch in range(1, args.batches):
            record(node, batch * BATCH)
        node.stop()

        node.start(binary)
        balances = node.get("/netting/balances")
        measure(binary, node, "--backup", "backup.db")
        node.stop()

        url = node.settings["store.url"] = new_database("moved")
        move(binary, node)

        node.start(binary)
        require(node.get("/netting/balances") == balances, "the balances differ")
        require(record(node, 0) == first, "a key counts again")
        require(int(sql(url, "SELECT count(*) FROM movements;")) == args.batches * BATCH, "movements are missing")
        measure(binary, node, "--verify")
        node.stop()
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
