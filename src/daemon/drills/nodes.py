"""The operator's basic steps on nodes, after docs/cluster/operate.md. Procedures are made of these."""

import json
import random
import re
import signal
import socket
import time
from pathlib import Path
from typing import Any

from api import call, request
from assertions import wait_for
from deployment import PEER_NAME, Deployment, variable
from hosts import Host, Ran, run_here
from payments import covered, new_key, try_to_send

UNIT = "firedrilld"
# The faults of a store for which docs/cluster/recovery.md prescribes `--accept-loss`.
NEED_ACCEPTANCE = {"loss_not_accepted", "not_activated"}
NEW_KEY = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"


def command(deployment: Deployment, host: str, arguments: str = "") -> str:
    release = deployment.releases[deployment.installed[host]]
    line = f"{release.path} --config firedrill.toml {arguments}".strip()
    if deployment.is_minimal:
        return line

    # What this release needs in order to listen beyond loopback, if the file of an earlier one has no key for it.
    needed = {"server.write_tokens": deployment.tokens[0]}
    if not deployment.has_tls:
        needed["server.allow_plain_http"] = "true"
    added = [key for key in needed if release.has_setting(key) and not deployment.configured.has_setting(key)]
    return " ".join(["env", *(f"{variable(key)}={needed[key]}" for key in added), line]) if added else line


def has_flag(deployment: Deployment, host: str, flag: str) -> bool:
    return flag in deployment.releases[deployment.installed[host]].flags


def maintain(deployment: Deployment, host: str, arguments: str) -> str:
    """Runs a maintenance command that has to succeed."""
    print(f"operator: firedrilld {arguments} on {host}")

    # Somebody interrupts it, and runs it again. The operator needs the output of `--accept-loss`, though.
    if arguments != "--accept-loss" and random.random() < 0.5:
        Host(host).try_to_run(f"timeout -s KILL {random.uniform(0.01, 1):.3f} {command(deployment, host, arguments)}")
    return Host(host).run(command(deployment, host, arguments))


def try_to_maintain(deployment: Deployment, host: str, arguments: str) -> Ran:
    ran = Host(host).try_to_run(command(deployment, host, arguments))
    print(f"operator: firedrilld {arguments} on {host} exits with {ran.code}: {ran.output}{ran.errors[-300:]}")
    return ran


def create_authority() -> str:
    """Returns the certificate of a new CA, which signs from now on. Nodes and callers trust those in `ca.crt`."""
    files = "-keyout signer.key -out signer.crt"
    run_here(f"{NEW_KEY} -days 3650 -subj /CN=ca-{new_key()} {files} -addext keyUsage=keyCertSign")
    return Path("signer.crt").read_text()


def new_certificate() -> dict[str, str]:
    files = "-keyout node.key -out node.crt -CA signer.crt -CAkey signer.key"
    extensions = f"-addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:{PEER_NAME}"
    run_here(f"{NEW_KEY} -days 365 -subj /CN=node {files} {extensions}")
    return {name: Path(name).read_text() for name in ["node.key", "node.crt"]}


def credentials(deployment: Deployment) -> dict[str, str]:
    files = {"secrets": "\n".join(deployment.cluster_secrets), "write.tokens": "\n".join(deployment.tokens)}
    if deployment.is_cluster:
        files["ca.crt"] = Path("ca.crt").read_text()
    return files


def prepare(deployment: Deployment, host: str) -> None:
    """Makes a machine ready for its first node."""
    Host(host).run("mkdir -p data state/position archive backups; sync data state/position state archive backups .")
    if deployment.is_minimal:
        # Without tokens in its file, a node listens only on loopback. Callers reach it as through a sidecar.
        listener = f"TCP-LISTEN:3000,bind={socket.gethostbyname(host)},fork,reuseaddr,nodelay"
        Host(host).start("proxy", f"exec socat -lf /dev/null {listener} TCP:127.0.0.1:3000,nodelay")
    else:
        Host(host).write(credentials(deployment) | (new_certificate() if deployment.is_cluster else {}))


def learn_token(deployment: Deployment) -> None:
    """Without tokens in the file, callers get the cluster's own from one node."""
    release = deployment.releases["current"]
    if deployment.is_minimal and not release.is_before_0_2_0:
        host = deployment.hosts[0]
        deployment.tokens = [Host(host).run(f"{release.path} --config firedrill.toml --print-token").strip()]
        deployment.save()


def configure(deployment: Deployment, host: str, mistakes: dict[str, Any] | None = None) -> None:
    """Writes the configuration of a node. Its next start reads it, also one after a fault."""
    settings = deployment.settings(host) | (mistakes or {})
    known = {key: value for key, value in settings.items() if deployment.configured.has_setting(key)}
    lines = [f"{key} = {json.dumps(value)}\n" for key, value in known.items() if value is not None]
    Host(host).write({"firedrill.toml": "".join(lines)})


def start(deployment: Deployment, host: str, mistakes: dict[str, Any] | None = None) -> None:
    configure(deployment, host, mistakes)
    Host(host).start(UNIT, "exec " + command(deployment, host, "--forward" if deployment.forwards else ""))


