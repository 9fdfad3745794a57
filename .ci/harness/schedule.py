"""Which drills are played against a mutant, and in which order: those that suit its file get most of the time."""

import itertools
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import PurePath

from .listing import PLANTED, Mutant
from .scratch import Files

SHIPPED = re.compile(r"scenarios/(gossip|issuance|netting|node|regressions)/[^_][^/]*\.toml")
# Seeds in a slice, for about a second of CPU time.
SLICE_SEEDS = {
    "event": {"gossip": 60, "issuance": 15, "fencing": 10, "netting": 15, "all": 8, "takeover": 10},
    "turmoil": {"gossip": 4, "issuance": 2, "fencing": 1, "netting": 3, "all": 2, "takeover": 1},
}
# The profiles that suit a file, the best first. The first pattern that matches its path applies.
SUITED = [
    (r"fence|election|machine/poll", ["fencing", "issuance"]),
    (r"takeover", ["takeover", "netting"]),
    (r"credit", ["all", "netting"]),
    (r"issuance|node/issue", ["issuance", "fencing"]),
    (r"netting|placement|node/net|runtime/node/", ["netting", "all"]),
    (r"", ["gossip", "all"]),
]
# The fast wire bypasses most of this code.
NEEDS_BYTES = re.compile(r"core/(wire|link|endpoint)")
# Only a drill that executes a mutant can catch it, so such queues get this many times their share.
EXECUTED_FACTOR = 6


@dataclass
class Queue:
    """Slices of one kind, each given as the arguments of `firedrill`."""

    slices: Iterator[list[str]]
    share: float
    # Whether a slow slice is put off until the others have been played.
    quick_first: bool = False
    cpu_s: float = 0
    executed: bool = False
    postponed: list[list[str]] = field(default_factory=list)

    def turn(self) -> float:
        """The queue with the lowest value is next. The added second makes the largest share start."""
        return (self.cpu_s + 1) / (self.share * (EXECUTED_FACTOR if self.executed else 1))


def queues(mutant: Mutant, files: Files) -> list[Queue]:
    best, second = next(profiles for pattern, profiles in SUITED if re.search(pattern, mutant.file))
    # The event engine plays far more drills in a second, but does not run the runtime.
    engines = {"turmoil": 1} if mutant.file.startswith("src/runtime/") else {"event": 2, "turmoil": 1}

    found = []
    for engine, share in engines.items():
        flags = ["--engine", engine]
        if engine == "event" and NEEDS_BYTES.search(mutant.file):
            flags += ["--wire", "full"]

        for profile, seeds in SLICE_SEEDS[engine].items():
            found.append(Queue(random_drills(flags, profile, seeds), share * {best: 6, second: 3}.get(profile, 1)))
        if mutant.genre != PLANTED:
            # The largest share, because each of these was written for a case of its own, and they come to an end.
            found.append(Queue(shipped_drills(flags, best, mutant, files), share * 12, quick_first=True))
    return found


def random_drills(flags: list[str], profile: str, seeds: int) -> Iterator[list[str]]:
    campaign = ["fuzz", *flags, "--profile", profile, "--jobs=1", "--fail-fast", "--shrink-for=0s"]
    for first in itertools.count(step=seeds):
        yield [*campaign, "--seeds", f"{first}..{first + seeds}"]


def shipped_drills(flags: list[str], profile: str, mutant: Mutant, files: Files) -> Iterator[list[str]]:
    wanted = {"fencing": "issuance", "all": "netting", "takeover": "netting"}.get(profile, profile)
    word = PurePath(mutant.file).stem.encode()

    def distance(path: str) -> tuple[bool, bool, str]:
        text = path.encode() + files[path]
        subject = next((subject for subject in ("netting", "issuance") if subject.encode() in text), "gossip")
        return subject != wanted, word not in text, path

    for path in sorted(filter(SHIPPED.fullmatch, files), key=distance):
        if "turmoil" in flags or not path.startswith("scenarios/node/"):
            yield ["run", *flags, path]
