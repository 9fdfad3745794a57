"""The real SDKs of Antithesis in drills: `sdks.py FIREDRILL RUST_PROGRAM FOLDER_OF_THE_PYTHON_SDK`."""

import json
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

# The same as sdk/src/main.rs.
PYTHON = """
import sys
from antithesis.assertions import always, reachable, sometimes, unreachable
reachable("reachable", {})
sometimes(True, "sometimes", {})
sometimes(False, "never", {})
always(sys.argv[1] != "always", "always", {"account": 7})
if sys.argv[1] == "unreachable":
    unreachable("unreachable", {"account": 7})
"""


def main() -> None:
    firedrill, rust, sdk = (Path(arg).resolve() for arg in sys.argv[1:])

    def play(program: str, exit_code: int, *command: str) -> Any:
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "app.py").write_text(PYTHON)
            Path(folder, "sdk.toml").write_text(
                f'name = "sdk"\nabout = "-"\ntime_limit = "2s"\nservice.db.program = "sleep 1000"\n'
                f'client.app = {{ program = "{program}", env.PYTHONPATH = "{sdk}" }}\n'
            )
            line = [str(firedrill), *command, "sdk.toml", "--format=json"]
            ended = subprocess.run(line, cwd=folder, capture_output=True, text=True, check=False)
        assert ended.returncode == exit_code, ended
        return json.loads(ended.stdout)

    # Only Rust declares what it never reaches.
    for program, file, declared in [(str(rust), "src/main.rs", {"unreachable": 0}), ("python3 app.py", "app.py", {})]:
        report = play(f"{program} none", 4, "fuzz", "--seeds=0..8")
        held = {name: counts["held"] for name, counts in report["basis"]["properties"].items()}
        assert held == {"always": 8, "sometimes": 8, "reachable": 8, "never": 0, **declared}, held
        assert report["missed"] == ["never"], report
        # Many faults have no effect on a service that only sleeps. Anything else that was skipped may be an unreadable assertion.
        basis = report["basis"]
        assert all("`idle_faults`" in why for why in basis["skipped"]), report
        assert basis["incomplete"] == basis["excused"] == sum(basis["skipped"].values()), report
        for name in ("always", "unreachable"):
            broken = play(f"{program} {name}", 1, "run")["violation"]
            assert broken["invariant"] == name and f" at {file}:" in broken["fact"], broken
            assert '{"account":7}' in broken["fact"], broken
            print(f"{name}: {broken['fact']}")


if __name__ == "__main__":
    main()
