# SPDX-License-Identifier: Apache-2.0
# Every option of the build. Whoever embeds trivet with add_subdirectory gets
# the libraries and nothing else unless they ask.
include(GNUInstallDirs)

# trivet_option(NAME DEFAULT HELP)
# An option that takes AUTO or any boolean. trivet's folders see AUTO, ON or OFF.
function(trivet_option name default help)
  # A value from -D still lacks its type and help.
  if(NOT DEFINED ${name} OR DEFINED CACHE{${name}})
    set(${name} ${default} CACHE STRING "${help}")
    set_property(CACHE ${name} PROPERTY STRINGS AUTO ON OFF)
  endif()
  string(TOUPPER "${${name}}" value)
  if("${value}")
    set(value ON)
  elseif(value MATCHES "^(|0|OFF|NO|FALSE|N|IGNORE|(.*-)?NOTFOUND)$")
    set(value OFF)
  elseif(NOT value STREQUAL "AUTO")
    message(FATAL_ERROR "${name} is '${${name}}'; it must be AUTO, ON or OFF")
  endif()
  set(${name} ${value} PARENT_SCOPE)
endfunction()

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
  message(WARNING "trivet has never been tried with MSVC; MinGW is tested")
endif()

# Windows and macOS get only the portable components.
set(TRIVET_PORTABLE_COMPONENTS ring lock txn shards host thread memory inprocess
                               quorum embed cluster replicas)
set(TRIVET_PORTABLE_ONLY FALSE)
if(WIN32 OR APPLE)
  set(TRIVET_PORTABLE_ONLY TRUE)
endif()

set(default OFF)
if(PROJECT_IS_TOP_LEVEL)
  set(default AUTO)
endif()
trivet_option(TRIVET_BUILD_TESTS ${default}
              "Build tests: ON (all), OFF, or AUTO (the quick ones, if they can be built)")
trivet_option(TRIVET_BUILD_BENCH ${default}
              "Build benchmarks: ON (all), OFF, or AUTO (the ring's, if they can be built)")
trivet_option(TRIVET_BUILD_EXAMPLES ${default}
              "Test the examples against the package: ON, OFF, or AUTO (with all tests)")
trivet_option(TRIVET_BUILD_CLI ${default}
              "Build the tool trivet: ON, OFF, or AUTO (if it can be built)")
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
set(needs_S3 "libcurl 7.88, OpenSSL and nlohmann-json")
set(needs_PROMETHEUS "prometheus-cpp")
set(needs_ASIO "the headers of Boost 1.74")
set(needs_OPENSSL "OpenSSL, for TLS to Redis and ZooKeeper and to check gRPC certificates")
foreach(client SQLITE REDIS ZOOKEEPER ETCD GRPC POSTGRES MYSQL KUBERNETES S3
               PROMETHEUS ASIO OPENSSL)
  trivet_option(TRIVET_WITH_${client} AUTO
      "Build this part, which needs ${needs_${client}}: ON, OFF, or AUTO (if it can be built)")
endforeach()
set(TRIVET_SERVERS "" CACHE PATH
    "Folder of unpacked servers: build the tests that need real ones too")
trivet_option(TRIVET_BUILD_MUTANTS AUTO
              "Show that the tests find planted bugs: ON, OFF, or AUTO (with all tests)")
set(TRIVET_TEST_OPTIONS -O0 CACHE STRING
    "Options for the tests' own sources, which take longer to compile than to run")
trivet_option(TRIVET_BATCH_TESTS AUTO
              "Run many cases in one ctest test: ON, OFF, or AUTO (for the quick tests)")
option(TRIVET_SKIP_SANITIZED
       "Leave out the test programs that CI builds with sanitizers" OFF)
option(TRIVET_WERROR "Treat warnings as errors; for trivet's own checks" OFF)
option(TRIVET_FUZZ "Build the fuzzers too; needs clang" OFF)
option(TRIVET_MODELS "Check the models too; needs spin" OFF)

# A parent project decides these itself.
if(PROJECT_IS_TOP_LEVEL)
  option(BUILD_SHARED_LIBS "Build shared libraries instead of static ones" OFF)
  if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
    set(CMAKE_BUILD_TYPE Release CACHE STRING "Type of build" FORCE)
  endif()
  # Parsing abseil takes most of a file's compile time, so a target's files are
  # compiled as one. Editors and clang-tidy need a command for each file.
  if(NOT DEFINED CMAKE_UNITY_BUILD AND NOT CMAKE_EXPORT_COMPILE_COMMANDS)
    set(CMAKE_UNITY_BUILD ON)
  endif()
  if(NOT DEFINED CMAKE_UNITY_BUILD_BATCH_SIZE)
    set(CMAKE_UNITY_BUILD_BATCH_SIZE 64)
  endif()
endif()

# An option that asks for some of the other tests implies all of them.
if(TRIVET_BUILD_TESTS
   AND (TRIVET_SERVERS OR TRIVET_FUZZ OR TRIVET_MODELS
        OR TRIVET_BUILD_EXAMPLES STREQUAL "ON" OR TRIVET_BUILD_MUTANTS STREQUAL "ON"))
  set(TRIVET_BUILD_TESTS ON)
endif()
string(COMPARE EQUAL ${TRIVET_BUILD_TESTS} ON TRIVET_ALL_TESTS)
if(NOT TRIVET_ALL_TESTS)
  set(TRIVET_BUILD_EXAMPLES OFF)
  set(TRIVET_BUILD_MUTANTS OFF)
elseif(TRIVET_BATCH_TESTS STREQUAL "AUTO")
  set(TRIVET_BATCH_TESTS OFF)
endif()

# These hide the options in trivet's folders, and leave the cache as it is.
if(TRIVET_PORTABLE_ONLY)
  foreach(part BENCH EXAMPLES CLI)
    if(TRIVET_BUILD_${part} STREQUAL "ON")
      message(STATUS "trivet: TRIVET_BUILD_${part} needs Linux, and is ignored")
    endif()
    set(TRIVET_BUILD_${part} OFF)
  endforeach()
endif()
if(WIN32 AND BUILD_SHARED_LIBS)
  message(STATUS "trivet: the libraries are always static on Windows")
  set(BUILD_SHARED_LIBS OFF)
endif()
