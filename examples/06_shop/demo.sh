#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# sh demo.sh BUILD: runs the shop in the folder BUILD, kills it, and runs it again.
set -eu
cd "${1:?usage: sh demo.sh BUILD}"
rm -rf demo-data demo-output
mkfifo demo-output
trap 'rm -f demo-output' EXIT

cat <<'END'

A shop sells 20,000 orders. Each charges an account and takes from a stock, which a
hash ring places on three nodes. We kill the shop after a quarter and start it again.
Then its coordinator fails over and a node restarts. No order may be lost or sold twice.

$ ./shop --orders orders.csv --data demo-data
END
./shop --orders orders.csv --data demo-data >demo-output &
shop=$!
while IFS= read -r line; do
  printf '%s\n' "$line"
  case $line in
    *'orders decided')
      echo "\$ kill -9 $shop"
      kill -9 "$shop"
      break
      ;;
  esac
done <demo-output
status=0
wait "$shop" 2>/dev/null || status=$?
[ "$status" -eq 137 ] || exit 1

printf '\n%s\n' '$ ./shop --orders orders.csv --data demo-data    # all orders again'
./shop --orders orders.csv --data demo-data >demo-output &
shop=$!
grep --line-buffered -v -e '^  line ' -e 'lines skipped$' <demo-output
wait "$shop"
