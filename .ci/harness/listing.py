"""The mutants that there are: those that cargo-mutants lists, and the bugs that a patch plants."""

import hashlib
import json
import re
import subprocess
import sys
import tempfile
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from . import scope, scratch, tools
from .scratch import Files

PLANTED = "Planted"


@dataclass(frozen=True)
class Mutant:
    # The value of FIREDRILL_MUTANT that switches it on.
    name: str
    file: str
    description: str
    # One of cargo-mutants' genres, or PLANTED.
    genre: str
    # The bytes of the file that are replaced.
    start: int = 0
    end: int = 0
    replacement: str = ""


def patched(files: Files, patch: Path) -> Files:
    with tempfile.TemporaryDirectory() as folder:
        scratch.write(Path(folder), files)
        if subprocess.run(["git", "apply", patch.resolve()], cwd=folder, check=False).returncode:
            sys.exit(f"{patch} does not apply to this commit: rebase it, or choose another --revision")
        return scratch.read(Path(folder))


def planted(files: Files) -> list[Mutant]:
    found: dict[str, Mutant] = {}
    for path, source in sorted(files.items()):
        if path.startswith(scope.ROOTS) and path.endswith(".rs"):
            for name in re.findall(r'mutant::on\(\s*"([^"]+)"', source.decode()):
                found.setdefault(name, Mutant(name, path, f"{path}: planted", PLANTED))
    return list(found.values())


def generated(files: Files, unpatched: Files) -> list[Mutant]:
    """The mutants of all lines that count, except for lines that a patch wrote."""
    with tempfile.TemporaryDirectory() as folder:
        scratch.write(Path(folder), files)
        flags = ["--list", "--json", "--package=firedrill-core", "--package=firedrill-runtime"]
        entries = json.loads(subprocess.check_output([tools.cargo_mutants(), "mutants", *flags], cwd=folder))

    counted = scope.counted_lines(files)
    mutants = []
    seen: Counter[str] = Counter()
    for entry in entries:
        path = entry["file"]
        lines = files[path].splitlines(keepends=True)
        span = entry["span"]
        anchor = entry["function"]["span"] if entry["genre"] == "FnValue" else span
        line = lines[anchor["start"]["line"] - 1].strip()
        if span["start"]["line"] not in counted[path] or line not in unpatched.get(path, b""):
            continue

        # Without the line's number, so that a mutant keeps its name when other code moves.
        identity = f"{path} {entry['name'].split(': ', 1)[1]} {line.decode()}"
        seen[identity] += 1
        name = hashlib.sha256(f"{identity} {seen[identity]}".encode()).hexdigest()[:10]

        start = offset(lines, **span["start"])
        end = offset(lines, **span["end"])
        mutants.append(Mutant(name, path, entry["name"], entry["genre"], start, end, entry["replacement"]))
    return mutants


def offset(lines: list[bytes], line: int, column: int) -> int:
    """cargo-mutants counts characters from 1, whereas the parser and rustc count bytes."""
    return sum(map(len, lines[: line - 1])) + len(lines[line - 1].decode()[: column - 1].encode())
