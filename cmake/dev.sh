#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Builds, tests and installs trivet, starting from a bare Debian.
#
#   sh cmake/dev.sh demo      run a small shop that survives crashes
#   sh cmake/dev.sh test      run the library's quick tests
#       --tools               instead, test the tool, the test kit and the source tree's rules
#   sh cmake/dev.sh install [PREFIX]   install libraries and tool (/usr/local)
#       --small               only the stores that need no server; comes first
#   sh cmake/dev.sh uninstall [PREFIX] remove what install has put there
#   sh cmake/dev.sh package   make a .deb and a .tar.gz in build/release
#   sh cmake/dev.sh docs      build the manual and the API reference in build/docs
#   sh cmake/dev.sh bench     compare ring lookups with the alternatives
#       --quick               the same table from fewer rounds
#       --full                also all other ring benchmarks
#       --txn                 transactions instead of the ring
#       --servers             locks, databases and shards on real servers
#   sh cmake/dev.sh tidy [FILE...]     run clang-tidy
#   sh cmake/dev.sh check     run the long checks that this commit has not passed
#       STAGE...              only these; .github/CONTRIBUTING.md lists them
#       --full                many times the histories, crash points and seconds
#       --budget MINUTES      after this time, fail instead of starting a stage
#   sh cmake/dev.sh fuzz [MINUTES]     run the fuzzers (10)
#   sh cmake/dev.sh deps [core|bench|ci|all]   only install packages
#
# Builds go to build/. Missing packages are installed with apt, through sudo if
# necessary. Environment:
#   TRIVET_DEPS=present   do not check or install packages
#   TRIVET_WERROR=ON      make warnings errors in 'test', as CI does
#   JOBS=N                parallel jobs (default: all processors)

# Lists of packages and of stages are lists of words.
# shellcheck disable=SC2046,SC2086
set -eu
called_from=$PWD
cd "$(dirname "$0")/.."
self=cmake/dev.sh
jobs=${JOBS:-$(getconf _NPROCESSORS_ONLN)}

say() { printf '\n== %s\n' "$*"; }
fail() {
  printf 'dev.sh: %s\n' "$*" >&2
  exit 1
}

# quietly LOG COMMAND...: shows the command's output only if it fails.
quietly() {
  output=$1
  shift
  "$@" >"$output" 2>&1 || { cat "$output" >&2; fail "failed: $*"; }
}

# with_huge_pages COMMAND...: saves a compiler most of its page faults.
with_huge_pages() { GLIBC_TUNABLES=glibc.malloc.hugetlb=1 "$@"; }

. cmake/ci/packages.sh
. cmake/ci/run_tests.sh
. cmake/ci/commit_stages.sh
. cmake/ci/stages.sh
. cmake/ci/systems.sh
. cmake/ci/package_managers.sh
. cmake/ci/tidy.sh
. cmake/ci/toolchains.sh
. cmake/ci/check.sh

# --- Building -----------------------------------------------------------------

# configure NAME [CMAKE-ARGUMENT...]: configures build/NAME.
configure() {
  name=$1
  shift
  say "building build/$name"
  # A cache keeps what it has, not what a file of cmake/ci says by now.
  cache=build/$name/CMakeCache.txt
  [ ! -f "$cache" ] || [ -z "$(find cmake/ci -name '*.cmake' -newer "$cache")" ] ||
    rm "$cache"
  quietly "build/$name.configure.log" \
    cmake -S . -B "build/$name" -G Ninja --log-level=STATUS -DTRIVET_BUILD_TESTS=ON "$@"
  sed -n '/-- trivet /,/-- Configuring/{/Configuring/!p;}' \
    "build/$name.configure.log"
}

# build NAME [CMAKE-ARGUMENT...]: configures and builds build/NAME, all of it or
# the targets $target.
build() {
  configure "$@"
  # shellcheck disable=SC2086  # They are words.
  with_huge_pages cmake --build "build/$1" -j "$jobs" --target ${target:-all}
}

# install_library SOURCE PREFIX [CMAKE-ARGUMENT...]: builds another CMake project.
install_library() {
  say "building $1"
  from=$1 to=$2
  shift 2
  quietly "$to.log" cmake -S "$from" -B "$to.build" -G Ninja \
    -DCMAKE_BUILD_TYPE=Release -DCMAKE_CXX_STANDARD=17 "$@"
  quietly "$to.log" cmake --build "$to.build" -j "$jobs"
  quietly "$to.log" cmake --install "$to.build" --prefix "$to"
  rm -rf "$to.build"
}

