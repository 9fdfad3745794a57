"""The routes that callers do not use in passing: filters, pages, tokens, counters, and the operator's control of the issuance."""

import random
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from typing import Any
from urllib.parse import quote

import books
from api import answer, call, request
from assertions import always, wait_for
from books import Payment
from deployment import PAYMENT_TOKEN, READ_TOKEN, Deployment
from feed import Follower, Settled
from payments import SCOPES, body_of, covered, new_key, path_of, send

# Several rounds of gossip, or of the issuance's pulls.
SPREAD_S = 6


def check_tokens(deployment: Deployment, transfer: Payment) -> None:
    """The transfer is decided already, so none of these calls changes a balance."""
    stranger = "a-token-that-nobody-has"
    cases = [(token, "POST", path, 401) for token in [stranger, ""] for path in [path_of(transfer), "/issuance/pause"]]
    if deployment.is_minimal:
        cases += [("", "GET", "/netting/balances", 200)]
    else:
        cases += [
            (stranger, "GET", "/netting/balances", 401),
            (READ_TOKEN, "GET", "/netting/balances", 200),
            (READ_TOKEN, "POST", path_of(transfer), 403),
        ]
    if "server.payment_tokens" in deployment.settings(deployment.hosts[0]):
        operation = random.choice(["/issuance/pause", "/netting/reconcile", "/netting/sweep", "/netting/nodes/x/evict"])
        cases += [(PAYMENT_TOKEN, "POST", path_of(transfer), 200), (PAYMENT_TOKEN, "POST", operation, 403)]

    for token, method, path, status in cases:
        body = body_of(transfer) if method == "POST" else None
        response = answer(deployment, random.choice(deployment.hosts), method, path, body, token)
        always(response.status == status, "a token allows its own calls", token=token, path=path, response=response)


def check_statement_times(deployment: Deployment, account: str, lines: list[Any]) -> None:
    """`lines` is the whole statement, the oldest first."""
    rises = all(line["at_ms"] <= later["at_ms"] for line, later in pairwise(lines))
    always(rises, "the times of a statement never decrease", account=account)

    until = random.choice(lines)["at_ms"]
    path = f"/netting/statement?account={account}&currency=EUR&limit=1&until={until}"
    found = call(deployment, random.choice(deployment.hosts), path)["lines"]
    expected = [line for line in lines if line["at_ms"] <= until][-1:]
    always(found == expected, "a statement shows what an account had at a time", found=found, expected=expected)


def check_balance_pages(deployment: Deployment) -> None:
    host = random.choice(deployment.hosts)
    accounts = sorted(call(deployment, host, "/netting/balances")["balances"])
    after = random.choice(accounts)

    # The first credit to an account may come between the two calls.
    page = sorted(set(call(deployment, host, f"/netting/balances?after={quote(after)}")["balances"]) & set(accounts))
    expected = [account for account in accounts if account > after]
    always(page == expected, "a page of balances continues after its account", after=after, page=page)


def check_feed_pages(deployment: Deployment, sessions: list[Settled]) -> None:
    """`sessions` is the whole feed."""
    start = random.randrange(len(sessions))
    page = call(deployment, random.choice(deployment.hosts), f"/netting/settled?after={sessions[start].number}")

    expected = [session.id for session in sessions[start + 1 :]][: len(page["sessions"]) or None]
    found = [session["session"] for session in page["sessions"]][: len(expected)]
    is_right = found == expected and not page.get("skipped")
    always(is_right, "the feed continues after any session", found=found, expected=expected)


def count(deployment: Deployment) -> None:
    path = f"/counters/count-{new_key()[:4]}"
    amounts = [random.randint(1, 9) for _ in deployment.hosts]
    for host, amount in zip(deployment.hosts, amounts, strict=True):
        request(deployment, host, "POST", path, {"by": amount})
    time.sleep(SPREAD_S)

    responses = [request(deployment, host, "GET", path) for host in deployment.hosts]
    is_exact = all(response.status == 200 and response.body["value"] == sum(amounts) for response in responses)
    books.expect(is_exact, "every node has the total of a counter", responses)


def pause_issuance(deployment: Deployment) -> None:
    """The pause is shorter than `silence_z`, so nobody takes over."""
    host = random.choice(deployment.hosts)
    lease = call(deployment, host, "/lease")
    if lease["role"] != "issuer":
        return

    call(deployment, host, "/issuance/pause", "POST")
    time.sleep(1)
    tip = call(deployment, host, "/lease")["tip"]
    time.sleep(2)
    lease = call(deployment, host, "/lease")
    books.expect(lease["paused"] and lease["tip"] == tip, "a paused issuer seals nothing", lease)
    call(deployment, host, "/issuance/resume", "POST")


def wait_on_feed(deployment: Deployment) -> None:
    """A follower that waits on one node is woken by a settlement on any node."""
    follower = Follower()
    wait_for("a follower reaches the end of the feed", lambda: follower.poll(deployment))
    path = f"/netting/settled?after={follower.sessions[-1].number if follower.sessions else 0}&wait=30"

    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(request, deployment, random.choice(deployment.hosts), "GET", path)
        movement = covered(random.choice(SCOPES))
        send(movement)
        for host in deployment.hosts:
            request(deployment, host, "POST", f"/netting/scopes/{movement.scope}/settle")

    response = waiting.result()
    books.expect(response.status == 200 and response.body["sessions"], "a settlement wakes a follower", response)
