"""A rolling upgrade of three real nodes under load, as docs/cluster/operate.md and CHANGELOG.md describe it.

    .ci/postgres python3 tests/live/upgrade.py --old OLD --new NEW --store postgres --folder target/upgrade

Each round starts with empty stores and the old binary. It upgrades the nodes one after the other, in another order every
time, and compares the nodes with the callers' records; then again after a rolling restart of the new binary.

On PostgreSQL the nodes share a ledger. An SQLite file has one writer, so there only the first node nets.

No node has a token or a state folder configured. With `--minimal`, the timers, the sweep and failover keep their defaults too.
"""

import argparse
import itertools
import shutil
import sys
import time
from dataclasses import dataclass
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
NETTING_TIMERS = {
    "netting.epoch_max_age_ms": "1000",
    "netting.sweep.settle_older_than_ms": "4000",
    "netting.sweep.every_ms": "1000",
}
ISSUANCE = {"issuance.enabled": "true", "issuance.issuer": "a"}
ISSUANCE_FAILOVER = {
    "issuance.failover": "true",
    "issuance.silence_z": "12",
    "issuance.pull_z": "2",
    "issuance.check_z": "2",
    "issuance.boot_grace_z": "4",
}
CREDIT = {"netting.credit.account": "wallet:treasury", "netting.credit.currency": "ZEQ"}


@dataclass(frozen=True)
class Run:
    old: Path
    new: Path
    store: str
    is_minimal: bool


def configure(nodes: list[Node], run: Run, number: int) -> list[Node]:
    """Gives the nodes everything that the old binary can do. Returns the nodes that have the ledger."""
    ledger = nodes if run.store == "postgres" else nodes[:1]
    url = new_database("upgrade") if run.store == "postgres" else None
    credits = has_setting(run.old, "netting.credit.account")
    # Issuance rows came to PostgreSQL together with credits: 0.1.0 cannot issue there.
    issues = run.store == "sqlite" or credits

    for node in nodes:
        node.settings["cluster.seed_peers"] = ",".join(peer.gossip for peer in nodes if peer is not node)
        if url:
            node.settings["store.url"] = url
        if issues:
            node.settings |= ISSUANCE | ({} if run.is_minimal else ISSUANCE_FAILOVER)
        if number % 2 == 1 and not run.is_minimal and has_setting(run.old, "store.secret"):
            node.settings["store.secret"] = STORE_SECRET

    for node in ledger:
        node.settings["netting.enabled"] = "true"
        node.settings["netting.nodes"] = ",".join(f"{peer.name}=127.0.0.1:{peer.port}" for peer in ledger)
        node.settings |= (CREDIT if credits else {}) | ({} if run.is_minimal else NETTING_TIMERS)
    return ledger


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


def play(run: Run, folder: Path, number: int) -> str:
    """One round. Returns what the callers were acknowledged."""
    nodes = [Node(name, folder) for name in "abc"]
    ledger = configure(nodes, run, number)
    with killed_at_exit(nodes):
        for node in nodes:
            node.start(run.old)
            # Callers send the new version's token before the first node needs it. Old nodes ignore it.
            node.learn_token(run.new)
        wait_for_each_other(nodes)
        callers: list[Caller] = [Counting(nodes, f"counting {number}")]
        callers += [Paying(ledger, f"paying {number}", node.name) for node in nodes]
        if "issuance.enabled" in nodes[0].settings:
            callers.append(Auditing(nodes, f"auditing {number}"))
        for caller in callers:
            caller.start()
        try:
            wait_for_progress(callers)
            for index in ORDERS[(number - 1) % len(ORDERS)]:
                nodes[index].run(run.new, "--check")
                nodes[index].stop()
                nodes[index].start(run.new)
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
            node.start(run.new)
        for caller in callers:
            caller.verify()
        if CREDIT.items() <= nodes[0].settings.items():
            for node in ledger:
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
    parser.add_argument("--minimal", action="store_true", help="configure only the required keys")
    parser.add_argument("--rounds", type=int, default=5)
    args = parser.parse_args()
    if args.rounds < 1:
        parser.error("--rounds has to be at least 1")

    run = Run(args.old.resolve(), args.new.resolve(), args.store, args.minimal)
    for number in range(1, args.rounds + 1):
        folder, began = args.folder.resolve() / f"round-{number}", time.monotonic()
        shutil.rmtree(folder, ignore_errors=True)
        try:
            served = play(run, folder, number)
        except Failure as failure:
            print(f"round {number} FAILED: {failure}\nthe logs are in {folder}", file=sys.stderr)
            return 1
        print(f"round {number} agrees after {time.monotonic() - began:.0f} s: {served}", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
