# SPDX-License-Identifier: Apache-2.0
# Every option of the build. Whoever embeds trivet with add_subdirectory gets
# the libraries and nothing else unless they ask.
include(GNUInstallDirs)

set(TRIVET_MODULES "ring;lock;txn" CACHE STRING
    "Which of the modules ring, lock and txn to build")
if(TRIVET_MODULES MATCHES "^;*$")
  message(FATAL_ERROR "TRIVET_MODULES is empty; "
                      "name one or more of ring, lock and txn")
endif()
foreach(module IN LISTS TRIVET_MODULES)
  if(NOT module MATCHES "^(ring|lock|txn)$")
    message(FATAL_ERROR "TRIVET_MODULES names '${module}'; "
                        "the modules are ring, lock and txn")
  endif()
endforeach()

if(CMAKE_CXX_COMPILER_ID STREQUAL "MSVC")
  message(FATAL_ERROR "trivet needs g++ or clang, and the compiler is MSVC; use MinGW")
endif()

# Windows and macOS get only the portable components.
set(TRIVET_PORTABLE_COMPONENTS ring lock txn shards host thread memory inprocess
                               quorum embed)
set(TRIVET_PORTABLE_ONLY FALSE)
if(WIN32 OR APPLE)
  set(TRIVET_PORTABLE_ONLY TRUE)
endif()

option(TRIVET_BUILD_TESTS "Build trivet's tests" ${PROJECT_IS_TOP_LEVEL})
option(TRIVET_BUILD_BENCH "Build trivet's benchmarks" ${PROJECT_IS_TOP_LEVEL})
option(TRIVET_BUILD_EXAMPLES
       "Let the tests build and run trivet's examples against the package"
       ${PROJECT_IS_TOP_LEVEL})
option(TRIVET_BUILD_CLI "Build the tool trivet" ${PROJECT_IS_TOP_LEVEL})
option(TRIVET_BUILD_TESTKIT "Build trivet::testkit, the simulator"
       ${PROJECT_IS_TOP_LEVEL})
option(TRIVET_INSTALL "Define trivet's install rules" ${PROJECT_IS_TOP_LEVEL})
set(needs_SQLITE "libsqlite3")
set(needs_REDIS "hiredis")
set(needs_ZOOKEEPER "no client library")
set(needs_ETCD "gRPC and protobuf")
set(needs_GRPC "gRPC and protobuf")
set(needs_POSTGRES "libpq")
set(needs_MYSQL "libmariadb 3.3")
set(needs_KUBERNETES "libcurl 7.88, OpenSSL and nlohmann-json")
set(needs_S3 "libcurl 7.88 and OpenSSL")
set(needs_PROMETHEUS "prometheus-cpp")
set(needs_ASIO "the headers of Boost 1.74")
set(needs_OPENSSL "OpenSSL, for TLS to Redis and ZooKeeper and to check gRPC certificates")
foreach(client SQLITE REDIS ZOOKEEPER ETCD GRPC POSTGRES MYSQL KUBERNETES S3
               PROMETHEUS ASIO OPENSSL)
  set(TRIVET_WITH_${client} AUTO CACHE STRING
      "Build this part, which needs ${needs_${client}}: ON, OFF, or AUTO (if it can be built)")
  set_property(CACHE TRIVET_WITH_${client} PROPERTY STRINGS AUTO ON OFF)
  if(NOT TRIVET_WITH_${client} MATCHES "^(AUTO|ON|OFF)$")
    message(FATAL_ERROR "TRIVET_WITH_${client} is '${TRIVET_WITH_${client}}'; "
                        "it must be AUTO, ON or OFF")
  endif()
endforeach()
set(TRIVET_SERVERS "" CACHE PATH
    "Folder of unpacked servers: build the tests that need real ones too")
option(TRIVET_BUILD_MUTANTS
       "Let the tests show that they find planted bugs, too" ON)
set(TRIVET_TEST_OPTIONS -O0 CACHE STRING
    "Options for the tests' own sources, which take longer to compile than to run")
option(TRIVET_BATCH_TESTS
       "Register one ctest test per test program instead of one per case" OFF)
option(TRIVET_SKIP_SANITIZED
       "Leave out the test programs that CI builds with sanitizers" OFF)
option(TRIVET_WERROR "Treat warnings as errors; for trivet's own checks" OFF)
option(TRIVET_FUZZ "Build the fuzzers too; needs clang" OFF)
option(TRIVET_MODELS "Check the models too; needs spin" OFF)
option(BUILD_SHARED_LIBS "Build shared libraries instead of static ones" OFF)

if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_BUILD_TYPE
   AND NOT CMAKE_CONFIGURATION_TYPES)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "Type of build" FORCE)
endif()

# These hide the options in trivet's folders, and leave the cache as it is.
if(TRIVET_PORTABLE_ONLY)
  foreach(part BENCH EXAMPLES CLI)
    if(TRIVET_BUILD_${part})
      message(STATUS "trivet: TRIVET_BUILD_${part} needs Linux, and is ignored")
    endif()
    set(TRIVET_BUILD_${part} OFF)
  endforeach()
endif()
if(WIN32 AND BUILD_SHARED_LIBS)
  message(STATUS "trivet: the libraries are always static on Windows")
  set(BUILD_SHARED_LIBS OFF)
endif()
