"""Line coverage of src/core and src/runtime under random drills alone: `python3 .ci/coverage.py`.

It measures a commit, not the working tree, and fails below 90 % or if a drill does. harness/scope.py lists what is not
counted.
"""

import argparse
import math
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

from harness import scope, scratch, syntax, tools

PERCENT_MIN = 90
# The multiple of the seeds that each profile gets. Gossip drills are the cheapest, and have the rarest stories.
PROFILES = {"gossip": 5, "issuance": 1, "fencing": 0.5, "netting": 1, "all": 0.5, "takeover": 0.25}
FOLDER = scratch.FOLDER / "coverage"
COUNTERS = FOLDER / "counters"
SETTINGS = [
    f'build.rustc-workspace-wrapper="{scratch.REPOSITORY}/.ci/harness/instrument"',
    # The linker drops an object file that nothing refers to, and with it the record of its lines.
    "profile.dev.package.firedrill-core.codegen-units=1",
    "profile.dev.package.firedrill-runtime.codegen-units=1",
]

# Whether each executable line ran, by file and line number.
Coverage = dict[str, dict[int, bool]]


def play(firedrill: Path, engine: str, profile: str, seeds: str) -> bool:
    """Plays one campaign, and returns whether it passed."""
    campaign = ["fuzz", "--engine", engine, "--profile", profile, "--seeds", seeds]
    # Threads would contend for the same counters.
    command = [str(firedrill), *campaign, "--jobs=1", "--shrink-for=0s", "--quiet"]
    environment = os.environ | {"LLVM_PROFILE_FILE": f"{COUNTERS}/{engine}-{profile}-%p.profraw"}

    began = time.monotonic()
    played = subprocess.run(command, cwd=FOLDER, env=environment, stdout=subprocess.PIPE, text=True, check=False)
    print(*campaign, f"took {time.monotonic() - began:.0f} s", flush=True)
    if played.returncode:
        print(played.stdout, flush=True)
    return played.returncode == 0


def export(llvm: Path, firedrill: Path) -> Coverage:
    merged = COUNTERS / "merged.profdata"
    subprocess.run([llvm / "llvm-profdata", "merge", "-o", merged, *COUNTERS.glob("*.profraw")], check=True)

    sources = FOLDER / "sources"
    flags = ["--format=lcov", "--skip-functions", f"--instr-profile={merged}"]
    lcov = subprocess.check_output([llvm / "llvm-cov", "export", *flags, firedrill, sources / "src"], text=True)

    coverage: Coverage = {}
    for record in lcov.splitlines():
        kind, _, value = record.partition(":")
        if kind == "SF":
            lines = coverage.setdefault(os.path.relpath(value, sources), {})
        elif kind == "DA":
            number, count = value.split(",")
            lines[int(number)] = count != "0"
    return coverage


def unrecorded(source: bytes, recorded: dict[int, bool]) -> dict[int, bool]:
    """The lines of functions that the binary has no record of, as uncovered. Otherwise they would not count at all."""
    text = source.splitlines()
    missing: list[int] = []
    for _, node in syntax.items(source):
        if node.type == "function_item" and recorded.keys().isdisjoint(syntax.lines(node)):
            missing += syntax.lines(node)
    return {number: False for number in missing if text[number - 1].strip()[:2] not in (b"", b"//")}


def write_uncovered(coverage: Coverage, files: scratch.Files, listing: Path) -> None:
    with listing.open("w") as output:
        for path, lines in coverage.items():
            text = files[path].decode().split("\n")
            for number in sorted(lines):
                if not lines[number]:
                    print(f"{path}:{number}: {text[number - 1]}", file=output)


def print_table(coverage: Coverage) -> float:
    """Prints a row for each file, each package and the total, and returns the total in percent."""
    print(f"\n{'file':<50} {'lines':>6} {'missed':>6} {'covered':>8}")
    for prefix in [*coverage, *scope.ROOTS, ""]:
        ran = [has_run for path, lines in coverage.items() if path.startswith(prefix) for has_run in lines.values()]
        percent = 100 * sum(ran) / len(ran)
        print(f"{prefix or 'total':<50} {len(ran):>6} {ran.count(False):>6} {percent:>6.1f} %")
    return percent


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--revision", default="HEAD", help="the commit to measure")
    parser.add_argument("--seeds", type=int, default=200, help="drills of each profile on the event engine")
    parser.add_argument("--turmoil-seeds", type=int, default=50, help="drills of each profile on turmoil")
    arguments = parser.parse_args()
    if min(arguments.seeds, arguments.turmoil_seeds) < 1:
        parser.error("each engine needs at least one seed")

    files = scratch.committed(arguments.revision)
    counted = scope.counted_lines(files)
    llvm = tools.llvm()
    firedrill = scratch.build(FOLDER, files, SETTINGS)

    shutil.rmtree(COUNTERS, ignore_errors=True)
    passed = []
    for profile, multiple in PROFILES.items():
        # Each engine gets its own seeds, so that no drill is played twice.
        middle = math.ceil(multiple * arguments.seeds)
        end = middle + math.ceil(multiple * arguments.turmoil_seeds)
        passed.append(play(firedrill, "event", profile, f"0..{middle}"))
        passed.append(play(firedrill, "turmoil", profile, f"{middle}..{end}"))

    exported = export(llvm, firedrill)
    coverage: Coverage = {}
    for path, numbers in counted.items():
        lines = exported.get(path, {})
        lines |= unrecorded(files[path], lines)
        if executable := numbers & lines.keys():
            coverage[path] = {number: lines[number] for number in executable}

    listing = FOLDER / "uncovered.txt"
    write_uncovered(coverage, files, listing)
    percent = print_table(coverage)
    print(f"\nThe uncovered lines are in {listing}", flush=True)

    if not all(passed):
        sys.exit(f"a campaign failed: see its report above, and {FOLDER / 'findings'}")
    if percent < PERCENT_MIN:
        sys.exit(f"random drills cover {percent:.2f} %, less than {PERCENT_MIN} %; extend what sim/cluster/fuzz draws")


if __name__ == "__main__":
    main()
