# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh disable=SC2046,SC2086,SC2154,SC2034
#
# Runs clang-tidy, clang-format, flake8, mypy, shellcheck and actionlint.
# Sourced by cmake/dev.sh.

# Files that tests, bench and examples had in this commit are not checked.
tidy_baseline=99f5c45
# Nor are the Python files that tests had in this commit.
python_tests_baseline=ce13bd5f

# added_since COMMIT PATHSPEC...: prints the files that were added since COMMIT.
added_since() {
  since=$1
  shift
  git cat-file -e "$since" ||
    fail "tidy needs commit $since; run: git fetch --unshallow"
  git diff --name-only --find-renames --diff-filter=A "$since" -- "$@"
  git ls-files --others --exclude-standard -- "$@"
}

new_files() { added_since "$tidy_baseline" "$@"; }

# Prints the sources in src, and the new C++ files elsewhere. Headers in src and
# include are checked through those sources.
tidy_files() {
  find src -name '*.cc'
  new_files '*.cc' '*.h' ':!src' ':!cmake'
}

configure_tidy() {
  deps $ci_packages libzookeeper-mt-dev "$@"
  fetch_libpqxx
  configure tidy -DCMAKE_EXPORT_COMPILE_COMMANDS=ON \
    -DCMAKE_CXX_COMPILER=clang++ -DTRIVET_BUILD_MUTANTS=OFF \
    -DTRIVET_SERVERS="$PWD/build/servers" $(network_stores ON)
  # clang-tidy would check a file once for each target that compiles it.
  mkdir -p build/tidy/once
  python3 -c 'import json, sys
print(json.dumps(list({c["file"]: c for c in json.load(sys.stdin)[::-1]}.values())))' \
    <build/tidy/compile_commands.json >build/tidy/once/compile_commands.json
}

# run_tidy PROGRAM EXTRA-CHECKS FILES [COMPILER-FLAG...]
run_tidy() {
  program=$1 checks=$2 some=$3
  shift 3
  # Headers and examples have no compile command and borrow a neighbour's.
  with_huge_pages python3 cmake/ci/cached_tidy.py --build build/tidy/once \
    --cache "${TRIVET_CACHE:-build}/lint" --jobs "$jobs" --files $some -- \
    $program --quiet --checks="$checks" --extra-arg="-I$PWD" \
    --extra-arg="-I$PWD/include" \
    $(printf -- '--extra-arg=%s ' -fno-caret-diagnostics "$@")
}

# tidy_with_header NAME FILES: precompiles cmake/ci/NAME.h, and runs all checks
# except $slow. Leaving out the header's function bodies halves the time.
tidy_with_header() {
  flags="-std=c++17 -O0 -fPIC -pthread -fvisibility-inlines-hidden"
  # A configuration file of clang 22 may select another standard library than the
  # one that clang-tidy finds through the compile commands.
  clang++-22 --no-default-config $flags -DNDEBUG -Xclang -skip-function-bodies \
    -x c++-header "cmake/ci/$1.h" -o "build/tidy/$1.pch" &&
    run_tidy "clang-tidy-22 --load=$plugin" "$slow" "$2" $flags \
      -include-pch "$PWD/build/tidy/$1.pch"
}

# Sets $plugin. Its name changes with its source, and so do the cache's keys.
build_tidy_plugin() {
  plugin=build/tidy/$(git hash-object cmake/ci/skip_precompiled.cc).so
  [ ! -f "$plugin" ] || return 0
  ${CMAKE_CXX_COMPILER_LAUNCHER:-} clang++-22 -MD -fPIC -DNDEBUG $llvm_headers \
    -c cmake/ci/skip_precompiled.cc -o "$plugin.o"
  clang++-22 -shared "$plugin.o" -o "$plugin"
}
llvm_headers=-isystem/usr/lib/llvm-22/include

