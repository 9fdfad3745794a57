"""Issuance continues through a rolling upgrade from 0.1.6 with settings that name neither `failover` nor `fencing`.

    python3 tests/live/default_upgrade.py --old OLD --new NEW --folder target/default-upgrade

The two releases give those keys different defaults. Each round upgrades three nodes, with or without an electorate, and for one
first holder of the lease and one order. No window may be lost or sealed twice, and the new defaults have to apply afterwards.

`silence_z` is long, so a round cannot pass by a failover: one row covers at most 8 windows, and the rest would be missing.
"""

import argparse
import itertools
import shutil
import sys
import time
from dataclasses import dataclass
from pathlib import Path

from nodes import Failure, Node, eventually, killed_at_exit, require, wait_for_each_other

ISSUANCE = {
    "issuance.enabled": "true",
    "issuance.issuer": "a",
    "issuance.boot_grace_z": "8",
    "issuance.pull_z": "4",
    "store.url": "sqlite:firedrill.db",
}


@dataclass(frozen=True)
class Round:
    has_electorate: bool
    holder: str
    order: str
    # A node that returns within 700 ms keeps its lease.
    down_s: float

    def __str__(self) -> str:
        kind = "electorate" if self.has_electorate else "plain"
        return f"{kind}-holder-{self.holder}-order-{self.order}-down-{self.down_s}"


def rounds() -> list[Round]:
    orders = ["".join(order) for order in itertools.permutations("abc")]
    return [Round(*choice) for choice in itertools.product([False, True], "abc", orders, [0.0, 2.0])]


def wait_for_rows(nodes: list[Node]) -> None:
    """Waits until every node has a row that was sealed after this call."""
    before = max(node.get("/lease")["tip"] or 0 for node in nodes)

    def problem() -> str | None:
        leases = {node.name: node.get("/lease") for node in nodes}
        has_new_rows = all((lease["tip"] or 0) > before + 1 for lease in leases.values())
        return None if has_new_rows else f"issuance stands still: {leases}"

    eventually(problem)


def issuers(nodes: list[Node]) -> list[str]:
    return [node.name for node in nodes if node.get("/lease")["role"] == "issuer"]


def move_lease(nodes: list[Node], holder: str, binary: Path) -> None:
    """Stops every node that ranks before the holder, until that has the lease."""
    ahead = [node for node in nodes if node.name < holder]
    rest = [node for node in nodes if node not in ahead]
    for node in ahead:
        node.stop()
    eventually(lambda: None if issuers(rest) == [holder] else f"{holder} has not taken over")
    wait_for_rows(rest)

    for node in ahead:
        node.start(binary)
    wait_for_rows(nodes)


def verify(nodes: list[Node], plan: Round, first_window: int) -> None:
    (issuer,) = issuers(nodes)
    require(plan.has_electorate or issuer == "a", f"{issuer} issues instead of the configured issuer")

    for node in nodes:
        lease = node.get("/lease")
        require(lease["lease"]["holder"] == issuer, f"{issuer} issues, but {node.name} has {lease}")
        is_fenced = lease["fenced_at"] is not None
        require(is_fenced == (plan.has_electorate and node.name == issuer), f"{node.name} has {lease}")

        before, after = node.get(f"/audit?window={first_window}"), node.get("/audit")
        for figure in ["under_issued", "overlap", "rows_below_tip"]:
            require(after[figure] == before[figure], f"{figure} has changed on {node.name}: {before}, then {after}")
        require(after["superseded"] == 0, f"two nodes have sealed a window: {after}")


def play(plan: Round, old: Path, new: Path, folder: Path) -> None:
    nodes = [Node(name, folder) for name in "abc"]
    for node in nodes:
        node.settings |= ISSUANCE | ({"issuance.eligible": "a,b,c"} if plan.has_electorate else {})
        node.settings["cluster.seed_peers"] = ",".join(peer.gossip for peer in nodes if peer is not node)

    with killed_at_exit(nodes):
        for node in nodes:
            node.spawn(old)
        for node in nodes:
            node.wait_ready()
        wait_for_each_other(nodes)
        wait_for_rows(nodes)
        move_lease(nodes, plan.holder, old)

        first_window = min(node.get("/lease")["tip"] for node in nodes)
        for node in sorted(nodes, key=lambda node: plan.order.index(node.name)):
            node.run(new, "--check")
            node.stop()
            time.sleep(plan.down_s)
            node.start(new)
            wait_for_rows(nodes)
        verify(nodes, plan, first_window)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--old", type=Path, required=True, help="firedrilld of release 0.1.6")
    parser.add_argument("--new", type=Path, required=True, help="firedrilld to upgrade to")
    parser.add_argument("--folder", type=Path, required=True, help="for the logs and files of each round")
    parser.add_argument("--first", type=int, default=0, help="the number of the first round, of 72")
    parser.add_argument("--step", type=int, default=7, help="plays every n-th round")
    args = parser.parse_args()

    for plan in rounds()[args.first :: args.step]:
        folder = args.folder.resolve() / str(plan)
        shutil.rmtree(folder, ignore_errors=True)
        try:
            play(plan, args.old.resolve(), args.new.resolve(), folder)
        except Failure as failure:
            print(f"{plan} FAILED: {failure}\nthe logs are in {folder}", file=sys.stderr)
            return 1
        print(f"{plan} passed", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
