#!/bin/sh
set -eu
base=http://web:8000
jar=$(mktemp)
get() { curl -fsS -b "$jar" -c "$jar" "$base$1"; echo; }
post() { curl -fsS -b "$jar" -c "$jar" -H "Content-Type: application/json" -H "Origin: $base" -d "$2" "$base$1"; echo; }

id=$(post /teams '{"name": "Rowing club"}' | jq -r .id)
get "/teams/$id"
post "/teams/$id/invitations" '{"email": "bob@example.com"}'
post "/teams/$id/invitations" '{"email": "carol@example.com"}'
post "/teams/$id/invitations" '{"email": "dave@example.com"}'
get "/teams/$id/invitations"
