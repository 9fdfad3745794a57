"""How the callers, the operator and the audit fail a drill."""

import json
import os
import sys
import time
import traceback
from collections.abc import Callable
from typing import NoReturn, TypeVar

# Faults end 30 s into a drill at the latest, and the slowest recovery that the manual allows takes 40 s.
PATIENCE_S = 90

T = TypeVar("T")


def fail(name: str, **details: object) -> NoReturn:
    """Fails the drill. The name says what should hold, and identifies the failure."""
    assertion = {"assert_type": "always", "must_hit": False, "message": name, "condition": False, "details": details}
    with open(f"{os.environ['ANTITHESIS_OUTPUT_DIR']}/sdk.jsonl", "a") as file:
        file.write(json.dumps({"antithesis_assert": assertion}, default=repr) + "\n")

    # `sys.exit` would end only the calling thread.
    print(f"not true: {name}", file=sys.stderr)
    os._exit(1)


def always(condition: object, name: str, **details: object) -> None:
    if not condition:
        fail(name, **details)


def wait_for(name: str, attempt: Callable[[], T | None], describe: Callable[[], object] = lambda: None) -> T:
    """Repeats an attempt until its result is neither `None` nor `False`. `describe` explains a timeout."""
    deadline = time.monotonic() + PATIENCE_S
    pause_s = 0.2

    while (result := attempt()) is None or result is False:
        if time.monotonic() > deadline:
            fail(name, waited_s=PATIENCE_S, state=describe())
        time.sleep(pause_s)
        pause_s = min(pause_s * 1.5, 2)
    return result


def guarded(work: Callable[[], object]) -> None:
    """Fails the drill on an exception. Among faults, the exit code of a procedure would not."""
    try:
        work()
    except Exception as error:  # noqa: BLE001
        traceback.print_exc()
        fail("the drill's own programs raise no exception", error=repr(error))
