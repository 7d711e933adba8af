#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# sh build_release.sh FOLDER: builds FOLDER/iot, example 11 with the release whose
# nodes have neither a mark nor a status. Needs the history of this repository.
set -eu
release=7c834a0
to=$1
if [ ! -x "$to/iot" ]; then
  mkdir -p "$to/source"
  git archive "$release" | tar -x -C "$to/source"
  cmake -S "$to/source" -B "$to/build" -G Ninja -DCMAKE_UNITY_BUILD=ON \
    -DCMAKE_BUILD_TYPE=None -DTRIVET_MODULES="ring;lock" \
    $(printf -- '-DTRIVET_BUILD_%s=OFF ' TESTS BENCH CLI TESTKIT) \
    $(printf -- '-DTRIVET_WITH_%s=OFF ' REDIS ZOOKEEPER ETCD GRPC POSTGRES \
      PROMETHEUS OPENSSL)
  cmake --build "$to/build"
  cmake --install "$to/build" --prefix "$to/prefix"
  cmake -S "$to/source/examples/11_iot_gateways" -B "$to" -G Ninja \
    -DCMAKE_PREFIX_PATH="$to/prefix"
  cmake --build "$to"
fi
