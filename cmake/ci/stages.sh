# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh disable=SC2046,SC2086,SC2154,SC2034
#
# The parts `asan`, `tsan`, `proof` and `fuzz` of `dev.sh check`, and the report
# of coverage. Sourced by cmake/dev.sh. Each does a fixed amount of work, and ends
# by printing its figures.

# amount USUAL FULL: prints the second with `check --full`.
amount() { if [ -n "${TRIVET_FULL:-}" ]; then echo "$2"; else echo "$1"; fi; }

# Each commit gets new random inputs, and the same ones every time.
commit_seed() { echo $((0x$(git rev-parse HEAD | cut -c 1-7) + 1)); }

# --- asan ---------------------------------------------------------------------

# CI or `proof` runs these tests without sanitizers, which make them take minutes.
# The sample histories and the fuzzers reach the same code with them.
exhaustive='^Sim\.|^txn_(model|enumeration)_test$|ManyHistories'
repetitive='^sim_|^quorum_history|EveryFaultTest|EverySingleBitFlip|ShopKillTest'

# What CI leaves out of its build with ASan and UBSan.
asan() {
  only_optimized=''
  target=$(amount "sanitized file_test ring_test testing_test trivet_sim
                   shards_operations_test txn_out_of_memory_test" all)
  build_asan
  run_tests asan asan -LE "long|$not_sanitized" -R "$slow_when_sanitized" -j $((jobs + 1))
  TRIVET_ALLOCATION_STRIDE=$(amount 1000 25)
  export TRIVET_ALLOCATION_STRIDE
  run_tests asan-long asan -L long -LE "$not_sanitized" -j $((jobs + 1)) \
    -E "$(amount "$exhaustive|$repetitive" "$exhaustive")"
  long_on_servers
  same_histories
}

# The kill tests, the nemeses, the bugs planted in the stores, and slow cases.
long_on_servers() {
  target="servers sqlite_nemesis_test"
  build_asan
  TRIVET_NEMESIS_SECONDS=$(amount 20 60)
  export TRIVET_NEMESIS_SECONDS
  # A kill test keeps up to one processor busy, and its leases run in real time.
  run_tests long asan -L servers -L long -j $((jobs + 1))
  run_tests sqlite-nemesis asan -R '^sqlite_nemesis_test$'
  say "server failures, for $TRIVET_NEMESIS_SECONDS s in each set-up"
  sed -n '/^nemesis of/,/^\[/{/^\[/!p;}' build/long.tests.log \
    build/sqlite-nemesis.tests.log
  found=$(grep -c ': Mutant\..* Passed ' build/long.ctest.log) ||
    fail "no test Mutant.* ran; they need git and trivet::postgres"
  say "planted bugs: $found found on real servers"
}

# Every test on a real server: those of CI, and those of `asan`.
servers() {
  short_on_servers
  long_on_servers
  valkey
}

use_valkey() {
  conda_forge valkey valkey-server
  export TRIVET_REDIS_SERVER="$PWD/build/valkey/bin/valkey-server"
  say "in place of Redis: $("$TRIVET_REDIS_SERVER" --version | cut -d ' ' -f 1-3)"
}

valkey() {
  target=servers
  build_asan
  use_valkey
  run_tests valkey asan -L servers -R Redis -j "$server_jobs"
}

# Debian unstable has a newer etcd than conda-forge.
newest_etcd() {
  target=servers
  build_asan
  unpack_from_unstable newest-etcd etcd-server etcd-client
  export TRIVET_ETCD_FOLDER="$PWD/build/newest-etcd/usr/bin"
  say "$("$TRIVET_ETCD_FOLDER/etcd" --version | head -n 1)"
  run_tests newest-etcd asan -L servers -R Etcd -j "$server_jobs"
}

# A seed gives the same history with clang and its sanitizers as with g++.
same_histories() {
  target=trivet_sim
  build_plain
  for scenario in $("build/$plain/tests/sim/trivet_sim" --list); do
    case $scenario in long_*) seeds=1-2 ;; *) seeds=1-20 ;; esac
    for name in $plain asan; do
      "build/$name/tests/sim/trivet_sim" "$scenario" --seeds "$seeds" \
        --jobs "$jobs" >"build/$name.histories"
    done
    cmp "build/$plain.histories" build/asan.histories
  done
  say "the builds $plain and asan give the same histories"
}

