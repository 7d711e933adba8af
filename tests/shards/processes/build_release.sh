#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# sh build_release.sh COMMIT FOLDER [EXAMPLE PROGRAM MODULES GRPC]: builds
# FOLDER/PROGRAM, which is an example of that release with that release's library.
# The default is example 11. GRPC is ON or OFF. The examples in one FOLDER share
# one build of the library. Needs the history of this repository.
set -eu
release=$1 to=$2 example=${3:-11_iot_gateways} program=${4:-iot} modules=${5:-ring lock}
grpc=${6:-OFF}
if [ ! -x "$to/$program" ]; then
  mkdir -p "$to/source"
  git archive "$release" | tar -x -C "$to/source"
  # shellcheck disable=SC2046  # Each word of printf is one option.
  cmake -S "$to/source" -B "$to/build" -G Ninja -DCMAKE_UNITY_BUILD=ON \
    -DCMAKE_BUILD_TYPE=None -DTRIVET_MODULES="$(echo "$modules" | tr ' ' ';')" \
    $(printf -- '-DTRIVET_BUILD_%s=OFF ' TESTS BENCH CLI TESTKIT) \
    $(printf -- '-DTRIVET_WITH_%s=OFF ' REDIS ZOOKEEPER ETCD POSTGRES \
      MYSQL KUBERNETES S3 ASIO PROMETHEUS OPENSSL) -DTRIVET_WITH_GRPC="$grpc"
  cmake --build "$to/build"
  cmake --install "$to/build" --prefix "$to/prefix"
  cmake -S "$to/source/examples/$example" -B "$to/$example" -G Ninja \
    -DCMAKE_PREFIX_PATH="$to/prefix" -DCMAKE_RUNTIME_OUTPUT_DIRECTORY="$to"
  cmake --build "$to/$example"
fi
