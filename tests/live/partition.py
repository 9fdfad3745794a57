"""Cuts off one of three real nodes under load, and measures how long scopes are unavailable behind HAProxy.

    unshare --net sh -c 'ip link set lo up && .ci/postgres python3 tests/live/partition.py FIREDRILLD --folder target/partition'

The kernel drops the packets, so this needs root and a network namespace of its own. The callers know only the balancer, which follows
/health/commit. Afterwards, overload and half-done rollouts have to leave the list alone, and the ledger has to agree with the callers' books.
"""

import argparse
import asyncio
import json
import resource
import shutil
import socket
import subprocess
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from callers import SCOPES, Payment
from nodes import CLUSTER_SECRET, Node, eventually, killed_at_exit, legs, new_database, require
from takeover import (
    FAILURE_GAP_S,
    RESTART_GAP_S,
    SETTINGS,
    ScopeCaller,
    finish,
    gaps_below,
    require_steady_list,
    restart,
    takeover_of,
    wait_until_listed,
)
from tls_speed import turn_tls_on

CALL_TIMEOUT_S = 5.0
FIRST_GROUP = 61_000
# More than a node accepts at once.
FLOOD_CONNECTIONS = 1_500
HAPROXY = """
defaults
    mode http
    timeout connect 1s
    timeout client 30s
    timeout server 35s
    option redispatch 1
listen payments
    bind 127.0.0.1:{port}
    option httpchk GET /health/commit
    default-server check inter 1s fall 2 rise 2 on-marked-down shutdown-sessions
"""

# The packets that one process sends to one port.
Way = tuple[Node, int]


class BalancedCaller(ScopeCaller):
    def __init__(self, nodes: list[Node], scope: str, balancer: Node) -> None:
        self.balancer = balancer
        super().__init__(nodes, scope)

    def send(self, payment: Payment) -> tuple[int, Any]:
        response = self.balancer.request("POST", payment.path, payment.body, CALL_TIMEOUT_S)
        if response.status == 200:
            return 200, response.json()
        require(response.status in (0, 421, 502, 503, 504), f"the balancer answers {payment} with {response}")
        return 0, response


def start_balancer(balancer: Node, nodes: list[Node]) -> None:
    servers = "".join(f"    server {node.name} 127.0.0.1:{node.port}\n" for node in nodes)
    (balancer.folder / "haproxy.cfg").write_text(HAPROXY.format(port=balancer.port) + servers)

    haproxy = shutil.which("haproxy")
    if haproxy is None:
        raise SystemExit("haproxy is not on the PATH: install the package haproxy")
    balancer.flags = ["-db", "-f", "haproxy.cfg"]
    balancer.token = nodes[0].token
    balancer.start(Path(haproxy))


def iptables(command: str) -> None:
    subprocess.run(["iptables", *command.split()], check=True)


def ways(senders: list[Node], receivers: list[Node]) -> list[Way]:
    ports = [port for node in receivers for port in (node.port, int(node.gossip.rsplit(":")[1]))]
    return [(sender, port) for sender in senders for port in ports]


@contextmanager
def dropping(cut: list[Way]) -> Iterator[None]:
    # A packet is dropped on arrival, because TCP would notice a drop at the sender.
    for sender, port in cut:
        iptables(f"-t mangle -A OUTPUT -p tcp --dport {port} -m owner --gid-owner {sender.group} -j MARK --set-mark 1")
    iptables("-A INPUT -m mark --mark 1 -j DROP")
    try:
        yield
    finally:
        iptables("-F INPUT")
        iptables("-t mangle -F OUTPUT")


def cut_off(nodes: list[Node], balancer: Node, callers: list[ScopeCaller]) -> None:
    a, b, c = nodes
    cases = [
        ("both directions", c, ways([a, b], [c]) + ways([c], [a, b])),
        ("both directions, and from the balancer", a, ways([b, c, balancer], [a]) + ways([a], [b, c])),
        ("inbound only", b, ways([a, c], [b])),
        ("inbound only, and from the balancer", c, ways([a, b, balancer], [c])),
        ("only the port of the API", a, [(b, a.port), (c, a.port)]),
    ]

    for what, victim, cut in cases:
        others = [node for node in nodes if node is not victim]
        with dropping(cut), gaps_below(FAILURE_GAP_S, f"{victim.name} is cut off, {what}", callers):
            wait_until_listed(others)
            require_steady_list(others)
            probe = victim.request("GET", "/health/commit")
            require(probe.status == 503, f"{victim.name} still asks for calls: {probe}")

        with gaps_below(RESTART_GAP_S, "its return", callers):
            wait_until_listed(nodes)


