#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
#   sh tests/tidy/cached_tidy_test.sh CLANG-TIDY [ARGUMENT]
#
# The lint's cache skips a file only while all of its inputs are unchanged.
set -eu
program=$1 argument=${2:---quiet}
script=$PWD/cmake/ci/cached_tidy.py
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# expect STATUS FILES-CHECKED WHY
expect() {
  status=0
  python3 "$script" --build . --cache cache --files a.cc b.cc -- "$program" "$argument" \
    >output 2>&1 || status=$?
  [ "$status" = "$1" ] && grep -q ": $2 of 2 files" output && return
  cat output
  echo "expected status $1 and $2 checked files: $3"
  exit 1
}
set_flags() {  # b.cc borrows them.
  printf '[{"directory": "%s", "file": "%s", "command": "c++ %s -c %s"}]' \
    "$work" "$work/a.cc" "$1" "$work/a.cc" >compile_commands.json
}

echo "{Checks: '-*,modernize-use-nullptr', WarningsAsErrors: '*',
       HeaderFilterRegex: '.*'}" >.clang-tidy
echo '#include "outer.h"' >a.cc
echo '#include "inner one.h"' >outer.h
touch b.cc 'inner one.h'
set_flags -O0
expect 0 2 "the cache is empty"
expect 0 0 "nothing has changed"

echo 'int* pointer = 0;' >'inner one.h'
expect 1 1 "a header has a fault"
expect 1 1 "a failure is not remembered"
: >'inner one.h'
expect 0 0 "the fault is gone"

set_flags -O1
expect 0 2 "the flags have changed"
echo >>.clang-tidy
expect 0 2 "the configuration has changed"
sed -i '$d' cache/*
expect 0 2 "the records are cut short"
rm -r cache
touch cache
expect 0 2 "the cache cannot be written"
