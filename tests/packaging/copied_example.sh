#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
#   sh copied_example.sh TGZ|DEB|git|git_install SOURCE BUILD
#
# Copies an example out of the checkout SOURCE, then builds and runs it: against
# a package that cpack makes from BUILD, or through FetchContent from a git URL.
set -eu
way=$1
source=$2
build=$3
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
cp -R "$source/examples/01_route_keys" example

fail() {
  echo "$*" >&2
  exit 1
}

# run_example [CMAKE-ARGUMENT...]: compares the example's output with the
# transcript in its opening comment.
run_example() {
  rm -rf out
  cmake -S example -B out -DCMAKE_CXX_FLAGS_RELEASE="-O0 -DNDEBUG" "$@"
  cmake --build out --parallel 2
  out/route_keys >printed
  sed -n '\,^//   \$ ,,\,^/*$,s,^//   \([^$]\),\1,p' example/main.cc |
    diff - printed
}

# use_prefix PREFIX: also checks that no other installed trivet was used.
use_prefix() {
  run_example -DCMAKE_PREFIX_PATH="$1"
  grep -F "trivet_DIR:PATH=$1/" out/CMakeCache.txt
}

# Commits the working tree to a new repository and makes the example fetch it.
use_fetch_content() {
  git init -q -b main repository
  for part in CMakeLists.txt LICENSE cmake include src; do
    cp -R "$source/$part" repository
  done
  git -C repository add .
  git -C repository -c user.name=test -c user.email=test@example.invalid \
    -c commit.gpgsign=false commit -q -m snapshot
  cat >example/fetch.cmake <<CMAKE
include(FetchContent)
FetchContent_Declare(trivet GIT_REPOSITORY "file://$folder/repository"
                     GIT_TAG main)
FetchContent_MakeAvailable(trivet)
CMAKE
  sed -i 's/^find_package(trivet .*/include(fetch.cmake)/' example/CMakeLists.txt
}

case $way in
  TGZ)
    cpack --config "$build/CPackConfig.cmake" -G TGZ -B "$folder"
    mkdir prefix
    tar -xzf trivet-*.tar.gz -C prefix --strip-components=1
    use_prefix "$folder/prefix"
    ;;
  DEB)
    cpack --config "$build/CPackConfig.cmake" -G DEB -B "$folder"
    dpkg-deb --field trivet_*.deb Depends | grep libabsl-dev
    dpkg-deb --extract trivet_*.deb unpacked
    use_prefix "$folder/unpacked/usr"
    ;;
  git)
    use_fetch_content
    run_example -DCMAKE_UNITY_BUILD=ON
    others=$(find out/_deps -name '*.o' ! -path '*/trivet_ring.dir/*')
    [ -z "$others" ] || fail "compiled but not linked: $others"
    cmake --build out --target trivet_host  # Other targets stay defined.
    ;;
  git_install)
    use_fetch_content
    run_example -DCMAKE_UNITY_BUILD=ON -DTRIVET_INSTALL=ON -DTRIVET_MODULES=ring
    cmake --install out --prefix prefix
    find prefix -name libtrivet_thread.a | grep .  # Not linked, yet installed.
    cp "$source/examples/01_route_keys/CMakeLists.txt" example
    use_prefix "$folder/prefix"
    ;;
  *) fail "unknown way '$way'; use TGZ, DEB, git or git_install" ;;
esac
