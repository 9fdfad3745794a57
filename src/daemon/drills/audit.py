"""The check after every drill: it holds the nodes against the books. `judge.py` has the rules for single payments."""

import json
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from functools import partial
from itertools import pairwise
from typing import Any

import books
import judge
import nodes
import routes
from api import answer, call
from assertions import always, guarded, wait_for
from books import Outcome, Payment
from deployment import MINT, Deployment
from feed import Follower, Settled
from hosts import Host
from install import pay_in_every_scope
from payments import SCOPES, WALLETS, body_of, covered, look_up, outcome_of, path_of, send, try_to_send

ISSUED = "platform:issuance"
# The nodes run for as long as the audit takes, and that costs more CPU time than its calls do.
CONCURRENT_CALLS = 8


def check_procedures(entries: list[books.Entry]) -> None:
    procedures = books.of_kind(books.Procedure, entries)
    ended = {procedure.began_at for procedure in procedures if procedure.ended_at}
    unfinished = [procedure.name for procedure in procedures if procedure.began_at not in ended]
    always(not unfinished, "every procedure ends", unfinished=unfinished)


def read_archives(deployment: Deployment) -> dict[str, Outcome]:
    """The outcome of each archived key."""
    outcomes: dict[str, Outcome] = {}
    for host in deployment.hosts:
        for file in Host(host).run("find archive -name '*.jsonl*' ! -name '.*'").split():
            check = nodes.command(deployment, host, "--check-archive /dev/stdin")
            checks = [
                f"gzip -dcf {file} | FIREDRILL_STORE__SECRET={secret} {check}" for secret in deployment.store_secrets
            ]
            ran = Host(host).try_to_run(" || ".join(checks))
            always(ran.code == 0, "an archive file is sound", host=host, file=file, errors=ran.errors[-300:])

            for line in Host(host).run(f"gzip -dcf {file}").splitlines():
                outcomes |= archived_outcomes(json.loads(line)["record"])
    return outcomes


def archived_outcomes(record: dict[str, Any]) -> dict[str, Outcome]:
    def outcome(is_posted: bool) -> Outcome:
        return Outcome.POSTED if is_posted else Outcome.REJECTED

    if session := record.get("session"):
        return {entry["movement"]["key"]: outcome(entry["outcome"] == "posted") for entry in session["entries"]}
    if posting := record.get("posting"):
        return {posting["id"].removeprefix("tx_"): outcome(not posting["refused"])}
    return {record["refused"]["movement"]["key"]: Outcome.REJECTED}


def stored_outcome(deployment: Deployment, payment: Payment) -> Outcome:
    """What the ledger has under the key of a payment. Repeats the call, so a payment that was missing is there afterwards."""
    found = look_up(deployment, deployment.hosts[-1], payment)
    repeated = send(payment).body

    # All sessions are settled, so a movement without an outcome is new.
    is_new = repeated.get("outcome") == (None if payment.scope else "posted") and "code" not in repeated
    known = Outcome.MISSING if is_new else outcome_of(repeated)
    assert known

    # A call that is refused again looks the same as one that is refused for the first time.
    is_consistent = found in (None, known) or (found, known) == (Outcome.MISSING, Outcome.REJECTED)
    always(is_consistent, "a lookup agrees with a repeated call", payment=payment, found=found, repeated=repeated)
    return found or known


def check_payments(
    deployment: Deployment, entries: list[books.Entry], archived: dict[str, Outcome]
) -> dict[Payment, Outcome]:
    """Returns the outcome of every payment, after the lost ones have been repeated."""
    last_ageing = max((index for index, entry in enumerate(entries) if isinstance(entry, books.Ageing)), default=0)
    old = books.of_kind(Payment, entries[:last_ageing])
    recent = books.of_kind(Payment, entries[last_ageing:])

    early = [payment.key for payment in recent if payment.key in archived]
    always(not early, "only old records are archived", keys=early)

    # An old key may have been archived, and must not be sent again.
    def kept_outcome(payment: Payment) -> Outcome:
        return archived.get(payment.key) or look_up(deployment, deployment.hosts[0], payment) or Outcome.MISSING

    with ThreadPoolExecutor(CONCURRENT_CALLS) as pool:
        stored = dict(zip(old, pool.map(kept_outcome, old), strict=True))
        stored |= zip(recent, pool.map(partial(stored_outcome, deployment), recent), strict=True)
    judge.check_answers(entries, stored)

    nodes.await_settled(deployment)
    for payment in recent:
        if stored[payment] == Outcome.MISSING:
            stored[payment] = stored_outcome(deployment, payment)
            always(stored[payment] != Outcome.MISSING, "a repeated payment is stored", payment=payment)
    return stored


