"""Callers that keep their own books, and the checks that hold the ledger against them: `books.py COMMAND [DAY]`.

A caller repeats a call under its key until the answer is final, so the books have no unknown outcome. A wallet has either
plenty or nothing, so the right answer to each payment is known beforehand. Each day's book is a file.
"""

import json
import os
import random
import sys
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

from cluster import NO_ANSWER, NODES, always, call, request, select

CALLERS = 3
WALLETS = ["wallet:ann", "wallet:bob", "wallet:cy", "wallet:dee"]
EMPTY = "wallet:empty"
PLENTY = 10**6
# Each node owns one.
SCOPES = ["world-1", "world-13", "world-2"]
TRY_AGAIN = {"STORE.UNAVAILABLE", "STORE.LOST", "SESSION.SETTLED", "NODE.DEPARTED"}
NODES_FORWARD = "NODES_FORWARD" in os.environ
if NODES_FORWARD:
    TRY_AGAIN |= {"OWNER.UNREACHABLE", "OUTCOME.UNKNOWN"}
SCOPES_MOVE = "SCOPES_MOVE" in os.environ
if SCOPES_MOVE:
    TRY_AGAIN.add("SESSION.MISROUTED")
ALTERED = Path("altered.txt")


class Payment(NamedTuple):
    """A movement in `scope`, or a transfer if there is none."""

    key: str
    scope: str | None
    payer: str
    payee: str
    minor: int

    @property
    def is_covered(self) -> bool:
        return self.payer != EMPTY

    @property
    def legs(self) -> list[dict[str, object]]:
        legs = sorted([(self.payer, -self.minor), (self.payee, self.minor)])
        return [{"account": account, "currency": "EUR", "minor": minor} for account, minor in legs]


def book(day: str = "*") -> list[Payment]:
    return [Payment(*entry) for file in sorted(Path().glob(f"{day}.book")) for entry in json.loads(file.read_text())]


def send(payment: Payment) -> Any:
    """The final answer to a payment."""
    path = f"/netting/scopes/{payment.scope}/movements" if payment.scope else "/netting/transfers"
    owner = None
    while True:
        node = owner or random.choice(NODES)
        status, answer = request(node, "POST", path, {"key": payment.key, "legs": payment.legs})
        code = answer.get("code")
        if code == "SESSION.MISROUTED" and owner is None and not NODES_FORWARD:
            owner = answer["owner"]
            continue
        if code == "LEDGER.ALTERED":
            # Do as the refusal advises. The audit fails for it, after it has looked at what became of the money.
            print(f"{node} refuses {payment.key}: {answer['error']}")
            ALTERED.write_text(answer["error"])
            print("reconciled:", request(node, "POST", "/netting/reconcile"))
        elif status != NO_ANSWER and code not in TRY_AGAIN:
            is_right = status == (200 if payment.is_covered else 402)
            always(is_right, "a payment is taken exactly if it is covered", payment=payment, node=node, answer=answer)
            return answer
        if SCOPES_MOVE:
            owner = None
        time.sleep(random.uniform(0.2, 0.8))


def wait_until_settled() -> None:
    while orphans := call(NODES[0], "/netting/orphans")["orphans"]:
        print(f"{len(orphans)} sessions are not settled")
        time.sleep(1)


def fund() -> None:
    payments = [Payment(f"fund-{number}", None, "external:bank", to, PLENTY) for number, to in enumerate(WALLETS)]
    for payment in payments:
        send(payment)
    Path("funds.book").write_text(json.dumps(payments))


def pay(day: str, seconds: str = "inf") -> None:
    """Pays for so long, or until the drill is over, and then once more in each scope."""
    until = time.monotonic() + float(seconds)
    payments: list[Payment] = []

    def pay_once(key: str, scope: str | None, is_covered: bool) -> None:
        payer, payee = random.sample(WALLETS, 2)
        payment = Payment(key, scope, payer if is_covered else EMPTY, payee, random.randint(1, 999))
        send(payment)
        payments.append(payment)

    def caller(name: int) -> int:
        number = 0
        while time.monotonic() < until and not os.path.exists("/run/drill-over"):
            number += 1
            pay_once(f"{day}-{name}-{number}", random.choice([*SCOPES, None, None]), random.random() < 0.9)
            time.sleep(random.uniform(0, 1.2))
        return number

    with ThreadPoolExecutor(CALLERS) as pool:
        answered = list(pool.map(caller, range(CALLERS)))
    always(all(answered) and any(payment.is_covered for payment in payments), "payments were acknowledged")
    for number, scope in enumerate([*SCOPES, None]):
        pay_once(f"{day}-last-{number}", scope, is_covered=True)
    Path(f"{day}.book").write_text(json.dumps(payments))
    print(f"{len(payments)} payments have their answer")