# --- tsan ---------------------------------------------------------------------

# Builds $target with ThreadSanitizer, whose reports go to the folder $reports.
# GoogleTest need not be instrumented, because ThreadSanitizer intercepts its
# pthread locks.
build_tsan() {
  deps $ci_packages $servers_packages $tsan_packages
  fetch_servers
  if [ ! -d build/tsan-abseil ]; then
    abseil_source
    prefix=$PWD/build/abseil-source/prefix
    install_library build/abseil-source/abseil "$prefix" -C cmake/ci/tsan.cmake \
      -DBUILD_SHARED_LIBS=ON -DCMAKE_UNITY_BUILD=OFF
    mv "$prefix" build/tsan-abseil  # It is all there or not at all.
  fi
  # Its name has the source's hash, so that a change relinks every program.
  annotations=$PWD/build/tsan_grpc-$(git hash-object tests/support/tsan_grpc.cc).o
  clang++-19 -std=c++17 -c tests/support/tsan_grpc.cc -o "$annotations"
  # Unlike a RUNPATH, an RPATH also makes Debian's gRPC load the instrumented abseil.
  linking="-fuse-ld=lld -Wl,--disable-new-dtags '$annotations'"
  build tsan -C cmake/ci/tsan.cmake -DCMAKE_EXE_LINKER_FLAGS="$linking" \
    -DTRIVET_SERVERS="$PWD/build/servers" $(network_stores ON)
  # Reports go to files, because tests kill many of the processes that they start.
  reports=$PWD/build/tsan/reports
  rm -rf "$reports"
  mkdir "$reports"
  export TSAN_OPTIONS="suppressions='$PWD/cmake/ci/tsan.supp' \
log_path='$reports/race' atexit_sleep_ms=0 die_after_fork=0"
  trap 'find "$reports" -type f -exec cat {} +' EXIT
  TSAN_OPTIONS="$TSAN_OPTIONS log_path=stdout" build/tsan/tests/internal/planted_inversion |
    grep -q lock-order-inversion || fail "ThreadSanitizer misses a planted inversion"
}

expect_no_reports() {
  [ -z "$(ls "$reports")" ] || fail "ThreadSanitizer has written reports to $reports"
}

# Every test with threads, also on real servers.
tsan() {
  use_valkey
  target=threads
  build_tsan
  run_tests tsan tsan -L threads -LE "servers|long" -E '^(ring|file)_test$' -j $((jobs + 1))
  # The other cases of these two programs take minutes, and have one thread.
  for program in ring/ring_test adapters/file/file_test; do
    "build/tsan/tests/$program" --gtest_brief=1 \
      --gtest_filter='RingSharedRing.*:FileLogTest.*:FileVersionedStoreTest.*:File*Posix.*'
  done
  # Other suites run the same code of trivet as these, on a server that starts sooner
  # or with TLS.
  repeated='/Mysql$|^Mysql(Lock|Versioned)|^KubernetesTest|^ZooKeeperLockBackend_|Foreign'
  repeated="$repeated|^RedisLockBackend(Plain)?_|^QuorumOfRedis_|^CasLockBackendOver"
  run_tests_in_memory tsan-servers tsan -L servers-threads -LE long -j "$server_jobs" \
    -E "$(amount "$repeated" '^$')"
  expect_no_reports
}

# --- proof --------------------------------------------------------------------

proof() {
  for stage in mutants sim overload states models; do sh "$self" stage "$stage"; done
}

# With the planted bugs; one ctest test per case. Compiling with -O3 pays only for
# the histories of --full. ZooKeeper's planted bugs need no server.
build_full() {
  build full -DCMAKE_BUILD_TYPE=Release \
    -DCMAKE_CXX_FLAGS_RELEASE="$(amount -O1 -O3) -DNDEBUG" -DTRIVET_WERROR=ON \
    $(network_stores OFF) -DTRIVET_WITH_ZOOKEEPER=ON
}

