"""Measures how long scopes are unavailable when one of three real nodes dies, freezes or restarts under load.

    .ci/postgres python3 tests/live/takeover.py FIREDRILLD --folder target/takeover

Each scope has a caller that sends to a random node, follows one 421, and repeats a payment under its key until it is acknowledged.
In the end, the ledger has to agree with the callers' books. The limits are in real time, so leave one core free.
"""

import argparse
import itertools
import shutil
import signal
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from callers import SCOPES, Paying, Payment
from nodes import Node, eventually, has_setting, killed_at_exit, new_database, require

FAILURE_GAP_S = 15.0
RESTART_GAP_S = 2.0
CALL_TIMEOUT_S = 1.0
SETTINGS = {
    "netting.enabled": "true",
    "netting.nodes": "a,b,c",
    "netting.epoch_max_age_ms": "15000",
    # Longer than any allowed gap, so that no sweep can hide a slow take-over.
    "netting.sweep.settle_older_than_ms": "30000",
}


class ScopeCaller(Paying):
    """Pays in one scope, one payment at a time, and notes when each is acknowledged."""

    def __init__(self, nodes: list[Node], scope: str) -> None:
        super().__init__(nodes, "take-over", scope)
        self.scope = scope
        self.acknowledged_at = [time.monotonic()]

    def step(self) -> None:
        payer, payee = self.random.sample(self.wallets, 2)
        new = Payment(f"pay-{len(self.answered)}", self.scope, payer, payee, self.random.randint(1, 999))

        self.attempt(self.pending.popleft() if self.pending else new)
        if not self.pending:
            self.acknowledged_at.append(time.monotonic())

    def send(self, payment: Payment) -> tuple[int, Any]:
        node = self.random.choice(self.nodes)
        response = node.request("POST", payment.path, payment.body, CALL_TIMEOUT_S)
        if response.status == 421:
            (node,) = (node for node in self.nodes if node.name == response.json()["owner"])
            response = node.request("POST", payment.path, payment.body, CALL_TIMEOUT_S)

        if response.status == 200:
            return 200, response.json()
        require(response.status in (0, 421, 503), f"{node.name} answers {payment} with {response}")
        return 0, response

    def longest_gap_s(self, since: float) -> float:
        now = time.monotonic()

        def problem() -> str | None:
            self.check()
            return None if self.acknowledged_at[-1] > now else f"{self.scope} takes no payments"

        eventually(problem)
        return max(end - start for start, end in itertools.pairwise(self.acknowledged_at) if end > since)


def takeover_of(node: Node) -> Any:
    return node.get("/health")["components"]["netting:takeover"]["details"]


def wait_until_listed(nodes: list[Node]) -> None:
    def problem() -> str | None:
        lists = [takeover_of(node)["nodes"] for node in nodes]
        return None if lists == [[node.name for node in nodes]] * len(nodes) else f"the node lists are {lists}"

    eventually(problem)


@contextmanager
def gaps_below(limit_s: float, what: str, callers: list[ScopeCaller]) -> Iterator[None]:
    began = time.monotonic()
    yield

    gap_s = max(caller.longest_gap_s(began) for caller in callers)
    print(f"{what}: the longest gap in any scope is {gap_s:.2f} s", flush=True)
    require(gap_s <= limit_s, f"that is more than {limit_s:.0f} s")


def restart(node: Node, binary: Path) -> None:
    require(node.stop() == 0, f"{node.name} did not stop cleanly:\n{node.log()[-2000:]}")
    node.start(binary)


def turn_on(nodes: list[Node], binary: Path) -> None:
    for node in nodes:
        node.settings["netting.takeover_after_ms"] = "5000"
        restart(node, binary)
        time.sleep(2)
        require(node is nodes[-1] or takeover_of(node)["version"] is None, "take-over began beside a node without it")
    wait_until_listed(nodes)


def upgrade(nodes: list[Node], binary: Path, callers: list[ScopeCaller]) -> None:
    """Replaces a release with take-over node by node. Each mix runs for longer than the timeout."""
    for node in nodes:
        with gaps_below(RESTART_GAP_S, f"the upgrade of {node.name}", callers):
            restart(node, binary)
            wait_until_listed(nodes)
            require_steady_list(nodes)


def require_steady_list(nodes: list[Node]) -> None:
    version = takeover_of(nodes[0])["version"]
    time.sleep(FAILURE_GAP_S)

    after = takeover_of(nodes[0])
    require(after["version"] == version, f"the node list was at version {version}, and is now {after}")


def finish(callers: list[ScopeCaller]) -> None:
    for caller in callers:
        caller.stop()
        caller.check()
        caller.drain()
    for caller in callers:
        caller.verify()
    print(f"every balance is exact after {sum(caller.progress() for caller in callers)} payments")


def strike(nodes: list[Node], binary: Path, callers: list[ScopeCaller]) -> None:
    with gaps_below(FAILURE_GAP_S, "SIGKILL", callers):
        nodes[0].kill()
        wait_until_listed(nodes[1:])

    with gaps_below(RESTART_GAP_S, "its return", callers):
        nodes[0].start(binary)
        wait_until_listed(nodes)

    with gaps_below(FAILURE_GAP_S, "SIGSTOP", callers):
        nodes[2].send(signal.SIGSTOP)
        wait_until_listed(nodes[:2])
        nodes[2].send(signal.SIGCONT)
        wait_until_listed(nodes)

    with gaps_below(RESTART_GAP_S, "a rolling restart without pauses", callers):
        for node in nodes:
            restart(node, binary)
        wait_until_listed(nodes)

    with gaps_below(RESTART_GAP_S, "a rolling restart, with each node down for 4 s", callers):
        for node in nodes:
            node.stop()
            time.sleep(4)
            node.start(binary)
        wait_until_listed(nodes)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("firedrilld", type=Path)
    parser.add_argument("--old", type=Path, help="a release on which the cluster starts, with take-over if it has that")
    parser.add_argument("--folder", type=Path, required=True, help="for the logs")
    args = parser.parse_args()
    binary = args.firedrilld.resolve()

    folder = args.folder.resolve() / "nodes"
    shutil.rmtree(folder, ignore_errors=True)
    nodes = [Node(name, folder) for name in "abc"]
    shared = {"store.url": new_database("takeover"), "cluster.seed_peers": ",".join(node.gossip for node in nodes)}

    with killed_at_exit(nodes):
        for node in nodes:
            node.settings |= SETTINGS | shared
            node.start((args.old or binary).resolve())
            node.learn_token(binary)

        callers = [ScopeCaller(nodes, scope) for scope in SCOPES]
        for caller in callers:
            caller.start()

        if args.old and has_setting(args.old.resolve(), "netting.takeover_after_ms"):
            turn_on(nodes, args.old.resolve())
            upgrade(nodes, binary, callers)
        else:
            turn_on(nodes, binary)
        strike(nodes, binary, callers)
        finish(callers)


if __name__ == "__main__":
    main()
