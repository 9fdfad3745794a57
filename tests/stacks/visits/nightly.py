#!/usr/bin/env python3
"""nightly.py FIREDRILL FIRST_SEED [edits | accepted | correct | jest]...

The checks of recorded visits that are too slow for `.ci/run`:

  edits     The finding of each bug is replayed after five ordinary edits. None may pass with its bug, at most one in five may be
            STALE, and none may fail on the fix.
  accepted  An accepted bug stays green on other seeds and with a reworded log, and each of five other bugs then fails the campaign.
  correct   The correct bakery and the correct notes pass 200 seeds each.
  jest      A suite for Jest is a visit, and finds a bug.
"""

import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
NOTES = HERE.parents[2] / "examples/notes"
FIREDRILL = str(Path(sys.argv[1]).resolve())
FIRST_SEED = int(sys.argv[2])
PASS, STALE = 0, 4
FAILURES = (1, 3)

# Each bug, with the faults that show it.
BUGS = {
    "double-tip": "reset",
    "double-credit": "reset",
    "double-shelf": "reset",
    "lost-tip": "reset",
    "lost-credit": "reset",
    "key-first": "reset",
    "half-order": "crash",
    "lock-customer": "crash",
    "lock-all": "crash",
    "migration": "crash",
}
EDITS = {
    "more reads": ("visit.sh", "call POST /credits", "call GET /shelf\ncall GET /me\ncall POST /credits"),
    "another write": (
        "visit.sh",
        "call POST /credits",
        'call POST /customers \'{"name": "Jonas"}\'\ncall POST /credits',
    ),
    "other values": ("visit.sh", '"Sunday rye", "loaves": 2', '"Monday spelt", "loaves": 5'),
    "another statement": (
        "bakery.py",
        "    match [method, *path]:",
        '    run(["DELETE FROM locks WHERE 0"])\n    match [method, *path]:',
    ),
    "slower requests": ("bakery.py", "    token = headers.get(", "    time.sleep(0.12)\n    token = headers.get("),
}
JEST_SUITE = """
async function call(path, token, body) {
  const request = { method: body ? "POST" : "GET", body: JSON.stringify(body) };
  const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
  return (await fetch(`http://web:8000${path}`, { ...request, headers })).json();
}

test("an order keeps its tip", async () => {
  const { token } = await call("/customers", "none", { name: "Marta" });
  const { id } = await call("/orders", token, { label: "Sunday rye", loaves: 2 });
  await call(`/orders/${id}/tips`, token, { amount: 3 });
  expect(await call("/orders", token)).toMatchObject([{ id, tip: 3 }]);
});
"""


def edit(folder, name, old, new):
    text = (folder / name).read_text()
    assert old in text, f"{name} lacks {old!r}"
    (folder / name).write_text(text.replace(old, new, 1))


def write_bakery(folder, bugs, edits=()):
    for source in [HERE / "bakery.py", HERE / "bakery.toml", HERE / "visit.sh", NOTES / "store.py"]:
        shutil.copy(source, folder)

    edit(folder, "bakery.toml", "bakery.py", f"bakery.py {bugs}")
    for name in edits:
        edit(folder, *EDITS[name])


def call(folder, *arguments):
    return subprocess.run(
        [FIREDRILL, *arguments, "--jobs", "1", "--quiet"], cwd=folder, capture_output=True, text=True, check=False
    )


def fuzz(folder, first, count, *arguments, file="bakery.toml"):
    return call(folder, "fuzz", file, "--seeds", f"{first}..{first + count}", *arguments)


def check_edits(folder):
    with_bug, on_fix = [], []
    for bug, faults in BUGS.items():
        write_bakery(folder, bug)
        campaign = fuzz(folder, FIRST_SEED, 40, "--faults", faults, "--fail-fast", "--keep", bug, "--format", "json")
        assert campaign.returncode in FAILURES, f"{bug} was not found: {campaign.stderr}"
        finding = f"{bug}/{json.loads(campaign.stdout)['failures'][0]['found']['name']}.toml"

        for name in EDITS:
            write_bakery(folder, bug, [name])
            with_bug.append(call(folder, "run", finding).returncode)

        write_bakery(folder, "", EDITS)
        on_fix.append(call(folder, "run", finding).returncode)
        print(f"{bug}: exit codes {with_bug[-len(EDITS) :]} with the bug, and {on_fix[-1]} on the fix", flush=True)

    are_all_caught = set(with_bug) <= {*FAILURES, STALE}
    return are_all_caught and with_bug.count(STALE) * 5 <= len(with_bug) and set(on_fix) <= {PASS, STALE}


def check_accepted(folder):
    def campaign(first, *arguments):
        return fuzz(folder, first, 20, "--faults", "reset,crash", "--shrink-for", "0s", *arguments).returncode

    write_bakery(folder, "double-tip")
    assert campaign(FIRST_SEED, "--accept") == PASS
    accepted = (folder / "bakery.toml").read_text()
    assert "known" in accepted

    edit(folder, "bakery.py", "error: the store does not answer", "warning: cannot reach the database")
    is_green = campaign(FIRST_SEED + 1000) == PASS
    print(f"the accepted bug is green on other seeds: {is_green}", flush=True)

    codes = {}
    for bug in ["double-credit", "double-shelf", "lost-credit", "lock-customer", "leak"]:
        (folder / "bakery.toml").write_text(accepted.replace("double-tip", f"double-tip {bug}"))
        codes[bug] = campaign(FIRST_SEED + 2000, "--fail-fast")
    print(f"exit codes with a second bug: {codes}", flush=True)
    return is_green and set(codes.values()) <= set(FAILURES)


def check_correct(folder):
    write_bakery(folder, "")
    shutil.copytree(NOTES, folder / "notes")

    campaigns = [fuzz(folder, FIRST_SEED, 200), fuzz(folder / "notes", FIRST_SEED, 200, file="notes.toml")]
    for campaign in campaigns:
        print(campaign.stdout if campaign.returncode != PASS else campaign.stdout.splitlines()[-1], flush=True)
    return all(campaign.returncode == PASS for campaign in campaigns)


def check_jest(folder):
    (folder / "package.json").write_text("{}")
    (folder / "orders.test.js").write_text(JEST_SUITE)
    subprocess.run(["npm", "install", "--silent", "jest@30"], cwd=folder, check=True)

    write_bakery(folder, "double-tip")
    edit(folder, "bakery.toml", "sh visit.sh", "node_modules/.bin/jest --runInBand orders")
    campaign = fuzz(folder, FIRST_SEED, 20, "--faults", "reset", "--fail-fast", "--shrink-for", "0s")
    print(campaign.stdout, flush=True)
    return "no write appears twice [request: POST /orders/*/tips, tip]" in campaign.stdout


def main():
    checks = {"edits": check_edits, "accepted": check_accepted, "correct": check_correct, "jest": check_jest}

    failed = []
    for name in sys.argv[3:] or checks:
        folder = Path(tempfile.mkdtemp(prefix=f"firedrill-{name}-"))
        if checks[name](folder):
            shutil.rmtree(folder)
        else:
            failed.append(f"{name}, in {folder}")
    sys.exit(f"failed: {'; '.join(failed)}" if failed else 0)


main()
