#!/bin/sh
set -eu
base=http://web:8000
jar=$(mktemp)
get() { curl -fsS -b "$jar" -c "$jar" "$base$1"; echo; }
post() { curl -fsS -b "$jar" -c "$jar" -H "Content-Type: application/json" -H "Origin: $base" -d "$2" "$base$1"; echo; }

post /api/auth/sign-in/magic-link '{"email": "alice@example.com", "name": "Alice"}'
link=$(get "/mailbox?email=alice@example.com" | jq -r .url)
get "${link#"$base"}"
get /api/auth/get-session
post /api/auth/update-user '{"name": "Alice Liddell"}'
get /api/auth/get-session
get /api/auth/list-sessions
