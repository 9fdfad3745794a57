"""A campaign from snapshots has flat memory, and leaves no process behind: `snapshots.py FIREDRILL`."""

import os
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SEEDS = 1000
DRILLS = Path(__file__).resolve().parents[2] / "sim/host/tests/faults"


def resident_pages(session: int) -> list[int]:
    """Of each living process in a session."""
    found = []
    for stat in Path("/proc").glob("[0-9]*/stat"):
        try:
            fields = stat.read_text().rpartition(") ")[2].split()
        except OSError:
            continue
        if int(fields[3]) == session and fields[0] != "Z":
            found.append(int(fields[21]))
    return found


def start(firedrill: str, folder: str) -> subprocess.Popen[bytes]:
    command = [firedrill, "fuzz", "sqlite.toml", f"--seeds=0..{SEEDS}", "--jobs=2", "--quiet", f"--keep={folder}"]
    return subprocess.Popen(command, cwd=DRILLS, start_new_session=True)


def demand(holds: bool, what: str) -> None:
    print("ok:" if holds else "FAILED:", what, flush=True)
    if not holds:
        sys.exit(1)


def demand_nobody_left(campaign: subprocess.Popen[bytes], after: str) -> None:
    campaign.wait(30)
    # The signal that ends an orphan takes a moment.
    time.sleep(0.5)
    demand(not resident_pages(campaign.pid), f"no process is left after {after}")


def main(firedrill: str, folder: str) -> None:
    campaign, samples = start(firedrill, folder), []
    while campaign.poll() is None:
        samples.append(resident_pages(campaign.pid))
        time.sleep(0.02)
    demand(campaign.returncode == 0, f"{SEEDS} seeds pass")
    # The command, and for each job a process that holds the snapshot and a copy of it.
    demand(max(map(len, samples)) == 5, "they were played from snapshots")
    quarter = len(samples) // 4
    early, late = (max(map(sum, part)) for part in (samples[:quarter], samples[-quarter:]))
    demand(late < early * 1.2, f"memory is flat: at most {early} pages in the first quarter, {late} in the last")
    demand_nobody_left(campaign, "the campaign")

    # A terminal signals the whole group, and a supervisor only the command.
    for send, number in (os.killpg, signal.SIGINT), (os.kill, signal.SIGINT), (os.kill, signal.SIGKILL):
        campaign = start(firedrill, folder)
        while campaign.poll() is None and len(resident_pages(campaign.pid)) < 4:
            time.sleep(0.01)
        send(campaign.pid, number)
        demand_nobody_left(campaign, f"{number.name} by {send.__name__}")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        main(os.path.realpath(sys.argv[1]), scratch)
