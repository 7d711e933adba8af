# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh disable=SC2046,SC2086,SC2154,SC2034
#
# Runs clang-tidy and clang-format. Sourced by cmake/dev.sh.

# Files that tests, bench and examples had in this commit are not checked.
tidy_baseline=99f5c45

# Prints the sources in src, and the C++ files added elsewhere since the
# baseline. Headers in src and include are checked through those sources.
tidy_files() {
  git cat-file -e "$tidy_baseline" ||
    fail "tidy needs commit $tidy_baseline; run: git fetch --unshallow"
  find src -name '*.cc'
  set -- '*.cc' '*.h' ':!src'
  git diff --name-only --find-renames --diff-filter=A "$tidy_baseline" -- "$@"
  git ls-files --others --exclude-standard -- "$@"
}

# run_tidy PROGRAM EXTRA-CHECKS [FILE...]
run_tidy() {
  program=$1
  checks=$2
  shift 2
  deps $ci_packages libzookeeper-mt-dev "$program"
  files=${*:-$(tidy_files)}
  configure tidy -DCMAKE_EXPORT_COMPILE_COMMANDS=ON \
    -DCMAKE_CXX_COMPILER=clang++ -DTRIVET_BUILD_MUTANTS=OFF \
    -DTRIVET_SERVERS="$PWD/build/servers" $(network_stores ON)
  say "$program: $(echo "$files" | wc -w) files"
  # Headers and examples have no compile command and borrow a neighbour's.
  echo "$files" | with_huge_pages xargs -P "$jobs" -n 1 "$program" --quiet \
    -p build/tidy --checks="$checks" --extra-arg=-fno-caret-diagnostics \
    --extra-arg="-I$PWD" --extra-arg="-I$PWD/include"
}

# For CI: all checks but the static analyzer, which takes most of the time.
# Version 22 skips system headers and is several times faster than 19.
lint() {
  run_tidy clang-tidy-22 '-clang-analyzer-*' "$@"
  style
  sh tests/header/addresses_complete.sh
}

style() {
  say "clang-format, licence lines and absolute paths"
  clang-format --dry-run -Werror $(tidy_files) $(find include src -name '*.h')
  git grep -L SPDX-License-Identifier -- '*.h' '*.cc' '*.cmake' '*.sh' \
    '*CMakeLists.txt' | grep . && fail "these files lack the licence line"
  ! git grep -InE '(^|[ "=])/(home|root|tmp)/' ||
    fail "these lines name a path of one machine"
}

# Adds the analyzer, of version 19. That of 22 takes parameters passed by value
# to be destroyed twice.
tidy() {
  lint "$@"
  linted='-abseil-*,-bugprone-*,-concurrency-*,-cppcoreguidelines-*,-misc-*'
  run_tidy clang-tidy-19 "$linted,-performance-*,-readability-*" "$@"
}
