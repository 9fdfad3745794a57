"""Runs `firedrill` with limits on its CPU time and memory, since a mutant may loop, block or allocate for ever."""

import os
import resource
import select
import signal
import subprocess
import tempfile
import threading
from dataclasses import dataclass
from pathlib import Path

MEMORY_BYTES_MAX = 4 << 30
# A simulation never waits for real time, so one that uses next to no CPU for this long is deadlocked. It still uses
# some, because the main thread of a campaign polls its workers.
IDLE_S_MAX = 30
IDLE_CPU_S = 0.75
POLL_S = 0.1
# A run that somebody else has ended says nothing about the mutant.
INTERRUPTED = (130, -signal.SIGINT, -signal.SIGTERM, -signal.SIGHUP, -signal.SIGKILL)

# Ends the runs of all threads.
cancelled = threading.Event()


@dataclass(frozen=True)
class Run:
    exit_code: int
    # The limit that ended it, if any: "cpu", "deadlock" or "memory".
    limit: str | None
    cpu_s: float
    # Whether the site of the mutant was executed.
    executed: bool
    output: str


def run(firedrill: Path, arguments: list[str], mutant: str, cpu_s_max: float) -> Run:
    """Runs with this mutant switched on, or with none if its name is empty."""
    with tempfile.TemporaryDirectory() as name:
        # Findings go into the working directory, and vanish with it.
        folder = Path(name)
        (folder / "scenarios").symlink_to(firedrill.with_name("sources") / "scenarios")
        environment = {"FIREDRILL_MUTANT": mutant, "FIREDRILL_MUTANT_EXECUTED": str(folder / "executed")}
        with (folder / "out").open("w") as out, (folder / "err").open("w") as err:
            process = subprocess.Popen([firedrill, *arguments], cwd=folder, env=environment, stdout=out, stderr=err)
        resource.prlimit(process.pid, resource.RLIMIT_DATA, (MEMORY_BYTES_MAX, MEMORY_BYTES_MAX))
        resource.prlimit(process.pid, resource.RLIMIT_CORE, (0, 0))

        limit = watch(process.pid, cpu_s_max)
        # Popen's own methods would reap the process, and discard its CPU time.
        os.kill(process.pid, signal.SIGKILL)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if not limit and process.returncode in INTERRUPTED:
            raise KeyboardInterrupt

        if b"memory allocation of" in (folder / "err").read_bytes():
            limit = "memory"
        output = (folder / "out").read_text(errors="replace")
        return Run(process.returncode, limit, usage.ru_utime + usage.ru_stime, (folder / "executed").exists(), output)


def watch(pid: int, cpu_s_max: float) -> str | None:
    """Waits until the process exits or reaches a limit, and returns that limit."""
    progress_s = 0.0
    idle_s = 0.0
    with os.fdopen(os.pidfd_open(pid)) as exited:
        while not cancelled.is_set() and not select.select([exited], [], [], POLL_S)[0]:
            used_s = cpu_seconds(pid)
            idle_s += POLL_S
            if used_s > progress_s + IDLE_CPU_S:
                progress_s = used_s
                idle_s = 0

            if used_s >= cpu_s_max:
                return "cpu"
            if idle_s >= IDLE_S_MAX:
                return "deadlock"
    return None


def cpu_seconds(pid: int) -> float:
    user, system = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")