# Builds $target without sanitizers, and sets $plain to the build's name. CI has
# compiled most of build/test already.
build_plain() {
  plain=$(amount test full)
  if [ "$plain" = full ]; then build_full; else TRIVET_WERROR=ON build_test ON; fi
}

# Every planted bug that needs no server is found, and how soon.
mutants() {
  target=mutants
  build_full
  run_tests mutants full -L mutant
  sed -n 's/^found \([a-z_0-9]*\) after \([0-9]*\) histories.*/\2 \1/p' \
    build/mutants.tests.log | sort -n >build/mutants.txt
  say "the planted bugs that took the most histories; build/mutants.txt has all"
  tail build/mutants.txt
  say "planted bugs: $(wc -l <build/mutants.txt) found by histories"
}

# histories PROGRAM SCENARIO COUNT
histories() {
  first=$(commit_seed)
  quietly build/sim.log "$1" "$2" --seeds "$first-$((first + $3 - 1))" --jobs "$jobs"
  crashes=$(awk '$2 == "x" && /crash|power loss|host loss/ { n += $1 }
                 END { print n + 0 }' build/sim.log)
  echo "${1##*/} $2: $3 histories from seed $first, $crashes crashes"
}

# New histories of every scenario. Scenarios with long histories get fewer.
sim() {
  target="trivet_sim shards_sim"
  build_plain
  say "histories without a violation"
  program=build/$plain/tests/sim/trivet_sim
  scenarios=$("$program" --list)
  for scenario in $scenarios; do
    case $scenario in
      long_*) count=$(amount 40 2000) ;;
      torn_* | keyed_* | shared_* | fenced_* | ring) count=$(amount 1000 20000) ;;
      once_*) count=$(amount 1000 200000) ;;
      *) count=$(amount 2000 200000) ;;
    esac
    histories "$program" "$scenario" "$count"
  done
  program=build/$plain/tests/parts/shards/sim/shards_sim
  scenarios=$("$program" --list)
  for scenario in $scenarios; do
    histories "$program" "$scenario" "$(amount 20 720)"
  done
  # The other build does not optimize embed, where these histories spend their time.
  target=cluster_sim
  build_full
  histories "build/full/tests/parts/cluster/sim/cluster_sim" cluster "$(amount 2000 40000)"
}

# The whole table of tests/overload, with new seeds.
overload() {
  target=overload_table
  build_full
  program=build/full/tests/overload/overload_table
  first=$(commit_seed)
  for seed in $(seq "$first" $((first + $(amount 0 4)))); do
    say "the overload table, with seed $seed"
    "$program" --list | xargs -P "$jobs" -n 1 "$program" "seed=$seed" >build/overload.txt ||
      { grep '[A-Z]' build/overload.txt; fail "these cells break the rule"; }
    echo "$(grep -vc '^row ' build/overload.txt) cells keep the rule; see build/overload.txt"
  done
}

# The crash points of a small transaction, the allocations at which memory may
# run out, and what a power loss or a little damage may leave of a log. Also each
# fault at each call of a lock's client.
states() {
  target="txn_enumeration_test txn_out_of_memory_test file_test lock_test shop_test
          sim_fault_classes_test"
  build_plain
  run_tests faults "$plain" \
    -R 'LockClientEveryFaultTest|^FaultClasses|^sim_fault_classes|ShopKillTest'
  TRIVET_ENUMERATION_STRIDE=$(amount 200 1) TRIVET_ALLOCATION_STRIDE=$(amount 10 1)
  TRIVET_CRASH_SEEDS=$(amount 50 1000)
  export TRIVET_ENUMERATION_STRIDE TRIVET_ALLOCATION_STRIDE TRIVET_CRASH_SEEDS
  at=build/$plain/tests
  printf '%s\n' "$at/txn/txn_enumeration_test" "$at/txn/txn_out_of_memory_test" \
    "$at/adapters/file/file_test" |
    xargs -P "$jobs" -n 1 sh "$self" stage states_of
  say "states without a violation"
  echo "crash points of a transaction: $(sum_of enumeration txn_enumeration) runs"
  echo "failed allocations: $(sum_of "out of memory" txn_out_of_memory)"
  echo "file log: $(sum_of states file) crash states," \
    "$(sum_of "bit flips" file) bit flips, $(sum_of truncations file) truncations"
}

