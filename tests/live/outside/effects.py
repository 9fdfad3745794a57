#!/usr/bin/env python3
"""effects.py FIREDRILL FIRST_SEED

The checks of outside effects that are too slow for `.ci/run`, on `examples/checkout`: the first round of a default campaign finds each
planted bug, and the correct shop passes 300 seeds.
"""

import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

EXAMPLE = Path(__file__).resolve().parents[3] / "examples/checkout"
FIREDRILL = str(Path(sys.argv[1]).resolve())
FIRST_SEED = int(sys.argv[2])
# No more than the seeds of one round.
ROUND = 50

# Each bug, with the check that it has to fail.
BUGS = {
    "double": "no outside effect happens twice",
    "lost": "no outside effect is lost",
    "orphan": "no outside effect happens without its write being stored",
    "ignored": "no outside effect is lost",
}


def campaign(name: str, first: int, count: int) -> tuple[int, dict[str, Any]]:
    options = ["--seeds", f"{first}..{first + count}", "--fail-fast", "--shrink-for", "0s", "--format", "json"]
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(EXAMPLE, folder, dirs_exist_ok=True)
        ran = subprocess.run(
            [FIREDRILL, "fuzz", f"{name}.toml", *options], cwd=folder, capture_output=True, check=False
        )
    return ran.returncode, json.loads(ran.stdout)


def is_found(bug: str, check: str, first: int) -> bool:
    _, report = campaign(bug, first, ROUND)
    identities = [failed["identity"] for failed in report["failures"]]

    print(f"{bug}: {identities} after {report['totals']['seeds']} drills", flush=True)
    return report["survival"]["round"] >= ROUND and any(check in identity for identity in identities)


def passes(first: int) -> bool:
    code, report = campaign("checkout", first, 300)
    identities = [failed["identity"] for failed in report["failures"]]

    print(f"correct: exit code {code} after {report['totals']['seeds']} drills, findings {identities}", flush=True)
    return code == 0


results = [is_found(bug, check, FIRST_SEED + 1000 * index) for index, (bug, check) in enumerate(BUGS.items())]
results.append(passes(FIRST_SEED + 10_000))
sys.exit(not all(results))
