"""Plays drills against a seeded sample of mutants of src/core and src/runtime: `python3 .ci/mutants.py --seed 1`.

It measures a commit, not the working tree, and runs no unit tests and compares no pinned digests. The same command on
the same commit resumes. It reports the share of the sample that drills catch, and fails only if they miss a planted bug.

A patch plants a bug as `if crate::mutant::on("NAME") { .. }`, in src/core or src/runtime. Only random drills are played
against it. The lines that the patch writes are left out of the sample.
"""

import argparse
import fcntl
import hashlib
import json
import sys
import tomllib
from collections import Counter
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import asdict
from pathlib import Path

from harness import limited, listing, rewrite, sample, scope, scratch, tools, trial
from harness.listing import PLANTED, Mutant
from harness.scratch import Files
from harness.trial import Result

EQUIVALENT = Path(__file__).parent / "harness/equivalent.toml"
# The budget is CPU time, so an optimised build plays more drills.
SETTINGS = [
    sample.WRAPPER,
    # As in the drills of `.ci/run`.
    "profile.dev.package.firedrill-core.debug-assertions=true",
    "profile.dev.package.firedrill-runtime.debug-assertions=true",
    "profile.dev.package.firedrill-core.opt-level=2",
    "profile.dev.package.firedrill-runtime.opt-level=1",
    "profile.dev.package.firedrill-drills.opt-level=1",
]


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, help="the seed of the sample; without it, only --patch is played")
    parser.add_argument("--size", type=int, default=40, help="mutants in the sample (default: 40)")
    parser.add_argument("--patch", type=Path, metavar="FILE", help="a patch with planted bugs")
    parser.add_argument("--revision", default="HEAD", help="the commit to measure (default: HEAD)")
    parser.add_argument("--budget", type=int, default=120, help="CPU seconds for each mutant (default: 120)")
    parser.add_argument("--jobs", type=int, default=1, help="mutants to play in parallel (default: 1)")
    parser.add_argument("--only", nargs="+", metavar="NAME", help="play only these, even if they have a result")
    parser.add_argument("--equivalent", type=Path, default=EQUIVALENT, metavar="FILE", help="mutants not to count")

    arguments = parser.parse_args()
    if arguments.seed is None and not arguments.patch:
        parser.error("give --seed, --patch or both")
    if min(arguments.size, arguments.budget, arguments.jobs) < 1:
        parser.error("--size, --budget and --jobs must be at least 1")
    return arguments


def fingerprint(files: Files, roots: tuple[str, ...], *settings: object) -> str:
    relevant = sorted((path, content) for path, content in files.items() if path.startswith(roots))
    return hashlib.sha256(repr((relevant, settings)).encode()).hexdigest()[:10]


def sampled(files: Files, unpatched: Files, seed: int, size: int) -> list[Mutant]:
    """Draws the sample, unless it was drawn from the same code before."""
    key = fingerprint(files, scope.ROOTS, size, scope.EXCLUSIONS, tools.CARGO_MUTANTS)
    saved = sample.FOLDER / f"sample-{seed}-{key}.json"
    if not saved.exists():
        listed = listing.generated(files, unpatched)
        drawn, skipped = sample.draw(files, listed, seed, size)
        reasons = {mutant.description: why for mutant, why in skipped.items()}
        content = {"listed": len(listed), "drawn": [asdict(mutant) for mutant in drawn], "skipped": reasons}
        saved.write_text(json.dumps(content, indent=2))

    record = json.loads(saved.read_text())
    print(f"drew {size} of {record['listed']} mutants: {saved}")
    for why, count in Counter(why.partition(":")[0] for why in record["skipped"].values()).items():
        print(f"skipped {count}: {why}")
    return [Mutant(**fields) for fields in record["drawn"]]


def read_results(log: Path) -> dict[str, Result]:
    """The latest result of each mutant."""
    lines = log.read_text().splitlines() if log.exists() else []
    return {fields["name"]: Result(**fields) for fields in map(json.loads, lines)}


