# SPDX-License-Identifier: Apache-2.0
# Checks that find_package(trivet 0.1) accepts later releases: puts their numbers
# into a copy of VERSION_FILE, which was written for VERSION.
cmake_minimum_required(VERSION 3.22)
file(READ ${VERSION_FILE} text)
foreach(later 0.1.9 0.2.0 1.0.0 12.3.4)
  set(folder ${CMAKE_CURRENT_BINARY_DIR}/release-${later})
  string(REPLACE "${VERSION}" ${later} renumbered "${text}")
  file(WRITE ${folder}/trivet-config-version.cmake "${renumbered}")
  file(WRITE ${folder}/trivet-config.cmake "")
  unset(trivet_DIR CACHE)
  find_package(trivet 0.1 CONFIG REQUIRED PATHS ${folder} NO_DEFAULT_PATH)
  if(NOT trivet_VERSION STREQUAL later)
    message(FATAL_ERROR "found ${trivet_VERSION} instead of ${later}")
  endif()
endforeach()
