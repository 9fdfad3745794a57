#!/usr/bin/env python3
"""Measures the way from a failure to its explanation, alone or against earlier release builds.

Both binaries run at once on one core, so that they meet the same noise. Run the `install` scripts of the examples shop, queue and etcd first.
"""

import argparse
import contextlib
import ctypes
import os
import re
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[3]
PR_SET_CHILD_SUBREAPER = 36
TO_A_FINDING = "--seeds {first}..{last} --fail-fast --shrink-for 1h"
TWO_JOBS = "two-jobs"


@dataclass
class Work:
    example: str | None
    arguments: str
    exit_code: int
    output: str
    target: float
    seeds: int = 100

    def has_fixed_programs(self) -> bool:
        return not self.arguments.startswith(("fuzz", "run {drills}"))


WORK = {
    "shop": Work("shop", f"fuzz shop.toml {TO_A_FINDING}", 1, r"shrunk to [12]\b", 0.5),
    TWO_JOBS: Work("shop", f"fuzz shop.toml {TO_A_FINDING}", 1, r"shrunk to [12]\b", 0.7),
    "explain": Work("shop", "explain charged-twice.toml", 1, "was charged", 0.35),
    "queue": Work("queue", f"fuzz queue.toml {TO_A_FINDING}", 1, r"shrunk to [12]\b", 0.4),
    "gunicorn": Work(None, "run nothing.toml workers.toml", 0, "2 passed", 0.35),
    "etcd": Work("etcd", "run nothing.toml etcd.toml", 0, "2 passed", 0.65),
    "corpus": Work(None, "fuzz corpus.toml --seeds {first}..{last} --corpus corpus", 0, "24 drills", 0.6, seeds=24),
    "turmoil": Work(None, "run {drills} --engine turmoil", 0, "200 passed", 0.75),
    # These must not get slower. The measurement is good to a few percent.
    "postgres": Work(None, "run connections.toml", 0, "PASS", 1.05),
    "redis": Work(None, "run corpus.toml --seeds 0..40", 0, "all pass", 1.05),
    "event": Work(None, "fuzz --seeds {first}..{last} --engine event", 0, "2,000 drills", 1.05, seeds=2000),
}


@dataclass
class Result:
    cpu: float
    wall: float
    findings: dict[str, bytes]


def children_seconds() -> float:
    with contextlib.suppress(ChildProcessError):
        while True:
            os.wait()

    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(binary: Path, work: Work, arguments: list[str], cores: list[int]) -> Result:
    """The number of cores is also the number of jobs."""
    os.sched_setaffinity(0, cores)
    # A worker that outlives its command counts too.
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)

    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(HERE, folder, dirs_exist_ok=True)
        if work.example:
            shutil.copytree(ROOT / "examples" / work.example, folder, dirs_exist_ok=True)

        cpu_before = children_seconds()
        began = time.monotonic()
        ended = subprocess.run([binary, *arguments], cwd=folder, capture_output=True, text=True, check=False)
        wall = time.monotonic() - began
        findings = {path.name: path.read_bytes() for path in Path(folder).glob("findings/*.toml")}

    output = " ".join((ended.stdout + ended.stderr).split())
    if ended.returncode != work.exit_code or not re.search(work.output, output):
        raise RuntimeError(f"{binary} exits with {ended.returncode}: {output[-600:]}")
    return Result(children_seconds() - cpu_before, wall, findings)


def compare(name: str, options: argparse.Namespace) -> tuple[float, float | None]:
    """Returns the new time, and the old one if this work has a baseline."""
    work = WORK[name]
    values = {"first": options.first_seed, "last": options.first_seed + work.seeds, "drills": options.drills}
    arguments = [word.format(**values) for word in work.arguments.split()]
    cores = sorted(os.sched_getaffinity(0))

    with ProcessPoolExecutor(2) as pool:
        if name == TWO_JOBS:
            two, one = (pool.submit(measure, options.new, work, arguments, cores[:jobs]).result() for jobs in (2, 1))
            if one.findings != two.findings:
                raise RuntimeError("one job and two give different findings")
            return two.wall, one.wall

        old = options.release if work.has_fixed_programs() else options.base
        if old is None:
            return pool.submit(measure, options.new, work, arguments, cores[-1:]).result().cpu, None

        runs = [pool.submit(measure, binary, work, arguments, cores[-1:]) for binary in (options.new, old)]
        return runs[0].result().cpu, runs[1].result().cpu


def absolute(path: str) -> Path:
    return Path(path).resolve()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("new", type=absolute)
    parser.add_argument("release", type=absolute, nargs="?", help="the baseline for fixed files of programs")
    parser.add_argument("base", type=absolute, nargs="?", help="the baseline for the rest, with the same drills")
    parser.add_argument("--only", nargs="+", choices=WORK, default=list(WORK))
    parser.add_argument("--first-seed", type=int, default=8_500_000_000)
    parser.add_argument("--drills", type=absolute, help="200 saved drills for turmoil [default: draws them with cargo]")
    options = parser.parse_args()

    if "turmoil" in options.only and not options.drills:
        options.drills = ROOT / "target/partition-drills"
        example = ["cargo", "run", "--quiet", "--package=firedrill-drills", "--example=partition_drills"]
        subprocess.run([*example, "gossip", "200", options.drills], cwd=ROOT, check=True)

    print("| work | now | baseline | ratio | target |\n|---|---:|---:|---:|---:|")
    missed = []
    for name in options.only:
        try:
            new, old = compare(name, options)
        except RuntimeError as error:
            print(f"{name} was not measured: {error}", file=sys.stderr)
            missed.append(name)
            continue

        if old is None:
            print(f"| {name} | {new:.1f} s | | | |", flush=True)
            continue

        print(f"| {name} | {new:.1f} s | {old:.1f} s | {new / old:.2f} | {WORK[name].target} |", flush=True)
        if new / old > WORK[name].target:
            missed.append(name)

    if missed:
        sys.exit(f"missed: {', '.join(missed)}")


if __name__ == "__main__":
    main()
