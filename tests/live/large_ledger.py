"""Reconciles a large ledger while it takes payments, and checks the peak memory of the node. Linux only.

    .ci/postgres python3 tests/live/large_ledger.py FIREDRILLD --store postgres --folder target/large-ledger

The rows go straight into the tables, with their checksums, since the API would take much longer. One balance is then altered, so
that the reconcile also has to read every posting.
"""

import argparse
import csv
import hmac
import json
import resource
import shutil
import struct
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from nodes import Node, killed_at_exit, legs, new_database, require

MEMORY_MB_MAX = 200
# Each transfer is from an account of its own to one wallet less than this.
ACCOUNTS_PER_TRANSFER = 50
COLUMNS = {
    "accounts": "account, currency, minor, reserved, lines, line_ms, seal",
    "lines": "account, currency, number, posting, minor, balance, at_ms, seal",
    "postings": "id, legs, refused, at_ms, seal",
}
Row = tuple[str | int, ...]


def sql(url: str, *commands: str) -> str:
    shell = ["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", url]
    if url.startswith("sqlite:"):
        shell = ["sqlite3", "-bail", url.removeprefix("sqlite:")]
    return subprocess.run(shell, input="\n".join(commands), check=True, stdout=subprocess.PIPE, text=True).stdout


def seal(database: int, table: str, row: Row) -> int:
    """The checksum of src/daemon/store/seals.rs, without a secret."""
    message = struct.pack("<q", database)
    for value in (table, *row):
        if isinstance(value, str):
            message += struct.pack("<cQ", b"t", len(value)) + value.encode("ascii")
        else:
            message += struct.pack("<cQq", b"i", 8, value)
    return int.from_bytes(hmac.digest(b"", message, "sha256")[:8], "little", signed=True)


def rows(accounts: int) -> Iterator[tuple[str, Row]]:
    now_ms = time.time_ns() // 1_000_000
    for first in range(0, accounts, ACCOUNTS_PER_TRANSFER):
        posting = f"tx_{first:09}"
        amounts = {f"external:{first:09}": -100 * (ACCOUNTS_PER_TRANSFER - 1)}
        amounts |= {f"wallet:{first + offset:09}": 100 for offset in range(1, ACCOUNTS_PER_TRANSFER)}

        moved = [{"account": account, "currency": "EUR", "minor": minor} for account, minor in amounts.items()]
        yield "postings", (posting, json.dumps(moved, separators=(",", ":")), 0, now_ms)
        for account, minor in amounts.items():
            yield "accounts", (account, "EUR", minor, 0, 1, now_ms)
            yield "lines", (account, "EUR", 1, posting, minor, minor, now_ms)


def fill(url: str, accounts: int, folder: Path) -> None:
    database = int(sql(url, "SELECT id FROM sealed;"))
    with ExitStack() as files:
        writers = {table: csv.writer(files.enter_context((folder / table).open("w", newline=""))) for table in COLUMNS}
        for table, row in rows(accounts):
            writers[table].writerow((*row, seal(database, table, row)))

    for table, columns in COLUMNS.items():
        file = folder / table
        if url.startswith("sqlite:"):
            load = [f"CREATE TEMP TABLE loaded ({columns});", f".import --csv --schema temp '{file}' loaded"]
            sql(url, *load, f"INSERT INTO {table} ({columns}) SELECT * FROM loaded;")
        else:
            sql(url, f"\\copy {table} ({columns}) FROM '{file}' CSV")
        file.unlink()


def reconcile(node: Node, accounts: int) -> None:
    with ThreadPoolExecutor() as pool:
        running = pool.submit(node.request, "POST", "/netting/reconcile", timeout_s=3600)
        while not running.done():
            payment = {"key": str(time.time_ns()), "legs": legs("external:000000000", "wallet:000000002", 1)}
            node.call("POST", "/netting/scopes/shop/movements", payment)
            time.sleep(0.5)

    response = running.result()
    require(response.status == 200, f"reconcile: {response}")
    require(response.json()["accounts"] == accounts and response.json()["adjusted"] == 1, f"reconcile: {response}")
    restored = node.get("/netting/balances?account=wallet:000000001")["balances"]["wallet:000000001"]
    require(restored["EUR"]["minor"] == 100, f"the altered balance is {restored}")


def check_memory(what: str, began: float) -> None:
    """The peak is that of the largest child process that has ended."""
    peak_mb = resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss * 1024 / 1e6
    print(f"{what}: {time.monotonic() - began:.0f} s, at most {peak_mb:.0f} MB", flush=True)
    require(peak_mb < MEMORY_MB_MAX, f"{what} needs more than {MEMORY_MB_MAX} MB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("firedrilld", type=Path)
    parser.add_argument("--store", choices=["sqlite", "postgres"], required=True)
    parser.add_argument("--folder", type=Path, required=True, help="for the node's log and files")
    parser.add_argument("--accounts", type=int, default=2_500_000)
    args = parser.parse_args()
    if args.accounts < 1 or args.accounts % ACCOUNTS_PER_TRANSFER:
        parser.error(f"--accounts must be a positive multiple of {ACCOUNTS_PER_TRANSFER}")

    binary = args.firedrilld.resolve()
    folder = args.folder.resolve() / args.store
    shutil.rmtree(folder, ignore_errors=True)
    node = Node("a", folder)
    url = new_database("large") if args.store == "postgres" else f"sqlite:{node.folder}/firedrill.db"
    node.settings |= {"store.url": url, "netting.enabled": "true", "netting.nodes": "a"}
    alter = "UPDATE accounts SET minor = 999 WHERE account = 'wallet:000000001';"

    with killed_at_exit([node]):
        node.start(binary)
        node.stop()
        fill(url, args.accounts, folder)
        sql(url, alter)

        node.start(binary)
        began = time.monotonic()
        reconcile(node, args.accounts)
        node.stop()
        check_memory("reconcile", began)

    # A repair ends with a full inspection, and fails if that finds anything.
    sql(url, alter)
    began = time.monotonic()
    subprocess.run([binary, "--repair"], cwd=node.folder, env=node.environment(), check=True)
    check_memory("--repair", began)

    began = time.monotonic()
    subprocess.run([binary, "--verify"], cwd=node.folder, env=node.environment(), check=True)
    check_memory("--verify", began)
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
