"""The program of the callers' host: the load of every drill, and a follower of the settlement feed."""

import fcntl
import random
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from urllib.parse import quote

import books
import nodes
import servers
from api import NO_RESPONSE, request
from assertions import always, guarded
from books import Outcome, Payment, Reading, Refusal, Supply
from deployment import Deployment
from feed import Follower
from payments import (
    SCOPES,
    TRY_AGAIN,
    WALLETS,
    body_of,
    covered,
    from_savings,
    look_up,
    new_key,
    new_payment,
    new_payment_key,
    path_of,
    send,
    send_batch,
    send_or_give_up,
)

CALLERS = 2
# These mean something in SQL or in an array, or are not ASCII.
NAME_ENDINGS = ["", "", "'", "\\", '"', "{a,NULL}", "$1%", "é"]
NOT_IN_LATIN1 = "名"
# The operator creates the first file to hold new calls back, and locks the second to wait for those in flight.
PAUSED = Path("paused")
IN_FLIGHT = Path("in-flight.lock")
# It exists while a procedure runs.
BUSY = Path("busy")


@contextmanager
def paused() -> Iterator[None]:
    """For the operator: no call is in flight inside of this block."""
    PAUSED.touch()
    with IN_FLIGHT.open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield
    PAUSED.unlink()


def concurrently(*calls: Callable[[], object]) -> None:
    threads = [threading.Thread(target=guarded, args=[call]) for call in calls]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def any_scope() -> str | None:
    return random.choice([*SCOPES, None, None])


def purse_name() -> str:
    return f"wallet:purse-{new_key()}{random.choice(NAME_ENDINGS)}"


def new_purse(minor: int) -> Payment:
    """Fills a wallet of which the callers know the exact balance."""
    filling = new_payment(None, random.choice(WALLETS), purse_name(), minor, Outcome.POSTED)
    send(filling)
    return filling


def spending(filling: Payment, scope: str | None, minor: int) -> Payment:
    return new_payment(scope, filling.payee, random.choice(WALLETS), minor, None, filling)


def read_purse(filling: Payment, expected: int) -> None:
    deployment = Deployment.load()
    host = random.choice(deployment.hosts)
    response = request(deployment, host, "GET", f"/netting/balances?account={quote(filling.payee)}")

    if response.status == 200:
        minor = response.body["balances"].get(filling.payee, {}).get("EUR", {}).get("minor", 0)
        books.record(Reading(filling.key, minor, expected, host, books.now()))


def pay_and_look_up() -> None:
    payment = covered(any_scope())
    send_or_give_up(payment)

    deployment = Deployment.load()
    look_up(deployment, random.choice(deployment.hosts), payment)


def pay_without_money() -> None:
    send(new_payment(any_scope(), "wallet:empty", random.choice(WALLETS), 5, Outcome.REJECTED))


def pay_from_spent_savings() -> None:
    send(from_savings())


def pay_to_a_foreign_name() -> None:
    """A database that cannot store the name has to refuse this movement, and no other."""
    deployment = Deployment.load()
    scope, payer, payee = random.choice(SCOPES), random.choice(WALLETS), purse_name() + NOT_IN_LATIN1
    if deployment.encoding != "LATIN1":
        send(new_payment(scope, payer, payee, 1, Outcome.POSTED))
        return
    if "previous" in deployment.installed.values():
        return

    payment = Payment(new_payment_key(), scope, payer, payee, 1, None)
    host = random.choice(deployment.hosts)
    response = request(deployment, host, "POST", path_of(payment), body_of(payment))
    if response.code in TRY_AGAIN:
        books.record(Refusal(response.code, host, books.now()))
    else:
        is_refused = response.status == NO_RESPONSE or response.code == "OP.MALFORMED"
        always(is_refused, "a name that cannot be stored is refused", response=response)


def retry_too_early() -> None:
    payment = covered(any_scope())
    concurrently(partial(send, payment), partial(send, payment), partial(send, payment))


