#!/bin/sh
set -eu
base=http://web:8000
jar=$(mktemp)
get() { curl -fsS -b "$jar" -c "$jar" "$base$1"; echo; }
post() { curl -fsS -b "$jar" -c "$jar" -H "Content-Type: application/json" -H "Origin: $base" -d "$2" "$base$1"; echo; }

id=$(post /shelves '{"name": "Holiday"}' | jq .id)
get "/shelves/$id"
post "/shelves/$id/books" '{"title": "Middlemarch"}'
get "/shelves/$id"
post "/shelves/$id/books" '{"title": "Persuasion"}'
get "/shelves/$id"
get /shelves
