"""Somebody edits or deletes a row of the store, and the operator follows docs/cluster/recovery.md.

Damage to the ledger concerns accounts of its own, whose true state is known. Until it is undone, a node may refuse them, but never be wrong.
"""

import random
import time
from collections.abc import Callable
from dataclasses import dataclass

import nodes
from api import Response, request
from assertions import always, wait_for
from books import Outcome, Payment
from deployment import Deployment
from payments import body_of, new_key, new_payment, outcome_of, path_of, send
from stores import Row, Store, store_of

FUNDS = 100
SPENT = 30


@dataclass(frozen=True)
class Damage:
    table: str
    condition: str
    # The columns to change. Without any, the row is deleted.
    edit: Callable[[Row], Row] | None
    # Whether `reconcile` or `--repair` can rebuild the row. Otherwise it has to come from a backup.
    is_rebuilt: bool


@dataclass(frozen=True)
class Wallet:
    """A wallet that has got one transfer, and has paid one movement."""

    deposit: Payment
    movement: Payment

    @property
    def name(self) -> str:
        return self.deposit.payee

    def damages(self) -> list[Damage]:
        own = f"account = '{self.name}'"
        posting = f"id = 'tx_{self.deposit.key}'"
        movement = f"key = '{self.movement.key}'"

        def other_payee(row: Row) -> Row:
            return {"legs": row["legs"].replace(self.name, "wallet:thief")}

        def less_money(row: Row) -> Row:
            return {"legs": row["legs"].replace(f"{SPENT}]", "1]").replace(f"{SPENT}}}", "1}")}

        return [
            Damage("accounts", own, lambda row: {"minor": row["minor"] + 500}, is_rebuilt=True),
            Damage("accounts", own, None, is_rebuilt=True),
            Damage("lines", f"{own} AND number = 1", lambda _: {"minor": 600, "balance": 600}, is_rebuilt=False),
            Damage("lines", f"{own} AND number = 1", None, is_rebuilt=False),
            Damage("postings", posting, other_payee, is_rebuilt=False),
            Damage("postings", posting, None, is_rebuilt=False),
            Damage("movements", movement, less_money, is_rebuilt=False),
        ]

    def is_served(self, deployment: Deployment) -> bool:
        """Asks for everything about the wallet. Each answer has to be right or a refusal. Returns whether none was refused."""
        host = random.choice(deployment.hosts)
        responses: list[Response] = []

        held = request(deployment, host, "GET", f"/netting/balances?account={self.name}")
        responses.append(held)
        if held.status == 200:
            balance = held.body["balances"].get(self.name, {}).get("EUR", {})
            before, after = {"minor": FUNDS, "reserved": SPENT}, {"minor": FUNDS - SPENT, "reserved": 0}
            always(balance in (before, after), "a damaged balance is refused", wallet=self.name, balance=balance)

        for payment in [self.deposit, self.movement]:
            repeated = request(deployment, host, "POST", path_of(payment), body_of(payment))
            responses.append(repeated)
            is_known = repeated.status == 200 and (payment.scope or repeated.body["outcome"] == "already")
            is_known = is_known and outcome_of(repeated.body) != Outcome.REJECTED
            is_refused = repeated.status not in (200, 402, 409)
            always(is_known or is_refused, "a damaged payment is refused", payment=payment, response=repeated)

        # Without forwarding, only the owner of the scope answers for the movement.
        return all(response.status in (200, 421) for response in responses)


def literal(value: object) -> str:
    return "NULL" if value is None else f"'{value}'"


def update(damage: Damage, columns: Row) -> str:
    assignments = ", ".join(f"{column} = {literal(value)}" for column, value in columns.items())
    return f"UPDATE {damage.table} SET {assignments} WHERE {damage.condition}"


def inflict(store: Store, damage: Damage) -> str:
    """Returns the statement that puts the row back."""
    (row,) = store.select(f"SELECT * FROM {damage.table} WHERE {damage.condition}")
    if damage.edit:
        edited = damage.edit(row)
        assert any(row[column] != value for column, value in edited.items())
        statement = update(damage, edited)
        undoing = update(damage, {column: row[column] for column in edited})
    else:
        statement = f"DELETE FROM {damage.table} WHERE {damage.condition}"
        values = ", ".join(map(literal, row.values()))
        undoing = f"INSERT INTO {damage.table} ({', '.join(row)}) VALUES ({values}) ON CONFLICT DO NOTHING"

    print(f"somebody runs: {statement}")
    store.execute(statement)
    return undoing


def reconcile(deployment: Deployment) -> None:
    response = request(deployment, random.choice(deployment.hosts), "POST", "/netting/reconcile")
    print(f"operator: reconcile: {response}")


def repair(deployment: Deployment, must_succeed: bool) -> None:
    host = random.choice(deployment.hosts)
    if nodes.has_flag(deployment, host, "--repair"):
        nodes.stop_all(deployment)
        (nodes.maintain if must_succeed else nodes.try_to_maintain)(deployment, host, "--repair")
        nodes.start_all(deployment)
        nodes.await_ready(deployment, deployment.hosts)


def recover_from_damage(deployment: Deployment, table: str) -> None:
    tag = new_key()
    deposit = new_payment(None, f"external:source-{tag}", f"wallet:damaged-{tag}", FUNDS, Outcome.POSTED)
    send(deposit)
    movement = new_payment(f"scope-{tag}", deposit.payee, f"external:shop-{tag}", SPENT, Outcome.POSTED)
    send(movement)
    wallet = Wallet(deposit, movement)

    store = store_of(deployment)
    damage = random.choice([damage for damage in wallet.damages() if damage.table == table])
    undoing = inflict(store, damage)
    wallet.is_served(deployment)

    host = random.choice(deployment.hosts)
    if nodes.has_flag(deployment, host, "--verify"):
        verified = nodes.try_to_maintain(deployment, host, "--verify")
        always(verified.code != 0, "--verify finds a damaged row", table=table, output=verified.output)

    reconcile(deployment)
    wallet.is_served(deployment)

    if not damage.is_rebuilt or random.random() < 0.3:
        repair(deployment, must_succeed=damage.is_rebuilt)
        wallet.is_served(deployment)

    if not damage.is_rebuilt:
        print(f"operator: {undoing}")
        store.execute(undoing)

    def is_recovered() -> bool:
        reconcile(deployment)
        return wallet.is_served(deployment)

    wait_for("a repaired wallet is served again", is_recovered)


def recover_issuance_row(deployment: Deployment) -> None:
    """The oldest issuance row of a stopped node is altered. Its peers have that row, and a lone node gets it from a backup."""
    host = random.choice(deployment.hosts)
    store = store_of(deployment)
    table = f'"issuance {deployment.nodes[host]}".spine' if deployment.database else "spine"
    if not nodes.has_flag(deployment, host, "--reset-rows"):
        return
    nodes.stop_or_kill(host)

    (oldest,) = store.select(f'SELECT origin, seq FROM {table} ORDER BY "window" LIMIT 1')
    condition = f"origin = '{oldest['origin']}' AND seq = {oldest['seq']}"
    undoing = inflict(store, Damage(table, condition, lambda row: {"amount": f"1{row['amount']}"}, is_rebuilt=False))

    nodes.start(deployment, host)
    time.sleep(3)
    audit = request(deployment, host, "GET", "/audit")
    always(audit.status != 200, "a node does not start on an altered issuance row", audit=audit)
    nodes.stop_or_kill(host)

    if deployment.is_cluster:
        nodes.maintain(deployment, host, "--reset-rows")
    else:
        store.execute(undoing)
    nodes.start(deployment, host)
