"""What drills of real servers cost in CPU time: `cost.py FIREDRILL EARLIER_FIREDRILL [PART...]`.

Needs optimised builds, etcd, Redis, PostgreSQL and MariaDB. Call it as an ordinary user: the servers also run natively,
on loopback. What is compared runs in turns, and the best time counts, since other load only ever adds to it.
"""

import argparse
import json
import os
import resource
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

EXAMPLES = Path(__file__).resolve().parents[3] / "examples"
ROUNDS = 3
SEEDS = 32
COMMITS = 6000
PORT = 24870
# As long as the drills last.
SECONDS = 10

Measure = Callable[[], float]


def children_seconds() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def seconds(*command: str) -> float:
    before = children_seconds()
    ended = subprocess.run(command, capture_output=True, text=True, check=False)
    # `why` ends as its drill does.
    if ended.returncode != int("why" in command):
        sys.exit(f"{' '.join(command)} ends with code {ended.returncode}:\n{ended.stdout}{ended.stderr}")
    return children_seconds() - before


def best(*measures: Measure, rounds: int = ROUNDS) -> list[float]:
    all_rounds = [[measure() for measure in measures] for _ in range(rounds)]
    return [min(times) for times in zip(*all_rounds, strict=True)]


def variant(name: str, old: str, new: str) -> str:
    Path(name).write_text(Path("etcd.toml").read_text().replace(old, new))
    return name


def tell(what: str, now: float, before: float) -> None:
    print(f"{what}: {now:.2f} s, earlier {before:.2f} s, {before / now:.2f} times as fast")


def compare(what: str, builds: list[str], *arguments: str, rounds: int = 1) -> None:
    tell(what, *best(*(partial(seconds, build, *arguments) for build in builds), rounds=rounds))


def drill(builds: list[str]) -> None:
    compare("etcd, both plays from boot", builds, "run", "etcd.toml", rounds=ROUNDS)
    files = ["etcd.toml", variant("unpreempted.toml", "[config]", "[config]\npreempt = false")]
    preempted, unpreempted = best(*(partial(seconds, builds[0], "run", file) for file in files))
    print(f"switching at system calls: {preempted / unpreempted:.2f} times the cost without")


def campaign(builds: list[str]) -> None:
    # With less than ext4's promises etcd loses its log, and the time would go into shrinking.
    files = [variant("ext4.toml", "[config]", '[config]\nfile_system = "ext4"'), "etcd.toml"]
    options = [f"--seeds=0..{SEEDS}", "--jobs=1"]
    now, before = (seconds(build, "fuzz", file, *options) for build, file in zip(builds, files, strict=True))
    tell(f"a campaign of {SEEDS} seeds", now, before)


def expecting(expectation: str) -> str:
    return variant("failing.toml", "[config]", f"expect = [{{ {expectation} }}]\n[config]")


def shrink(builds: list[str]) -> None:
    # The step breaks this in every version.
    file = expecting('from = "3500ms", always = { ready = { is = true, on = "b" } }')
    compare("shrink", builds, "shrink", file, "--budget=1h", "--out=small.toml")


def why(builds: list[str]) -> None:
    # Every future misses this, so all versions play the same moments.
    file = expecting('by = "8s", event = { log = "no such line" }')
    compare("why", builds, "why", file, "--moments=6", "--futures=20", "--jobs=1")


def natively(commands: list[str], requests: list[str], count: int) -> float:
    """What servers use to boot and to answer so many requests, spread over the time of a drill."""
    before = children_seconds()
    shutil.rmtree("data", ignore_errors=True)
    os.mkdir("data")
    quiet = subprocess.DEVNULL
    servers = [subprocess.Popen(command.split(), stdout=quiet, stderr=quiet) for command in commands]
    try:
        time.sleep(2)
        began = time.monotonic()
        for number in range(count):
            with socket.create_connection(("127.0.0.1", PORT + number % len(servers)), 5) as connection:
                connection.sendall(requests[number % len(requests)].encode())
                connection.recv(4096)
            time.sleep(max(0, began + (SECONDS - 2) * number / count - time.monotonic()))
    finally:
        for server in servers:
            server.kill()
            server.wait()
    return children_seconds() - before


