#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Measures transactions a second beside release 0.1.0, in interleaved rounds.
# Run it with: sh cmake/dev.sh bench --txn
set -eu
to=$PWD/build/txn-bench
rounds=9
mkdir -p "$to/0.1.0"
[ -d "$to/0.1.0/src" ] || git archive 99f5c45 | tar -x -C "$to/0.1.0"

# build NAME SOURCE
build() {
  cmake -S bench/txn -B "$to/$1" -G Ninja -DCMAKE_BUILD_TYPE=Release \
    -DTRIVET_SOURCE="$2" >"$to/$1.log"
  cmake --build "$to/$1" -j "${JOBS:-2}" >&2
}
build old "$to/0.1.0"
build new "$PWD"

# run CORES BUILD MODE IN_FLIGHT TRANSACTIONS
run() {
  rm -rf "$to/data"
  mkdir "$to/data"
  allowed=$(taskset -cp $$ | sed 's/.*: //' | tr , '\n' |
    awk -F- '{ for (i = $1; i <= $NF; i++) print i }' | head -n "$1" | paste -sd,)
  taskset -c "$allowed" "$to/$2/txn_throughput" "$3" "$4" "$5" "$to/data"
}

# median AWK-EXPRESSION
median() {
  awk "{ print $1 }" "$to/rounds" | sort -g | sed -n "$(((rounds + 1) / 2))p"
}

# row CASE BASELINE GOAL 'BASELINE'S ARGUMENTS' 'OURS' [COLUMN]
# shellcheck disable=SC2086
row() {
  for _ in $(seq $rounds); do
    theirs=$(run $4)
    ours=$(run $5)
    echo "$theirs $ours"
  done >"$to/rounds"
  a="\$${6:-1}" b="\$$((${6:-1} + 2))"
  printf '| %s | %s | %s | %s | %.2f | %s |\n' "$1" "$2" "$(median "$a")" \
    "$(median "$b")" "$(median "$b / $a")" "$3"
}

export LC_ALL=C
echo '| case | baseline | baseline | trivet | ratio | goal |'
echo '|---|---|---|---|---|---|'
row 'no disk, 256 in flight' 0.1.0 '>= 5' \
  '2 old memory 256 15000' '2 new memory 256 80000'
row 'the same on 1 core' 0.1.0 '>= 3' \
  '1 old memory 256 15000' '1 new memory 256 60000'
row 'file logs, 32 in flight' 0.1.0 '>= 2' \
  '2 old file 32 7000' '2 new file 32 14000'
row 'file logs, 1 in flight' 'three bare syncs' '>= 0.7' \
  '2 new syncs 1 700' '2 new file 1 700'
row 'heap in kB after 200,000' 'after 20,000' 'about 1' \
  '2 new memory 256 20000' '2 new memory 256 200000' 2
if [ -d "$to/new/trivet/src/adapters/grpc" ]; then
  row 'gRPC, no disk, 256 in flight' 'in process' '' \
    '2 new memory 256 40000' '2 new grpc 256 40000'
  row 'gRPC, no disk, 1 in flight' 'in process' '' \
    '2 new memory 1 5000' '2 new grpc 1 1000'
fi
