#!/bin/sh
# A primary, its synchronous replica and pgbench on one machine: `commits.sh COUNT`. It waits for all, so that their time counts.
set -e
for bin in /usr/lib/postgresql/*/bin; do PATH=$bin:$PATH; done
export PATH PGHOST=127.0.0.1 PGPORT=54329 PGUSER=postgres
rm -rf primary replica
initdb -N -U postgres -A trust --no-locale primary
postgres -D primary -F -h 127.0.0.1 -k '' -c synchronous_standby_names='*' &
primary=$!
until pg_basebackup -D replica -N -R -c fast; do sleep 0.2; done
postgres -D replica -F -h 127.0.0.1 -p 54330 -k '' &
psql -c 'create table kv (k int primary key, v int)'
printf '\\set k random(1, 100)\ninsert into kv values (:k, 1) on conflict (k) do update set v = kv.v + 1;\n' >write.sql
pgbench -n -f write.sql -c 2 -t "$(($1 / 2))"
kill -INT "$primary" $! && wait
