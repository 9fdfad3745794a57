"""The set-up of every drill. It installs the previous release and upgrades it, so that drills run on a migrated store and can roll back."""

import os
import random
import re
from dataclasses import replace
from pathlib import Path

import books
import nodes
import servers
from api import call
from assertions import guarded, wait_for
from books import Outcome
from deployment import MINT, Deployment, Release
from hosts import run_here
from payments import SAVINGS, SCOPES, WALLETS, covered, from_savings, new_payment, send
from stores import store_of

PLENTY = 10**6
# The deployment at the time of the backup that is taken before the upgrade.
BEFORE_UPGRADE = Path("before-upgrade.json")


def describe(name: str) -> Release:
    path = Path("bin", name).absolute()
    flags = re.findall(r"^ +(--[a-z-]+)", run_here(f"{path} --help"), re.MULTILINE)
    variables = re.findall(r"FIREDRILL_[A-Z_]+", run_here(f"{path} --keys"))
    return Release(str(path), flags, sorted(set(variables)))


def pay_in_every_scope() -> None:
    for scope in [*SCOPES, None]:
        send(covered(scope))


def pin_ledger(deployment: Deployment) -> None:
    """It takes effect at the next start of each node."""
    deployment.ledger_id = nodes.component(deployment, deployment.hosts[0], "store").get("ledger_id")
    for host in deployment.hosts:
        nodes.configure(deployment, host)
    deployment.save()


def adopt_current_settings(deployment: Deployment) -> None:
    """Turns on what the previous release lacks. Some of that needs a stop of all nodes."""
    previous, current = deployment.configured, deployment.releases["current"]
    deployment.configured_for = "current"
    if (previous.flags, previous.variables) == (current.flags, current.variables):
        return deployment.save()

    nodes.stop_all(deployment)
    deployment.save()
    if previous.is_first:
        nodes.configure(deployment, deployment.hosts[0])
        nodes.maintain(deployment, deployment.hosts[0], "--seal")
    nodes.start_all(deployment)
    nodes.await_service(deployment)


def await_credit(deployment: Deployment) -> None:
    def balances() -> dict[str, object]:
        accounts: dict[str, object] = call(deployment, deployment.hosts[0], "/netting/balances")["balances"]
        return accounts

    wait_for("issued currency is credited", lambda: MINT in balances(), balances)


def install_previous_release() -> Deployment:
    is_cluster = "CLUSTER" in os.environ
    hosts = ["node-0", "node-1", "node-2"] if is_cluster else ["node"]
    deployment = Deployment(
        nodes={host: host for host in hosts},
        releases={name: describe(name) for name in ["previous", "current"]},
        installed=dict.fromkeys(hosts, "previous"),
        configured_for="previous",
        servers=["db-0", "db-1"] if is_cluster else ["db"],
        database="firedrill" if "POSTGRES" in os.environ else None,
    )
    # A ledger that begins on SQLite may get names that it could not move to LATIN1.
    if deployment.database:
        deployment.encoding = random.choice(["UTF8", "LATIN1", "SQL_ASCII"])
    deployment.save()

    servers.create_primary(deployment.servers[0], deployment.encoding)
    servers.point_nodes_at(deployment, deployment.servers[0])
    if is_cluster:
        servers.create_standby(deployment.servers[1], deployment.servers[0])
        for server in deployment.servers:
            servers.start_pgbouncer(server)
        Path("ca.crt").write_text(nodes.create_authority())

    for host in hosts:
        nodes.prepare(deployment, host)
    nodes.start_all(deployment)
    nodes.learn_token(deployment)
    nodes.await_service(deployment)
    return deployment


def main() -> None:
    deployment = install_previous_release()
    for wallet in WALLETS:
        send(new_payment(None, "external:bank", wallet, PLENTY, Outcome.POSTED))
    savings = replace(SAVINGS, created_at=books.now())
    books.record(savings)
    send(savings)
    pay_in_every_scope()
    pin_ledger(deployment)
    if not deployment.configured.is_first:
        await_credit(deployment)

    deployment.nightly_backup_at = books.now()
    store_of(deployment).back_up("before-upgrade")
    deployment.save(BEFORE_UPGRADE)

    for host in deployment.hosts:
        nodes.stop(host)
    deployment.installed = dict.fromkeys(deployment.hosts, "current")
    nodes.start_all(deployment)
    nodes.await_service(deployment)
    adopt_current_settings(deployment)
    pin_ledger(deployment)

    await_credit(deployment)

    # Every node sees payments after this backup, and the set-up is durable. So no node may take its copy for the ledger.
    deployment.nightly_backup_at = books.now()
    store_of(deployment).back_up("nightly")
    store_of(deployment).copy_of("nightly")
    send(from_savings())
    pay_in_every_scope()
    nodes.let_callers_work()

    if deployment.has_takeover:
        nodes.await_list(deployment, "every node has its scopes", list(deployment.nodes.values()))
    deployment.installed_at = books.now()
    deployment.save()


if __name__ == "__main__":
    guarded(main)
