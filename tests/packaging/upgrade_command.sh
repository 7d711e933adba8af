#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# upgrade_command.sh SOURCE COMPILER...
#
# Applies the changelog's sed commands to those programs of release 0.13 that use
# only the calls which the commands upgrade, and compiles them against the
# headers in SOURCE. The programs come from the git history.
set -eu
source=$1
shift
release=ac4175d7 # 0.13.0
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"

# Example 14 calls RunOncePer, which the command must leave alone. No example
# calls RunOnceOrError, but the program of the manual's first request does.
for example in 14_share_work 16_device_states 17_own_adapters 18_bank; do
  git -C "$source" archive -o "$folder/old.tar" "$release" "examples/$example"
  tar -xf old.tar
done
mkdir examples/first_request
git -C "$source" show "$release:src/manual/start/first-request.md" |
  awk '/^```/ { is_code = $0 == "```cpp"; next } is_code' \
    >examples/first_request/main.cc
grep -q RunOnceOrError examples/first_request/main.cc

for subject in server RunOnce; do
  command=$(sed -n "s/^\(sed .*$subject.*\) FILE\.\.\.\$/\1/p" "$source/CHANGELOG.md")
  eval "${command:?the changelog has no sed command for $subject} examples/*/*.cc examples/*/*.h"
done

for example in 14_share_work 16_device_states 18_bank first_request; do
  "$@" -std=c++17 -fsyntax-only "examples/$example/main.cc"
done

# Example 17 calls a coordinator's RunOnceAsync, which reported a refusal as OK.
# The command renames that call too, so the compiler must reject it.
if "$@" -std=c++17 -fsyntax-only examples/17_own_adapters/main.cc 2>errors; then
  echo "example 17 compiles, although it must be ported by hand" >&2
  exit 1
fi
grep 'server\.h.*error.*RunOptions' errors
