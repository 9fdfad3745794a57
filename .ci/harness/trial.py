"""Plays drills against one mutant, until one of them catches it or its budget is spent."""

import json
from dataclasses import dataclass, field, replace
from pathlib import Path

from . import limited, schedule
from .listing import Mutant
from .scratch import Files

SLICE_CPU_S_MAX = 20
# A few shipped drills simulate hours, and would use up the time of hundreds of others.
QUICK_CPU_S_MAX = 0.5
# A slice that was cut off hangs if it ran at least this long, and this many times as long as it needs without the
# mutant. Otherwise it has only run out of time.
HANG_CPU_S_MIN = 5
HANG_SLOWDOWN_MIN = 8
# With 4, the engine cannot play this drill, or a campaign was too short to test everything.
NO_FAILURE = (0, 4)


@dataclass
class Result:
    name: str
    description: str
    # The failure that caught the mutant, and the arguments of `firedrill` that show it.
    caught_by: str | None = None
    command: str | None = None
    executed: bool = False
    cpu_s: float = 0
    slices: int = 0
    # Commands that fail without the mutant too, and those that ran out of time. Neither is a catch.
    fail_anyway: list[str] = field(default_factory=list)
    cut_off: list[str] = field(default_factory=list)


def play(firedrill: Path, files: Files, mutant: Mutant, budget_s: float) -> Result:
    result = Result(mutant.name, mutant.description)
    queues = schedule.queues(mutant, files)
    while not result.caught_by and (left_s := budget_s - result.cpu_s - limited.POLL_S) > 0:
        queue = min(queues, key=schedule.Queue.turn)
        arguments = next(queue.slices, None)
        if not arguments:
            queues.remove(queue)
            if queue.postponed:
                queues.append(replace(queue, slices=iter(queue.postponed), quick_first=False, postponed=[]))
            continue

        slice_s_max = QUICK_CPU_S_MAX if queue.quick_first else SLICE_CPU_S_MAX
        run = limited.run(firedrill, [*arguments, "--format=json"], mutant.name, min(left_s, slice_s_max))
        queue.cpu_s += run.cpu_s
        queue.executed |= run.executed
        result.cpu_s += run.cpu_s
        result.executed |= run.executed
        result.slices += 1

        if queue.quick_first and run.limit == "cpu":
            queue.postponed.append(arguments)
        elif run.exit_code not in NO_FAILURE:
            judge(firedrill, arguments, run, result)
    return result


def judge(firedrill: Path, arguments: list[str], run: limited.Run, result: Result) -> None:
    """Records whether a slice that did not pass is the mutant's fault. The control run is not charged to the budget."""
    if run.limit == "cpu":
        failure = "hang"
        is_suspect = run.executed and run.cpu_s >= HANG_CPU_S_MIN
        control_s_max = run.cpu_s / HANG_SLOWDOWN_MIN
        dismissed = result.cut_off
    else:
        failure, arguments = narrow(arguments, run)
        is_suspect = run.executed
        control_s_max = 3 * SLICE_CPU_S_MAX
        dismissed = result.fail_anyway

    if is_suspect and limited.run(firedrill, [*arguments, "--format=json"], "", control_s_max).exit_code == 0:
        result.caught_by = failure
        result.command = " ".join(arguments)
    else:
        dismissed.append(" ".join(arguments))


def narrow(arguments: list[str], run: limited.Run) -> tuple[str, list[str]]:
    """What failed, and the arguments that play only the failing drill, if the report names it."""
    try:
        report = json.loads(run.output)
    except json.JSONDecodeError:
        return run.limit or f"exit code {run.exit_code}", arguments

    if failures := report.get("failures"):
        assert arguments[-2] == "--seeds"
        return str(failures[0]["identity"]), [*arguments[:-1], str(failures[0]["seeds"][0])]
    return report.get("identity") or report.get("verdict") or f"exit code {run.exit_code}", arguments
