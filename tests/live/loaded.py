"""Each drill has one digest on a loaded machine, on whichever core it runs: `loaded.py FIREDRILL DRILL...`.

Three commands run at once, pinned in turn to the first and the last core, so they are each other's load. Each plays the
drill twice, and compares those runs itself.
"""

import json
import os
import subprocess
import sys
from pathlib import Path


def start(firedrill: Path, drill: Path, core: int) -> subprocess.Popen[str]:
    command = ["taskset", "--cpu-list", str(core), str(firedrill), "run", drill.name, "--twice", "--format=json"]
    return subprocess.Popen(command, cwd=drill.parent, stdout=subprocess.PIPE, text=True)


def repeats(firedrill: Path, drill: Path, cores: list[int]) -> bool:
    commands = [start(firedrill, drill, core) for core in cores]
    digests = {json.loads(command.communicate()[0]).get("digest") for command in commands}
    codes = {command.returncode for command in commands}

    print(f"{drill}: digests {digests}, exit codes {codes}", flush=True)
    return len(digests) == 1 and codes == {0}


def main() -> None:
    firedrill = Path(sys.argv[1]).resolve()
    allowed = os.sched_getaffinity(0)
    ends = [min(allowed), max(allowed)]

    drills = enumerate(sys.argv[2:])
    failed = [drill for index, drill in drills if not repeats(firedrill, Path(drill), [*ends, ends[index % 2]])]
    if failed:
        sys.exit(f"these drills fail or do not repeat: {' '.join(failed)}")


if __name__ == "__main__":
    main()
