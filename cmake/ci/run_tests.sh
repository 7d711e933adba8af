# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh disable=SC2154
#
# Runs ctest for every command and stage. Sourced by cmake/dev.sh.

# run_tests STAGE NAME [CTEST-ARGUMENT...]: tests build/NAME. Leaves ctest's
# output in build/STAGE.ctest.log for .ci/run.
run_tests() {
  log=$PWD/build/$1.ctest.log
  name=$2
  shift 2
  say "testing build/$name"
  # shellcheck disable=SC3045  # Debian's sh has it.
  ulimit -c 0  # Some tests end processes on purpose.
  CLICOLOR=0 ctest --test-dir "build/$name" --output-on-failure \
    --no-tests=error --no-label-summary -j "$jobs" --output-log "$log" "$@"
  # The next ctest in this build overwrites the tests' own output.
  details=${log%.ctest.log}.tests.log
  cp "build/$name/Testing/Temporary/LastTest.log" "$details"
  awk '/^\[  PASSED  \] [0-9]+ test/ { passed += $4 }
       /^\[  SKIPPED \] [0-9]+ test/ { skipped += $4 }
       END { if (passed) print "GoogleTest cases in these:", passed, "passed,",
                               skipped + 0, "skipped" }' "$details"
  settle_late_tests "$name"
}

# run_tests_in_memory STAGE NAME [CTEST-ARGUMENT...]: like run_tests, but keeps
# the tests' files in /dev/shm if that has room. On a disk, one starting server
# delays the syncs of the others for longer than a renewal may take.
run_tests_in_memory() (
  if [ "$(df -Pm /dev/shm | awk 'NR == 2 { print $4 }')" -ge 3000 ] &&
    ! grep -q ' /dev/shm .*noexec' /proc/mounts; then
    TEST_TMPDIR=$(mktemp -d /dev/shm/trivet-XXX)/
    export TEST_TMPDIR
    trap 'rm -rf "$TEST_TMPDIR"' EXIT
    trap 'exit 1' HUP INT TERM
    chmod 755 "$TEST_TMPDIR"  # PostgreSQL runs as another user.
  fi
  run_tests "$@"
)

# late_tests NAME: prints the name of each test of the last run that skipped a
# case because the machine stalled.
late_tests() {
  awk 'sub(/^[0-9]+\/[0-9]+ Test: /, "") { test = $0 }
       /a step was delayed by .*, too much to test leases/ && !seen[test]++ {
         print test
       }' "build/$1/Testing/Temporary/LastTest.log"
}

# settle_late_tests NAME: a conformance case cannot judge a lease that may have
# expired during a stall, so it skips itself. It then runs alone, and must give
# a verdict. A test that has failed is never run again.
settle_late_tests() {
  # Selects by name, because a test's number depends on ctest's -E.
  late=$(late_tests "$1" | sed 's/[^[:alnum:]_]/\\&/g' | paste -sd '|')
  [ -n "$late" ] || return 0
  say "running alone the tests that skipped themselves for lateness"
  grep "too much to test leases" "build/$1/Testing/Temporary/LastTest.log"
  ctest --test-dir "build/$1" -R "^($late)\$" -j 1 --output-on-failure \
    --no-tests=error --no-label-summary
  twice=$(late_tests "$1" | paste -sd ' ')
  [ -z "$twice" ] || fail "skipped for lateness twice, and so not checked:" \
    "$twice; see build/$1/Testing/Temporary/LastTest.log"
}
