"""Procedures that an operator carries out correctly, after docs/cluster/operate.md. Only a restore or a rollback may lose anything."""

import random
import ssl
import time
from functools import partial
from pathlib import Path

import api
import books
import callers
import nodes
import routes
import servers
from api import call, request
from assertions import always, wait_for
from books import Ageing, Loss
from deployment import Deployment
from hosts import Host
from install import BEFORE_UPGRADE, adopt_current_settings
from payments import new_key
from stores import store_of

# A node reads its files of secrets, tokens and certificates again after 10 s.
REREAD_S = 11


def routine(deployment: Deployment) -> None:
    """Commands that are harmless at any time."""
    for _ in range(3):
        host = random.choice(deployment.hosts)

        reconciled = call(deployment, host, "/netting/reconcile", "POST")
        always(reconciled["adjusted"] == 0, "reconcile leaves a sound ledger alone", answer=reconciled)

        for orphan in call(deployment, host, "/netting/orphans")["orphans"]:
            request(deployment, host, "POST", f"/netting/sessions/{orphan['session']}/recover")

        # On SQLite, `--accept-loss` needs the node stopped.
        flag = random.choice(["--verify", "--accept-loss" if deployment.database else "--check"])
        if nodes.has_flag(deployment, host, flag):
            nodes.maintain(deployment, host, flag)
        time.sleep(random.uniform(0, 1))

    uses = [routes.count, routes.pause_issuance, routes.wait_on_feed]
    callers.concurrently(*(partial(use, deployment) for use in uses))


def change_settings(deployment: Deployment) -> None:
    """Rolls out values that may differ between nodes meanwhile."""
    choices: dict[str, list[object]] = {
        "netting.chunk_width": [1, 3, 16],
        "netting.batch_max": [1, 2, 512],
        "netting.epoch_max_age_ms": [1000, 2000],
        "netting.sweep.limit": [1, 100],
        "netting.credit.account": ["wallet:mint", "wallet:mint-2"],
        "store.max_connections": [3, 4, 9],
        "issuance.pull_z": [2, 6],
        "issuance.detail_z": [5, 5000],
    }
    deployment.changes |= {key: random.choice(values) for key, values in choices.items()}
    deployment.save()
    nodes.roll(deployment)


def restore(deployment: Deployment) -> None:
    """Goes back to a backup, with `--accept-loss` either before the start or once the nodes refuse it."""
    store = store_of(deployment)
    name, since = "nightly", deployment.nightly_backup_at
    if since is None or random.random() < 0.6:
        name, since = "latest", books.now()
        store.back_up(name)
        nodes.let_callers_work()

    # The operator has not changed the store secret since either backup.
    host = deployment.hosts[0]
    if not deployment.database and nodes.has_flag(deployment, host, "--verify"):
        nodes.maintain(deployment, host, f"--verify backups/{name}.db")

    nodes.stop_all(deployment)
    store.restore(name)
    # The node's container is created anew. What it knows of its ledger then has to be on the ledger's volume.
    if not deployment.database and random.random() < 0.3:
        Host(host).run("find state -type f -delete; sync --file-system state")
        deployment.has_outdated_copy = False
        deployment.save()

    accepts_first = random.random() < 0.3
    is_accepted = accepts_first and nodes.accept_loss(deployment, random.choice(deployment.hosts))
    until = books.now()

    nodes.start_all(deployment)
    is_accepted |= nodes.resume_after_loss(deployment, accepts_first)
    books.record(Loss(since, until, books.now(), is_accepted))


def roll_back_and_upgrade(deployment: Deployment) -> None:
    """Restores the previous release with its backup and its settings, and upgrades it again one node at a time, under load."""
    earlier = Deployment.load(BEFORE_UPGRADE)
    assert earlier.nightly_backup_at is not None
    # The old backup is for another kind of store, or would bring back keys that were archived.
    if bool(earlier.database) != bool(deployment.database) or deployment.days_passed:
        return routine(deployment)

    nodes.stop_all(deployment)
    has_known_defects = deployment.database and earlier.configured.is_before_0_2_0
    if has_known_defects:
        servers.reload_with(deployment, "previous-release.conf", servers.PREVIOUS_RELEASE_SETTINGS)

    since = earlier.nightly_backup_at
    deployment.nodes, deployment.installed = earlier.nodes, earlier.installed
    deployment.configured_for, deployment.changes = earlier.configured_for, earlier.changes
    deployment.store_secrets += earlier.store_secrets
    deployment.ledger_id, deployment.nightly_backup_at = earlier.ledger_id, None
    deployment.has_outdated_copy = False

    store_of(deployment).restore("before-upgrade")
    for host in deployment.hosts:
        Host(host).run("find state data -name '*.position' -delete; sync --file-system state")
    books.record(Loss(since, books.now(), books.now(), is_accepted=True))
    deployment.save()
    nodes.start_all(deployment)
    nodes.resume_after_loss(deployment)
    nodes.let_callers_work()

    # An old node cannot start on the migrated store, so one that a fault has restarted must not hold the upgrade up.
    for host in random.sample(deployment.hosts, len(deployment.hosts)):
        nodes.stop(host)
        deployment.installed[host] = "current"
        nodes.start(deployment, host)
        nodes.let_callers_work()
    nodes.resume_after_loss(deployment)
    adopt_current_settings(deployment)
    if has_known_defects:
        servers.reload_with(deployment, "previous-release.conf", "")


