#!/bin/sh
# A small PostgreSQL in ./data, as durable as by default: `create`, then `start`.
set -eu

case $1 in
create)
  initdb -D data --no-sync --no-locale --encoding UTF8 --auth trust --wal-segsize 1 >/dev/null
  echo 'host all all all trust' >>data/pg_hba.conf
  cat >>data/postgresql.conf <<END
listen_addresses = '0.0.0.0'
unix_socket_directories = ''
shared_buffers = 4MB
recovery_init_sync_method = syncfs
log_checkpoints = off
autovacuum = off
# Left to the supervisor, which pauses: on a full disk, PostgreSQL would crash and recover in a tight loop.
restart_after_crash = off
END
  echo 'CREATE DATABASE firedrill STRATEGY file_copy' | postgres --single -F -D data postgres >/dev/null
  ;;
start)
  # A power loss can leave an empty pid file, on which PostgreSQL does not start.
  rm -f data/postmaster.pid
  postgres -D data &
  # A fast shutdown, as its packages do. After SIGTERM it would refuse new sessions, and wait for ever for those in a pool.
  trap 'kill -INT $!; wait $!; exit' TERM
  wait $!
  ;;
*) exit 2 ;;
esac
