"""Load for real nodes: callers that keep their own record of what they were promised.

Each caller runs in a thread while nodes come and go. Afterwards `verify` compares its record with the nodes.
"""

import random
import threading
from abc import ABC, abstractmethod
from collections import Counter, deque
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

from nodes import Failure, Node, eventually, legs, require

WALLETS = 4
SCOPES = [f"scope-{number}" for number in range(12)]
# No wallet runs short, so every payment between them has to be posted, whatever a node says about it.
FUNDS = 10**9


class Caller(ABC):
    """Calls `step` every `pause_s` until it is stopped."""

    pause_s = 0.05

    def __init__(self, nodes: list[Node], seed: str) -> None:
        self.nodes = nodes
        self.random = random.Random(seed)
        self._stopped = threading.Event()
        self._error: Exception | None = None
        self._thread = threading.Thread(target=self._run, daemon=True)

    @abstractmethod
    def step(self) -> None: ...

    @abstractmethod
    def progress(self) -> int:
        """How many calls were acknowledged."""

    @abstractmethod
    def verify(self) -> None:
        """Fails unless every node agrees with this caller's record."""

    def _run(self) -> None:
        try:
            while not self._stopped.wait(self.pause_s):
                self.step()
        except Exception as error:  # noqa: BLE001 - `check` raises it in the main thread
            self._error = error

    def start(self) -> None:
        self._thread.start()

    def check(self) -> None:
        if self._error is not None:
            raise self._error

    def stop(self) -> None:
        self._stopped.set()
        self._thread.join()


class Counting(Caller):
    """Increments counters. A total never exceeds what was sent, never falls, and ends with all that was acknowledged."""

    NAMES = ("clicks", "orders", "sightings")

    def __init__(self, nodes: list[Node], seed: str) -> None:
        super().__init__(nodes, seed)
        self.acknowledged: Counter[str] = Counter()
        # An increment has no key, so one without a response cannot be repeated: it may or may not count.
        self.unknown: Counter[str] = Counter()
        self.highest: Counter[tuple[str, int, str]] = Counter()

    def step(self) -> None:
        node, name, by = self.random.choice(self.nodes), self.random.choice(self.NAMES), self.random.randint(1, 9)
        boot = node.boots
        response = node.request("POST", f"/counters/{name}?by={by}")
        if response.status == 0 and response.sent:
            self.unknown[name] += by
        if response.status != 200:
            return
        self.acknowledged[name] += by
        value, sent = response.json()["value"], self.acknowledged[name] + self.unknown[name]
        require(value <= sent, f"{node.name} reads {value} for {name}, but only {sent} were sent")
        if boot == node.boots:
            before = self.highest[node.name, boot, name]
            require(value >= before + by, f"{name} on {node.name} was {before}, and is {value} after adding {by}")
            self.highest[node.name, boot, name] = value

    def progress(self) -> int:
        return self.acknowledged.total()

    def verify(self) -> None:
        def problem() -> str | None:
            for name in self.NAMES:
                values = {node.name: node.get(f"/counters/{name}")["value"] for node in self.nodes}
                low, high = self.acknowledged[name], self.acknowledged[name] + self.unknown[name]
                if len(set(values.values())) > 1 or not all(low <= value <= high for value in values.values()):
                    return f"callers counted {low} to {high} for {name}, the nodes read {values}"
            return None

        eventually(problem)


@dataclass(frozen=True)
class Payment:
    """A movement in `scope`, or a transfer if there is none."""

    key: str
    scope: str | None
    payer: str
    payee: str
    minor: int

    @property
    def path(self) -> str:
        return "/netting/transfers" if self.scope is None else f"/netting/scopes/{self.scope}/movements"

    @property
    def body(self) -> dict[str, object]:
        return {"key": self.key, "legs": legs(self.payer, self.payee, self.minor)}

    @property
    def is_covered(self) -> bool:
        return self.payer != "wallet:empty"