def replace_store_secret(deployment: Deployment) -> None:
    nodes.stop_all(deployment)
    deployment.store_secrets.append(f"store-secret-{new_key()}")
    deployment.nightly_backup_at = None
    deployment.save()

    host = random.choice(deployment.hosts)
    nodes.configure(deployment, host)
    nodes.maintain(deployment, host, "--seal")
    nodes.start_all(deployment)


def rotate_credentials(deployment: Deployment) -> None:
    """Replaces the cluster secret, the token, the CA and the certificates in their files, while the nodes run."""
    old_secret, new_secret = deployment.cluster_secrets[0], f"cluster-secret-{new_key()}"
    old_token, new_token = deployment.tokens[0], f"write-token-{new_key()}"
    authorities = Path("ca.crt")
    new_authority = nodes.create_authority() if deployment.is_cluster else ""

    def distribute(hosts: list[str], files: dict[str, str]) -> None:
        for host in hosts:
            Host(host).write(nodes.credentials(deployment) | files)
        deployment.save()
        time.sleep(REREAD_S)

    def await_status(name: str, token: str, status: int) -> None:
        def statuses() -> set[int]:
            return {request(deployment, host, "GET", "/members", token=token).status for host in deployment.hosts}

        wait_for(name, lambda: statuses() == {status}, statuses)

    deployment.cluster_secrets, deployment.tokens = [old_secret, new_secret], [old_token, new_token]
    with authorities.open("a") as file:
        file.write(new_authority)
    distribute(deployment.hosts, {})
    await_status("a new token is accepted", new_token, 200)

    # One node goes first, so that old and new credentials meet.
    deployment.cluster_secrets, deployment.tokens = [new_secret, old_secret], [new_token, old_token]
    certificate = nodes.new_certificate() if deployment.has_tls else {}
    first, *others = random.sample(deployment.hosts, len(deployment.hosts))
    distribute([first], certificate)
    if others:
        distribute(others, certificate)
    if certificate:
        renewed = ssl.PEM_cert_to_DER_cert(certificate["node.crt"])
        wait_for("a renewed certificate is served", lambda: all(served(host) == renewed for host in deployment.hosts))

    deployment.cluster_secrets, deployment.tokens = [new_secret], [new_token]
    Path("ca.partial").write_text(new_authority)
    Path("ca.partial").rename(authorities)
    distribute(deployment.hosts, {})
    await_status("a removed token is refused", old_token, 401)


def served(host: str) -> bytes | None:
    """The certificate of a node."""
    try:
        with api.connect(host, has_tls=True).sock as connection:
            assert isinstance(connection, ssl.SSLSocket)
            return connection.getpeercert(binary_form=True)
    except OSError:
        return None


def archive(deployment: Deployment) -> None:
    """Days pass, and a job compresses the finished archive files of the running nodes."""
    deployment.changes |= {"netting.archive.after_days": 1, "netting.archive.folder": "archive"}
    deployment.nightly_backup_at = None
    store = store_of(deployment)

    for is_first_day in [True, False][: random.choice([1, 2])]:
        # An archived key is free again, so a call that is repeated across those days would pay twice.
        with callers.paused():
            nodes.await_settled(deployment)
            books.record(Ageing(books.now()))
            pass_two_days(deployment)

            # A node archives at its start, and then once a minute.
            if is_first_day:
                restart_to_archive(deployment)
            wait_for("old records are archived", lambda: not store.select("SELECT key FROM movements LIMIT 1"))

        for host in deployment.hosts:
            Host(host).run(
                'for file in archive/*.jsonl; do [ ! -e "$file" ] || gzip --force --synchronous "$file"; done'
            )
        nodes.let_callers_work()


def restart_to_archive(deployment: Deployment) -> None:
    if random.random() < 0.5:
        nodes.roll(deployment)
        return

    # At first the folders are not writable, for longer than a node waits between two attempts.
    for host in deployment.hosts:
        Host(host).run("chmod a-w archive; sync archive")
    nodes.roll(deployment)
    time.sleep(6)
    for host in deployment.hosts:
        Host(host).run("chmod u+w archive; sync archive")


def pass_two_days(deployment: Deployment) -> None:
    deployment.days_passed += 2
    deployment.save()
    for host in [*deployment.servers, *deployment.hosts, *["spare"] * deployment.is_cluster]:
        Host(host).configure(unix_time=deployment.unix_time)

    # Releases that believe any clock answer 404.
    for host in deployment.hosts:
        api.answer(deployment, host, "POST", "/issuance/confirm-clock")
    api.answer(deployment, deployment.hosts[0], "POST", "/netting/confirm-clock")
