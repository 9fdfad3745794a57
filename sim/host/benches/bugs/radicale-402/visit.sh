#!/bin/sh
set -eu
base=http://web:8000
calendar=$base/alice/b1946ac9-2f3e-4c8d-a5b7-6d0e4f1c9a28
dav() { curl -fsS -u alice:correct-horse "$@"; echo; }
event() {
  printf '%s\r\n' BEGIN:VCALENDAR VERSION:2.0 PRODID:-//Example//Visit//EN BEGIN:VEVENT "UID:$1" DTSTAMP:20240101T080000Z \
    "DTSTART:$2" DURATION:PT1H "SUMMARY:$3" END:VEVENT END:VCALENDAR |
    dav -X PUT -H "Content-Type: text/calendar" -H "If-None-Match: *" --data-binary @- "$calendar/$1.ics"
}
planning=7c9e6679-7425-40de-944b-e07fc1f90ae7
review=3f2b8c1a-5d4e-4a6f-9b7c-2e1d0a9f8b63

dav -X MKCALENDAR -H "Content-Type: application/xml" "$calendar/" -d '<?xml version="1.0"?>
<C:mkcalendar xmlns:D="DAV:" xmlns:C="urn:ietf:params:xml:ns:caldav">
<D:set><D:prop><D:displayname>Work</D:displayname></D:prop></D:set></C:mkcalendar>'
event "$planning" 20240304T090000Z Planning
event "$review" 20240305T140000Z Review
dav "$calendar/$planning.ics"
dav "$calendar/$review.ics"
dav "$calendar/"
