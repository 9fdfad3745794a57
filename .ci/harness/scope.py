"""The code that drills are measured against: src/core and src/runtime, without the exclusions listed here.

Only tests, configuration parsing, formatting, and real sockets, files and clocks may be excluded. That drills do not
reach some code is never a reason.
"""

import re
import sys
from dataclasses import dataclass
from fnmatch import fnmatch

from . import syntax
from .scratch import Files

ROOTS = ("src/core/", "src/runtime/")


@dataclass(frozen=True)
class Exclusion:
    # A pattern for paths below src, in which `*` also matches `/`.
    files: str
    reason: str
    # Regular expressions for the header of a module, impl or function: what is excluded, if not the whole file, and
    # what counts nevertheless.
    only: str | None = None
    keep: str | None = None


EXCLUSIONS = [
    Exclusion("*/tests/*", "tests"),
    Exclusion("*/tests.rs", "tests"),
    Exclusion("*", "tests: inline modules and their accessors", only=r"#\[cfg\((all\()?test\b"),
    Exclusion("*/support.rs", "tests: their fixtures"),
    Exclusion("core/netting/store/contract*", "tests: the suite that every store must pass"),
    Exclusion("core/benches/*", "tests: benchmarks, which are not part of the library"),
    Exclusion("runtime/examples/*", "real sockets: an example, which is not part of the library"),
    Exclusion(
        "core/config/*",
        "configuration parsing, except for what a running node derives from its settings",
        keep=r"fn (advertise|advertised|advertise_name|timing|calendar|elapsed_max|epoch_max_age)\(",
    ),
    Exclusion("*", "formatting: Display, Debug and serde's `expecting`", only=r"fn (fmt|expecting)\(.*Formatter"),
    Exclusion("runtime/node/exposition.rs", "formatting: Prometheus exposition"),
    Exclusion("runtime/node/series.rs", "formatting: Prometheus exposition of the netting"),
    Exclusion("runtime/node/verify/status.rs", "formatting: Prometheus exposition of the store", only=r"fn render\("),
    Exclusion("runtime/node/handle.rs", "formatting: joins the Prometheus exposition", only=r"fn metrics\("),
    Exclusion("core/metrics.rs", "formatting: names and help texts for Prometheus", only=r"fn series\("),
    Exclusion("runtime/cluster.rs", "real sockets: starts a node on them", only=r"fn (start\w*|random_seed)\("),
    Exclusion("runtime/refusal.rs", "real sockets and files: the wording of their errors"),
    Exclusion("runtime/files.rs", "real files: reads tokens and secrets"),
    Exclusion("runtime/secrets.rs", "real files: reads `secrets_file`"),
    Exclusion("runtime/clock.rs", "real clocks", only=r"SystemClock$|fn wall_time\("),
]


def counted_lines(files: Files) -> dict[str, set[int]]:
    """The numbers of the lines that are not excluded, by file."""
    counted = {}
    unused = set(EXCLUSIONS)
    for path, source in sorted(files.items()):
        if not (path.startswith(ROOTS) and path.endswith(".rs")):
            continue
        everything = set(range(1, source.count(b"\n") + 2))
        items = [(header, syntax.lines(node)) for header, node in syntax.items(source)]
        items += syntax.macro_functions(source)

        counted[path] = everything.copy()
        for exclusion in EXCLUSIONS:
            if fnmatch(path, f"src/{exclusion.files}"):
                excluded = matching(items, exclusion.only) if exclusion.only else everything
                counted[path] -= excluded - matching(items, exclusion.keep)
                if excluded:
                    unused.discard(exclusion)

    if unused:
        sys.exit(f"these exclusions match no code; correct or remove them in {__file__}: {unused}")
    return counted


def matching(items: list[tuple[str, range]], pattern: str | None) -> set[int]:
    return {line for header, lines in items if pattern and re.search(pattern, header) for line in lines}
