# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
                                       include/trivet/config.h)
file(STRINGS include/trivet/config.h version
     REGEX "^#define TRIVET_VERSION_(MAJOR|MINOR|PATCH) ")
string(REGEX MATCHALL "[0-9]+" version "${version}")
list(JOIN version . version)
project(trivet VERSION ${version} LANGUAGES CXX
        DESCRIPTION "Consistent-hash ring, leases with fencing, two-phase commit")

list(APPEND CMAKE_MODULE_PATH ${CMAKE_CURRENT_SOURCE_DIR}/cmake)
include(TrivetOptions)
include(TrivetDependencies)
include(TrivetTargets)

add_subdirectory(src)
if(TRIVET_BUILD_BENCH)
  add_subdirectory(bench)
endif()
if(TRIVET_BUILD_TESTS)
  enable_testing()
  include(TrivetTests)
  add_subdirectory(tests)
  if(TRIVET_BUILD_EXAMPLES AND TRIVET_INSTALL)
    add_subdirectory(examples)
  endif()
endif()
if(TRIVET_INSTALL)
  include(TrivetInstall)
  if(PROJECT_IS_TOP_LEVEL)
    include(TrivetPackages)
  endif()
endif()
include(TrivetSummary)
