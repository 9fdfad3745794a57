"""Sends payments as src/core/spec/netting.md tells callers to, and writes each answer into the books."""

import itertools
import random
import time
from collections.abc import Iterator
from typing import Any

import books
from api import NO_RESPONSE, Response, request
from assertions import PATIENCE_S, always, fail
from books import Answer, Outcome, Payment, Refusal
from deployment import Deployment

# The set-up gives each of these more than the callers can spend.
WALLETS = ["wallet:ann", "wallet:bob", "wallet:cy", "wallet:dee"]
# The set-up fills this purse before its backups, and empties it after them. Callers keep trying to pay from it.
SAVINGS = Payment("payment-savings", None, "external:bank", "wallet:savings", 100, Outcome.POSTED)
# Each node of the cluster owns one.
SCOPES = ["world-1", "world-13", "world-2"]
# The refusals that decide nothing.
TRY_AGAIN = {
    "FUNDS.PENDING",
    "NODE.DEPARTED",
    "OUTCOME.UNKNOWN",
    "OWNER.UNREACHABLE",
    "SERVER.BUSY",
    "SESSION.MISROUTED",
    "SESSION.SETTLED",
    "STORE.LOST",
    "STORE.UNAVAILABLE",
}
# Those of them that promise that the call had no effect.
NOTHING_DONE = {"OWNER.UNREACHABLE", "SERVER.BUSY"}


def new_key() -> str:
    return f"{random.getrandbits(48):012x}"


def new_payment_key() -> str:
    """The drill files search the log of PostgreSQL for the prefix."""
    return f"payment-{new_key()}"


def new_payment(
    scope: str | None, payer: str, payee: str, minor: int, expected: Outcome | None, funded_by: Payment | None = None
) -> Payment:
    funding_key = funded_by.key if funded_by else None
    payment = Payment(new_payment_key(), scope, payer, payee, minor, expected, funding_key, books.now())
    books.record(payment)
    return payment


def covered(scope: str | None) -> Payment:
    payer, payee = random.sample(WALLETS, 2)
    minor = random.randint(1, 999)
    points = random.choice([0, 0, minor])
    payment = Payment(new_payment_key(), scope, payer, payee, minor, Outcome.POSTED, None, books.now(), points)
    books.record(payment)
    return payment


def from_savings() -> Payment:
    return new_payment(None, SAVINGS.payee, random.choice(WALLETS), SAVINGS.minor, None, SAVINGS)


def path_of(payment: Payment) -> str:
    return f"/netting/scopes/{payment.scope}/movements" if payment.scope else "/netting/transfers"


def body_of(payment: Payment) -> dict[str, object]:
    """A repeated call may have its legs in another order."""
    return {"key": payment.key, "legs": random.sample(payment.legs, len(payment.legs))}


def outcome_of(result: dict[str, Any]) -> Outcome | None:
    """Reads the response to a payment or a lookup, or one result of a batch. `None` if that decides nothing."""
    match result.get("code"), result.get("outcome"):
        case "INSUFFICIENT_FUNDS", _:
            return Outcome.REJECTED
        case "MOVEMENT.UNKNOWN" | "TRANSFER.UNKNOWN", _:
            return Outcome.MISSING
        case None, None:
            return Outcome.ACCEPTED
        case None, "posted" | "already":
            return Outcome.POSTED
        case None, _:
            return Outcome.REJECTED
    return None


def note(payment: Payment, result: dict[str, Any], host: str, asked_at: float) -> Outcome | None:
    outcome = outcome_of(result)
    if outcome:
        books.record(Answer(payment.key, outcome, host, asked_at, books.now()))
    elif result["code"] in TRY_AGAIN:
        books.record(Refusal(result["code"], host, books.now()))
    else:
        fail("a valid payment is decided, or has to be repeated", payment=payment, host=host, result=result)
    return outcome


def attempts(payment: Payment) -> Iterator[None]:
    """Pauses between the attempts of a caller, and fails the drill if they never end."""
    deadline = time.monotonic() + PATIENCE_S
    for failures in itertools.count(1):
        yield
        always(time.monotonic() < deadline, "a payment is decided in the end", payment=payment)
        time.sleep(random.uniform(0.1, 0.4) * min(failures, 4))


def next_host(deployment: Deployment, last: Response | None) -> str:
    """The owner, if the last node has named one. Otherwise any node, as a load balancer would choose."""
    owner = last.body.get("owner") if last and last.code == "SESSION.MISROUTED" else None
    named = [host for host, node in deployment.nodes.items() if node == owner]
    return random.choice(named or deployment.hosts)


def try_to_send(deployment: Deployment, host: str, payment: Payment) -> Response | None:
    """One attempt. Returns the response only if it decides the payment."""
    asked_at = books.now()
    response = request(deployment, host, "POST", path_of(payment), body_of(payment))
    return response if response.status != NO_RESPONSE and note(payment, response.body, host, asked_at) else None


def send(payment: Payment) -> Response:
    """Repeats a payment under its key until it is decided."""
    response = None
    for _ in attempts(payment):
        deployment = Deployment.load()
        host = next_host(deployment, response)

        asked_at = books.now()
        response = request(deployment, host, "POST", path_of(payment), body_of(payment))
        if response.status != NO_RESPONSE and note(payment, response.body, host, asked_at):
            break

    assert response
    return response


def send_or_give_up(payment: Payment) -> None:
    """Uses the other ways out that the manual gives a caller. A repeated call would hide a wrong answer, by making it true."""
    deployment = Deployment.load()
    host = random.choice(deployment.hosts)
    asked_at = books.now()
    response = request(deployment, host, "POST", path_of(payment), body_of(payment))

    if response.code in NOTHING_DONE:
        books.record(Answer(payment.key, Outcome.UNSENT, host, asked_at, books.now()))
    is_decided = response.status != NO_RESPONSE and note(payment, response.body, host, asked_at)
    if is_decided or response.code in NOTHING_DONE:
        return

    # The outcome is unknown. A lookup that finds the payment confirms it.
    for _ in attempts(payment):
        deployment = Deployment.load()
        found = look_up(deployment, random.choice(deployment.hosts), payment)
        if found and found != Outcome.MISSING:
            return
        # Earlier releases cannot look transfers up.
        if found or random.random() < 0.1:
            break
    send(payment)


def send_batch(payments: list[Payment]) -> None:
    """Resends a batch from its first undecided movement."""
    response = None
    for _ in attempts(payments[0]):
        deployment = Deployment.load()
        if deployment.configured.is_first:
            for payment in payments:
                send(payment)
            return

        host = next_host(deployment, response)
        asked_at = books.now()
        path = f"/netting/scopes/{payments[0].scope}/batch"
        response = request(deployment, host, "POST", path, [body_of(payment) for payment in payments])

        if response.status == 200:
            results = zip(payments, response.body["results"], strict=True)
            payments = [payment for payment, result in results if not note(payment, result, host, asked_at)]
        elif response.code:
            note(payments[0], response.body, host, asked_at)
        if not payments:
            return


def look_up(deployment: Deployment, host: str, payment: Payment) -> Outcome | None:
    """One attempt. `None` without an answer, or if the release has no such route."""
    asked_at = books.now()
    response = request(deployment, host, "GET", f"{path_of(payment)}/{payment.key}")
    if response.status == 200:
        legs = response.body.get("legs", payment.legs)
        is_same = sorted(legs, key=lambda leg: (leg["account"], leg["currency"])) == payment.legs
        always(is_same, "a lookup shows the legs that were sent", payment=payment, found=response.body)
    return note(payment, response.body, host, asked_at) if response.status == 200 or response.code else None
