"""Starts one node of a cluster under load on a copy of the ledger, and requires that every balance stays exact.

    .ci/postgres python3 tests/live/copies.py FIREDRILLD --folder target/copies

The node is a member or a new one, and hears its peers or nobody. The copy is a current dump, an older dump or a promoted base backup.
Callers also pay through that node, and keep their own books. In the end, those books have to agree with the original.
"""

import argparse
import itertools
import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import urlsplit

from callers import SCOPES, Paying, Payment
from nodes import CLUSTER_SECRET, Node, eventually, killed_at_exit, new_database, require
from takeover import SETTINGS, ScopeCaller, finish, wait_until_listed

COPIES = ("a current dump", "an older dump", "a promoted base backup")
# Twice as long as a node waits for peers that it does not hear.
STAY_S = 12.0
# PostgreSQL refuses to run as root.
NOBODY = 65534


def psql(url: str, statement: str) -> str:
    done = subprocess.run(["psql", "-XqAt", url, "-c", statement], check=True, capture_output=True, text=True)
    return done.stdout.strip()


def dump_of(url: str) -> str:
    copy = new_database("copies_dump")
    dump = subprocess.run(["pg_dump", url], check=True, capture_output=True).stdout
    subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", copy], input=dump, check=True, stdout=subprocess.DEVNULL)
    return copy


@contextmanager
def promoted_backup_of(url: str, port: int) -> Iterator[str]:
    programs = Path(psql(url, "SELECT setting FROM pg_config WHERE name = 'BINDIR'"))
    user = NOBODY if os.getuid() == 0 else None

    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o777)

        def run(program: str, *args: str) -> None:
            command = [str(programs / program), "-D", "data", *args]
            subprocess.run(command, cwd=folder, user=user, env={"HOME": folder}, check=True, stdout=subprocess.DEVNULL)

        run("pg_basebackup", "--dbname", url, "--no-sync", "--checkpoint=fast", "--write-recovery-conf")
        run("pg_ctl", "-l", "log", "-o", f"-h 127.0.0.1 -p {port} -k {folder}", "start")
        try:
            run("pg_ctl", "promote")
            parts = urlsplit(url)
            yield parts._replace(netloc=f"{parts.username}@127.0.0.1:{port}").geturl()
        finally:
            run("pg_ctl", "-m", "immediate", "stop")


@contextmanager
def copy_of(url: str, kind: str, member: Node | None, port: int) -> Iterator[str]:
    """Makes the copy, and stops the member. Only an older dump lacks transactions that the member has seen."""
    if kind == "an older dump":
        copy = dump_of(url)
        time.sleep(2)
    if member is not None:
        require(member.stop() == 0, f"{member.name} did not stop cleanly")

    if kind == "a promoted base backup":
        with promoted_backup_of(url, port) as promoted:
            yield promoted
    else:
        yield copy if kind == "an older dump" else dump_of(url)


def pay_through(node: Node, caller: Paying) -> int:
    """Sends transfers to this node for STAY_S. The caller books those that it takes, and repeats the others elsewhere."""
    others = caller.nodes
    caller.nodes = [node]
    end = time.monotonic() + STAY_S

    sent = 0
    while time.monotonic() < end:
        payer, payee = caller.random.sample(caller.wallets, 2)
        key = f"direct-{len(caller.answered) + len(caller.pending)}"
        caller.attempt(Payment(key, None, payer, payee, caller.random.randint(1, 999)))
        sent += 1
        time.sleep(0.5)

    caller.nodes = others
    return sent


def visit(node: Node, copy: str, hears: bool, binary: Path, caller: Paying) -> str:
    """Runs the node on the copy for a while, and returns what happened."""
    settings = dict(node.settings)
    node.settings["store.url"] = copy
    node.settings["cluster.secret"] = CLUSTER_SECRET if hears else "the-secret-of-another-cluster"
    node.spawn(binary)
    eventually(lambda: None if node.request("GET", "/health").status else f"{node.name} does not answer")

    answered = len(caller.answered)
    sent = pay_through(node, caller)
    faults = [series.split('"')[1] for series, value in node.metrics().items() if "store_fault{" in series and value]
    node.stop()

    node.settings = settings
    require(len(caller.answered) == answered, f"{node.name} has taken transfers on the copy:\n{node.log()[-2000:]}")
    return f"it refused {sent} transfers, and reports {faults}"


def configure(node: Node, nodes: list[Node], url: str) -> None:
    node.settings |= SETTINGS | {
        "store.url": url,
        "cluster.seed_peers": ",".join(peer.gossip for peer in nodes),
        "netting.takeover_after_ms": "5000",
    }


def play(binary: Path, folder: Path) -> None:
    shutil.rmtree(folder, ignore_errors=True)
    url = new_database("copies")
    nodes = [Node(name, folder) for name in "abc"]
    spare_port = Node("spare", folder).port
    processes = list(nodes)

    with killed_at_exit(processes):
        for node in nodes:
            configure(node, nodes, url)
            node.start(binary)
        wait_until_listed(nodes)

        direct = Paying(nodes, "copies", "direct")
        callers = [ScopeCaller(nodes, scope) for scope in SCOPES[:4]]
        for caller in callers:
            caller.pause_s = 0.2
            caller.start()

        for number, (is_new, kind, hears) in enumerate(itertools.product((False, True), COPIES, (False, True))):
            node = Node(f"new{number}", folder) if is_new else nodes[number % len(nodes)]
            if is_new:
                processes.append(node)
                configure(node, nodes, url)
                node.settings["netting.nodes"] = node.name

            with copy_of(url, kind, None if is_new else node, spare_port) as copy:
                result = visit(node, copy, hears, binary, direct)
            print(f"{node.name} on {kind}, {'with' if hears else 'without'} gossip: {result}", flush=True)

            if not is_new:
                node.start(binary)
            wait_until_listed(nodes)
            direct.drain()
            direct.verify_balances()

        finish(callers)
        direct.verify()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("firedrilld", type=Path)
    parser.add_argument("--folder", type=Path, required=True, help="for the logs")
    args = parser.parse_args()

    play(args.firedrilld.resolve(), args.folder.resolve() / "nodes")


if __name__ == "__main__":
    main()
