"""Scratch copies of a commit, and builds of `firedrill` from them. All copies share their compiled dependencies."""

import io
import os
import shutil
import subprocess
import tarfile
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", REPOSITORY / "target"))
NIGHTLY = Path(os.environ.get("NIGHTLY_FOLDER", TARGET / "nightly")).resolve()
FOLDER = NIGHTLY / "harness"

# The command without the back end for programs, which is slow to compile and plays no drill of the cluster.
MAIN = b"""//! `firedrill` for the cluster alone.
fn main() -> std::process::ExitCode {
    firedrill::command::of_backends(&[&firedrill_drills::backend::Cluster]).into()
}
"""

# The contents of files, by their path in the repository.
Files = dict[str, bytes]


def resolve(revision: str) -> str:
    return subprocess.check_output(["git", "rev-parse", "--verify", revision], cwd=REPOSITORY, text=True).strip()


def committed(revision: str) -> Files:
    archive = subprocess.check_output(["git", "archive", revision], cwd=REPOSITORY)
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        return {member.name: file.read() for member in tar if (file := tar.extractfile(member))}


def read(folder: Path) -> Files:
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def write(folder: Path, files: Files) -> None:
    """Makes the folder hold exactly these files. Unchanged ones keep their time, so Cargo does not rebuild them."""
    present = read(folder)
    for name in present.keys() - files.keys():
        (folder / name).unlink()

    for name, content in files.items():
        if present.get(name) != content:
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(content)


def build(folder: Path, files: Files, settings: list[str]) -> Path:
    """Builds the files in `folder/sources` with these settings of Cargo, and returns the command."""
    sources = folder / "sources"
    write(sources, files | {f"sim/cluster/src/bin/{folder.name}.rs": MAIN})

    target = FOLDER / "target"
    command = ["cargo", "build", "--locked", "--package=firedrill-drills", f"--bin={folder.name}"]
    command += [f"--target-dir={target}", *(f"--config={setting}" for setting in settings)]
    subprocess.run(command, cwd=sources, check=True)

    firedrill = folder / "firedrill"
    firedrill.unlink(missing_ok=True)
    shutil.copy(target / "debug" / folder.name, firedrill)
    return firedrill
