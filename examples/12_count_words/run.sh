#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# sh run.sh PROGRAM FILE [URL]: counts words with three workers. The one called
# "doomed" is killed before it stores its first result.
set -eu
file=${2:?usage: sh run.sh PROGRAM FILE [URL]}
folder=$(mktemp -d)
url=${3:-sqlite://$folder/locks.db}
pids=
trap 'kill $pids 2>/dev/null || :; wait; rm -rf "$folder"' EXIT
trap 'exit 130' INT TERM

# It goes first, so that it dies with the locks of its parts. 137 is SIGKILL.
"$1" "$file" "$folder" "$url" doomed || [ $? = 137 ]
for worker in one two; do
  "$1" "$file" "$folder" "$url" "$worker" &
  pids="$pids $!"
done
# A worker ends with 0 only once every part is counted.
counted=no
for pid in $pids; do if wait "$pid"; then counted=yes; fi; done
pids=
[ $counted = yes ]
echo 'although a worker was killed' >&2
export LC_ALL=C
awk '{ n[$2] += $1 } END { for (w in n) printf "%7.0f %s\n", n[w], w }' "$folder"/[0-9]* |
  sort -b -k 2
