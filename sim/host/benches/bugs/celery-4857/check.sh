#!/bin/sh
# Checks that the reporter receives another result within ten seconds.
before=$(curl -fsS -m 5 reporter:8000) || exit 75
sleep 10
after=$(curl -fsS -m 5 reporter:8000) || exit 75

if [ "$before" = "$after" ]; then
  echo "no new result after report $after"
  exit 75
fi
