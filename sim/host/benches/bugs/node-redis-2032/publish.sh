#!/bin/sh
# Publishes two prices a second until the drill is over.
price=0
until [ -e /run/drill-over ]; do
  price=$((price + 1))
  timeout 2 redis-cli -h redis publish prices "$price" >/dev/null
  sleep 0.5
done
