"""The PostgreSQL servers: a primary and its standby, each with a PgBouncer in front. They are as durable as by default, but small."""

import fcntl
import random
import signal
import socket
import time
from pathlib import Path

from assertions import wait_for
from deployment import PRIMARY, Deployment
from hosts import Host, run_here
from stores import Postgres

UNIT = "postgres"
SETTINGS = """
listen_addresses = '0.0.0.0'
unix_socket_directories = ''
shared_buffers = 4MB
wal_keep_size = 64MB
wal_retrieve_retry_interval = 1s
wal_receiver_timeout = 5s
wal_sender_timeout = 5s
recovery_init_sync_method = syncfs
log_checkpoints = off
autovacuum = off
# Left to the supervisor, which pauses: on a full disk, PostgreSQL would crash and recover in a tight loop.
restart_after_crash = off
include_if_exists = '../drawn.conf'
include_if_exists = '../previous-release.conf'
"""
# Each drill draws one line of each group. With none of them has the operator asked for payments in the log.
DRAWN_SETTINGS = [
    ["", "array_nulls = off"],
    ["", "standard_conforming_strings = off"],
    ["", "default_transaction_isolation = 'repeatable read'", "default_transaction_isolation = serializable"],
    ["", "plan_cache_mode = force_generic_plan", "plan_cache_mode = force_custom_plan"],
    ["", "client_min_messages = error"],
    ["", "transform_null_equals = on"],
    ["", "exit_on_error = on"],
    ["", "log_parameter_max_length_on_error = -1"],
    ["", "bytea_output = escape"],
    ["", "DateStyle = 'German, DMY'"],
    ["", "TimeZone = 'Pacific/Chatham'"],
    ["", "log_min_duration_statement = 100ms\nlog_parameter_max_length = 0\nlog_lock_waits = on"],
]
# While a release before 0.2.0 runs, these hide its known defects.
PREVIOUS_RELEASE_SETTINGS = """
log_min_messages = panic
array_nulls = on
exit_on_error = off
"""
# It exists once this drill has drawn its settings.
DRAWN = Path("drawn")
# As docs/cluster/operate.md asks for.
PGBOUNCER = """
[databases]
* = host=127.0.0.1
[pgbouncer]
listen_addr = 0.0.0.0
listen_port = 6432
unix_socket_dir =
auth_type = trust
auth_file = users.txt
server_login_retry = 1
tcp_keepidle = 5
tcp_keepintvl = 2
tcp_keepcnt = 3
tcp_user_timeout = 10000
log_connections = 0
log_disconnections = 0
"""


def start(server: str) -> None:
    # A power loss can leave an empty pid file, on which PostgreSQL does not start. SIGINT is its fast shutdown.
    Host(server).start(UNIT, "rm -f pgdata/postmaster.pid; exec postgres -D pgdata", signal.SIGINT)


def reload_with(deployment: Deployment, file: str, settings: str) -> None:
    for server in deployment.servers:
        Host(server).write({file: settings})
        # A server that is down reads the file at its start.
        Host(server).try_to_run("pg_ctl -D pgdata reload")


def draw_settings() -> None:
    """Gives the servers the settings of this drill, once the ledger is on them. A thousand seeds share a set-up, so that cannot do it."""
    # A supervisor takes the requests of one operator at a time, so procedures wait here.
    with Path("drawing.lock").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        deployment = Deployment.load()
        if DRAWN.exists() or not deployment.database:
            return

        lines = [line for line in map(random.choice, DRAWN_SETTINGS) if line]
        print(f"operator: PostgreSQL has {deployment.encoding} and {lines}")
        reload_with(deployment, "drawn.conf", "\n".join(lines) + "\n")

        if random.random() < 0.5:
            print("operator: publish all tables")
            publish = "DROP PUBLICATION IF EXISTS everything; CREATE PUBLICATION everything FOR ALL TABLES"
            Postgres(deployment.servers[0], deployment.database).execute(publish)
        DRAWN.touch()


