# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh disable=SC2046,SC2086,SC2154
#
# `check packaging`: every way to link and to package. Sourced by cmake/dev.sh.
#
# vcpkg builds the unchanged port as static libraries, and Conan the unchanged recipe
# as shared ones, both with few features. With --full, each also builds every
# feature. Debian's libraries stand in for the registries' packages.

packaging() { for stage in linking vcpkg conan; do sh "$self" stage "$stage"; done; }

# The tests of the package that CI leaves out. Each component's headers compile
# with nothing else, and with --full each header alone.
linking() {
  abseil_source
  set -- unoptimized $(network_stores ON) -DTRIVET_BATCH_TESTS="$(amount ON OFF)"
  target="src/all tests/header/all"
  build_unoptimized "$@"
  run_tests linking-static unoptimized -L 'slow|header'
  # Both kinds of library have the same objects, so this only links.
  # shellcheck disable=SC2034  # The function `build` of dev.sh reads it.
  target=src/all
  build_unoptimized "$@" -DBUILD_SHARED_LIBS=ON
  run_tests linking-shared unoptimized -L packaging $(amount "-LE slow" "")
}

# Prints the port's features. The recipe must have the same.
all_features() {
  sed -n 's/^    "\([a-z0-9]*\)": {$/\1/p' cmake/vcpkg/trivet/vcpkg.json
}
few_features="sqlite tool"

# begin_with TOOL: installs it to build/TOOL, and empties the folder $work.
begin_with() {
  deps $release_packages pkg-config
  conda_forge "$1" "$1"
  tool=$PWD/build/$1/bin/$1
  work=$PWD/build/$1-work
  rm -rf "$work"
  mkdir "$work"
  cat >"$work/quick.cmake" <<'CMAKE'
set(CMAKE_CXX_FLAGS_RELEASE "-O0 -DNDEBUG" CACHE STRING "")
set(CMAKE_CXX_FLAGS_DEBUG -O0 CACHE STRING "")
CMAKE
}

# refused MESSAGE COMMAND...: the command must fail with that message.
refused() {
  message=$1
  shift
  ! "$@" >"$work/refused.log" 2>&1 || fail "should have failed: $*"
  tr -s ' \n' ' ' <"$work/refused.log" | grep -qF -- "$message" ||
    { cat "$work/refused.log" >&2; fail "failed without '$message': $*"; }
}

# warns_of_msvc COMMAND...: the command must succeed, with the warning that CMake gives.
warns_of_msvc() {
  quietly "$work/msvc.log" "$@"
  warning=$(grep -o 'trivet has never[^"]*' cmake/TrivetOptions.cmake)
  grep -qF "$warning" "$work/msvc.log" || fail "no warning about MSVC from: $*"
}

# configure_consumer PROJECT [CMAKE-ARGUMENT...]: uses the toolchain file $toolchain.
configure_consumer() {
  rm -rf "$work/consumer"
  cmake -B "$work/consumer" -G Ninja -C "$work/quick.cmake" \
    -DCMAKE_BUILD_TYPE=Release --toolchain "$toolchain" -S "$@"
}

# run_consumer PROJECT PROGRAMS [CMAKE-ARGUMENT...]
run_consumer() {
  project=$1 programs=$2
  shift 2
  quietly "$work/consumer.log" configure_consumer "$project" "$@"
  quietly "$work/consumer.log" cmake --build "$work/consumer" -j "$jobs"
  for program in $programs; do
    (cd "$work/consumer" && quietly "$work/consumer.log" "./$program")
  done
}

# use_package static|shared PREFIX TRIVET-TOOL FEATURES
use_package() {
  run_consumer examples/01_route_keys route_keys
  run_consumer examples/08_run_locked run_locked
  [ -s "$work/consumer/locks.db" ] || fail "run_locked has not used SQLite"
  quietly "$work/consumer.log" "$3" --help
  stranger=tests/packaging/stranger
  case $1 in static) library=libtrivet_ring.a ;; *) library=libtrivet_ring.so ;; esac
  [ -f "$2/lib/$library" ] || fail "$2 has no $1 libraries"
  if [ "$4" != "$few_features" ]; then
    # No feature brings RocksDB along: the project that links it supplies its own.
    components=$(basename -s .cc $stranger/use_*.cc | sed 's/^use_//' | grep -vx rocksdb)
    run_consumer $stranger "$(printf 'use_%s ' $components)" \
      -DCOMPONENTS="$(echo "$components" | paste -sd ,)"
    say "$1: the examples, the tool and $(echo "$components" | wc -l) components run"
    return
  fi
  # Their libraries are installed, so AUTO would have built them.
  absent=$(all_features | grep -vxF $(printf -- '-e %s ' $few_features openssl))
  for component in $absent; do
    refused "without its component '$component': configure trivet with" \
      configure_consumer $stranger -DCOMPONENTS="$component"
  done
  say "$1: the examples and the tool run; absent:" $absent
}

