"""Real nodes beside a real service on the crate autumn-web, which speaks our wire format but never folds counters.

    python3 tests/live/beside_autumn.py --node FIREDRILLD --peer AUTUMN_PEER --folder target/autumn

The service is the package in `autumn/`. In both scenarios a total is a lower bound at every reading, never falls, and ends exact.
"""

import argparse
import shutil
import signal
import sys
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path

from nodes import Failure, Node, eventually, killed_at_exit, require, variables, wait_for_each_other

PUSH_MS = 200
SUSPICION_MS = 1000
# A silent member is a tombstone for ten suspicion timeouts, and remembered for as many again.
FORGOTTEN_AFTER_S = 23 * SUSPICION_MS / 1000
PEER = "autumn-peer"


class Service(Node):
    ready_path = "/members"

    def learn_token(self, binary: Path) -> None:
        """The service has no tokens."""

    def environment(self) -> dict[str, str]:
        return variables("AUTUMN", {**self.settings, "server.host": "127.0.0.1", "server.port": str(self.port)})


class Cluster:
    """Two nodes of ours and the service, with the true totals."""

    def __init__(self, firedrilld: Path, folder: Path) -> None:
        self.firedrilld = firedrilld
        self.ours = [Node("a", folder), Node("b", folder)]
        self.peer = Service(PEER, folder)
        self.nodes = [*self.ours, self.peer]
        for node in self.nodes:
            node.settings["cluster.push_interval_ms"] = str(PUSH_MS)
            node.settings["cluster.suspicion_timeout_ms"] = str(SUSPICION_MS)
            node.settings["cluster.seed_peers"] = ",".join(peer.gossip for peer in self.nodes if peer is not node)
        self.totals: Counter[str] = Counter()
        self.highest: Counter[tuple[str, int, str]] = Counter()

    def count(self, node: Node, name: str, by: int) -> None:
        node.call("POST", f"/counters/{name}?by={by}")
        self.totals[name] += by

    def read(self, node: Node, name: str) -> int:
        value: int = node.get(f"/counters/{name}")["value"]
        require(value <= self.totals[name], f"{node.name} reads {value} for {name}, which is {self.totals[name]}")
        before = self.highest[node.name, node.boots, name]
        require(value >= before, f"{name} falls from {before} to {value} on {node.name}")
        self.highest[node.name, node.boots, name] = value
        return value

    def inexact(self, nodes: list[Node], names: list[str] | None = None) -> str | None:
        behind = [
            f"{node.name} reads {value} for {name}, which is {self.totals[name]}"
            for node in nodes
            for name in names or list(self.totals)
            if (value := self.read(node, name)) != self.totals[name]
        ]
        return behind[0] if behind else None

    def watch(self, nodes: list[Node], seconds: float) -> None:
        """Totals become exact, and stay so."""
        eventually(lambda: self.inexact(nodes))
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            self.inexact(nodes)
            time.sleep(0.25)

    def restart(self, node: Node) -> None:
        node.stop()
        node.start(self.firedrilld)


def held(cluster: Cluster) -> None:
    """The service is held until ours have forgotten it, and returns with the cells of their earlier boots."""
    for node in cluster.nodes:
        cluster.count(node, "sightings", 10)
    cluster.watch(cluster.nodes, 0)
    for node in cluster.ours:
        cluster.restart(node)
        cluster.count(node, "sightings", 10)
        cluster.watch(cluster.nodes, 0)
    cluster.peer.send(signal.SIGSTOP)
    cluster.watch(cluster.ours, FORGOTTEN_AFTER_S + 5)
    require(all(PEER not in node.members() for node in cluster.ours), "the service was never missed")
    cluster.peer.send(signal.SIGCONT)
    wait_for_each_other(cluster.nodes)
    cluster.watch(cluster.nodes, 5)
    for node in cluster.ours:
        cluster.restart(node)
        cluster.watch(cluster.nodes, 3)


def deploys(cluster: Cluster) -> None:
    """Every deploy adds a cell to each of 40 counters, until the document is too large for the service to send."""
    names = [f"counter-{number:02}" for number in range(40)]
    warned_at = None
    for deploy in range(1, 51):
        for node in cluster.ours:
            cluster.restart(node)
            for name in names:
                cluster.count(node, name, 1)
            eventually(lambda: cluster.inexact(cluster.ours, [names[0], names[-1]]))
        cluster.inexact(cluster.nodes)
        is_member = all(PEER in node.members() for node in cluster.ours)
        if warned_at is None and is_member and any(warns(node) for node in cluster.ours):
            warned_at = deploy
    # Long enough for ours to forget a service that has fallen silent. They keep sending to it, as it is a seed.
    cluster.watch(cluster.nodes, FORGOTTEN_AFTER_S + 5)
    for node in cluster.ours:
        cluster.restart(node)
        cluster.watch(cluster.nodes, 3)
    require(warned_at is not None, "no metric and log line named the service while it was still a member")
    print(f"  the first warning came at deploy {warned_at}")


def warns(node: Node) -> bool:
    has_metric = node.metrics().get(f'firedrill_cluster_folds_blocked{{peer="{PEER}"}}') == 1
    return has_metric and any("WARN" in line and PEER in line and "fold" in line for line in node.log().splitlines())


SCENARIOS: dict[str, Callable[[Cluster], None]] = {"held": held, "deploys": deploys}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--node", type=Path, required=True, help="firedrilld")
    parser.add_argument("--peer", type=Path, required=True, help="the service")
    parser.add_argument("--folder", type=Path, required=True, help="for the logs")
    parser.add_argument("--only", choices=list(SCENARIOS), help="play one scenario")
    args = parser.parse_args()
    failed = False
    for name in [args.only] if args.only else list(SCENARIOS):
        folder = args.folder.resolve() / name
        shutil.rmtree(folder, ignore_errors=True)
        cluster = Cluster(args.node.resolve(), folder)
        try:
            with killed_at_exit(cluster.nodes):
                cluster.peer.start(args.peer.resolve())
                for node in cluster.ours:
                    node.start(cluster.firedrilld)
                wait_for_each_other(cluster.nodes)
                SCENARIOS[name](cluster)
            print(f"{name}: every total was right", flush=True)
        except Failure as failure:
            print(f"{name} FAILED: {failure}\nthe logs are in {folder}", file=sys.stderr)
            failed = True
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
