#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# sh summary_table_test.sh PROGRAM: the table of known times. A time is the
# median of the rounds, in CPU time unless the benchmark times itself.
set -eu

# run NAME NANOSECONDS: one round, whose real time is ten times as long.
run() {
  printf '{"run_type": "iteration", "run_name": "%s", ' "$1"
  printf '"cpu_time": %s, "real_time": %s0},' "$2" "$2"
}
size=nodes:1000/vnodes:160
runs=$(
  for ns in 90 10 40; do run "lower_bound/throughput/$size" $ns; done
  for ns in 6 4; do run "trivet/throughput/$size" $ns; done
  run "lower_bound/cold/$size/iterations:1/manual_time" 30
  run "trivet/cold/$size/iterations:1/manual_time" 2
)
echo "{\"context\": {}, \"benchmarks\": [${runs%,}]}" | "$1" /dev/stdin |
  tr -s ' ' |
  grep -F '| 1000 | 8.00x (40.0 / 5.00) | not measured | 15.0x (300 / 20.0) |'
echo '{' | "$1" /dev/stdin 2>&1 | grep '/dev/stdin has no results'
