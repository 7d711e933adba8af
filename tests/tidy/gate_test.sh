#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Tests `dev.sh check` and the rule for late tests, in a throw-away repository
# whose stages only record that they ran. Run it from the top of the tree.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/tree"
cp -R cmake "$work/tree"
cd "$work/tree"
export TRIVET_DEPS=present HOME="$work" GIT_CONFIG_NOSYSTEM=1

all="asan tsan proof fuzz debian packaging systems builds manual"
# The script ../STAGE, if there is one, decides the stage's result.
for stage in $all sim; do
  echo "$stage() { echo $stage\${TRIVET_FULL:++} >>../ran; [ ! -f ../$stage ] || . ../$stage; }"
done >>cmake/ci/check.sh
echo /build >.gitignore
git init -q
# commit MESSAGE [FILE]: changes one file.
commit() {
  echo "$1" >>"${2:-source.cc}"
  git add .
  git -c user.name=test -c user.email=test commit -qm "$1"
  head=$(git rev-parse HEAD)
}

# expect STATUS STAGES LAST-LINE ARGUMENT...: STAGES are those that must run.
expect() {
  wanted="$1|$2|$3"
  shift 3
  : >../ran
  status=0
  sh cmake/dev.sh "$@" >../output 2>&1 || status=$?
  got="$status|$(paste -sd ' ' ../ran)|$(tail -n 1 ../output)"
  # shellcheck disable=SC2254  # It is a pattern.
  case $got in
    $wanted) ;;
    *) printf '%s\nwanted: %s\ngot:    %s\n' "$*" "$wanted" "$got" && exit 1 ;;
  esac
}

commit "A failed part fails the check, and only that part runs again"
echo 'false; true' >../proof
expect 1 "$all" "check FAILED (proof) on commit $head" check
rm ../proof
expect 0 proof "check passed on commit $head" check
expect 0 "" "check passed on commit $head" check

# A named part always runs, and its failure withdraws the earlier pass.
echo false >../tsan
expect 1 tsan "check FAILED (tsan) on commit $head" check tsan
expect 1 tsan "check FAILED (tsan) on commit $head" check
rm ../tsan
expect 0 "sim tsan" "only sim tsan passed, * on commit $head" check sim tsan
expect 0 "" "check passed on commit $head" check
expect 0 "asan+ tsan+ * manual+" "check passed on commit $head" check --full

commit "An interrupted check goes on, and a new commit starts over"
# shellcheck disable=SC2016  # The stage expands it.
echo 'kill -KILL $PPID' >../fuzz
expect 137 "asan tsan proof fuzz" "*" check
rm ../fuzz
expect 0 "fuzz debian packaging systems builds manual" "check passed on commit $head" check

commit "A part that the budget does not reach fails"
expect 1 "" "check FAILED ($all) on commit $head" check --budget 0
expect 0 "$all" "check passed on commit $head" check --budget 60

commit "Prose repeats only the parts that read it" README.md
expect 0 "debian packaging manual" "check passed on commit $head" check
mkdir -p src/manual
commit "Tests run the manual's commands" src/manual/page.md
expect 0 "asan tsan debian packaging manual" "check passed on commit $head" check

# Changed files neither use the commit's passes nor leave any.
echo >>.gitignore
expect 0 "$all" "check passed on uncommitted changes to commit $head" check
expect 0 "$all" "check passed on uncommitted changes to commit $head" check
commit "A change during a part voids it"
echo 'touch new_file' >../manual
expect 1 "$all" "check FAILED (manual) on commit $head" check
rm ../manual new_file

expect 1 "" "dev.sh: check: no stage 'asan tsan'; *" check "asan tsan"
expect 1 "" "dev.sh: --budget: 'x' is not a number of minutes" check --budget x

# Each run of the test `lease` takes its result from the next line of ../results.
mkdir build/late
cat >build/late/CTestTestfile.cmake <<CMAKE
add_test(excluded false)
add_test(other sh -c "echo other >>$work/ran")
add_test("lease (*)" sh "$work/lease.sh")
CMAKE
cat >../lease.sh <<'SCRIPT'
cd "$(dirname "$0")"
echo lease >>ran
result=$(sed -n "$(grep -c lease ran)p" results)
[ "$result" != late ] || echo "a step was delayed by 1s, too much to test leases of 1s"
[ "$result" != fails ]
SCRIPT
export JOBS=1
results() {
  printf '%s\n' "$@" >../results
  rm -rf build/late/Testing  # Its costs would change the order.
}
# With -E, ctest numbers the remaining tests differently.
set -- stage run_tests late late -E excluded
results late passes
expect 0 "other lease lease" "*" "$@"
results late late
expect 1 "other lease lease" "*lateness twice*: lease (?);*" "$@"
results late fails
expect 8 "other lease lease" "*" "$@"
results fails passes
expect 8 "other lease" "*" "$@"
echo passed
