#!/bin/sh
set -eu
base=http://web:8000
jar=$(mktemp)
get() { curl -fsS -b "$jar" -c "$jar" "$base$1"; echo; }
post() { curl -fsS -b "$jar" -c "$jar" -H "Content-Type: application/json" -H "Origin: $base" -d "$2" "$base$1"; echo; }

post /signup '{"username": "alice", "password": "correct-horse"}'
post /login '{"username": "alice", "password": "correct-horse"}'
get /me
post /preferences '{"theme": "dark"}'
get /me
post /logout '{}'
get /me