class Paying(Caller):
    """Pays through the nodes of one ledger. It repeats a call under its key until the answer is final.

    Callers of one ledger share its scopes and sessions. The names of their accounts and keys end in `@` and their own name.
    """

    def __init__(self, nodes: list[Node], seed: str, name: str) -> None:
        super().__init__(nodes, f"{seed} {name}")
        self.suffix = f"@{name}"
        self.wallets = [f"wallet:w{number}{self.suffix}" for number in range(WALLETS)]
        self.books: Counter[str] = Counter()
        self.answered: list[Payment] = []
        bank = f"external:bank{self.suffix}"
        self.pending = deque(Payment(f"fund-{wallet}", None, bank, wallet, FUNDS) for wallet in self.wallets)
        self.owners: dict[str | None, Node] = {}
        self.drain()

    def step(self) -> None:
        # Calls that wait for a node must not hold up the load on the others.
        if self.pending:
            self.attempt(self.pending.popleft())
        payer, payee = self.random.sample(self.wallets, 2)
        if self.random.random() < 0.05:
            payer = "wallet:empty"
        scope = self.random.choice(SCOPES) if self.random.random() < 0.6 else None
        key = f"pay-{len(self.answered) + len(self.pending)}{self.suffix}"
        self.attempt(Payment(key, scope, payer, payee, self.random.randint(1, 999)))

    def send(self, payment: Payment) -> tuple[int, Any]:
        """One call, to the owner of the scope as far as it is known. The status is 0 if the call has to be repeated."""
        node = self.owners.get(payment.scope) or self.random.choice(self.nodes)
        response = node.request("POST", payment.path, payment.body)
        if response.status == 421:
            (self.owners[payment.scope],) = (node for node in self.nodes if node.name == response.json()["owner"])
        elif response.status in (200, 402):
            return response.status, response.json()
        elif response.status not in (0, 503) and response.json().get("code") not in ("SESSION.SETTLED", "STORE.LOST"):
            raise Failure(f"{node.name} answers {payment} with {response}")
        return 0, response

    def attempt(self, payment: Payment) -> object:
        status, answer = self.send(payment)
        if status == 0:
            self.pending.append(payment)
            return answer
        require((status == 200) == payment.is_covered, f"{payment} got {status} {answer}")
        self.answered.append(payment)
        if status == 200:
            self.books[payment.payer] -= payment.minor
            self.books[payment.payee] += payment.minor
        return answer

    def drain(self) -> None:
        def problem() -> str | None:
            answers = [self.attempt(self.pending.popleft()) for _ in range(len(self.pending))]
            return f"{len(self.pending)} calls have no final answer; the last: {answers[-1]}" if self.pending else None

        eventually(problem)

    def progress(self) -> int:
        return len(self.answered)

    def verify(self) -> None:
        self.drain()

        def unsettled() -> str | None:
            orphans = self.nodes[0].get("/netting/orphans")["orphans"]
            return f"sessions are not settled: {orphans}" if orphans else None

        eventually(unsettled)
        self.verify_balances()
        for payment in self.answered:
            self.verify_repeated(payment)
        reconciled = self.nodes[0].call("POST", "/netting/reconcile")
        require(reconciled["adjusted"] == 0, f"reconcile changed a ledger that was right: {reconciled}")
        self.verify_balances()

    def verify_repeated(self, payment: Payment) -> None:
        def problem() -> str | None:
            status, answer = self.send(payment)
            if status == 0:
                return f"{payment} cannot be repeated: {answer}"
            outcome = "already" if payment.scope is None else "posted"
            is_same = (status, answer.get("outcome")) == (200, outcome) if payment.is_covered else status == 402
            require(is_same, f"{payment}, repeated, got {status} {answer}")
            return None

        eventually(problem)

    def verify_balances(self) -> None:
        for node in self.nodes:
            balances = node.get("/netting/balances")["balances"]
            # With the ledger's own accounts, which have to be empty.
            own = (account for account in balances if account.endswith(self.suffix) or "@" not in account)
            found = {account: balances[account]["EUR"] for account in own if "EUR" in balances[account]}
            minors = {account: held["minor"] for account, held in found.items() if held["minor"] != 0}
            require(minors == dict(self.books), f"callers have {dict(self.books)}, {node.name} has {minors}")
            require(all(held["reserved"] == 0 for held in found.values()), f"money is still reserved: {found}")
            for account, minor in self.books.items():
                newest = node.get(f"/netting/statement?account={account}&currency=EUR&limit=1")["lines"][0]
                require(newest["balance"] == minor, f"{account} has {minor}, but its statement ends with {newest}")
            altered = node.metrics()["firedrill_netting_altered_rows"]
            require(altered == 0, f"{node.name} finds {altered:.0f} altered rows")


class Auditing(Caller):
    """Reads the newest issuance row. A window that was shown stays issued, and counts once in the supply.

    Without fencing, two nodes may seal one window around a handover, and the higher epoch wins: src/core/spec/issuance.md, Merge of rows.
    """

    pause_s = 0.25
    # Without failover, a row has no issuer and no epoch.
    FIELDS = ("window", "from_window", "amount", "issuer", "epoch")

    def __init__(self, nodes: list[Node], seed: str) -> None:
        super().__init__(nodes, seed)
        self.rows: dict[int, list[Any]] = {}

    def step(self) -> None:
        node = self.random.choice(self.nodes)
        lease = node.request("GET", "/lease")
        if lease.status != 200 or (tip := lease.json()["tip"]) is None:
            return
        tick = node.request("GET", f"/issuance/at?z={tip}")
        # 0.1.0 answers with the row itself.
        row = tick.json().get("row", tick.json()) if tick.status == 200 else None
        # 0.1.1 answers with its oldest row while that of the tip is being written.
        if row is not None and row["window"] == tip:
            self.rows.setdefault(tip, []).append(row)

    def progress(self) -> int:
        return len(self.rows)

    def verify(self) -> None:
        last = max(self.rows)

        def problem() -> str | None:
            audits = [node.get(f"/audit?window={last}") for node in self.nodes]
            tips = [node.get("/lease")["tip"] or 0 for node in self.nodes]
            is_agreed = min(tips) >= last and all(audit == audits[0] for audit in audits)
            return None if is_agreed else f"the tips are {tips}, and the audits up to {last} are {audits}"

        eventually(problem)
        for node in self.nodes:
            for window, shown in self.rows.items():
                kept = node.get(f"/issuance/at?z={window}")["row"]
                for row in shown:
                    is_same = kept is not None and all(kept.get(field) == row.get(field) for field in self.FIELDS)
                    has_lost = (
                        kept is not None and kept["window"] == window and kept.get("epoch", -1) > row.get("epoch", -1)
                    )
                    require(is_same or has_lost, f"window {window} was shown as {row}, and {node.name} has {kept}")
        self.verify_supply(last)

    def verify_supply(self, last: int) -> None:
        """Adds up the windows one by one, and compares that with the audit."""
        node, supply, window = self.nodes[0], Decimal(0), last
        while (tick := node.get(f"/issuance/at?z={window}"))["state"] in ("issued", "forfeited"):
            supply += Decimal(tick["amount"]) if tick["state"] == "issued" else 0
            window -= 1
        require(tick["state"] == "before_first_row", f"there is a gap in the rows: {tick}")
        audit = node.get(f"/audit?window={last}")
        require(audit["duplicates"] == 0, f"two rows count for one window: {audit}")
        require(Decimal(audit["supply"]) == supply, f"the windows add up to {supply}, and the audit is {audit}")
