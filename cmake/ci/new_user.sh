#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Follows the README as an ordinary user with sudo. toolchains.sh starts it as
# root inside a throw-away Debian that has the sources in /trivet.
set -eu
cd /trivet
if [ "$(id -u)" = 0 ]; then
  useradd --create-home newcomer
  echo 'newcomer ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/newcomer
  chown -R newcomer .
  exec su --login newcomer --command "sh $0"
fi

# timed NAME COMMAND
timed() {
  start=$(date +%s)
  sh -ec "$2"
  echo "elapsed: $1 $(($(date +%s) - start)) s"
}

timed demo 'sh cmake/dev.sh demo'
timed test 'sh cmake/dev.sh test'
timed repeats 'sh cmake/dev.sh stage repeat_with_threads'
sh cmake/dev.sh deps bench
timed lookup_bench 'cmake -B build; cmake --build build -j 2 --target lookup_bench
  build/bench/lookup_bench --benchmark_filter=trivet/key/hot/nodes:100/ | grep " ns "'
timed cmake 'cmake --build build -j 2; ctest --test-dir build --no-tests=error'
for command in 'test --tools' install package; do
  timed "$command" "sh cmake/dev.sh $command"
done

# An installation removes the headers that only an earlier release had.
sudo touch /usr/local/include/trivet/gone.h
echo include/trivet/gone.h | sudo tee -a /usr/local/share/doc/trivet/installed_files.txt
sh cmake/dev.sh install
[ ! -e /usr/local/include/trivet/gone.h ]

# gRPC's inline mutexes report their destruction; see src/io/grpc_mutexes.h.
for component in etcd grpc; do
  nm -Cu "build/release/src/adapters/$component/libtrivet_$component.a" |
    grep -E 'absl::.*Mutex::(Dtor|~Mutex)'
done

# The README's copied example loads gRPC. On Debian 13, pkg-config takes seconds
# for each question about a package that depends on abseil, so there must be none.
copy=$(mktemp -d)
cp -R examples/08_run_locked/. "$copy"
calls=$copy/pkg-config.log
timed copied_example "cd $copy
  PKG_CONFIG=$PWD/tests/packaging/logged_pkg_config.sh PKG_CONFIG_CALLS=$calls \
    cmake -B build
  cmake --build build && build/run_locked"
grep '^gRPC_DIR:PATH=/' "$copy/build/CMakeCache.txt"
grep openssl "$calls" >/dev/null # CMake's search for OpenSSL shows that the log works.
if grep -E 'absl|grpc|protobuf|re2' "$calls"; then
  echo 'find_package(trivet) has made these slow calls of pkg-config' >&2
  exit 1
fi

sudo apt-get install -y -qq librocksdb-dev openssl python3
copy=$(mktemp -d)
cp -R examples/18_bank/. "$copy"
timed copied_bank "cd $copy
  cmake -B build -DCMAKE_BUILD_TYPE=Release && cmake --build build
  python3 run.py build/bank"

sudo apt-get install -y -qq ./build/release/trivet_*.deb
for prefix in /usr/local /usr; do
  copy=$(mktemp -d)
  cp -R examples/03_transfer_money/. "$copy"
  cmake -S "$copy" -B "$copy/build" -G Ninja -DCMAKE_PREFIX_PATH="$prefix"
  cmake --build "$copy/build"
  "$copy/build/transfer_money"
  "$prefix/bin/trivet" lock run --local nightly -- true
done
sh cmake/dev.sh uninstall
[ -z "$(find /usr/local -name '*trivet*')" ]
