"""A runner for Cargo that hides from each quick test the programs that it has not declared with `#[tier::needs(..)]`.

    cargo test --workspace --config "target.'cfg(unix)'.runner = ['/usr/bin/python3', '$PWD/.ci/declared.py']"

The attributes of `.cargo/tier` leave their declarations in the test binary. Tests with equal declarations run together, in a mount
namespace whose folders of programs hold only those, Debian's essential programs and the compilers. So it makes no difference whether a
test finds a program in PATH, starts it by its path, or loads it into the simulated Linux. Each test still runs once.

Give the harness options with values as `--option=value`.

Absent: libraries, and programs outside `FOLDERS`. `.ci/nightly readme` runs the tests without those, too.
"""

import ctypes
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
POSTGRES_FOLDERS = list(Path("/usr/lib/postgresql").glob("*/bin"))
FOLDERS = {folder.resolve() for folder in [*map(Path, PATH.split(":")), *POSTGRES_FOLDERS] if folder.is_dir()}
# What the README asks for. Every Debian has an `awk`, but no package that provides it is marked as essential.
ALWAYS = ["ar", "as", "awk", "cargo", "cc", "gcc", "ld", "rustc", "rustdoc"]
# A need of `.cargo/tier/needs.rs` stands for the program of the same name, except for these.
PROGRAMS = {
    "compose": ["docker", "docker-compose"],
    "postgres": [program.name for folder in POSTGRES_FOLDERS for program in folder.iterdir()],
    "python": ["python3"],
    "redis": ["redis-cli", "redis-server"],
    "unshare": ["mount", "unshare"],
}
VARIABLES = {"postgres": "FIREDRILL_TEST_POSTGRES"}
# What `#[tier::ci]` declares: the script that runs such a test has installed every program.
EVERYTHING = "everything"
# The harness names a test without its crate.
DECLARATION = re.compile(rb"<tier \w+::([\w:]+) needs ([\w ]+)>")

CLONE_NEWNS, CLONE_NEWUSER = 0x20000, 0x10000000
MS_BIND, MS_REC, MS_PRIVATE = 0x1000, 0x4000, 0x40000


def lines(command: list[str]) -> list[str]:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()


def essential_programs() -> set[Path]:
    packages = [
        line.split() for line in lines(["dpkg-query", "--show", "--showformat=${binary:Package} ${Essential}\n"])
    ]
    essential = [name for name, *flag in packages if flag == ["yes"]]

    files = map(Path, lines(["dpkg-query", "--listfiles", *essential]))
    return {file.resolve() for file in files if file.parent.name in ("bin", "sbin")}


def copy_programs(names: list[str], scratch: Path) -> dict[Path, Path]:
    """Copies the essential and the named programs, with all links to them. Returns the copy of each folder."""
    allowed = essential_programs() | {(folder / name).resolve() for folder in FOLDERS for name in names}

    copies = {}
    for folder in FOLDERS:
        copy = scratch / folder.relative_to("/")
        copy.mkdir(parents=True)
        for program in folder.iterdir():
            if program.is_file() and program.resolve() in allowed:
                shutil.copy2(program, copy, follow_symlinks=False)
        copies[folder] = copy
    return copies


def environment(needs: frozenset[str], names: list[str]) -> dict[str, str]:
    hidden = [variable for need, variable in VARIABLES.items() if need not in needs]
    variables = {name: value for name, value in os.environ.items() if name not in hidden}

    # Such as Cargo, which is usually in the home folder.
    elsewhere = [shutil.which(name) for name in names if shutil.which(name, path=PATH) is None]
    folders = sorted({str(Path(program).parent) for program in elsewhere if program is not None})
    return variables | {"PATH": ":".join([PATH, *folders])}


def mount_privately(copies: dict[Path, Path]) -> None:
    """Puts each copy in the place of its folder, for this process and its children only."""
    libc = ctypes.CDLL(None, use_errno=True)

    def check(call: str, result: int) -> None:
        if result != 0:
            print(
                f"{__file__} cannot hide programs, because {call} failed: {os.strerror(ctypes.get_errno())}. "
                "Allow user namespaces, or give a container --privileged.",
                file=sys.stderr,
                flush=True,
            )
            os._exit(1)

    user, group = os.getuid(), os.getgid()
    if user != 0:
        # An ordinary user may mount in a user namespace, and loses that right again when the test starts.
        check("unshare", libc.unshare(CLONE_NEWUSER))
        Path("/proc/self/setgroups").write_text("deny")
        Path("/proc/self/uid_map").write_text(f"{user} {user} 1")
        Path("/proc/self/gid_map").write_text(f"{group} {group} 1")

    check("unshare", libc.unshare(CLONE_NEWNS))
    check("mount", libc.mount(None, b"/", None, MS_REC | MS_PRIVATE, None))
    for folder, copy in copies.items():
        check("mount", libc.mount(bytes(copy), bytes(folder), None, MS_BIND, None))


def passes(command: list[str], needs: frozenset[str]) -> bool:
    if EVERYTHING in needs:
        return subprocess.run(command, check=False).returncode == 0

    names = ALWAYS + [name for need in needs for name in PROGRAMS.get(need, [need])]
    with tempfile.TemporaryDirectory() as scratch:
        copies = copy_programs(names, Path(scratch))
        variables = environment(needs, names)
        done = subprocess.run(command, env=variables, preexec_fn=lambda: mount_privately(copies), check=False)

    if done.returncode != 0:
        print(
            f"These tests of {Path(command[0]).name} declare {', '.join(sorted(needs)) or 'nothing'}, so other programs were hidden. "
            "If one passes under a plain `cargo test`, add the program that it uses to its #[tier::needs(..)].",
            file=sys.stderr,
        )
    return done.returncode == 0


def declarations(binary: str) -> dict[str, set[str]]:
    declared = defaultdict(set)
    for test, needs in DECLARATION.findall(Path(binary).read_bytes()):
        declared[test.decode()].update(needs.decode().split())
    return declared


def main() -> int:
    binary, *arguments = sys.argv[1:]
    declared = declarations(binary)

    # This includes doctests and binaries with a harness of their own, which may be unable to list their tests.
    if not declared:
        return 0 if passes([binary, *arguments], frozenset()) else 1

    groups = defaultdict(list)
    for line in lines([binary, *arguments, "--list"]):
        if line.endswith(": test"):
            test = line.removesuffix(": test")
            needs = declared.get(test, set())
            groups[frozenset([EVERYTHING] if EVERYTHING in needs else needs)].append(test)

    # The list has already applied the filters.
    options = [argument for argument in arguments if argument.startswith("-") and argument != "--exact"]
    results = [passes([binary, *options, "--exact", *tests], needs) for needs, tests in groups.items()]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