# no_option_is_auto CMAKE-CACHE ON|OFF: finds an option that has no feature.
no_option_is_auto() {
  grep -qx "TRIVET_WITH_OPENSSL:STRING=$2" "$1" || fail "OpenSSL is not $2 in $1"
  ! grep '^TRIVET_WITH_.*:STRING=AUTO' "$1" || fail "these options need a feature"
}

# --- vcpkg --------------------------------------------------------------------

# vcpkg_install FEATURES TRIPLET [OPTION...]
vcpkg_install() {
  spec="trivet[$(echo $1 | tr ' ' ,)]:$2"
  shift 2
  "$tool" install "$spec" --overlay-ports=cmake/vcpkg --no-downloads \
    --overlay-triplets="$work" --x-install-root="$work/installed" \
    --x-buildtrees-root="$work/buildtrees" --x-packages-root="$work/packages" "$@"
}

# Replaces each dependency with an empty port, as vcpkg's manual advises for a
# system's libraries. Each has the features that trivet's port asks of any.
write_empty_ports() {
  for port in abseil boost-asio cli11 curl grpc hiredis libmariadb libpq \
    libyaml nlohmann-json openssl prometheus-cpp protobuf sqlite3 xxhash; do
    mkdir -p "$work/ports/$port"
    echo 'set(VCPKG_POLICY_EMPTY_PACKAGE enabled)' >"$work/ports/$port/portfile.cmake"
    cat >"$work/ports/$port/vcpkg.json" <<JSON
{"name": "$port", "version": "0",
 "features": {"codegen": {"description": ""}, "openssl": {"description": ""}}}
JSON
  done
}

# try_port static|shared FEATURES TRIPLET-LINE...
try_port() {
  linkage=$1 features=$2
  shift 2
  say "vcpkg: building $linkage libraries with:" $features
  printf '%s\n' "include(\"$VCPKG_ROOT/triplets/x64-linux.cmake\")" "$@" \
    "set(VCPKG_CMAKE_CONFIGURE_OPTIONS -C \"$work/quick.cmake\")" \
    >"$work/$linkage.cmake"
  log=$work/$linkage.log
  quietly "$log" vcpkg_install "$features" "$linkage" --host-triplet="$linkage" \
    --overlay-ports="$work/ports"
  ! grep -i -A 4 warning "$log" || fail "vcpkg warns in $log"
  toolchain=$work/toolchain.cmake
  cat >"$toolchain" <<CMAKE
set(VCPKG_TARGET_TRIPLET $linkage CACHE STRING "")
set(VCPKG_INSTALLED_DIR "$work/installed" CACHE PATH "")
include("$VCPKG_ROOT/scripts/buildsystems/vcpkg.cmake")
CMAKE
  prefix=$work/installed/$linkage
  use_package "$linkage" "$prefix" "$prefix/tools/trivet/trivet" "$features"
}

# With a toolchain file, vcpkg does not look for Visual Studio. With --only-downloads,
# it runs the port up to the first call of CMake.
port_warns_of_msvc() {
  printf '%s\n' "include(\"$VCPKG_ROOT/triplets/x64-windows.cmake\")" \
    "set(VCPKG_CHAINLOAD_TOOLCHAIN_FILE \"$work/quick.cmake\")" >"$work/msvc.cmake"
  warns_of_msvc vcpkg_install core msvc --overlay-ports="$work/ports" --only-downloads
  grep -q 'only supports static library linkage' "$work/msvc.log" ||
    fail "the port would build shared libraries on Windows"
}

