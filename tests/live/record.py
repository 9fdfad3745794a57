"""Records what a release stores and answers, for the tests that keep later versions compatible with it.

    .ci/postgres python3 tests/live/record.py VERSION --firedrilld FIREDRILLD --firedrill FIREDRILL

The binaries are built from the tag vVERSION, or from `--commit`. This writes `src/daemon/tests/released/VERSION` and
`tests/released/VERSION`, where the tests find them. It needs `pg_dump` and libfaketime.

A store is filled, and its node killed with a session open. The release then starts once more on that store, and its answers are
recorded. The tests send the same requests to this version, on the same store.
"""

import argparse
import json
import re
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import time
import tomllib
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

from nodes import STORE_SECRET, Node, eventually, has_setting, killed_at_exit, legs, new_database

ROOT = Path(__file__).resolve().parents[2]
# Nodes run this far in the past, so that no machine that runs the tests takes their rows for rows from the future.
DAYS_AGO = 400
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
    yield (orphans := exchange("types", "GET", "/netting/orphans"))
    (session,) = (orphan["session"] for orphan in orphans["answer"]["orphans"])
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


def output(command: list[Any], folder: Path = ROOT, codes: tuple[int, ...] = (0,)) -> str:
    # Under its bare name, since the command repeats that in what it prints.
    arguments = [Path(command[0]).name, *command[1:]]
    done = subprocess.run(arguments, executable=command[0], cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode not in codes:
        raise SystemExit(f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def flags(command: list[Any]) -> list[str]:
    return sorted(set(re.findall(r"^ +(?:-\w, )?(--[a-z-]+)", output([*command, "--help"]), re.MULTILINE)))


def record_store(binary: Path, store: str, secret: bool, out: Path, scratch: Path) -> None:
    out.mkdir(parents=True)
    node = EarlierNode("a", scratch / out.name)
    url = new_database("record") if store == "postgres" else "sqlite:store.db"
    node.settings |= {"store.url": url, "netting.enabled": "true", "netting.nodes": "a=127.0.0.1:3000"}
    if secret:
        node.settings["store.secret"] = STORE_SECRET
    credits = has_setting(binary, "netting.credit.account")
    with killed_at_exit([node]):
        # PostgreSQL ages records by its own clock.
        if store == "sqlite" and has_setting(binary, "netting.archive.folder"):
            fill_archive(node, binary, out)
        # Issuance rows came to PostgreSQL together with credits.
        if store == "sqlite" or credits:
            times = {"silence_z": "9", "pull_z": "2", "check_z": "2", "boot_grace_z": "1"}
            issuance = {"enabled": "true", "issuer": "a", **times}
            node.settings |= {f"issuance.{key}": value for key, value in issuance.items()}
        if credits:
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
        node.start(binary)
        settings = {key: value for key, value in node.settings.items() if key not in LOCAL_SETTINGS}
        (out / "settings.json").write_text(json.dumps(settings, indent=1) + "\n")
        (out / "exchanges.jsonl").write_text("".join(json.dumps(each) + "\n" for each in exchanges(node, windows)))
        if store == "sqlite" and not secret:
            (out.parent / "names.json").write_text(json.dumps(names(node, binary), indent=1) + "\n")


def words(value: object, path: str = "") -> Iterator[str]:
    """Each key of a scenario, with the key of its table."""
    if isinstance(value, dict):
        for key, inner in value.items():
            yield f"{path}.{key}"
            yield from words(inner, key)
    elif isinstance(value, list):
        for inner in value:
            yield from words(inner, path)


def record_scenarios(release: str, out: Path) -> None:
    """The fewest of the release's drills that use every key that any of them uses."""
    paths = output(["git", "ls-tree", "-r", "--name-only", release, "scenarios"]).split()
    texts = {path: output(["git", "show", f"{release}:{path}"]) for path in paths if path.endswith(".toml")}
    used = {path: set(words(tomllib.loads(text))) for path, text in texts.items()}
    missing = set().union(*used.values())
    while missing:
        best = max(used, key=lambda path: len(used[path] & missing) / len(texts[path]))
        missing -= used[best]
        (out / Path(best).name).write_text(texts[best])


def record_command(release: str, binary: Path, out: Path, scratch: Path) -> None:
    for folder in ["scenarios", "artifacts", "reports"]:
        (out / folder).mkdir(parents=True)
    record_scenarios(release, out / "scenarios")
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
    if "--corpus" in flags([binary, "fuzz"]):
        output([binary, "fuzz", "--seeds", "0..4", "--corpus", out / "corpus"], scratch)
    listed = output([binary, "--help"]).split("Commands:\n")[1].split("\nOptions:")[0]
    commands = re.findall(r"^  ([a-z]+) ", listed, re.MULTILINE)
    known = {command: flags([binary, command]) for command in commands if command != "help"}
    (out / "flags.json").write_text(json.dumps(known, indent=1) + "\n")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("release", help="its version, such as 0.1.2")
    parser.add_argument("--commit", help="its sources; default: the tag of the version")
    parser.add_argument("--firedrilld", type=Path, help="record its stores and answers")
    parser.add_argument("--firedrill", type=Path, help="record its artifacts, reports and scenarios")
    args = parser.parse_args()
    if args.firedrilld is None and args.firedrill is None:
        parser.error("name --firedrilld, --firedrill or both")
    daemon, command = (ROOT / tests / "released" / args.release for tests in ["src/daemon/tests", "tests"])
    for binary, out in [(args.firedrilld, daemon), (args.firedrill, command)]:
        if binary is not None and out.exists():
            parser.error(f"{out} exists, and what a release wrote does not change: remove it to record it again")
    with tempfile.TemporaryDirectory() as scratch:
        if args.firedrill is not None:
            record_command(args.commit or f"v{args.release}", args.firedrill.resolve(), command, Path(scratch))
        if args.firedrilld is not None:
            binary = args.firedrilld.resolve()
            for store in ["sqlite", "postgres"]:
                for secret in [False, True] if has_setting(binary, "store.secret") else [False]:
                    out = daemon / (f"{store}-secret" if secret else store)
                    record_store(binary, store, secret, out, Path(scratch))
    return 0


if __name__ == "__main__":
    sys.exit(main())
