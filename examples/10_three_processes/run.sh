#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# sh run.sh BUILD AMOUNT...: runs the processes in a temporary folder. After the
# first amount it kills east, and sends all amounts, also that one again.
set -eu
build=${1:?usage: sh run.sh BUILD AMOUNT...}
shift
folder=$(mktemp -d)
trap 'exec 3>&-; wait; rm -rf "$folder"' EXIT

# The accounts read this pipe, and so stop when the script closes it.
mkfifo "$folder/alive"
"$build/account" "$folder" create west <"$folder/alive" &
"$build/account" "$folder" create east <"$folder/alive" &
east=$!
exec 3>"$folder/alive"
echo "request-1 ${1:?name an amount}" | "$build/bank" "$folder" create 3>&-

"$build/account" "$folder" standby east <"$folder/alive" 3>&- &
kill -9 "$east"
wait "$east" 2>/dev/null || echo "east is killed, and its standby takes over"
printf '%s\n' "$@" | awk '{ print "request-" NR, $0 }' |
  "$build/bank" "$folder" open 3>&-