# network_stores ON|OFF: prints the CMake options of the adapters for servers.
network_stores() {
  printf -- "-DTRIVET_WITH_%s=$1 " REDIS ZOOKEEPER ETCD GRPC POSTGRES \
    MYSQL KUBERNETES S3 PROMETHEUS ASIO OPENSSL
}

# build_test ON|OFF: builds build/test with or without the benchmarks. CI builds
# both in turn, and so compiles the rest only once.
build_test() {
  build test -C cmake/ci/test.cmake -DTRIVET_WERROR="${TRIVET_WERROR:-OFF}" \
    -DTRIVET_SKIP_SANITIZED=ON -DTRIVET_BUILD_BENCH="$1" $(network_stores OFF)
}

# build_release AUTO|OFF: with or without the adapters for servers.
build_release() {
  build release -DCMAKE_BUILD_TYPE=Release -DTRIVET_BUILD_CLI=ON \
    -DTRIVET_BUILD_TESTS=OFF -DTRIVET_BUILD_BENCH=OFF $(network_stores "$1")
}

# --- Commands -----------------------------------------------------------------

demo() {
  deps $core_packages
  quietly build/demo.log cmake -S cmake/demo -B build/demo-shop -G Ninja $(network_stores OFF)
  echo 'Building the shop, which takes about a minute.'
  quietly build/demo.log with_huge_pages cmake --build build/demo-shop -j "$jobs"
  sh examples/06_shop/demo.sh build/demo-shop
  printf '\n%s\n%s\n' \
    'Next: copy examples/10_three_processes to start a service, or read the guide in' \
    'src/manual/transactions/across-services.md. src/manual/README.md has all pages.'
}

test_() {
  case $* in
    '') target=quick ;;
    --tools) target=tools ;;
    *) fail "test: unknown option '$*'; use --tools or none" ;;
  esac
  deps $test_packages
  build_test OFF
  run_tests "$target" test -L "$target" -j $((jobs + 1))
}

# set_prefix COMMAND [PREFIX]: also names the list of the files installed there.
set_prefix() {
  [ $# -le 2 ] || fail "$1: '$3' is one argument too many; see: help"
  prefix=${2:-/usr/local}
  case $prefix in
    -*) fail "$1: '$prefix' is not a folder; use: $1 [PREFIX]" ;;
    /*) ;;
    *) prefix=$called_from/$prefix ;;
  esac
  while [ "${prefix%/}" != "$prefix" ]; do prefix=${prefix%/}; done
  installed=$prefix/share/doc/trivet/installed_files.txt
}

# in_prefix COMMAND...: uses sudo only if the user cannot write to the prefix.
in_prefix() {
  if mkdir -p "$prefix/" 2>/dev/null && [ -w "$prefix/" ]; then "$@"; else as_root "$@"; fi
}

# install_ [--small] [PREFIX]
install_() {
  stores=AUTO packages=$release_packages
  if [ "${1:-}" = --small ]; then
    stores=OFF packages=$tool_packages
    shift
  fi
  set_prefix install "$@"
  deps $packages
  build_release "$stores"
  say "installing to $prefix/"
  # A manifest that root created would make the user's next install fail.
  manifest=build/release/install_manifest.txt
  touch "$manifest"
  quietly build/install.log in_prefix cmake --install build/release --prefix "$prefix/"
  # Relative to the prefix, which may be moved. Earlier installations count too.
  { cat "$installed" 2>/dev/null || :
    prefix=$prefix awk '{ name = substr($0, length(ENVIRON["prefix"]) + 1)
                          sub(/^\/+/, "", name); print name }' "$manifest"
  } | sort -u >build/installed_files.txt
  # A header that this release lacks would not match the new libraries.
  grep '^include/trivet/' build/installed_files.txt | while read -r header; do
    [ -f "$header" ] || in_prefix rm -f "$prefix/$header"
  done
  in_prefix cp build/installed_files.txt "$installed"
}

# uninstall [PREFIX]: leaves all other files, such as the lock stores.
uninstall() {
  set_prefix uninstall "$@"
  [ -f "$installed" ] ||
    fail "uninstall: $installed is missing; name the prefix that install was given"
  say "removing trivet from $prefix/"
  (cd "$prefix/" && tr '\n' '\0' <"$installed" | in_prefix xargs -0 rm -f --)
  in_prefix rm "$installed"
  for folder in "$prefix"/include/trivet "$prefix"/share/doc/trivet \
    "$prefix"/share/trivet "$prefix"/lib*/cmake/trivet "$prefix"/lib/*/cmake/trivet; do
    [ ! -d "$folder" ] || in_prefix find "$folder" -type d -empty -delete
  done
}

package() {
  deps $release_packages dpkg-dev file
  build_release AUTO
  (cd build/release && cpack)
}

docs() {
  deps doxygen mkdocs mkdocs-material
  mkdocs build --strict --config-file cmake/docs/mkdocs.yml
  rm -rf build/api-xml
  doxygen cmake/docs/Doxyfile
  awk -f cmake/docs/overviews.awk build/docs/api/annotated.html >&2 ||
    fail "docs: the API reference is incomplete"
  python3 cmake/docs/functions.py build/api-xml >&2 ||
    fail "docs: these public functions have no text in the API reference"
  say "the site is build/docs; its search needs a server, such as: python3 -m http.server -b 127.0.0.1"
}

# measure PROGRAM ROUNDS SECONDS [FLAG]: also writes build/ring-bench/PROGRAM.json.
measure() {
  "build/ring-bench/bench/$1_bench" --benchmark_out="build/ring-bench/$1.json" \
    --benchmark_repetitions="$2" --benchmark_min_time="$3" \
    --benchmark_enable_random_interleaving=true ${4:-}
}

bench_on_servers() {
  deps $ci_packages $servers_packages
  fetch_servers
  target="lock_cost database_cost service_cost shards_cost shards_pause host_cost cluster_move
          parts_cost replicas_cost trivet_cli"
  build on-servers -DCMAKE_BUILD_TYPE=Release \
    -DTRIVET_SERVERS="$PWD/build/servers" $(network_stores ON)
  for program in locks/lock_cost locks/database_cost locks/service_cost parts/parts_cost \
    shards/shards_cost shards/shards_pause embed/host_cost embed/cluster_move; do
    say "measuring: ${program#*/}"
    "build/on-servers/bench/$program"
  done
  say "measuring: replicas"
  (cd build/on-servers && python3 -B ../../bench/replicas/compare.py bench/replicas \
    src/cli/trivet ../servers/usr/bin/etcd 50 500)
}

