"""The HTTP routes of the nodes, as callers and operators use them."""

import http.client
import json
import ssl
import threading
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from assertions import always, wait_for
from deployment import PEER_NAME, Deployment

NO_RESPONSE = 0
TIMEOUT_S = 4


class Response(NamedTuple):
    status: int
    body: Any

    @property
    def code(self) -> str | None:
        """The code of a refusal, such as `STORE.UNAVAILABLE`."""
        return self.body.get("code") if isinstance(self.body, dict) else None


class Connections(threading.local):
    """Each thread keeps its connections open, by host and by whether they use TLS."""

    def __init__(self) -> None:
        self.open: dict[tuple[str, bool], http.client.HTTPConnection] = {}


_connections = Connections()


@cache
def tls_context(authorities: str) -> ssl.SSLContext:
    return ssl.create_default_context(cadata=authorities)


def connect(host: str, has_tls: bool) -> http.client.HTTPConnection:
    connection = http.client.HTTPConnection(host, 3000, timeout=TIMEOUT_S)
    connection.connect()
    if has_tls:
        context = tls_context(Path("ca.crt").read_text())
        connection.sock = context.wrap_socket(connection.sock, server_hostname=PEER_NAME)
    return connection


def request(
    deployment: Deployment, host: str, method: str, path: str, body: object = None, token: str | None = None
) -> Response:
    """One attempt. It has the operator's token unless `token` is given, and none if that is empty."""
    headers = {"Host": "localhost"}
    if token != "":
        headers["Authorization"] = f"Bearer {token or deployment.tokens[0]}"
    key = (host, deployment.has_tls)
    connection = _connections.open.pop(key, None)

    try:
        connection = connection or connect(*key)
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        text = response.read()
    except (OSError, http.client.HTTPException) as error:
        if connection:
            connection.close()
        return Response(NO_RESPONSE, repr(error))

    if not response.will_close:
        _connections.open[key] = connection
    return Response(response.status, json.loads(text) if text.startswith(b"{") else text.decode())


def answer(
    deployment: Deployment, host: str, method: str, path: str, body: object = None, token: str | None = None
) -> Response:
    """Repeats a request until the node and its store answer it."""
    responses: list[Response] = []

    def is_answered() -> bool:
        responses.append(request(deployment, host, method, path, body, token))
        return responses[-1].status not in (NO_RESPONSE, 503)

    wait_for("a node answers again", is_answered, lambda: (host, path, responses[-1]))
    return responses[-1]


def call(deployment: Deployment, host: str, path: str, method: str = "GET") -> Any:
    """The body of a request that has to succeed."""
    response = answer(deployment, host, method, path)
    always(response.status == 200, "a valid request succeeds", host=host, path=path, response=response)
    return response.body