def balances(deployment: Deployment, host: str, currency: str) -> dict[str, Any]:
    accounts = call(deployment, host, "/netting/balances")["balances"]
    return {account: held[currency] for account, held in accounts.items() if currency in held}


def totals(outcomes: dict[Payment, Outcome], currency: str) -> Counter[str]:
    posted: Counter[str] = Counter()
    for payment, outcome in outcomes.items():
        if outcome == Outcome.POSTED:
            posted.update({leg["account"]: leg["minor"] for leg in payment.legs if leg["currency"] == currency})
    return posted


def check_balances(deployment: Deployment, outcomes: dict[Payment, Outcome], currency: str) -> None:
    expected = totals(outcomes, currency)
    overdrawn = {account: minor for account, minor in expected.items() if account.startswith("wallet:") and minor < 0}
    always(not overdrawn, "no wallet spends more than it has", overdrawn=overdrawn)

    for host in deployment.hosts:
        held = balances(deployment, host, currency)
        excess = Counter({account: balance["minor"] for account, balance in held.items()})
        excess.subtract(expected)
        wrong = {account: minor for account, minor in excess.items() if minor}
        always(not wrong, "every balance is what the books say", host=host, off_by=wrong)

        reserved = {account: balance for account, balance in held.items() if balance["reserved"]}
        always(not reserved, "nothing stays reserved", host=host, reserved=reserved)


def check_statements(deployment: Deployment, outcomes: dict[Payment, Outcome]) -> None:
    expected = totals(outcomes, "EUR")
    for account in WALLETS:
        lines = statement(deployment, account)
        adds_up = all(line["balance"] + later["minor"] == later["balance"] for line, later in pairwise(lines))
        is_whole = [line["number"] for line in lines] == list(range(lines[0]["number"], lines[-1]["number"] + 1))
        is_whole &= lines[0]["number"] == 1 or deployment.days_passed > 0
        is_right = adds_up and is_whole and lines[-1]["balance"] == expected[account]
        always(is_right, "a statement leads to the balance", account=account, lines=lines[-3:])
        routes.check_statement_times(deployment, account, lines)


def statement(deployment: Deployment, account: str) -> list[Any]:
    """All lines, the oldest first. The pages are small, so that there are several."""
    path = f"/netting/statement?account={account}&currency=EUR&limit=10"
    page = call(deployment, deployment.hosts[0], path)
    lines: list[Any] = page["lines"]

    while page.get("next"):
        response = answer(deployment, deployment.hosts[0], "GET", f"{path}&before={page['next']}")
        if response.code == "STATEMENT.ARCHIVED":
            break
        page = response.body
        lines += page["lines"]
    return lines[::-1]


def check_forwarding(deployment: Deployment) -> None:
    """Callers would follow a refusal to the owner, so they do not notice a node that never forwards."""
    for payment in map(covered, SCOPES):
        send(payment)
        for host in deployment.hosts:
            wait_for("every node forwards a movement", partial(try_to_send, deployment, host, payment))


def check_refusals(deployment: Deployment, outcomes: dict[Payment, Outcome]) -> None:
    """None of these calls may change a balance."""
    host = deployment.hosts[0]
    transfer = [payment for payment in outcomes if not payment.scope and outcomes[payment] == Outcome.POSTED][-1]
    changed = body_of(Payment(transfer.key, None, transfer.payer, transfer.payee, transfer.minor + 1, None))

    conflict = answer(deployment, host, "POST", path_of(transfer), changed)
    always(conflict.code == "OP.CONFLICT", "a key is refused for other legs", response=conflict)
    routes.check_tokens(deployment, transfer)


