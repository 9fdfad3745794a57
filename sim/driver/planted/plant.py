"""Plants bugs in a copy of the production driver, and checks that a campaign on turmoil finds each: `plant.py FOLDER FIRST_SEED`.

FOLDER gets the copy of the tracked files, and its build. One build serves all bugs, since `PLANTED` selects one at run time.
"""

import json
import os
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
TEST = "campaigns::the_driver_survives_random_drills"
SEEDS = 300


@dataclass(frozen=True)
class Bug:
    name: str
    file: str
    correct: str
    # `PLANTED` stands for the condition that the bug is on.
    faulty: str


BUGS = [
    Bug(
        "framing: a short write drops the rest",
        "outbound.rs",
        "bytes = &bytes[written..];",
        "bytes = if PLANTED { &[] } else { &bytes[written..] };",
    ),
    Bug(
        "framing: a tag is not checked",
        "wire.rs",
        "if self.tagger.next_tag(payload) != *tag {",
        "if self.tagger.next_tag(payload) != *tag && !PLANTED {",
    ),
    Bug(
        "recovery: a torn tail stays in the file",
        "log/mod.rs",
        "if contents.length < bytes.len() {",
        "if PLANTED { self.length = bytes.len(); } else if contents.length < bytes.len() {",
    ),
    Bug(
        "recovery: a checkpoint's name is not synced",
        "log/mod.rs",
        "self.sync_directory().await?;\n\n        self.header = header;",
        "if !PLANTED { self.sync_directory().await?; } self.header = header;",
    ),
    Bug(
        "ordering: a write is reported before its sync",
        "log/mod.rs",
        "self.sync(LOG).await?;\n        self.length += batch_length;",
        "if !PLANTED { self.sync(LOG).await?; } self.length += batch_length;",
    ),
    Bug(
        "ordering: a queue is sent from its end",
        "outbound.rs",
        "self.messages.pop_front()?",
        "if PLANTED { self.messages.pop_back() } else { self.messages.pop_front() }?",
    ),
    Bug(
        "ordering: an older connection outlives a newer one",
        "inbound.rs",
        "older.revoke();",
        "if PLANTED { connection.revoke(); } else { older.revoke(); }",
    ),
]


def build(folder: Path) -> str:
    """Returns the path of the test binary."""
    copy = folder / "sources"
    subprocess.run(["git", "checkout-index", "--all", "--force", f"--prefix={copy}/"], cwd=ROOT, check=True)

    for bug in BUGS:
        path = copy / "src/driver" / bug.file
        source = path.read_text()
        if source.count(bug.correct) != 1:
            sys.exit(f"src/driver/{bug.file} no longer has exactly one place for '{bug.name}': update {__file__}")

        condition = f'std::env::var("PLANTED").is_ok_and(|name| name == "{bug.name}")'
        path.write_text(source.replace(bug.correct, bug.faulty.replace("PLANTED", condition)))

    suite = ["--package=firedrill-sim-driver", "--test=suite"]
    command = ["cargo", "test", "--locked", *suite, "--no-run", "--message-format=json"]
    environment = {**os.environ, "CARGO_TARGET_DIR": str(folder / "target")}
    messages = subprocess.check_output(command, cwd=copy, env=environment, text=True).splitlines()
    return str(next(filter(None, (json.loads(message).get("executable") for message in messages))))


def play(binary: str, bug: str, first: int) -> str | None:
    """Returns what the campaign has found."""
    environment = {**os.environ, "PLANTED": bug, "FIREDRILL_SEEDS": f"{first}..{first + SEEDS}"}
    command = [binary, "--include-ignored", "--exact", TEST]
    ended = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)

    if "1 passed" in ended.stdout:
        return None
    finding = re.search(r"✗ (.*)", ended.stdout)
    verdict = re.search(r"FAIL +(\d+ of [\d,]+ drills?)", ended.stdout)
    if not (finding and verdict):
        sys.exit(f"the campaign has ended without a verdict:\n{ended.stdout}{ended.stderr}")
    return f"{verdict[1]}: {finding[1]}"


def main() -> None:
    folder, first = Path(sys.argv[1]).resolve(), int(sys.argv[2])
    binary = build(folder)

    findings = []
    for bug in BUGS:
        findings.append(play(binary, bug.name, first))
        print(f"{bug.name}\n  {findings[-1] or 'MISSED'}", flush=True)

    unplanted = play(binary, "", first)
    print(f"no bug\n  {unplanted or 'passes'}")
    sys.exit(0 if all(findings) and unplanted is None else 1)


if __name__ == "__main__":
    main()
