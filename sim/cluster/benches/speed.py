#!/usr/bin/env python3
"""Plays the same drills of the cluster with these sources and with an earlier revision, and prints how much faster they are.

Both are release builds. They run at the same time on one core, so a change in the machine's speed affects both. It needs Linux.
"""

import argparse
import os
import shutil
import statistics
import subprocess
from pathlib import Path

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parents[2]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", REPOSITORY / "target")).resolve()
FOLDER = TARGET / "speed"

THREE_NODES = """
name = "three"
about = "Three nodes without faults."
time_limit = "{seconds}s"
nodes.count = 3
net.latency = "1ms..20ms"
"""
BUSY_COUNTER = 'workload = [{ increment = "sightings", every = "100ms" }]'


def check_out(revision: str) -> Path:
    commit = subprocess.check_output(["git", "rev-parse", "--short", revision], cwd=REPOSITORY, text=True).strip()
    sources = FOLDER / commit
    sources.mkdir(parents=True, exist_ok=True)

    archive = subprocess.check_output(["git", "archive", commit], cwd=REPOSITORY)
    subprocess.run(["tar", "-x", "-C", sources], input=archive, check=True)
    return sources


def build(sources: Path, target: Path) -> Path:
    """Links saved.rs with the library of these sources. Selecting the command gives the dependencies their usual features."""
    cargo = "cargo build --quiet --release --locked --lib --package firedrill-drills --package firedrill-cli"
    same_profile = ["--config", "profile.release.codegen-units=1"]
    subprocess.run([*cargo.split(), *same_profile, "--target-dir", target], cwd=sources, check=True)

    rustc = "rustc -O --edition 2024 --extern firedrill_drills=libfiredrill_drills.rlib"
    dependencies = [f"-Ldependency={folder}" for folder in target.glob("release/build/*/*/out")]
    subprocess.run([*rustc.split(), *dependencies, HERE / "saved.rs"], cwd=target / "release", check=True)
    return target / "release/saved"


def scripted(name: str, text: str) -> list[str]:
    file = FOLDER / f"{name}.toml"
    file.write_text(text)
    return ["full", str(file)]


def drawn(program: Path, venue: str, profile: str, count: int) -> list[str]:
    folder = FOLDER / profile
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()

    subprocess.run([program, "save", venue, profile, str(count), folder], check=True)
    return [venue, *sorted(map(str, folder.iterdir()))]


def cpu_seconds(programs: list[Path], drills: list[str]) -> list[float]:
    running = [subprocess.Popen([program, "play", *drills], stdout=subprocess.DEVNULL) for program in programs]

    seconds = []
    for program, process in zip(programs, running, strict=True):
        _, status, usage = os.wait4(process.pid, 0)
        if status != 0:
            raise SystemExit(f"a drill fails with {program}; the message above names its file")
        seconds.append(usage.ru_utime + usage.ru_stime)
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("revision", help="release 0.1.2 or later; it draws the random drills")
    parser.add_argument("--turns", type=int, default=3)
    args = parser.parse_args()

    sources = check_out(args.revision)
    earlier = build(sources, sources / "target")
    current = build(REPOSITORY, TARGET)

    work = {
        "three quiet nodes, full wire, 20,000 s": scripted("quiet", THREE_NODES.format(seconds=20_000)),
        "the same with a busy counter, 4,000 s": scripted("busy", THREE_NODES.format(seconds=4_000) + BUSY_COUNTER),
        "200 drills of `all`, turmoil": drawn(earlier, "turmoil", "all", 200),
        "1,000 drills of `gossip`, fast wire": drawn(earlier, "fast", "gossip", 1_000),
        "1,000 drills of `issuance`, fast wire": drawn(earlier, "fast", "issuance", 1_000),
    }

    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    print(f"| work | CPU time | speed-up over {args.revision} |\n|---|---:|---:|")
    for name, drills in work.items():
        turns = [cpu_seconds([earlier, current], drills) for _ in range(args.turns)]
        seconds = statistics.median(after for _, after in turns)
        ratio = statistics.median(before / after for before, after in turns)
        print(f"| {name} | {seconds:.2f} s | {ratio:.2f} |", flush=True)


if __name__ == "__main__":
    main()