def check_feed(deployment: Deployment, posted: set[str]) -> None:
    follower, ledger = Follower.load(), Follower()
    for one in [ledger, follower]:
        wait_for("a follower reaches the end of the feed", partial(one.poll, deployment))

    # The follower also has the sessions that were archived since, and any that was settled between the two reads.
    oldest, newest = ledger.sessions[0].number, ledger.sessions[-1].number
    followed = [session for session in follower.sessions if oldest <= session.number <= newest]
    differences = [
        session for session in followed + ledger.sessions if (session in followed) != (session in ledger.sessions)
    ]
    always(followed == ledger.sessions, "a follower agrees with the ledger", differences=differences)
    routes.check_feed_pages(deployment, ledger.sessions)

    def reported_keys(session: Settled) -> set[str]:
        listed = call(deployment, deployment.hosts[0], f"/netting/sessions/{session.id}/movements")["movements"]
        return {movement["key"] for movement in listed} - set(session.rejected)

    with ThreadPoolExecutor(CONCURRENT_CALLS) as pool:
        reported = set().union(*pool.map(reported_keys, ledger.sessions))
    always(reported == posted, "the feed reports exactly the posted movements", differences=reported ^ posted)


def check_issuance(deployment: Deployment, entries: list[books.Entry]) -> None:
    def audits(query: str = "") -> list[Any]:
        return [call(deployment, host, f"/audit{query}") for host in deployment.hosts]

    credited = balances(deployment, deployment.hosts[0], "MINTED")
    window = max(audit["digest_to"] or 0 for audit in audits()) + 1
    wait_for("the nodes issue again", lambda: all((audit["digest_to"] or 0) >= window for audit in audits()), audits)

    query = f"?window={window}"
    wait_for(
        "all nodes have the same rows", lambda: len(set(map(json.dumps, audits(query)))) == 1, lambda: audits(query)
    )
    audit = audits(query)[0]
    always(audit["duplicates"] == 0, "no window is issued twice", audit=audit)

    minted = sum(balance["minor"] for account, balance in credited.items() if account.startswith(MINT))
    debt = credited.get(ISSUED, {}).get("minor", 0)
    is_backed = minted == -debt <= Decimal(audit["supply"]) * 100
    always(is_backed, "credits are backed by issued currency", credited=credited, supply=audit["supply"])

    # A loss may take any earlier rows with it, and a node that still remembers them shows them afterwards.
    shown = books.of_kind(books.Supply, entries)
    if shown and not books.of_kind(books.Loss, entries):
        for one in [shown[0], shown[len(shown) // 2], shown[-1]]:
            kept = call(deployment, deployment.hosts[0], f"/audit?window={one.window}")
            always(Decimal(kept["supply"]) >= Decimal(one.supply), "issued currency is kept", shown=one, kept=kept)


def check_store(deployment: Deployment) -> None:
    host = deployment.hosts[0]
    reconciled = call(deployment, host, "/netting/reconcile", "POST")
    always(reconciled["adjusted"] == 0, "reconcile leaves a sound ledger alone", answer=reconciled)

    if nodes.has_flag(deployment, host, "--verify"):
        verified = nodes.try_to_maintain(deployment, host, "--verify")
        always(verified.code == 0, "the store passes --verify", output=verified.output)


def main() -> None:
    # This needs only the books, and comes first because it names the worst consequence of several other failures.
    judge.check_spending(books.read())

    deployment = Deployment.load()
    nodes.await_service(deployment)
    if deployment.forwards:
        check_forwarding(deployment)
    pay_in_every_scope()
    nodes.await_settled(deployment)

    entries = books.read()
    check_procedures(entries)
    archived = read_archives(deployment)
    outcomes = check_payments(deployment, entries, archived)
    posted_movements = [payment.key for payment in outcomes if payment.scope and outcomes[payment] == Outcome.POSTED]

    check_refusals(deployment, outcomes)
    for currency in ["EUR", "PTS"]:
        check_balances(deployment, outcomes, currency)
    routes.check_balance_pages(deployment)
    check_statements(deployment, outcomes)
    check_feed(deployment, {key for key in posted_movements if key not in archived})
    check_issuance(deployment, entries)
    check_store(deployment)
    judge.check_refusals(entries, deployment.installed_at)
    judge.check_anomalies(entries)
    judge.check_delays(entries)
    print(f"{len(outcomes)} payments agree with the books")


if __name__ == "__main__":
    guarded(main)
