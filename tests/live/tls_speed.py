"""Compares the rate of batches over TLS with that over plain HTTP, and fails below 0.8.

    python3 tests/live/tls_speed.py --firedrilld target/release/firedrilld

Two nodes, each on its own SQLite file, take turns at the same work, so that both see the same load on the machine.
Each turn includes its handshakes and settlements. This needs the openssl command.
"""

import argparse
import http.client
import json
import ssl
import statistics
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from nodes import PATIENCE_S, Node, killed_at_exit, legs, require

TARGET = 0.8
TOKEN = "a-payment-token-of-the-benchmark"
MOVEMENTS_PER_BATCH = 64


def netting_node(name: str, folder: Path) -> Node:
    node = Node(name, folder)
    node.settings |= {"netting.enabled": "true", "netting.nodes": name, "server.payment_tokens": TOKEN}
    node.token = TOKEN
    return node


def turn_tls_on(node: Node) -> None:
    command = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout node.key -out node.crt"
        " -subj /CN=node -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE"
    )
    subprocess.run(command.split(), cwd=node.folder, check=True, capture_output=True)

    node.settings |= {"server.tls_cert_file": "node.crt", "server.tls_key_file": "node.key"}
    node.tls = ssl.create_default_context(cafile=node.folder / "node.crt")


def batch(scope: str, number: int) -> bytes:
    payment = legs("external:bank", f"wallet:{scope}", 1)
    return json.dumps([{"key": f"{number}-{index}", "legs": payment} for index in range(MOVEMENTS_PER_BATCH)]).encode()


def post(connection: http.client.HTTPConnection, path: str, body: bytes) -> None:
    connection.request("POST", path, body, {"Authorization": f"Bearer {TOKEN}"})
    response = connection.getresponse()
    text = response.read().decode()

    # A batch has the status 200 even if its movements are refused.
    require(response.status == 200 and '"code"' not in text, f"POST {path}: {response.status} {text[:300]}")


def movements_per_s(node: Node, work: dict[str, list[bytes]]) -> float:
    """Sends the batches of each scope over one connection."""

    def send(scope: str) -> None:
        with closing(node.connection(PATIENCE_S)) as connection:
            for body in work[scope]:
                post(connection, f"/netting/scopes/{scope}/batch", body)
            post(connection, f"/netting/scopes/{scope}/settle", b"")

    start = time.monotonic()
    with ThreadPoolExecutor(len(work)) as pool:
        list(pool.map(send, work))
    return sum(map(len, work.values())) * MOVEMENTS_PER_BATCH / (time.monotonic() - start)


def compare(plain: Node, tls: Node, args: argparse.Namespace) -> float:
    ratios = []
    for turn in range(args.rounds):
        scopes = [f"{turn}-{number}" for number in range(args.connections)]
        work = {scope: [batch(scope, number) for number in range(args.batches)] for scope in scopes}

        order = [plain, tls] if turn % 2 == 0 else [tls, plain]
        rates = {node: movements_per_s(node, work) for node in order}
        ratios.append(rates[tls] / rates[plain])
        print(f"plain {rates[plain]:7,.0f}  TLS {rates[tls]:7,.0f} movements/s  {ratios[-1]:.2f}", flush=True)
    return statistics.median(ratios)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--firedrilld", type=Path, required=True)
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--connections", type=int, default=16)
    parser.add_argument("--batches", type=int, default=25, help="for each connection in each round")
    args = parser.parse_args()

    with tempfile.TemporaryDirectory() as folder:
        plain = netting_node("plain", Path(folder))
        tls = netting_node("tls", Path(folder))
        turn_tls_on(tls)

        with killed_at_exit([plain, tls]):
            plain.start(args.firedrilld.resolve())
            tls.start(args.firedrilld.resolve())
            ratio = compare(plain, tls, args)

    print(f"median: TLS reaches {ratio:.2f} times the rate of plain HTTP")
    if ratio < TARGET:
        raise SystemExit(f"that is below the target of {TARGET}")


if __name__ == "__main__":
    main()
