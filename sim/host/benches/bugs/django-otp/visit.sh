#!/bin/sh
set -eu
base=http://web:8000
jar=$(mktemp)
get() { curl -fsS -b "$jar" -c "$jar" "$base$1"; echo; }
post() { curl -fsS -b "$jar" -c "$jar" -H "Content-Type: application/json" -H "Origin: $base" -d "$2" "$base$1"; echo; }

user='{"username": "alice", "password": "correct-horse-1"}'
post /signup "$user"
post /login "$user"
codes=$(post /backup-codes '{}')
get /account
post /logout '{}'
post /login "$user"
post /verify "$(echo "$codes" | jq -c '{otp_device: .device, otp_token: .codes[0]}')"
get /account
