"""Backups, restores and SQL, for each kind of store."""

import json
from typing import Any, Protocol

import nodes
from deployment import Deployment
from hosts import Host, run_here

Row = dict[str, Any]


class Store(Protocol):
    def back_up(self, name: str) -> None:
        """Takes a backup while the nodes run."""

    def copy_of(self, name: str) -> str | None:
        """Loads a backup beside the store. Returns the name of its database, on PostgreSQL."""

    def restore(self, name: str) -> None:
        """Replaces the store with a backup. The nodes are stopped."""

    def select(self, query: str) -> list[Row]: ...

    def execute(self, statement: str) -> None:
        """The statement may run more than once."""


def store_of(deployment: Deployment) -> Store:
    return Postgres(deployment.servers[0], deployment.database) if deployment.database else Sqlite(deployment)


def forget_member(deployment: Deployment, node: str) -> None:
    """A retired node would count against the majority that activates a copy."""
    store = store_of(deployment)
    if store.select("SELECT 1 FROM pg_tables WHERE tablename = 'ledger_members'"):
        store.execute(f"DELETE FROM ledger_members WHERE node = '{node}'")


class Sqlite:
    FILE = "data/firedrill.db"
    COPY = "backups/copy.db"

    def __init__(self, deployment: Deployment) -> None:
        self.deployment = deployment
        self.host = Host(deployment.hosts[0])

    def back_up(self, name: str) -> None:
        backup = f"backups/{name}.db"
        if nodes.has_flag(self.deployment, self.host.name, "--backup"):
            write = nodes.command(self.deployment, self.host.name, f"--backup {backup}")
        else:
            write = f"sqlite3 -cmd '.timeout 5000' {self.FILE} \"VACUUM INTO '{backup}'\"; sync {backup} backups"
        self.host.run(f"rm -f {backup}*; {write}")

    def copy_of(self, name: str) -> None:
        self.host.run(f"rm -f {self.COPY}*; cp backups/{name}.db {self.COPY}; sync {self.COPY} backups")

    def restore(self, name: str) -> None:
        replaced = "find data -name 'firedrill.db*' ! -name '*.had-money' ! -name '*.position' -delete"
        self.host.run(
            f"rm -f data/restored.db; cp backups/{name}.db data/restored.db; sync data/restored.db;"
            f"{replaced}; sync data; mv data/restored.db {self.FILE}; sync data"
        )

    def select(self, query: str) -> list[Row]:
        rows: list[Row] = json.loads(self._run("-json", query) or "[]")
        return rows

    def execute(self, statement: str) -> None:
        self._run("", statement)

    def _run(self, options: str, sql: str) -> str:
        return self.host.run(f"sqlite3 -bail -cmd '.timeout 5000' {options} {self.FILE} <<'END'\n{sql};\nEND")


class Postgres:
    """The tools run on the operator's host, so dumps outlive a failover."""

    def __init__(self, server: str, database: str) -> None:
        self.server = server
        self.database = database

    def address(self, database: str) -> str:
        # Without keepalives, a client would wait for ever on a server that has lost power.
        keepalives = "keepalives_idle=2 keepalives_interval=2 keepalives_count=2 tcp_user_timeout=8000"
        return f"'host={self.server} user=drill dbname={database} connect_timeout=2 {keepalives}'"

    def psql(self, database: str, sql: str) -> str:
        return f"psql -qAt -v ON_ERROR_STOP=1 {self.address(database)} <<'END'\n{sql};\nEND\n"

    def create(self, database: str) -> str:
        drop = f"DROP DATABASE IF EXISTS {database} WITH (FORCE)"
        return self.psql("postgres", f"{drop}; CREATE DATABASE {database} STRATEGY file_copy")

    def load(self, name: str, database: str) -> None:
        print(f"operator: load the dump {name} into {database}")
        restore = f"pg_restore --single-transaction --no-owner --dbname {self.address(database)} {name}.dump"
        run_here(self.create(database) + restore)

    def back_up(self, name: str) -> None:
        print(f"operator: dump {self.database}")
        run_here(f"pg_dump --format=custom --compress=0 --file={name}.dump {self.address(self.database)}")

    def copy_of(self, name: str) -> str:
        self.load(name, "copy")
        return "copy"

    def restore(self, name: str) -> None:
        self.load(name, "restored")
        # A repetition does nothing once the rename has committed.
        run_here(
            self.psql(
                "postgres",
                "SELECT unnest(ARRAY["
                f"'DROP DATABASE IF EXISTS {self.database} WITH (FORCE)', "
                f"'ALTER DATABASE restored RENAME TO {self.database}'"
                "]) FROM pg_database WHERE datname = 'restored' \\gexec\nSELECT 1",
            )
        )

    def select(self, query: str) -> list[Row]:
        output = run_here(self.psql(self.database, f"SELECT coalesce(json_agg(found), '[]') FROM ({query}) found"))
        rows: list[Row] = json.loads(output)
        return rows

    def execute(self, statement: str) -> None:
        run_here(self.psql(self.database, statement))
