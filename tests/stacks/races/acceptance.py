#!/usr/bin/env python3
"""acceptance.py FIREDRILL FIRST_SEED [bugs | twins]... [postgresql | redis | sqlite]...

The checks of races that are too slow for `.ci/run`, on each store of `ward.py`:

  bugs   The first round from each of five seeds finds all six planted races, and nothing else.
  twins  The correct service passes 300 seeds, and each row of races is tried.
"""

import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
FIREDRILL = str(Path(sys.argv[1]).resolve())
FIRST_SEED = int(sys.argv[2])
STORES = ["postgresql", "redis", "sqlite"]
ROUND = 17

# Each bug, with the end of its identity.
BUGS = {
    "lost-update": "POST /wards/*/thanks, thanks]",
    "check-then-insert": "POST /wards, both succeed]",
    "limit": "POST /wards/*/guests, both succeed]",
    "write-skew": "POST /wards/*/leaves, both succeed]",
    "stale-fill": "GET /wards/*/beds and PUT /wards/*/beds, beds]",
    "deadlock": "POST /wards/*/moves, no answer]",
}


def campaign(store, bugs, first, count):
    stack = (HERE / "ward.toml").read_text().replace("ward.py redis", " ".join(["ward.py", store, *bugs]))
    if store == "sqlite":
        stack = stack.split("\n\n", 1)[1].replace('"db", ', "")
    else:
        stack = stack.replace('use = "redis"', f'use = "{store}"', 1)

    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(HERE, folder, dirs_exist_ok=True)
        Path(folder, "ward.toml").write_text(stack + '[liveness]\nsettle_within = "2min"\n')
        options = ["--faults", "race", "--seeds", f"{first}..{first + count}", "--shrink-for", "0s", "--format", "json"]
        ran = subprocess.run([FIREDRILL, "fuzz", "ward.toml", *options], cwd=folder, capture_output=True, check=False)
    return ran.returncode, json.loads(ran.stdout)


def bugs(store):
    is_right = True
    for first in range(FIRST_SEED, FIRST_SEED + 5000, 1000):
        _, report = campaign(store, BUGS, first, ROUND)
        found = {failed["identity"].split("[request: ")[-1] for failed in report["failures"]}

        missed = [bug for bug, identity in BUGS.items() if identity not in found]
        others = found - set(BUGS.values())
        print(f"{store} from seed {first}: missed {missed}, other findings {sorted(others)}", flush=True)
        is_right &= not missed and not others and report["survival"]["round"] == ROUND
    return is_right


def twins(store):
    code, report = campaign(store, [], FIRST_SEED + 10_000, 300)
    rows = [cell for cell in report["survival"]["cells"] if not cell.get("obstacle")]
    untried = [cell["situation"] for cell in rows if not cell["survived"] and not cell["partly_tried"]]

    failures = [failed["identity"] for failed in report["failures"]]
    print(f"correct on {store}: exit code {code}, findings {failures}, untried rows {untried}", flush=True)
    return code == 0 and len(rows) == 5 and not untried


def chosen(names):
    return [name for name in names if name in sys.argv[3:]] or names


CHECKS = {"bugs": bugs, "twins": twins}
results = [CHECKS[check](store) for check in chosen(list(CHECKS)) for store in chosen(STORES)]
sys.exit(not all(results))
