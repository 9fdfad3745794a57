"""Real processes on loopback, and the HTTP client that talks to them.

The scripts beside this file share it. They need nothing but Python's standard library, and `psql` for PostgreSQL.
"""

import http.client
import json
import os
import signal
import socket
import ssl
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

CLUSTER_SECRET = "a-secret-for-tests-on-loopback"
STORE_SECRET = "a-store-secret-for-tests"
# Long enough for a busy machine: whoever waits this long has failed.
PATIENCE_S = 90.0
# Below the ephemeral range, so that no outgoing connection takes the port of a node while it restarts.
PORTS = range(30_000, 32_000)


class Failure(Exception):
    """The nodes did something wrong."""


def require(condition: bool, message: str) -> None:
    if not condition:
        raise Failure(message)


def eventually(problem: Callable[[], str | None]) -> None:
    """Polls until `problem` returns None. Fails with its last message after PATIENCE_S."""
    deadline = time.monotonic() + PATIENCE_S
    while (message := problem()) is not None:
        require(time.monotonic() < deadline, f"after {PATIENCE_S:.0f} s: {message}")
        time.sleep(0.1)


def _free_ports() -> Iterator[int]:
    # Scripts that run at the same time start at different ports.
    first = os.getpid() * 37 % len(PORTS)
    for port in [*PORTS[first:], *PORTS[:first]]:
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        yield port


_ports = _free_ports()


@dataclass(frozen=True)
class Response:
    """`status` is 0 without a response; `sent` then says whether the request may have been handled."""

    status: int
    text: str = ""
    sent: bool = True

    def json(self) -> Any:
        return json.loads(self.text)


class Node:
    """One member of a cluster. It keeps its name, ports and folder across restarts, whatever binary runs."""

    ready_path = "/health/ready"

    def __init__(self, name: str, folder: Path) -> None:
        self.name = name
        self.folder = folder / name
        self.folder.mkdir(parents=True)
        self.gossip = f"127.0.0.1:{next(_ports)}"
        self.port = next(_ports)
        self.settings: dict[str, str] = {
            "cluster.enabled": "true",
            "cluster.cluster_name": "live",
            "cluster.secret": CLUSTER_SECRET,
            "cluster.node_id": name,
            "cluster.bind_addr": self.gossip,
        }
        self.tls: ssl.SSLContext | None = None
        self.flags: list[str] = []
        # What callers send. Set it if you configure tokens; otherwise the first start does.
        self.token: str | None = None
        # A firewall rule can select the packets of a process by its group.
        self.group: int | None = None
        self.boots = 0
        self._process: subprocess.Popen[bytes] | None = None

    def environment(self) -> dict[str, str]:
        settings = self.settings | {"server.bind_addr": f"127.0.0.1:{self.port}"}
        # The default state folder is below the home directory.
        return variables("FIREDRILL", settings) | {"HOME": str(self.folder)}

    def run(self, binary: Path, flag: str) -> str:
        """The output of a command that has to succeed with the node's configuration."""
        done = subprocess.run(
            [binary, flag], cwd=self.folder, env=self.environment(), capture_output=True, text=True, check=False
        )
        require(done.returncode == 0, f"{flag} fails on {self.name}:\n{done.stdout}{done.stderr}")
        return done.stdout

    def learn_token(self, binary: Path) -> None:
        """Asks for the cluster's own token. Releases up to 0.1.6 have none, and need none on loopback."""
        if self.token is None and has_flag(binary, "--print-token"):
            self.token = self.run(binary, "--print-token").strip()

    def spawn(self, binary: Path) -> None:
        self.learn_token(binary)
        self.boots += 1
        with self._log_path().open("wb") as log:
            self._process = subprocess.Popen(
                [binary, *self.flags],
                cwd=self.folder,
                env=self.environment(),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                group=self.group,
            )

    def wait_ready(self) -> None:
        def problem() -> str | None:
            assert self._process is not None
            require(self._process.poll() is None, f"{self.name} exited at its start:\n{self.log()[-2000:]}")
            response = self.request("GET", self.ready_path)
            return None if response.status == 200 else f"{self.name} is not ready: {response}"

        eventually(problem)

    def start(self, binary: Path) -> None:
        self.spawn(binary)
        self.wait_ready()

    def stop(self) -> int:
        """Sends SIGTERM, waits for the process, and returns its exit code."""
        assert self._process is not None
        require(self._process.poll() is None, f"{self.name} exited by itself:\n{self.log()[-2000:]}")
        self._process.terminate()
        try:
            return self._process.wait(PATIENCE_S)
        except subprocess.TimeoutExpired:
            raise Failure(f"{self.name} still runs {PATIENCE_S:.0f} s after SIGTERM") from None

    def send(self, number: signal.Signals) -> None:
        assert self._process is not None
        self._process.send_signal(number)

    def kill(self) -> None:
        if self._process is not None:
            self._process.kill()
            self._process.wait()

    def _log_path(self) -> Path:
        return self.folder / f"boot-{self.boots}.log"

    def log(self) -> str:
        """The log of the current boot."""
        return self._log_path().read_text(errors="replace")

    def connection(self, timeout_s: float) -> http.client.HTTPConnection:
        if self.tls is None:
            return http.client.HTTPConnection("127.0.0.1", self.port, timeout=timeout_s)
        return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=timeout_s, context=self.tls)

    def request(self, method: str, path: str, body: object = None, timeout_s: float = 15.0) -> Response:
        connection = self.connection(timeout_s)
        try:
            connection.connect()
        except OSError:
            return Response(0, sent=False)
        try:
            headers = {"Authorization": f"Bearer {self.token}"} if self.token else {}
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            return Response(response.status, response.read().decode())
        except (OSError, http.client.HTTPException):
            return Response(0)
        finally:
            connection.close()

    def call(self, method: str, path: str, body: object = None) -> Any:
        """The JSON of a request that has to succeed."""
        response = self.request(method, path, body)
        require(response.status == 200, f"{method} {path} on {self.name}: {response}")
        return response.json()

    def get(self, path: str) -> Any:
        return self.call("GET", path)

    def members(self) -> set[str]:
        return {member["id"] for member in self.get("/members")["members"]}

    def metrics(self) -> dict[str, float]:
        """Every sample, by its name with labels."""
        lines = self.request("GET", "/metrics").text.splitlines()
        samples = (line.rsplit(" ", 1) for line in lines if line and not line.startswith("#"))
        return {series: float(value) for series, value in samples}


