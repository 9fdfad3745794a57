"""The PostgreSQL servers: a primary and its standby, each with a PgBouncer in front. They are as durable as by default, but small."""

import random
import signal
import socket
import time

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
"""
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


def create_primary(server: str) -> None:
    host = Host(server)
    host.run("initdb -D pgdata --no-sync --no-locale --encoding UTF8 --auth trust --wal-segsize 1 --username drill")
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