def race_for_a_purse() -> None:
    """Four calls compete for the money of two."""
    filling = new_purse(20)
    read_purse(filling, 20)

    are_transfers = random.random() < 0.5
    payments = [spending(filling, None if are_transfers else random.choice(SCOPES), 10) for _ in range(4)]
    concurrently(*(partial(send, payment) for payment in payments))
    if are_transfers:
        read_purse(filling, 0)


def undercut_a_movement() -> None:
    """A transfer ignores reservations, so the session of the movement has to be replayed. Lookups race with that."""
    filling = new_purse(10)
    movement = spending(filling, random.choice(SCOPES), 10)
    send(movement)
    send(spending(filling, None, 10))

    deployment = Deployment.load()

    def settle() -> None:
        for host in deployment.hosts:
            if request(deployment, host, "POST", f"/netting/scopes/{movement.scope}/settle").status == 200:
                return

    def watch() -> None:
        host = random.choice(deployment.hosts)
        for _ in range(20):
            if look_up(deployment, host, movement) != Outcome.ACCEPTED:
                return

    concurrently(settle, watch, watch)


def spend_pending_money() -> None:
    """Money that arrives in one scope is spent in another, which has to wait for the settlement."""
    arrival, departure = random.sample(SCOPES, 2)
    filling = new_payment(arrival, random.choice(WALLETS), purse_name(), 30, Outcome.POSTED)
    send(filling)
    send(new_payment(departure, filling.payee, random.choice(WALLETS), 30, Outcome.POSTED, filling))


def send_a_batch() -> None:
    """Its third movement spends what the first has brought, and its last finds nothing left."""
    scope = random.choice(SCOPES)
    filling = new_payment(scope, random.choice(WALLETS), purse_name(), 30, Outcome.POSTED)
    other = covered(scope)
    first = new_payment(scope, filling.payee, random.choice(WALLETS), 30, Outcome.POSTED, filling)
    second = new_payment(scope, filling.payee, random.choice(WALLETS), 1, Outcome.REJECTED, filling)
    send_batch([filling, other, first, second])


def note_supply() -> None:
    deployment = Deployment.load()
    audit = request(deployment, random.choice(deployment.hosts), "GET", "/audit")
    if audit.status == 200 and audit.body["rows"]:
        books.record(Supply(audit.body["digest_to"], audit.body["supply"], books.now()))


# With their weights.
CALLS = {
    pay_and_look_up: 8,
    pay_without_money: 1,
    pay_from_spent_savings: 2,
    pay_to_a_foreign_name: 1,
    retry_too_early: 2,
    race_for_a_purse: 1,
    undercut_a_movement: 1,
    spend_pending_money: 1,
    send_a_batch: 2,
    note_supply: 2,
}


def keep_calling(is_over: threading.Event) -> None:
    with IN_FLIGHT.open("a") as lock:
        while not is_over.wait(random.uniform(0, 1.2)):
            fcntl.flock(lock, fcntl.LOCK_SH)
            if not PAUSED.exists():
                (call,) = random.choices(list(CALLS), list(CALLS.values()))
                call()
            fcntl.flock(lock, fcntl.LOCK_UN)


def keep_following(is_over: threading.Event) -> None:
    follower = Follower()
    while not is_over.wait(random.uniform(0.5, 2)):
        follower.poll(Deployment.load())
    follower.save()


def keep_settling() -> None:
    """It outlasts the drill, since the last calls may still wait for pending money."""
    while True:
        time.sleep(2)
        nodes.settle_open_sessions(Deployment.load())


def end_with_the_drill(is_over: threading.Event) -> None:
    # One procedure ends a moment before the next begins, so a single look is not enough.
    quiet_looks = 0
    while quiet_looks < 2:
        time.sleep(0.5)
        is_quiet = Path("/run/drill-over").exists() and not BUSY.exists()
        quiet_looks = quiet_looks + 1 if is_quiet else 0
    is_over.set()


def main() -> None:
    is_over = threading.Event()
    works = [end_with_the_drill, keep_following, *[keep_calling] * CALLERS]
    if Deployment.load().is_minimal:
        threading.Thread(target=guarded, args=[keep_settling], daemon=True).start()
    concurrently(servers.draw_settings, *(partial(work, is_over) for work in works))


if __name__ == "__main__":
    main()
