#!/bin/sh
if [ -e running ]; then
  echo 'ERROR: torn record at byte 4096'
  touch damaged
fi
touch running
sync
trap 'rm running; exit' TERM
sleep 1000 &
wait