vcpkg() {
  begin_with vcpkg
  export VCPKG_ROOT="$PWD/build/vcpkg/share/vcpkg" VCPKG_DOWNLOADS="$work" \
    VCPKG_DISABLE_METRICS=1 VCPKG_FORCE_SYSTEM_BINARIES=1 VCPKG_BINARY_SOURCES=clear \
    VCPKG_MAX_CONCURRENCY="$jobs" XDG_CACHE_HOME="$work" XDG_CONFIG_HOME="$work"

  # vcpkg comes with a copy of its registry, which checks the dependencies' names.
  quietly "$work/plan.log" vcpkg_install "$(all_features)" x64-linux --dry-run
  for triplet in arm64-osx x64-mingw-static x64-windows x64-windows-static; do
    quietly "$work/plan.log" vcpkg_install core $triplet --dry-run
    refused "only supported on" vcpkg_install redis $triplet --dry-run
  done
  refused "only supported on" vcpkg_install core x64-uwp --dry-run

  write_empty_ports
  port_warns_of_msvc
  try_port static "$(amount "$few_features" "$(all_features)")" \
    'set(VCPKG_BUILD_TYPE release)'
  no_option_is_auto "$work/buildtrees/trivet/static-rel/CMakeCache.txt" "$(amount OFF ON)"
  [ -n "${TRIVET_FULL:-}" ] || return 0
  # Only the smaller build also has vcpkg's debug configuration.
  try_port shared "$few_features" 'set(VCPKG_LIBRARY_LINKAGE dynamic)'
  no_option_is_auto "$work/buildtrees/trivet/shared-rel/CMakeCache.txt" OFF
}

# --- Conan --------------------------------------------------------------------

# try_recipe static|shared FEATURES SHARED-OPTION
try_recipe() {
  say "Conan: building $1 libraries with:" $2
  options="-o=trivet/*:shared=$3 $(printf -- '-o=trivet/*:with_%s=True ' $2)"
  quietly "$work/$1.log" "$tool" create cmake/conan $options
  # Beside a CMakeLists.txt, Conan would write a CMakeUserPresets.json.
  (cd "$work" && quietly "$1.install.log" "$tool" install --requires='trivet/[*]' \
    $options -g CMakeToolchain -g CMakeDeps --output-folder "$1")
  toolchain=$work/$1/conan_toolchain.cmake
  prefix=$(sed -n 's/^trivet.*: Package folder //p' "$work/$1.log")
  use_package "$1" "$prefix" "$prefix/bin/trivet" "$2"
}

conan() {
  begin_with conan
  export CONAN_HOME="$work/home"
  quietly "$work/setup.log" "$tool" remote disable '*'
  quietly "$work/setup.log" "$tool" profile detect
  # Conan refuses a compiler that is newer than itself.
  echo "compiler: {gcc: {version: ['$(g++ -dumpversion | cut -d . -f 1)']}}" \
    >"$CONAN_HOME/settings_user.yml"
  # Debian 12's versions.
  cat >>"$CONAN_HOME/profiles/default" <<PROFILE
[platform_requires]
$(printf '%s\n' abseil/20220623.1 boost/1.74.0 cli11/2.1.2 grpc/1.51.1 \
    hiredis/0.14.1 libcurl/7.88.1 libpq/15 mariadb-connector-c/3.3 \
    nlohmann_json/3.11.2 openssl/3.0 prometheus-cpp/1.0.1 protobuf/3.21.12 \
    libyaml/0.2.5 sqlite3/3.40.1 xxhash/0.8.1)
[platform_tool_requires]
protobuf/3.21.12
[conf]
tools.build:jobs=$jobs
tools.cmake.cmaketoolchain:generator=Ninja
tools.cmake.cmaketoolchain:user_toolchain=["$work/quick.cmake"]
PROFILE

  set -- "$tool" create cmake/conan
  refused "needs with_openssl=True" "$@" -o '&:with_s3=True'
  refused "with_redis=True needs Linux" "$@" -s os=Macos -o '&:with_redis=True'
  refused "always static on Windows" "$@" -s os=Windows -o '&:shared=True'
  warns_of_msvc "$tool" graph info cmake/conan -s os=Windows -s compiler=msvc \
    -s compiler.version=193 -s compiler.runtime=dynamic -s compiler.cppstd=17
  [ "$(sed -n 's/^ *info_invalid: //p' "$work/msvc.log" | sort -u)" = None ] ||
    fail "the recipe refuses MSVC; see $work/msvc.log"

  try_recipe shared "$few_features" True
  no_option_is_auto "$prefix/../b/build/Release/CMakeCache.txt" OFF
  [ -z "${TRIVET_FULL:-}" ] || try_recipe static "$(all_features)" False
}
