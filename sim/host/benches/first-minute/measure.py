#!/usr/bin/env python3
"""Measures how long campaigns of four stacks take to a first result, a round and a finding.

Run `install` first. If an earlier release is given, both binaries run at the same time, with one job each, and the exit code is 1 if a
ratio misses its target.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[3]
# The kinds of fault that both versions have. They leave out races.
FAULTS = "network,power,process,disk,clock"
# Both versions print this when the last drill has its result.
END_OF_DRILLS = re.compile(r"^[\d,]+ seeds? in ")
FAILURE_CODES = (1, 3)


@dataclass(frozen=True)
class Stack:
    folder: Path
    file: str
    gets_stuck: bool
    # The faults with which its bug is looked for. With all of them, a rare bug would measure luck.
    faults_of_bug: str | None


STACKS = {
    "shop": Stack(ROOT / "examples/shop", "shop.toml", gets_stuck=False, faults_of_bug=FAULTS),
    "sequelize": Stack(HERE, "sequelize.toml", gets_stuck=False, faults_of_bug="partition"),
    "saq": Stack(HERE, "saq.toml", gets_stuck=True, faults_of_bug=FAULTS),
    "django": Stack(HERE.parent / "bugs", "django-treebeard-53/fixed.toml", gets_stuck=False, faults_of_bug=None),
}


@dataclass(frozen=True)
class Ended:
    exit_code: int
    output: str
    cpu: float
    # The CPU time until the last drill had its result.
    cpu_of_drills: float | None


def cpu_of_tree(pid: int) -> float:
    """The CPU time of a running process and of all its descendants."""
    try:
        fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
        children = [
            child for file in Path(f"/proc/{pid}/task").glob("*/children") for child in file.read_text().split()
        ]
    except OSError:
        return 0.0

    own = sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")
    return own + sum(cpu_of_tree(int(child)) for child in children)


def call(binary: Path, stack: Stack, arguments: list[str]) -> Ended:
    with tempfile.TemporaryFile("w+") as output:
        command = [str(binary), *arguments, "--jobs", "1"]
        process = subprocess.Popen(command, cwd=stack.folder, stdout=output, stderr=subprocess.PIPE, text=True)
        assert process.stderr is not None

        cpu_of_drills = None
        last_line = ""
        for line in process.stderr:
            last_line = line
            if END_OF_DRILLS.match(line):
                cpu_of_drills = cpu_of_tree(process.pid)

        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode not in (0, 4, *FAILURE_CODES):
            raise RuntimeError(f"{' '.join(command)} exits with {process.returncode}: {last_line}")

        output.seek(0)
        return Ended(process.returncode, output.read(), usage.ru_utime + usage.ru_stime, cpu_of_drills)


def fuzz(binary: Path, stack: Stack, folder: str, seeds: range, *options: str, faults: str = FAULTS) -> Ended:
    seed_range = f"{seeds.start}..{seeds.stop}"
    arguments = ["fuzz", stack.file, f"--faults={faults}", "--seeds", seed_range, "--keep", folder, "--format", "json"]
    return call(binary, stack, [*arguments, *options])


def first_drill(binary: Path, stack: Stack, folder: str, first_seed: int) -> float:
    cpu = fuzz(binary, stack, folder, range(first_seed, first_seed + 1), "--shrink-for", "0s").cpu_of_drills
    if cpu is None:
        raise RuntimeError(f"{binary} has not reported the end of its drills")
    return cpu


def one_round(binary: Path, stack: Stack, folder: str, first_seed: int) -> float:
    # The versions may have rounds of different lengths.
    probe = fuzz(binary, stack, folder, range(first_seed, first_seed + 1), "--shrink-for", "0s")
    length = json.loads(probe.output)["survival"]["round"]
    return fuzz(binary, stack, folder, range(first_seed, first_seed + length), "--shrink-for", "0s").cpu


def explained_finding(binary: Path, stack: Stack, folder: str, first_seed: int) -> float:
    assert stack.faults_of_bug is not None
    seeds = range(first_seed, first_seed + 200)
    campaign = fuzz(binary, stack, folder, seeds, "--fail-fast", faults=stack.faults_of_bug)
    if campaign.exit_code not in FAILURE_CODES:
        raise RuntimeError(f"{binary} finds nothing in {stack.file}")

    name = json.loads(campaign.output)["failures"][0]["found"]["name"]
    finding = Path(folder) / f"{name}.toml"
    if finding.with_suffix(".txt").exists():
        return campaign.cpu
    return campaign.cpu + call(binary, stack, ["explain", str(finding)]).cpu


WORK: dict[str, Callable[[Path, Stack, str, int], float]] = {
    "first-drill": first_drill,
    "round": one_round,
    "finding": explained_finding,
}


def target_of(work: str, stack: Stack) -> float:
    return {"first-drill": 0.5, "round": 0.3 if stack.gets_stuck else 0.8, "finding": 0.4}[work]


def measure(work: str, binary: Path, stack: Stack, first_seed: int) -> float:
    with tempfile.TemporaryDirectory() as folder:
        return WORK[work](binary, stack, folder, first_seed)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("new", type=Path)
    parser.add_argument("release", type=Path, nargs="?", help="the baseline, built with the same profile")
    parser.add_argument("--stacks", nargs="+", choices=STACKS, default=list(STACKS))
    parser.add_argument("--work", nargs="+", choices=WORK, default=list(WORK))
    parser.add_argument("--first-seed", type=int, default=0)
    options = parser.parse_args()
    binaries = [binary.resolve() for binary in (options.new, options.release) if binary]

    print("| work | stack | now | release | ratio | target |\n|---|---|---:|---:|---:|---:|")
    missed = []
    for work in options.work:
        for name in options.stacks:
            stack = STACKS[name]
            if work == "finding" and stack.faults_of_bug is None:
                continue

            with ThreadPoolExecutor(2) as pool:
                runs = [pool.submit(measure, work, binary, stack, options.first_seed) for binary in binaries]
            new = runs[0].result()
            if not options.release:
                print(f"| {work} | {name} | {new:.1f} s | | | |", flush=True)
                continue

            old = runs[1].result()
            target = target_of(work, stack)
            print(f"| {work} | {name} | {new:.1f} s | {old:.1f} s | {new / old:.2f} | {target} |", flush=True)
            if new / old > target:
                missed.append(f"{work} of {name}")

    if missed:
        sys.exit(f"missed: {', '.join(missed)}")


if __name__ == "__main__":
    main()
