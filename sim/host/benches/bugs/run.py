#!/usr/bin/env python3
"""Fuzzes releases with public bugs, without telling the search where they are, and prints a table of README.md.

Each result is kept in the folder as soon as it is known, so the same command resumes after Ctrl-C. The exit code is 1 if
a fixed release fails, or if aimed faults miss a bug that the command names. The finding for a bug of a library counts
only if it passes on the fixed release, and that for a server only if the fixed release does not fail in the same way.
"""

import argparse
import json
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import time
import tomllib
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
WAYS = ["aimed", "plain", "steered", "fixed"]
# A hunt that takes less than this is repeated with other seeds.
REPEATED_BELOW = 120
STARTS = 3
SEEDS_A_START = 100_000
FIXED_SECONDS = 180
# Every lost write has the same identity, so `known` would hide the bug too.
OF_HISTORY = ("linearizable", "converges")


@dataclass
class Hunt:
    seconds: float = 0.0
    drills: int = 0
    finding: str | None = None
    steps: int | None = None
    # Failures that are not the bug: the identity and the file of each.
    others: list[tuple[str, str]] = field(default_factory=list)


def cpu_seconds(pid: int) -> float:
    """Of a process and all below it, whether they have ended or not."""
    try:
        ticks = sum(map(int, Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]))
        children = " ".join(path.read_text() for path in Path(f"/proc/{pid}/task").glob("*/children"))
    except OSError:
        return 0.0
    return ticks / os.sysconf("SC_CLK_TCK") + sum(cpu_seconds(int(child)) for child in children.split())


def fuzz(command: list[str], folder: Path, seconds: float, shrinks: bool) -> tuple[dict[str, Any], float]:
    """The report of a campaign, and its CPU up to the first failure or the limit."""
    report, log, used = folder / "report.json", folder / "log", 0.0
    with (
        report.open("w") as out,
        log.open("w") as err,
        subprocess.Popen(command, cwd=HERE, stdout=out, stderr=err) as campaign,
    ):
        while campaign.poll() is None and used < seconds and "shrinking" not in log.read_text():
            used = max(used, cpu_seconds(campaign.pid))
            time.sleep(0.1)
        if not (shrinks and "shrinking" in log.read_text()):
            campaign.send_signal(signal.SIGINT)
    if not report.read_text() or campaign.returncode == 130 and used < seconds:
        sys.exit(f"{folder} has no result: {log.read_text()}")
    return json.loads(report.read_text()), used


def play(firedrill: str, drill: Path) -> tuple[int, str]:
    """The exit code and the output of a drill. The output is also kept beside it, to be read against the report."""
    # Signatures refer to the timeline, the logs and the broken rule, which the short report of a stack omits.
    command = [firedrill, "run", str(drill), "--verbose"]
    run = subprocess.run(command, cwd=HERE, capture_output=True, text=True, check=False)
    drill.with_suffix(".txt").write_text(run.stdout + run.stderr)
    return run.returncode, run.stdout


def shows_bug(firedrill: str, bug: dict[str, Any], finding: Path) -> bool:
    _, output = play(firedrill, finding)
    return re.search(bug["signature"], output) is not None


def is_gone_on_fix(firedrill: str, bug: dict[str, Any], finding: Path) -> bool:
    """Plays a copy of the finding, with all its seeds, on the stack of the fixed release."""
    stack = f"stack = {json.dumps(str(HERE / bug['name'] / bug['fixed_file']))}"
    text, count = re.subn(r"(?m)^stack = .*$", lambda _: stack, finding.read_text())
    if count == 0:
        # The finding of a file with [nodes] has a copy of its settings. Only the shared boot belongs to the drill.
        boot = "".join(f"config.{line}\n" for line in re.findall(r"(?m)^shared_boot = .*$", text))
        text = f"{text[: text.index('[nodes]')]}{stack}\n{boot}{text[text.index('[[step]]') :]}"

    copy = finding.with_stem(f"{finding.stem}-on-fix")
    copy.write_text(text)
    code, output = play(firedrill, copy)
    if bug["is_library"]:
        return code == 0

    # A fixed server may have other bugs, or no longer make the call that a step waits for.
    return code in (0, 4) or code in (1, 3) and re.search(bug["signature"], output) is None


