#!/bin/sh
set -e

call() {
  curl --silent --show-error --fail --request "$1" "http://web:8000$2" ${3:+--json "$3"}
}

ward=/wards/$(call POST /wards '{"name": "Maternity"}' | tr -dc 0-9)
call POST "$ward/thanks"
call POST "$ward/guests"
call POST "$ward/leaves" '{"doctor": "ann"}'
call POST "$ward/returns" '{"doctor": "ann"}'
call POST "$ward/leaves" '{"doctor": "bob"}'
call POST "$ward/moves" '{"source": "east", "target": "west"}'
call POST "$ward/moves" '{"source": "west", "target": "east"}'
call PUT "$ward/beds" '{"count": 12}'
call GET "$ward/beds"
call GET "$ward"
