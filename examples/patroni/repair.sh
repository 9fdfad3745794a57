#!/bin/sh
# Removes the files that a power loss can leave behind, and that keep PostgreSQL from starting.

# An interrupted pg_rewind or pg_basebackup cannot be resumed. Without a data directory, Patroni clones the leader again.
if [ -e copying ]; then
  echo "removing a data directory that was being copied"
  rm -rf data && sync . && rm copying && sync .
fi

# A lock file without a process id is empty, or filled with zeros.
for lock in data/postmaster.pid /tmp/.s.PGSQL.5432.lock; do
  grep -qas '^-\?[0-9]' "$lock" || rm -f "$lock"
done

# The first WAL segment of a timeline repeats that of its parent up to the switch point. If a standby's copy still has zeros there, it holds
# nothing newer, and PostgreSQL streams it again once it is gone. See ../defects/postgresql-timeline-switch.toml.
[ -e data/standby.signal ] || exit 0
cd data/pg_wal || exit
segment_size=1048576

for history in *.history; do
  [ -e "$history" ] || continue
  parent=$(tail -n 1 "$history" | cut -f 1)
  switch_point=$(tail -n 1 "$history" | cut -f 2)
  position=$((0x${switch_point#*/}))

  segment=$(printf %08X%08X "0x${switch_point%/*}" $((position / segment_size)))
  old=$(printf %08X "$parent")$segment
  new=${history%.history}$segment

  differing_bytes=$(cmp -l -n $((position % segment_size)) "$old" "$new" 2>/dev/null | awk '{ print $3 }' | sort -u)
  [ "$differing_bytes" != 0 ] || rm -v "$new"
done
