# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh disable=SC2046,SC2086,SC2154,SC2034
#
# The stages that .ci/run adds to `dev.sh test`. Sourced by cmake/dev.sh; run
# one with `sh cmake/dev.sh stage NAME`.

# The tests that need no server, and that neither `dev.sh test` nor the stage
# `sanitizers` runs.
remaining_tests() {
  deps $ci_packages
  build_test ON
  # The names with a '/' are the LONG cases. `check asan` runs all left out here.
  run_tests remaining test -LE "quick|sanitized|slow" -j $((jobs + 1)) \
    -E '_test/|out_of_memory|sim_fault_classes'
}

# ASan and UBSan, on the tests that are not long, nor slow with them.
sanitizers() {
  target=sanitized
  build_asan
  # "-L ." drops the unlabelled placeholders of the servers' test programs.
  run_tests sanitizers asan -L . -LE "long|$not_sanitized" -j $((jobs + 1)) \
    -E '^(file|ring|testing)_test$|^Sim\.'
}

# Each store's conformance suite on its real server, under the sanitizers.
conformance() {
  target=$(find tests/adapters -name '*_conformance_test.cc' \
    -exec basename {} .cc \;)
  build_asan
  # Most of the time is spent waiting for leases to expire.
  run_tests conformance asan -L servers -R 'Suite\.' -j $((3 * jobs))
  rerun_skipped conformance
}

# Labels of tests that run a compiler or need a server.
not_sanitized="slow|packaging|examples|tidy|header|must_not_compile|servers"

fetch_servers() {
  sh cmake/ci/servers.sh build/servers
  # The last two ignore the conditions of a write, and must be refused.
  conda_forge servers/conda kubernetes-server=1.34 mysql-server=8.4 \
    minio-server=2025.01 garage=2.2.0 seaweedfs=4.09
}

build_asan() {
  deps $ci_packages $servers_packages
  fetch_servers
  build asan -C cmake/ci/asan.cmake -DTRIVET_SERVERS="$PWD/build/servers" \
    $(network_stores ON)
  export ASAN_OPTIONS=malloc_context_size=8  # Longer stacks cost up to 10 %.
}

# rerun_skipped STAGE: a conformance test skips itself if a busy machine made it
# miss a deadline. Runs the skipped tests again, one at a time.
rerun_skipped() {
  : >"build/$1.again.log"
  skipped=$(sed -n 's/^[[:space:]]*\([0-9]*\) - .* (Skipped)$/,\1/p' \
    "build/$1.ctest.log" | tr -d '\n')
  [ -z "$skipped" ] || ctest --test-dir build/asan -I "0,0,0$skipped" \
    --output-on-failure --output-log "$PWD/build/$1.again.log"
}
