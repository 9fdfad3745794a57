#!/bin/sh
set -eu
base=http://web:8000
get() { curl -fsS -H "Authorization: Bearer $(echo "$tokens" | jq -r .access_token)" "$base$1"; echo; }
grant() { curl -fsS -d "client_id=mobile&$1" "$base/o/token/"; }

curl -fsS -H "Content-Type: application/json" -d '{"username": "alice", "password": "correct-horse"}' "$base/signup"
tokens=$(grant "grant_type=password&username=alice&password=correct-horse")
get /me
tokens=$(grant "grant_type=refresh_token&refresh_token=$(echo "$tokens" | jq -r .refresh_token)")
get /me
get /me/authorizations
