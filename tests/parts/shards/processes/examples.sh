#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# sh examples.sh PROGRAMS [URL]: runs both examples as their READMEs say.
set -eu
export LC_ALL=C
programs=$1
shift
to=$(mktemp -d)
trap 'rm -rf "$to"' EXIT

sh examples/11_iot_gateways/run.sh "$programs/iot" "$@" >"$to/iot"
grep '^gateways\|^killing' examples/11_iot_gateways/README.md | diff - "$to/iot"

# A gateway that cannot read a shard stops, instead of serving it as empty.
for shard in $(seq 0 31); do mkdir -p "$to/g/a.disk/$shard"; done
"$programs/iot" "sqlite://$to/g/db" "$to/g/" create
timeout 60 "$programs/iot" "sqlite://$to/g/db" "$to/g/" a a 2>"$to/error" || :
grep -q "cannot read $to/g/a" "$to/error"

count() { sh examples/12_count_words/run.sh "$programs/count_words" "$@"; }
# A word that spans several parts, and no final line end.
{ cat LICENSE && printf 'gr\303\274n\t%0900d' 7; } >"$to/clean"
{ printf '\357\273\277' && sed '$!s/$/\r/' "$to/clean"; } >"$to/with BOM"
count "$to/with BOM" "$@" >"$to/counts"
tr -s '[:space:]' '\n' <"$to/clean" | grep -a . | sort | uniq -c | diff - "$to/counts"
printf '\377\376a\0' >"$to/wide"
count "$to/wide" "$@" 2>&1 | grep UTF-16 >/dev/null
echo passed
