"""Campaigns find each bug of `sim/examples/registers`, and none without: `planted.py TEST_BINARY FIRST_SEED [PART...]`."""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

CORRECT = "registers::survives_random_drills"
STARTS = 3
SEEDS_PER_BUG = 200
SEEDS_WITHOUT_BUGS = 2000


def fuzz(binary: str, test: str, first: int, count: int, *flags: str) -> tuple[int, Any]:
    """Returns the exit code and the report of a campaign."""
    with tempfile.TemporaryDirectory() as folder:
        output = Path(folder) / "report.json"
        harness = [binary, "--include-ignored", "--exact", test, "--", "--drill"]
        campaign = ["fuzz", f"--seeds={first}..{first + count}", "--format=json", "--quiet", "--shrink-for=0s", *flags]

        environment = {**os.environ, "FIREDRILL_OUTPUT": str(output)}
        ended = subprocess.run(harness + campaign, env=environment, stdout=subprocess.DEVNULL, check=False)
        return ended.returncode, json.loads(output.read_text())


def finds_bugs(binary: str, first: int) -> bool:
    listing = subprocess.check_output([binary, "--list", "--format=terse", "planted_"], text=True)
    results = []

    for test in (line.removesuffix(": test") for line in listing.splitlines()):
        for start in range(first, first + STARTS * SEEDS_PER_BUG, SEEDS_PER_BUG):
            code, report = fuzz(binary, test, start, SEEDS_PER_BUG, "--fail-fast")
            found = [f"{it['seeds'][0] - start + 1} seeds: {it['identity']}" for it in report["failures"]]
            print(test, start, found, flush=True)
            results.append(bool(found) and code in (1, 3))

    return bool(results) and all(results)


def passes_without(binary: str, first: int) -> bool:
    code, report = fuzz(binary, CORRECT, first, SEEDS_WITHOUT_BUGS)
    print(f"without bugs: exit code {code}", [(it["identity"], it["seeds"]) for it in report["failures"]])
    return code == 0


def main() -> None:
    binary, first, *chosen = sys.argv[1:]
    parts = {"bugs": finds_bugs, "correct": passes_without}
    results = [parts[name](binary, int(first)) for name in chosen or parts]
    sys.exit(not all(results))


if __name__ == "__main__":
    main()
