"""Findings stay red under harmless edits, and turn green with the fix: `findings.py FIREDRILL FIRST_SEED FOLDER [DEFECT...]`."""

import json
import resource
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
SHOP = "SHOP"
# The macros of findings.c, and the defect of the shop, each with its number of shrunk findings.
DEFECTS = {"ANSWERS_EARLY": 6, "IN_PLACE": 6, "UNSYNCED_RENAME": 5, "IGNORES_ERRORS": 5, "STALE_TEMPORARY": 5, SHOP: 3}
EDITS = ["idle service", "renamed file", "slower start"]
FIX = "fix"
MISSES_MAX = 2

IDLE = '[service.an-idle-one]\nprogram = "sleep infinity"\n\n'
REGISTERS = """time_limit = "5s"

[service.db]
program = "./registers"
write = "TCP :7000 set {key} {value}"
read = "TCP :7000 get {key}"
"""


@dataclass
class System:
    firedrill: Path
    folder: Path
    defect: str

    def build(self, edit: str | None) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        stack = self.shop(edit) if self.defect == SHOP else self.registers(edit)
        if edit == "idle service":
            stack = stack.replace("[service.db]", IDLE + "[service.db]")
        (self.folder / "stack.toml").write_text(stack)

    def registers(self, edit: str | None) -> str:
        name = "store" if edit == "renamed file" else "table"
        macros = [f'-DFILE_NAME="{name}"', f"-DSTART_MS={37 if edit == 'slower start' else 0}"]
        if edit != FIX:
            macros.append(f"-D{self.defect}")

        subprocess.run(["cc", *macros, HERE / "findings.c", "-o", self.folder / "registers"], check=True)
        return REGISTERS

    def shop(self, edit: str | None) -> str:
        shutil.copytree(HERE / "../../examples/shop", self.folder, dirs_exist_ok=True)
        stack = (self.folder / "shop.toml").read_text()

        if edit == "renamed file":
            return stack.replace(" -D data", " -D store").replace("data/", "store/")
        if edit == "slower start":
            return stack.replace("python3 worker.py", "sh -c 'sleep 0.037; exec python3 worker.py'")
        if edit == FIX:
            return stack.replace("worker.py", "worker.py --idempotent")
        return stack

    def call(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        command: list[str | Path] = [self.firedrill, *arguments]
        return subprocess.run(command, cwd=self.folder, capture_output=True, text=True, check=False)

    def find(self, first_seed: int, *flags: str) -> str:
        seeds = f"--seeds={first_seed}..{first_seed + 1000}"
        campaign = self.call("fuzz", "stack.toml", seeds, "--fail-fast", "--jobs=1", "--format=json", *flags)
        if campaign.returncode not in (1, 3):
            sys.exit(f"{self.defect}: {seeds} found nothing\n{campaign.stderr}")
        return str(json.loads(campaign.stdout)["failures"][0]["file"])

    def play(self, finding: str, edit: str) -> int:
        before = cpu_seconds()
        code = self.call("run", finding).returncode
        print(f"{self.defect:16} {finding:42} {edit:13} exit {code} {cpu_seconds() - before:5.1f} s", flush=True)
        return code

    def is_red(self, finding: str, edit: str) -> bool:
        names_the_file = edit == "renamed file" and "table" in (self.folder / finding).read_text()
        return self.play(finding, edit) in ((1, 3, 4) if names_the_file else (1, 3))

    def is_green(self, finding: str, is_shrunk: bool) -> bool:
        code = self.play(finding, FIX)

        # The fix of IN_PLACE truncates nothing, and writes another file. Shrinking drops the name of the file, if it has the time.
        text = (self.folder / finding).read_text()
        waits_for_removed_call = 'call = "truncate"' in text or (not is_shrunk and 'kind = "table"' in text)
        # Such a finding has to be stale, and the campaign that would renew it has to pass.
        if self.defect == "IN_PLACE" and waits_for_removed_call and code == 4:
            return self.call("fuzz", "stack.toml", "--seeds=0..200").returncode == 0
        return code == 0


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def main() -> None:
    firedrill, first_seed, folder, *chosen = sys.argv[1:]
    seeds = iter(range(int(first_seed), sys.maxsize, 1000))
    missed: set[str] = set()
    blamed: list[str] = []
    total = 0

    for defect in chosen or DEFECTS:
        system = System(Path(firedrill).resolve(), Path(folder) / defect, defect)
        system.build(None)
        findings = [system.find(next(seeds)) for _ in range(DEFECTS[defect])]
        cut_short = [system.find(next(seeds), f"--shrink-for={time}") for time in ("0s", "300ms")]
        total += len(findings)

        for edit in EDITS:
            system.build(edit)
            missed.update(finding for finding in findings if not system.is_red(finding, edit))

        system.build(FIX)
        blamed.extend(finding for finding in findings + cut_short if not system.is_green(finding, finding in findings))

    print(f"{total - len(missed)} of {total} findings stay red under every edit; the others: {sorted(missed)}")
    print(f"not green with the fix: {blamed}")
    sys.exit(len(missed) > MISSES_MAX or bool(blamed))


if __name__ == "__main__":
    main()
