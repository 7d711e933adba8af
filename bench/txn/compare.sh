#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Measures transactions a second, alone or beside a baseline in alternating
# rounds. Run it with: sh cmake/dev.sh bench --txn
#
# The rows of PostgreSQL need its programs: in PG_BIN, from Debian's package, or
# as `dev.sh stage fetch_servers` has unpacked them.
set -eu
for bin in /usr/lib/postgresql/*/bin "$PWD"/build/servers/usr/lib/postgresql/*/bin; do
  [ ! -x "$bin/initdb" ] || export PG_BIN="${PG_BIN:-$bin}"
done
to=$PWD/build/txn-bench
rounds=9
mkdir -p "$to"
if [ $# -eq 0 ]; then
  cmake -S bench/txn -B "$to" -G Ninja -DCMAKE_BUILD_TYPE=Release \
    -DCMAKE_UNITY_BUILD=ON >"$to/cmake.log"
  cmake --build "$to" -j "${JOBS:-2}" >&2
  # Runs this script again, with the URL of a temporary server as its argument.
  if [ -x "$to/postgres_branches" ] && [ -n "${PG_BIN:-}" ]; then
    sh examples/09_two_databases/with_servers.sh sh "$0" >"$to/table"
    exec grep '^|' "$to/table"
  fi
fi
url=${1:-}

# run CORES MODE IN_FLIGHT TRANSACTIONS [ENDING]
run() {
  rm -rf "$to/data"
  mkdir "$to/data"
  allowed=$(taskset -cp $$ | sed 's/.*: //' | tr , '\n' |
    awk -F- '{ for (i = $1; i <= $NF; i++) print i }' | head -n "$1" | paste -sd,)
  case $2 in
    round-trips) set -- grpc_round_trip "$4" ;;
    libpq* | plain | keyed) set -- postgres_branches "$2" "$3" "$4" "$url" ;;
    *) set -- txn_throughput "$2" "$3" "$4" "$to/data" "${5:-decided}" ;;
  esac
  PATH=$to:$PATH taskset -c "$allowed" "$@"
}

# median COLUMN
median() {
  cut -d ' ' -f "$1" "$to/rounds" | sort -g | sed -n "$(((rounds + 1) / 2))p"
}

# row CASE 'ARGUMENTS' [BASELINE 'ITS ARGUMENTS' [COLUMN]]: the ratio is that of
# the two printed medians. Column 1 is the rate, and 2 the heap.
# shellcheck disable=SC2086
row() {
  for _ in $(seq $rounds); do
    theirs=${4:+$(run $4)}
    ours=$(run $2)
    echo "$ours $theirs"
  done >"$to/rounds"
  ours=$(median "${5:-1}")
  theirs=$(median $((${5:-1} + 2)))
  ratio=${4:+$(awk "BEGIN { printf \"%.2f\", $ours / $theirs }")}
  echo "| $1 | $ours | ${3:-} | $theirs | $ratio |"
}

export LC_ALL=C
echo '| case | trivet | baseline | its figure | ratio |'
echo '|---|---|---|---|---|'
row 'no disk, 256 in flight' '2 memory 256 80000'
row 'the same on 1 core' '1 memory 256 60000'
row 'file logs, 32 in flight' '2 file 32 14000'
row 'file logs, 1 in flight' '2 file 1 700' 'three bare syncs' '2 syncs 1 700'
row "\`await_apply\`, file logs, 32 in flight" '2 file 32 14000 applied' \
  'without it' '2 file 32 14000'
row "\`await_apply\`, file logs, 1 in flight" '2 file 1 700 applied' \
  'without it' '2 file 1 700'
if run 2 sqlite 1 1 >/dev/null; then
  for load in '32 6000' '1 400'; do
    row "\`await_apply\`, SQLite, ${load% *} in flight" "2 sqlite $load applied" \
      'without it' "2 sqlite $load"
    row "refusals, SQLite, ${load% *} in flight" "2 sqlite $load refused" \
      "commits without \`await_apply\`" "2 sqlite $load"
  done
else
  echo 'SQLite is not installed, so its rows are left out' >&2
fi
row 'heap in kB after 200,000' '2 memory 256 200000' \
  'after 20,000' '2 memory 256 20000' 2
if [ -x "$to/grpc_round_trip" ]; then
  row 'gRPC, no disk, 256 in flight' '2 grpc 256 40000' \
    'in process' '2 memory 256 40000'
  row 'gRPC, no disk, 1 in flight' '2 grpc 1 2000' \
    'bare round trips' '2 round-trips 1 5000'
else
  echo 'gRPC is not installed, so its rows are left out' >&2
fi
if [ -n "$url" ]; then
  for clients in 1 8; do
    row "\`PostgresResource\`, $clients at a time" "2 plain $clients 800" \
      'bare libpq' "2 libpq $clients 800"
    row 'the same with keys' "2 keyed $clients 800" \
      'libpq with the same writes' "2 libpq-keyed $clients 800"
  done
else
  echo 'PostgreSQL is not installed, so its rows are left out; or set PG_BIN' >&2
fi
