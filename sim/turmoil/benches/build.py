#!/usr/bin/env python3
"""Measures what firedrill-turmoil adds to the build of a project on tokio and turmoil: `build.py [OLD_CHECKOUT]`.

The projects are outside the workspace and have no lock file. They are built at the same time, so that both see the same load.
"""

import argparse
import os
import re
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
MANIFEST = """package = { name = "user", edition = "2024" }

[dependencies]
tokio = { version = "1", features = ["full"] }
turmoil = "0.7.2"
"""


def recommended_profile(checkout: Path) -> str:
    guide = (checkout / "docs/guides/tokio.md").read_text()
    return str(re.findall(r"\[profile.dev.package\][^`]*", guide)[0])


def build(manifest: str) -> tuple[int, float]:
    """Returns the number of crates, and the CPU seconds of a clean build."""
    with tempfile.TemporaryDirectory() as folder:
        project = Path(folder)
        (project / "Cargo.toml").write_text(manifest)
        (project / "src").mkdir()
        (project / "src/lib.rs").touch()
        subprocess.run(["cargo", "fetch", "--quiet"], cwd=project, check=True)

        command = ["cargo", "build", "--jobs=1", "--color=never", "--target-dir=target"]
        with (project / "log").open("w") as log, subprocess.Popen(command, cwd=project, stderr=log) as cargo:
            _, status, usage = os.wait4(cargo.pid, 0)

        output = (project / "log").read_text()
        if status != 0:
            raise SystemExit(output)
        return output.count("Compiling") - 1, usage.ru_utime + usage.ru_stime


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=lambda path: Path(path).resolve(), nargs="?", help="a checkout to compare with")
    parser.add_argument("--default-profile", action="store_true", help="instead of the one in each checkout's guide")
    options = parser.parse_args()

    def profile(checkout: Path) -> str:
        return "" if options.default_profile else recommended_profile(checkout)

    manifests = {"without": MANIFEST + profile(ROOT)}
    for name, checkout in (("old", options.old), ("new", ROOT)):
        if checkout:
            manifests[name] = f"{MANIFEST}firedrill-turmoil.path = '{checkout}/sim/turmoil'\n{profile(checkout)}"

    with ThreadPoolExecutor(len(manifests)) as pool:
        results = list(pool.map(build, manifests.values()))
    for name, (crates, seconds) in zip(manifests, results, strict=True):
        print(f"{name}: {crates} crates, {seconds:.0f} s of CPU")

    if options.old:
        without, old, new = (seconds for _, seconds in results)
        print(f"added CPU time, new to old: {(new - without) / (old - without):.2f}")


if __name__ == "__main__":
    main()
