"""What an operator looks at in the issuance, on the nodes and in their databases: `rows.py COMMAND`."""

import json
import random
import sys
import time
from decimal import Decimal
from pathlib import Path
from typing import Any

from cluster import NODES, always, call, select

RATE = Decimal("0.999999999999")
TICK_S = 0.777
# The settings of failover.toml, `max_elapsed_per_seal`, and `probe_timeout_ms` in ticks.
SILENCE, CHECK, PULL, CAP, PROBE = 60, 16, 20, 8, 3
SHOWN = Path("shown.json")


def wait_for_pull(node: str) -> float:
    """Returns the time at which the node next has new rows."""
    tip = call(node, "/lease")["tip"]
    while call(node, "/lease")["tip"] == tip:
        time.sleep(0.05)
    return time.monotonic()


def watch() -> None:
    """Notes what the issuer shows last. The assertion is the cue for its power loss, anywhere between two rounds of pulls."""
    while (rows := call(NODES[0], "/audit")["rows"]) < 45:
        time.sleep((45 - rows) * TICK_S)

    # The loss comes after node-2's pull and before node-1's next one: _takeover.toml says why.
    round_began = wait_for_pull(NODES[1])
    waited = wait_for_pull(NODES[2]) - round_began
    time.sleep(random.uniform(0, (PULL - 2) * TICK_S - waited))

    shown = call(NODES[0], "/audit")
    SHOWN.write_text(json.dumps(shown))
    always(shown["rows"] >= 45, "the issuer has sealed 45 rows", audit=shown)


def agree() -> Any:
    """Waits until a new row is on every node, and returns the audit up to it."""
    window = max(call(node, "/lease")["tip"] for node in NODES) + 1
    for node in NODES:
        while call(node, "/audit")["digest_to"] < window:
            time.sleep(2)
    audit, *others = (call(node, f"/audit?window={window}") for node in NODES)
    always(all(other == audit for other in others), "all nodes have the same audit", audits=[audit, *others])
    always(audit["duplicates"] == 0 and audit["rows"] == audit["distinct_keys"], "no key counts twice", audit=audit)
    always(audit["rows_below_tip"] == 0, "no window is sealed below the tip", audit=audit)
    covered = audit["span"] - audit["under_issued"]
    always(Decimal(audit["supply"]) == covered * RATE, "the supply counts each window once", audit=audit)
    return audit


def stored(index: int, until: int) -> list[Any]:
    columns = '"window", from_window, elapsed, amount, epoch, issuer'
    rows = f'SELECT {columns} FROM "issuance {NODES[index]}".spine WHERE "window" <= {until} ORDER BY "window"'
    return select(f"db-{index}", "firedrill", f"SELECT to_json(found) FROM ({rows}) found")


def takeover() -> None:
    audit, shown = agree(), json.loads(SHOWN.read_text())
    roles = [call(node, "/lease")["role"] for node in NODES]
    always(roles == ["replica", "issuer", "replica"], "the successor is the only issuer", roles=roles)
    kept = call(NODES[0], f"/audit?window={shown['digest_to']}")
    always(kept == shown, "rows that were shown survive the power loss", shown=shown, kept=kept)

    rows, *others = (stored(index, audit["digest_to"]) for index in range(len(NODES)))
    always(all(other == rows for other in others), "all databases have the same rows")
    always(len(rows) == len({row["window"] for row in rows}) == audit["rows"], "no window is sealed twice", audit=audit)
    old = [row for row in rows if (row["issuer"], row["epoch"]) == (NODES[0], 0)]
    new = [row for row in rows if (row["issuer"], row["epoch"]) == (NODES[1], 1)]
    always(bool(old and new) and old + new == rows, "the lease moves once")
    last, first = old[-1], new[0]
    # One row may have been on its way to the disk.
    always(len(old) <= shown["rows"] + 1, "the old issuer seals nothing after its return", last=last, shown=shown)
    lag = last["window"] - first["from_window"]
    always(0 <= lag <= PULL + 1, "the successor resumes from the shared tip", last=last, first=first)
    silence = first["window"] - first["from_window"]
    always(SILENCE < silence <= SILENCE + CHECK + PULL + PROBE, "the takeover follows the silence", first=first)
    always(first["elapsed"] == CAP, "the takeover row covers the cap", first=first)
    issued, given_up = sum(row["elapsed"] for row in rows), first["window"] - last["window"] - CAP
    is_exact = issued + given_up == audit["span"] and sum(Decimal(row["amount"]) for row in rows) == issued * RATE
    always(is_exact and audit["under_issued"] == given_up, "only the gap above the cap is not issued", audit=audit)
    print(
        f"{len(old)} + {len(new)} rows, silence {silence} Z: {issued} Z of {audit['span']} issued, {given_up} given up"
    )


if __name__ == "__main__":
    # tests/live/containers/failover.toml calls `agree`.
    {"watch": watch, "agree": agree, "takeover": takeover}[sys.argv[1]]()
