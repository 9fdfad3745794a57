#!/bin/sh
# The usual stages of a database image: it drops root, prepares a new database on a private server, and then starts the real one.
set -eu
export PATH
PATH=$(echo /usr/lib/postgresql/*/bin):$PATH

if [ "$(id -u)" = 0 ]; then
  install -d -o postgres -m 700 "$PGDATA" /run/postgresql
  exec gosu postgres sh "$0"
fi

if [ ! -e "$PGDATA/PG_VERSION" ]; then
  initdb --auth trust --encoding UTF8 --no-sync >/dev/null
  echo 'host all all all trust' >>"$PGDATA/pg_hba.conf"
  pg_ctl start -o "-h ''"
  createdb "$DATABASE"
  pg_ctl stop
fi
exec postgres -h '*'
