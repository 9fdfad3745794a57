"""Counts how many of CPython's own tests that pass on this machine also pass in a drill.

    python3 tests/live/cpython.py FIREDRILL [MODULE...]

Needs Debian's libpython3.11-testsuite. No test resource is enabled, and tests that would reach beyond loopback are
left out. Fails below 98 %, or if a test fails without a word from firedrill.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

MODULES = [
    *(f"test_{name}" for name in ("io", "subprocess", "socket", "threading", "os", "posix", "shutil", "tempfile")),
    *(f"test_{name}" for name in ("signal", "time", "mmap", "fcntl", "epoll", "poll", "select", "selectors")),
    *(f"test_asyncio.test_{name}" for name in ("streams", "sock_lowlevel", "server", "sendfile", "locks", "timeouts")),
]
SHARE_MIN = 0.98
NOBODY = 65534
PYTHON = ["/usr/bin/python3", "-B", "runner.py"]

# Runs the tests of a module, or those that a file lists, and prints a mark before and after each.
RUNNER = r"""
import json, os, re, socket, sys, unittest
for name in "AF_ALG AF_BLUETOOTH AF_QIPCRTR AF_RDS AF_TIPC AF_VSOCK IPPROTO_SCTP IPPROTO_UDPLITE PF_CAN PF_RDS".split():
    vars(socket).pop(name, None)
from test import support
support.use_resources, support.verbose = [], 0
BEYOND_LOOPBACK = "(?i)hostname|host_resolution|nameinfo|idna|getfqdn|getaddrinfo_ipv6|sockname|flowinfo|InterpreterCrash"
OTHER_DEVICES = "VSOCK|CAN|RDS|TIPC|SCTP|UDPLITE|Bluetooth|CryptoAPI|clock_settime"
ENDLESS = "above_fd_setsize|large_file_ops|write_retry|reentrant_write"
def cases(suite):
    return [case for one in suite for case in (cases(one) if isinstance(one, unittest.TestSuite) else [one])]
found = {case.id(): case for case in cases(unittest.defaultTestLoader.loadTestsFromName("test." + sys.argv[1]))}
is_wanted = lambda name: not any(re.search(words, name) for words in (BEYOND_LOOPBACK, OTHER_DEVICES, ENDLESS))
out, own = os.dup(1), os.getpid()
for name in json.load(open(sys.argv[2])) if sys.argv[2:] else filter(is_wanted, found):
    os.write(out, f"\n@ began {name}\n".encode())
    result = unittest.TestResult()
    if name in found:
        unittest.TestSuite([found[name]]).run(result)
    if os.getpid() != own:
        os._exit(0)
    has_passed = name in found and result.wasSuccessful() and not result.skipped
    os.write(out, f"\n@ {'passed' if has_passed else 'failed'} {name}\n".encode())
os._exit(0)
"""

DRILL = """
name = "{name}"
about = "-"
time_limit = "15min"
nodes.count = 1
oracles.off.supported = "refusals are counted"
oracles.off.no_crash = "some tests make a child abort, and any other crash fails its test"
config = {{ program = "{program}", ends = true, env.PATH = "/usr/bin:/usr/sbin" }}
"""


def passing_natively(module: str, folder: Path) -> list[str]:
    user = NOBODY if os.getuid() == 0 else None
    printed = subprocess.run(
        [*PYTHON, module],
        cwd=folder,
        env={"PATH": "/usr/bin:/usr/sbin", "TMPDIR": str(folder)},
        user=user,
        group=user,
        extra_groups=[] if user else None,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        check=False,
    ).stdout.decode(errors="replace")
    return [line.split()[2] for line in printed.splitlines() if line.startswith("@ passed ")]


def drill(firedrill: str, module: str, names: list[str], folder: Path) -> dict[str, str]:
    """What became of the tests that one drill got to: passed, refused or silent."""
    (folder / "names.json").write_text(json.dumps(names))
    # `run` plays its first drill twice.
    (folder / "first.toml").write_text(DRILL.format(name="first", program="/bin/true"))
    (folder / "tests.toml").write_text(DRILL.format(name="tests", program=" ".join([*PYTHON, module, "names.json"])))
    command = [firedrill, "run", "first.toml", "tests.toml", "--format", "json"]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    results: dict[str, str] = {}
    name = names[0]
    for event in json.loads(done.stdout.splitlines()[1])["timeline"]:
        text = event["text"]
        if text.startswith("@ began "):
            name = text.split()[2]
            results[name] = "refused" if f'last line: "{text}"' in done.stderr else "silent"
        elif text.startswith("@ passed "):
            results[name] = "passed"
        elif text.startswith(("firedrill: ", "is ended, as it")) and results.get(name) != "passed":
            results[name] = "refused"
    return results or {name: "silent"}


def count(firedrill: str, module: str) -> dict[str, str]:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        folder.chmod(0o777)
        (folder / "runner.py").write_text(RUNNER)
        (folder / "runner.py").chmod(0o644)
        names = passing_natively(module, folder)
        if not names:
            sys.exit(f"no test of {module} passes natively: is libpython3.11-testsuite installed?")
        results: dict[str, str] = {}
        while left := [name for name in names if name not in results]:
            results |= drill(firedrill, module, left, folder)
    print(f"{module:32} {dict(Counter(results.values()))}", flush=True)
    return results


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("firedrill", type=os.path.abspath)
    parser.add_argument("modules", nargs="*", default=MODULES)
    args = parser.parse_args()
    with ThreadPoolExecutor(3) as pool:
        parts = pool.map(lambda module: count(args.firedrill, module), args.modules)
        results = {name: result for part in parts for name, result in part.items()}
    others = {name: result for name, result in results.items() if result != "passed"}
    for name, result in others.items():
        print(result, name)
    print(f"{len(results) - len(others)} of {len(results)} pass")
    sys.exit("silent" in others.values() or len(others) > (1 - SHARE_MIN) * len(results))


if __name__ == "__main__":
    main()
