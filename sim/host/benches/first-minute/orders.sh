#!/bin/sh
set -e
id=$(curl -sSf http://app:8000/orders --json '{"title": "Breakfast", "items": ["bread", "butter"]}' | sed 's/.*"id":\([0-9]*\).*/\1/')
curl -sSf "http://app:8000/orders/$id"
curl -sSf http://app:8000/orders
