"""How the operator reaches the supervisor of a host. Requests are repeated through faults, so every script has to be idempotent."""

import json
import signal
import socket
import subprocess
import time
from collections.abc import Callable
from typing import Any, NamedTuple

from assertions import wait_for
from supervisor import PORT


class Ran(NamedTuple):
    code: int
    output: str
    errors: str


def until_success(script: str, attempt: Callable[[], Ran]) -> str:
    """Returns the output of the first attempt that exits with 0."""
    attempts: list[Ran] = []

    def succeeds() -> bool:
        attempts.append(attempt())
        if attempts[-1].code != 0:
            print(f"`{script}` exits with {attempts[-1].code}: {attempts[-1].errors[-400:]}")
        return attempts[-1].code == 0

    wait_for("an operator's command succeeds", succeeds, lambda: (script, attempts[-1].errors[-400:]))
    return attempts[-1].output


def run_here(script: str) -> str:
    def attempt() -> Ran:
        ran = subprocess.run(["sh", "-ec", script], capture_output=True, text=True, check=False)
        return Ran(ran.returncode, ran.stdout, ran.stderr)

    return until_success(script, attempt)


class Host(NamedTuple):
    name: str

    def try_to_run(self, script: str) -> Ran:
        return Ran(**self._ask("run", script=script))

    def run(self, script: str) -> str:
        return until_success(script, lambda: self.try_to_run(script))

    def write(self, files: dict[str, str]) -> None:
        self._ask("write", files=files)

    def configure(self, **machine: object) -> None:
        self._ask("configure", **machine)

    def start(self, unit: str, command: str, stop_signal: int = signal.SIGTERM) -> None:
        print(f"operator: start {unit} on {self.name}")
        self._ask("start", name=unit, command=command, stop_signal=stop_signal)

    def stop(self, unit: str, stop_signal: int = signal.SIGTERM) -> None:
        print(f"operator: stop {unit} on {self.name} with {signal.Signals(stop_signal).name}")
        self._ask("stop", name=unit, stop_signal=stop_signal)

    def _ask(self, operation: str, **arguments: object) -> Any:
        request = json.dumps({"number": time.monotonic_ns(), "operation": operation, "arguments": arguments})

        def attempt() -> Any:
            try:
                response = self._exchange(request)
            except (OSError, json.JSONDecodeError):
                return None
            return response if "result" in response else None

        return wait_for("a supervisor answers", attempt, lambda: (self.name, operation))["result"]

    def _exchange(self, request: str) -> Any:
        with socket.create_connection((self.name, PORT), timeout=2) as connection:
            # A command may take long, so only keepalives can tell that the host has lost power.
            connection.settimeout(None)
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for option in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT):
                connection.setsockopt(socket.IPPROTO_TCP, option, 2)

            connection.sendall(request.encode() + b"\n")
            with connection.makefile() as lines:
                return json.loads(lines.readline())
