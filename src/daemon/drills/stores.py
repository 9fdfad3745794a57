"""Clients that notice when the database is replaced by a standby or a copy: `stores.py COMMAND`."""

import json
import os
import random
import sys
import time
from pathlib import Path

from books import Payment, send, wait_until_settled
from cluster import NODES, always, call, request

PURSE = "wallet:purse"
SHOWN = Path("shown.json")


def pay(payment: Payment) -> None:
    send(payment)
    Path(f"{payment.key}.book").write_text(json.dumps([payment]))


def fill_purse() -> None:
    pay(Payment("purse-in", None, "external:bank", PURSE, 100))


def spend_purse() -> None:
    pay(Payment("purse-out", None, PURSE, "wallet:ann", 100))


def spend_again() -> None:
    """The purse is empty in the original, and still full in the copy."""
    for node in NODES:
        payment = Payment(f"purse-{time.time_ns()}", None, PURSE, "wallet:bob", 100)
        body = {"key": payment.key, "legs": payment.legs}
        status, answer = request(node, "POST", "/netting/transfers", body, timeout_s=15)

        always(status != 200, "money is spent at most once", node=node, answer=answer)
        always(status in (402, 503), "a second payment gets a refusal", node=node, answer=answer)


def note_rows() -> None:
    SHOWN.write_text(json.dumps(call(NODES[0], "/audit")))


def kept_rows() -> None:
    """Runs after a power loss. The sessions of the earlier processes hold their locks for up to 11 s."""
    shown = json.loads(SHOWN.read_text())
    deadline = time.monotonic() + 30

    for node in NODES:
        while (status := request(node, "GET", "/health/ready")[0]) != 200 and time.monotonic() < deadline:
            time.sleep(1)
        always(status == 200, "every node starts again", node=node)

        kept = call(node, f"/audit?window={shown['digest_to']}")
        always(shown["rows"] > 0 and kept == shown, "no row is lost", node=node, shown=shown, kept=kept)


class Follower:
    """Follows the settled sessions as docs/cluster/netting.md says."""

    def __init__(self) -> None:
        self.cursor = "0"
        self.sessions: dict[int, str] = {}
        self.changes = 0

    def poll(self) -> bool:
        """Asks one node, and returns whether there is nothing more."""
        status, answer = request(random.choice(NODES), "GET", f"/netting/settled?cursor={self.cursor}")

        if answer.get("code") == "HISTORY.CHANGED":
            resume = answer.get("detail", {}).get("resume", 0)
            self.sessions = {number: session for number, session in self.sessions.items() if number <= resume}
            self.cursor = str(resume)
            self.changes += 1
        elif status == 200:
            self.sessions.update({one["number"]: one["session"] for one in answer["sessions"]})
            self.cursor = answer["cursor"]

        return status == 200 and not answer["sessions"]

    def catch_up(self) -> dict[int, str]:
        while not self.poll():
            time.sleep(0.5)
        return self.sessions


def follow() -> None:
    follower = Follower()
    while not os.path.exists("/run/drill-over"):
        follower.poll()
        time.sleep(random.uniform(0.2, 1))

    wait_until_settled()
    ledger = Follower().catch_up()
    followed = {number: session for number, session in follower.catch_up().items() if number <= max(ledger)}
    always(followed == ledger, "a follower agrees with the ledger", followed=followed, ledger=ledger)
    print(f"followed {len(ledger)} sessions through {follower.changes} changes of the history")


if __name__ == "__main__":
    commands = [fill_purse, spend_purse, spend_again, note_rows, kept_rows, follow]
    {command.__name__: command for command in commands}[sys.argv[1]]()
