"""Mistakes that an operator makes and then undoes. Callers go on meanwhile, so a node that serves the wrong store loses their payments."""

import random
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from functools import partial

import books
import callers
import nodes
import servers
from api import request
from assertions import guarded, wait_for
from books import Loss, Outcome
from deployment import Deployment
from hosts import Host, run_here
from payments import covered, from_savings, new_key, new_payment, send, try_to_send
from stores import Postgres, Sqlite, forget_member, store_of

# A starting node waits up to 5 s for its peers before it trusts its store.
UNNOTICED_S = (6.0, 8.0)


def overlook(deployment: Deployment, hosts: list[str]) -> None:
    """Leaves a mistake in place for a while, and makes sure that these nodes are asked to take a payment."""
    deadline = time.monotonic() + random.uniform(*UNNOTICED_S)
    while time.monotonic() < deadline:
        time.sleep(1)
        try_to_send(deployment, random.choice(hosts), covered(None) if random.random() < 0.7 else from_savings())


def url_of_copy(deployment: Deployment, host: str) -> str:
    """The copy of the set-up, which lacks transactions that every node has seen."""
    if deployment.database:
        return deployment.url(host, "copy")

    # A node that has refused the file may have left files beside it.
    store_of(deployment).copy_of("nightly")
    return f"sqlite:{Sqlite.COPY}"


def roll_out_copy(deployment: Deployment) -> None:
    """Some nodes or all get the URL of an old copy."""
    if not deployment.has_outdated_copy:
        start_with_wrong_setting(deployment)
        return

    hosts = random.sample(deployment.hosts, random.randint(1, len(deployment.hosts)))
    for host in hosts:
        nodes.stop_or_kill(host)
        nodes.start(deployment, host, {"store.url": url_of_copy(deployment, host)})
    overlook(deployment, hosts)

    for host in hosts:
        nodes.stop_or_kill(host)
        nodes.start(deployment, host)


def start_stranger(deployment: Deployment) -> None:
    """A new node gets the URL of a fresh copy, and perhaps settings with which it cannot hear its peers."""
    assert deployment.database
    store = Postgres(deployment.servers[0], deployment.database)
    store.back_up("latest")
    store.load("latest", "staging")

    node = f"spare-{new_key()[:4]}"
    deployment.nodes["spare"] = node
    deployment.installed["spare"] = "current"
    mistakes: dict[str, object] = {"store.url": deployment.url("spare", "staging")}
    if random.random() < 0.5:
        mistakes["netting.nodes"] = [node]
    deafness = random.choice(["none", "name", "port", "port"])
    if deafness == "name":
        mistakes["cluster.cluster_name"] = "mistyped"
    elif deafness == "port":
        mistakes["cluster.seed_peers"] = [f"{host}:7964" for host in deployment.nodes if host != "spare"]

    nodes.prepare(deployment, "spare")
    nodes.start(deployment, "spare", mistakes)
    overlook(deployment, ["spare"])

    nodes.stop_or_kill("spare")
    del deployment.nodes["spare"], deployment.installed["spare"]


def lose_volume(deployment: Deployment) -> None:
    """A volume is not mounted, so its mount point is empty. On SQLite that may be the volume of the ledger."""
    host = random.choice(deployment.hosts)
    volume = "state" if deployment.database else random.choice(["state", "data", "data"])
    unmount = f"[ -e {volume}.away ] || mv {volume} {volume}.away; mkdir -p {volume}; sync ."
    mount = f"if [ -e {volume}.away ]; then rm -rf {volume}; mv {volume}.away {volume}; fi; sync ."

    nodes.stop_or_kill(host)
    Host(host).run(unmount)
    nodes.start(deployment, host)
    overlook(deployment, [host])

    nodes.stop_or_kill(host)
    Host(host).run(mount)
    nodes.start(deployment, host)


def misplace_file(deployment: Deployment) -> None:
    """The SQLite file is moved away without its log, the node is started, and the file is put back over whatever is there."""
    if deployment.database:
        return lose_volume(deployment)
    if random.random() < 0.3:
        return delete_log(deployment)
    (host,) = deployment.hosts

    # With the callers away, only the start itself can do harm.
    has_callers = random.random() < 0.5
    with nullcontext() if has_callers else callers.paused():
        nodes.stop_or_kill(host)
        Host(host).run(f"[ -e misplaced.db ] || mv {Sqlite.FILE} misplaced.db; sync data .")
        nodes.start(deployment, host)
        nodes.let_callers_work()

        nodes.stop_or_kill(host)
        Host(host).run(f"[ ! -e misplaced.db ] || mv misplaced.db {Sqlite.FILE}; sync data .")
        return nodes.start(deployment, host)


def delete_log(deployment: Deployment) -> None:
    """The node is killed, and somebody cleans away its `-wal`. That loses everything since the last checkpoint."""
    (host,) = deployment.hosts
    store = store_of(deployment)
    since = books.now()
    wait_for("a checkpoint completes", lambda: not store.select("PRAGMA wal_checkpoint(FULL)")[0]["busy"])
    nodes.let_callers_work()

    nodes.kill(host)
    Host(host).run(f"rm -f {Sqlite.FILE}-wal {Sqlite.FILE}-shm; sync data")
    until = books.now()

    nodes.start(deployment, host)
    is_accepted = nodes.resume_after_loss(deployment)
    books.record(Loss(since, until, books.now(), is_accepted))


