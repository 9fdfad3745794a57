#!/bin/sh
# An operator's commands, after docs/cluster/operate.md.
set -eu

case $1 in
back-up)
  pg_dump --format=custom --file=new.dump firedrill
  mv new.dump firedrill.dump
  ;;
restore)
  createdb --template=template0 --owner=drill firedrill_restored
  pg_restore --single-transaction --no-owner --no-acl --role=drill --dbname=firedrill_restored firedrill.dump
  ;;
swap)
  psql -q postgres -c 'ALTER DATABASE firedrill RENAME TO firedrill_replaced;
    ALTER DATABASE firedrill_restored RENAME TO firedrill'
  ;;
accept-loss)
  # 0.1.1 serves any database, and lacks the flag.
  ! ./firedrilld --help | grep -q -e --accept-loss || ./firedrilld --config firedrill.toml --accept-loss
  ;;
confirm-clock)
  status=$(curl -sS -o /dev/null -w '%{http_code}' -X POST -H 'Host: localhost' -H "Authorization: Bearer $TOKEN" \
    node-0:3000/netting/confirm-clock)
  # 0.1.1 believes any clock, and lacks the route.
  [ "$status" = 200 ] || [ "$status" = 404 ]
  ;;
compress)
  for file in archive/*.jsonl; do
    [ ! -e "$file" ] || gzip --verbose --synchronous "$file"
  done
  ;;
collect)
  # Hosts share no files, so the lines reach the callers through a table outside of the ledger.
  for file in archive/*; do
    [ -e "$file" ] || continue
    gzip -dcf "$file" | ./firedrilld --check-archive /dev/stdin
    gzip -dcf "$file" | psql -q postgres -c 'COPY collected FROM STDIN'
  done
  ;;
*) exit 2 ;;
esac
