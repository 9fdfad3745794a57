#!/bin/sh
set -eu
base=http://web:8000
jar=$(mktemp)
get() { curl -fsS -b "$jar" -c "$jar" "$base$1"; echo; }

# Opens a form of the admin site, submits it, and prints where it redirects to.
submit() {
  page=$1; shift
  token=$(get "$page" | sed -n 's/.*name="csrfmiddlewaretoken" value="\([^"]*\)".*/\1/p' | head -1)
  curl -fsS -b "$jar" -c "$jar" -o /dev/null -w '%{redirect_url}' -d "csrfmiddlewaretoken=$token" "$@" "$base$page"
}
# The form has these values already.
dates=created_0=2027-01-06\&created_1=09:00:00\&modified_0=2027-01-06\&modified_1=09:00:00
submit /admin/login/ -d username=admin -d password=correct-horse-1 -d next=/admin/ >/dev/null
url=$(submit /admin/waffle/switch/add/ -d name=checkout -d note= -d "$dates" -d _continue=1)
change=${url#"$base"}
get /features/checkout
submit "$change" -d name=checkout -d active=on -d note= -d "$dates" -d _save=Save >/dev/null
get /admin/waffle/switch/ >/dev/null
get /features/checkout