def saved_drills(report: dict[str, Any]) -> list[tuple[str, str | None, int | None]]:
    """The description, the name and the number of steps of each failing drill that a campaign has saved."""
    drills = []
    for failed in report["failures"]:
        found = failed["found"]
        drills.append((failed["identity"], found and found["name"], found and found["steps"][1]))

    for pair in report.get("survival", {}).get("cells", []):
        kept = pair.get("example", {}).get("kept")
        if kept and all(name != kept["name"] for _, name, _ in drills):
            drills.append((f"{pair['situation']} ({pair['service']})", kept["name"], None))
    return drills


def hunt(options: argparse.Namespace, bug: dict[str, Any], way: str, start: int) -> Hunt:
    folder = options.folder / bug["name"] / f"{way}-{start}"
    if (folder / "hunt.json").exists():
        return Hunt(**json.loads((folder / "hunt.json").read_text()))
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    stack = HERE / bug["name"] / bug["fixed_file" if way == "fixed" else "file"]
    limit = FIXED_SECONDS if way == "fixed" else options.minutes * 60
    seed, result = options.first_seed + start * SEEDS_A_START, Hunt()
    while result.seconds < limit and not result.finding:
        known = sorted({identity for identity, _ in result.others if not identity.startswith(OF_HISTORY)})
        if bug["is_library"]:
            # Different bugs fail an application's only check, or end it with the same error.
            known = []
        (folder / "fuzz.toml").write_text(
            f'name = "{bug["name"]}"\nabout = "The benchmark."\nstack = {json.dumps(str(stack))}\n'
            f"[fuzz]\naim = {json.dumps(way != 'plain')}\nknown = {json.dumps(known)}\n"
        )
        command = [options.firedrill, "fuzz", str(folder / "fuzz.toml"), "--keep", str(folder), "--format", "json"]
        command += ["--jobs", "1", "--seeds", f"{seed}..{seed + SEEDS_A_START}"]
        # A new campaign repeats its survey and its determinism check. After another failure of an application, the
        # second campaign therefore takes all the time that is left, and keeps a drill for each failing situation.
        command += [] if bug["is_library"] and result.others else ["--fail-fast"]
        command += ["--faults", "race"] if options.races else []
        command += ["--steer"] if way == "steered" else []
        shrinks = (way, start) == ("aimed", 0) and not options.no_shrinking
        report, used = fuzz(command, folder, limit - result.seconds, shrinks)
        result.seconds += used
        result.drills += report["totals"]["seeds"]
        seed = max((failed["seeds"][-1] + 1 for failed in report["failures"]), default=seed)
        for identity, name, steps in saved_drills(report):
            drill = str(folder / f"{name}.toml") if name else ""
            if not drill or not shows_bug(options.firedrill, bug, Path(drill)):
                result.others.append((identity, drill))
            elif bug["fixed"] and not is_gone_on_fix(options.firedrill, bug, Path(drill)):
                result.others.append((f"{identity} (also on the fix)", drill))
            else:
                result.finding, result.steps = drill, steps
                break
    (folder / "hunt.json").write_text(json.dumps(asdict(result)))
    print(f"{bug['name']}, {way}, start {start + 1}: {result}", file=sys.stderr)
    return result


def hunts(options: argparse.Namespace, bug: dict[str, Any], way: str) -> list[Hunt]:
    if way == "fixed" and not bug["fixed"]:
        return []
    first = hunt(options, bug, way, 0)
    is_repeated = way != "fixed" and first.finding and first.seconds < REPEATED_BELOW
    return [first] + [hunt(options, bug, way, start) for start in range(1, options.starts if is_repeated else 1)]


def alarms(bug: dict[str, Any], result: Hunt) -> int:
    """The failures of a fixed release that are not known to be true."""
    unfixed = tuple(bug.get("unfixed", []))
    return bool(result.finding) + sum(not identity.startswith(unfixed) for identity, _ in result.others)


