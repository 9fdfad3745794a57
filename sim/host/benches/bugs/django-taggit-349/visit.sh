#!/bin/sh
set -eu
base=http://web:8000
jar=$(mktemp)
get() { curl -fsS -b "$jar" -c "$jar" "$base$1"; echo; }
post() { curl -fsS -b "$jar" -c "$jar" -H "Content-Type: application/json" -H "Origin: $base" -d "$2" "$base$1"; echo; }

id=$(post /articles '{"title": "Sourdough"}' | jq .id)
post "/articles/$id/tags" '{"name": "baking"}'
post "/articles/$id/tags" '{"name": "weekend"}'
get /articles
get "/articles/$id"
get "/articles?tag=baking"
