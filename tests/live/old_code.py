"""Checks that the examples and integration tests of a release compile against the libraries of this checkout.

    python3 tests/live/old_code.py SOURCES --kinds example test --folder target/old-code

Each package of the release becomes a package without a library, as a user's would be. It keeps its targets and its other
dependencies, and gets firedrill's packages from here, by name.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]

# These tests pass a `Scenario` to `drill::Driver` or `fuzz::aimed_campaign`, which take a `DrillSpec` now, or read `outcome` of what the
# driver returns. Both items were hidden in every release, so they may change. Only type errors are expected: after any other, rustc may
# not check the other files.
USES_HIDDEN_ITEMS = re.compile(
    r"sim/host/tests/(snapshots|faults/(mod|aimed|random_drills))\.rs:\d+:\d+: error\[E0(271|277|308|599|609|631)\]"
)


def packages(workspace: Path) -> list[Any]:
    command = ["cargo", "metadata", "--format-version", "1", "--no-deps"]
    metadata = json.loads(subprocess.run(command, cwd=workspace, check=True, stdout=subprocess.PIPE).stdout)
    return list(metadata["packages"])


def has_kind(target: Any, kinds: list[str]) -> bool:
    return any(kind in kinds for kind in target["kind"])


def dependencies(package: Any, ours: dict[str, Path]) -> list[str]:
    """Lines of `[dependencies]`: what a test of this package could name."""
    names = [package["name"]] if any(has_kind(target, ["lib"]) for target in package["targets"]) else []
    others: dict[str, list[Any]] = {}
    for dependency in package["dependencies"]:
        if "path" in dependency:
            names.append(dependency["name"])
        elif dependency["kind"] != "build":
            others.setdefault(dependency["rename"] or dependency["name"], []).append(dependency)
    if gone := sorted(set(names) - set(ours)):
        raise SystemExit(f"the release has the packages {gone}, and this checkout does not")
    lines = [f"{name} = {{ path = {json.dumps(str(ours[name]))} }}" for name in sorted(set(names))]
    for name, uses in others.items():
        version = json.dumps(uses[0]["req"])
        features = json.dumps(sorted({feature for use in uses for feature in use["features"]}))
        defaults = json.dumps(any(use["uses_default_features"] for use in uses))
        source = f"package = {json.dumps(uses[0]['name'])}, version = {version}"
        lines.append(f"{name} = {{ {source}, features = {features}, default-features = {defaults} }}")
    return lines


def manifest(package: Any, targets: list[Any], ours: dict[str, Path]) -> str:
    lines = ["[package]", f'name = "user-of-{package["name"]}"']
    for key in ["version", "edition", "license", "rust-version"]:
        if value := package[key.replace("-", "_")]:
            lines.append(f"{key} = {json.dumps(value)}")
    lines += ["[dependencies]", *dependencies(package, ours)]
    for target in targets:
        lines += [f"[[{target['kind'][0]}]]", f'name = "{target["name"]}"', f"path = {json.dumps(target['src_path'])}"]
    return "\n".join(lines) + "\n"


def fails_only_by_hidden_items(output: str) -> bool:
    errors = [line for line in output.splitlines() if re.search(r"(^|: )error[:\[]", line)]
    causes = [line for line in errors if not line.startswith("error: could not compile `user-of-firedrill-host`")]
    return bool(causes) and all(USES_HIDDEN_ITEMS.search(line) for line in causes)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sources", type=Path, help="the sources of the release")
    parser.add_argument("--kinds", nargs="+", choices=["example", "test"], required=True)
    parser.add_argument("--folder", type=Path, required=True, help="for the generated workspace")
    args = parser.parse_args()
    ours = {package["name"]: Path(package["manifest_path"]).parent for package in packages(ROOT)}
    members, count, environment = [], 0, dict(os.environ)
    for package in packages(args.sources):
        # Tests name the binaries of their package; nothing runs here.
        binaries = (target["name"] for target in package["targets"] if has_kind(target, ["bin"]))
        environment |= {f"CARGO_BIN_EXE_{name}": name for name in binaries}
        if targets := [target for target in package["targets"] if has_kind(target, args.kinds)]:
            (args.folder / package["name"]).mkdir(parents=True, exist_ok=True)
            (args.folder / package["name"] / "Cargo.toml").write_text(manifest(package, targets, ours))
            members.append(package["name"])
            count += len(targets)
    if count == 0:
        raise SystemExit(f"{args.sources} has no targets of the kinds {args.kinds}")
    (args.folder / "Cargo.toml").write_text(f'[workspace]\nresolver = "3"\nmembers = {json.dumps(members)}\n')
    shutil.copyfile(ROOT / "Cargo.lock", args.folder / "Cargo.lock")
    check = ["cargo", "check", "--workspace", "--keep-going", "--message-format", "short", "--color", "never"]
    check += [f"--{kind}s" for kind in args.kinds]
    result = subprocess.run(check, cwd=args.folder, env=environment, check=False, stderr=subprocess.PIPE, text=True)
    sys.stderr.write(result.stderr)

    if result.returncode == 0:
        print(f"{count} targets of {args.sources.name} compile")
    elif fails_only_by_hidden_items(result.stderr):
        print(f"{count} targets of {args.sources.name} compile, except where they use hidden items")
        return 0
    return result.returncode


if __name__ == "__main__":
    sys.exit(main())
