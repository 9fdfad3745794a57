"""The program of every server host. It does the jobs of systemd and sshd: it keeps units running, and carries out an operator's requests.

A request is one line of JSON, and so is its response. What a request has enabled or written survives a power loss.
"""

import json
import os
import signal
import socket
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

PORT = 2200
HOME = Path("/var/lib/drill")
USER_ID = 1000
RESTART_PAUSE_S = 1
# The shipped units wait as long.
STOP_GRACE_S = 60
UNITS = "units.json"
MACHINE = "machine.json"


def write_durably(name: str, text: str) -> None:
    partial = Path(f"{name}.partial")
    with partial.open("w") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    partial.chmod(0o600)
    partial.rename(name)

    folder = os.open(partial.parent, os.O_RDONLY)
    try:
        os.fsync(folder)
    finally:
        os.close(folder)


def read_json(name: str) -> Any:
    return json.loads(Path(name).read_text()) if Path(name).exists() else {}


@contextmanager
def as_root() -> Iterator[None]:
    os.seteuid(0)
    try:
        yield
    finally:
        os.seteuid(USER_ID)


def configure_machine(machine: dict[str, Any]) -> None:
    """Applies what a reboot forgets: the operator's host names, and its changes of the clock."""
    with as_root():
        # The disk may be full at a start, and mostly the file is still there.
        hosts = Path("/etc/hosts")
        if "hosts" in machine and hosts.read_text() != machine["hosts"]:
            hosts.write_text(machine["hosts"])

        # The operator changes clocks by whole hours, and no drill lasts for half of one.
        if "unix_time" in machine and (hours := round((machine["unix_time"] - time.time()) / 3600)):
            time.clock_settime(time.CLOCK_REALTIME, time.time() + hours * 3600)


class Unit:
    """A program that is started again whenever it exits."""

    def __init__(self, command: str, stop_signal: int) -> None:
        self.command = command
        self.stop_signal = stop_signal
        self.is_stopping = threading.Event()
        self.starting = threading.Lock()
        self.process: subprocess.Popen[bytes] | None = None
        self.thread = threading.Thread(target=self.keep_running, daemon=True)
        self.thread.start()

    def keep_running(self) -> None:
        while True:
            with self.starting:
                if self.is_stopping.is_set():
                    return
                self.process = subprocess.Popen(["sh", "-ec", self.command])

            print(f"supervisor: `{self.command}` exits with {self.process.wait()}")
            self.is_stopping.wait(RESTART_PAUSE_S)

    def stop(self, stop_signal: int) -> None:
        with self.starting:
            self.is_stopping.set()
            if self.process:
                self.process.send_signal(stop_signal)

        self.thread.join(STOP_GRACE_S)
        if self.process and self.thread.is_alive():
            print(f"supervisor: `{self.command}` has ignored its stop signal")
            self.process.kill()
            self.thread.join()


class Supervisor:
    def __init__(self) -> None:
        configure_machine(read_json(MACHINE))
        self.units = {name: Unit(**unit) for name, unit in read_json(UNITS).items()}
        self.lock = threading.Lock()
        self.last_number = 0
        self.last_response: dict[str, Any] = {}

    def run(self, script: str) -> dict[str, Any]:
        ran = subprocess.run(["sh", "-ec", script], capture_output=True, text=True, errors="replace", check=False)
        return {"code": ran.returncode, "output": ran.stdout, "errors": ran.stderr}

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            write_durably(name, text)

    def configure(self, **machine: object) -> None:
        merged = read_json(MACHINE) | machine
        write_durably(MACHINE, json.dumps(merged))
        configure_machine(merged)

    def start(self, name: str, command: str, stop_signal: int) -> None:
        unit = {"command": command, "stop_signal": stop_signal}
        write_durably(UNITS, json.dumps(read_json(UNITS) | {name: unit}))
        if name not in self.units:
            self.units[name] = Unit(command, stop_signal)

    def stop(self, name: str, stop_signal: int) -> None:
        others = {other: unit for other, unit in read_json(UNITS).items() if other != name}
        write_durably(UNITS, json.dumps(others))
        if name in self.units:
            self.units.pop(name).stop(stop_signal)

    def serve(self, connection: socket.socket) -> None:
        try:
            with connection, connection.makefile() as lines:
                request = json.loads(lines.readline())
                connection.sendall(json.dumps(self.respond(**request)).encode() + b"\n")
        except (OSError, json.JSONDecodeError):
            # A fault has broken the connection, and the operator sends the request again.
            pass

    def respond(self, number: int, operation: str, arguments: dict[str, Any]) -> dict[str, Any]:
        with self.lock:
            # Numbers rise, so a repeated or delayed request is not carried out a second time.
            if number > self.last_number:
                try:
                    self.last_response = {"result": getattr(self, operation)(**arguments)}
                    self.last_number = number
                except OSError as error:
                    return {"error": repr(error)}
            return self.last_response

    def shut_down(self, *_: object) -> None:
        for unit in list(self.units.values()):
            unit.stop(unit.stop_signal)
        os._exit(0)


def main() -> None:
    HOME.mkdir(exist_ok=True)
    os.chown(HOME, USER_ID, USER_ID)
    os.chdir(HOME)
    # The default state folder of a node is then on the same volume as the configured one.
    os.environ["XDG_STATE_HOME"] = str(HOME / "state")
    # PostgreSQL refuses to run as root. The saved id lets this process still set the clock.
    os.setresuid(USER_ID, USER_ID, 0)

    supervisor = Supervisor()
    signal.signal(signal.SIGTERM, supervisor.shut_down)
    with socket.create_server(("0.0.0.0", PORT)) as listener:
        print(f"supervisor: listening on port {PORT}")
        while True:
            connection, _ = listener.accept()
            threading.Thread(target=supervisor.serve, args=[connection], daemon=True).start()


if __name__ == "__main__":
    main()
