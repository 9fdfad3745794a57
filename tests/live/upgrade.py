"""A rolling upgrade of three real nodes under load, as docs/cluster/operate.md describes it.

    .ci/postgres python3 tests/live/upgrade.py --old OLD --new NEW --store postgres --folder target/upgrade

Each round starts with empty stores and the old binary. It upgrades the nodes one after the other, in another order every
time, and compares the nodes with the callers' records; then again after a rolling restart of the new binary.

On PostgreSQL the nodes share a ledger. An SQLite file has one writer, so there each node nets alone, with callers of its own.
"""

import argparse
import itertools
import shutil
import sys
import time
from decimal import Decimal
from pathlib import Path

from callers import Auditing, Caller, Counting, Paying
from nodes import (
    STORE_SECRET,
    Failure,
    Node,
    eventually,
    has_setting,
    killed_at_exit,
    new_database,
    require,
    wait_for_each_other,
)

# How long each mix of versions is under load: several sessions, sweeps and windows.
DWELL_S = 3.0
ORDERS = list(itertools.permutations(range(3)))
NETTING = {
    "netting.enabled": "true",
    "netting.epoch_max_age_ms": "1000",
    "netting.sweep.settle_older_than_ms": "4000",
    "netting.sweep.every_ms": "1000",
}
ISSUANCE = {
    "issuance.enabled": "true",
    "issuance.issuer": "a",
    "issuance.silence_z": "12",
    "issuance.pull_z": "2",
    "issuance.check_z": "2",
    "issuance.boot_grace_z": "4",
}
CREDIT = {"netting.credit.account": "wallet:treasury", "netting.credit.currency": "ZEQ"}


def configure(nodes: list[Node], old: Path, store: str, number: int) -> list[list[Node]]:
    """Gives the nodes everything that the old binary can do. Returns the nodes of each ledger."""
    ledgers = [nodes] if store == "postgres" else [[node] for node in nodes]
    url = new_database("upgrade") if store == "postgres" else "sqlite:firedrill.db"
    credits = has_setting(old, "netting.credit.account")
    # Issuance rows came to PostgreSQL together with credits: 0.1.0 cannot issue there.
    issues = store == "sqlite" or credits
    for ledger in ledgers:
        for node in ledger:
            node.settings |= NETTING | (ISSUANCE if issues else {}) | (CREDIT if credits else {})
            node.settings["cluster.seed_peers"] = ",".join(peer.gossip for peer in nodes if peer is not node)
            node.settings["netting.nodes"] = ",".join(f"{peer.name}=127.0.0.1:{peer.port}" for peer in ledger)
            node.settings["store.url"] = url
            if number % 2 == 1 and has_setting(old, "store.secret"):
                node.settings["store.secret"] = STORE_SECRET
    return ledgers


def wait_for_progress(callers: list[Caller]) -> None:
    """Keeps the load on until every caller has been served again."""
    before = [caller.progress() for caller in callers]
    time.sleep(DWELL_S)

    def problem() -> str | None:
        for caller, count in zip(callers, before, strict=True):
            caller.check()
            if caller.progress() == count:
                return f"{type(caller).__name__} is not served"
        return None

    eventually(problem)


def verify_credits(node: Node) -> None:
    held = node.get("/netting/balances?account=wallet:treasury")["balances"].get("wallet:treasury", {})
    credited = held.get("ZEQ", {}).get("minor", 0)
    issued = Decimal(node.get("/audit")["supply"]) * 100
    require(credited <= issued, f"{node.name} has credited {credited} minor units, but only {issued} were issued")


def play(old: Path, new: Path, store: str, folder: Path, number: int) -> str:
    """One round. Returns what the callers were acknowledged."""
    nodes = [Node(name, folder) for name in "abc"]
    ledgers = configure(nodes, old, store, number)
    with killed_at_exit(nodes):
        for node in nodes:
            node.start(old)
        wait_for_each_other(nodes)
        callers: list[Caller] = [Counting(nodes, f"counting {number}")]
        callers += [Paying(ledger, f"paying {number}", node.name) for ledger in ledgers for node in ledger]
        if "issuance.enabled" in nodes[0].settings:
            callers.append(Auditing(nodes, f"auditing {number}"))
        for caller in callers:
            caller.start()
        try:
            wait_for_progress(callers)
            for index in ORDERS[(number - 1) % len(ORDERS)]:
                nodes[index].check(new)
                nodes[index].stop()
                nodes[index].start(new)
                wait_for_progress(callers)
        finally:
            for caller in callers:
                caller.stop()
        for caller in callers:
            caller.check()
            caller.verify()
        # A start checks the whole store, with whatever the old nodes wrote last.
        for node in nodes:
            require(node.stop() == 0, f"{node.name} did not stop cleanly:\n{node.log()[-2000:]}")
            node.start(new)
        for caller in callers:
            caller.verify()
        if CREDIT.items() <= nodes[0].settings.items():
            for node in nodes:
                verify_credits(node)
    for log in folder.glob("*/boot-*.log"):
        require("deadlock" not in log.read_text(errors="replace"), f"{log} reports a deadlock")
    return ", ".join(f"{type(caller).__name__.lower()} {caller.progress()}" for caller in callers)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--old", type=Path, required=True, help="firedrilld of a release")
    parser.add_argument("--new", type=Path, required=True, help="firedrilld to upgrade to")
    parser.add_argument("--store", choices=["sqlite", "postgres"], required=True)
    parser.add_argument("--folder", type=Path, required=True, help="for the logs and files of each round")
    parser.add_argument("--rounds", type=int, default=5)
    args = parser.parse_args()
    if args.rounds < 1:
        parser.error("--rounds has to be at least 1")
    for number in range(1, args.rounds + 1):
        folder, began = args.folder.resolve() / f"round-{number}", time.monotonic()
        shutil.rmtree(folder, ignore_errors=True)
        try:
            served = play(args.old.resolve(), args.new.resolve(), args.store, folder, number)
        except Failure as failure:
            print(f"round {number} FAILED: {failure}\nthe logs are in {folder}", file=sys.stderr)
            return 1
        print(f"round {number} agrees after {time.monotonic() - began:.0f} s: {served}", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