def describe(result: Result) -> str:
    if result.caught_by:
        outcome = f"caught after {result.cpu_s:.1f} s by {result.caught_by}: firedrill {result.command}"
    else:
        outcome = f"SURVIVED {result.cpu_s:.0f} s, {'executed' if result.executed else 'never executed'}"
    return f"{result.name} {result.description}\n    {outcome}"


def play_all(firedrill: Path, files: Files, mutants: list[Mutant], log: Path, arguments: argparse.Namespace) -> None:
    with ThreadPoolExecutor(arguments.jobs) as pool, log.open("a") as output:
        trials = [pool.submit(trial.play, firedrill, files, mutant, arguments.budget) for mutant in mutants]
        try:
            for finished in as_completed(trials):
                print(json.dumps(asdict(finished.result())), file=output, flush=True)
                print(describe(finished.result()), flush=True)
        finally:
            limited.cancelled.set()
            pool.shutdown(cancel_futures=True)


def summarise(title: str, results: list[Result]) -> bool:
    """Prints the score and the survivors, and returns whether there is no survivor."""
    if not results:
        return True
    survivors = [result for result in results if not result.caught_by]
    caught = len(results) - len(survivors)

    print(f"\n{title}: caught {caught} of {len(results)} ({100 * caught / len(results):.1f} %)")
    for result in survivors:
        print(describe(result))
    for command in sorted({command for result in results for command in result.fail_anyway}):
        print(f"warning: this does not pass without a mutant either: firedrill {command}")
    return not survivors


def measure(arguments: argparse.Namespace) -> bool:
    equivalent = tomllib.loads(arguments.equivalent.read_text())
    if unexplained := [name for name, reason in equivalent.items() if not reason]:
        sys.exit(f"{arguments.equivalent}: give a reason for {', '.join(unexplained)}")

    commit = scratch.resolve(arguments.revision)
    unpatched = scratch.committed(commit)
    files = listing.patched(unpatched, arguments.patch) if arguments.patch else unpatched
    planted = listing.planted(files)
    if arguments.patch and not planted:
        sys.exit(f'{arguments.patch} plants no bug: put each behind `crate::mutant::on("NAME")`')
    drawn = [] if arguments.seed is None else sampled(files, unpatched, arguments.seed, arguments.size)

    chosen = []
    for mutant in drawn + planted:
        if mutant.name in equivalent:
            print(f"{mutant.name} {mutant.description}\n    does not count: {equivalent[mutant.name]}")
        elif not arguments.only or mutant.name in arguments.only:
            chosen.append(mutant)
    if unknown := set(arguments.only or []) - {mutant.name for mutant in chosen}:
        sys.exit(f"--only: no mutant that counts in this sample or patch is named {', '.join(sorted(unknown))}")

    # A commit that changes only documentation or the list of equivalent mutants keeps the results.
    key = fingerprint(files, (*scope.ROOTS, "sim/", "scenarios/", "Cargo."), arguments.budget)
    log = sample.FOLDER / f"results-{key}.jsonl"
    print(f"results for {commit[:8]}: {log}", flush=True)
    done = {} if arguments.only else read_results(log)
    if pending := [mutant for mutant in chosen if mutant.name not in done]:
        switched, _ = rewrite.rewritten(files, [rewrite.switch(mutant, files[mutant.file]) for mutant in drawn])
        play_all(scratch.build(sample.FOLDER, switched, SETTINGS), files, pending, log, arguments)

    results = read_results(log)
    of_sample = [results[mutant.name] for mutant in chosen if mutant.genre != PLANTED]
    of_patch = [results[mutant.name] for mutant in chosen if mutant.genre == PLANTED]
    summarise("mutants", of_sample)
    return summarise("planted bugs", of_patch)


def main() -> None:
    arguments = parse_arguments()
    sample.FOLDER.mkdir(parents=True, exist_ok=True)

    # A second run would replace the binary, and the mutants of the first would all survive.
    with (sample.FOLDER / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(f"another run is using {sample.FOLDER}: wait for it to finish")

        try:
            sys.exit(0 if measure(arguments) else 1)
        except KeyboardInterrupt:
            sys.exit("interrupted: the same command resumes on the same commit")


if __name__ == "__main__":
    main()
