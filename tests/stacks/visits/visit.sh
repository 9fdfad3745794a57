#!/bin/sh
set -e

call() {
  curl --silent --show-error --fail --header "Authorization: Bearer ${token:-none}" --request "$1" "http://web:8000$2" \
    ${3:+--json "$3"} ${4:+--header "$4"}
}

token=$(call POST /customers '{"name": "Marta"}' | cut -d '"' -f 4)
call POST /credits '{"amount": 30}' 'Idempotency-Key: 6f1c0c52-7d0e-4a39-9d55-0b1f3e8a2c47'
order=$(call POST /orders '{"label": "Sunday rye", "loaves": 2}' | tr -dc 0-9)
call POST "/orders/$order/tips" '{"amount": 3}'
call GET /me
call GET /orders
call GET /shelf
