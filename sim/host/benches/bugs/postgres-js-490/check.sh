#!/bin/sh
# Records a visit, and compares the web server's views with the table.
curl -fsS -m 5 -X POST web:8000 || exit 75
sleep 1

stale=
compare() {
  served=$(curl -fsS -m 5 "web:8000/$1") || exit 75
  stored=$(psql -h db -U postgres -Atc "select $2 from visits") || exit 75
  [ "$served" = "$stored" ] || stale="$stale $1"
}
compare count 'count(*)'
compare latest 'max(id)'

if [ -n "$stale" ]; then
  echo "stale views:$stale."
  exit 75
fi
