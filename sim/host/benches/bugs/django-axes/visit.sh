#!/bin/sh
set -eu
base=http://web:8000
jar=$(mktemp)
get() { curl -fsS -b "$jar" -c "$jar" "$base$1"; echo; }
post() { curl -fsS -b "$jar" -c "$jar" -H "Content-Type: application/json" -H "Origin: $base" -d "$2" "$base$1"; echo; }

mistype() { curl -sS -H "Content-Type: application/json" -d "{\"username\": \"alice\", \"password\": \"$1\"}" "$base/login"; echo; }
user='{"username": "alice", "password": "correct-horse-1"}'
post /signup "$user"
post /login "$user"
get /account
post /logout '{}'
mistype correct-hrose-1
mistype Correct-horse-1
post /login "$user"
get /account
