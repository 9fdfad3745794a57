"""Records what a release stores and answers, for the tests that keep later versions compatible with it.

    .ci/postgres python3 tests/live/record.py VERSION

This builds the tag vVERSION, or `--commit`, and writes `src/daemon/tests/released/VERSION` and `tests/released/VERSION`, where the tests
find them. It needs Linux on x86-64, `pg_dump` and libfaketime.

A store is filled, and its node killed with a session open. The release then starts once more on that store, and its answers are
recorded. The tests send the same requests to this version, on the same store.

Campaigns find a bug in each of the systems in `subjects`. The tests play their findings, artifacts and `known` lists on the same systems.
"""

import argparse
import itertools
import json
import os
import re
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

from nodes import STORE_SECRET, Node, eventually, has_flag, killed_at_exit, legs, new_database

ROOT = Path(__file__).resolve().parents[2]
# Nodes run this far in the past, so that no machine that runs the tests takes their rows for rows from the future.
DAYS_AGO = 400
SUBJECTS = Path("tests/live/subjects")
# tests/released/findings.rs plays the same seeds.
SEEDS = "0..8"
# What depends on the machine or the moment; the tests choose their own.
LOCAL_SETTINGS = ("cluster.bind_addr", "store.url")


class EarlierNode(Node):
    days_ago = DAYS_AGO

    def environment(self) -> dict[str, str]:
        libraries = sorted(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
        if not libraries:
            raise SystemExit("libfaketime is not installed: apt-get install libfaketime")
        clock = {"LD_PRELOAD": str(libraries[0]), "FAKETIME": f"-{self.days_ago}d", "DONT_FAKE_MONOTONIC": "1"}
        return super().environment() | clock


def payment(key: str, payer: str, payee: str, minor: int) -> dict[str, object]:
    return {"key": key, "legs": legs(payer, payee, minor)}


TRANSFERS, WORLD, SHOP = "/netting/transfers", "/netting/scopes/world-1", "/netting/scopes/shop"
# A netted session, one that is replayed because a transfer took its money, refusals of both kinds, and an open session.
CALLS: list[tuple[str, dict[str, object] | None]] = [
    (TRANSFERS, payment("in-1", "external:bank", "wallet:ann", 1000)),
    (TRANSFERS, payment("in-2", "external:bank", "wallet:cy", 100)),
    (TRANSFERS, payment("too-much", "wallet:bob", "wallet:ann", 5)),
    (f"{WORLD}/movements", payment("order-1", "wallet:ann", "wallet:bob", 250)),
    (f"{WORLD}/movements", payment("order-2", "wallet:ann", "platform:fees", 30)),
    (f"{WORLD}/movements", payment("order-3", "wallet:dee", "wallet:ann", 1)),
    (f"{WORLD}/settle", None),
    (f"{SHOP}/movements", payment("sale-1", "wallet:cy", "wallet:bob", 80)),
    (f"{SHOP}/movements", payment("sale-2", "wallet:ann", "wallet:bob", 7)),
    (TRANSFERS, payment("out-1", "wallet:cy", "external:bank", 60)),
    (f"{SHOP}/settle", None),
    (f"{WORLD}/movements", payment("order-4", "wallet:ann", "wallet:cy", 40)),
]
ACCOUNTS = ["external:bank", "platform:fees", "wallet:ann", "wallet:bob", "wallet:cy"]


def fill_archive(node: EarlierNode, binary: Path, out: Path) -> None:
    """Lets some records grow old, and keeps the file that they go to."""
    node.days_ago = DAYS_AGO + 3
    node.start(binary)
    node.call("POST", TRANSFERS, payment("old-1", "external:bank", "wallet:ann", 500))
    node.call("POST", f"{WORLD}/movements", payment("old-2", "wallet:ann", "wallet:bob", 20))
    node.request("POST", f"{WORLD}/movements", payment("old-3", "wallet:dee", "wallet:ann", 1))
    node.call("POST", f"{WORLD}/settle")
    node.stop()
    node.days_ago, before = DAYS_AGO, dict(node.settings)
    # Since 0.1.2, days on which no node ran count only once the clock is confirmed. Earlier releases answer 404.
    node.start(binary)
    node.request("POST", "/netting/confirm-clock")
    node.stop()
    node.settings |= {"netting.archive.after_days": "1", "netting.archive.folder": "archive"}
    node.start(binary)
    eventually(lambda: None if "archived" in node.log() else "nothing was archived")
    node.stop()
    node.settings = before
    (file,) = (node.folder / "archive").iterdir()
    shutil.copyfile(file, out / "archive.jsonl")


def fill(node: Node, binary: Path) -> list[int]:
    """Fills the store and kills the node. Returns windows that were issued."""
    windows = []
    node.start(binary)
    if "issuance.enabled" in node.settings:
        # Two boots, so that there are two streams of rows.
        for _ in range(2):
            windows.append(next_tip(node, next_tip(node, node.get("/lease")["tip"])))
            node.stop()
            node.start(binary)
    if "netting.credit.account" in node.settings:
        path = "/netting/statement?account=wallet:treasury&currency=ZEQ"
        eventually(lambda: None if node.get(path)["lines"] else "nothing was credited")
    for path, body in CALLS:
        node.request("POST", path, body)
    node.kill()
    return windows


def next_tip(node: Node, tip: int | None) -> int:
    eventually(lambda: None if node.get("/lease")["tip"] != tip else "nothing is sealed")
    time.sleep(0.3)
    later: int = node.get("/lease")["tip"]
    return later


def exchanges(node: Node, windows: list[int]) -> Iterator[dict[str, Any]]:
    """Requests with their responses. `same` says whether values have to match, or only fields and types."""
    routes = node.get("/openapi.json")["paths"]

    def exchange(same: str, method: str, path: str, body: object = None) -> dict[str, Any]:
        response = node.request(method, path, body)
        request = {"method": method, "path": path, "body": body}
        return {"same": same, **request, "status": response.status, "answer": response.json()}

    def books() -> Iterator[dict[str, Any]]:
        for account in ACCOUNTS:
            yield exchange("values", "GET", f"/netting/balances?account={account}")

    # What was stored.
    yield from books()
    if "/netting/statement" in routes:
        for account in ACCOUNTS:
            yield exchange("values", "GET", f"/netting/statement?account={account}&currency=EUR")
        yield exchange("values", "GET", "/netting/settled?after=0")
    if "netting.credit.account" in node.settings:
        yield exchange("values", "GET", "/netting/statement?account=wallet:treasury&currency=ZEQ&before=2")
    for window in windows:
        yield exchange("values", "GET", f"/issuance/at?z={window}")
        yield exchange("values", "GET", f"/audit?window={window}")
    # The open session is settled, every key is remembered, and the ledger takes more.
    yield exchange("types", "GET", "/netting/orphans")
    session = node.get(f"{WORLD}/movements/order-4")["session"]
    yield exchange("values", "POST", f"/netting/sessions/{session}/recover")
    yield exchange("values", "GET", f"{WORLD}/movements/order-4")
    if "/netting/sessions/{session}/movements" in routes:
        yield exchange("values", "GET", f"/netting/sessions/{session}/movements")
    for path, body in CALLS:
        if body is not None:
            yield exchange("values", "POST", path, body)
    yield exchange("values", "POST", TRANSFERS, payment("in-1", "external:bank", "wallet:ann", 1))
    yield exchange("values", "POST", TRANSFERS, payment("new-1", "wallet:bob", "wallet:ann", 3))
    yield exchange("types", "POST", f"{SHOP}/movements", payment("new-2", "wallet:bob", "wallet:cy", 9))
    yield exchange("types", "POST", f"{SHOP}/settle")
    yield exchange("types", "POST", "/netting/reconcile")
    yield from books()
    # The rest of the interface.
    yield exchange("values", "POST", "/counters/sightings?by=3")
    yield exchange("values", "GET", "/counters/sightings")
    yield exchange("values", "GET", "/health/ready")
    yield exchange("values", "POST", TRANSFERS, {"key": "lopsided", "legs": legs("a:a", "b:b", 1)[:1]})
    for path in [
        "/members",
        "/health",
        f"{WORLD}/owner",
        *(["/lease", "/replication", "/election"] if windows else []),
    ]:
        yield exchange("types", "GET", path)
    yield exchange("types", "POST", "/netting/sweep")
    if windows:
        yield exchange("values", "POST", "/issuance/pause")
        yield exchange("values", "POST", "/issuance/resume")


def names(node: Node, binary: Path) -> dict[str, list[str]]:
    """Everything that a script, a dashboard or a configuration may name."""
    paths = node.get("/openapi.json")["paths"]
    types = [line for line in node.request("GET", "/metrics").text.splitlines() if line.startswith("# TYPE")]
    return {
        "routes": [f"{method} {path}" for path, methods in paths.items() for method in methods],
        "metrics": types + [series for series in node.metrics() if "_bucket{" not in series],
        "settings": sorted(set(re.findall(r"FIREDRILL_[A-Z_]+__[A-Z_]+", output([binary, "--keys"])))),
        "flags": flags([binary]),
    }


def output(command: list[Any], folder: Path = ROOT, codes: tuple[int, ...] = (0,), **variables: str) -> str:
    # Under its bare name, since the command repeats that in what it prints.
    arguments = [Path(command[0]).name, *command[1:]]
    done = subprocess.run(
        arguments,
        executable=command[0],
        cwd=folder,
        env=os.environ | variables,
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode not in codes:
        raise SystemExit(f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def flags(command: list[Any]) -> list[str]:
    return sorted(set(re.findall(r"^ +(?:-\w, )?(--[a-z-]+)", output([*command, "--help"]), re.MULTILINE)))


def keep_evidence(node: Node, out: Path) -> None:
    """Copies the files in which the node remembers its ledger, with their paths below its folder."""
    for file in [*node.folder.rglob("*.position"), *node.folder.rglob("*.had-money")]:
        copy = out / file.relative_to(node.folder)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(file, copy)


def record_store(binary: Path, store: str, secret: bool, out: Path, scratch: Path) -> None:
    out.mkdir(parents=True)
    node = EarlierNode("a", scratch / out.name)
    url = new_database("record") if store == "postgres" else "sqlite:store.db"
    node.settings |= {"store.url": url, "netting.enabled": "true", "netting.nodes": "a=127.0.0.1:3000"}
    if secret:
        node.settings |= {"store.secret": STORE_SECRET, "store.state_folder": "state"}
        (node.folder / "state").mkdir()
    with killed_at_exit([node]):
        # PostgreSQL ages records by its own clock.
        if store == "sqlite":
            fill_archive(node, binary, out)
        times = {"silence_z": "9", "pull_z": "2", "check_z": "2", "boot_grace_z": "1"}
        issuance = {"enabled": "true", "issuer": "a", **times}
        node.settings |= {f"issuance.{key}": value for key, value in issuance.items()}
        node.settings |= {"netting.credit.account": "wallet:treasury", "netting.credit.currency": "ZEQ"}
        windows = fill(node, binary)
        if store == "postgres":
            dump = output(["pg_dump", "--inserts", "--no-owner", "--no-privileges", url]).splitlines()
            # Without comments, and without the commands that only psql knows.
            statements = [line for line in dump if line and not line.startswith(("--", "\\"))]
            (out / "store.sql").write_text("\n".join(statements) + "\n")
        else:
            with closing(sqlite3.connect(node.folder / "store.db")) as database:
                database.execute("PRAGMA wal_checkpoint(TRUNCATE)")
            shutil.copyfile(node.folder / "store.db", out / "store.db")
        keep_evidence(node, out / "evidence")

        node.start(binary)
        # Since 0.2.0, which has this flag, a node settles the open session by itself. No answer may race with that.
        if has_flag(binary, "--print-token"):
            eventually(lambda: "a session is open" if node.get("/netting/orphans")["orphans"] else None)

        settings = {key: value for key, value in node.settings.items() if key not in LOCAL_SETTINGS}
        (out / "settings.json").write_text(json.dumps(settings, indent=1) + "\n")
        (out / "exchanges.jsonl").write_text("".join(json.dumps(each) + "\n" for each in exchanges(node, windows)))
        if store == "sqlite" and not secret:
            (out.parent / "names.json").write_text(json.dumps(names(node, binary), indent=1) + "\n")

        # The exchanges have made payments, so beside these files the recorded store is an outdated backup.
        node.stop()
        keep_evidence(node, out / "later-evidence")


def record_cluster(binary: Path, out: Path, scratch: Path) -> None:
    for folder in ["scenarios", "artifacts", "reports"]:
        (out / folder).mkdir(parents=True)
    output([binary, "init"], scratch)
    first = scratch / "scenarios" / "first-drill.toml"
    shutil.copy(first, out / "scenarios")
    (out / "run.json").write_text(output([binary, "run", first.relative_to(scratch), "--format", "json"], scratch))
    for guard in ["refutation", "rejection_kept", "demotion"]:
        fuzz = [binary, "fuzz", "--sabotage", guard, "--engine", "event", "--keep", guard, "--format", "json"]
        (out / "reports" / f"{guard}.json").write_text(output(fuzz, scratch, (1, 3)))
        smallest = min((scratch / guard).rglob("*.json"), key=lambda path: path.stat().st_size)
        shutil.copy(smallest, out / "artifacts" / f"{guard}.json")
    for shard in [1, 2]:
        fuzz = [binary, "fuzz", "--seeds", "0..8", "--shard", f"{shard}/2", "--format", "json"]
        (out / "reports" / f"shard-{shard}.json").write_text(output(fuzz, scratch))
    output([binary, "fuzz", "--seeds", "0..4", "--corpus", out / "corpus"], scratch)
    listed = output([binary, "--help"]).split("Commands:\n")[1].split("\nOptions:")[0]
    commands = re.findall(r"^  ([a-z]+) ", listed, re.MULTILINE)
    known = {command: flags([binary, command]) for command in commands if command != "help"}
    (out / "flags.json").write_text(json.dumps(known, indent=1) + "\n")


def record_findings(command: list[Any], files: list[str], out: Path, scratch: Path) -> None:
    """Runs a campaign of the first file, and then accepts its failures. The other files are those that it needs."""
    folder = scratch / out.name
    folder.mkdir()
    out.mkdir()
    drill, *needed = files
    shutil.copy(ROOT / SUBJECTS / drill, folder / "drill.toml")
    for name in needed:
        shutil.copy(ROOT / SUBJECTS / name, folder)
    # A finding names its command, by a relative path if that is in the folder.
    command = [shutil.copy(command[0], folder / Path(command[0]).name.split("-")[0]), *command[1:]]

    fuzz = [*command, "fuzz", "drill.toml", "--seeds", SEEDS, "--jobs", "1", "--keep", "findings"]
    output(fuzz, folder, (1,), IS_DEFECTIVE="1")
    artifact = min((folder / "findings").glob("*.json"))
    shutil.copy(artifact, out / "artifact.json")
    output([*command, "keep", artifact.relative_to(folder).with_suffix(".toml"), "kept"], folder)
    shutil.copy(folder / "kept" / f"{artifact.stem}.toml", out / "finding.toml")
    for name in ["drill.toml", *needed]:
        shutil.copy(folder / name, out)

    run = [*command, "run", f"findings/{artifact.stem}.toml", "--format", "json"]
    # A test harness prints its own lines before the report.
    report = output(run, folder, (1,), IS_DEFECTIVE="1").splitlines()[-1]
    (out / "identity.txt").write_text(json.loads(report)["identity"] + "\n")

    output([*fuzz, "--accept"], folder, IS_DEFECTIVE="1")
    shutil.copy(folder / "drill.toml", out / "known.toml")


def record_subjects(sources: Path, firedrill: Path, out: Path, scratch: Path) -> None:
    # The subjects get the versions of libraries that the release was tested with.
    shutil.copy(sources / "Cargo.lock", sources / SUBJECTS)

    def subject(name: str) -> Path:
        # The identity of a panic has its file, which has to be named as in our own workspace.
        arguments = ["rustc", "--test", name, "--", "--remap-path-prefix", "tests/../../../..="]
        return build(sources / SUBJECTS, sources / "target", *arguments)[name]

    as_command = ["--exact", "subject::journal", "--", "--drill"]
    record_findings([firedrill], ["programs.toml", "app.sh"], out / "programs", scratch)
    record_findings([subject("turmoil"), *as_command], ["turmoil.toml"], out / "turmoil", scratch)
    record_findings([subject("machine")], ["machine.toml"], out / "machine", scratch)

    (out / "driver").mkdir()
    output([subject("driver")], scratch, LOGS=str(out / "driver"))


def build(package: Path, target: Path, verb: str, *arguments: str) -> dict[str, Path]:
    """Returns the executables by the names of their targets."""
    command = ["cargo", verb, "--target-dir", target, "--message-format", "json-render-diagnostics", *arguments]
    lines = subprocess.run(list(map(str, command)), cwd=package, stdout=subprocess.PIPE, text=True, check=True).stdout
    messages = map(json.loads, lines.splitlines())
    return {built["target"]["name"]: Path(built["executable"]) for built in messages if built.get("executable")}


def export(commit: str, sources: Path) -> None:
    sources.mkdir(parents=True, exist_ok=True)
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE, check=True).stdout
    subprocess.run(["tar", "-x"], input=archive, cwd=sources, check=True)

    # The subjects are those of this checkout, whose tests will read what they write.
    for folder in [SUBJECTS, Path("sim/turmoil/tests/isolated/released")]:
        shutil.copytree(ROOT / folder, sources / folder, dirs_exist_ok=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("release", help="its version, such as 0.1.6")
    parser.add_argument("--commit", help="its sources; default: the tag of the version")
    parser.add_argument("--binaries", type=Path, help="a folder with its firedrill and firedrilld, to save their build")
    args = parser.parse_args()

    daemon, command = (ROOT / tests / "released" / args.release for tests in ["src/daemon/tests", "tests"])
    if daemon.exists() and command.exists():
        parser.error(f"{daemon} and {command} exist, and what a release wrote does not change")

    sources = ROOT / "target" / "record" / args.release
    export(args.commit or f"v{args.release}", sources)
    if args.binaries:
        binaries = {name: args.binaries.resolve() / name for name in ["firedrill", "firedrilld"]}
    else:
        binaries = build(
            sources, sources / "target", "build", "--locked", "-p", "firedrill-cli", "-p", "firedrill-daemon"
        )

    # Each folder appears only once it is complete, so a run that has failed can be repeated.
    with tempfile.TemporaryDirectory() as temporary:
        scratch = Path(temporary)
        if not command.exists():
            record_cluster(binaries["firedrill"], scratch / "command", scratch)
            record_subjects(sources, binaries["firedrill"], scratch / "command", scratch)
            shutil.move(scratch / "command", command)
        if not daemon.exists():
            for store, secret in itertools.product(["sqlite", "postgres"], [False, True]):
                out = scratch / "daemon" / (f"{store}-secret" if secret else store)
                record_store(binaries["firedrilld"], store, secret, out, scratch)
            shutil.move(scratch / "daemon", daemon)
    return 0


if __name__ == "__main__":
    sys.exit(main())
