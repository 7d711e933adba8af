#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# sh run.sh PROGRAM [URL]: kills one of three gateways under load, and adds one.
set -eu
iot=${1:?usage: sh run.sh PROGRAM [URL]}
folder=$(mktemp -d)/
url=${2:-sqlite://${folder}shards.db}
pids=
trap 'kill $pids 2>/dev/null || :; wait; rm -rf "$folder"' EXIT
trap 'exit 130' INT TERM
start() {
  "$iot" "$url" "$folder" "$@" &
  pids="$pids $!"
}

start a
start b && victim=$!
start c
mkfifo "$folder/report"
"$iot" "$url" "$folder" >"$folder/report" &
pids="$pids $!"
exec <"$folder/report"
read -r line
echo "$line"
echo "killing b, starting d"
kill -9 "$victim"
start d
read -r line
echo "$line"
