#!/bin/sh
set -eu
base=http://web:8000
jar=$(mktemp)
get() { curl -fsS -b "$jar" -c "$jar" "$base$1"; echo; }
post() { curl -fsS -b "$jar" -c "$jar" -H "Content-Type: application/json" -H "Origin: $base" -d "$2" "$base$1"; echo; }

product=$(get /products | jq '.products[0].id')
basket=$(post /baskets '{}' | jq .id)
post "/baskets/$basket/lines" "{\"product_id\": $product, \"quantity\": 2}"
get "/baskets/$basket"
order=$(post "/baskets/$basket/checkout" '{"email": "alice@example.com"}' | jq -r .number)
get "/orders/$order"
get "/products/$product"
