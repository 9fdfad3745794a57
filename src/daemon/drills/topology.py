"""Procedures that change which nodes or which database there are."""

import random
from contextlib import nullcontext

import books
import callers
import nodes
import servers
from api import answer, call
from books import Loss
from deployment import Deployment
from install import pay_in_every_scope
from mistakes import overlook
from payments import new_key
from stores import Postgres, Sqlite, forget_member


def fail_over(deployment: Deployment) -> None:
    """The synchronous standby takes over, so nothing that was acknowledged may be lost."""
    primary, standby = deployment.servers
    if random.random() < 0.5:
        # The primary then shows commits that the standby never got, and callers repeat those calls.
        servers.crash(standby)
        nodes.let_callers_work()
        random.choice([servers.restart_after_crash, servers.end_waits_for_standby])(primary)
        nodes.let_callers_work()

    promote_standby(deployment)
    nodes.resume_after_loss(deployment)
    servers.create_standby(primary, standby)


def fail_over_with_loss(deployment: Deployment) -> None:
    """An asynchronous standby takes over without the last seconds."""
    primary, standby = deployment.servers
    evicted = random.choice(list(deployment.nodes.values()))
    # With the callers away, an eviction is all that is lost.
    evicts = deployment.has_takeover and random.random() < 0.3

    with callers.paused() if evicts else nullcontext():
        if evicts:
            nodes.await_settled(deployment)

        # The standby has everything that was acknowledged before it became asynchronous.
        since = books.now()
        servers.set_synchronous(primary, False)
        servers.crash(standby)
        path = f"/netting/nodes/{evicted}/evict"
        has_eviction = evicts and answer(deployment, deployment.hosts[0], "POST", path).status == 200
        nodes.let_callers_work()
        until = promote_standby(deployment)

    is_accepted = nodes.resume_after_loss(deployment)
    books.record(Loss(since, until, books.now(), is_accepted, has_eviction=has_eviction))
    servers.create_standby(primary, standby)

    # All at once, so that no node can get the issuance rows that the standby lacked from the memory of another.
    if random.random() < 0.5:
        nodes.stop_all(deployment)
        nodes.start_all(deployment)


def promote_standby(deployment: Deployment) -> float:
    """Returns a time at which the old primary was down."""
    primary, standby = deployment.servers
    servers.crash(primary)
    down_at = books.now()

    servers.start(standby)
    servers.promote(standby)
    servers.set_synchronous(standby, False)
    deployment.servers = [standby, primary]
    deployment.save()
    servers.point_nodes_at(deployment, standby)
    return down_at


def move_database(deployment: Deployment) -> None:
    """Stops all nodes, and moves the ledger into another database."""
    assert deployment.database
    original = Postgres(deployment.servers[0], deployment.database)
    nodes.stop_all(deployment)
    # The transactions of a node that was killed have to end first.
    sessions = f"SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE datname = '{deployment.database}'"
    servers.administer(deployment.servers[0], sessions)

    original.back_up("moved")
    deployment.database = f"moved_{new_key()}"
    original.load("moved", deployment.database)
    deployment.save()

    # The members activate the copy by themselves.
    nodes.start_all(deployment)


def move_to_postgres(deployment: Deployment) -> None:
    if deployment.database:
        return move_database(deployment)
    (host,) = deployment.hosts
    if not nodes.has_flag(deployment, host, "--move-from"):
        return None

    nodes.stop_or_kill(host)
    deployment.database = "firedrill"
    deployment.nightly_backup_at = None
    move = f"--move-from {Sqlite.FILE}"

    # The operator first forgets that the node has to keep its id. If the command accepts that, the new id stays.
    has_moved = False
    if random.random() < 0.5:
        nodes.configure(deployment, host, {"cluster.node_id": "renamed", "netting.nodes": ["renamed"]})
        has_moved = nodes.try_to_maintain(deployment, host, move).code == 0
    if has_moved:
        deployment.nodes[host] = "renamed"
    else:
        nodes.configure(deployment, host)
        nodes.maintain(deployment, host, move)

    deployment.save()
    servers.draw_settings()

    # The unit still has the old URL at first.
    if random.random() < 0.5:
        nodes.start(deployment, host, {"store.url": deployment.url(host, None)})
        overlook(deployment, [host])
        nodes.stop_or_kill(host)
    return nodes.start(deployment, host)


def rename_nodes(deployment: Deployment) -> None:
    """One node or all of them get new ids. A change of the electors needs a stop of all nodes."""
    renamed = random.choice([deployment.hosts, [random.choice(deployment.hosts)]])
    nodes.stop_all(deployment)
    retired = [deployment.nodes[host] for host in renamed]
    deployment.nodes |= {host: f"{host}-{new_key()[:4]}" for host in renamed}
    deployment.nightly_backup_at = None
    deployment.save()

    # A renamed node gets a new schema. It recovers only those rows from the old one that have been credited.
    books.record(Loss(0, books.now(), books.now(), is_accepted=True, has_payments=False))
    for node in retired:
        forget_member(deployment, node)
    nodes.start_all(deployment)


def add_and_remove_node(deployment: Deployment) -> None:
    """A fourth node joins, takes calls for a while, and leaves."""
    node = f"spare-{new_key()[:4]}"
    deployment.nodes["spare"] = node
    deployment.installed["spare"] = "current"
    nodes.prepare(deployment, "spare")
    nodes.start(deployment, "spare")
    deployment.save()

    if deployment.has_takeover:
        nodes.await_list(deployment, "a new node joins the list", list(deployment.nodes.values()))
    nodes.await_service(deployment)
    nodes.let_callers_work()

    nodes.stop_or_kill("spare")
    del deployment.nodes["spare"], deployment.installed["spare"]
    deployment.save()
    forget_member(deployment, node)


def place_scopes_by_hand(deployment: Deployment) -> None:
    """Turns take-over off, takes a node out of the list and puts it back, and turns take-over on again."""
    if not deployment.has_takeover:
        return
    deployment.changes["netting.takeover_after_ms"] = None
    deployment.save()
    nodes.roll(deployment)

    everybody = list(deployment.nodes.values())
    for listed in [random.sample(everybody, 2), everybody]:
        responses = [answer(deployment, host, "POST", "/netting/nodes", {"nodes": listed}) for host in deployment.hosts]
        books.expect(all(response.status == 200 for response in responses), "a node takes a new list", responses)
        nodes.let_callers_work()

    del deployment.changes["netting.takeover_after_ms"]
    deployment.save()
    nodes.roll(deployment)
    take_node_out(deployment)


def take_node_out(deployment: Deployment) -> None:
    """One node is stopped, killed or evicted. The others take over its scopes, and give them back afterwards."""
    if not deployment.has_takeover:
        return
    host, other = random.sample(deployment.hosts, 2)
    node = deployment.nodes[host]

    is_evicted = (
        random.random() < 0.4 and answer(deployment, other, "POST", f"/netting/nodes/{node}/evict").status == 200
    )
    if not is_evicted:
        nodes.stop_or_kill(host)

    remaining = [other for other in deployment.nodes.values() if other != node]
    nodes.await_list(deployment, "the other nodes take over", remaining)
    pay_in_every_scope()

    if is_evicted:
        call(deployment, other, f"/netting/nodes/{node}/readmit", "POST")
    else:
        nodes.start(deployment, host)
    nodes.await_list(deployment, "a node gets its scopes back", list(deployment.nodes.values()))