def keep_up(deployment: Deployment) -> None:
    """Routine maintenance of the database under running nodes. It loses nothing, so no node may need the operator afterwards."""
    assert deployment.database
    store = Postgres(deployment.servers[0], deployment.database)
    statement = random.choice(
        ["VACUUM (FULL, FREEZE)", "VACUUM (FREEZE, ANALYZE)", "REINDEX SCHEMA public", None, None]
    )
    print(f"operator: {statement or 'pg_repack'}")
    if statement:
        store.execute(statement)
        return

    # pg_repack cannot update its own working tables while all tables are published.
    store.execute("DROP PUBLICATION IF EXISTS everything")

    # Dropping the extension also removes what an interrupted run has left.
    drop = "DROP EXTENSION IF EXISTS pg_repack CASCADE"
    create = store.psql(deployment.database, f"{drop}; CREATE EXTENSION pg_repack")
    # It takes no connection string, and so no keepalives. The timeout ends its wait for a server that has lost power.
    address = f"--host {store.server} --username drill --dbname {store.database}"
    run_here(f"{create}timeout 60 pg_repack --elevel WARNING --schema public {address}")
    store.execute(drop)


def crash(server: str) -> None:
    """Stops it without a checkpoint, and without waiting for its standby."""
    Host(server).stop(UNIT, signal.SIGQUIT)


def restart_after_crash(server: str) -> None:
    crash(server)
    start(server)


def end_waits_for_standby(server: str) -> None:
    """Does for a few seconds what an operator's job against slow statements would do."""
    end = random.choice(["pg_cancel_backend", "pg_cancel_backend", "pg_terminate_backend"])
    for _ in range(8):
        administer(server, f"SELECT {end}(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
        time.sleep(0.4)


def administer(server: str, sql: str) -> str:
    return run_here(Postgres(server, "postgres").psql("postgres", sql)).strip()


def create_primary(server: str, encoding: str) -> None:
    host = Host(server)
    options = f"--no-sync --no-locale --encoding {encoding} --auth trust --wal-segsize 1 --username drill"
    host.run(f"initdb -D pgdata {options}")
    rules = "host all all all trust\nhost replication all all trust\n"
    host.write({"pgdata/postgresql.conf": SETTINGS, "pgdata/pg_hba.conf": rules})

    start(server)
    run_here(Postgres(server, "postgres").create("firedrill"))


def start_pgbouncer(server: str) -> None:
    Host(server).write({"pgbouncer.ini": PGBOUNCER, "users.txt": '"drill" ""'})
    Host(server).start("pgbouncer", "exec pgbouncer pgbouncer.ini")


def create_standby(server: str, primary: str) -> None:
    """Ends with the standby synchronous."""
    source = Postgres(primary, "postgres").address("postgres")
    copy = f"pg_basebackup -D pgdata --no-sync --no-manifest --checkpoint fast --write-recovery-conf --dbname {source}"
    # One sync of the file system, where pg_basebackup would take 20 s to sync each file.
    Host(server).run(f"rm -rf pgdata; {copy}; sync --file-system pgdata")
    start(server)

    set_synchronous(primary, True)
    query = "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'sync'"
    wait_for("the standby catches up", lambda: administer(primary, query) == "1")


def set_synchronous(primary: str, is_synchronous: bool) -> None:
    names = "*" if is_synchronous else ""
    administer(primary, f"ALTER SYSTEM SET synchronous_standby_names = '{names}'; SELECT pg_reload_conf()")


def promote(server: str) -> None:
    promotion = "SELECT CASE WHEN pg_is_in_recovery() THEN pg_promote() ELSE true END"
    wait_for("the standby is promoted", lambda: administer(server, promotion) == "t")


def point_nodes_at(deployment: Deployment, server: str) -> None:
    """Changes the address of the primary's name. Open connections stay where they are."""
    print(f"operator: the name of the primary now points at {server}")
    for host in [*deployment.hosts, *["spare"] * deployment.is_cluster]:
        Host(host).configure(hosts=f"127.0.0.1 localhost\n{socket.gethostbyname(server)} {PRIMARY}\n")
