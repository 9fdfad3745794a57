"""What is deployed: the operator changes it and saves it in a file, from which the callers learn whom to call."""

import json
import os
import socket
import time
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

FILE = Path("deployment.json")
MINT = "wallet:mint"
# The name of the primary database server, which a failover points at the standby.
PRIMARY = "primary"
PEER_NAME = "nodes.test"
READ_TOKEN = "a-token-that-only-reads"
PAYMENT_TOKEN = "a-token-that-only-pays"


def variable(key: str) -> str:
    """The environment variable that overrides a setting."""
    return "FIREDRILL_" + key.upper().replace(".", "__")


@dataclass
class Release:
    """A `firedrilld`. Earlier releases lack flags and settings, and the operator does without those."""

    path: str
    flags: list[str]
    variables: list[str]

    def has_setting(self, key: str) -> bool:
        return variable(key) in self.variables

    @property
    def is_first(self) -> bool:
        """0.1.0 needs IP addresses, and cannot issue on PostgreSQL."""
        return not self.has_setting("store.secret")

    @property
    def is_before_0_1_2(self) -> bool:
        """These have no `/health/netting`, no cursors in the feed, and no support for PgBouncer."""
        return "--repair" not in self.flags

    @property
    def is_before_0_2_0(self) -> bool:
        """These need no token on loopback, and can send payments to the log of PostgreSQL."""
        return "--print-token" not in self.flags


@dataclass
class Deployment:
    # The id of the node on each host that callers use.
    nodes: dict[str, str]
    releases: dict[str, Release]
    # The release that each host runs, and the one whose settings all of them have.
    installed: dict[str, str]
    configured_for: str

    # The hosts of PostgreSQL, the primary first. `database` is `None` while the ledger is on SQLite.
    servers: list[str]
    database: str | None
    # That of every database on those servers.
    encoding: str = "UTF8"
    ledger_id: str | None = None
    # The last one is in force. Archives need the earlier ones.
    store_secrets: list[str] = field(default_factory=lambda: ["the-first-store-secret"])
    # The first of each is used, and all are accepted.
    cluster_secrets: list[str] = field(default_factory=lambda: ["the-first-cluster-secret"])
    tokens: list[str] = field(default_factory=lambda: ["the-first-write-token"])
    # Settings that override the usual ones on every node. `None` removes one.
    changes: dict[str, Any] = field(default_factory=dict)

    # When the backup of the set-up was begun. `None` once the deployment has changed too much to restore it.
    nightly_backup_at: float | None = None
    # Whether every node knows that the copy of that backup is outdated.
    has_outdated_copy: bool = True
    days_passed: int = 0
    # When the set-up ended.
    installed_at: float = 0

    @staticmethod
    def load(file: Path = FILE) -> "Deployment":
        fields = json.loads(file.read_text())
        fields["releases"] = {name: Release(**release) for name, release in fields["releases"].items()}
        return Deployment(**fields)

    def save(self, file: Path = FILE) -> None:
        partial = file.with_suffix(".partial")
        partial.write_text(json.dumps(asdict(self)))
        partial.rename(file)

    @property
    def hosts(self) -> list[str]:
        return list(self.nodes)

    @property
    def configured(self) -> Release:
        return self.releases[self.configured_for]

    @property
    def is_cluster(self) -> bool:
        return "CLUSTER" in os.environ

    @property
    def is_minimal(self) -> bool:
        """Whether the nodes have only the required keys."""
        return "MINIMAL" in os.environ

    @property
    def has_tls(self) -> bool:
        return self.is_cluster and not self.is_minimal and self.configured.has_setting("server.tls_cert_file")

    @property
    def forwards(self) -> bool:
        return self.is_cluster and not self.is_minimal and "--forward" in self.configured.flags

    @property
    def has_takeover(self) -> bool:
        return "netting.takeover_after_ms" in self.settings(self.hosts[0])

    @property
    def issues(self) -> bool:
        return not (self.database and self.configured.is_first)

    @property
    def unix_time(self) -> float:
        """The right time on the servers. The callers' clock does not take part in the days that pass."""
        return time.time() + self.days_passed * 86400

    def url(self, host: str, database: str | None) -> str:
        if database is None:
            return "sqlite:data/firedrill.db"

        is_pooled = host == "node-2" and not self.configured.is_before_0_1_2
        return f"postgres://drill@{PRIMARY}:{6432 if is_pooled else 5432}/{database}"

    def required_settings(self, host: str) -> dict[str, Any]:
        """The keys without which a node would take no payments, or credit no currency."""
        settings = {
            "cluster.enabled": True,
            "cluster.secret": self.cluster_secrets[0],
            "cluster.node_id": self.nodes[host],
            "server.bind_addr": "127.0.0.1:3000",
            "issuance.enabled": self.issues,
            "issuance.issuer": next(iter(self.nodes.values())),
            "netting.enabled": True,
            "netting.nodes": list(self.nodes.values()),
            "netting.credit.account": MINT,
            "netting.credit.currency": "MINTED",
            "store.url": self.url(host, self.database),
        }
        if self.is_cluster:
            settings["cluster.bind_addr"] = f"{socket.gethostbyname(host)}:7946"
            settings["cluster.seed_peers"] = [f"{other}:7946" for other in self.nodes]
        return settings

    def recommended_settings(self, host: str) -> dict[str, Any]:
        """What the Kubernetes manifest adds, or on one node the systemd unit, with shorter timers."""
        settings = {
            "cluster.secret": None,
            "cluster.secrets_file": "secrets",
            "cluster.bind_addr": f"{socket.gethostbyname(host)}:7946",
            "server.bind_addr": "0.0.0.0:3000",
            "server.allow_plain_http": None if self.has_tls else True,
            "server.write_tokens_file": "write.tokens",
            "server.read_tokens": [READ_TOKEN],
            "server.payment_tokens": [PAYMENT_TOKEN],
            "issuance.silence_z": 20,
            "issuance.boot_grace_z": 4,
            "issuance.check_z": 4,
            "issuance.pull_z": 4,
            "netting.epoch_max_age_ms": 2000,
            # So that a settlement takes several transactions, between which a fault can come.
            "netting.chunk_width": 2,
            "netting.sweep.settle_older_than_ms": 4000,
            "netting.sweep.every_ms": 3000,
            "store.secret": self.store_secrets[-1],
            "store.ledger_id": self.ledger_id,
            "store.state_folder": "state/position",
        }
        if self.is_cluster:
            settings |= {
                "server.tls_cert_file": "node.crt",
                "server.tls_key_file": "node.key",
                "server.tls_ca_file": "ca.crt",
                "server.tls_peer_name": PEER_NAME,
                "issuance.eligible": [node for other, node in self.nodes.items() if other != "spare"],
                "issuance.fencing": "majority",
                "issuance.fence_z": 10,
                "netting.takeover_after_ms": 5000,
            }
        return settings

    def settings(self, host: str) -> dict[str, Any]:
        settings = self.required_settings(host)
        if not self.is_minimal:
            settings |= self.recommended_settings(host)

        if self.configured.is_first:
            addresses = {node: socket.gethostbyname(other) for other, node in self.nodes.items()}
            settings["cluster.secret"] = self.cluster_secrets[0]
            settings["cluster.seed_peers"] = [f"{address}:7946" for address in addresses.values()]
            settings["netting.nodes"] = [f"{node}={address}:3000" for node, address in addresses.items()]

        settings |= self.changes
        return {key: value for key, value in settings.items() if value is not None and self.configured.has_setting(key)}