def stop(host: str) -> None:
    Host(host).stop(UNIT)


def kill(host: str) -> None:
    Host(host).stop(UNIT, signal.SIGKILL)


def stop_or_kill(host: str) -> None:
    random.choice([stop, kill])(host)


def start_all(deployment: Deployment) -> None:
    for host in random.sample(deployment.hosts, len(deployment.hosts)):
        start(deployment, host)


def stop_all(deployment: Deployment) -> None:
    for host in random.sample(deployment.hosts, len(deployment.hosts)):
        stop_or_kill(host)


def roll(deployment: Deployment) -> None:
    """Restarts one node at a time with the current settings."""
    for host in random.sample(deployment.hosts, len(deployment.hosts)):
        stop(host)
        start(deployment, host)
        await_ready(deployment, [host])


def await_ready(deployment: Deployment, hosts: list[str]) -> None:
    def are_ready() -> bool:
        return all(request(deployment, host, "GET", "/health/ready").status == 200 for host in hosts)

    wait_for("a restarted node gets ready", are_ready, lambda: health(deployment))


def health(deployment: Deployment) -> dict[str, Any]:
    """Why nodes are out of service."""
    probes = ["/health/ready"] if deployment.configured.is_before_0_1_2 else ["/health/netting", "/health/ready"]
    failing = {}
    for host in deployment.hosts:
        responses = (request(deployment, host, "GET", probe) for probe in probes)
        if response := next((response for response in responses if response.status != 200), None):
            failing[host] = response.body
    return failing


def component(deployment: Deployment, host: str, name: str) -> dict[str, Any]:
    """A part of `/health`. It is empty while the node does not answer."""
    body = request(deployment, host, "GET", "/health").body
    details: dict[str, Any] = body["components"].get(name, {}).get("details", {}) if isinstance(body, dict) else {}
    return details


def await_service(deployment: Deployment) -> None:
    wait_for("every node returns to service", lambda: not health(deployment), lambda: health(deployment))


def accept_loss(deployment: Deployment, host: str) -> bool:
    """Returns whether the command has named a loss."""
    if not has_flag(deployment, host, "--accept-loss"):
        return False

    output = maintain(deployment, host, "--accept-loss")
    print(output)
    return re.search(r"lacks [1-9]", output) is not None


def resume_after_loss(deployment: Deployment, has_accepted: bool = False) -> bool:
    """Accepts whatever loss the nodes refuse, until all serve. Returns whether a loss was both named and accepted."""
    is_named = False
    began = time.monotonic()
    probe = covered(None)

    def have_resumed() -> bool:
        nonlocal is_named, has_accepted
        # For a few seconds, the health of a node may still be that of the former store.
        is_serving = not health(deployment) and all(try_to_send(deployment, host, probe) for host in deployment.hosts)
        for host in deployment.hosts:
            store = component(deployment, host, "store")
            is_named |= store.get("lost_transactions", 0) > 0

            # On SQLite, a node that refuses the ledger does not start.
            has_no_start = not store and not deployment.database and time.monotonic() > began + 2
            if has_no_start:
                stop(host)
                is_named |= accept_loss(deployment, host)
                has_accepted = True
                start(deployment, host)
                time.sleep(1)
            elif any(cause in json.dumps(store.get("faults")) for cause in NEED_ACCEPTANCE):
                is_named |= accept_loss(deployment, host)
                has_accepted = True
        return is_serving

    wait_for("nodes resume once their loss is accepted", have_resumed, lambda: health(deployment))
    return is_named and has_accepted


def await_list(deployment: Deployment, name: str, expected: list[str]) -> None:
    """Waits until the expected nodes place scopes on just themselves."""

    def lists() -> list[object]:
        hosts = [host for host, node in deployment.nodes.items() if node in expected]
        return [request(deployment, host, "GET", "/netting/nodes").body for host in hosts]

    def is_expected(body: object) -> bool:
        return isinstance(body, dict) and sorted(body.get("nodes", [])) == sorted(expected)

    wait_for(name, lambda: all(map(is_expected, lists())), lists)


def settle_open_sessions(deployment: Deployment) -> None:
    """Asks each node to settle its own sessions, which by default would stay open for a minute. It leaves real orphans alone."""
    listed = request(deployment, random.choice(deployment.hosts), "GET", "/netting/orphans")
    sessions = [orphan["session"] for orphan in listed.body["orphans"]] if listed.status == 200 else []

    for scope in sorted({session.split(":")[1] for session in sessions}):
        for host in deployment.hosts:
            request(deployment, host, "POST", f"/netting/scopes/{scope}/settle")


def await_settled(deployment: Deployment) -> None:
    def unsettled() -> Any:
        if deployment.is_minimal:
            settle_open_sessions(deployment)
        return call(deployment, deployment.hosts[0], "/netting/orphans")["orphans"]

    wait_for("every session is settled", lambda: not unsettled(), unsettled)


def let_callers_work() -> None:
    time.sleep(random.uniform(1.5, 3))
