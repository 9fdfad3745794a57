#!/bin/sh
# Places an order, and reads it back.
set -e

id=$(curl -sSf http://web:8000/orders --json '{"email": "ada@example.com", "amount": 1250}' | tr -dc 0-9)
curl -sSf http://web:8000/orders
curl -sSf "http://web:8000/orders/$id"
