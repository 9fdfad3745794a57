#!/bin/sh
set -eu
base=http://web:8000
jar=$(mktemp)
get() { curl -fsS -b "$jar" -c "$jar" "$base$1"; echo; }
post() { curl -fsS -b "$jar" -c "$jar" -H "Content-Type: application/json" -H "Origin: $base" -d "$2" "$base$1"; echo; }

root=$(post /categories '{"name": "Books"}' | jq .id)
child=$(post "/categories/$root/children" '{"name": "Novels"}' | jq .id)
post "/categories/$root/children" '{"name": "Poetry"}'
get /categories
get "/categories/$root"
get "/categories/$child"
