# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh disable=SC2086,SC2154,SC2034
#
# The Debian packages that each command needs, and their installation.
# Sourced by cmake/dev.sh.

core_packages="cmake make ninja-build g++ libabsl-dev libxxhash-dev libsqlite3-dev"
tool_packages="$core_packages libcli11-dev nlohmann-json3-dev libyaml-dev"
test_packages="$tool_packages libgmock-dev git libfaketime"
release_packages="$tool_packages libhiredis-dev libpq-dev libssl-dev
                  libmariadb-dev libcurl4-openssl-dev libgrpc++-dev
                  libprotobuf-dev protobuf-compiler protobuf-compiler-grpc
                  prometheus-cpp-dev libboost-dev"
bench_packages="$core_packages libbenchmark-dev nlohmann-json3-dev pkg-config
                libmemcached-dev"
ci_packages="$test_packages $release_packages $bench_packages file dpkg-dev
             clang clang-22 clang-format clang-tidy-22 libclang-rt-dev llvm lld
             libclang-22-dev llvm-22-dev flake8 mypy shellcheck
             libspdlog-dev libuv1-dev libzmq3-dev librocksdb-dev"
tsan_packages="clang-19 libclang-rt-19-dev llvm-19"
check_packages="$ci_packages $tsan_packages spin
                g++-aarch64-linux-gnu g++-s390x-linux-gnu qemu-user-static"
# The servers' libraries, and other clients of the same stores. The package
# zookeeper starts no server; zookeeperd would.
servers_packages="libjemalloc2 liblzf1 python3-redis libicu72 libxml2 tzdata
                  curl openssl libevent-2.1-7 libc-ares2 libaio1 libnuma1 liburing2
                  libpcre2-8-0 libsystemd0 zookeeper
                  libzookeeper-mt-dev
                  default-jdk-headless libcurator-recipes-java
                  libcurator-framework-java libcurator-client-java
                  libslf4j-java python3-kazoo python3-grpcio python3-protobuf"

by_hand() {
  cat >&2 <<TEXT
dev.sh: $1. Please install by hand:
  to build and for the demonstration:
    CMake 3.22 or newer, Ninja, a C++17 compiler (g++ 12, clang 14 or newer),
    abseil-cpp (20220623 or newer), xxHash (0.8 or newer), SQLite
  for the tool and the tests as well:
    CLI11, nlohmann-json, GoogleTest with GoogleMock
  for 'bench' as well:
    Google Benchmark; optionally libmemcached and pkg-config
  for 'tidy' and 'check' as well:
    clang 14 and 19 with their sanitizer run-times, llvm, clang-tidy 19 and 22,
    the headers of clang 22 and LLVM 22, spin,
    Python 3, flake8, mypy, shellcheck, hiredis, libpq, libmariadb, libcurl,
    OpenSSL, gRPC, protobuf, prometheus-cpp, Boost, libuv, ZeroMQ and RocksDB
On Debian, as root:
  apt-get install --no-install-recommends $2
Then run: TRIVET_DEPS=present sh cmake/dev.sh ...
TEXT
  exit 1
}

# as_root COMMAND...: uses sudo, unless the user is root.
as_root() {
  if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi
}

is_installed() {
  [ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" = installed ]
}

# deps PACKAGE...: installs those that are missing.
deps() {
  [ "${TRIVET_DEPS:-}" != present ] || return 0
  command -v apt-get >/dev/null || by_hand "there is no apt here" "$*"
  missing=
  for package in $(printf '%s\n' "$@" | sort -u); do
    is_installed "$package" || missing="$missing $package"
  done
  [ -n "$missing" ] || return 0
  say "installing:$missing"
  as_root true ||
    by_hand "installing packages needs root or sudo" "${missing# }"
  # One unreachable source fails the update, though the install may not need it.
  as_root apt-get update -qq || :
  quietly build/apt.log as_root env DEBIAN_FRONTEND=noninteractive \
    apt-get install -y -qq --no-install-recommends $missing
}

# own_apt_lists FOLDER: empties FOLDER, and writes an apt.conf there. With that
# file, apt reads FOLDER/sources.list and leaves the machine's lists alone.
own_apt_lists() {
  rm -rf "$1"
  mkdir -p "$1/lists/partial" "$1/cache"
  cat >"$1/apt.conf" <<CONF
Dir::Etc::SourceList "$1/sources.list";
Dir::Etc::SourceParts "-";
Dir::Etc::Trusted "/usr/share/keyrings/debian-archive-keyring.gpg";
Dir::State::Lists "$1/lists";
Dir::Cache "$1/cache";
APT::Sandbox::User "root";
CONF
}

# unpack_from_unstable NAME PACKAGE...: unpacks packages of Debian unstable into
# build/NAME, without their dependencies.
unpack_from_unstable() {
  into=$PWD/build/$1
  shift
  own_apt_lists "$into"
  as_root apt-get update -qq || :
  # shellcheck disable=SC2016  # apt expands it.
  apt-get indextargets --format 'deb $(REPO_URI) unstable main' 'Label: Debian' |
    head -n 1 >"$into/sources.list"
  (
    cd "$into" && apt-get -c apt.conf update -qq &&
      apt-get -c apt.conf download -qq "$@"
  ) || fail "apt-get cannot download $* from Debian unstable"
  for archive in "$into"/*.deb; do dpkg-deb -x "$archive" "$into"; done
}

# Debian's abseil is not instrumented: ThreadSanitizer does not see what its
# mutexes order, and reports what is no race. So 'tsan' builds one of its own,
# from the source package, which comes from where the machine has its packages
# from; the machine's own lists stay as they are.
abseil_source() {
  from=$PWD/build/abseil-source
  [ ! -d "$from/abseil" ] || return 0
  if [ "${TRIVET_DEPS:-}" = present ]; then
    fail "this check needs the source of abseil, which is not downloaded" \
      "with TRIVET_DEPS=present; put it into build/abseil-source/abseil"
  fi
  say "getting the source of abseil"
  own_apt_lists "$from"
  # shellcheck disable=SC2016  # Those are apt's own.
  line='deb-src $(REPO_URI) $(CODENAME) $(COMPONENT)'
  (
    cd "$from" && as_root apt-get update -qq &&
      apt-get indextargets --format "$line" 'Created-By: Packages' \
        'Origin: Debian' | sort -u >sources.list &&
      apt-get -c apt.conf update -qq &&
      apt-get -c apt.conf source -qq libabsl-dev && mv abseil-*/ abseil
  ) >build/apt.log 2>&1 ||
    { cat build/apt.log >&2; rm -f build/apt.log; fail "apt-get failed"; }
  rm -f build/apt.log
}

# conda_forge NAME PACKAGE...: installs the packages to build/NAME, once.
conda_forge() {
  folder=$PWD/build/$1
  shift
  # The list is written last, so an interrupted installation starts again.
  [ "$(cat "$folder/packages.txt" 2>/dev/null)" != "$*" ] || return 0
  command -v micromamba >/dev/null ||
    fail "this check installs from conda-forge and needs micromamba on the PATH"
  rm -rf "$folder"
  quietly "$folder.log" \
    micromamba create -y -p "$folder" --override-channels -c conda-forge "$@"
  echo "$*" >"$folder/packages.txt"
}

# It uses the system's libpq and libstdc++. Later builds need a newer libstdc++.
fetch_libpqxx() {
  conda_forge libpqxx --no-deps libpqxx=7.9.2
}
