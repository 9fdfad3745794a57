"""The books of the callers and the operator: one file of entries, to which all their processes append. The audit judges by it alone."""

import json
import time
from dataclasses import asdict, dataclass
from enum import StrEnum
from pathlib import Path
from typing import Any, TypeVar, get_args

FILE = Path("books.jsonl")


class Outcome(StrEnum):
    # A movement is in the journal, and its session is not settled yet.
    ACCEPTED = "accepted"
    POSTED = "posted"
    REJECTED = "rejected"
    # A lookup has found no such key.
    MISSING = "missing"
    # Every attempt was refused with a code that says that nothing was done, and the caller has given up.
    UNSENT = "unsent"


@dataclass(frozen=True)
class Payment:
    """A movement in `scope`, or a transfer if there is none."""

    key: str
    scope: str | None
    payer: str
    payee: str
    minor: int
    # `None` if it competes with others for the money of its payer.
    expected: Outcome | None
    # The key of the payment that brings the money for it.
    funded_by: str | None = None
    created_at: float = 0
    # Loyalty points for both sides, which add three legs in a second currency.
    points: int = 0

    @property
    def legs(self) -> list[dict[str, Any]]:
        legs = [(self.payer, "EUR", -self.minor), (self.payee, "EUR", self.minor)]
        if self.points:
            legs += [(self.payer, "PTS", self.points), (self.payee, "PTS", self.points)]
            legs += [("external:points", "PTS", -2 * self.points)]
        return [{"account": account, "currency": currency, "minor": minor} for account, currency, minor in sorted(legs)]


@dataclass(frozen=True)
class Answer:
    """What a node has said of a payment."""

    key: str
    outcome: Outcome
    host: str
    asked_at: float
    answered_at: float


@dataclass(frozen=True)
class Refusal:
    """A node has asked a caller to try again."""

    code: str
    host: str
    at: float


@dataclass(frozen=True)
class Reading:
    """The balance of a purse, at a time when the callers know what it has to be."""

    # The key of the payment that has filled the purse.
    funded_by: str
    minor: int
    expected: int
    host: str
    at: float


@dataclass(frozen=True)
class Loss:
    """The operator has gone back to an earlier state of the store, and so has given up what was committed between these times."""

    since: float
    until: float
    # When all nodes served again.
    resumed_at: float
    # Whether the operator was told of the loss, and has accepted it. Nodes may not go on without that.
    is_accepted: bool
    # If not, only issuance rows were given up.
    has_payments: bool = True
    # Whether an acknowledged eviction was given up.
    has_eviction: bool = False

    def covers(self, asked_at: float, answered_at: float) -> bool:
        return self.since <= answered_at and asked_at <= self.until


@dataclass(frozen=True)
class Ageing:
    """Days have passed, so nodes may archive all payments that are in the books so far."""

    at: float


@dataclass(frozen=True)
class Supply:
    """How much currency a node has shown as issued up to a window."""

    window: int
    supply: str
    at: float


@dataclass(frozen=True)
class Procedure:
    """Each has an entry when it begins, and another when it has ended."""

    name: str
    # Whether the manual promises that callers notice nothing of it.
    is_seamless: bool
    began_at: float
    ended_at: float | None = None


@dataclass(frozen=True)
class Anomaly:
    """Something that only a fault can explain. The faults of a drill are not known until it has ended."""

    # What should have held.
    name: str
    details: str
    at: float


Entry = Payment | Answer | Refusal | Reading | Loss | Ageing | Supply | Procedure | Anomaly
KINDS = {kind.__name__: kind for kind in get_args(Entry)}
E = TypeVar("E", bound=Entry)


def now() -> float:
    """The callers' host gets no faults, so its wall clock is true. `/run/drill-faults` has times of the same clock."""
    return time.time()


def record(entry: Entry) -> None:
    # A single write in append mode, so that the lines of concurrent writers do not mix.
    with FILE.open("a") as file:
        file.write(json.dumps([type(entry).__name__, asdict(entry)]) + "\n")


def expect(condition: object, name: str, details: object) -> None:
    """Like `always`, for what has to hold only until the first fault."""
    if not condition:
        record(Anomaly(name, repr(details), now()))


def read() -> list[Entry]:
    lines: list[Any] = [json.loads(line) for line in FILE.read_text().splitlines()]
    return [KINDS[kind](**fields) for kind, fields in lines]


def of_kind(kind: type[E], entries: list[Entry]) -> list[E]:
    return [entry for entry in entries if isinstance(entry, kind)]