# states_of PROGRAM
states_of() { quietly "build/${1##*/}.log" "$1"; }

# sum_of WORDS TEST: of the numbers that follow "WORDS: ".
sum_of() {
  sed -n "s/^$1: \([0-9]*\).*/\1/p" "build/$2_test.log" |
    awk '{ n += $1 } END { print n + 0 }'
}

# All states of the protocols' Spin models. The two largest sizes need --full.
models() {
  deps $check_packages
  configure models -DTRIVET_MODELS=ON -DTRIVET_INSTALL=OFF \
    -DTRIVET_BUILD_BENCH=OFF -DTRIVET_BUILD_CLI=OFF $(network_stores OFF)
  run_tests models models -L model $(amount "-E two_transactions_" "")
  say "models: $(grep -c ': Model\..* Passed ' build/models.ctest.log) checked"
}

# --- fuzz ---------------------------------------------------------------------

fuzz_targets() { basename -s .cc tests/fuzz/*_fuzz.cc; }

# fuzz [SECONDS]: for each target. An input that has found a bug belongs in
# tests/fuzz/corpus.
fuzz() {
  seconds=${1:-$(amount 10 150)}
  deps $check_packages
  target=$(fuzz_targets)
  build fuzz -C cmake/ci/fuzz.cmake
  number=$(fuzz_targets | wc -l)
  say "fuzzing $number targets for $seconds s each"
  fuzz_targets | xargs -P "$jobs" -n 1 sh "$self" stage fuzz_one "$seconds"
  runs=$(sed -n 's/^stat::number_of_executed_units: *//p' build/fuzz/*.log |
    awk '{ n += $1 } END { print n + 0 }')
  say "fuzzing: $runs executions of $number targets, no findings"
}

# fuzz_one SECONDS TARGET
fuzz_one() {
  name=${2%_fuzz}
  mkdir -p "build/fuzz/corpus/$name"
  quietly "build/fuzz/$name.log" "build/fuzz/tests/fuzz/$2" -max_total_time="$1" \
    -print_final_stats=1 -verbosity=0 -artifact_prefix="build/fuzz/$name-" \
    "build/fuzz/corpus/$name" "tests/fuzz/corpus/$name"
}

fuzz_for_minutes() {
  case $1 in '' | *[!0-9]* | 0?*) fail "fuzz: '$1' is not a number of minutes" ;; esac
  fuzz $(($1 * 60 * jobs / $(fuzz_targets | wc -l) + 1))
}

# --- coverage -----------------------------------------------------------------

# Prints which lines and branches the tests without a server reach. Counting makes
# the tests ten times slower, so the most repetitive ones are left out.
coverage() {
  deps $check_packages
  raw=$PWD/build/coverage/raw
  export LLVM_PROFILE_FILE="$raw/%4m.profraw"
  build coverage -C cmake/ci/coverage.cmake
  rm -rf "$raw"
  run_tests coverage coverage -LE "slow|packaging|portable|tidy" \
    -E "_shard_|^EnumerationTest|^FaultClasses"
  llvm-profdata merge -sparse -o "$raw.profdata" "$raw"/*.profraw
  llvm-cov report -instr-profile "$raw.profdata" --show-region-summary=false \
    build/coverage/tests/sim/trivet_sim $(find build/coverage/tests -type f \
      -executable -name '*_test' -printf '-object=%p ') include src
}

# The site in a browser, and the alert rules.
manual() {
  docs
  deps chromium chromium-driver python3-selenium
  /usr/bin/python3 tests/manual/site_test.py build/docs
  # Installing the package would start a server.
  if [ ! -x build/prometheus/usr/bin/promtool ]; then
    mkdir -p build/prometheus
    (cd build/prometheus && apt-get download -qq prometheus && dpkg-deb -x prometheus_*.deb .)
  fi
  build/prometheus/usr/bin/promtool test rules tests/manual/alerts_test.yml
}