def start_with_wrong_setting(deployment: Deployment) -> None:
    """One node is restarted with a setting that does not fit its store or its peers."""
    host = random.choice(deployment.hosts)
    mistakes: list[dict[str, object]] = [
        {"store.secret": "a-mistyped-store-secret"},
        {"store.ledger_id": "0123456789abcdef"},
        {"store.url": deployment.url(host, "postgres") if deployment.database else "sqlite:data/mistyped.db"},
        {"netting.credit.places": 4},
        {"issuance.width": 2},
    ]
    # The cluster's own token may depend on its name, and callers do not repeat a call that gets 401.
    if not deployment.is_minimal:
        mistakes.append({"cluster.cluster_name": "mistyped"})
    if not deployment.is_cluster:
        mistakes.append({"cluster.node_id": "renamed", "netting.nodes": ["renamed"], "issuance.issuer": "renamed"})

    nodes.stop_or_kill(host)
    mistake = random.choice(mistakes)
    nodes.start(deployment, host, mistake)
    overlook(deployment, [host])

    nodes.stop_or_kill(host)
    if deployment.database and "cluster.node_id" in mistake:
        forget_member(deployment, "renamed")
    nodes.start(deployment, host)


def forget_to_stop(deployment: Deployment) -> None:
    """Runs a second node, and the commands that need a stopped one, beside a running node."""
    host = random.choice(deployment.hosts)
    flags = [flag for flag in ["--seal", "--repair", "--reset-rows"] if nodes.has_flag(deployment, host, flag)]
    codes = []
    for flag in flags:
        ran = nodes.try_to_maintain(deployment, host, flag)
        books.expect(ran.code == 1, "a command refuses a store that is in use", (flag, ran))
        codes.append(ran.code)

    addresses = "FIREDRILL_SERVER__BIND_ADDR=127.0.0.1:3001 FIREDRILL_CLUSTER__BIND_ADDR=127.0.0.1:7947"
    alone = "FIREDRILL_CLUSTER__CLUSTER_NAME=second"
    ran = Host(host).try_to_run(f"{addresses} {alone} timeout 30 {nodes.command(deployment, host)}")
    books.expect(ran.code == 1, "a second process does not start on the store of a node", ran)
    codes.append(ran.code)

    # A fault had taken the node's connection, and with it its lock. The node now asks for a restart.
    if any(code != 1 for code in codes):
        nodes.stop(host)
        nodes.start(deployment, host)


def leave_transaction_open(deployment: Deployment) -> None:
    """Somebody locks the row of one account. Its payment waits, and all others go on."""
    assert deployment.database
    store = Postgres(deployment.servers[0], deployment.database)
    wallet = f"wallet:locked-{new_key()}"
    deposit = new_payment(None, "external:bank", wallet, 10, Outcome.POSTED)
    send(deposit)

    lock = f"BEGIN; SELECT FROM accounts WHERE account = '{wallet}' FOR UPDATE; SELECT pg_sleep(12); ROLLBACK"
    with ThreadPoolExecutor(3) as pool:
        locking = pool.submit(run_here, store.psql(deployment.database, lock))
        time.sleep(1)
        for scope in [None, f"scope-{new_key()}"]:
            pool.submit(guarded, partial(send, new_payment(scope, wallet, "external:shop", 5, Outcome.POSTED, deposit)))

        while not locking.done():
            time.sleep(1)
            host = random.choice(deployment.hosts)
            probe = request(deployment, host, "GET", "/health/commit")
            has_paid = try_to_send(deployment, host, covered(None)) is not None
            books.expect(has_paid and probe.status == 200, "a locked account holds up no other", (has_paid, probe))


def point_at_standby(deployment: Deployment) -> None:
    """For a while, the primary's name leads to the read-only standby. Sessions that begin then stay there."""
    primary, standby = deployment.servers
    servers.point_nodes_at(deployment, standby)
    sessions = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname <> 'postgres'"
    servers.administer(primary, sessions)

    def have_noticed() -> bool:
        return all(request(deployment, host, "GET", "/health/commit").status != 200 for host in deployment.hosts)

    wait_for("a node that cannot commit fails its probe", have_noticed)
    nodes.let_callers_work()
    servers.point_nodes_at(deployment, primary)


def set_wrong_clock(deployment: Deployment) -> None:
    """The clock of the database, or of one node among several, is wrong for a while. That must not make any record old."""
    host = Host(random.choice([deployment.servers[0], random.choice(deployment.hosts)]))
    deployment.changes |= {"netting.archive.after_days": 1, "netting.archive.folder": "archive"}
    deployment.save()

    host.configure(unix_time=deployment.unix_time + random.choice([-2, 2, 72]) * 3600)
    nodes.let_callers_work()

    # A node looks for old records at its start.
    restarted = random.choice([other for other in deployment.hosts if other != host.name])
    nodes.stop_or_kill(restarted)
    nodes.start(deployment, restarted)
    nodes.let_callers_work()
    host.configure(unix_time=deployment.unix_time)
