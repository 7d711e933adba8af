# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh disable=SC2086,SC2154
#
# `dev.sh check`: runs the parts, and records which files each has passed on.
# Sourced by cmake/dev.sh. Each part and stage is a function of that name.

# A commit has passed when all of these have.
parts="asan tsan proof fuzz debian packaging systems builds manual"
# These run only by name. CONTRIBUTING.md says which are pieces of a part.
named_stages="servers valkey mutants sim overload states models linking vcpkg conan \
newest_etcd processors windows macos macos_intel ring lock txn toolchains tidy coverage"

# Sets $budget, $chosen and TRIVET_FULL.
parse_check_arguments() {
  budget='' chosen=''
  export TRIVET_FULL=''
  while [ $# -gt 0 ]; do
    case $1 in
      --full) TRIVET_FULL=yes ;;
      --budget)
        [ $# -ge 2 ] || fail "--budget needs a number of minutes"
        budget=$2
        case $budget in
          '' | *[!0-9]* | 0?*) fail "--budget: '$budget' is not a number of minutes" ;;
        esac
        shift
        ;;
      *)
        printf '%s\n' $parts $named_stages | grep -qxF -- "$1" ||
          fail "check: no stage '$1'; the parts are: $parts;" \
            "the other stages are: $named_stages"
        chosen="$chosen $1"
        ;;
    esac
    shift
  done
}

# Prints the commit, or nothing if the files differ from it.
clean_commit() {
  [ -n "$(git status --porcelain)" ] || git rev-parse HEAD
}

# inputs_of STAGE: prints a hash of the commit's files, without the pages that the
# stage does not read. Tests run the manual's commands, and check txn's tables.
inputs_of() {
  case $1 in
    proof | fuzz | builds) pages='^$' ;;
    systems) pages=src/txn/ ;;
    asan | tsan) pages='src/(manual|txn)/|examples/' ;;
    *) pages=. ;;
  esac
  git ls-tree -r HEAD | awk -v pages="$pages" '!/\.md$/ || $0 ~ pages' |
    git hash-object --stdin
}

# run_stage STAGE: sets $result and $seconds, and records a pass.
run_stage() {
  start=$(date +%s) seconds=0
  record=build/check/$1${TRIVET_FULL:+-full}-${commit:+$(inputs_of "$1")}
  if [ -z "$chosen" ] && [ -n "$commit" ] && [ -s "$record" ]; then
    result="passed before" seconds=$(cat "$record")
    return
  fi
  if [ -n "$budget" ] && [ $((start - begin)) -ge $((budget * 60)) ]; then
    result="NOT REACHED"
    return
  fi
  rm -f "$record"
  result=passed
  # A stage is a process of its own, because `set -e` has no effect before `||`.
  sh "$self" stage "$1" || result=FAILED
  seconds=$(($(date +%s) - start))
  [ "$result" = passed ] && [ -n "$commit" ] || return 0
  if [ "$(clean_commit)" = "$commit" ]; then
    echo "$seconds" >"$record"
  else
    result="FILES CHANGED"
  fi
}

check() {
  parse_check_arguments "$@"
  subject=$(git rev-parse --verify --quiet HEAD) ||
    fail "check needs a git checkout, because it names the commit that it has checked"
  subject="commit $subject"
  commit=$(clean_commit)
  [ -n "$commit" ] || subject="uncommitted changes to $subject"
  mkdir -p build/check
  deps $check_packages
  begin=$(date +%s) total=0 report='' unpassed=''
  for stage in ${chosen:-$parts}; do
    run_stage "$stage"
    case $result in passed*) ;; *) unpassed="$unpassed $stage" ;; esac
    total=$((total + seconds))
    report="$report$(printf '\n%-12s %-14s %5d s' "$stage" "$result" "$seconds")"
  done
  say "check$report$(printf '\n%-27s %5d s' total "$total")"
  if [ -n "$unpassed" ]; then
    echo "check FAILED (${unpassed# }) on $subject"
    return 1
  elif [ -n "$chosen" ]; then
    echo "only$chosen passed, which is not the whole check, on $subject"
  else
    echo "check passed on $subject"
  fi
}
