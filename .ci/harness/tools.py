"""Installs the tools of the measurements beside those of .ci/nightly, on first use."""

import importlib
import os
import subprocess
import sys
from functools import cache
from pathlib import Path
from typing import Any

from .scratch import FOLDER, NIGHTLY

# Another version lists other mutants, so a seed would draw another sample.
CARGO_MUTANTS = "27.1.0"
TREE_SITTER = ["tree-sitter==0.25.2", "tree-sitter-rust==0.24.0"]


def llvm() -> Path:
    """The folder with llvm-cov and llvm-profdata. Only rustc's own version of LLVM can read its raw profiles."""
    bundled = Path(subprocess.check_output(["rustc", "--print=target-libdir"], text=True).strip()).with_name("bin")
    if not (bundled / "llvm-cov").exists():
        subprocess.run(["rustup", "component", "add", "llvm-tools"], check=True)
    return bundled


def cargo_mutants() -> Path:
    # Cargo does nothing if this version is there.
    install = ["cargo", "install", "--quiet", "--debug", "--locked", f"--root={NIGHTLY / 'tools'}"]
    environment = os.environ | {"CARGO_PROFILE_DEV_DEBUG": "false"}
    subprocess.run([*install, f"cargo-mutants@{CARGO_MUTANTS}"], env=environment, check=True)
    return NIGHTLY / "tools/bin/cargo-mutants"


@cache
def rust_parser() -> Any:
    folder = FOLDER / "-".join([sys.implementation.cache_tag, *TREE_SITTER])
    if not folder.exists():
        install = [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
        subprocess.run([*install, f"--target={folder}", *TREE_SITTER], check=True)

    sys.path.insert(0, str(folder))
    tree_sitter = importlib.import_module("tree_sitter")
    return tree_sitter.Parser(tree_sitter.Language(importlib.import_module("tree_sitter_rust").language()))
