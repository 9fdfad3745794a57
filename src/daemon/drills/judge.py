"""The rules for what nodes have told the callers. They use only the books, the faults of the drill and what the ledger has in the end."""

import json
from collections import defaultdict
from pathlib import Path
from typing import Any

import books
from assertions import always
from books import Answer, Loss, Outcome, Payment, Reading, Refusal

# The longest chain of timers: PostgreSQL ends the sessions of a lost node after 11 s, take-over readmits an unstable node after
# 40 s, and a sweep settles what is left within 7 s. Scopes are served by other nodes during the second, so it does not add up.
RESUMES_WITHIN_S = 30


def faults() -> list[Any]:
    file = Path("/run/drill-faults")
    return [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else []


def may_go_unnoticed(loss: Loss) -> bool:
    """A fault can take the last second of a position file with it, or the report of a loss before the operator has read it."""
    of_nodes = [fault for fault in faults() if any(host.startswith("node") for host in fault["hosts"])]
    harmful = [fault for fault in of_nodes if fault["verb"] in ("kill", "crash", "stop", "disk", "fail_sync")]
    return any(loss.since <= fault["unix_until"] and fault["unix_at"] <= loss.resumed_at for fault in harmful)


def is_excused(loss: Loss) -> bool:
    return loss.is_accepted or may_go_unnoticed(loss)


def check_spending(entries: list[books.Entry]) -> None:
    """Callers are never told of more payments from a purse than it can cover, unless the operator has given some of them up."""
    payments = {payment.key: payment for payment in books.of_kind(Payment, entries)}
    losses = [loss for loss in books.of_kind(Loss, entries) if loss.has_payments and is_excused(loss)]

    paid: dict[str, set[Payment]] = defaultdict(set)
    for answer in books.of_kind(Answer, entries):
        payment = payments[answer.key]
        is_given_up = any(loss.covers(answer.asked_at, answer.answered_at) for loss in losses)
        if payment.funded_by and answer.outcome == Outcome.POSTED and not is_given_up:
            paid[payment.funded_by].add(payment)

    for key, spendings in paid.items():
        is_covered = sum(payment.minor for payment in spendings) <= payments[key].minor
        always(is_covered, "no money is spent twice", purse=payments[key], keys=sorted(one.key for one in spendings))


def agrees(said: Outcome, stored: Outcome) -> bool:
    return said == stored or (said == Outcome.ACCEPTED and stored != Outcome.MISSING)


def check_answers(entries: list[books.Entry], stored: dict[Payment, Outcome]) -> None:
    """An answer holds for good, unless the operator has given up the time at which it was given."""
    losses = [loss for loss in books.of_kind(Loss, entries) if loss.has_payments]
    answers: dict[str, list[Answer]] = defaultdict(list)
    for answer in books.of_kind(Answer, entries):
        answers[answer.key].append(answer)

    def losses_of(answer: Answer) -> list[Loss]:
        return [loss for loss in losses if loss.covers(answer.asked_at, answer.answered_at)]

    def is_firm(key: str) -> bool:
        return not any(losses_of(answer) for answer in answers[key])

    for payment, outcome in stored.items():
        is_given_up = any(answer.outcome == Outcome.UNSENT for answer in answers[payment.key])
        always(not is_given_up or outcome == Outcome.MISSING, "a call that was not sent has no effect", payment=payment)

        decided = [answer for answer in answers[payment.key] if answer.outcome not in (Outcome.MISSING, Outcome.UNSENT)]
        for answer in decided:
            if agrees(answer.outcome, outcome):
                continue

            name = "an acknowledged payment is kept" if outcome == Outcome.MISSING else "an outcome never changes"
            always(losses_of(answer), name, payment=payment, answer=answer, stored=outcome)
            has_excuse = any(map(is_excused, losses_of(answer)))
            always(has_excuse, "a loss is refused until it is accepted", payment=payment, answer=answer, losses=losses)

        for lookup in answers[payment.key]:
            earlier = [answer for answer in decided if answer.answered_at < lookup.asked_at and not losses_of(answer)]
            is_stale = lookup.outcome == Outcome.MISSING and earlier
            always(not is_stale, "a lookup finds an acknowledged payment", lookup=lookup, earlier=earlier)

        # Without the money that was meant for it, a payment is rightly rejected.
        has_its_money = not payment.funded_by or is_firm(payment.funded_by)
        if payment.expected and has_its_money and outcome != Outcome.MISSING:
            always(outcome == payment.expected, "a payment is taken exactly if it is covered", payment=payment)

    for loss in losses:
        always(is_excused(loss) or not loss.has_eviction, "a loss is refused until it is accepted", loss=loss)

    created_at = {payment.key: payment.created_at for payment in stored}
    for reading in books.of_kind(Reading, entries):
        is_void = any(loss.covers(created_at[reading.funded_by], reading.at) for loss in losses)
        always(
            is_void or reading.minor == reading.expected, "a balance has every acknowledged payment", reading=reading
        )

    check_races(stored, {payment for payment in stored if is_firm(payment.key)})


def check_races(stored: dict[Payment, Outcome], firm: set[Payment]) -> None:
    """Calls that compete for a purse use up exactly its money."""
    for filling in stored:
        rivals = [payment for payment in stored if payment.funded_by == filling.key and not payment.expected]
        if firm.issuperset([filling, *rivals]) and sum(payment.minor for payment in rivals) >= 2 * filling.minor:
            spent = sum(payment.minor for payment in rivals if stored[payment] == Outcome.POSTED)
            always(spent == filling.minor, "a purse is spent exactly once", purse=filling, spent=spent)


def check_refusals(entries: list[books.Entry], began_at: float) -> None:
    """Until the first fault, or the first procedure that may disturb callers, only money that is still pending holds a call up."""
    disturbances = [fault["unix_at"] for fault in faults()]
    disturbances += [one.began_at for one in books.of_kind(books.Procedure, entries) if not one.is_seamless]
    calm_until = min(disturbances, default=books.now())

    refusals = [refusal for refusal in books.of_kind(Refusal, entries) if began_at < refusal.at < calm_until]
    # A recovery may close a session under a caller, and without forwarding a node names the owner.
    needless = [one for one in refusals if one.code not in ("FUNDS.PENDING", "SESSION.SETTLED", "SESSION.MISROUTED")]
    always(not needless, "an undisturbed node refuses no call", refusals=needless[:3])


def check_anomalies(entries: list[books.Entry]) -> None:
    for anomaly in books.of_kind(books.Anomaly, entries):
        is_explained = any(fault["unix_at"] <= anomaly.at for fault in faults())
        always(is_explained, anomaly.name, details=anomaly.details)


def check_delays(entries: list[books.Entry]) -> None:
    """A caller gets its answer soon after the last fault or procedure has ended."""
    procedures = [one for one in books.of_kind(books.Procedure, entries) if one.ended_at]
    disturbances = [(fault["unix_at"], fault["unix_until"]) for fault in faults()]
    disturbances += [(procedure.began_at, procedure.ended_at) for procedure in procedures]

    undecided = {payment.key: payment for payment in books.of_kind(Payment, entries)}
    for answer in books.of_kind(Answer, entries):
        if payment := undecided.pop(answer.key, None):
            ends = [until for began, until in disturbances if began < answer.answered_at]
            waited_s = answer.answered_at - max([payment.created_at, *ends])
            always(waited_s <= RESUMES_WITHIN_S, "payments resume in time", payment=payment, waited_s=waited_s)