def variables(prefix: str, settings: Mapping[str, str]) -> dict[str, str]:
    """Settings as environment variables: `cluster.node_id` is `PREFIX_CLUSTER__NODE_ID`."""
    return {f"{prefix}_{key.replace('.', '__').upper()}": value for key, value in settings.items()}


@contextmanager
def killed_at_exit(nodes: list[Node]) -> Iterator[None]:
    try:
        yield
    finally:
        for node in nodes:
            node.kill()


def wait_for_each_other(nodes: list[Node]) -> None:
    names = {node.name for node in nodes}

    def problem() -> str | None:
        views = {node.name: node.members() for node in nodes}
        return None if all(view == names for view in views.values()) else f"the views are {views}"

    eventually(problem)


def new_database(name: str) -> str:
    """The URL of an empty database on the server that `.ci/postgres` started."""
    server = os.environ.get("FIREDRILL_TEST_POSTGRES")
    if server is None:
        raise SystemExit("FIREDRILL_TEST_POSTGRES names no server: run this script under .ci/postgres")
    for statement in [f"DROP DATABASE IF EXISTS {name} WITH (FORCE)", f"CREATE DATABASE {name}"]:
        subprocess.run(["psql", "-Xq", server, "-c", "SET client_min_messages = error", "-c", statement], check=True)
    return urlsplit(server)._replace(path=f"/{name}").geturl()


def legs(payer: str, payee: str, minor: int) -> list[dict[str, object]]:
    return [
        {"account": payer, "currency": "EUR", "minor": -minor},
        {"account": payee, "currency": "EUR", "minor": minor},
    ]


@cache
def has_flag(binary: Path, flag: str) -> bool:
    return flag in subprocess.run([binary, "--help"], check=True, capture_output=True, text=True).stdout


def has_setting(binary: Path, key: str) -> bool:
    """Whether this version of firedrilld knows the setting."""
    keys = subprocess.run([binary, "--keys"], check=True, capture_output=True, text=True).stdout
    (variable,) = variables("FIREDRILL", {key: ""})
    return variable in keys
