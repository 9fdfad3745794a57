"""Random drills of our cluster on turmoil: `python3 .ci/turmoil.py FIREDRILL FOLDER`. Reports and findings go to FOLDER.

It fails if a drill does, or if too few of them met what the harness is for.
"""

import json
import subprocess
import sys
from collections import Counter
from pathlib import Path

# The number of seeds of each campaign, and the flags that choose its drills.
CAMPAIGNS = {
    "gossip": (205, ["--profile", "gossip"]),
    "partitions": (20, ["--faults", "partition"]),
    "issuance": (35, ["--profile", "issuance"]),
    "fencing": (15, ["--profile", "fencing"]),
    "netting": (20, ["--profile", "netting"]),
    "all": (5, ["--profile", "all"]),
    "takeover": (5, ["--profile", "takeover"]),
}
# Where a report counts the drills that met it.
WANTED = {
    "a partition": ("effective", "partition"),
    "a kill": ("effective", "kill"),
    "a clock step": ("effective", "clock_step"),
    "a failover": ("events", "promoted"),
}
DRILLS_MIN = 15


def main(firedrill: str, folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    met: Counter[str] = Counter()
    for title, (seeds, flags) in CAMPAIGNS.items():
        report = folder / f"turmoil-{title}.json"
        campaign = [
            "fuzz",
            "--engine",
            "turmoil",
            *flags,
            "--seeds",
            f"0..{seeds}",
            "--keep",
            str(folder),
        ]
        with report.open("w") as output:
            played = subprocess.run([firedrill, *campaign, "--format", "json"], stdout=output, check=False)
        # The report as text.
        subprocess.run([firedrill, "merge", str(report)], check=False)
        if played.returncode:
            sys.exit(played.returncode)
        coverage = json.loads(report.read_text())["coverage"]
        met.update({what: coverage[table].get(name, 0) for what, (table, name) in WANTED.items()})
    drills = sum(seeds for seeds, _ in CAMPAIGNS.values())
    print(f"{drills} drills on turmoil:", ", ".join(f"{met[what]} with {what}" for what in WANTED))
    if rare := [what for what in WANTED if met[what] < DRILLS_MIN]:
        sys.exit(f"fewer than {DRILLS_MIN} drills had {' or '.join(rare)}; see what sim/cluster/fuzz draws for turmoil")


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