def cell(bug: dict[str, Any], way: str, results: list[Hunt]) -> str:
    if way == "fixed":
        if not results:
            return "no fix"
        failures, drills = alarms(bug, results[0]), results[0].drills
        if failures:
            return f"{failures} of {drills} drills fail"
        return f"{drills} drills, with another defect" if results[0].others else f"{drills} drills pass"
    median = statistics.median(result.seconds if result.finding else float("inf") for result in results)
    is_upper_bound = bug["is_library"] and any(result.others for result in results)
    return "missed" if median == float("inf") else f"{'≤ ' * is_upper_bound}{median:.0f} s"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("firedrill", type=os.path.abspath, help="an optimised build")
    parser.add_argument("names", nargs="*", help="bugs of the list; all without one")
    parser.add_argument("--libraries", action="store_true", help="the list is libraries.toml, not bugs.toml")
    parser.add_argument("--held-out", action="store_true", help="the list is held-out.toml, which also has libraries")
    parser.add_argument("--races", action="store_true", help="the list is races.toml, and only races are played")
    parser.add_argument("--outside", action="store_true", help="the list is outside.toml, with clients of HTTP APIs")
    parser.add_argument("--built-in", action="store_true", help="use built-in.toml, which has no client or check")
    parser.add_argument("--ways", help=f"some of {','.join(WAYS)}; by default aimed, and for servers plain and fixed")
    parser.add_argument("--minutes", type=float, default=10, help="of CPU, after which a bug counts as missed")
    parser.add_argument("--starts", type=int, default=STARTS, help="of a hunt that takes less than two minutes")
    parser.add_argument("--no-shrinking", action="store_true", help="saves minutes for each failure")
    parser.add_argument("--first-seed", type=int, default=0)
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("--folder", type=lambda path: Path(path).resolve(), default=HERE / "../../../../target/bugs")
    options = parser.parse_intermixed_args()
    options.libraries |= options.held_out or options.races or options.outside

    ways = (options.ways or ("aimed" if options.libraries else "aimed,plain,fixed")).split(",")
    if unknown := set(ways) - set(WAYS):
        parser.error(f"there is no way called {unknown.pop()}")

    lists = {
        "outside.toml": options.outside,
        "races.toml": options.races,
        "held-out.toml": options.held_out,
        "libraries.toml": options.libraries,
    }
    listing = HERE / next((name for name, is_chosen in lists.items() if is_chosen), "bugs.toml")
    files = {"file": "built-in.toml", "fixed_file": "built-in-fixed.toml"}
    if not options.built_in:
        files = {"file": "bug.toml", "fixed_file": "fixed.toml"}
    bugs = [bug | files | {"is_library": options.libraries} for bug in tomllib.loads(listing.read_text())["bug"]]
    bugs = [bug for bug in bugs if (HERE / bug["name"] / bug["file"]).exists()]
    if unknown := set(options.names) - {bug["name"] for bug in bugs}:
        parser.error(f"{listing.name} has no bug called {unknown.pop()}")
    bugs = [bug for bug in bugs if not options.names or bug["name"] in options.names]
    subprocess.run([HERE / "install", *(bug["name"] for bug in bugs)], check=True, stdout=sys.stderr)

    pool = ThreadPoolExecutor(options.jobs)
    jobs = {(bug["name"], way): pool.submit(hunts, options, bug, way) for way in ways for bug in bugs}
    try:
        results = {key: job.result() for key, job in jobs.items()}
    finally:
        pool.shutdown(cancel_futures=True)
    print(f"| bug | release | cluster | steps | {' | '.join(ways)} |\n{'|---' * (4 + len(ways))}|")
    for bug in bugs:
        steps = next((result.steps for result in results.get((bug["name"], "aimed"), [])), None)
        about = [f"[{bug['name']}]({bug['report']})", bug["release"], "yes" * bug["cluster"], str(steps or "")]
        print(f"| {' | '.join(about + [cell(bug, way, results[bug['name'], way]) for way in ways])} |")
    for (name, way), found in results.items():
        for identity, drill in dict(other for result in found for other in result.others).items():
            print(f"\nAnother failure of {name} ({way}): {identity}\n  {drill}")
    has_alarm = any(alarms(bug, it) for bug in bugs for it in results.get((bug["name"], "fixed"), []))
    named = [bug for bug in bugs if options.names and "aimed" in ways]
    sys.exit(has_alarm or any(cell(bug, "aimed", results[bug["name"], "aimed"]) == "missed" for bug in named))


if __name__ == "__main__":
    main()