def cut_one_link(nodes: list[Node]) -> None:
    a, _, c = nodes
    with dropping(ways([a], [c]) + ways([c], [a])):
        require_steady_list(nodes)
        require(takeover_of(a)["unreachable"] == ["c"], f"a does not report the split: {takeover_of(a)}")

    eventually(lambda: "a still reports the split" if takeover_of(a)["unreachable"] else None)
    print("one cut link removes nobody")


async def flood(node: Node) -> Counter[str]:
    """Counts the answers. The payer has no money, so the books stay as they are."""
    answers: Counter[str] = Counter()
    end = time.monotonic() + FAILURE_GAP_S

    async def call(number: int) -> None:
        body = json.dumps({"key": f"flood-{number}", "legs": legs("wallet:empty", "wallet:other", 1)})
        token = f"authorization: Bearer {node.token}"
        headers = f"host: 127.0.0.1\r\n{token}\r\nconnection: close\r\ncontent-length: {len(body)}"
        while time.monotonic() < end:
            try:
                # The event loop would open all connections before it writes to any, and the node closes silent ones.
                connection = socket.create_connection(("127.0.0.1", node.port))
                connection.sendall(f"POST /netting/transfers HTTP/1.1\r\n{headers}\r\n\r\n{body}".encode())
                reader, writer = await asyncio.open_connection(sock=connection)
                answers["busy" if b"SERVER.BUSY" in await reader.read() else "other"] += 1
                writer.close()
            except OSError:
                answers["broken"] += 1

    await asyncio.gather(*(call(number) for number in range(FLOOD_CONNECTIONS)))
    return answers


def overload(nodes: list[Node]) -> None:
    version = takeover_of(nodes[0])["version"]
    answers = asyncio.run(flood(nodes[2]))

    require(answers["busy"] > 0, f"the flood did not overload the node: {answers}")
    require(takeover_of(nodes[0])["version"] == version, f"overload changed the list: {takeover_of(nodes[0])}")
    print(f"overload removes nobody: {dict(answers)}")


def stop_halfway(nodes: list[Node], binary: Path) -> None:
    """Takes the first step of each documented rollout on one node only."""
    node = nodes[2]
    (node.folder / "secrets").write_text(f"{CLUSTER_SECRET}\nthe-next-secret-of-the-cluster\n")
    del node.settings["cluster.secret"]
    node.settings |= {"cluster.secrets_file": "secrets", "server.payment_tokens": "a-token-of-only-one-node"}

    for what in ("a new secret and new tokens", "TLS"):
        if what == "TLS":
            turn_tls_on(node)
            node.settings["server.tls_ca_file"] = "node.crt"
        restart(node, binary)

        eventually(lambda: None if node.name in takeover_of(nodes[0])["nodes"] else f"{node.name} is not listed")
        require_steady_list(nodes)
        print(f"{what} on one node: it returns and stays")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("firedrilld", type=Path)
    parser.add_argument("--folder", type=Path, required=True, help="for the logs")
    args = parser.parse_args()
    binary = args.firedrilld.resolve()

    # A new network namespace has no routes.
    if Path("/proc/net/route").read_text().splitlines()[1:]:
        raise SystemExit("this script changes the firewall: run it under `unshare --net`, as --help shows")
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))

    folder = args.folder.resolve() / "nodes"
    shutil.rmtree(folder, ignore_errors=True)
    *nodes, balancer = processes = [Node(name, folder) for name in ("a", "b", "c", "balancer")]
    for group, process in enumerate(processes, FIRST_GROUP):
        process.group = group
    shared = {
        "store.url": new_database("partition"),
        "cluster.seed_peers": ",".join(node.gossip for node in nodes),
        "netting.takeover_after_ms": "5000",
    }

    with killed_at_exit(processes):
        for node in nodes:
            node.settings |= SETTINGS | shared
            node.flags = ["--forward"]
            node.start(binary)
        wait_until_listed(nodes)
        start_balancer(balancer, nodes)

        callers: list[ScopeCaller] = [BalancedCaller(nodes, scope, balancer) for scope in SCOPES]
        for caller in callers:
            caller.start()

        cut_off(nodes, balancer, callers)
        cut_one_link(nodes)
        overload(nodes)
        finish(callers)
        stop_halfway(nodes, binary)


if __name__ == "__main__":
    main()
