#!/bin/sh
# Checks that the given command prints every line of accepted.txt.
"$@" >done.txt || exit 75

if [ ! -s accepted.txt ]; then
  echo "no job was accepted"
  exit 1
fi

missing=$(grep -vxFf done.txt accepted.txt | xargs)
if [ -n "$missing" ]; then
  echo "jobs that have not run: $missing"
  exit 75
fi