def close(day: str) -> None:
    """Waits for the results of a day, and notes where a follower stands then."""
    wait_until_settled()
    Path(f"{day}.next").write_text(str(call(NODES[0], "/netting/settled?after=0")["next"]))


def resend(day: str) -> None:
    """What callers do after a restore."""
    for payment in book(day):
        send(payment)
    wait_until_settled()


def undone(day: str) -> None:
    answer = call(NODES[0], f"/netting/settled?after={Path(f'{day}.next').read_text()}", status=409)
    always(answer["code"] == "HISTORY.CHANGED", "a restore changes the history", answer=answer)


def compare_balances(node: str) -> Counter[str]:
    expected: Counter[str] = Counter()
    for payment in book():
        if payment.is_covered:
            expected.update({payment.payer: -payment.minor, payment.payee: payment.minor})
    held = {account: has["EUR"] for account, has in call(node, "/netting/balances")["balances"].items()}
    excess = Counter({account: has["minor"] for account, has in held.items()})
    excess.subtract(expected)
    wrong = {account: minor for account, minor in excess.items() if minor}
    always(not wrong, "every balance is what the books say", node=node, off_by=wrong)
    always(not any(has["reserved"] for has in held.values()), "nothing stays reserved", held=held)
    return expected


def audit() -> None:
    wait_until_settled()
    for node in NODES:
        balances = compare_balances(node)
    always(not ALTERED.exists(), "no account counts as altered")
    for account, minor in balances.items():
        (line,) = call(NODES[0], f"/netting/statement?account={account}&currency=EUR&limit=1")["lines"]
        always(line["balance"] == minor, "a statement ends with the balance", account=account, line=line, books=minor)
    reconciled = call(NODES[0], "/netting/reconcile", "POST")
    always(reconciled["adjusted"] == 0, "reconcile finds nothing to adjust", answer=reconciled)


def repeat(day: str) -> None:
    for payment in book(day):
        answer = send(payment)
        is_known = not payment.is_covered or answer["outcome"] == ("posted" if payment.scope else "already")
        always(is_known, "the ledger remembers each key", payment=payment, answer=answer)
    compare_balances(NODES[0])


def listed() -> None:
    """Waits until all nodes have their scopes back."""
    for node in NODES:
        while (nodes := call(node, "/netting/nodes")["nodes"]) != NODES:
            print(f"{node} places scopes on {nodes}")
            time.sleep(2)


def archived() -> None:
    """Every payment is old by now. A record may be in several files, but a key is in one record."""
    (left,) = select("db", "firedrill", "SELECT (SELECT count(*) FROM postings) + (SELECT count(*) FROM movements)")
    records = select("db", "postgres", "SELECT DISTINCT line::JSONB -> 'record' FROM collected")
    always(left == 0 and bool(records), "old rows were archived", left=left, records=len(records))
    found = []
    for record in records:
        if session := record.get("session"):
            for entry in session["entries"]:
                found.append((entry["movement"]["key"], entry["movement"]["legs"], entry["outcome"] == "posted"))
        elif posting := record.get("posting"):
            found.append((posting["id"].removeprefix("tx_"), posting["legs"], not posting["refused"]))
        else:
            found.append((record["refused"]["movement"]["key"], record["refused"]["movement"]["legs"], False))
    payments = book()
    lost = [payment.key for payment in payments if (payment.key, payment.legs, payment.is_covered) not in found]
    always(not lost, "what left the database is in the archive", lost=len(lost), of=len(payments), keys=lost)
    always(len(found) == len(payments), "the archive has nothing else", found=len(found), books=len(payments))


if __name__ == "__main__":
    commands: list[Callable[..., None]] = [fund, pay, close, resend, undone, audit, repeat, listed, archived]
    {command.__name__: command for command in commands}[sys.argv[1]](*sys.argv[2:])
