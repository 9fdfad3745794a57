#!/bin/sh
# One visit, as a user would make it. firedrill records it once.
set -e

call() {
  curl --silent --show-error --fail --cookie cookies --cookie-jar cookies --request "$1" "http://web:8000$2" ${3:+--json "$3"}
}

call POST /users '{"name": "alice", "password": "correct horse"}'
call GET /me

keep=$(call POST /notes '{"title": "Buy milk", "tags": ["food", "urgent"]}' | tr -dc 0-9)
drop=$(call POST /notes '{"title": "Call Bob", "tags": ["phone"]}' | tr -dc 0-9)
call POST "/notes/$keep/likes"
call DELETE "/notes/$drop"

call GET /notes
call GET "/notes/$keep"
call GET /recent