def etcd_member(index: int) -> str:
    clients, peers = (f"http://127.0.0.1:{PORT + first + index}" for first in (0, 3))
    cluster = ",".join(f"m{member}=http://127.0.0.1:{PORT + 3 + member}" for member in range(3))
    return (
        f"etcd --name m{index} --data-dir data/{index} --enable-v2 --initial-cluster {cluster} "
        f"--listen-client-urls {clients} --advertise-client-urls {clients} "
        f"--listen-peer-urls {peers} --initial-advertise-peer-urls {peers}"
    )


def http(*lines: str) -> list[str]:
    return [f"{line} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n" for line in lines]


def native(builds: list[str]) -> None:
    redis = f"redis-server --bind 127.0.0.1 --port {PORT} --appendonly yes --appendfsync always --dir data"
    servers = {
        "etcd": (list(map(etcd_member, range(3))), http("PUT /v2/keys/1?value=5", "GET /v2/keys/1?quorum=true")),
        "redis": ([redis], ["SET 1 5\r\n", "GET 1\r\n"]),
        "python": ([f"/usr/bin/python3 store.py 127.0.0.1 {PORT}"], http("PUT /1=5", "GET /1")),
    }
    for name, (commands, requests) in servers.items():
        run = [builds[0], "run", f"{name}.toml"]
        count = json.loads(subprocess.check_output([*run, "--format=json"]))["basis"]["acknowledged"]
        twice, outside = best(partial(seconds, *run), partial(natively, commands, requests, count))
        print(f"{name}, {count} requests: {twice / 2:.2f} s, natively {outside:.2f} s, ratio {twice / 2 / outside:.2f}")


def postgresql(builds: list[str]) -> None:
    def simulated(commits: int) -> float:
        head = 'name = "commits"\nabout = "-"\ntime_limit = "1min"\nnodes.count = 1\n'
        Path("commits.toml").write_text(f'{head}config = {{ program = "sh commits.sh {commits}", ends = true }}\n')
        return seconds(builds[0], "run", "commits.toml") / 2

    def real(commits: int) -> float:
        used = seconds("sh", "commits.sh", str(commits))
        for cluster in ("primary", "replica"):
            shutil.rmtree(cluster)
        return used

    # Two commits cost what setting up costs.
    times = best(*(partial(where, commits) for where in (simulated, real) for commits in (COMMITS, 2)))
    inside, outside = ((times[at] - times[at + 1]) / COMMITS * 1000 for at in (0, 2))
    print(f"a replicated PostgreSQL commit: {inside:.2f} ms, natively {outside:.2f} ms, ratio {inside / outside:.2f}")
    print(f"with the set-up: {times[0]:.2f} s, natively {times[2]:.2f} s, ratio {times[0] / times[2]:.2f}")


def examples(builds: list[str]) -> None:
    home = os.getcwd()
    for name in ("etcd/etcd.toml", "postgresql.toml", "mariadb/mariadb.toml"):
        os.chdir((EXAMPLES / name).parent)
        compare(f"examples/{name}", builds, "run", Path(name).name, "--seeds=1..3", rounds=ROUNDS)
    os.chdir(home)


def main() -> None:
    parts = {part.__name__: part for part in (drill, campaign, shrink, why, native, postgresql, examples)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("builds", nargs=2, type=os.path.realpath)
    parser.add_argument("parts", nargs="*", help=f"of {', '.join(parts)}; all by default")
    options = parser.parse_args()
    for unknown in set(options.parts) - set(parts):
        parser.error(f"there is no part {unknown}")
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(Path(__file__).parent / "drills", folder, dirs_exist_ok=True)
        os.chdir(folder)
        for name in options.parts or parts:
            parts[name](options.builds)
            sys.stdout.flush()


if __name__ == "__main__":
    main()