# For CI: all checks but the two slowest, the static analyzer and the search for
# reserved names.
# Version 22 skips system headers and is several times faster than 19.
lint() {
  configure_tidy
  files=${*:-$(tidy_files)}
  build_tidy_plugin
  sh tests/tidy/cached_tidy_test.sh clang-tidy-22 "--load=$PWD/$plugin"
  failed=0
  slow='-clang-analyzer-*,-bugprone-reserved-identifier'
  cxx17=$(grep -L co_await $files || :)
  tidy_with_header precompiled_library "$(echo "$cxx17" | grep -v ^tests/)" || failed=1
  tidy_with_header precompiled "$(echo "$cxx17" | grep ^tests/)" || failed=1
  # Files with coroutines are C++20, which the precompiled headers are not.
  run_tidy clang-tidy-22 "$slow" "$(grep -l co_await $files)" || failed=1
  run_tidy clang-tidy-22 "$slow" cmake/ci/skip_precompiled.cc $llvm_headers || failed=1
  style
  lint_python
  lint_shell
  lint_workflow
  all_sources_are_built
  return "$failed"
}

style() {
  say "clang-format, licence lines and absolute paths"
  clang-format --dry-run -Werror $(tidy_files) $(find include src -name '*.h')
  git grep -L SPDX-License-Identifier -- '*.h' '*.cc' '*.cmake' '*.sh' \
    '*CMakeLists.txt' | grep . && fail "these files lack the licence line"
  ! git grep -InE '(^|[ "=])/(home|root|tmp)/' ||
    fail "these lines name a path of one machine"
}

lint_python() {
  scripts=$(new_files '*.py' ':!tests')
  say "flake8 and mypy: $(echo "$scripts" | wc -w) files"
  # One at a time, because mypy refuses two files named conanfile.py. Conan is
  # not installed here and publishes no types.
  for script in $scripts; do
    flake8 --max-line-length 88 "$script"
    mypy --strict --ignore-missing-imports --allow-subclassing-any \
      --cache-dir build/mypy "$script"
  done
  scripts=$(added_since "$python_tests_baseline" 'tests/*.py')
  say "flake8: $(echo "$scripts" | wc -w) files of tests"
  flake8 --max-line-length 88 $scripts
}

lint_shell() {
  scripts=$(new_files '*.sh' .ci)
  say "shellcheck: $(echo "$scripts" | wc -w) files"
  shellcheck $scripts
}

lint_workflow() {
  say actionlint
  conda_forge actionlint actionlint
  PATH=$PWD/build/actionlint/bin:$PATH actionlint
}

# Configures every target, and finds the sources that none compiles.
all_sources_are_built() {
  configure every-target -DCMAKE_EXPORT_COMPILE_COMMANDS=ON \
    -DTRIVET_SERVERS="$PWD/build/servers" $(network_stores ON) >/dev/null
  top=$(sed -n 's/^trivet_SOURCE_DIR:STATIC=//p' build/every-target/CMakeCache.txt)
  sed -n "s|^  \"file\": \"$top/\(.*\)\",*\$|\1|p" \
    build/every-target/compile_commands.json >build/compiled.txt
  # The folders hold projects of their own. `check builds` compiles *_absent.cc,
  # and `check tsan` the last file.
  ! git ls-files --cached --others --exclude-standard -- '*.cc' ':!examples' \
    ':!tests/must_not_compile' ':!tests/packaging' ':!*_absent.cc' \
    ':!cmake' ':!tests/support/tsan_grpc.cc' |
    grep -vxFf build/compiled.txt || fail "these files belong to no target"
}

# Adds the two checks that `lint` leaves out, of version 19. The analyzer of 22 takes parameters passed by
# value to be destroyed twice.
tidy() {
  lint "$@"
  configure_tidy clang-tidy-19
  linted='-abseil-*,-bugprone-*,-concurrency-*,-cppcoreguidelines-*,-misc-*'
  linted="$linted,-performance-*,-readability-*"
  run_tidy clang-tidy-19 "$linted,bugprone-reserved-identifier" "$files"
}
