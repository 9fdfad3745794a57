"""Carries out one procedure: `perform.py NAME`. The drill files offer these names to the campaign."""

import sys
from collections.abc import Callable
from functools import partial

import books
import callers
import damage
import mistakes
import nodes
import operations
import servers
import topology
from assertions import guarded
from deployment import Deployment

PROCEDURES: dict[str, Callable[[Deployment], None]] = {
    "routine": operations.routine,
    "change-settings": operations.change_settings,
    "restore": operations.restore,
    "upgrade": operations.roll_back_and_upgrade,
    "store-secret": operations.replace_store_secret,
    "rotate": operations.rotate_credentials,
    "archive": operations.archive,
    "upkeep": servers.keep_up,
    "failover": topology.fail_over,
    "lossy-failover": topology.fail_over_with_loss,
    "move": topology.move_to_postgres,
    "rename": topology.rename_nodes,
    "new-node": topology.add_and_remove_node,
    "node-out": topology.take_node_out,
    "list-by-hand": topology.place_scopes_by_hand,
    "copy-url": mistakes.roll_out_copy,
    "new-node-on-copy": mistakes.start_stranger,
    "missing-volume": mistakes.lose_volume,
    "misplaced-file": mistakes.misplace_file,
    "wrong-setting": mistakes.start_with_wrong_setting,
    "not-stopped": mistakes.forget_to_stop,
    "locked-account": mistakes.leave_transaction_open,
    "read-only": mistakes.point_at_standby,
    "wrong-clock": mistakes.set_wrong_clock,
    "damaged-balance": partial(damage.recover_from_damage, table="accounts"),
    "damaged-statement": partial(damage.recover_from_damage, table="lines"),
    "damaged-posting": partial(damage.recover_from_damage, table="postings"),
    "damaged-journal": partial(damage.recover_from_damage, table="movements"),
    "damaged-issuance": damage.recover_issuance_row,
}
SEAMLESS = {"routine", "rotate", "not-stopped"}


def main() -> None:
    name = sys.argv[1]
    began_at = books.now()
    callers.BUSY.touch()
    books.record(books.Procedure(name, name in SEAMLESS, began_at))

    servers.draw_settings()
    PROCEDURES[name](Deployment.load())
    nodes.await_service(Deployment.load())

    books.record(books.Procedure(name, name in SEAMLESS, began_at, books.now()))
    callers.BUSY.unlink()


if __name__ == "__main__":
    guarded(main)
