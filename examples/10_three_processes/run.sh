#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# sh run.sh BUILD AMOUNT...: runs the three processes in a temporary folder.
set -eu
build=${1:?usage: sh run.sh BUILD AMOUNT...}
shift
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

# The pipes carry no data: each account stops when the process before it ends.
exec 3>&1
{
  echo "$@" | "$build/bank" "$folder" create >&3 && touch "$folder/ok"
} | "$build/account" "$folder" create east |
  "$build/account" "$folder" create west
test -e "$folder/ok"