bench() {
  rounds=25
  target="summary_bench summary_table"
  case $* in
    '') ;;
    --quick) rounds=5 ;;
    --txn)
      deps $core_packages libpq-dev libgrpc++-dev libprotobuf-dev \
        protobuf-compiler-grpc
      JOBS=$jobs exec sh bench/txn/compare.sh
      ;;
    --servers) bench_on_servers; return ;;
    --full) target=all ;;
    *) fail "bench: unknown option '$*'; use --quick, --full, --txn, --servers or none" ;;
  esac
  deps $bench_packages
  build ring-bench -DCMAKE_BUILD_TYPE=Release -DTRIVET_MODULES=ring -DTRIVET_BUILD_BENCH=ON \
    -DTRIVET_BUILD_TESTS=OFF -DTRIVET_BUILD_CLI=OFF -DTRIVET_BUILD_TESTKIT=OFF
  to=build/ring-bench
  if [ "$*" = --full ]; then
    for program in lookup change successor snapshot balance; do
      say "measuring: $program"
      measure "$program" 9 0.05 --benchmark_display_aggregates_only=true
    done
  fi
  say "measuring: summary"
  quietly "$to/summary.log" measure summary "$rounds" 0.02
  "$to/bench/summary_table" "$to/summary.json" >"$to/tables.md"
  cat "$to/tables.md"
  awk -f bench/chart.awk "$to/tables.md" >"$to/ring-speed.svg"
  say "the chart is $to/ring-speed.svg"
}

command=${1:-help}
[ $# -eq 0 ] || shift
[ "$command" = help ] || mkdir -p build
case $command in
  demo) demo ;;
  test) test_ "$@" ;;
  install) install_ "$@" ;;
  uninstall) uninstall "$@" ;;
  package) package ;;
  docs) docs ;;
  tidy) tidy "$@" ;;
  bench) bench "$@" ;;
  check) check "$@" ;;
  fuzz) fuzz_for_minutes "${1:-10}" ;;
  stage) "$@" ;;
  deps)
    case ${1:-all} in
      core) deps $core_packages ;;
      bench) deps $bench_packages ;;
      ci) deps $ci_packages $servers_packages ;;
      all)
        deps $check_packages
        abseil_source
        ;;
      *) fail "deps: '$1' is not core, bench, ci or all" ;;
    esac
    ;;
  help) sed -n '4,/^$/s/^# \{0,1\}//p' "$self" ;;
  *) fail "no command '$command'; 'sh cmake/dev.sh help' lists them" ;;
esac
