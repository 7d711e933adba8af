#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
#   sh tests/packaging/plain_cmake.sh [CMAKE-ARGUMENT...]
#
# Checks what `cmake -B build` plans, with and without options and packages.
# `check debian` also builds and tests it.
set -eu
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT

fail() {
  cat "$build/log"
  echo "$*"
  exit 1
}

# configure [CMAKE-ARGUMENT...]: forgets the options of the last call.
configure() {
  cmake -S . -B "$build" -U 'TRIVET_*' -U 'CMAKE_DISABLE_*' "$@" >"$build/log" 2>&1
}
says() { tr -s ' \n' ' ' <"$build/log" | grep -qF -- "$1" || fail "does not say: $1"; }
has_test() { ctest --test-dir "$build" -N | grep -q ": $1\$"; }
without=-DCMAKE_DISABLE_FIND_PACKAGE

unset CMAKE_GENERATOR CMAKE_EXPORT_COMPILE_COMMANDS
configure "$@" || fail "cannot configure"
! grep 'Could NOT find' "$build/log" || fail "alarms the user"
has_test lock_test || fail "lacks the quick tests"
ctest --test-dir "$build" -N -LE quick | grep -q 'Total Tests: 0' ||
  fail "has more than the quick tests"
steps=$(find "$build" -name DependInfo.cmake -exec cat {} + | grep -c '\.o" "gcc"')
[ "$steps" -le 150 ] || fail "has $steps compile steps"

configure "${without}_GTest=ON" "${without}_benchmark=ON" "${without}_CLI11=ON" \
  -DTRIVET_WITH_GRPC=FALSE -DTRIVET_WITH_ETCD=0 || fail "needs optional packages"
says 'leaving out the tests: install GoogleTest'
says "leaving out the ring's benchmarks: install Google Benchmark"
says 'leaving out the tool: install CLI11'
says 'not grpc: configure trivet with -DTRIVET_WITH_GRPC=ON'

# refused MESSAGE CMAKE-ARGUMENT...
refused() {
  message=$1
  shift
  ! configure "$@" || fail "accepts $*"
  says "$message"
}
refused -DTRIVET_BUILD_TESTS=OFF "${without}_GTest=ON" -DTRIVET_BUILD_TESTS=yes
refused -DTRIVET_BUILD_BENCH=OFF "${without}_benchmark=ON" -DTRIVET_BUILD_BENCH=1
refused -DTRIVET_BUILD_CLI=OFF "${without}_CLI11=ON" -DTRIVET_BUILD_CLI=True
refused "TRIVET_WITH_S3 is 'perhaps'" -DTRIVET_WITH_S3=perhaps

for option in TESTS EXAMPLES; do
  configure -DTRIVET_MODULES=ring "-DTRIVET_BUILD_$option=TRUE" || fail "refuses $option"
  has_test examples.01_route_keys || fail "$option does not add the other tests"
done
