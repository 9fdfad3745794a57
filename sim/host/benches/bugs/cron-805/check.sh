#!/bin/sh
# Records a visit, and gives the job more than two periods to publish it.
before=$(curl -fsS -m 5 web:8000) || exit 75
curl -fsS -m 5 -X POST web:8000 || exit 75
sleep 25
after=$(curl -fsS -m 5 web:8000) || exit 75

if [ "$after" = "$before" ]; then
  echo "the published count stays at $after"
  exit 75
fi
