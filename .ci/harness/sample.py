"""Draws a seeded sample of mutants that compile."""

import hashlib
import json
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

from . import rewrite, scratch
from .listing import Mutant
from .scratch import Files

FOLDER = scratch.FOLDER / "mutants"
WRAPPER = f'build.rustc-workspace-wrapper="{scratch.REPOSITORY}/.ci/harness/switchable"'
# A check costs the same for any number of mutants, so spare candidates save rounds.
CANDIDATES_PER_MUTANT = 3


def draw(files: Files, mutants: list[Mutant], seed: int, size: int) -> tuple[list[Mutant], dict[Mutant, str]]:
    """The first usable mutants in the seed's order, and why those between them were skipped."""
    # Unlike a shuffle, this keeps most of a sample when the code changes a little.
    order = sorted(mutants, key=lambda mutant: hashlib.sha256(f"{seed} {mutant.name}".encode()).digest())

    unusable: dict[Mutant, str] = {}
    usable: list[Mutant] = []
    tried = 0
    while len(usable) < size:
        if tried >= len(order):
            sys.exit(f"only {len(usable)} mutants can be played: choose a smaller --size")
        candidates = order[tried : tried + size * CANDIDATES_PER_MUTANT]
        tried += len(candidates)
        unusable |= find_unusable(files, candidates)
        usable += [mutant for mutant in candidates if mutant not in unusable]

    last = order.index(usable[size - 1])
    return usable[:size], {mutant: unusable[mutant] for mutant in order[:last] if mutant in unusable}


def find_unusable(files: Files, candidates: list[Mutant]) -> dict[Mutant, str]:
    unusable = {}
    switches = []
    for mutant in candidates:
        try:
            switches.append(rewrite.switch(mutant, files[mutant.file]))
        except rewrite.Unusable as why:
            unusable[mutant] = str(why)

    # Errors hide others: those of the runtime, for example, appear only once the core compiles.
    while broken := check(files, [each for each in switches if each.mutant not in unusable]):
        unusable |= broken
    return unusable


def check(files: Files, switches: list[rewrite.Switch]) -> dict[Mutant, str]:
    """The mutants that one `cargo check` rejects, each with its error."""
    print(f"checking whether {len(switches)} mutants compile", flush=True)
    files, spans = rewrite.rewritten(files, switches)
    # Not in the sources of the build, which would then look changed.
    sources = FOLDER / "checked"
    scratch.write(sources, files)

    command = ["cargo", "check", "--locked", "--package=firedrill-runtime", "--message-format=json"]
    command += [f"--target-dir={scratch.FOLDER / 'target'}", f"--config={WRAPPER}"]
    checked = subprocess.run(command, cwd=sources, capture_output=True, text=True, check=False)
    messages = [json.loads(line).get("message") for line in checked.stdout.splitlines()]
    errors = [message for message in messages if message and message["level"] == "error"]

    broken = {mutant: f"does not compile: {error['message']}" for error in errors if (mutant := blame(error, spans))}
    if checked.returncode and not broken:
        rendered = "".join(error["rendered"] for error in errors)
        sys.exit(f"{rendered}{checked.stderr}{sources} has errors outside the mutants: check the commit and the patch")
    return broken


def blame(error: Any, spans: dict[Mutant, range]) -> Mutant | None:
    """The innermost mutant at the place of an error."""
    for path, position in places(error):
        if around := [mutant for mutant, span in spans.items() if mutant.file == path and position in span]:
            return min(around, key=lambda mutant: len(spans[mutant]))
    return None


def places(error: Any) -> Iterator[tuple[str, int]]:
    for span in sorted(error["spans"], key=lambda span: not span["is_primary"]):
        while span["expansion"]:
            span = span["expansion"]["span"]
        yield span["file_name"], span["byte_start"]
